//! Deletes the chunks that no backup needs, as background work.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use skep_backup::{BackupId, Cancel, CollectOptions, RetryPolicy, apart, collect};
use skep_blob::BlobRef;
use skep_system::clock::{now_ms, process_nonce};
use tokio::sync::Mutex;
use tracing::{info, warn};

/// How long unreferenced chunks are kept: longer than any upload takes.
const GRACE: Duration = Duration::from_secs(12 * 60 * 60);

/// The collector of a node.
#[derive(Clone)]
pub struct UnusedChunks {
    node_id: u32,
    /// Held during a run. Beside commands a run is slow, and another one would find the lease taken
    /// and leave its chunks for many hours.
    running: Arc<Mutex<()>>,
}

impl UnusedChunks {
    /// That of the node with this id.
    pub fn new(node_id: u32) -> UnusedChunks {
        let running = Arc::default();
        UnusedChunks { node_id, running }
    }

    /// Deletes unreferenced chunks: without a grace period if no upload is running.
    pub async fn make_room(self, store: BlobRef, failed: BTreeSet<BackupId>) {
        let running = self.running.lock().await;
        let (blobs, options) = (Arc::clone(&store), self.options());
        let made = apart(async move { collect::make_room(&*blobs, &options, &failed).await }).await;
        drop(running);
        match made.unwrap_or_else(|error| Err(error.into())) {
            Ok(Some(report)) => info!(
                deleted = report.deleted,
                bytes = report.bytes_deleted,
                "deleted unused chunks"
            ),
            Ok(None) => {
                info!("an upload may be running: unused chunks are deleted later");
                self.collect(store).await;
            }
            Err(error) => {
                warn!(%error, "unused chunks could not be deleted; the next run tries again");
            }
        }
    }

    /// Deletes chunks that have been unreferenced for a long time.
    pub async fn collect(&self, store: BlobRef) {
        if !store.deletes() {
            return;
        }
        let _running = self.running.lock().await;
        let options = self.options();
        let collected = apart(async move { collect(&*store, &options).await });
        match collected.await.unwrap_or_else(|error| Err(error.into())) {
            Ok(report) if report.interrupted => warn!(
                deleted = report.deleted,
                "not all unused chunks were deleted: it took too long, or another broker started to do it; the next run deletes the rest"
            ),
            Ok(report) => info!(
                condemned = report.condemned,
                deleted = report.deleted,
                bytes = report.bytes_deleted,
                "collected unused chunks"
            ),
            Err(error) => {
                warn!(%error, "unused chunks could not be collected; the next run tries again");
            }
        }
    }

    fn options(&self) -> CollectOptions {
        let (node_id, nonce) = (self.node_id, process_nonce());
        CollectOptions {
            holder: format!("node-{node_id}-{nonce:016x}-{}", now_ms()),
            grace: GRACE,
            retry: RetryPolicy::default(),
            cancel: Cancel::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures::future::BoxFuture;
    use futures::poll;
    use skep_blob::{Guard, GuardedStore, MemoryBlobStore};

    use super::*;

    /// Counts the calls of a store, and lets none of them through.
    #[derive(Debug, Default)]
    struct Stalled(AtomicUsize);

    impl Guard for Stalled {
        fn admit(&self) -> BoxFuture<'_, skep_blob::Result<()>> {
            self.0.fetch_add(1, Ordering::Relaxed);
            Box::pin(std::future::pending())
        }
    }

    #[tokio::test]
    async fn runs_of_a_node_follow_one_another() {
        let (memory, stalled) = (Arc::new(MemoryBlobStore::new()), Arc::<Stalled>::default());
        let store: BlobRef = Arc::new(GuardedStore::new(memory, stalled.clone()));
        let calls = || stalled.0.load(Ordering::Relaxed);
        let chunks = UnusedChunks::new(0);
        let make_room = || Box::pin(chunks.clone().make_room(store.clone(), BTreeSet::new()));
        let (mut first, mut second) = (make_room(), make_room());
        let mut hourly = Box::pin(chunks.collect(store.clone()));

        assert!(poll!(&mut first).is_pending());
        assert!(poll!(&mut second).is_pending());
        assert!(poll!(&mut hourly).is_pending());
        assert_eq!(calls(), 1);
        drop(first);
        assert!(poll!(&mut second).is_pending());
        assert_eq!(calls(), 2);
    }
}
