//! Turns what an operator asks for into a plan. Restores, dry runs, previews and rehearsals share it.

use std::time::{Duration, SystemTime};

use skep_admin::{Point, RequestError, RestorePreview, Selection};
use skep_backup::history::{Omission, Plan, Planner, Search, Target, Wanted};
use skep_backup::testkit::Bug;
use skep_backup::{BackupId, RestoreError};
use skep_blob::{BlobStore, hidden_backups, refuse_if_sealed};

/// The planner's refusal as an error of the admin service.
pub fn refused(error: RestoreError) -> RequestError {
    let kind = match error {
        RestoreError::NotFound { .. }
        | RestoreError::NothingBefore { .. }
        | RestoreError::NoTimeline { .. } => RequestError::NotFound,
        RestoreError::Unreachable(_) => RequestError::Unavailable,
        RestoreError::Unauthorized(_) | RestoreError::Store(_) | RestoreError::Internal(_) => {
            RequestError::Failed
        }
        _ => RequestError::Conflict,
    };
    kind(error.to_string())
}

/// The state to restore.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WantedPoint {
    /// This backup.
    Backup(BackupId),
    /// The last restore point that is not after this time.
    At(SystemTime),
    /// The newest restore point.
    Newest,
    /// The newest backup that the current state descends from.
    LatestBackup,
}

impl From<Point> for WantedPoint {
    fn from(point: Point) -> WantedPoint {
        match point {
            Point::Backup(id) => WantedPoint::Backup(id),
            Point::At(ms) => WantedPoint::At(
                SystemTime::UNIX_EPOCH + Duration::from_millis(ms.max(0).unsigned_abs()),
            ),
            Point::Newest => WantedPoint::Newest,
            Point::LatestBackup => WantedPoint::LatestBackup,
        }
    }
}

/// Plans a restore from the store that the planner has read.
pub async fn plan(
    planner: &mut Planner<'_>,
    point: WantedPoint,
    timeline: Option<u32>,
) -> Result<Plan, RestoreError> {
    let store = planner.store();
    let planned = match point {
        WantedPoint::Backup(id) => planner.plan_backup(id).await,
        WantedPoint::LatestBackup => plan_latest(planner).await,
        WantedPoint::At(time) => {
            planner
                .plan(Target {
                    wanted: Wanted::Before(time),
                    timeline,
                })
                .await
        }
        WantedPoint::Newest => {
            planner
                .plan(Target {
                    wanted: Wanted::Newest,
                    timeline,
                })
                .await
        }
    };
    if matches!(
        planned,
        Err(RestoreError::NotFound { .. } | RestoreError::NothingBefore { .. })
    ) {
        // Without the key, a store with encrypted backups seems empty.
        refuse_if_sealed(store).await?;
    }
    if Bug::HiddenIgnored.is_planted() {
        return planned;
    }
    let Some(hidden) = hidden_backups(store).await? else {
        return planned;
    };
    if matches!(planned, Err(RestoreError::NothingBefore { .. })) {
        return Err(RestoreError::Hidden(hidden));
    }
    if let Err(RestoreError::Ambiguous { reason, candidates }) = planned {
        let reason = format!("{reason}. Also, {hidden}");
        return Err(RestoreError::Ambiguous { reason, candidates });
    }
    let mut plan = planned?;
    // The hidden part may have a state that is closer to the wanted time.
    let is_exact = match point {
        WantedPoint::Backup(_) => true,
        WantedPoint::At(time) => {
            let at = SystemTime::UNIX_EPOCH + Duration::from_millis(plan.moment.time_ms);
            at == time
                || plan.moment.cut.is_some()
                    && plan.moment.gap.is_none()
                    && plan.moment.newest_ms > plan.moment.time_ms
        }
        WantedPoint::Newest | WantedPoint::LatestBackup => false,
    };
    if !is_exact && timeline.is_none() {
        return Err(RestoreError::Hidden(hidden));
    }
    plan.notes.push(Omission::OtherEncryption.note(hidden));
    Ok(plan)
}

/// The latest backup is as ambiguous as the newest restore point, but does not depend on the archive.
async fn plan_latest(planner: &mut Planner<'_>) -> Result<Plan, RestoreError> {
    match (
        planner.plan(Wanted::Newest.into()).await,
        planner.latest_backup(),
    ) {
        (
            Ok(_) | Err(RestoreError::JournalDamaged { .. } | RestoreError::NothingBefore { .. }),
            Some(id),
        ) => planner.plan_backup(id).await,
        (newest, _) => {
            planner
                .plan_backup(newest?.moment.base.cluster.backup_id)
                .await
        }
    }
}

/// The restore point that a check of this backup has to cover: the newest one, if it is the latest
/// backup. Fails if a restore would stop before the end of the archive.
pub async fn continuation(
    store: &dyn BlobStore,
    search: Search,
    backup: BackupId,
) -> Result<Option<Plan>, RestoreError> {
    let mut planner = Planner::open(store, search).await?.rechecking();
    if planner.latest_backup() != Some(backup) {
        return Ok(None);
    }
    let plan = planner.newest().await?;
    match &plan.moment.gap {
        _ if plan.moment.base.cluster.backup_id != backup => Ok(None),
        Some(gap) => Err(RestoreError::JournalDamaged {
            partition: gap.partition,
            detail: gap.to_string(),
        }),
        None => Ok(Some(plan)),
    }
}

/// What a restore would do, from manifests and listings alone.
pub async fn preview(
    store: &dyn BlobStore,
    search: Search,
    selection: Selection,
) -> Result<RestorePreview, RestoreError> {
    let mut planner = Planner::open(store, search).await?;
    let Plan {
        moment,
        timeline,
        notes,
    } = plan(&mut planner, selection.point.into(), selection.timeline).await?;
    let partitions = moment.base.cluster.partitions.iter();
    let journals = moment.manifests();
    let journals = journals.map(|one| moment.journal_bytes(one.identity.partition));
    Ok(RestorePreview {
        timeline,
        time_ms: moment.time_ms,
        base_backup_id: moment.base.cluster.backup_id,
        applies_archive: moment.cut.is_some(),
        read_bytes: partitions.map(|one| one.stored_bytes).chain(journals).sum(),
        newest_ms: moment.newest_ms,
        gap: moment.gap.as_ref().map(ToString::to_string),
        notes: notes.into_iter().map(|note| note.text).collect(),
    })
}
