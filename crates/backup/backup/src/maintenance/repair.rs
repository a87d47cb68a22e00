//! Repairs a damaged backup from other copies of its content in the store.
//!
//! A chunk is named by its content, and the store may contain the same content in several forms:
//! under another generation of its name, or as a patch with its base that belongs to another
//! backup. Every candidate is checked by its hash; then the partition's manifest is written again
//! with references to it. Content that the store has in no form may still exist in the cluster: a
//! backup taken after a verification uploads it again, and a repair finds it there.
//!
//! # Why this is safe
//! - A repair holds the collector's lease until the manifest is written, so that nothing is deleted
//!   meanwhile ([`crate::maintenance::collect`]), and it refers to no condemned name, because an earlier
//!   deletion of it may still be in transit.
//! - The cluster manifest depends only on the partition manifests. It is removed before these
//!   change and written again afterwards; without it the backup is still complete, because readers
//!   compute it.
//! - The correct parts of a manifest do not change: content, hashes and root hash stay the same,
//!   only the objects differ.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::{BlobErrorKind, BlobRef, BlobStore};

use crate::background;
use crate::chunk::{ChunkHash, Patch, Stored, StoredChunk, StoredHeader, decode_pairs, decompress};
use crate::error::BackupError;
use crate::format::layout::{BackupObject, CHUNKS, ChunkName, MARKS};
use crate::format::manifest::{ClusterManifest, PartitionManifest};
use crate::format::marker::is_deleted;
use crate::ids::{BackupId, PartitionId};
use crate::inventory::complete::complete_backup;
use crate::inventory::lease::Lease;
use crate::inventory::listing::list_names;
use crate::inventory::status::{all_backups, backup_objects, gather, read_backup};
use crate::limits::{MANIFEST_READS, MARKS_LISTED_MAX, RAW_BYTES_MAX};
use crate::maintenance::verify::Damage;
use crate::retry::RetryPolicy;
use crate::upload::store_chunk::{ChunkStore, Known};

/// How often the cluster manifest is written again if another process has written the old one
/// meanwhile.
const ATTEMPTS_MAX: u32 = 5;

/// The results of a repair.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RepairReport {
    /// Chunks that can be read again.
    pub mended: Vec<Mended>,
    /// The remaining damage: the store has no other copy of the content.
    pub left: Vec<Damage>,
}

/// A repaired chunk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mended {
    /// The partition.
    pub partition: PartitionId,
    /// Index of the chunk in its manifest, from 0.
    pub chunk: usize,
    /// The object that the backup refers to now.
    pub path: String,
}

/// Repairs the damage found by a verification, as far as the store has other copies of the content.
/// `holder` names this repair, like a run of the collector.
pub async fn repair_backup(
    store: &BlobRef,
    backup: BackupId,
    damages: &[Damage],
    holder: &str,
    retry: &RetryPolicy,
) -> Result<RepairReport, BackupError> {
    if damages.is_empty() {
        return Ok(RepairReport::default());
    }
    let lease = Lease::acquire(store.as_ref(), holder, retry).await?;
    let repaired = repair_alone(store, backup, damages, &lease, retry).await;
    // After an error the lease expires by itself if it cannot be released.
    let released = lease.release(store.as_ref(), retry).await;
    let report = repaired?;
    released.map(|()| report)
}

async fn keep(
    store: &dyn BlobStore,
    lease: &Lease,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    match lease.keep(store, retry).await? {
        true => Ok(()),
        false => Err(BackupError::CollectorBusy {
            holder: "unknown".to_owned(),
        }),
    }
}

async fn repair_alone(
    store: &BlobRef,
    backup: BackupId,
    damages: &[Damage],
    lease: &Lease,
    retry: &RetryPolicy,
) -> Result<RepairReport, BackupError> {
    let mut report = RepairReport::default();
    let marks = list_names(store.as_ref(), MARKS, MARKS_LISTED_MAX, retry).await?;
    let (_, manifests) = read_backup(store.as_ref(), backup, retry).await?;
    let mut rewritten = Vec::new();
    for mut manifest in manifests {
        let partition = manifest.identity.partition;
        let mut damaged: BTreeMap<usize, Vec<Damage>> = BTreeMap::new();
        for damage in damages.iter().filter(|one| one.partition == partition) {
            let of_chunk = damaged.entry(damage.chunk).or_default();
            of_chunk.push(damage.clone());
        }
        if damaged.is_empty() {
            continue;
        }
        let chunks = manifest.all_chunks().enumerate();
        let chunks = chunks.filter(|(number, _)| damaged.contains_key(number));
        let chunks = chunks.map(|(_, chunk)| chunk);
        let condemned = marks.keys().copied().collect();
        let mut sources = Sources::find(store, partition, chunks, condemned, retry).await?;
        let mended_before = report.mended.len();
        for (number, of_chunk) in damaged {
            keep(store.as_ref(), lease, retry).await?;
            let damaged = manifest.chunk_mut(number);
            let mended = match &damaged {
                Some(chunk) => sources.mend(chunk).await?,
                None => None,
            };
            if let (Some(damaged), Some(chunk)) = (damaged, mended) {
                report.mended.push(Mended {
                    partition,
                    chunk: number,
                    path: chunk.object().name().path(),
                });
                *damaged = chunk;
            } else {
                report.left.extend(of_chunk);
            }
        }
        if report.mended.len() > mended_before {
            rewritten.push(manifest);
        }
    }
    if !rewritten.is_empty() {
        keep(store.as_ref(), lease, retry).await?;
        rewrite(store.as_ref(), backup, &rewritten, retry).await?;
    }
    Ok(report)
}

/// Writes the cluster manifest again if it is damaged and all partition manifests are valid.
/// Returns whether it did.
pub async fn repair_cluster_manifest(
    store: &dyn BlobStore,
    backup: BackupId,
    retry: &RetryPolicy,
) -> Result<bool, BackupError> {
    match ClusterManifest::read(store, backup, retry).await {
        Err(BackupError::Damaged { .. }) => {}
        read => return read.map(|_| false),
    }
    let objects = backup_objects(store, backup, retry).await?;
    if gather(store, backup, &objects, retry).await?.is_none() {
        return Ok(false);
    }
    rewrite(store, backup, &[], retry).await?;
    Ok(true)
}

/// Replaces these partition manifests and the cluster manifest.
async fn rewrite(
    store: &dyn BlobStore,
    backup: BackupId,
    manifests: &[PartitionManifest],
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    if is_deleted(store, backup, retry).await? {
        return Err(BackupError::Deleted { backup });
    }
    let cluster = [BackupObject::Cluster.path(backup)];
    retry.run(|| store.delete(&cluster)).await?;
    for manifest in manifests {
        let path = BackupObject::Manifest(manifest.identity.partition).path(backup);
        let bytes = manifest.encode();
        retry.run(|| store.put(&path, bytes.clone())).await?;
    }
    let mut attempt = 1;
    loop {
        complete_backup(store, backup, retry).await?;
        match read_backup(store, backup, retry).await {
            // A restore that began earlier has written a cluster manifest based on the old
            // partition manifests.
            Err(BackupError::Damaged { .. }) if attempt < ATTEMPTS_MAX => attempt += 1,
            read => return read.map(|_| ()),
        }
        retry.run(|| store.delete(&cluster)).await?;
    }
}

/// A valid object.
struct Found {
    name: ChunkName,
    header: StoredHeader,
    raw: Bytes,
}

/// Where the content of a partition's chunks may be found.
struct Sources<'a> {
    store: &'a BlobRef,
    retry: &'a RetryPolicy,
    /// The patches of all backups that begin at the keys of these chunks, by the content that they
    /// result in.
    patches: HashMap<ChunkHash, Vec<StoredChunk>>,
    /// Objects with the content of any version of these chunks, with their lengths.
    objects: HashMap<ChunkHash, BTreeMap<ChunkName, u64>>,
    /// Names that must not be referred to.
    condemned: HashSet<ChunkName>,
}

impl<'a> Sources<'a> {
    async fn find(
        store: &'a BlobRef,
        partition: PartitionId,
        chunks: impl Iterator<Item = &StoredChunk>,
        condemned: HashSet<ChunkName>,
        retry: &'a RetryPolicy,
    ) -> Result<Self, BackupError> {
        // A patch and its base begin at the same key, so no other objects can be useful.
        let begins: HashSet<&[u8]> = chunks
            .map(|chunk| chunk.info.first_key.as_slice())
            .collect();
        let versions = versions(store.as_ref(), partition, &begins, retry).await?;
        let hashes = versions.iter().flat_map(|version| {
            let objects = version.objects().map(|object| object.hash);
            objects.chain([version.info.hash])
        });
        let hashes = hashes.collect();
        let objects = retry.run(|| objects(store.as_ref(), &hashes)).await?;
        let mut patches: HashMap<_, Vec<_>> = HashMap::new();
        for version in versions.into_iter().filter(|one| one.patch.is_some()) {
            let results = patches.entry(version.info.hash).or_default();
            results.push(version);
        }
        Ok(Self {
            store,
            retry,
            patches,
            objects,
            condemned,
        })
    }

    /// Finds another way to read the chunk.
    async fn mend(&mut self, damaged: &StoredChunk) -> Result<Option<StoredChunk>, BackupError> {
        let (chunk, of_index) = (&damaged.info, damaged.stored.of_index);
        let encoding = match self.whole(chunk.hash).await? {
            Some(found) if !self.condemned.contains(&found.name) => {
                return Ok(Some(StoredChunk {
                    info: chunk.clone(),
                    stored: Stored::new(found.name, found.header),
                    patch: None,
                }));
            }
            Some(found) => Some(found.raw),
            None => self.patched(chunk.hash).await?,
        };
        let Some(encoding) = encoding else {
            return Ok(None);
        };
        // Of the condemned names only those are asked for that come before the first usable one.
        let hash = chunk.hash;
        let names = (0..).map(|generation| ChunkName {
            hash,
            generation,
            of_index,
        });
        let condemned = names.take_while(|name| self.condemned.contains(name));
        let known = Known::condemned(condemned.collect());
        let chunks = ChunkStore::without_content(Arc::clone(self.store), known, *self.retry);
        let stored = chunks.store_whole(chunk.clone(), encoding, of_index);
        let stored = stored.await?;
        Ok(Some(stored))
    }

    /// An undamaged whole object with this content, of any generation; preferably one that is not
    /// condemned. Damaged ones are not tried again.
    async fn whole(&mut self, hash: ChunkHash) -> Result<Option<Found>, BackupError> {
        let objects = self.objects.get(&hash).cloned().unwrap_or_default();
        let (condemned, usable): (Vec<_>, Vec<_>) = objects
            .into_iter()
            .partition(|(name, _)| self.condemned.contains(name));
        for (name, length) in usable.into_iter().chain(condemned) {
            if let Some(found) = self.read(name, length).await? {
                return Ok(Some(found));
            }
            self.condemned.insert(name);
            if let Some(objects) = self.objects.get_mut(&hash) {
                objects.remove(&name);
            }
        }
        Ok(None)
    }

    async fn read(&self, name: ChunkName, length: u64) -> Result<Option<Found>, BackupError> {
        let path = name.path();
        let range = 0..length.min(2 * RAW_BYTES_MAX as u64);
        let read = self
            .retry
            .run(|| self.store.get_range(&path, range.clone()));
        let stored = match read.await {
            Ok(stored) => stored,
            Err(e) => match e.kind() {
                BlobErrorKind::NotFound | BlobErrorKind::Archived | BlobErrorKind::Damaged => {
                    return Ok(None);
                }
                BlobErrorKind::Other if name.of_index => return Ok(None),
                _ => return Err(e.into()),
            },
        };
        let check = move || {
            let header = StoredHeader::decode(&stored).ok()?;
            let raw = decompress(&stored, name.hash).ok()?;
            Some(Found { name, header, raw })
        };
        Ok(background::run(check).await?)
    }

    /// The content from a patch of any backup. The base of the patch may in turn be stored whole or
    /// as a patch.
    async fn patched(&mut self, hash: ChunkHash) -> Result<Option<Bytes>, BackupError> {
        for version in self.patches_to(hash) {
            let Some(base) = version.base().map(|base| base.hash) else {
                continue;
            };
            let mut content = self.whole(base).await?.map(|found| found.raw);
            if content.is_none() {
                content = self.patched_once(base).await?;
            }
            if let Some(made) = self.apply(&version, content).await? {
                return Ok(Some(made));
            }
        }
        Ok(None)
    }

    async fn patched_once(&mut self, hash: ChunkHash) -> Result<Option<Bytes>, BackupError> {
        for version in self.patches_to(hash) {
            let Some(base) = version.base().map(|base| base.hash) else {
                continue;
            };
            let content = self.whole(base).await?.map(|found| found.raw);
            if let Some(made) = self.apply(&version, content).await? {
                return Ok(Some(made));
            }
        }
        Ok(None)
    }

    /// The patches that result in this content.
    fn patches_to(&self, hash: ChunkHash) -> Vec<StoredChunk> {
        self.patches.get(&hash).cloned().unwrap_or_default()
    }

    async fn apply(
        &mut self,
        version: &StoredChunk,
        base: Option<Bytes>,
    ) -> Result<Option<Bytes>, BackupError> {
        let Some(base) = base else {
            return Ok(None);
        };
        let Some(patch) = self.whole(version.object().hash).await? else {
            return Ok(None);
        };
        let info = version.info.clone();
        let apply = move || {
            let base = decode_pairs(base).ok()?;
            Patch::decode(&patch.raw).ok()?.apply(&base, &info).ok()
        };
        Ok(background::run(apply).await?)
    }
}

/// The different versions of the chunks that begin at these keys, from all backups of the
/// partition. Unreadable manifests are ignored.
async fn versions(
    store: &dyn BlobStore,
    partition: PartitionId,
    begins: &HashSet<&[u8]>,
    retry: &RetryPolicy,
) -> Result<Vec<StoredChunk>, BackupError> {
    let backups = all_backups(store, retry).await?;
    let complete = BackupObject::Manifest(partition);
    let backups = backups
        .into_iter()
        .filter(|(_, objects)| objects.contains(&complete));
    let reads = stream::iter(backups).map(|(backup, _)| async move {
        match PartitionManifest::read(store, backup, partition, retry).await {
            Err(e) if e.is_of_one_document() => Ok(None),
            read => read,
        }
    });
    let mut reads = reads.buffer_unordered(MANIFEST_READS);
    let mut versions = HashMap::new();
    while let Some(read) = reads.try_next().await? {
        let manifest = read.map(|(manifest, _)| manifest);
        for chunk in manifest.iter().flat_map(PartitionManifest::all_chunks) {
            if begins.contains(chunk.info.first_key.as_slice()) {
                versions.insert((chunk.info.hash, chunk.object().hash), chunk.clone());
            }
        }
    }
    Ok(versions.into_values().collect())
}

/// The objects with these hashes, in every generation.
async fn objects(
    store: &dyn BlobStore,
    hashes: &HashSet<ChunkHash>,
) -> Result<HashMap<ChunkHash, BTreeMap<ChunkName, u64>>, skep_blob::BlobError> {
    let mut objects: HashMap<_, BTreeMap<_, _>> = HashMap::new();
    let mut listing = store.list(CHUNKS);
    while let Some(meta) = listing.next().await {
        let meta = meta?;
        if let Some(name) = ChunkName::parse(&meta.path).filter(|name| hashes.contains(&name.hash))
        {
            let generations = objects.entry(name.hash).or_default();
            generations.insert(name, meta.size);
        }
    }
    Ok(objects)
}
