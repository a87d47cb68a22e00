//! The node's certificates: servers open them here, and they are reloaded when their files change.

use std::fmt::{Debug, Error, Formatter};
use std::sync::Arc;
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use skep_config::TlsConfig;
use skep_system::shutdown;
use skep_tls::{Identity, TlsError, Watched};
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::error;

/// How often to check the files: rare enough to cost nothing, and frequent enough for an operator
/// who has just replaced them.
const LOOK_INTERVAL: Duration = Duration::from_secs(10);

/// All certificates of this node.
#[derive(Default)]
pub struct Certificates(Mutex<Vec<Arc<Watched>>>);

impl Debug for Certificates {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result<(), Error> {
        let names: Vec<_> = self.all().iter().map(|one| one.what).collect();
        f.debug_tuple("Certificates").field(&names).finish()
    }
}

impl Certificates {
    fn opened(&self) -> MutexGuard<'_, Vec<Arc<Watched>>> {
        self.0.lock()
    }

    /// The certificates of all servers that are open.
    pub fn all(&self) -> Vec<Arc<Watched>> {
        self.opened().clone()
    }

    /// Opens a server with its certificate, which is reloaded from now on when its files change;
    /// blocking.
    pub fn open<T: Clone + Send + Sync + 'static>(
        &self,
        what: &'static str,
        tls: &TlsConfig,
        open: impl FnOnce(&Identity) -> Result<T, TlsError>,
        renew: impl Fn(&T) -> Result<(), TlsError> + Send + Sync + 'static,
    ) -> Result<T, TlsError> {
        let identity = Identity {
            certificate_chain: tls.certificate_chain.clone(),
            private_key: tls.private_key.clone(),
            client_authorities: tls.client_authorities.clone(),
        };
        let (opened, watched) = Watched::open(what, identity, open, renew)?;
        self.opened().push(Arc::new(watched));
        Ok(opened)
    }

    /// Checks the files regularly until the node stops.
    pub async fn watch(self: Arc<Certificates>, stopped: watch::Receiver<bool>) {
        let stopped = shutdown::requested(stopped);
        tokio::pin!(stopped);
        loop {
            tokio::select! {
                () = &mut stopped => return,
                () = sleep(LOOK_INTERVAL) => {}
            }
            let all = self.all();
            let looked = tokio::task::spawn_blocking(move || all.iter().for_each(|one| one.look()));
            if let Err(error) = looked.await {
                error!(%error, "checking the certificate files failed");
            }
        }
    }
}
