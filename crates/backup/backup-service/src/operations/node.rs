//! What backup operations need of the node that they run on.

use futures::future::BoxFuture;
use skep_admin::RequestError;
use skep_backup::{BackupId, BackupStatus};

/// A broker's access to all partitions and to the backup store.
pub trait BackupNode: Send + Sync + 'static {
    /// Number of partitions of the cluster.
    fn partition_count(&self) -> u32;

    /// Asks the leader of a partition to create a checkpoint.
    fn create_checkpoint(
        &self,
        partition: u32,
        id: BackupId,
        generation: u64,
    ) -> BoxFuture<'_, Result<CheckpointAnswer, RequestError>>;

    /// The latest checkpoint of a partition.
    fn latest_checkpoint(
        &self,
        partition: u32,
    ) -> BoxFuture<'_, Result<LatestCheckpoint, RequestError>>;

    /// Asks the leader of a partition to begin a generation of backup ids, unless it has begun.
    fn begin_generation(
        &self,
        partition: u32,
        generation: u64,
    ) -> BoxFuture<'_, Result<(), RequestError>>;

    /// The first id from this one on that the store does not reserve, if there is one.
    fn first_unreserved(
        &self,
        from: BackupId,
    ) -> BoxFuture<'_, Result<Option<BackupId>, RequestError>>;

    /// Removes the scheduler's records of backups with higher ids, if the store allows deletions.
    fn forget_scheduled_above(&self, id: BackupId) -> BoxFuture<'_, Result<(), RequestError>>;

    /// Running and failed backups, as recorded in a partition's state.
    fn known_backups(
        &self,
        partition: u32,
    ) -> BoxFuture<'_, Result<Vec<KnownBackup>, RequestError>>;

    /// Status of a backup in the store, without asking partitions.
    fn stored_backup(&self, id: BackupId) -> BoxFuture<'_, Result<BackupStatus, RequestError>>;

    /// Backups in the store whose ids begin with these digits, by ascending id.
    fn stored_backups<'a>(
        &'a self,
        prefix: &'a str,
    ) -> BoxFuture<'a, Result<Vec<BackupStatus>, RequestError>>;
}

/// The latest checkpoint of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LatestCheckpoint {
    /// How often the backup state was reset.
    pub generation: u64,
    /// Its id; `None` before the first checkpoint of the generation.
    pub id: Option<BackupId>,
}

/// A partition's answer to the request for a checkpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CheckpointAnswer {
    /// Whether the checkpoint was created; if not, its id was not higher than the latest.
    pub created: bool,
    /// Id of the latest checkpoint after this request.
    pub latest: BackupId,
}

/// A running or failed backup, as recorded in a partition's state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownBackup {
    /// Its id.
    pub id: BackupId,
    /// When its checkpoint was created, in epoch milliseconds.
    pub created_at_ms: u64,
    /// Position of the checkpoint.
    pub position: u64,
    /// Why it failed; `None` while it is running.
    pub failure: Option<String>,
}
