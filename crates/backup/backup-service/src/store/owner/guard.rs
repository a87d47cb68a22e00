//! Checks each use of the store against the permit.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_blob::{BlobError, BlobRef, Guard, GuardedStore};
use skep_ownership::{Access, State};

use super::OwnedStore;
use super::driver::CHECK_INTERVAL;
use crate::store::session::WRITE_WINDOW;

/// How recent the owner must be before a deletion or a change to a backup.
pub(super) const FENCE_INTERVAL: Duration = Duration::from_secs(1);

impl OwnedStore {
    /// Waits for the decision, and fails unless it allows this access.
    pub async fn require(&self, access: Access) -> Result<(), BlobError> {
        match access {
            Access::Archive | Access::Record | Access::Write => {
                self.require_session(access, WRITE_WINDOW, CHECK_INTERVAL)
                    .await
            }
            Access::Delete => {
                self.require_session(access, WRITE_WINDOW, FENCE_INTERVAL)
                    .await
            }
            _ if self.check_started().is_err() => Ok(()),
            Access::Inspect | Access::Read | Access::Export => {
                self.refresh(CHECK_INTERVAL).await;
                self.check(access)
            }
        }
    }

    fn check(&self, access: Access) -> Result<(), BlobError> {
        let permit = self.permit();
        // The cluster's past cannot be read while its log is still to be chosen.
        let awaits_log =
            || access == Access::Read && self.key().is_none() && self.refusal().is_transient();
        match permit.allows(access) && !awaits_log() {
            true => Ok(()),
            false => Err(self.refusal()),
        }
    }

    async fn require_session(
        &self,
        access: Access,
        session_age: Duration,
        owner_age: Duration,
    ) -> Result<(), BlobError> {
        self.check_started()?;
        if self.permit().state != State::Superseded {
            let read = self.read_session(session_age).await;
            read.map_err(|error| self.failed(error))?;
        }
        self.refresh(owner_age).await;
        self.check(access)
    }

    /// Precedes the choice of the log for a backup or an archive: the leader that knows of a loss
    /// may be another broker.
    pub async fn confirm_log(&self) -> Result<(), BlobError> {
        self.hear_peers().await;
        self.require_session(Access::Archive, Duration::ZERO, CHECK_INTERVAL)
            .await
    }

    /// The store for the protocol between sites: every cluster reads it, but no copy writes.
    pub fn for_sites(self: &Arc<Self>) -> BlobRef {
        let guard = Arc::new(SiteGuard(Arc::clone(self)));
        Arc::new(GuardedStore::new(self.unguarded(), guard))
    }
}

impl Guard for OwnedStore {
    fn admit(&self) -> BoxFuture<'_, Result<(), BlobError>> {
        Box::pin(self.require(Access::Inspect))
    }

    fn before_write<'a>(&'a self, path: &'a str) -> BoxFuture<'a, Result<(), BlobError>> {
        Box::pin(async move {
            let log = path
                .strip_prefix("journal/")
                .and_then(|it| it.split('/').next());
            let (access, session_age, owner_age) = match log {
                Some(log) if log == self.continuity.evidence().log => {
                    (Access::Archive, WRITE_WINDOW, CHECK_INTERVAL)
                }
                // Chunks are frequent, and harm no other cluster.
                _ if path.starts_with(skep_blob::CHUNKS) => {
                    (Access::Write, CHECK_INTERVAL, CHECK_INTERVAL)
                }
                _ if path.starts_with("backups/") => (Access::Write, WRITE_WINDOW, FENCE_INTERVAL),
                _ => (Access::Write, WRITE_WINDOW, CHECK_INTERVAL),
            };
            self.require_session(access, session_age, owner_age).await?;
            // A segment may have been made before its log got another key.
            let former = self.continuity.former_logs();
            match path.ends_with(".log") && former.iter().any(|it| Some(&**it) == log) {
                true => Err(self.error("the cluster has begun another timeline")),
                false => Ok(()),
            }
        })
    }

    fn before_delete(&self) -> BoxFuture<'_, Result<(), BlobError>> {
        Box::pin(self.require(Access::Delete))
    }
}

#[derive(Debug)]
struct SiteGuard(Arc<OwnedStore>);

impl Guard for SiteGuard {
    fn admit(&self) -> BoxFuture<'_, Result<(), BlobError>> {
        Box::pin(async { Ok(()) })
    }

    fn before_write<'a>(&'a self, _path: &'a str) -> BoxFuture<'a, Result<(), BlobError>> {
        Box::pin(
            self.0
                .require_session(Access::Record, CHECK_INTERVAL, CHECK_INTERVAL),
        )
    }
}
