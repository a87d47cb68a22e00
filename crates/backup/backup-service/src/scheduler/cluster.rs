//! What a keeper needs of the cluster.

use futures::future::BoxFuture;
use skep_admin::RequestError;
use skep_backup::{BackupId, BackupStatus};

use crate::scheduler::plan::Latest;

/// The cluster whose backups are kept.
pub trait Cluster: Send + Sync + 'static {
    /// Whether this node keeps them now.
    fn is_keeper(&self) -> bool;

    /// Whether its clock can be trusted with retention.
    fn may_delete(&self) -> bool {
        true
    }

    /// Whether its feature level has ids for base backups.
    fn has_base_ids(&self) -> bool {
        true
    }

    /// The latest checkpoints of the partitions.
    fn latest(&self) -> BoxFuture<'_, Result<Latest, RequestError>>;

    /// All backups, by ascending id.
    fn backups(&self) -> BoxFuture<'_, Result<Vec<BackupStatus>, RequestError>>;

    /// Assesses what can be restored now ([`crate::recoverability::assess`]).
    fn recovery(&self) -> BoxFuture<'_, skep_admin::RecoveryStatus>;

    /// The last assessment of the broker that keeps the backups, if that one answers.
    fn keepers_recovery(&self) -> BoxFuture<'_, Option<skep_admin::RecoveryStatus>>;

    /// With a continuous backup, what the leader of each partition reports, if it answers.
    fn archives(&self) -> BoxFuture<'_, Option<Vec<Option<skep_admin::ArchiveProgress>>>>;

    /// Takes a backup, or goes on with one that only some partitions know. Nothing happens if all
    /// have it. Returns false if a backup with a higher id was taken meanwhile.
    fn take(&self, id: BackupId) -> BoxFuture<'_, Result<bool, RequestError>>;

    /// Deletes backups, and what only they needed.
    fn delete<'a>(&'a self, ids: &'a [BackupId]) -> BoxFuture<'a, Result<(), RequestError>>;
}
