//! The progress of an upload. Its timeout runs only while there is none.

use std::sync::Arc;
use std::time::Duration;

use skep_blob::BlobStore;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::error::BackupError;
use crate::format::marker::{Started, is_deleted, write_started};
use crate::retry::RetryPolicy;

/// How often progress is written to the store.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);

/// Counts the uncompressed bytes that are done. Clones share the count.
#[derive(Clone, Debug, Default)]
pub(crate) struct Activity(Arc<watch::Sender<u64>>);

impl Activity {
    /// Restarts the timeout, also without any bytes.
    pub(crate) fn advance(&self, bytes: u64) {
        self.0.send_modify(|done| *done += bytes);
    }

    /// Runs some work until it ends, or until nothing has advanced for `limit`.
    pub(crate) async fn unless_stalled<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = Result<T, BackupError>>,
    ) -> Result<T, BackupError> {
        let mut seen = self.0.subscribe();
        let stalled = async { while timeout(limit, seen.changed()).await.is_ok() {} };
        tokio::select! {
            biased;
            result = work => result,
            () = stalled => Err(BackupError::Stalled { limit }),
        }
    }

    /// Renews the upload's marker while it advances. Ends only if the backup is deleted: an upload
    /// may outlast the marker of that deletion.
    pub(crate) async fn report(
        &self,
        store: &dyn BlobStore,
        first: &Started,
        now_ms: &(dyn Fn() -> u64 + Send + Sync),
    ) -> BackupError {
        let (backup, retry) = (first.identity.backup_id, RetryPolicy::never());
        let limit_ms = first.deadline_ms - first.started_at_ms;
        let mut seen = self.0.subscribe();
        loop {
            sleep(REPORT_INTERVAL.min(Duration::from_millis(limit_ms) / 4)).await;
            // The sender lives as long as `self`.
            let _ = seen.changed().await;
            if is_deleted(store, backup, &retry).await.is_ok_and(|it| it) {
                return BackupError::Deleted { backup };
            }
            let now = now_ms();
            let renewed = Started {
                deadline_ms: now.saturating_add(limit_ms),
                updated_at_ms: Some(now),
                processed_bytes: Some(*seen.borrow()),
                ..first.clone()
            };
            // The next report makes up for a failure.
            let _ = write_started(store, &renewed, &retry).await;
        }
    }
}
