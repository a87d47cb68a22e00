//! Takes a backup: creates a checkpoint on every partition, and decides whether that has succeeded.

use std::time::Duration;

use futures::future::join_all;
use skep_admin::RequestError;
use skep_backup::{BackupId, BackupState, RetryPolicy, list_scheduled};
use skep_blob::BlobRef;
use tokio::time::timeout;

use crate::operations::checkpoints::{Checkpoints, begin_generation, highest_existing};
use crate::operations::node::{BackupNode, CheckpointAnswer};

/// From this distance to the latest id on, a refusal explains how to lower that id. Retries and
/// races between clients get exactly Zeebe's text.
const SUSPICIOUS_GAP: u64 = 10;

/// How often an id is generated anew because the scheduler or another request has taken it.
const ID_RETRIES_MAX: u32 = 10;

/// How to recover from an id that was too high.
pub const HOW_TO_LOWER_IDS: &str = "To return to lower ids, delete the backups whose ids are too high, then run 'skep backup reset-state' (DELETE /actuator/backupRuntime/state)";

/// Why a backup was not taken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TakeError {
    /// The id is not higher than the latest one.
    Stale {
        /// The requested id.
        requested: BackupId,
        /// The latest id.
        latest: BackupId,
    },
    /// The store has a backup with this id that no partition knows.
    Foreign {
        /// The requested id.
        requested: BackupId,
    },
    /// The id belonged to a deleted backup that the store still refers to.
    Reserved {
        /// The requested id.
        requested: BackupId,
        /// The next id that is not reserved.
        next: Option<BackupId>,
    },
    /// A partition could not be reached.
    Request(RequestError),
}

impl From<RequestError> for TakeError {
    fn from(error: RequestError) -> TakeError {
        TakeError::Request(error)
    }
}

/// Takes backup `id`.
///
/// If some partition already has a higher id, the request is refused before any partition creates
/// the checkpoint, so that no partial backup remains. If *all* partitions have this id, it is
/// refused too. If only some have it, an earlier attempt was interrupted, and the others continue
/// it. If only the store has it, another cluster took the backup, or this one before a restore. If
/// the store does not answer within `time_limit`, the request continues: the upload will detect the
/// same. After a reset of the backup state, the store has to answer.
pub async fn take(
    node: &dyn BackupNode,
    id: BackupId,
    time_limit: Duration,
) -> Result<(), TakeError> {
    let latest = Checkpoints::read(node).await?;
    let (generation, highest) = (latest.generation, latest.highest());
    let stale = TakeError::Stale {
        requested: id,
        latest: highest,
    };
    if highest > id || highest == id && is_taken(node, id, &latest, time_limit).await {
        return Err(stale);
    }
    if latest.is_mixed {
        begin_generation(node, generation).await?;
    }
    if id.is_base() {
        // A reset since the id was chosen has made it too high.
        if id.number > highest.number && id.number > highest_existing(node).await? {
            return Err(stale);
        }
        // The backup before it may still be on its way to some partitions, which would refuse it.
        if !highest.is_base()
            && highest.number > 0
            && !is_taken(node, highest, &latest, time_limit).await
        {
            create_checkpoints(node, highest, generation).await?;
        }
    } else if generation > 0 && highest.number == 0 {
        // Retention and `latest` rely on ids that ascend with time among the existing backups.
        let latest = BackupId::new(highest_existing(node).await?);
        if latest >= id {
            return Err(TakeError::Stale {
                requested: id,
                latest,
            });
        }
    }
    if highest < id {
        require_unused(node, id, generation, time_limit).await?;
    }
    let answers = create_checkpoints(node, id, generation).await?;
    let highest = answers
        .iter()
        .map(|answer| answer.latest)
        .max()
        .unwrap_or_default();
    // A base backup may have followed already.
    let is_latest = highest == id || !id.is_base() && highest.number == id.number;
    if answers.iter().any(|answer| answer.created) && is_latest {
        Ok(())
    } else {
        Err(TakeError::Stale {
            requested: id,
            latest: highest,
        })
    }
}

/// Refuses an id that the store has or reserves.
async fn require_unused(
    node: &dyn BackupNode,
    id: BackupId,
    generation: u64,
    time_limit: Duration,
) -> Result<(), TakeError> {
    if generation > 0 {
        let next = node.first_unreserved(id).await?;
        if next != Some(id) {
            return Err(TakeError::Reserved {
                requested: id,
                next,
            });
        }
    }
    if let Ok(Ok(stored)) = timeout(time_limit, node.stored_backup(id)).await {
        if stored.state != BackupState::DoesNotExist {
            return Err(TakeError::Foreign { requested: id });
        }
        // A restore, too, can bring a cluster back below a deleted id.
        if generation == 0
            && let Ok(Ok(next)) = timeout(time_limit, node.first_unreserved(id)).await
            && next != Some(id)
        {
            return Err(TakeError::Reserved {
                requested: id,
                next,
            });
        }
    }
    Ok(())
}

async fn create_checkpoints(
    node: &dyn BackupNode,
    id: BackupId,
    generation: u64,
) -> Result<Vec<CheckpointAnswer>, RequestError> {
    let partitions = 1..=node.partition_count();
    let answers = partitions.map(|partition| node.create_checkpoint(partition, id, generation));
    join_all(answers).await.into_iter().collect()
}

/// Whether all partitions of a backup have its checkpoint. One that is being added lacks the id of
/// a backup that is complete without it.
async fn is_taken(
    node: &dyn BackupNode,
    id: BackupId,
    latest: &Checkpoints,
    time_limit: Duration,
) -> bool {
    if latest.ids.iter().all(|latest| *latest == Some(id)) {
        return true;
    }
    let Ok(Ok(stored)) = timeout(time_limit, node.stored_backup(id)).await else {
        return false;
    };
    stored.state == BackupState::Completed && stored.details.len() < latest.ids.len()
}

/// Takes a backup with the next free id.
pub async fn take_next(node: &dyn BackupNode, time_limit: Duration) -> Result<BackupId, TakeError> {
    let mut retries = 0;
    loop {
        let existing = highest_existing(node).await?;
        let highest = Checkpoints::read(node)
            .await?
            .highest()
            .number
            .max(existing);
        let free = match highest < BackupId::MAX.number {
            true => node.first_unreserved(BackupId::new(highest + 1)).await?,
            false => None,
        };
        let id = free.ok_or_else(|| {
            RequestError::Conflict(format!(
                "No backup id above {highest} is free. {HOW_TO_LOWER_IDS}"
            ))
        })?;
        match take(node, id, time_limit).await {
            Err(TakeError::Stale { .. } | TakeError::Foreign { .. })
                if retries < ID_RETRIES_MAX =>
            {
                retries += 1
            }
            taken => return taken.map(|()| id),
        }
    }
}

impl TakeError {
    /// The refusal for a client, which must not mistake a scheduled backup for its own.
    pub async fn explained(self, store: &BlobRef, time_limit: Duration) -> RequestError {
        if let TakeError::Stale { requested, .. } = self
            && let Ok(Ok(all)) =
                timeout(time_limit, list_scheduled(&**store, &RetryPolicy::never())).await
            && all.iter().any(|one| one.backup_id == requested)
        {
            return RequestError::Conflict(format!(
                "{}. Backup {requested} was taken automatically, and lacks the work since then. Use a higher id, or let 'skep backup take' choose one",
                self.message().trim_end_matches(['.', ' '])
            ));
        }
        self.into()
    }

    /// The error text for the operator.
    pub fn message(&self) -> String {
        match self {
            TakeError::Stale { requested, latest } => {
                let latest = latest.number;
                let is_suspicious = latest.saturating_sub(requested.number) >= SUSPICIOUS_GAP
                    || latest >= BackupId::MAX.number;
                let advice = if is_suspicious { HOW_TO_LOWER_IDS } else { "" };
                format!(
                    "Requested backup has id {requested}. The latest backup has id {latest}. Id of new backups must be higher than the previous one. {advice}"
                )
            }
            TakeError::Reserved { requested, next } => {
                let advice = next.map_or_else(
                    || "Use a lower id".to_owned(),
                    |next| format!("The next free id is {next}"),
                );
                format!(
                    "Requested backup has id {requested}, which the backup store still reserves for a deleted backup. {advice}"
                )
            }
            TakeError::Foreign { requested } => format!(
                "Requested backup has id {requested}, which the backup store already has: from this cluster before it was restored, or from another one with the same base path. Use an id above all that GET /actuator/backups shows"
            ),
            TakeError::Request(error) => error.message(),
        }
    }
}

impl From<TakeError> for RequestError {
    fn from(error: TakeError) -> RequestError {
        match error {
            TakeError::Request(error) => error,
            refusal => RequestError::Conflict(refusal.message()),
        }
    }
}
