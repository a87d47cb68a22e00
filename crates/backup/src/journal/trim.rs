//! Deletes the part of the journal that no backup needs any longer.
//!
//! # The rule
//! A moment is reached from a base, with segments that were stored behind its checkpoint. So a
//! segment is of no use if it was stored before the oldest base that counts began, and it is deleted
//! a day after that. The day is more than clocks differ, and more than an upload may take.
//!
//! Bases that count are all backups that are completed or may still be, and those that a restored
//! cluster without a backup of its own began with. The end of the present cluster's journal stays in
//! any case, because the next leader goes on there. So does the end of a log behind which the same
//! partition has begun others, because these are counted from it. So appends, readers and a second
//! broker that trims need no agreement.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::StreamExt;
use skep_blob::{BlobError, BlobErrorKind, BlobStore};

use crate::StoreOwner;
use crate::error::BackupError;
use crate::ids::BackupId;
use crate::inventory::status::{BackupState, BackupStatus, list_backups, read_backup};
use crate::journal::find::begun_ms;
use crate::journal::names::{JOURNAL, SegmentName, life_of};
use crate::journal::timelines::{Origin, read_origins};
use crate::limits::{DELETED_AT_ONCE, SEGMENTS_TRIMMED_MAX};
use crate::retry::RetryPolicy;

/// How long a segment stays that no base needs any longer.
const MARGIN: Duration = Duration::from_secs(24 * 60 * 60);

/// What was deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrimReport {
    /// Number of segments.
    pub segments: u64,
    /// Their length.
    pub bytes: u64,
}

/// Deletes segments that no base needs. Moments since `since_ms` stay possible (milliseconds since
/// 1970), for which one older base is enough; 0 for all moments behind the oldest base.
///
/// A call deletes a limited number; the next one goes on.
pub async fn trim(
    store: &dyn BlobStore,
    since_ms: u64,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<TrimReport, BackupError> {
    if !store.deletes() {
        return Ok(TrimReport::default());
    }
    let backups = list_backups(store, 0, now_ms, retry).await?;
    let origins = read_origins(store, retry).await?;
    let Some(oldest) = oldest_needed(&backups, &origins, since_ms) else {
        return Ok(TrimReport::default());
    };
    let before = UNIX_EPOCH + Duration::from_millis(oldest);
    let Some(before) = before.checked_sub(MARGIN) else {
        return Ok(TrimReport::default());
    };
    let present = present_timeline(store, retry).await?;
    let unneeded = retry.run(|| list_before(store, before, present.as_deref()));
    let mut report = TrimReport::default();
    for some in unneeded.await?.chunks(DELETED_AT_ONCE) {
        let paths: Vec<_> = some.iter().map(|(path, _)| path.clone()).collect();
        match retry.run(|| store.delete(&paths)).await {
            // A retention still protects them.
            Err(error) if error.kind() == BlobErrorKind::Locked => break,
            deleted => deleted?,
        }
        report.segments += some.len() as u64;
        report.bytes += some.iter().map(|(_, bytes)| bytes).sum::<u64>();
    }
    Ok(report)
}

/// The backups that restored clusters began with which have none of their own yet. Their moments
/// need them, so retention keeps them.
pub async fn needed_by_restored(
    store: &dyn BlobStore,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<Vec<BackupId>, BackupError> {
    let backups = list_backups(store, 0, now_ms, retry).await?;
    let origins = read_origins(store, retry).await?;
    Ok(bases_of_restored(&backups, &origins, u64::MAX))
}

/// Those of these backups that are of another life of a cluster that was not restored. If it began
/// empty after the loss of a disk, they are all that is left of the life before.
pub async fn left_by_others(
    store: &dyn BlobStore,
    backups: &[BackupId],
    retry: &RetryPolicy,
) -> Result<Vec<BackupId>, BackupError> {
    let Some(present) = present_timeline(store, retry).await? else {
        return Ok(Vec::new());
    };
    let origins = read_origins(store, retry).await?;
    if origins.iter().any(|origin| origin.timeline == present) {
        return Ok(Vec::new());
    }
    let mut left = Vec::new();
    for backup in backups {
        let manifests = match read_backup(store, *backup, retry).await {
            Err(error) if error.is_transient() => return Err(error),
            // It has failed or is damaged: nobody can restore it.
            Err(_) => continue,
            Ok((_, manifests)) => manifests,
        };
        let mut logs = manifests.iter().filter_map(|one| one.log.as_ref());
        if logs.any(|log| log.timeline != present) {
            left.push(*backup);
        }
    }
    Ok(left)
}

/// Restored clusters that had no backup of their own until this time.
fn bases_of_restored(backups: &[BackupStatus], origins: &[Origin], until: u64) -> Vec<BackupId> {
    let completed = backups
        .iter()
        .filter(|status| status.state == BackupState::Completed);
    let has_own = |origin: &&Origin| {
        let mut begun = completed.clone().map(begun_ms);
        begun.any(|begun| (origin.began_ms..=until).contains(&begun))
    };
    let without = origins.iter().filter(|origin| !has_own(origin));
    without.map(|origin| origin.backup_id).collect()
}

/// When the oldest base began that counts; `None` if nothing may be deleted.
fn oldest_needed(backups: &[BackupStatus], origins: &[Origin], since_ms: u64) -> Option<u64> {
    let mut completed: Vec<_> = backups
        .iter()
        .filter(|status| status.state == BackupState::Completed)
        .map(begun_ms)
        .collect();
    completed.sort_unstable();
    let enough = completed.iter().rev().find(|begun| **begun <= since_ms);
    let oldest = *enough.or(completed.first())?;
    let unfinished = backups.iter().filter(|status| {
        matches!(
            status.state,
            BackupState::InProgress | BackupState::Incomplete
        )
    });
    let of_restored = bases_of_restored(backups, origins, since_ms.max(oldest));
    let restored = backups
        .iter()
        .filter(|status| of_restored.contains(&status.backup_id));
    let others = unfinished.chain(restored).map(begun_ms);
    others.chain([oldest]).min()
}

/// The timeline of the cluster that owns the store.
pub(crate) async fn present_timeline(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<Option<String>, BackupError> {
    match retry.run(|| store.get(StoreOwner::PATH)).await {
        Ok(bytes) => Ok(StoreOwner::decode(&bytes).map(|owner| owner.key)),
        Err(error) if error.kind() == BlobErrorKind::NotFound => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Paths and lengths of segments that were stored before this time, but for the last one of each
/// partition of the present timeline, and of each log that was followed by others.
async fn list_before(
    store: &dyn BlobStore,
    before: SystemTime,
    present: Option<&str>,
) -> Result<Vec<(String, u64)>, BlobError> {
    let mut found = Vec::new();
    let mut ends: BTreeMap<String, u64> = BTreeMap::new();
    let mut listing = store.list(JOURNAL);
    while let Some(meta) = listing.next().await {
        let meta = meta?;
        let Some(name) = SegmentName::parse(&meta.path, meta.size) else {
            continue;
        };
        let (directory, _) = meta.path.rsplit_once('/').unwrap_or_default();
        match ends.get_mut(directory) {
            Some(end) => *end = name.last.max(*end),
            None => {
                ends.insert(directory.to_owned(), name.last);
            }
        }
        if meta.modified < before && found.len() < SEGMENTS_TRIMMED_MAX {
            found.push((meta.path, name));
        }
    }
    // Without an owner any timeline may be the present one.
    let is_present = |directory: &str| {
        let timeline = directory.split('/').nth(1);
        present.is_none() || timeline == present
    };
    // Readers look for one life after the other, up to the first without a segment.
    let mut latest: BTreeMap<&str, u32> = BTreeMap::new();
    for (first, life) in ends.keys().map(|directory| life_of(directory)) {
        let known = latest.entry(first).or_default();
        *known = life.max(*known);
    }
    let has_later = |directory: &str| {
        let (first, life) = life_of(directory);
        latest.get(first).is_some_and(|latest| life < *latest)
    };
    found.retain(|(path, name)| {
        let (directory, _) = path.rsplit_once('/').unwrap_or_default();
        let is_kept = is_present(directory) || has_later(directory);
        !is_kept || ends.get(directory) != Some(&name.last)
    });
    let found = found.into_iter();
    Ok(found.map(|(path, name)| (path, name.bytes)).collect())
}
