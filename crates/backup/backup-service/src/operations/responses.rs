//! The status of backups in the types of the admin service.

use std::time::Duration;

use skep_admin::{
    Backup, BackupPart, BackupState, Checkpoint, LatestCheckpoints, Reply, timestamp,
};
use skep_backup::{BackupId, BackupStatus, PartitionStatus};

use crate::operations::checkpoints::Checkpoints;
use crate::operations::node::BackupNode;
use crate::operations::status;

/// Gets a backup. After `store_timeout`, the partitions' records of it are enough.
pub async fn get_backup(
    node: &dyn BackupNode,
    id: BackupId,
    store_timeout: Duration,
) -> Reply<Backup> {
    status::of(node, id, store_timeout).await.map(backup)
}

/// Lists the backups of the backup API whose ids begin with these digits, by ascending id.
pub async fn list_backups(node: &dyn BackupNode, prefix: &str) -> Reply<Vec<Backup>> {
    let mut all = status::all(node, prefix).await?;
    all.retain(|status| !status.backup_id.is_base());
    Ok(all.into_iter().map(backup).collect())
}

/// The latest checkpoint and the latest completed backup of each partition, without base backups.
pub async fn latest_checkpoints(node: &dyn BackupNode) -> Reply<LatestCheckpoints> {
    let latest = Checkpoints::read(node).await?.ids;
    let all = list_backups(node, "").await?;
    let checkpoint = |partition_id: u32, checkpoint_id: u64| {
        let backup = all.iter().find(|one| one.backup_id.number == checkpoint_id);
        let mut parts = backup.into_iter().flat_map(|backup| &backup.details);
        let part = parts.find(|part| part.partition_id == partition_id);
        Checkpoint {
            partition_id,
            checkpoint_id,
            checkpoint_position: part.and_then(|part| part.checkpoint_position),
            created_at: part.and_then(|part| part.created_at.clone()),
        }
    };
    let latest = (1..).zip(latest).filter_map(|(partition, id)| {
        Some(checkpoint(partition, id.filter(|id| id.number > 0)?.number))
    });
    let completed = all.iter().rfind(|one| one.state == BackupState::Completed);
    let completed = completed.into_iter().flat_map(|backup| {
        let parts = backup.details.iter();
        parts.map(move |part| checkpoint(part.partition_id, backup.backup_id.number))
    });
    Ok(LatestCheckpoints {
        checkpoint_states: latest.collect(),
        backup_states: completed.collect(),
    })
}

/// Converts the status of a backup.
pub fn backup(status: BackupStatus) -> Backup {
    Backup {
        backup_id: status.backup_id,
        state: state(status.state),
        failure_reason: status.failure_reason,
        last_verified_at: timestamp(status.verified.map(|verified| verified.at_ms)),
        sound: status.verified.map(|verified| verified.sound),
        index_damaged: status.verified.map(|verified| verified.index_damaged),
        stored_bytes: status.details.iter().map(|part| part.stored_bytes).sum(),
        new_bytes: status.details.iter().map(|part| part.new_bytes).sum(),
        details: status.details.into_iter().map(part).collect(),
    }
}

fn part(status: PartitionStatus) -> BackupPart {
    BackupPart {
        partition_id: status.partition.0,
        index_omitted: status.omits_index(),
        state: state(status.state),
        failure_reason: status.failure_reason,
        created_at: timestamp(status.created_at_ms),
        broker_version: status.broker_version,
        last_updated_at: timestamp(status.last_updated_at_ms),
        snapshot_id: status.snapshot_id,
        checkpoint_position: status.checkpoint_position,
        broker_id: status.broker_id,
        processed_bytes: status.processed_bytes,
    }
}

fn state(state: skep_backup::BackupState) -> BackupState {
    match state {
        skep_backup::BackupState::DoesNotExist => BackupState::DoesNotExist,
        skep_backup::BackupState::Incomplete => BackupState::Incomplete,
        skep_backup::BackupState::Failed => BackupState::Failed,
        skep_backup::BackupState::InProgress => BackupState::InProgress,
        skep_backup::BackupState::Completed => BackupState::Completed,
    }
}
