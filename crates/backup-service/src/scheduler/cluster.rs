//! What a keeper needs of the cluster.

use futures::future::BoxFuture;
use skep_backup::{BackupId, BackupStatus};
use skep_management::RequestError;

use crate::scheduler::plan::Latest;

/// The cluster whose backups are kept.
pub trait Cluster: Send + Sync + 'static {
    /// Whether this node keeps them now.
    fn is_keeper(&self) -> bool;

    /// The latest checkpoints of the partitions.
    fn latest(&self) -> BoxFuture<'_, Result<Latest, RequestError>>;

    /// All backups, by ascending id.
    fn backups(&self) -> BoxFuture<'_, Result<Vec<BackupStatus>, RequestError>>;

    /// Why the journal continues no backup; `None` if it does. Takes a listing of the journal.
    fn missing_base(&self, now_ms: u64) -> BoxFuture<'_, Result<Option<String>, RequestError>>;

    /// Takes a backup, or goes on with one that only some partitions know. Nothing happens if all
    /// have it. Returns false if a backup with a higher id was taken meanwhile.
    fn take(&self, id: BackupId) -> BoxFuture<'_, Result<bool, RequestError>>;

    /// Deletes backups, and what only they needed.
    fn delete<'a>(&'a self, ids: &'a [BackupId]) -> BoxFuture<'a, Result<(), RequestError>>;
}
