//! The states of backups and of their partitions.

use crate::format::manifest::PartitionSummary;
use crate::format::verification::Verification;
use crate::ids::{BackupId, PartitionId};

/// The state of a backup or of a partition's part; the latter is never `Incomplete`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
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

/// The status of a partition's part of a backup. Unknown fields are absent, as in the management
/// API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionStatus {
    /// The partition.
    pub partition: PartitionId,
    /// Its state.
    pub state: BackupState,
    /// The reason, if the backup has failed.
    pub failure_reason: Option<String>,
    /// When the upload began, in milliseconds since 1970.
    pub created_at_ms: Option<u64>,
    /// When this state was reached.
    pub last_updated_at_ms: Option<u64>,
    /// Zeebe's snapshot id.
    pub snapshot_id: Option<String>,
    /// Position of the checkpoint.
    pub checkpoint_position: Option<u64>,
    /// The broker that uploads or has uploaded it.
    pub broker_id: Option<u32>,
    /// The version of that broker.
    pub broker_version: Option<String>,
    /// The length of all objects that a restore reads, once it is completed.
    pub stored_bytes: Option<u64>,
    /// What it has added to the store.
    pub new_bytes: Option<u64>,
    /// The part of `stored_bytes` that is for the index; `None` if the backup goes without it.
    pub index_bytes: Option<u64>,
    /// The uncompressed bytes that a running upload has stored or found in the store.
    pub processed_bytes: Option<u64>,
}

/// The status of a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupStatus {
    /// Its id.
    pub backup_id: BackupId,
    /// The aggregated state of all partitions.
    pub state: BackupState,
    /// The reasons of all failed partitions.
    pub failure_reason: Option<String>,
    /// Every partition of the cluster, in order.
    pub details: Vec<PartitionStatus>,
    /// The last verification and its result.
    pub verified: Option<Verification>,
    /// Whether it counts as failed only because a manifest was damaged after its completion.
    pub was_completed: bool,
}

impl PartitionStatus {
    /// A status with a known state and no other information.
    pub fn new(partition: PartitionId, state: BackupState) -> Self {
        Self {
            partition,
            state,
            failure_reason: None,
            created_at_ms: None,
            last_updated_at_ms: None,
            snapshot_id: None,
            checkpoint_position: None,
            broker_id: None,
            broker_version: None,
            stored_bytes: None,
            new_bytes: None,
            index_bytes: None,
            processed_bytes: None,
        }
    }

    /// Whether it is complete without the search index.
    pub const fn omits_index(&self) -> bool {
        self.stored_bytes.is_some() && self.index_bytes.is_none()
    }

    pub(super) fn completed(summary: &PartitionSummary) -> Self {
        let identity = &summary.identity;
        Self {
            created_at_ms: Some(summary.created_at_ms),
            last_updated_at_ms: Some(summary.completed_at_ms),
            snapshot_id: identity.snapshot_id.clone(),
            checkpoint_position: Some(identity.checkpoint_position),
            broker_id: Some(identity.node_id),
            broker_version: Some(identity.broker_version.clone()),
            stored_bytes: Some(summary.stored_bytes + summary.index_bytes.unwrap_or(0)),
            new_bytes: summary.new_bytes,
            index_bytes: summary.index_bytes,
            ..Self::new(identity.partition, BackupState::Completed)
        }
    }
}

impl BackupStatus {
    /// Aggregates the status of a backup from those of its partitions.
    pub fn aggregate(backup_id: BackupId, details: Vec<PartitionStatus>) -> Self {
        let any = |state| details.iter().any(|detail| detail.state == state);
        let (missing, begun) = (
            any(BackupState::DoesNotExist),
            any(BackupState::InProgress) || any(BackupState::Completed),
        );
        let state = match () {
            () if any(BackupState::Failed) => BackupState::Failed,
            () if begun && missing => BackupState::Incomplete,
            () if any(BackupState::InProgress) => BackupState::InProgress,
            () if missing || details.is_empty() => BackupState::DoesNotExist,
            () => BackupState::Completed,
        };
        let reason = |detail: &PartitionStatus| {
            let reason = detail.failure_reason.as_deref().unwrap_or("Unknown reason");
            format!(
                "Backup on partition {} failed due to {reason}. ",
                detail.partition
            )
        };
        let failed = details
            .iter()
            .filter(|detail| detail.state == BackupState::Failed);
        let reasons: String = failed.map(reason).collect();
        let failure_reason = (state == BackupState::Failed).then_some(reasons);
        Self {
            backup_id,
            state,
            failure_reason,
            details,
            verified: None,
            was_completed: false,
        }
    }
}
