//! Combines the status of a backup in the store with what the partitions' states record.
//!
//! The store has completed backups. A partition's state also has running ones, and those that
//! failed while the store was unreachable.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use skep_admin::RequestError;
use skep_backup::{BackupId, BackupState, BackupStatus, PartitionId, PartitionStatus};
use tokio::time::timeout;

use crate::operations::node::{BackupNode, KnownBackup};

/// Running and failed backups by id and partition, as the partitions record them. Partitions that
/// do not answer are left out.
pub(crate) async fn known(node: &dyn BackupNode) -> BTreeMap<BackupId, BTreeMap<u32, KnownBackup>> {
    let partitions: Vec<u32> = (1..=node.partition_count()).collect();
    let answers = join_all(
        partitions
            .iter()
            .map(|partition| node.known_backups(*partition)),
    )
    .await;
    let mut by_backup: BTreeMap<BackupId, BTreeMap<u32, KnownBackup>> = BTreeMap::new();
    for (partition, backups) in partitions.into_iter().zip(answers) {
        for backup in backups.unwrap_or_default() {
            by_backup
                .entry(backup.id)
                .or_default()
                .insert(partition, backup);
        }
    }
    by_backup
}

/// Status of a backup. If the store is unreachable or does not answer within `time_limit`, this is
/// often why the backup has failed or is still running. Then the partitions' records are more
/// useful than an error, if they have the backup.
pub(crate) async fn of(
    node: &dyn BackupNode,
    id: BackupId,
    time_limit: Duration,
) -> Result<BackupStatus, RequestError> {
    let known = known(node).await.remove(&id).unwrap_or_default();
    if known.is_empty() {
        return node.stored_backup(id).await;
    }
    match timeout(time_limit, node.stored_backup(id)).await {
        Ok(Ok(stored)) => Ok(merge(stored, &known)),
        Err(_) | Ok(Err(RequestError::Failed(_))) => {
            Ok(merge(nothing_stored(id, node.partition_count()), &known))
        }
        Ok(Err(error)) => Err(error),
    }
}

/// Status of all backups whose ids begin with these digits, by ascending id.
pub async fn all(node: &dyn BackupNode, prefix: &str) -> Result<Vec<BackupStatus>, RequestError> {
    let mut known = known(node).await;
    known.retain(|id, _| id.to_string().starts_with(prefix));
    let stored = node.stored_backups(prefix).await?;
    let mut all: Vec<BackupStatus> = stored
        .into_iter()
        .map(|status| {
            let known = known.remove(&status.backup_id).unwrap_or_default();
            merge(status, &known)
        })
        .collect();
    all.extend(
        known
            .iter()
            .map(|(id, known)| merge(nothing_stored(*id, node.partition_count()), known)),
    );
    all.sort_by_key(|status| status.backup_id);
    Ok(all)
}

/// Adds the partitions' records to the status from the store.
fn merge(stored: BackupStatus, known: &BTreeMap<u32, KnownBackup>) -> BackupStatus {
    let id = stored.backup_id;
    let details = stored
        .details
        .into_iter()
        .map(|detail| match known.get(&detail.partition.0) {
            Some(known) => merge_partition(detail, known),
            None => detail,
        })
        .collect();
    BackupStatus {
        verified: stored.verified,
        ..BackupStatus::aggregate(id, details)
    }
}

fn merge_partition(mut detail: PartitionStatus, known: &KnownBackup) -> PartitionStatus {
    match (detail.state, &known.failure) {
        (BackupState::Completed | BackupState::Failed, _) => {}
        (_, Some(reason)) => {
            detail.state = BackupState::Failed;
            detail.failure_reason = Some(reason.clone());
            detail.created_at_ms = Some(known.created_at_ms);
            detail.last_updated_at_ms = detail.last_updated_at_ms.or(Some(known.created_at_ms));
        }
        (BackupState::DoesNotExist, None) => {
            detail.state = BackupState::InProgress;
            detail.created_at_ms = Some(known.created_at_ms);
            detail.last_updated_at_ms = Some(known.created_at_ms);
            detail.checkpoint_position = Some(known.position);
        }
        (_, None) => {}
    }
    detail
}

fn nothing_stored(id: BackupId, partition_count: u32) -> BackupStatus {
    let details = (1..=partition_count)
        .map(|partition| PartitionStatus::new(PartitionId(partition), BackupState::DoesNotExist))
        .collect();
    BackupStatus::aggregate(id, details)
}
