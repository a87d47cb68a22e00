//! What can be restored: the recovery status, the history of the backup store, and previews.
//!
//! Backup ids are strings here, because they can exceed 2^53 or name a base backup. Times are epoch milliseconds.

use std::str::FromStr;

use jiff::Timestamp;
use skep_admin::{
    BackupId, Cause, GetBackupHistory, GetBackupSchedule, GetRecoveryStatus, Point, PreviewRestore,
    Relation, Selection,
};

use crate::admin::call;
use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::answers;

answers! {
    /// What a restore would give if all brokers were lost now.
    RecoveryStatus {
        continuous: bool,
        /// With a continuous backup, whether new work becomes restorable; otherwise whether the
        /// current timeline has a restore point.
        restorable: bool,
        timeline: Option<u32>,
        restore_point_ms: Option<u64>,
        base_backup_id: Option<String>,
        /// The current RPO of the continuous backup; 0 only if all work can be restored.
        milliseconds_behind: Option<u64>,
        needs_backup: bool,
        problem: Option<String>,
    }
    /// The state of the backup schedule.
    BackupSchedule {
        /// Null without a schedule, and in the past while a backup is due.
        next_backup_ms: Option<u64>,
        failures_in_a_row: u32,
    }
    /// The history of the backup store.
    BackupHistory {
        /// The current one is last.
        timelines: Vec<Timeline>,
        backups: Vec<TimelineBackup>,
        latest_backup_id: Option<String>,
        ranges: Vec<RestorableRange>,
        gaps: Vec<ArchiveGap>,
        /// Earlier ranges and gaps may be missing.
        examined_since_ms: u64,
    }
    /// A period in which one cluster wrote to the store.
    Timeline {
        timeline: u32,
        parent: Option<u32>,
        /// `START`, `RESTORE`, `UNDO`, `TAKE_OVER`, `EMPTY_START`, `PROMOTION` or `SWITCHOVER`.
        cause: &'static str,
        /// `CURRENT`, `ANCESTOR` or `ABANDONED`.
        relation: &'static str,
        began_ms: Option<u64>,
        branch_ms: Option<u64>,
        base_backup_id: Option<String>,
    }
    /// A completed backup.
    TimelineBackup {
        backup_id: String,
        timeline: u32,
        time_ms: u64,
        /// `CURRENT`, `ANCESTOR` or `ABANDONED`.
        relation: &'static str,
        damaged: bool,
    }
    /// A period that can be restored.
    RestorableRange {
        timeline: u32,
        from_ms: u64,
        to_ms: u64,
    }
    /// A period that cannot be restored.
    ArchiveGap {
        timeline: u32,
        from_ms: u64,
        /// Null if no backup follows.
        to_ms: Option<u64>,
        reason: String,
        damaged: bool,
    }
    /// The plan of a restore. The content of its objects has not been read.
    RestorePreview {
        timeline: u32,
        time_ms: u64,
        base_backup_id: String,
        applies_archive: bool,
        /// For one replica of every partition, without the search index.
        read_bytes: u64,
        /// Up to when the store has later work of this timeline.
        newest_ms: u64,
        /// Why the wanted time cannot be reached.
        gap: Option<String>,
        /// Other work that the restore leaves out.
        notes: Vec<String>,
    }
}

/// Gets the recovery status.
pub async fn status(asked: Asked, (): ()) -> Result<Json<RecoveryStatus>, Problem> {
    let status = call(&asked, GetRecoveryStatus {}).await?;
    Ok(Json(RecoveryStatus {
        continuous: status.continuous,
        restorable: status.restorable,
        timeline: status.timeline,
        restore_point_ms: status.restore_point_ms,
        base_backup_id: status.base_backup_id.map(key),
        milliseconds_behind: status.milliseconds_behind,
        needs_backup: status.needs_backup,
        problem: status.problem,
    }))
}

/// Gets the time of the next scheduled backup.
pub async fn schedule(asked: Asked, (): ()) -> Result<Json<BackupSchedule>, Problem> {
    let schedule = call(&asked, GetBackupSchedule {}).await?;
    Ok(Json(BackupSchedule {
        next_backup_ms: schedule.next_ms,
        failures_in_a_row: schedule.failures,
    }))
}

/// Gets the history.
pub async fn timelines(asked: Asked, (): ()) -> Result<Json<BackupHistory>, Problem> {
    let since_ms = parameter(&asked, "sinceMs", "a time in epoch milliseconds")?;
    let history = call(&asked, GetBackupHistory { since_ms }).await?;
    let timelines = history.timelines.iter().map(|one| Timeline {
        timeline: one.timeline,
        parent: one.parent,
        cause: cause(one.cause),
        relation: relation(one.relation),
        began_ms: one.began_ms,
        branch_ms: one.branch_ms,
        base_backup_id: one.base_backup_id.map(key),
    });
    let backups = history.backups.iter().map(|one| TimelineBackup {
        backup_id: key(one.backup_id),
        timeline: one.timeline,
        time_ms: one.time_ms,
        relation: relation(one.relation),
        damaged: one.damaged,
    });
    let ranges = history.ranges.iter().map(|one| RestorableRange {
        timeline: one.timeline,
        from_ms: one.from_ms,
        to_ms: one.to_ms,
    });
    let gaps = history.gaps.into_iter().map(|one| ArchiveGap {
        timeline: one.timeline,
        from_ms: one.from_ms,
        to_ms: one.to_ms,
        reason: one.reason,
        damaged: one.damaged,
    });
    Ok(Json(BackupHistory {
        timelines: timelines.collect(),
        backups: backups.collect(),
        latest_backup_id: history.latest_backup_id.map(key),
        ranges: ranges.collect(),
        gaps: gaps.collect(),
        examined_since_ms: history.examined_since_ms,
    }))
}

/// Plans a restore, by default to the newest restore point.
pub async fn preview(asked: Asked, (): ()) -> Result<Json<RestorePreview>, Problem> {
    let backup: Option<BackupId> = parameter(&asked, "backupId", "a backup id")?;
    let to: Option<Timestamp> = parameter(&asked, "to", "a time such as 2026-12-18T14:03:07Z")?;
    let timeline = parameter(&asked, "timeline", "the number of a timeline")?;
    let point = match (backup, to, timeline) {
        (None, None, _) => Point::Newest,
        (None, Some(time), _) => Point::At(time.as_millisecond()),
        (Some(id), None, None) if id > BackupId::new(0) => Point::Backup(id),
        _ => {
            let text = "Expected backupId to be above 0, and not combined with to or timeline";
            return Err(Problem::invalid_argument(text));
        }
    };
    let selection = Selection { point, timeline };
    let plan = call(&asked, PreviewRestore { selection }).await?;
    Ok(Json(RestorePreview {
        timeline: plan.timeline,
        time_ms: plan.time_ms,
        base_backup_id: key(plan.base_backup_id),
        applies_archive: plan.applies_archive,
        read_bytes: plan.read_bytes,
        newest_ms: plan.newest_ms,
        gap: plan.gap,
        notes: plan.notes,
    }))
}

fn parameter<T: FromStr>(asked: &Asked, name: &str, expected: &str) -> Result<Option<T>, Problem> {
    let Some(text) = asked.query(name) else {
        return Ok(None);
    };
    text.parse().map(Some).map_err(|_| {
        Problem::invalid_argument(format!(
            "Expected {name} to be {expected}, but it is '{text}'"
        ))
    })
}

fn key(backup_id: BackupId) -> String {
    backup_id.to_string()
}

fn cause(cause: Cause) -> &'static str {
    match cause {
        Cause::Start => "START",
        Cause::Restore => "RESTORE",
        Cause::Undo => "UNDO",
        Cause::TakeOver => "TAKE_OVER",
        Cause::EmptyStart => "EMPTY_START",
        Cause::Promotion => "PROMOTION",
        Cause::Switchover => "SWITCHOVER",
    }
}

fn relation(relation: Relation) -> &'static str {
    match relation {
        Relation::Current => "CURRENT",
        Relation::Ancestor => "ANCESTOR",
        Relation::Abandoned => "ABANDONED",
    }
}
