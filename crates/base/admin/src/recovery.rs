//! What can be restored: the status, the history and previews. Times are epoch milliseconds.

use serde::{Deserialize, Serialize};

use crate::BackupId;

/// What a restore would give if all brokers were lost now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RecoveryStatus {
    /// Whether the continuous backup is on.
    pub continuous: bool,
    /// With a continuous backup, whether new work becomes restorable; otherwise whether the current
    /// timeline has any restore point.
    pub restorable: bool,
    /// The current timeline, if it is this cluster's.
    pub timeline: Option<u32>,
    /// The time of the newest restore point.
    pub restore_point_ms: Option<u64>,
    /// Its base backup.
    pub base_backup_id: Option<BackupId>,
    /// With a continuous backup, the age of the oldest work that cannot be restored: the current
    /// RPO. It is 0 only if everything can be restored, and missing if it is unknown.
    pub milliseconds_behind: Option<u64>,
    /// Whether a new backup would improve the status.
    pub needs_backup: bool,
    /// What is wrong, and what to do.
    pub problem: Option<String>,
    /// The command for that problem, if it has one of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// Whether new work cannot reach the store. Only the assessing broker knows it.
    #[serde(skip)]
    pub has_stopped: bool,
    /// Whether the index of a partition is absent from the base backup, or damaged there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_index: bool,
    /// When the timeline began, in epoch milliseconds; 0 if unknown. Only the assessing broker
    /// knows it.
    #[serde(skip)]
    pub timeline_began_ms: u64,
}

/// The state of a partition's log archive at its leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ArchiveProgress {
    /// Age of the oldest work that no archived cut follows. It is 0 only if there is none.
    pub lag_ms: u64,
    /// Every entry before this one is archived or skipped by a gap; 0 while that is unknown.
    pub next_index: u64,
    /// Gaps that the broker has found or made since its start.
    pub gaps: u64,
    /// Why archiving currently fails.
    pub failure: Option<String>,
}

/// The plan of a restore. The content of its objects has not been read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RestorePreview {
    /// The timeline that names the restore point together with its time.
    pub timeline: u32,
    /// The time of the restore point.
    pub time_ms: u64,
    /// Its base backup.
    pub base_backup_id: BackupId,
    /// False if the restore point is that backup itself.
    pub applies_archive: bool,
    /// Bytes to read for one replica of every partition, without the search index.
    pub read_bytes: u64,
    /// Up to when the store has later work of the same timeline; `time_ms` for a backup by its id.
    pub newest_ms: u64,
    /// The gap before the wanted time, if there is one.
    pub gap: Option<String>,
    /// Other work in the store that the restore leaves out.
    pub notes: Vec<String>,
}

/// Why a timeline began. The history in the store has these names, too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Cause {
    /// The first cluster began to use the store.
    Start,
    /// A restored cluster started.
    Restore,
    /// An in-place restore was undone.
    Undo,
    /// An operator gave the store to a cluster.
    TakeOver,
    /// A cluster without data replaced another one, usually after the loss of a disk.
    EmptyStart,
    /// A standby was promoted without the help of its primary.
    Promotion,
    /// A primary handed over to its standby.
    Switchover,
}

/// The history of a store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Overview {
    /// All timelines, the current one last.
    pub timelines: Vec<TimelineOverview>,
    /// The completed backups, the oldest first.
    pub backups: Vec<BackupOverview>,
    /// The backup that `latest` stands for.
    pub latest_backup_id: Option<BackupId>,
    /// The periods in which every cut can be restored.
    pub ranges: Vec<RestorableRange>,
    /// Where the archive is interrupted.
    pub gaps: Vec<GapOverview>,
    /// Ranges and gaps before this time may be missing: the archive was not examined there.
    pub examined_since_ms: u64,
    /// The branches of a fork that no operator has decided, the current one last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fork: Vec<Branch>,
    /// The last timeline of the answering broker's log, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own_timeline: Option<u32>,
}

impl Overview {
    /// How far back the archive is examined by default: each day takes a listing of 17 pages.
    pub const DEFAULT_PERIOD_MS: u64 = 2 * 24 * 60 * 60 * 1000;
}

/// How a timeline or a backup is related to the current state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Relation {
    /// It is the current timeline, or one of its backups.
    Current,
    /// The current state descends from it.
    Ancestor,
    /// The current state does not descend from it.
    Abandoned,
}

/// A timeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TimelineOverview {
    /// Its number.
    pub timeline: u32,
    /// The timeline that it branched from.
    pub parent: Option<u32>,
    /// Why it began.
    pub cause: Cause,
    /// Whether it continues from an older copy of its parent's data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rolled_back: bool,
    /// Its relation to the current state.
    pub relation: Relation,
    /// When it began, if that is known.
    pub began_ms: Option<u64>,
    /// The time of the branch point in the parent.
    pub branch_ms: Option<u64>,
    /// The backup that its restore began with.
    pub base_backup_id: Option<BackupId>,
    /// The host and data directory of the broker that began it, if they are recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
}

/// A completed backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BackupOverview {
    /// Its id.
    pub backup_id: BackupId,
    /// The timeline in which it was taken.
    pub timeline: u32,
    /// The time of its checkpoint in partition 1.
    pub time_ms: u64,
    /// Its relation to the current state.
    pub relation: Relation,
    /// Whether it is known to be damaged.
    pub damaged: bool,
    /// The time of the last purge before it, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purged_at_ms: Option<u64>,
}

/// A period of a timeline that can be restored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RestorableRange {
    /// The timeline.
    pub timeline: u32,
    /// The first time.
    pub from_ms: u64,
    /// The last restore point.
    pub to_ms: u64,
}

/// A period of a timeline that cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GapOverview {
    /// The timeline.
    pub timeline: u32,
    /// The last restore point before it.
    pub from_ms: u64,
    /// The next backup; `None` if there is none.
    pub to_ms: Option<u64>,
    /// What is missing.
    pub reason: String,
    /// Whether the cause is a damaged object.
    pub damaged: bool,
}

/// One side of a fork.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Branch {
    /// Its last timeline.
    pub timeline: u32,
    /// The host and data directory of the broker that began that, if they are recorded.
    pub place: Option<String>,
    /// When that began.
    pub began_ms: u64,
    /// Its newest restore point, if it has one.
    pub newest_ms: Option<u64>,
    /// The number of its records since the last restore point before the fork, if that is known.
    pub records: Option<u64>,
    /// The number of all its records, if that is known.
    pub total_records: Option<u64>,
}
