//! What the follower needs of a broker's partitions.

use futures::future::BoxFuture;
use skep_backup::history::Timeline;
use skep_backup::journal::{Cursor, Moment, Step};
use skep_backup::{BackupId, Cancel, RestorableBackup, RestoreError};

/// The result of comparing the state at a checkpoint with its backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// All partitions of this broker that the backup has are equal to it.
    Match,
    /// They differ, as described.
    Mismatch(String),
    /// They could not be compared, for this reason.
    Skipped(String),
}

/// The state of a standby broker. `advance`, `rebase` and `seal` never overlap; `verify` runs beside
/// them. After an error, the state is still that of [`Data::cursor`].
pub trait Data: Send + Sync + 'static {
    /// The restore point of the state; `None` if it has none, or needs a rebase. After a crash it
    /// may be an earlier one.
    fn cursor(&self) -> Option<Cursor>;

    /// Whether the broker is a replica of this partition.
    fn has_partition(&self, _id: u32) -> bool {
        true
    }

    /// The number of partitions in its layout, unless that is the configured one.
    fn grown_count(&self) -> Option<u32> {
        None
    }

    /// Applies a step that begins at the cursor, and keeps a frozen view at each checkpoint.
    fn advance<'a>(&'a self, step: &'a Step) -> BoxFuture<'a, Result<(), RestoreError>>;

    /// Restores a moment beside the state, and then replaces the state and drops its frozen views.
    /// `cursor` is that of the moment. Returns soon after `cancel`.
    fn rebase<'a>(
        &'a self,
        moment: &'a Moment,
        cursor: &'a Cursor,
        cancel: Cancel,
    ) -> BoxFuture<'a, Result<(), RestoreError>>;

    /// The checkpoints for which all followed partitions have a frozen view.
    fn checkpoints(&self) -> Vec<BackupId>;

    /// Compares the frozen views of a backup's checkpoint with its manifests.
    fn verify<'a>(&'a self, backup: &'a RestorableBackup) -> BoxFuture<'a, Verdict>;

    /// The last mismatch that `verify` has found, until a rebase. It survives a restart.
    fn mismatch(&self) -> Option<(BackupId, String)>;

    /// Why a search index cannot be used. A rebase replaces it; the state is not affected.
    fn index_failure(&self) -> Option<String> {
        None
    }

    /// The partitions whose index has failed, unless the operator does without their history.
    fn missing_history(&self) -> Vec<u32> {
        Vec::new()
    }

    /// Drops the frozen views of a checkpoint.
    fn release(&self, checkpoint: BackupId);

    /// Whether all partitions have the identity that this in-place restore has kept.
    fn has_identity_of(&self, restore_id: &str) -> bool;

    /// Whether the archive has a newer identity than the state, which a promotion would keep.
    fn lacks_newest_identity(&self) -> bool {
        false
    }

    /// Whether the state is still as a former primary has left it, so that sealing needs a rebase.
    fn is_adopted(&self) -> bool {
        false
    }

    /// Durably turns the state into the restored data with which a timeline begins. The cursor is
    /// at its origin.
    fn seal<'a>(
        &'a self,
        timeline: &'a Timeline,
        key_ceiling: u64,
    ) -> BoxFuture<'a, Result<(), RestoreError>>;
}
