//! Tells apart that a store refuses credentials from that there are none: they often come from
//! somebody else, such as a cloud's token service or the machine's metadata.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use async_trait::async_trait;
use object_store::CredentialProvider;
use tokio::time::Instant;

/// `object_store` renews credentials at least four minutes before they expire, and fails if the
/// renewal does. Those that it has returned within this time are therefore still valid.
const GRACE: Duration = Duration::from_mins(3);

/// The credentials could not be had.
#[derive(Debug, thiserror::Error)]
#[error("no credentials")]
pub(crate) struct NoCredentials(#[source] pub(crate) object_store::Error);

/// Passes credentials on, bridges a failed renewal, and marks the error if there are none.
pub(crate) struct Asked<C> {
    provider: Arc<dyn CredentialProvider<Credential = C>>,
    last: Mutex<Option<(Instant, Arc<C>)>>,
}

impl<C> Asked<C> {
    pub(crate) fn new(provider: &Arc<dyn CredentialProvider<Credential = C>>) -> Arc<Self> {
        Arc::new(Self {
            provider: Arc::clone(provider),
            last: Mutex::new(None),
        })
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
        let asked = self.provider.get_credential().await;
        let mut last = self.last.lock();
        match (asked, &*last) {
            (Ok(credential), _) => {
                *last = Some((Instant::now(), Arc::clone(&credential)));
                Ok(credential)
            }
            (Err(_), Some((at, credential))) if at.elapsed() < GRACE => Ok(Arc::clone(credential)),
            (Err(e), _) => Err(object_store::Error::Generic {
                store: "credentials",
                source: Box::new(NoCredentials(e)),
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Gives its key once.
    #[derive(Debug)]
    struct FailingService(Mutex<Option<&'static str>>);

    #[async_trait]
    impl CredentialProvider for FailingService {
        type Credential = &'static str;

        async fn get_credential(&self) -> object_store::Result<Arc<&'static str>> {
            let key = self.0.lock().take().map(Arc::new);
            key.ok_or_else(|| object_store::Error::Generic {
                store: "STS",
                source: "it is down".into(),
            })
        }
    }

    #[tokio::test(start_paused = true)]
    async fn valid_credentials_outlast_a_failed_renewal() {
        let service: Arc<dyn CredentialProvider<Credential = &'static str>> =
            Arc::new(FailingService(Mutex::new(Some("key"))));
        let asked = Asked::new(&service);
        for _ in 0..2 {
            assert_eq!(*asked.get_credential().await.unwrap(), "key");
            tokio::time::advance(GRACE / 2).await;
        }
        assert!(asked.get_credential().await.is_err());
    }
}
