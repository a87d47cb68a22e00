//! What the keeper asks of the store and of the partitions, and in which order.

use skep_admin::{BackupSchedule, RequestError};
use skep_backup::{
    BackupError, BackupId, ReadBack, Rehearsals, RetentionScope, RetryPolicy, ScheduledBackup,
    first_unreserved, forget_scheduled, list_scheduled, note_scheduled,
};
use skep_blob::BlobRef;
use thiserror::Error;
use tracing::info;

use crate::operations::HOW_TO_LOWER_IDS;
use crate::scheduler::cluster::Cluster;
use crate::scheduler::plan::{Seen, taken_at_ms};
use crate::scheduler::settings::KeeperSettings;

/// Why the keeper could not do its work. It tries again.
#[derive(Debug, Error)]
pub enum KeeperError {
    /// A partition or the store has refused a request.
    #[error("{}", .0.message())]
    Request(RequestError),
    /// The store could not be read or written.
    #[error(transparent)]
    Store(#[from] BackupError),
    /// The history of the store could not be read.
    #[error(transparent)]
    History(#[from] skep_backup::RestoreError),
    /// No higher id is left.
    #[error(
        "no backup can be taken, because the highest possible id has been used. {}",
        HOW_TO_LOWER_IDS
    )]
    IdsExhausted,
}

impl From<RequestError> for KeeperError {
    fn from(error: RequestError) -> KeeperError {
        KeeperError::Request(error)
    }
}

/// Reads everything that a decision depends on. The order matters, see
/// [`crate::scheduler::plan`].
pub async fn see(
    cluster: &impl Cluster,
    store: &BlobRef,
    settings: &KeeperSettings,
) -> Result<Seen, KeeperError> {
    let latest = cluster.latest().await?;
    let backups = cluster.backups().await?;
    let scheduled = list_scheduled(&**store, &RetryPolicy::default()).await?;
    let seen = Seen {
        latest,
        backups,
        scheduled,
        former_bases: Vec::new(),
    };
    Ok(seen.without_obsolete_records(settings.schedule.is_some() || settings.bases_take_api_ids))
}

/// The first id from this one on that a new backup may have.
pub async fn usable_id(store: &BlobRef, from: BackupId) -> Result<BackupId, KeeperError> {
    let found = first_unreserved(&**store, from, &RetryPolicy::default()).await?;
    found.ok_or(KeeperError::IdsExhausted)
}

/// Records a backup and asks for it. Returns whether it has started.
pub async fn take(
    cluster: &impl Cluster,
    store: &BlobRef,
    settings: &KeeperSettings,
    id: BackupId,
    now_ms: u64,
) -> Result<bool, KeeperError> {
    let record = ScheduledBackup {
        backup_id: id,
        asked_at_ms: now_ms,
        by_default: id.is_base() && settings.rules.scope == RetentionScope::Bases,
    };
    note_scheduled(&**store, record, &RetryPolicy::default()).await?;
    ask(cluster, store, id, &[record]).await
}

/// Asks for a backup that is recorded.
pub async fn ask(
    cluster: &impl Cluster,
    store: &BlobRef,
    id: BackupId,
    records: &[ScheduledBackup],
) -> Result<bool, KeeperError> {
    let has_started = cluster.take(id).await?;
    if has_started {
        info!(backup = %id, "the keeper has taken a backup");
    } else if store.deletes() {
        // Somebody has taken a backup with a higher id meanwhile. The next look asks for one above.
        forget_scheduled(&**store, records, &RetryPolicy::default()).await?;
    }
    Ok(has_started)
}

/// What any broker can say about what happens to the backups.
pub async fn report_schedule(
    cluster: &impl Cluster,
    store: &BlobRef,
    settings: &KeeperSettings,
    now_ms: u64,
) -> Result<BackupSchedule, KeeperError> {
    let seen = see(cluster, store, settings).await?;
    let retry = RetryPolicy::default();
    let (read_back, rehearsals) = futures::try_join!(
        ReadBack::load(&**store, &retry),
        Rehearsals::list(&**store, &retry)
    )?;
    let schedule = settings.schedule.as_ref();
    Ok(BackupSchedule {
        next_ms: schedule.map(|schedule| seen.due(schedule, now_ms, &settings.zone)),
        last_completed_ms: seen.last_good().and_then(taken_at_ms),
        failures: seen.failures(),
        deletes: store.deletes(),
        verified_ms: Some(read_back.since_ms()).filter(|since| *since > 0),
        rehearsed_ms: rehearsals.last_passed_ms(),
        behind_ms: None,
    })
}
