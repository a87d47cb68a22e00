//! Reads the manifests and markers of one backup.

use futures::future::try_join;
use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::BlobStore;

use super::objects::{backup_objects, verified};
use super::state::{BackupState, BackupStatus, PartitionStatus};
use crate::error::BackupError;
use crate::format::layout::BackupObject;
use crate::format::manifest::{ClusterManifest, PartitionManifest, PartitionSummary};
use crate::format::marker::{is_deleted, read_failed, read_started};
use crate::ids::{BackupId, COUNTING, PartitionId};
use crate::limits::{MANIFEST_READS, PARTITIONS_MAX};
use crate::retry::RetryPolicy;

/// The status of one backup. `partition_count` is the present number, which is assumed until
/// partition 1 has stored its own. A damaged manifest is an error.
pub async fn read_status(
    store: &dyn BlobStore,
    backup: BackupId,
    partition_count: u32,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<BackupStatus, BackupError> {
    let objects = backup_objects(store, backup, retry).await?;
    let status = status_of(store, backup, &objects, partition_count, now_ms, retry).await?;
    Ok(BackupStatus {
        verified: verified(&objects),
        ..status
    })
}

/// The manifests of a completed backup. If all partitions have manifests but the uploader of the
/// last one has not written the cluster manifest yet, it is computed: the backup already counts as
/// complete.
pub async fn read_backup(
    store: &dyn BlobStore,
    backup: BackupId,
    retry: &RetryPolicy,
) -> Result<(ClusterManifest, Vec<PartitionManifest>), BackupError> {
    let listing = backup_objects(store, backup, retry);
    let (objects, cluster) = try_join(listing, ClusterManifest::read(store, backup, retry)).await?;
    let cluster = match cluster {
        Some((cluster, _)) => Some(cluster),
        None => gather(store, backup, &objects, retry).await?,
    };
    // A deletion writes its marker first and then removes the cluster manifest, perhaps after the
    // listing.
    let Some(cluster) = cluster.filter(|_| !objects.contains(&BackupObject::Deleted)) else {
        return Err(BackupError::NotFound { backup });
    };
    if !objects.contains(&BackupObject::Cluster) && is_deleted(store, backup, retry).await? {
        return Err(BackupError::NotFound { backup });
    }
    let partitions = stream::iter(cluster.partitions.clone()).map(|summary| async move {
        let partition = summary.identity.partition;
        let path = BackupObject::Manifest(partition).path(backup);
        let damaged = |detail: &str| BackupError::Damaged {
            path,
            detail: detail.to_owned(),
        };
        match PartitionManifest::read(store, backup, partition, retry).await? {
            None => Err(damaged(
                "the cluster manifest refers to it, but it is missing",
            )),
            Some((manifest, bytes)) if summary.is_of(&manifest, &bytes) => Ok(manifest),
            Some(_) => Err(damaged(
                "it is another one than the cluster manifest refers to",
            )),
        }
    });
    let partitions = partitions.buffered(MANIFEST_READS).try_collect().await?;
    Ok((cluster, partitions))
}

pub(super) async fn status_of(
    store: &dyn BlobStore,
    backup: BackupId,
    objects: &[BackupObject],
    partition_count: u32,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<BackupStatus, BackupError> {
    let objects = if objects.contains(&BackupObject::Deleted) {
        &[]
    } else {
        objects
    };
    if objects.contains(&BackupObject::Cluster)
        && let Some((cluster, _)) = ClusterManifest::read(store, backup, retry).await?
    {
        let details = cluster.partitions.iter().map(PartitionStatus::completed);
        // It stays whole when the cluster gets more partitions.
        return Ok(BackupStatus::aggregate(backup, details.collect()));
    }
    let count = expected_partitions(store, backup, objects, partition_count, retry).await?;
    let partitions = stream::iter(1..=count)
        .map(|number| partition_status(store, backup, objects, PartitionId(number), now_ms, retry));
    let details = partitions.buffered(MANIFEST_READS).try_collect().await?;
    let mut status = BackupStatus::aggregate(backup, details);
    if status.state != BackupState::Failed {
        return Ok(status);
    }
    // As in the catalogue, which does not keep the number of a failed backup's partitions.
    let is_missing = |last: &mut PartitionStatus| last.state == BackupState::DoesNotExist;
    while status.details.pop_if(is_missing).is_some() {}
    Ok(with_missing(backup, status.details, partition_count))
}

/// The status of a failed backup. If this many partitions are expected, those without any object are
/// listed as missing.
pub(super) fn with_missing(
    id: BackupId,
    mut details: Vec<PartitionStatus>,
    partition_count: u32,
) -> BackupStatus {
    let missing = (details.len() as u32 + 1..=partition_count)
        .map(|number| PartitionStatus::new(PartitionId(number), BackupState::DoesNotExist));
    details.extend(missing);
    BackupStatus::aggregate(id, details)
}

/// How many partitions a backup without a cluster manifest should have. Partition 1 decides: one
/// that it does not count yet may have taken the checkpoint too.
async fn expected_partitions(
    store: &dyn BlobStore,
    backup: BackupId,
    objects: &[BackupObject],
    partition_count: u32,
    retry: &RetryPolicy,
) -> Result<u32, BackupError> {
    let first = if objects.contains(&BackupObject::Manifest(COUNTING)) {
        let read = PartitionManifest::read(store, backup, COUNTING, retry).await?;
        read.map(|(manifest, _)| manifest.identity)
    } else if objects.contains(&BackupObject::Started(COUNTING)) {
        let read = read_started(store, backup, COUNTING, retry).await?;
        read.map(|started| started.identity)
    } else {
        None
    };
    let there = objects.iter().filter_map(|object| object.partition());
    let assumed = there.fold(partition_count, |count, one| count.max(one.0));
    Ok(first.map_or(assumed, |first| first.partition_count.min(PARTITIONS_MAX)))
}

async fn partition_status(
    store: &dyn BlobStore,
    backup: BackupId,
    objects: &[BackupObject],
    partition: PartitionId,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<PartitionStatus, BackupError> {
    let has = |object| objects.contains(&object);
    if has(BackupObject::Manifest(partition))
        && let Some((manifest, bytes)) =
            PartitionManifest::read(store, backup, partition, retry).await?
    {
        return Ok(PartitionStatus::completed(&manifest.summary(&bytes)));
    }
    let started = async {
        match has(BackupObject::Started(partition)) {
            true => read_started(store, backup, partition, retry).await,
            false => Ok(None),
        }
    };
    let failed = async {
        match has(BackupObject::Failed(partition)) {
            true => read_failed(store, backup, partition, retry).await,
            false => Ok(None),
        }
    };
    let (started, failed) = try_join(started, failed).await?;
    let created_at_ms = started.as_ref().map(|started| started.started_at_ms);
    if let Some(failed) = failed {
        return Ok(PartitionStatus {
            failure_reason: Some(failed.reason),
            created_at_ms,
            last_updated_at_ms: Some(failed.failed_at_ms),
            ..PartitionStatus::new(partition, BackupState::Failed)
        });
    }
    let Some(started) = started else {
        return Ok(PartitionStatus::new(partition, BackupState::DoesNotExist));
    };
    if now_ms > started.deadline_ms {
        let reason = format!(
            "the upload by broker {} did not end by its deadline",
            started.identity.node_id
        );
        return Ok(PartitionStatus {
            failure_reason: Some(reason),
            created_at_ms,
            last_updated_at_ms: Some(started.deadline_ms),
            ..PartitionStatus::new(partition, BackupState::Failed)
        });
    }
    Ok(PartitionStatus {
        created_at_ms,
        last_updated_at_ms: started.updated_at_ms.or(created_at_ms),
        processed_bytes: started.processed_bytes,
        snapshot_id: started.identity.snapshot_id,
        checkpoint_position: Some(started.identity.checkpoint_position),
        broker_id: Some(started.identity.node_id),
        broker_version: Some(started.identity.broker_version),
        ..PartitionStatus::new(partition, BackupState::InProgress)
    })
}

/// The cluster manifest computed from the partition manifests, if all that partition 1 counts exist.
pub(crate) async fn gather(
    store: &dyn BlobStore,
    backup: BackupId,
    objects: &[BackupObject],
    retry: &RetryPolicy,
) -> Result<Option<ClusterManifest>, BackupError> {
    let has = |partition: &PartitionId| objects.contains(&BackupObject::Manifest(*partition));
    if !has(&COUNTING) {
        return Ok(None);
    }
    let first = summary(store, backup, COUNTING, retry).await?;
    let partitions = Vec::from_iter((1..=first.identity.partition_count).map(PartitionId));
    if !partitions.iter().all(has) {
        return Ok(None);
    }
    let summaries =
        stream::iter(partitions).map(|partition| summary(store, backup, partition, retry));
    let summaries: Vec<_> = summaries.buffered(MANIFEST_READS).try_collect().await?;
    let manifest = ClusterManifest::from_partitions(summaries)
        .map_err(|detail| BackupError::Inconsistent { backup, detail })?;
    Ok(Some(manifest))
}

async fn summary(
    store: &dyn BlobStore,
    backup: BackupId,
    partition: PartitionId,
    retry: &RetryPolicy,
) -> Result<PartitionSummary, BackupError> {
    let read = PartitionManifest::read(store, backup, partition, retry).await?;
    // The manifest was listed a moment ago, so the backup is being deleted.
    let (manifest, bytes) = read.ok_or(BackupError::Deleted { backup })?;
    Ok(manifest.summary(&bytes))
}
