//! The status of backups, determined from the store alone.
//!
//! The states and their aggregation are Zeebe's. A partition is COMPLETED if it has
//! a manifest, FAILED if it has a failure marker or its upload has exceeded the deadline without
//! either, and IN_PROGRESS if its upload has begun.

pub(crate) mod catalogue;
mod objects;
mod read;
mod state;

use futures::future::join;
use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::BlobStore;

use self::catalogue::Entry;
pub(crate) use self::objects::{Stored, all_backups, backup_objects, stored_backups, verified};
pub(crate) use self::read::gather;
pub use self::read::{read_backup, read_status};
use self::read::{status_of, with_missing};
pub use self::state::{BackupState, BackupStatus, PartitionStatus};
use crate::error::BackupError;
use crate::format::layout::BackupObject;
use crate::ids::{BackupId, PartitionId};
use crate::retry::RetryPolicy;

/// Manifests that a list reads in parallel. They are small, and a distant store answers many
/// requests at once.
const LISTED_READS: usize = 48;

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
        // In order, the few backups that the catalogue lacks would be read one after another.
        let mut statuses: Vec<_> = statuses
            .buffer_unordered(LISTED_READS)
            .try_collect()
            .await?;
        statuses.sort_by_key(|(status, _)| status.backup_id);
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
        let is_whole = known.is_whole || backup.objects.contains(&BackupObject::Cluster);
        let has_failed = details.iter().any(|one| one.state == BackupState::Failed);
        // Otherwise only its manifests say how many partitions it should have.
        if is_whole || has_failed {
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
        was_completed: objects.contains(&BackupObject::Cluster),
        ..BackupStatus::aggregate(backup, details.collect())
    }
}
