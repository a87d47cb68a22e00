//! Copies a backup to another store, beside running backups and collections in both.
//!
//! Objects are copied as they are stored, after a check of their content. What the other store has
//! already is not sent again, so the next backup costs only what is new in it, and an interrupted
//! copy goes on where it was. A partition's manifest follows its chunks, and the cluster's manifest
//! comes last: until then the copy does not exist. The journal behind the backup follows it.
//!
//! # Why no manifest ever refers to a missing chunk
//! - **Where it is read**, the backup's own manifests keep its chunks. If it is deleted meanwhile, a
//!   chunk may be missing; the copy then fails.
//! - **Where it is written**, a copy is an upload like any other ([`crate::maintenance::collect`]): it records its
//!   start, lists the condemned chunks, uses none of them, and writes the manifest before the
//!   deadline of all uploads.
//! - An upload stores a condemned chunk under the next generation of its name. A copy cannot do
//!   that, because a manifest that differs would make another backup of it. So it *pardons* the name:
//!   it takes the collector's lease, stores the chunk again, and removes the mark. Nobody deletes
//!   the chunk afterwards: no collector runs, and requests of earlier ones have ended if the mark is
//!   older than the longest lease, as a collector renews the mark of what it is about to delete.

mod journal;
mod scrub;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::{BlobErrorKind, BlobRef, PutOutcome};
use skep_system::clock::process_nonce;
use tokio::time::Instant;

use crate::chunk::StoredObject;
use crate::error::BackupError;
use crate::format::document::exists;
use crate::format::layout::{BackupObject, CHUNKS, ChunkName, MARKS, backup_dir};
use crate::format::manifest::{ClusterManifest, PartitionManifest};
use crate::format::marker::{Started, is_deleted, mark_started};
use crate::history::{
    HEARTBEAT_PATH, History, Recorded, Timeline, export_gaps, export_positions, highest_key_floor,
    layouts, publish_key_floor,
};
use crate::ids::{BackupId, PartitionId};
use crate::inventory::complete::complete_backup;
use crate::inventory::fetch::{DamageKind, FetchError, fetch_checked};
use crate::inventory::lease::Lease;
use crate::inventory::listing::{Names, list_names};
use crate::inventory::status::{read_backup, stored_backups};
use crate::limits::{CHUNK_OBJECTS_MAX, LEASE_EXPIRED, MARKS_LISTED_MAX, UPLOAD_DEADLINE_MAX};
use crate::restore::partition::Progress;
use crate::retry::RetryPolicy;

/// How often the other store is looked through. The first time shows what is missing, the second
/// one that all is there; more are needed only if somebody deletes objects by hand.
const LISTINGS_MAX: u32 = 4;

/// Backups that are compared to find out whether two stores are of the same cluster.
const COMPARED_MAX: usize = 20;

/// The prefix of objects that only test a store.
const PROBES: &str = "probe";

/// Options of a copy.
#[derive(Clone, Debug)]
pub struct CopyOptions {
    /// Chunks copied in parallel; each takes some MiB of memory.
    pub parallelism: usize,
    /// The name of this copy: the node, and a number that it has never used before.
    pub holder: String,
    /// The copying process' clock, in milliseconds since 1970.
    pub now_ms: u64,
    /// How long a verification of the other store is trusted; `None` never reads it back.
    pub verify_within: Option<Duration>,
    /// Applies to each call to either store.
    pub retry: RetryPolicy,
}

/// The cost of a copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CopyReport {
    /// Objects that were copied.
    pub copied: u64,
    /// Their bytes.
    pub bytes_copied: u64,
    /// Objects that were there already.
    pub there: u64,
    /// Objects and segments that were damaged there, and have been replaced.
    pub repaired: u64,
    /// Segments of the journal behind the backup that were copied; their bytes count, too.
    pub segments: u64,
    /// Gaps that the archive in the other store has got, because the source lacks those entries.
    pub gaps: u64,
    /// Whether the backup's log is archived, so that the next copy has to continue this one.
    pub has_archive: bool,
}

/// Why a backup could not be copied.
#[derive(Debug, thiserror::Error)]
pub enum CopyError {
    /// The store that has the backup.
    #[error("the backup cannot be read: {0}")]
    Source(BackupError),
    /// An object of the backup is damaged. Nothing damaged is copied.
    #[error("{path} is {kind}; repair the backup first: skep backup verify {backup} --repair")]
    Damaged {
        /// The backup.
        backup: BackupId,
        /// The object.
        path: String,
        /// What is wrong with it.
        kind: DamageKind,
    },
    /// The other store.
    #[error("the copy cannot be written: {0}")]
    Target(BackupError),
    /// The other store has another backup with this id.
    #[error(
        "{place} has another backup {backup}: give each cluster a place of its own for copies, or delete that one"
    )]
    Taken {
        /// The other store.
        place: String,
        /// The backup.
        backup: BackupId,
    },
    /// The other store belongs to another cluster.
    #[error(
        "{place} has the backups of another cluster, '{cluster}': give each cluster a place of its own for copies"
    )]
    Foreign {
        /// The other store.
        place: String,
        /// Its cluster.
        cluster: String,
    },
    /// Chunks of the backup are just being deleted in the other store.
    #[error(
        "{place} has recently marked chunks that this backup needs as damaged or unused; copy it again in {} hours, or to a new base path",
        LEASE_EXPIRED.as_secs() / 3600
    )]
    BeingDeleted {
        /// The other store.
        place: String,
    },
}

impl CopyError {
    fn source(error: impl Into<BackupError>) -> Self {
        Self::Source(error.into())
    }

    fn target(error: impl Into<BackupError>) -> Self {
        Self::Target(error.into())
    }
}

/// Whether the target is the source under another name, such as a link or a second host name.
pub async fn is_same_store(
    from: &BlobRef,
    to: &BlobRef,
    backup: BackupId,
    retry: &RetryPolicy,
) -> Result<bool, CopyError> {
    let list = async |store: &BlobRef, prefix: &str| {
        let listing = || store.list(prefix).try_collect::<Vec<_>>();
        retry.run(listing).await
    };
    let directory = backup_dir(backup);
    let ours = list(from, &directory).await.map_err(CopyError::source)?;
    let theirs = list(to, &directory).await.map_err(CopyError::target)?;
    if !ours.iter().any(|object| theirs.contains(object)) {
        return Ok(false);
    }
    // A file copy can have the same times, so only a new object proves it. It comes second because a
    // locked bucket would keep one for each copy.
    let probe = format!("{PROBES}/{:016x}", process_nonce());
    let written = retry.run(|| to.put(&probe, Bytes::new())).await;
    written.map_err(CopyError::target)?;
    let probes = list(from, PROBES).await;
    // Where it remains, it is small and has its own prefix.
    let _ = to.delete(std::slice::from_ref(&probe)).await;
    let probes = probes.map_err(CopyError::source)?;
    Ok(probes.iter().any(|object| object.path == probe))
}

/// Copies a completed backup from one store to another. Copying it again costs little.
pub async fn copy_backup(
    from: &BlobRef,
    to: &BlobRef,
    backup: BackupId,
    progress: &dyn Progress,
    options: &CopyOptions,
) -> Result<CopyReport, CopyError> {
    assert!(
        options.parallelism > 0,
        "a copy needs at least one chunk at a time"
    );
    let retry = &options.retry;
    let read = read_backup(from.as_ref(), backup, retry).await;
    let (_, manifests) = read.map_err(CopyError::Source)?;
    let copy = Copy {
        from,
        to,
        backup,
        progress,
        options,
        begun: Instant::now(),
    };
    let history = copy.history().await?;
    let mut parts = Vec::with_capacity(manifests.len());
    for manifest in manifests {
        let part = copy.part(manifest.identity.partition).await?;
        let objects = part.needed.values();
        let bytes = objects.map(|object| object.stored.stored_bytes).sum();
        let (partition, objects) = (part.manifest.identity.partition, part.needed.len());
        progress.begin(partition, objects as u64, bytes);
        parts.push(part);
    }
    let mut report = CopyReport::default();
    for part in &parts {
        copy.partition(part, &mut report).await?;
    }
    copy.complete(&parts).await?;
    let manifests: Vec<_> = parts.into_iter().map(|part| part.manifest).collect();
    let archive = journal::ArchiveCopy {
        from,
        to,
        backup,
        parallelism: options.parallelism,
        retry,
    };
    copy.scrub(&archive, &mut report).await?;
    let theirs = Recorded::read(&**to, options.now_ms, retry).await;
    let theirs = theirs.map_err(CopyError::Target)?;
    theirs.cache(&**to).await;
    archive
        .run(&history, &theirs, &manifests, &mut report)
        .await?;
    Ok(report)
}

/// The objects that a partition needs, by name.
type Needed = BTreeMap<ChunkName, StoredObject>;

/// A partition's part of the backup.
struct Part {
    manifest: PartitionManifest,
    /// The manifest as it is stored. It may have fields that this version does not know.
    bytes: Bytes,
    needed: Needed,
}

struct Copy<'a> {
    from: &'a BlobRef,
    to: &'a BlobRef,
    backup: BackupId,
    progress: &'a dyn Progress,
    options: &'a CopyOptions,
    begun: Instant,
}

impl Copy<'_> {
    /// Copies the history and the owner, unless the other store belongs to another cluster. This
    /// comes first, so that an interrupted copy never presents an abandoned timeline as current.
    async fn history(&self) -> Result<History, CopyError> {
        let CopyOptions { now_ms, retry, .. } = self.options;
        let (from, to) = (self.from.as_ref(), self.to.as_ref());
        let ours = Recorded::read(from, *now_ms, retry)
            .await
            .map_err(CopyError::Source)?;
        let Some((owner, current)) = ours.owner.as_ref().zip(ours.history.current()) else {
            return Ok(ours.history);
        };
        let is_current = |one: &Timeline| {
            (&one.log, one.cause, one.began_ms) == (&current.log, current.cause, current.began_ms)
        };
        for _ in 0..LISTINGS_MAX {
            let theirs = Recorded::read(to, *now_ms, retry)
                .await
                .map_err(CopyError::Target)?;
            // It may know more: a backup can be copied back, or a cluster be restored from there.
            if theirs.owner.is_some() && theirs.history.all().iter().any(is_current) {
                break;
            }
            if let Some(other) = &theirs.owner
                && ours.history.first_of(&other.key).is_none()
                && (theirs.history.all().len() > 1 || !self.have_a_backup_in_common().await?)
            {
                return Err(CopyError::Foreign {
                    place: to.location(),
                    cluster: other.cluster.clone(),
                });
            }
            let mut merged = History::default();
            let is_unknown =
                |one: &&Timeline| !one.log.is_empty() && ours.history.first_of(&one.log).is_none();
            for timeline in theirs
                .history
                .all()
                .iter()
                .filter(is_unknown)
                .chain(ours.history.all())
            {
                merged.push(timeline.clone());
            }
            // A promotion in a copy of a store, as in a drill, must not fence the cluster that runs
            // on the original. Only such a store has a heartbeat.
            if let Some(other) = &theirs.owner
                && merged.successor_of(&other.key).is_some()
                && exists(to, HEARTBEAT_PATH, retry)
                    .await
                    .map_err(|error| CopyError::Target(error.into()))?
            {
                return Err(CopyError::Foreign {
                    place: to.location(),
                    cluster: other.cluster.clone(),
                });
            }
            if theirs
                .replace(to, merged, owner.clone(), retry)
                .await
                .map_err(CopyError::Target)?
            {
                break;
            }
        }
        let floor = highest_key_floor(from, retry)
            .await
            .map_err(CopyError::Source)?;
        publish_key_floor(to, floor, retry)
            .await
            .map_err(CopyError::Target)?;
        self.export_gaps().await?;
        self.export_positions().await?;
        copy_layouts(from, to, retry).await?;
        Ok(ours.history)
    }

    async fn export_gaps(&self) -> Result<(), CopyError> {
        let (from, to, retry) = (self.from.as_ref(), self.to.as_ref(), &self.options.retry);
        // Damage here must not keep a backup from being copied; the brokers report it.
        let gaps = export_gaps::read(from, retry, drop)
            .await
            .map_err(CopyError::Source)?;
        export_gaps::add(to, gaps, retry)
            .await
            .map_err(CopyError::Target)
    }

    async fn export_positions(&self) -> Result<(), CopyError> {
        let (from, to, retry) = (self.from.as_ref(), self.to.as_ref(), &self.options.retry);
        let paths = export_positions::list(from, retry).await;
        for path in paths.map_err(CopyError::Source)? {
            let read = export_positions::read(from, &path, retry).await;
            if let Some(position) = read.map_err(CopyError::Source)? {
                let raised = export_positions::raise(to, &path, position, retry).await;
                raised.map_err(CopyError::Target)?;
            }
        }
        Ok(())
    }

    async fn have_a_backup_in_common(&self) -> Result<bool, CopyError> {
        let retry = &self.options.retry;
        let theirs = stored_backups(self.to.as_ref(), retry).await;
        let ours = stored_backups(self.from.as_ref(), retry).await;
        let (theirs, ours) = (
            theirs.map_err(CopyError::Target)?,
            ours.map_err(CopyError::Source)?,
        );
        let both = theirs.keys().rev().filter(|id| ours.contains_key(id));
        for id in both.take(COMPARED_MAX) {
            let read = |store: &BlobRef| {
                let store = store.clone();
                async move { ClusterManifest::read(store.as_ref(), *id, retry).await }
            };
            // A damaged manifest proves nothing.
            let (theirs, ours) = (read(self.to).await, read(self.from).await);
            if let (Ok(Some((theirs, _))), Ok(Some((ours, _)))) = (theirs, ours)
                && theirs == ours
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn part(&self, partition: PartitionId) -> Result<Part, CopyError> {
        let (from, backup) = (self.from.as_ref(), self.backup);
        let read = PartitionManifest::read(from, backup, partition, &self.options.retry).await;
        let deleted = || CopyError::Source(BackupError::Deleted { backup });
        let (manifest, bytes) = read.map_err(CopyError::Source)?.ok_or_else(deleted)?;
        let objects = manifest.all_chunks().flat_map(|chunk| chunk.objects());
        let needed = objects.map(|object| (object.name(), object)).collect();
        Ok(Part {
            manifest,
            bytes,
            needed,
        })
    }

    /// Copies one partition. The collector spares an upload only until its deadline, so a long
    /// copy starts again well before that, with the chunks that it has stored.
    async fn partition(&self, part: &Part, report: &mut CopyReport) -> Result<(), CopyError> {
        let (limit, mut missing) = (UPLOAD_DEADLINE_MAX / 2, None);
        loop {
            let before = missing.unwrap_or(part.needed.len());
            match tokio::time::timeout(limit, self.attempt(part, &mut missing, report)).await {
                Ok(result) => return result,
                Err(_) if missing.is_some_and(|it| it < before) => {}
                Err(_) => return Err(CopyError::Target(BackupError::Deadline { limit })),
            }
        }
    }

    /// Copies a partition's chunks, then its manifest. `left` counts the missing chunks.
    async fn attempt(
        &self,
        part: &Part,
        left: &mut Option<usize>,
        report: &mut CopyReport,
    ) -> Result<(), CopyError> {
        let Part {
            manifest, needed, ..
        } = part;
        let partition = manifest.identity.partition;
        if self.has(manifest).await? {
            self.progress.advance(partition, needed.len() as u64, 0);
            report.there += needed.len() as u64;
            return Ok(());
        }
        let retry = &self.options.retry;
        let limit = u64::try_from(UPLOAD_DEADLINE_MAX.as_millis()).unwrap_or(u64::MAX);
        let now_ms = self.options.now_ms + self.begun.elapsed().as_millis() as u64;
        let started = Started {
            identity: manifest.identity.clone(),
            started_at_ms: self.options.now_ms,
            deadline_ms: now_ms.saturating_add(limit),
            updated_at_ms: Some(now_ms),
            processed_bytes: None,
        };
        // The order matters: first the start, then the marks, then the chunks.
        let marked = mark_started(self.to.as_ref(), &started, retry).await;
        marked.map_err(CopyError::target)?;
        self.pardon(needed).await?;
        self.chunks(partition, needed, left, report).await?;
        self.publish(part).await
    }

    /// Whether the other store has this partition's backup already.
    async fn has(&self, manifest: &PartitionManifest) -> Result<bool, CopyError> {
        let (to, retry) = (self.to.as_ref(), &self.options.retry);
        let deleted = is_deleted(to, self.backup, retry).await;
        if deleted.map_err(CopyError::target)? {
            let backup = self.backup;
            return Err(CopyError::Target(BackupError::Deleted { backup }));
        }
        let partition = manifest.identity.partition;
        let there = PartitionManifest::read(to, self.backup, partition, retry).await;
        match there.map_err(CopyError::Target)? {
            None => Ok(false),
            // A repair may have changed which objects have the content, but not the content.
            Some((there, _)) => match there.root_hash == manifest.root_hash
                && there.is_of_checkpoint(&manifest.identity, manifest.checkpoint_time_ms)
            {
                true => Ok(true),
                false => Err(self.taken()),
            },
        }
    }

    fn taken(&self) -> CopyError {
        CopyError::Taken {
            place: self.to.location(),
            backup: self.backup,
        }
    }

    async fn marks(&self) -> Result<Names, CopyError> {
        let retry = &self.options.retry;
        let marks = list_names(self.to.as_ref(), MARKS, MARKS_LISTED_MAX, retry).await;
        marks.map_err(CopyError::target)
    }

    /// Removes the marks of condemned chunks that are needed after all: see above.
    async fn pardon(&self, needed: &Needed) -> Result<(), CopyError> {
        let is_needed = |marks: &Names| marks.keys().any(|name| needed.contains_key(name));
        if !is_needed(&self.marks().await?) {
            return Ok(());
        }
        let (to, retry) = (self.to.as_ref(), &self.options.retry);
        let lease = Lease::acquire(to, &self.options.holder, retry).await;
        let lease = lease.map_err(CopyError::Target)?;
        let pardoned = self.pardon_alone(needed, &lease).await;
        // After an error the lease expires by itself if it cannot be released.
        let released = lease.release(to, retry).await;
        pardoned?;
        released.map_err(CopyError::Target)
    }

    async fn pardon_alone(&self, needed: &Needed, lease: &Lease) -> Result<(), CopyError> {
        let (to, retry) = (self.to.as_ref(), &self.options.retry);
        for (name, mark) in self.marks().await? {
            let Some(object) = needed.get(&name) else {
                continue;
            };
            let age = lease.now.duration_since(mark.modified);
            let kept = lease.keep(to, retry).await.map_err(CopyError::Target)?;
            if age.unwrap_or(Duration::ZERO) <= LEASE_EXPIRED || !kept {
                let place = self.to.location();
                return Err(CopyError::BeingDeleted { place });
            }
            self.object(object).await?;
            let path = [name.mark_path()];
            let removed = retry.run(|| to.delete(&path)).await;
            removed.map_err(CopyError::target)?;
        }
        Ok(())
    }

    /// Copies what is missing, until a listing shows that nothing is.
    async fn chunks(
        &self,
        partition: PartitionId,
        needed: &Needed,
        left: &mut Option<usize>,
        report: &mut CopyReport,
    ) -> Result<(), CopyError> {
        let list = |store: &BlobRef| {
            let store = store.clone();
            async move {
                let retry = &self.options.retry;
                list_names(store.as_ref(), CHUNKS, CHUNK_OBJECTS_MAX, retry).await
            }
        };
        // An object that was stored again may have another length than the manifest says.
        let ours = list(self.from).await.map_err(CopyError::source)?;
        for _ in 0..LISTINGS_MAX {
            let theirs = list(self.to).await.map_err(CopyError::target)?;
            let size = |names: &Names, name: &ChunkName| names.get(name).map(|one| one.size);
            let missing = needed.iter().filter(|(name, _)| {
                let there = size(&theirs, name);
                there.is_none() || there != size(&ours, name)
            });
            let missing: Vec<&StoredObject> = missing.map(|(_, object)| object).collect();
            if left.replace(missing.len()).is_none() {
                let there = (needed.len() - missing.len()) as u64;
                self.progress.advance(partition, there, 0);
                report.there += there;
            }
            if missing.is_empty() {
                return Ok(());
            }
            let copies = stream::iter(missing.into_iter().map(|object| self.object(object)));
            let mut copies = copies.buffer_unordered(self.options.parallelism);
            while let Some(bytes) = copies.try_next().await? {
                self.progress.advance(partition, 1, bytes);
                report.copied += 1;
                *left = left.map(|it| it - 1);
                report.bytes_copied += bytes;
            }
        }
        let place = self.to.location();
        Err(CopyError::BeingDeleted { place })
    }

    /// Copies one object, whose content is checked on the way.
    async fn object(&self, object: &StoredObject) -> Result<u64, CopyError> {
        let retry = &self.options.retry;
        let bytes = match fetch_checked(self.from, object.clone(), retry).await {
            Ok(bytes) => bytes,
            Err(FetchError::Other(error)) => return Err(CopyError::Source(error)),
            Err(FetchError::Damage { path, kind }) => {
                let backup = self.backup;
                let deleted = is_deleted(self.from.as_ref(), backup, retry).await;
                return Err(match deleted.map_err(CopyError::source)? {
                    true => CopyError::Source(BackupError::Deleted { backup }),
                    false => CopyError::Damaged { backup, path, kind },
                });
            }
        };
        let path = object.name().path();
        retry
            .run(|| self.to.put(&path, bytes.clone()))
            .await
            .map_err(CopyError::target)?;
        Ok(bytes.len() as u64)
    }

    async fn publish(&self, part: &Part) -> Result<(), CopyError> {
        let object = BackupObject::Manifest(part.manifest.identity.partition);
        match self.put_once(object, &part.bytes).await? {
            PutOutcome::Created => Ok(()),
            // Another copy was faster, or the answer to an earlier attempt was lost.
            PutOutcome::AlreadyExists => match self.has(&part.manifest).await? {
                true => Ok(()),
                false => Err(self.taken()),
            },
        }
    }

    /// Copies the cluster's manifest, which makes the backup complete. It refers to the partitions'
    /// manifests by their bytes: if a repair has changed these since an earlier copy, the other
    /// store needs a manifest of its own.
    async fn complete(&self, parts: &[Part]) -> Result<(), CopyError> {
        let (backup, retry) = (self.backup, &self.options.retry);
        let there = ClusterManifest::read(self.to.as_ref(), backup, retry).await;
        if there.map_err(CopyError::Target)?.is_some() {
            return Ok(());
        }
        let mut are_equal = true;
        for part in parts {
            let partition = part.manifest.identity.partition;
            let there = PartitionManifest::read(self.to.as_ref(), backup, partition, retry).await;
            let there = there.map_err(CopyError::Target)?;
            are_equal &= there.is_some_and(|(_, bytes)| bytes == part.bytes);
        }
        let cluster = ClusterManifest::read(self.from.as_ref(), backup, retry).await;
        if let Some((_, bytes)) = cluster.map_err(CopyError::Source)?.filter(|_| are_equal) {
            self.put_once(BackupObject::Cluster, &bytes).await?;
        }
        let completed = complete_backup(self.to.as_ref(), backup, retry).await;
        match completed.map_err(CopyError::Target)? {
            Some(_) => Ok(()),
            None => Err(CopyError::Target(BackupError::NotFound { backup })),
        }
    }

    async fn put_once(&self, object: BackupObject, bytes: &Bytes) -> Result<PutOutcome, CopyError> {
        let (to, retry) = (self.to.as_ref(), &self.options.retry);
        let path = object.path(self.backup);
        match retry.run(|| to.put_if_absent(&path, bytes.clone())).await {
            // The caller has seen that it is not there.
            Err(error) if error.kind() == BlobErrorKind::NotSupported => {
                let put = retry.run(|| to.put(&path, bytes.clone())).await;
                put.map(|()| PutOutcome::Created).map_err(CopyError::target)
            }
            put => put.map_err(CopyError::target),
        }
    }
}

/// Copies the layouts that another store lacks.
async fn copy_layouts(
    from: &dyn skep_blob::BlobStore,
    to: &dyn skep_blob::BlobStore,
    retry: &RetryPolicy,
) -> Result<(), CopyError> {
    let present = layouts::list(to, layouts::DIRECTORY, retry)
        .await
        .map_err(CopyError::Target)?;
    for path in layouts::list(from, layouts::DIRECTORY, retry)
        .await
        .map_err(CopyError::Source)?
    {
        if present.binary_search(&path).is_err()
            && let Some(stored) = layouts::read(from, &path, retry)
                .await
                .map_err(CopyError::Source)?
        {
            let written = retry
                .run(|| {
                    to.put(
                        &path,
                        crate::format::document::encode(layouts::FORMAT, &stored),
                    )
                })
                .await;
            written.map_err(|error| CopyError::Target(error.into()))?;
        }
    }
    Ok(())
}
