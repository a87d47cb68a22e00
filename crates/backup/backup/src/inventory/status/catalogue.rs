//! A catalogue of finished backups in few objects, so that a list of thousands of them does not
//! need a request for each.
//!
//! It is only a cache: an entry is valid only for exactly the objects that it was made from,
//! identified by their number, size and time in the listing; backups without a valid entry are
//! read. So lost, duplicate or outdated entries cost requests but never give a wrong result. The
//! process that completes a backup, or records its failure, adds it to the newest page. Full pages
//! are not changed until there are many of them; then all are written again without deleted
//! backups.

use std::collections::BTreeMap;

use futures::{StreamExt, stream};
use serde::{Deserialize, Serialize};
use skep_blob::{BlobStore, list_sorted};

use super::objects::{Print, Stored, by_backup, stored_backups};
use super::read::status_of;
use super::state::{BackupState, PartitionStatus};
use crate::error::BackupError;
use crate::format::document;
use crate::format::document::Format;
use crate::format::layout::{CATALOGUE, backup_dir};
use crate::format::manifest::ClusterManifest;
use crate::ids::{BackupId, PartitionId};
use crate::retry::RetryPolicy;

const FORMAT: Format = Format {
    name: "skep-backup-catalogue",
    version: 1,
};

/// Maximum number of entries on the newest page; each backup rewrites it.
const NEWEST_MAX: usize = 64;

/// Number of unchanged pages after which all are written again.
const PAGES_MAX: usize = 24;

/// Number of partitions on a rewritten page: about two MiB.
const PAGE_PARTITIONS: usize = 10_000;

/// Pages read in parallel, and the maximum that a reader considers.
const READS: usize = 16;
const READ_MAX: usize = 10_000;

/// Number of unlisted backups from which it is worth saving the entries that were read.
const WORTH_NOTING: usize = 8;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Page {
    backups: Vec<Entry>,
}

/// A backup without any partition in progress.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    backup_id: BackupId,
    /// The fingerprint of the objects that the entry was made from.
    of: Print,
    /// Whether it is complete although its cluster manifest was never written.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_whole: bool,
    /// Ordered by partition, from 1.
    partitions: Vec<Part>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Part {
    state: State,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    failure_reason: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    created_at_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    last_updated_at_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    snapshot_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    checkpoint_position: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    broker_id: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    broker_version: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    stored_bytes: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    new_bytes: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    index_bytes: Option<u64>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum State {
    Completed,
    Failed,
    DoesNotExist,
}

impl Part {
    fn new(status: &PartitionStatus) -> Option<Self> {
        let state = match status.state {
            BackupState::Completed => State::Completed,
            BackupState::Failed => State::Failed,
            BackupState::DoesNotExist => State::DoesNotExist,
            BackupState::InProgress | BackupState::Incomplete => return None,
        };
        let status = status.clone();
        Some(Self {
            state,
            failure_reason: status.failure_reason,
            created_at_ms: status.created_at_ms,
            last_updated_at_ms: status.last_updated_at_ms,
            snapshot_id: status.snapshot_id,
            checkpoint_position: status.checkpoint_position,
            broker_id: status.broker_id,
            broker_version: status.broker_version,
            stored_bytes: status.stored_bytes,
            new_bytes: status.new_bytes,
            index_bytes: status.index_bytes,
        })
    }

    fn status(&self, partition: PartitionId) -> PartitionStatus {
        let part = self.clone();
        PartitionStatus {
            partition,
            state: match self.state {
                State::Completed => BackupState::Completed,
                State::Failed => BackupState::Failed,
                State::DoesNotExist => BackupState::DoesNotExist,
            },
            failure_reason: part.failure_reason,
            created_at_ms: part.created_at_ms,
            last_updated_at_ms: part.last_updated_at_ms,
            snapshot_id: part.snapshot_id,
            checkpoint_position: part.checkpoint_position,
            broker_id: part.broker_id,
            broker_version: part.broker_version,
            stored_bytes: part.stored_bytes,
            new_bytes: part.new_bytes,
            index_bytes: part.index_bytes,
            processed_bytes: None,
        }
    }
}

impl Entry {
    /// `None` for a backup that may still change by itself, or that does not exist.
    pub(crate) fn new(
        backup_id: BackupId,
        details: &[PartitionStatus],
        stored: &Stored,
    ) -> Option<Self> {
        let is_there = |detail: &PartitionStatus| detail.state != BackupState::DoesNotExist;
        // Additional partitions of the present cluster are not part of the entry.
        let last = details.iter().rposition(is_there)?;
        let partitions = details[..=last].iter().map(Part::new);
        Some(Self {
            backup_id,
            of: stored.print,
            is_whole: !stored
                .objects
                .contains(&crate::format::layout::BackupObject::Cluster)
                && details
                    .iter()
                    .all(|one| one.state == BackupState::Completed),
            partitions: partitions.collect::<Option<_>>()?,
        })
    }

    /// Whether the entry was made from these objects.
    pub(crate) fn is_of(&self, stored: &Stored) -> bool {
        self.of == stored.print
    }

    /// The status of the partitions, as if read from the backup's objects.
    pub(crate) fn partitions(&self) -> Vec<PartitionStatus> {
        let parts = (1..).zip(&self.partitions);
        parts
            .map(|(number, part)| part.status(PartitionId(number)))
            .collect()
    }
}

fn newest() -> String {
    format!("{CATALOGUE}/newest.json")
}

/// Reads all entries. Unreadable pages are ignored.
pub(crate) async fn read(store: &dyn BlobStore) -> BTreeMap<BackupId, Entry> {
    let pages = list_sorted(store, CATALOGUE, READ_MAX).await;
    let paths = pages.unwrap_or_default().into_iter().map(|page| page.path);
    let pages = stream::iter(paths).map(|path| async move { page(store, &path).await });
    let pages: Vec<Page> = pages.buffered(READS).collect().await;
    let mut entries = Vec::from_iter(pages.into_iter().flat_map(|page| page.backups));
    // Pages have no order, and an outdated entry must not hide its replacement.
    entries.sort_by_key(|entry| entry.of.changed_s);
    entries
        .into_iter()
        .map(|entry| (entry.backup_id, entry))
        .collect()
}

async fn page(store: &dyn BlobStore, path: &str) -> Page {
    let read = document::read::<Page>(store, path, FORMAT, &RetryPolicy::never()).await;
    read.ok()
        .flatten()
        .map_or_else(Page::default, |(page, _)| page)
}

/// Adds a backup that has just been completed. An error of the store is ignored.
pub(crate) async fn add(store: &dyn BlobStore, manifest: &ClusterManifest) {
    // The next list finds the backup anyway.
    let _ = try_to_add(store, manifest).await;
}

async fn try_to_add(store: &dyn BlobStore, manifest: &ClusterManifest) -> Result<(), BackupError> {
    let id = manifest.backup_id;
    let Some(stored) = stored(store, id).await? else {
        return Ok(());
    };
    let details = manifest.partitions.iter().map(PartitionStatus::completed);
    let details: Vec<_> = details.collect();
    add_entries(store, Vec::from_iter(Entry::new(id, &details, &stored))).await
}

/// Adds a failed backup, unless a partition is still in progress.
pub(crate) async fn add_failed(
    store: &dyn BlobStore,
    id: BackupId,
    now_ms: u64,
) -> Result<(), BackupError> {
    let Some(stored) = stored(store, id).await? else {
        return Ok(());
    };
    let retry = RetryPolicy::never();
    let status = status_of(store, id, &stored.objects, 0, now_ms, &retry).await?;
    add_entries(
        store,
        Vec::from_iter(Entry::new(id, &status.details, &stored)),
    )
    .await
}

async fn stored(store: &dyn BlobStore, id: BackupId) -> Result<Option<Stored>, BackupError> {
    let dir = list_sorted(store, &backup_dir(id), READ_MAX).await?;
    Ok(by_backup(dir).remove(&id))
}

/// Of two concurrent calls, the entries of one may be lost. A later list adds them again.
async fn add_entries(store: &dyn BlobStore, entries: Vec<Entry>) -> Result<(), BackupError> {
    if entries.is_empty() {
        return Ok(());
    }
    let mut page = page(store, &newest()).await;
    let was_empty = page.backups.is_empty();
    page.backups
        .retain(|known| entries.iter().all(|new| new.backup_id != known.backup_id));
    page.backups.extend(entries);
    if page.backups.len() >= NEWEST_MAX {
        write(store, page.backups).await?;
        if was_empty {
            return Ok(());
        }
        page = Page::default();
    }
    let bytes = document::encode(FORMAT, &page);
    Ok(store.put(&newest(), bytes).await?)
}

/// Saves the entries that had to be read for a list, if there are many.
pub(crate) async fn note(store: &dyn BlobStore, entries: Vec<Entry>) {
    if entries.len() >= WORTH_NOTING {
        // Otherwise the next list reads them again.
        let _ = add_entries(store, entries).await;
    }
}

/// Writes full pages; if there are many pages, writes all of them again.
async fn write(store: &dyn BlobStore, entries: Vec<Entry>) -> Result<(), BackupError> {
    let pages = list_sorted(store, CATALOGUE, READ_MAX).await?;
    let mut old: Vec<String> = pages.into_iter().map(|page| page.path).collect();
    old.retain(|path| *path != newest());
    if old.len() < PAGES_MAX {
        return write_pages(store, entries).await.map(drop);
    }
    let mut all = read(store).await;
    all.extend(entries.into_iter().map(|entry| (entry.backup_id, entry)));
    let stored = stored_backups(store, &RetryPolicy::never()).await?;
    all.retain(|id, entry| {
        let stored = stored.get(id);
        stored.is_some_and(|stored| entry.is_of(stored))
    });
    let written = write_pages(store, all.into_values().collect()).await?;
    old.retain(|path| !written.contains(path));
    Ok(store.delete(&old).await?)
}

/// Returns the paths of the pages. The name of a page depends on its content, so that two writers
/// do not conflict.
async fn write_pages(
    store: &dyn BlobStore,
    entries: Vec<Entry>,
) -> Result<Vec<String>, BackupError> {
    let mut written = Vec::new();
    let mut rest = entries.into_iter().peekable();
    while rest.peek().is_some() {
        let mut partitions = 0;
        let mut page = Page::default();
        while let Some(entry) = rest.next_if(|_| partitions < PAGE_PARTITIONS) {
            partitions += entry.partitions.len();
            page.backups.push(entry);
        }
        let bytes = document::encode(FORMAT, &page);
        let path = format!("{CATALOGUE}/{}.json", document::checksum(&bytes));
        store.put(&path, bytes).await?;
        written.push(path);
    }
    Ok(written)
}
