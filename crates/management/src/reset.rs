//! Resets the backup state, so that the ids of deleted backups no longer restrict new ones
//! (docs/internals/decisions/backup-id-generations.md).
//!
//! **Invariant**: a reset deletes no backup, and may be repeated at any point.

use futures::future::join_all;
use skep_backup::BackupId;

use crate::checkpoints::{Checkpoints, begin_generation, highest_existing, unfinished};
use crate::{Node, RequestError};

/// Why the backup state was not reset.
#[derive(Debug)]
pub enum ResetError {
    /// This backup is in progress.
    Running(BackupId),
    /// This broker could not read the records of a reset.
    NotUpgraded(u32),
    /// This broker did not answer, so its release is unknown.
    Unreachable(u32),
    /// A partition or the store failed. Some partitions may have been reset.
    Request(RequestError),
}

impl From<RequestError> for ResetError {
    fn from(error: RequestError) -> ResetError {
        ResetError::Request(error)
    }
}

/// Begins a new generation of backup ids on all partitions.
pub async fn reset(node: &dyn Node) -> Result<(), ResetError> {
    let latest = Checkpoints::read(node).await?;
    let brokers = node.cluster();
    let answers = join_all(brokers.iter().map(|one| node.supports_generations(one.id))).await;
    for (broker, answer) in brokers.iter().zip(answers) {
        match answer {
            Ok(true) => {}
            Ok(false) => return Err(ResetError::NotUpgraded(broker.id)),
            Err(_) => return Err(ResetError::Unreachable(broker.id)),
        }
    }
    // Its id would outlast the reset, even if the backup has been deleted.
    let known = unfinished(node).await?;
    if let Some(running) = known.iter().find(|one| one.failure.is_none()) {
        return Err(ResetError::Running(running.id));
    }
    begin_generation(node, latest.generation.saturating_add(1)).await?;
    // Otherwise retention would treat a manual backup with such an id as a scheduled one.
    let highest = BackupId(highest_existing(node).await?);
    Ok(node.forget_scheduled_above(highest).await?)
}

impl ResetError {
    /// The error text for the operator.
    pub fn message(&self) -> String {
        match self {
            ResetError::Running(id) => format!(
                "The backup state cannot be reset while backup {id} is in progress. Try again when it has ended"
            ),
            ResetError::NotUpgraded(broker) => format!(
                "The backup state cannot be reset while broker {broker} runs an earlier release. Upgrade all brokers first"
            ),
            ResetError::Unreachable(broker) => format!(
                "The backup state cannot be reset while broker {broker} is unreachable. Start all brokers and try again"
            ),
            ResetError::Request(error) => error.message(),
        }
    }

    /// The HTTP status.
    pub fn status(&self) -> u16 {
        match self {
            ResetError::Running(_) => 409,
            ResetError::NotUpgraded(_) | ResetError::Unreachable(_) => 503,
            ResetError::Request(error) => error.status(),
        }
    }
}
