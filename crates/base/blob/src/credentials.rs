//! Tells apart that a store refuses credentials from that there are none: they often come from
//! somebody else, such as a cloud's token service or the machine's metadata.

use std::fmt;
use std::sync::Arc;

use async_trait::async_trait;
use object_store::CredentialProvider;

/// The credentials could not be had.
#[derive(Debug, thiserror::Error)]
#[error("no credentials")]
pub(crate) struct NoCredentials(#[source] pub(crate) object_store::Error);

/// Passes credentials on, and marks the error if there are none.
pub(crate) struct Asked<C>(Arc<dyn CredentialProvider<Credential = C>>);

impl<C> Asked<C> {
    pub(crate) fn new(provider: &Arc<dyn CredentialProvider<Credential = C>>) -> Arc<Self> {
        Arc::new(Self(Arc::clone(provider)))
    }
}

impl<C> fmt::Debug for Asked<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Asked")
    }
}

#[async_trait]
impl<C: fmt::Debug + Send + Sync + 'static> CredentialProvider for Asked<C> {
    type Credential = C;

    async fn get_credential(&self) -> object_store::Result<Arc<C>> {
        let asked = self.0.get_credential().await;
        asked.map_err(|e| object_store::Error::Generic {
            store: "credentials",
            source: Box::new(NoCredentials(e)),
        })
    }
}
