//! The status of backups, determined from the store alone.
//!
//! The states and their aggregation are Zeebe's. A partition is COMPLETED if it has
//! a manifest, FAILED if it has a failure marker or its upload has exceeded the deadline without
//! either, and IN_PROGRESS if its upload has begun.

pub(crate) mod catalogue;

use std::collections::BTreeMap;
use std::time::UNIX_EPOCH;

use futures::future::{join, try_join};
use futures::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use skep_blob::{BlobMeta, BlobStore, list_sorted};

use self::catalogue::Entry;
use crate::error::BackupError;
use crate::format::layout::{BACKUPS, BackupObject};
use crate::format::manifest::{ClusterManifest, PartitionManifest, PartitionSummary};
use crate::format::marker::{is_deleted, read_failed, read_started};
use crate::format::verification::Verification;
use crate::ids::{BackupId, PartitionId};
use crate::inventory::complete::gather;
use crate::limits::{BACKUP_OBJECTS_MAX, MANIFEST_READS};
use crate::retry::RetryPolicy;
use crate::upload::partition::backup_objects;

/// Manifests that a list reads in parallel. They are small, and a distant store answers many
/// requests at once.
const LISTED_READS: usize = 48;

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
        }
    }

    fn completed(summary: &PartitionSummary) -> Self {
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
        }
    }
}

/// The status of one backup. `partition_count` is the configured number; if a backup that is not
/// whole has a different one, the greater number is shown. A damaged manifest is an error.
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

/// The latest verification.
fn verified(objects: &[BackupObject]) -> Option<Verification> {
    let all = objects.iter().filter_map(|object| match object {
        BackupObject::Verified(verification) => Some(*verification),
        _ => None,
    });
    all.max()
}

/// All backups in ascending order of their ids. One with a damaged manifest is listed as failed, so
/// that it does not hide the others.
pub async fn list_backups(
    store: &dyn BlobStore,
    partition_count: u32,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<Vec<BackupStatus>, BackupError> {
    let all = BackupStatus::list("", store, partition_count, now_ms, retry);
    let (all, read) = all.await?;
    read.note(store).await;
    Ok(all)
}

/// Adds a failed backup to the catalogue for lists, after [`crate::mark_failed`]. An error of the
/// store is ignored.
pub async fn list_as_failed(store: &dyn BlobStore, backup: BackupId, now_ms: u64) {
    // The next list then reads the backup itself.
    let _ = catalogue::add_failed(store, backup, now_ms).await;
}

/// The entries that had to be read for a list.
#[derive(Debug)]
pub struct ReadForList(Vec<Entry>);

impl ReadForList {
    /// Saves the entries in the catalogue if there are many, so that the next list does not have to
    /// read them.
    pub async fn note(self, store: &dyn BlobStore) {
        catalogue::note(store, self.0).await;
    }
}

impl BackupStatus {
    /// The backups whose ids begin with these digits, as in [`list_backups`]. Other backups are not
    /// read.
    pub async fn list(
        prefix: &str,
        store: &dyn BlobStore,
        partition_count: u32,
        now_ms: u64,
        retry: &RetryPolicy,
    ) -> Result<(Vec<Self>, ReadForList), BackupError> {
        let (backups, known) = join(stored_backups(store, retry), catalogue::read(store)).await;
        let mut backups = backups?;
        backups.retain(|id, _| id.to_string().starts_with(prefix));
        let statuses = stream::iter(backups).map(|(id, backup)| {
            let known = known.get(&id);
            async move {
                let verified = verified(&backup.objects);
                let about = (partition_count, now_ms);
                let listed = listed_status(store, id, &backup, known, about, retry);
                let (status, read) = listed.await?;
                Ok::<_, BackupError>((Self { verified, ..status }, read))
            }
        });
        let statuses: Vec<_> = statuses.buffered(LISTED_READS).try_collect().await?;
        let (mut statuses, read): (Vec<Self>, Vec<_>) = statuses.into_iter().unzip();
        statuses.retain(|status| status.state != BackupState::DoesNotExist);
        Ok((statuses, ReadForList(read.into_iter().flatten().collect())))
    }
}

/// The status of one backup in a list, and the entry to save if the backup had to be read.
async fn listed_status(
    store: &dyn BlobStore,
    id: BackupId,
    backup: &Stored,
    known: Option<&Entry>,
    (partition_count, now_ms): (u32, u64),
    retry: &RetryPolicy,
) -> Result<(BackupStatus, Option<Entry>), BackupError> {
    if let Some(known) = known.filter(|known| known.is_of(backup)) {
        let details = known.partitions();
        let is_whole = backup.objects.contains(&BackupObject::Cluster);
        let lacks_any = details
            .iter()
            .any(|one| one.state != BackupState::Completed);
        // Otherwise only its manifests say how many partitions it should have.
        if is_whole || lacks_any {
            let expected = if is_whole { 0 } else { partition_count };
            return Ok((with_missing(id, details, expected), None));
        }
    }
    let objects = &backup.objects;
    match status_of(store, id, objects, partition_count, now_ms, retry).await {
        Err(e) if e.is_of_one_document() => {
            Ok((unreadable(id, objects, partition_count, &e), None))
        }
        status => {
            let status = status?;
            let entry = Entry::new(id, &status.details, backup);
            Ok((status, entry))
        }
    }
}

/// The status of a backup that is not whole. If this many partitions are expected, those without
/// any object are listed as missing.
fn with_missing(
    id: BackupId,
    mut details: Vec<PartitionStatus>,
    partition_count: u32,
) -> BackupStatus {
    let missing = (details.len() as u32 + 1..=partition_count)
        .map(|number| PartitionStatus::new(PartitionId(number), BackupState::DoesNotExist));
    details.extend(missing);
    BackupStatus::aggregate(id, details)
}

/// The objects of a backup according to a listing.
#[derive(Debug, Default)]
pub(crate) struct Stored {
    pub(crate) objects: Vec<BackupObject>,
    pub(crate) print: Print,
}

/// A fingerprint that changes when a backup's objects change, as far as a listing shows. Records of
/// verifications are excluded, because they do not affect the state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Print {
    objects: u64,
    bytes: u64,
    /// When the last of the objects was written, in seconds since 1970, by the store's clock.
    pub(crate) changed_s: u64,
}

impl Stored {
    fn add(&mut self, object: BackupObject, meta: &BlobMeta) {
        self.objects.push(object);
        if !matches!(object, BackupObject::Verified(_)) {
            let written = meta.modified.duration_since(UNIX_EPOCH);
            let print = &mut self.print;
            print.objects += 1;
            print.bytes += meta.size;
            print.changed_s = print.changed_s.max(written.unwrap_or_default().as_secs());
        }
    }
}

fn by_backup(listed: Vec<BlobMeta>) -> BTreeMap<BackupId, Stored> {
    let mut backups = BTreeMap::<_, Stored>::new();
    for meta in listed {
        if let Some((backup, object)) = BackupObject::parse(&meta.path) {
            backups.entry(backup).or_default().add(object, &meta);
        }
    }
    backups
}

/// The listed objects of every backup, with their fingerprints.
pub(crate) async fn stored_backups(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<BTreeMap<BackupId, Stored>, BackupError> {
    let listed = retry.run(|| list_sorted(store, BACKUPS, BACKUP_OBJECTS_MAX));
    Ok(by_backup(listed.await?))
}

/// The objects of every backup.
pub(crate) async fn all_backups(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<BTreeMap<BackupId, Vec<BackupObject>>, BackupError> {
    let stored = stored_backups(store, retry).await?;
    let objects = |(id, stored): (_, Stored)| (id, stored.objects);
    Ok(stored.into_iter().map(objects).collect())
}

/// The manifests of a completed backup. If all partitions have manifests but the uploader of the
/// last one has not written the cluster manifest yet, it is computed: the backup already counts as
/// complete.
pub async fn read_backup(
    store: &dyn BlobStore,
    backup: BackupId,
    retry: &RetryPolicy,
) -> Result<(ClusterManifest, Vec<PartitionManifest>), BackupError> {
    let objects = backup_objects(store, backup, retry).await?;
    let cluster = match ClusterManifest::read(store, backup, retry).await? {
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

async fn status_of(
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
    Ok(BackupStatus::aggregate(backup, details))
}

/// How many partitions a backup without a cluster manifest should have.
async fn expected_partitions(
    store: &dyn BlobStore,
    backup: BackupId,
    objects: &[BackupObject],
    partition_count: u32,
    retry: &RetryPolicy,
) -> Result<u32, BackupError> {
    let there = objects.iter().filter_map(|object| object.partition());
    let highest = there.map(|partition| partition.0).max().unwrap_or(0);
    let is_done = |number| objects.contains(&BackupObject::Manifest(PartitionId(number)));
    if highest == 0 || !(1..=highest).all(is_done) {
        return Ok(highest.max(partition_count));
    }
    // Either these are all, whatever the cluster has now, or the others have not begun.
    let read = PartitionManifest::read(store, backup, PartitionId(1), retry).await?;
    let own = read.map_or(partition_count, |(manifest, _)| {
        manifest.identity.partition_count
    });
    Ok(highest.max(own))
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
        last_updated_at_ms: created_at_ms,
        snapshot_id: started.identity.snapshot_id,
        checkpoint_position: Some(started.identity.checkpoint_position),
        broker_id: Some(started.identity.node_id),
        broker_version: Some(started.identity.broker_version),
        ..PartitionStatus::new(partition, BackupState::InProgress)
    })
}

fn unreadable(
    backup: BackupId,
    objects: &[BackupObject],
    partition_count: u32,
    e: &BackupError,
) -> BackupStatus {
    let highest = objects
        .iter()
        .filter_map(|object| object.partition())
        .map(|p| p.0)
        .max();
    let details = (1..=highest.unwrap_or(0).max(partition_count)).map(|number| PartitionStatus {
        failure_reason: Some(e.to_string()),
        ..PartitionStatus::new(PartitionId(number), BackupState::Failed)
    });
    BackupStatus {
        state: BackupState::Failed,
        failure_reason: Some(e.to_string()),
        ..BackupStatus::aggregate(backup, details.collect())
    }
}
