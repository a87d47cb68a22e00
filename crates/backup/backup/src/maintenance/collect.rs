//! Deletes chunks that no backup refers to, while uploads may be running.
//!
//! # How
//! A run takes the lease, then
//! 1. finishes deletions that were interrupted,
//! 2. *sweeps*: of the chunks that were marked for deletion at least a grace period ago, it deletes
//!    those that no manifest refers to now, and removes the marks of the others (they are
//!    *pardoned*),
//! 3. *condemns*: it marks every chunk that no manifest refers to and that is older than any
//!    upload.
//!
//! The mark of a deleted chunk stays for another grace period. An upload lists the marks when it
//! begins and never uses a condemned name: it stores the chunk again under the next *generation* of
//! its name.
//!
//! # Why no manifest ever refers to a deleted chunk
//! An upload may take any time, but checks all its names at the end. For this argument, it begins
//! with that check.
//!
//! Let D be the longest upload (`UPLOAD_DEADLINE_MAX`, enforced by [`crate::upload_chunks`] and
//! [`crate::publish`]), R the longest time that a request may linger in the network, and G ≥ D + R
//! the grace period.
//! - An upload that begins at *b* lists the marks after *b*, and its manifest appears before *b* +
//!   D + R, or never.
//! - It refers to a name *n* only if that list did not contain a mark of *n*, and *n* existed
//!   afterwards: the upload put it, or saw it in a listing or a conditional put, or a manifest read
//!   afterwards referred to it.
//! - Suppose *n* is deleted by a sweep that saw its mark, put at *m*, and read all manifests at *s*
//!   ≥ *m* + G. If the upload listed the marks before *m*, then *b* < *m*, so its manifest appeared
//!   before *b* + D + R ≤ *m* + G ≤ *s*: the sweep has seen it and pardoned *n*. If it listed them
//!   after *m*, it saw the mark, because a mark is only removed by a pardon (a manifest refers to
//!   *n*, so it was not deleted) or G after the sweep had begun to delete.
//! - A sweep may delete late because its process was suspended: the holder relies on a lease for
//!   `LEASE_VALID`, and others ignore it only R later. The name stays condemned until G after the
//!   sweep, when no such request lingers any more.
//! - A long run renews its lease while that is valid, so it is the only one from its first read to
//!   its last deletion: no other run removes a mark that it has listed. It then does not matter how
//!   long ago it has read the manifests.
//!
//! All times are the store's; only durations are measured locally. `tests/collector_model.rs`
//! checks this argument by exploring all interleavings of a small model, and shows that it finds
//! the error if one of the rules is removed.
//!
//! A name stands for one object: a chunk that is stored whole, or a patch. A manifest with a
//! patched chunk refers to two names, that of the patch and that of its base. The argument applies
//! to each of them, because an upload only uses a base for a patch that it could also have used as
//! a chunk.
//!
//! An operator who needs space does not have to wait for all this if no upload is running: see
//! [`make_room`].
//!
//! # What stops a run
//! An unreadable manifest: its references are unknown, so nothing is deleted until an operator has
//! resolved this.

mod at_once;
mod full;

use std::collections::{BTreeMap, HashSet};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::BlobStore;

use crate::cancel::Cancel;
use crate::chunk::StoredChunk;
use crate::error::BackupError;
use crate::format::layout::{BackupObject, CHUNKS, ChunkName, MARKS};
use crate::format::manifest::PartitionManifest;
use crate::format::marker::read_started;
use crate::ids::{BackupId, PartitionId};
use crate::inventory::lease::Lease;
use crate::inventory::listing::{Listed, Names, list_names};
use crate::inventory::status::all_backups;
use crate::limits::{
    CHUNK_OBJECTS_MAX, GRACE_MIN, MANIFEST_READS, MARKS_LISTED_MAX, MARKS_MAX, UPLOAD_DEADLINE_MAX,
};
use crate::maintenance::condemn::{CONDEMNED, is_damaged};
use crate::maintenance::delete::delete_objects;
use crate::retry::RetryPolicy;

pub use at_once::make_room;

/// Objects deleted by one request. The lease is checked before each request.
const DELETE_BATCH: usize = 500;

/// Marks written in parallel.
const MARKS_AT_ONCE: usize = 16;

/// The partition manifests among a backup's objects.
fn manifests_of(
    backup: BackupId,
    objects: &[BackupObject],
) -> impl Iterator<Item = (BackupId, PartitionId)> {
    objects.iter().filter_map(move |object| match object {
        BackupObject::Manifest(partition) => Some((backup, *partition)),
        _ => None,
    })
}

/// Options of a run.
#[derive(Clone, Debug)]
pub struct CollectOptions {
    /// The name of this run: the node, and a number that it has never used before.
    pub holder: String,
    /// Time between condemning and deleting a chunk; at least eight hours.
    pub grace: Duration,
    /// Applies to each call to the store.
    pub retry: RetryPolicy,
    /// Cancels the run; the next one does the rest.
    pub cancel: Cancel,
}

/// The results of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CollectReport {
    /// Newly condemned chunks.
    pub condemned: u64,
    /// Condemned chunks that a manifest refers to after all.
    pub pardoned: u64,
    /// Chunks deleted.
    pub deleted: u64,
    /// The bytes of the deleted chunks.
    pub bytes_deleted: u64,
    /// Removed marks of chunks that were deleted long ago.
    pub marks_removed: u64,
    /// Whether the run ended early because it was cancelled or its lease had expired.
    pub interrupted: bool,
}

/// Deletes everything that no backup refers to. To be called regularly, on one node or on all. Does
/// nothing where this program deletes nothing.
pub async fn collect(
    store: &dyn BlobStore,
    options: &CollectOptions,
) -> Result<CollectReport, BackupError> {
    if !store.deletes() {
        return Ok(CollectReport::default());
    }
    let lease = Lease::acquire(store, &options.holder, &options.retry).await?;
    let run = Run {
        store,
        options,
        lease: &lease,
        grace: options.grace.max(GRACE_MIN),
    };
    let result = run.collect().await;
    // After an error the lease expires by itself if it cannot be released.
    let released = lease.release(store, &options.retry).await;
    let report = result?;
    released.map(|()| report)
}

struct Run<'a> {
    store: &'a dyn BlobStore,
    options: &'a CollectOptions,
    lease: &'a Lease,
    grace: Duration,
}

impl Run<'_> {
    async fn collect(&self) -> Result<CollectReport, BackupError> {
        // The order of these reads matters: first the marks, then the manifests.
        let marks = self.list(MARKS, MARKS_LISTED_MAX).await?;
        let backups = all_backups(self.store, &self.options.retry).await?;
        let mut report = CollectReport::default();
        let Some(referenced) = self.referenced(&backups).await? else {
            report.interrupted = true;
            return Ok(report);
        };
        let chunks = self.list(CHUNKS, CHUNK_OBJECTS_MAX).await?;
        self.finish_deletions(&backups).await?;
        let sweep = Sweep::decide(&marks, &referenced, &chunks, self.lease.now, self.grace);
        report.interrupted |= !self
            .delete_chunks(&sweep.delete, &chunks, &mut report)
            .await?;
        report.pardoned = self
            .delete_marks(&sweep.pardon, &mut report.interrupted)
            .await?;
        report.marks_removed = self
            .delete_marks(&sweep.forget, &mut report.interrupted)
            .await?;
        let left = MARKS_MAX.saturating_sub(marks.len());
        let spared = UPLOAD_DEADLINE_MAX.saturating_add(self.longest_upload(&backups).await);
        let unreferenced = chunks.iter().filter(|(name, chunk)| {
            !referenced.contains(name) && !marks.contains_key(name) && self.age(chunk) > spared
        });
        let condemned: Vec<ChunkName> = unreferenced.take(left).map(|(name, _)| *name).collect();
        for batch in condemned.chunks(DELETE_BATCH) {
            if !self.may_go_on().await? {
                report.interrupted = true;
                break;
            }
            self.put_marks(batch).await?;
            report.condemned += batch.len() as u64;
        }
        Ok(report)
    }

    /// How long the oldest running upload has taken. If this errs, it only stores chunks twice.
    async fn longest_upload(&self, backups: &BTreeMap<BackupId, Vec<BackupObject>>) -> Duration {
        let now = self
            .lease
            .now
            .duration_since(SystemTime::UNIX_EPOCH)
            .unwrap_or_default();
        let mut longest_ms = 0;
        for (backup, objects) in backups {
            for object in objects {
                if let BackupObject::Started(partition) = *object
                    && !objects.contains(&BackupObject::Manifest(partition))
                    && !objects.contains(&BackupObject::Failed(partition))
                    && let Ok(Some(it)) =
                        read_started(self.store, *backup, partition, &self.options.retry).await
                    && Duration::from_millis(it.deadline_ms) > now
                {
                    longest_ms = longest_ms.max(
                        it.updated_at_ms
                            .unwrap_or(0)
                            .saturating_sub(it.started_at_ms),
                    );
                }
            }
        }
        Duration::from_millis(longest_ms)
    }

    /// Called before each step of a long run, so that the lease is renewed in time.
    async fn may_go_on(&self) -> Result<bool, BackupError> {
        let valid = self.lease.keep(self.store, &self.options.retry).await?;
        Ok(valid && !self.options.cancel.is_cancelled())
    }

    fn age(&self, object: &Listed) -> Duration {
        self.lease
            .now
            .duration_since(object.modified)
            .unwrap_or_default()
    }

    async fn list(&self, prefix: &str, limit: usize) -> Result<Names, BackupError> {
        Ok(list_names(self.store, prefix, limit, &self.options.retry).await?)
    }

    /// The chunks of all existing manifests, including those of backups that are being deleted.
    /// `None` if interrupted.
    async fn referenced(
        &self,
        backups: &BTreeMap<BackupId, Vec<BackupObject>>,
    ) -> Result<Option<HashSet<ChunkName>>, BackupError> {
        let manifests = backups.iter();
        let manifests = manifests.flat_map(|(id, objects)| manifests_of(*id, objects));
        let reads: Vec<_> = manifests
            .map(|(backup, partition)| self.names_of(backup, partition))
            .collect();
        let mut reads = stream::iter(reads).buffer_unordered(MANIFEST_READS);
        let mut referenced = HashSet::new();
        while let Some(names) = reads.try_next().await? {
            referenced.extend(names);
            if !self.may_go_on().await? {
                return Ok(None);
            }
        }
        Ok(Some(referenced))
    }

    /// The chunks that a manifest refers to; none if it was deleted after it was listed.
    async fn names_of(
        &self,
        backup: BackupId,
        partition: PartitionId,
    ) -> Result<Vec<ChunkName>, BackupError> {
        chunks_of(self.store, backup, partition, &self.options.retry).await
    }

    async fn finish_deletions(
        &self,
        backups: &BTreeMap<BackupId, Vec<BackupObject>>,
    ) -> Result<(), BackupError> {
        let retry = &self.options.retry;
        for (backup, _) in backups
            .iter()
            .filter(|(_, objects)| objects.contains(&BackupObject::Deleted))
        {
            delete_objects(self.store, *backup, retry).await?;
            let path = BackupObject::Deleted.path(*backup);
            let meta = retry.run(|| self.store.head(&path)).await?;
            let age = self
                .lease
                .now
                .duration_since(meta.modified)
                .unwrap_or_default();
            if age > self.grace {
                let path = [path];
                retry.run(|| self.store.delete(&path)).await?;
            }
        }
        Ok(())
    }

    async fn put_marks(&self, names: &[ChunkName]) -> Result<(), BackupError> {
        let put = |name: &ChunkName| {
            let path = name.mark_path();
            async move {
                let bytes = Bytes::from_static(CONDEMNED);
                self.options
                    .retry
                    .run(|| self.store.put(&path, bytes.clone()))
                    .await
            }
        };
        let puts: Vec<_> = names.iter().map(put).collect();
        Ok(stream::iter(puts)
            .buffer_unordered(MARKS_AT_ONCE)
            .try_collect()
            .await?)
    }

    /// Returns false if interrupted.
    async fn delete_chunks(
        &self,
        names: &[ChunkName],
        chunks: &Names,
        report: &mut CollectReport,
    ) -> Result<bool, BackupError> {
        for batch in names.chunks(DELETE_BATCH) {
            // The marks are renewed, so that the names stay condemned for a grace period after the
            // deletion.
            self.put_marks(batch).await?;
            if !self.may_go_on().await? {
                return Ok(false);
            }
            let paths: Vec<String> = batch.iter().map(|name| name.path()).collect();
            self.options.retry.run(|| self.store.delete(&paths)).await?;
            report.deleted += batch.len() as u64;
            report.bytes_deleted += batch
                .iter()
                .map(|name| chunks.get(name).map_or(0, |c| c.size))
                .sum::<u64>();
        }
        Ok(true)
    }

    async fn delete_marks(
        &self,
        names: &[ChunkName],
        interrupted: &mut bool,
    ) -> Result<u64, BackupError> {
        let mut removed = 0;
        for batch in names.chunks(DELETE_BATCH) {
            if !self.may_go_on().await? {
                *interrupted = true;
                break;
            }
            let paths: Vec<String> = batch.iter().map(|name| name.mark_path()).collect();
            self.options.retry.run(|| self.store.delete(&paths)).await?;
            removed += batch.len() as u64;
        }
        Ok(removed)
    }
}

/// The chunks that a manifest refers to; none if it has been deleted.
async fn chunks_of(
    store: &dyn BlobStore,
    backup: BackupId,
    partition: PartitionId,
    retry: &RetryPolicy,
) -> Result<Vec<ChunkName>, BackupError> {
    let read = PartitionManifest::read(store, backup, partition, retry).await?;
    let manifest = read.map(|(manifest, _)| manifest);
    let chunks = manifest.iter().flat_map(PartitionManifest::all_chunks);
    let objects = chunks.flat_map(StoredChunk::objects);
    Ok(objects.map(|object| object.name()).collect())
}

/// The actions for the condemned chunks.
#[derive(Debug, Default)]
struct Sweep {
    delete: Vec<ChunkName>,
    pardon: Vec<ChunkName>,
    forget: Vec<ChunkName>,
}

impl Sweep {
    fn decide(
        marks: &Names,
        referenced: &HashSet<ChunkName>,
        chunks: &Names,
        now: SystemTime,
        grace: Duration,
    ) -> Self {
        let mut sweep = Self::default();
        let age = |mark: &Listed| now.duration_since(mark.modified).unwrap_or_default();
        for (name, mark) in marks.iter().filter(|(_, mark)| age(mark) >= grace) {
            match (referenced.contains(name), chunks.contains_key(name)) {
                // A damaged object must not be used by any later backup.
                (true, true) if is_damaged(mark) => {}
                (true, _) => sweep.pardon.push(*name),
                (false, true) => sweep.delete.push(*name),
                // The sweep that deleted the chunk renewed the mark first, so that was a grace
                // period ago.
                (false, false) => sweep.forget.push(*name),
            }
        }
        sweep
    }
}
