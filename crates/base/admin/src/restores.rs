//! In-place restores as operators see them.

use serde::{Deserialize, Serialize};

use crate::BackupId;
use crate::instances::InstanceKey;

/// A restore point in the backup store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Point {
    /// A backup, by its id.
    Backup(BackupId),
    /// The last restore point that is not after this time, in epoch milliseconds.
    At(i64),
    /// The newest restore point there is.
    Newest,
    /// The newest backup that the current state descends from.
    LatestBackup,
}

/// A restore point on a timeline.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selection {
    /// The restore point.
    pub point: Point,
    /// The timeline; `None` leaves the choice to the planner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeline: Option<u32>,
}

/// The data that an in-place restore switches to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RestoreTarget {
    /// Data from the backup store.
    Stored(Selection),
    /// The data that a restore replaced; `None` for the latest restore.
    Undo(Option<String>),
}

/// What an in-place restore would do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RestoreCheck {
    /// What the target resolves to.
    pub back_to: ResolvedTarget,
    /// All brokers.
    pub brokers: Vec<BrokerCheck>,
    /// The data that earlier restores replaced.
    pub kept: Vec<PreviousData>,
    /// What the operator should know before confirming.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The work after this time, in epoch milliseconds, is dropped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dropped_after_ms: Option<u64>,
    /// That work, if it could be counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dropped: Option<Dropped>,
}

/// The work that a restore would drop.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Dropped {
    /// By tenant and process.
    pub work: Vec<DroppedWork>,
    /// Process instances whose history has been deleted since, if the restore is to bring them back.
    pub erased_instance_keys: Vec<InstanceKey>,
    /// Whether there is more, because a list was cut or history is still being restored.
    pub is_incomplete: bool,
    /// Present if the counts come from the log archive, and not from a search index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archived: Option<ArchivedWork>,
}

/// Dropped work that the backup store still has.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ArchivedWork {
    /// The timeline that has it.
    pub timeline: u32,
    /// The root instances that have started, by ascending key.
    pub instances: Vec<DroppedInstance>,
    /// The messages that were published.
    pub messages: Vec<DroppedMessage>,
    /// Whether the lists lack some. They are empty unless the newest restore point is restored.
    pub is_cut: bool,
    /// Whether a part of the archive is absent or damaged.
    pub has_gap: bool,
}

/// A root instance that has started after the restore point.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DroppedInstance {
    /// Its key.
    pub process_instance_key: InstanceKey,
    /// Its tenant.
    pub tenant_id: String,
    /// Its process.
    pub process_definition_id: String,
    /// Its business id.
    pub business_id: Option<String>,
    /// `ACTIVE`, `COMPLETED` or `TERMINATED`, at the end of the archive.
    pub state: String,
}

impl DroppedInstance {
    /// The state of an instance that can be restored.
    pub const ACTIVE: &str = "ACTIVE";
}

/// A message that was published after the restore point.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DroppedMessage {
    /// Its tenant.
    pub tenant_id: String,
    /// Its name.
    pub name: String,
    /// Its correlation key.
    pub correlation_key: String,
    /// Its id.
    pub message_id: Option<String>,
}

/// What has happened to a process of a tenant since the restore point.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DroppedWork {
    /// The tenant.
    pub tenant_id: String,
    /// `None` for what belongs to no single process: messages and deployments.
    pub process_definition_id: Option<String>,
    /// Instances that have started, and vanish.
    pub started_instances: u64,
    /// Earlier instances that have ended, and run again.
    pub ended_instances: u64,
    /// Completed jobs.
    pub completed_jobs: u64,
    /// Completed user tasks.
    pub completed_user_tasks: u64,
    /// Published messages.
    pub messages: u64,
    /// Deployments.
    pub deployments: u64,
}

/// The target of a restore, as the coordinator has resolved it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, rename_all_fields = "camelCase")]
pub enum ResolvedTarget {
    /// A backup.
    Backup {
        /// Its id.
        backup_id: BackupId,
    },
    /// A restore point in the log archive.
    Time {
        /// Its time in RFC 3339.
        time: String,
        /// Its timeline.
        #[serde(skip_serializing_if = "Option::is_none")]
        timeline: Option<u32>,
    },
    /// The data that a restore replaced.
    Undo {
        /// The id of that restore.
        before: String,
    },
}

/// A broker's result of checking a restore.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerCheck {
    /// The broker.
    pub broker_id: u32,
    /// `None` for an undo, which reads nothing.
    #[serde(flatten)]
    pub estimate: Option<Estimate>,
}

/// The resources that a restore needs on a broker.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Estimate {
    /// Number of partitions to restore.
    pub partitions: u32,
    /// Bytes to read from the backup store.
    pub read_bytes: u64,
    /// Disk space needed, roughly.
    pub needed_bytes: u64,
    /// Free disk space, without the reserve for processing.
    pub free_bytes: u64,
}

/// The data that a restore replaced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PreviousData {
    /// That restore.
    pub restore_id: String,
    /// Its size.
    pub bytes: u64,
}

/// The progress of an in-place restore.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RestoreProgress {
    /// Its id.
    pub restore_id: String,
    /// Its state.
    pub state: RestoreState,
    /// Why it failed.
    pub failure_reason: Option<String>,
    /// The brokers that take part.
    pub brokers: Vec<BrokerProgress>,
}

/// The state of a restore. A completed one is listed as [`PreviousData`] instead.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum RestoreState {
    /// It is running.
    InProgress,
    /// It was aborted, and nothing has changed.
    Failed,
}

/// A broker's progress in a restore.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerProgress {
    /// The broker.
    pub broker_id: u32,
    /// Its stage.
    pub state: PartStage,
    /// Bytes read from the backup store.
    pub read_bytes: u64,
    /// Bytes to read, as far as they are known.
    pub total_bytes: u64,
}

/// How far a broker is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum PartStage {
    /// It restores beside its data.
    Preparing,
    /// Everything is there.
    Prepared,
    /// It has promised to switch.
    Promised,
    /// It starts again with the other content.
    Switching,
    /// It has failed.
    Failed,
}
