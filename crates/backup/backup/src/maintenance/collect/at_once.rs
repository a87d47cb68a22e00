//! Immediately deletes chunks that no backup refers to, for an operator who needs space. This
//! requires that no upload is running.
//!
//! # Why no manifest ever refers to a chunk that is deleted here
//! A chunk is condemned first, and the content of the store is listed afterwards. An upload records
//! its start before it lists the marks, so every upload that may have missed this mark is in that
//! listing:
//! - it is complete: its manifest is read, and the chunk is kept if the manifest refers to it;
//! - it is incomplete and may be running: nothing is deleted, and the chunks are left to the
//!   regular collection;
//! - it has failed, and its last request may linger: the backup is deleted first, and its marker
//!   hides the effect of that request. If its last activity is longer ago than any upload and
//!   request can take, it is left unchanged.
//!
//! An upload that begins later sees the mark, which stays for a grace period, as always.

use std::collections::BTreeSet;
use std::time::{Duration, UNIX_EPOCH};

use skep_blob::BlobStore;

use super::full::{free_without_notes, is_full, is_open};
use super::{
    BTreeMap, Bytes, CHUNK_OBJECTS_MAX, CHUNKS, ChunkName, CollectOptions, CollectReport,
    DELETE_BATCH, GRACE_MIN, HashSet, Lease, MANIFEST_READS, MARKS, MARKS_AT_ONCE,
    MARKS_LISTED_MAX, MARKS_MAX, Run, StreamExt, TryStreamExt, is_damaged, manifests_of, stream,
};
use crate::error::BackupError;
use crate::format::layout::BackupObject;
use crate::format::marker::is_deleted;
use crate::ids::{BackupId, PartitionId};
use crate::inventory::status::{Stored, stored_backups};
use crate::limits::{REQUEST_LINGERS_MAX, UPLOAD_DEADLINE_MAX};
use crate::maintenance::condemn::CONDEMNED;
use crate::maintenance::delete::delete_backup;

/// Deletes everything that no backup refers to. `None` if an upload may be running. `failed`
/// contains the backups that the partitions have recorded as failed; a full store may not contain
/// this information.
pub async fn make_room(
    store: &dyn BlobStore,
    options: &CollectOptions,
    failed: &BTreeSet<BackupId>,
) -> Result<Option<CollectReport>, BackupError> {
    let mut freed = 0;
    loop {
        let result = make_room_with_notes(store, options, failed).await;
        let more = match &result {
            Err(e) if is_full(e) => free_without_notes(store, failed, &options.retry).await?,
            _ => 0,
        };
        if more == 0 {
            let add = |report: CollectReport| CollectReport {
                deleted: report.deleted + freed,
                ..report
            };
            return result.map(|report| report.map(add));
        }
        freed += more;
    }
}

async fn make_room_with_notes(
    store: &dyn BlobStore,
    options: &CollectOptions,
    failed: &BTreeSet<BackupId>,
) -> Result<Option<CollectReport>, BackupError> {
    let lease = Lease::acquire(store, &options.holder, &options.retry).await?;
    let run = Run {
        store,
        options,
        lease: &lease,
        grace: options.grace.max(GRACE_MIN),
    };
    let result = run.make_room(failed).await;
    let released = lease.release(store, &options.retry).await;
    let report = result?;
    released.map(|()| report)
}

type Manifests = BTreeSet<(BackupId, PartitionId)>;

impl Run<'_> {
    async fn make_room(
        &self,
        failed: &BTreeSet<BackupId>,
    ) -> Result<Option<CollectReport>, BackupError> {
        let Some(mut seen) = self.manifests(failed).await? else {
            return Ok(None);
        };
        let mut referenced = self.names(&seen).await?;
        let chunks = self.list(CHUNKS, CHUNK_OBJECTS_MAX).await?;
        let mut left: Vec<ChunkName> = chunks.keys().copied().collect();
        // A mark of damage contains more information than ours, so those chunks are left to the
        // regular collection.
        let marks = self.list(MARKS, MARKS_LISTED_MAX).await?;
        let keeps_mark = |name: &ChunkName| marks.get(name).is_some_and(is_damaged);
        left.retain(|name| !referenced.contains(name) && !keeps_mark(name));
        // Nothing works with too many marks. The regular collection deletes the rest.
        let mut room = MARKS_MAX.saturating_sub(marks.len());
        left.retain(|name| {
            let is_new = !marks.contains_key(name);
            let fits = !is_new || room > 0;
            room -= usize::from(is_new && fits);
            fits
        });
        let mut report = CollectReport::default();
        while !left.is_empty() {
            let batch = &left[..left.len().min(DELETE_BATCH)];
            let marked = self.mark_what_fits(batch).await?;
            // This must come after the marks: see above.
            let Some(manifests) = self.manifests(failed).await? else {
                return Ok(None);
            };
            let new: Manifests = manifests.difference(&seen).copied().collect();
            referenced.extend(self.names(&new).await?);
            seen.extend(new);
            if !self.may_go_on().await? {
                report.interrupted = true;
                break;
            }
            let free = marked.iter().filter(|name| !referenced.contains(name));
            let paths: Vec<String> = free.clone().map(|name| name.path()).collect();
            self.options.retry.run(|| self.store.delete(&paths)).await?;
            report.condemned += marked.len() as u64;
            report.deleted += paths.len() as u64;
            let size = |name| chunks.get(name).map_or(0, |chunk| chunk.size);
            report.bytes_deleted += free.map(size).sum::<u64>();
            left.retain(|name| !marked.contains(name));
        }
        Ok(Some(report))
    }

    /// Condemns at least one chunk, and all of them if the store has space for the marks.
    async fn mark_what_fits(&self, names: &[ChunkName]) -> Result<HashSet<ChunkName>, BackupError> {
        let put = |name: ChunkName| async move {
            let bytes = Bytes::from_static(CONDEMNED);
            let put = self.store.put(&name.mark_path(), bytes).await;
            put.map(|()| name)
        };
        let puts: Vec<_> = names.iter().map(|name| put(*name)).collect();
        let mut puts = stream::iter(puts).buffered(MARKS_AT_ONCE);
        let mut marked = HashSet::new();
        loop {
            match puts.next().await {
                Some(Ok(name)) => marked.insert(name),
                Some(Err(e)) if marked.is_empty() => return Err(e.into()),
                _ => return Ok(marked),
            };
        }
    }

    /// The partition manifests of all backups; `None` if an upload may be running.
    async fn manifests(
        &self,
        failed: &BTreeSet<BackupId>,
    ) -> Result<Option<Manifests>, BackupError> {
        let retry = &self.options.retry;
        let mut backups: BTreeMap<BackupId, Stored> = stored_backups(self.store, retry).await?;
        let unfinished = backups
            .iter()
            .filter(|(_, stored)| self.is_unfinished(stored));
        let unfinished: Vec<BackupId> = unfinished.map(|(id, _)| *id).collect();
        for id in unfinished {
            let objects = &backups[&id].objects;
            let is_failed = |object: &BackupObject| matches!(object, BackupObject::Failed(_));
            if !failed.contains(&id) && !objects.iter().any(is_failed) {
                return Ok(None);
            }
            delete_backup(self.store, id, retry).await?;
            if !is_deleted(self.store, id, retry).await? {
                return Ok(None);
            }
            backups.remove(&id);
        }
        let manifests = backups.iter();
        let manifests = manifests.flat_map(|(id, stored)| manifests_of(*id, &stored.objects));
        Ok(Some(manifests.collect()))
    }

    /// Whether a partition's upload has begun and not ended, and is recent enough to have an
    /// effect.
    fn is_unfinished(&self, stored: &Stored) -> bool {
        let changed = UNIX_EPOCH + Duration::from_secs(stored.print.changed_s);
        let age = self.lease.now.duration_since(changed).unwrap_or_default();
        let is_recent = age <= UPLOAD_DEADLINE_MAX + REQUEST_LINGERS_MAX;
        let is_deleted = stored.objects.contains(&BackupObject::Deleted);
        is_recent && !is_deleted && is_open(&stored.objects)
    }

    async fn names(&self, manifests: &Manifests) -> Result<HashSet<ChunkName>, BackupError> {
        let reads: Vec<_> = manifests
            .iter()
            .map(|(backup, partition)| self.names_of(*backup, *partition))
            .collect();
        let mut reads = stream::iter(reads).buffer_unordered(MANIFEST_READS);
        let mut names = HashSet::new();
        while let Some(of_one) = reads.try_next().await? {
            names.extend(of_one);
            // Renews the lease during long reads; whether it is still valid is checked before
            // anything is deleted.
            self.may_go_on().await?;
        }
        Ok(names)
    }
}
