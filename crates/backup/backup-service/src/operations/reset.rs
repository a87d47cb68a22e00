//! Resets the backup state, so that the ids of deleted backups no longer restrict new ones
//! (docs/internals/decisions/backup-id-generations.md).
//!
//! **Invariant**: a reset deletes no backup, and may be repeated at any point.

use skep_admin::RequestError;
use skep_backup::BackupId;

use crate::operations::checkpoints::{Checkpoints, begin_generation, highest_existing, unfinished};
use crate::operations::node::BackupNode;

/// Begins a new generation of backup ids on all partitions.
pub async fn reset(node: &dyn BackupNode) -> Result<(), RequestError> {
    let latest = Checkpoints::read(node).await?;
    // Its id would outlast the reset, even if the backup has been deleted.
    let known = unfinished(node).await?;
    if let Some(running) = known.iter().find(|one| one.failure.is_none()) {
        return Err(RequestError::Conflict(format!(
            "The backup state cannot be reset while backup {} is in progress. Try again when it has ended",
            running.id
        )));
    }
    begin_generation(node, latest.generation.saturating_add(1)).await?;
    // Otherwise retention would treat a manual backup with such an id as a scheduled one.
    let highest = BackupId::new(highest_existing(node).await?);
    node.forget_scheduled_above(highest).await
}
