//! Backups as operators see them. Times without a unit in their name are in RFC 3339.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::BackupId;

/// Formats epoch milliseconds in RFC 3339.
pub fn timestamp(millis: Option<u64>) -> Option<String> {
    let time = Timestamp::from_millisecond(i64::try_from(millis?).ok()?);
    Some(time.ok()?.to_string())
}

/// The state of a backup or of a partition's part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum BackupState {
    /// There are no objects.
    DoesNotExist,
    /// Some partitions have begun, others have not.
    Incomplete,
    /// It will not complete without a new attempt.
    Failed,
    /// An upload is running.
    InProgress,
    /// All partitions are complete.
    Completed,
}

impl BackupState {
    /// The name in the management API.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::DoesNotExist => "DOES_NOT_EXIST",
            Self::Incomplete => "INCOMPLETE",
            Self::Failed => "FAILED",
            Self::InProgress => "IN_PROGRESS",
            Self::Completed => "COMPLETED",
        }
    }
}

/// A backup of all partitions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Backup {
    /// Its id.
    pub backup_id: BackupId,
    /// The aggregated state of all partitions.
    pub state: BackupState,
    /// The reasons of all failed partitions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure_reason: Option<String>,
    /// When it was last verified.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_verified_at: Option<String>,
    /// Whether it was intact then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sound: Option<bool>,
    /// Whether its search index was damaged then, which does not prevent a restore.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index_damaged: Option<bool>,
    /// The size of all objects that a restore reads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stored_bytes: Option<u64>,
    /// The size of the objects that it added to the store.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new_bytes: Option<u64>,
    /// Every partition, in order.
    pub details: Vec<BackupPart>,
}

impl Backup {
    /// Removes the fields that Zeebe 8.2 and later omit for a failed partition.
    #[must_use]
    pub fn without_failed_descriptors(mut self) -> Backup {
        for part in &mut self.details {
            if part.state == BackupState::Failed {
                (part.checkpoint_position, part.broker_id) = (None, None);
                part.broker_version = None;
            }
        }
        self
    }
}

/// A partition's part of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BackupPart {
    /// The partition.
    pub partition_id: u32,
    /// Its state.
    pub state: BackupState,
    /// Why it failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure_reason: Option<String>,
    /// When the upload began.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub created_at: Option<String>,
    /// The version of the uploading broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broker_version: Option<String>,
    /// When this state was reached.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_updated_at: Option<String>,
    /// Zeebe's snapshot id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub snapshot_id: Option<String>,
    /// Position of the checkpoint.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checkpoint_position: Option<u64>,
    /// The uploading broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broker_id: Option<u32>,
    /// The uncompressed bytes that a running upload has stored or found in the store.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub processed_bytes: Option<u64>,
    /// Whether it is complete without the search index.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub index_omitted: bool,
}

/// The latest checkpoints of the partitions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LatestCheckpoints {
    /// The latest checkpoint of each partition that has one.
    pub checkpoint_states: Vec<Checkpoint>,
    /// The checkpoints of the latest completed backup.
    pub backup_states: Vec<Checkpoint>,
}

/// A checkpoint of a partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Checkpoint {
    /// The partition.
    pub partition_id: u32,
    /// The id of its backup.
    pub checkpoint_id: u64,
    /// Its position, unless its backup was deleted.
    pub checkpoint_position: Option<u64>,
    /// When it was created, unless its backup was deleted.
    pub created_at: Option<String>,
}

/// What happens to the backups by itself, in epoch milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BackupSchedule {
    /// When the next backup is taken; `None` if there is no schedule. In the past while one is due.
    pub next_ms: Option<u64>,
    /// When the last backup was begun that can be restored, as far as is known.
    pub last_completed_ms: Option<u64>,
    /// How many scheduled backups have failed in a row.
    pub failures: u32,
    /// Whether the brokers may delete backups.
    pub deletes: bool,
    /// When the part of the stored backups was read back that was not read for the longest time.
    pub verified_ms: Option<u64>,
    /// When the last rehearsal began that has passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rehearsed_ms: Option<u64>,
    /// How many milliseconds of work the store lacks, with a continuous backup.
    pub behind_ms: Option<u64>,
}
