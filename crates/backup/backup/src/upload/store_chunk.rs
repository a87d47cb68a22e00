//! Stores a chunk, whole or as a patch, unless it is already stored.
//!
//! A patch is made only against a chunk that the base backup's manifest lists as a whole object,
//! and only if all keys that may differ are known: either [`DirtyChunks`] has recorded them, or the
//! two chunks are compared.
//!
//! [`Known`] is what an upload knows about the store. It may be outdated by the end, when all
//! chunks are checked at once ([`crate::upload::presence`]); the argument in
//! [`crate::maintenance::collect`] depends on that check.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use bytes::Bytes;
use skep_blob::{BlobErrorKind, BlobRef, BlobStore, PutOutcome};

use crate::background::{run, transfer};
use crate::chunk::{
    ChunkError, ChunkHash, ChunkInfo, EncodedChunk, PatchRef, STORED_HEADER_BYTES, Stored,
    StoredChunk, StoredHeader, StoredObject, compress, decode_pairs, encode_patch,
};
use crate::content::{Content, ContentError, Visit};
use crate::error::BackupError;
use crate::format::layout::{CHUNKS, ChunkName, MARKS};
use crate::format::manifest::{PartitionIdentity, PartitionManifest};
use crate::ids::BackupId;
use crate::inventory::fetch::fetch_whole;
use crate::inventory::listing::list_names;
use crate::limits::{CHUNK_OBJECTS_MAX, MARKS_LISTED_MAX};
use crate::retry::RetryPolicy;
use crate::upload::activity::Activity;
use crate::upload::base::differences;
use crate::upload::dirty::DirtyChunks;
use crate::upload::index::Derived;
use crate::upload::index_files::IndexFiles;
use crate::upload::keys::KeySet;
use crate::upload::pace::Pace;
use crate::upload::plan::{PlannedChunk, PlannedContent, read_chunk, unnoted};

/// The default compression level of zstd.
pub(crate) const COMPRESSION_LEVEL: i32 = 1;

/// What an upload knows about the store.
#[derive(Debug, Default)]
pub(crate) struct Known {
    condemned: HashSet<ChunkName>,
    /// Chunks of the base backup, as stored.
    chunks: HashMap<ChunkHash, StoredChunk>,
    /// Whole objects that the base backup refers to.
    wholes: HashMap<ChunkHash, StoredObject>,
    listed: HashSet<ChunkName>,
    /// Pieces of the index in the base backup, by their keys.
    pieces: HashMap<Vec<u8>, ChunkInfo>,
}

impl Known {
    /// `base` is a backup that probably has chunks in common with this one. With `list`, chunks of
    /// unfinished uploads are looked up as well.
    pub(crate) async fn read(
        store: &dyn BlobStore,
        identity: &PartitionIdentity,
        base: Option<BackupId>,
        list: bool,
        retry: &RetryPolicy,
    ) -> Result<Self, BackupError> {
        let mut known = Self {
            condemned: names(store, MARKS, MARKS_LISTED_MAX, retry).await?,
            ..Self::default()
        };
        let manifest = match base {
            Some(base) => {
                match PartitionManifest::read(store, base, identity.partition, retry).await {
                    // As if the manifest did not exist: its chunks are looked up by name.
                    Err(e) if e.is_of_one_document() => None,
                    read => read?,
                }
            }
            None => None,
        };
        if let Some((manifest, _)) = &manifest {
            known.take_in(manifest);
        }
        if list || manifest.is_none() {
            known.listed = names(store, CHUNKS, CHUNK_OBJECTS_MAX, retry).await?;
        }
        Ok(known)
    }

    fn take_in(&mut self, manifest: &PartitionManifest) {
        let condemned = &self.condemned;
        let usable = |object: &StoredObject| !condemned.contains(&object.name());
        let sound = manifest
            .all_chunks()
            .filter(|chunk| chunk.objects().all(|object| usable(&object)));
        self.chunks = sound
            .map(|chunk| (chunk.info.hash, chunk.clone()))
            .collect();
        let pieces = self.chunks.values().filter(|chunk| chunk.stored.of_index);
        self.pieces = pieces
            .map(|chunk| (chunk.info.first_key.clone(), chunk.info.clone()))
            .collect();
        let wholes = manifest
            .chunks
            .iter()
            .map(|chunk| chunk.base().cloned().unwrap_or_else(|| chunk.object()));
        self.wholes = wholes
            .filter(usable)
            .map(|whole| (whole.hash, whole))
            .collect();
    }

    /// Knows only the condemned names.
    pub(crate) fn condemned(condemned: HashSet<ChunkName>) -> Self {
        Self {
            condemned,
            ..Self::default()
        }
    }

    /// Knows only condemned names: the present ones and these.
    pub(crate) fn condemned_and(&self, names: impl Iterator<Item = ChunkName>) -> Self {
        Self::condemned(self.condemned.iter().copied().chain(names).collect())
    }

    /// How the chunk is stored, if it can be used that way.
    fn stored(&self, info: &ChunkInfo) -> Option<StoredChunk> {
        let as_it_was = self.chunks.get(&info.hash);
        let as_it_was = as_it_was.map(|chunk| (chunk.stored, chunk.patch.clone()));
        let whole = || {
            self.wholes
                .get(&info.hash)
                .map(|whole| (whole.stored, None))
        };
        let (stored, patch) = as_it_was.or_else(whole)?;
        Some(StoredChunk {
            info: info.clone(),
            stored,
            patch,
        })
    }

    /// The name for the chunk: the first generation that is not condemned.
    fn usable_name(&self, hash: ChunkHash, of_index: bool) -> ChunkName {
        let names = (0..).map(|generation| ChunkName {
            hash,
            generation,
            of_index,
        });
        let mut usable = names.filter(|name| !self.condemned.contains(name));
        usable.next().expect("fewer marks than generations")
    }
}

async fn names(
    store: &dyn BlobStore,
    prefix: &str,
    limit: usize,
    retry: &RetryPolicy,
) -> Result<HashSet<ChunkName>, BackupError> {
    Ok(list_names(store, prefix, limit, retry)
        .await?
        .into_keys()
        .collect())
}

impl Stored {
    pub(crate) fn new(name: ChunkName, header: StoredHeader) -> Self {
        Self {
            generation: name.generation,
            of_index: name.of_index,
            stored_bytes: header.stored_bytes(),
            stored_checksum: header.payload_checksum,
        }
    }
}

/// How a chunk was stored, for statistics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum How {
    Reused,
    Uploaded,
}

/// A stored chunk.
#[derive(Debug)]
pub(crate) struct Kept {
    pub(crate) chunk: StoredChunk,
    pub(crate) how: How,
    /// The base for later patches, for the index.
    pub(crate) derived: Option<Derived>,
}

impl Kept {
    fn new(chunk: StoredChunk, how: How, derived: Option<Derived>) -> Self {
        let derived = match chunk.base() {
            None => Some(Derived::whole(&chunk.info)),
            Some(base) => derived.filter(|derived| derived.base == base.hash),
        };
        Self {
            chunk,
            how,
            derived,
        }
    }
}

/// An object to upload, and its content.
struct Packed {
    hash: ChunkHash,
    raw_bytes: u64,
    patch: Option<PatchRef>,
    bytes: Bytes,
    header: StoredHeader,
}

/// What the uploads of a partition's chunks share.
#[derive(Clone)]
pub(crate) struct ChunkStore {
    pub(crate) store: BlobRef,
    pub(crate) content: Arc<dyn Content>,
    pub(crate) index: Arc<IndexFiles>,
    pub(crate) dirty: Option<Arc<DirtyChunks>>,
    pub(crate) known: Arc<Known>,
    pub(crate) pace: Arc<Pace>,
    pub(crate) retry: RetryPolicy,
    pub(crate) level: i32,
    pub(crate) activity: Activity,
}

/// Empty content, for callers that have the encodings of all chunks.
struct NoContent;

impl Content for NoContent {
    fn scan(&self, _: &[u8], _: &mut dyn FnMut(&[u8], &[u8]) -> Visit) -> Result<(), ContentError> {
        Ok(())
    }
}

impl ChunkStore {
    /// For chunks whose encodings are available, without content to read them from.
    pub(crate) fn without_content(store: BlobRef, known: Known, retry: RetryPolicy) -> Self {
        Self {
            store,
            content: Arc::new(NoContent),
            index: Arc::default(),
            dirty: None,
            known: Arc::new(known),
            pace: Arc::new(Pace::new(None)),
            retry,
            level: COMPRESSION_LEVEL,
            activity: Activity::default(),
        }
    }

    /// Stores the chunk with this encoding whole.
    pub(crate) async fn store_whole(
        self,
        info: ChunkInfo,
        encoding: Bytes,
        of_index: bool,
    ) -> Result<StoredChunk, BackupError> {
        let planned = PlannedChunk {
            info,
            content: PlannedContent::Read(encoding),
            slot: None,
            of_index,
        };
        Ok(self.store(planned).await?.chunk)
    }

    /// Stores a piece of the index. One that the base backup has is not read.
    pub(crate) async fn store_piece(self, key: Vec<u8>) -> Result<Kept, BackupError> {
        let (info, content) = match self.known.pieces.get(&key) {
            Some(info) => (info.clone(), PlannedContent::Unchanged),
            None => {
                let index = Arc::clone(&self.index);
                let read = run(move || index.chunk(&key));
                let chunk = read.await??;
                (chunk.info, PlannedContent::Read(chunk.encoding))
            }
        };
        let planned = PlannedChunk {
            info,
            content,
            slot: None,
            of_index: true,
        };
        self.store(planned).await
    }

    /// Stores the chunk under names that were not condemned.
    pub(crate) async fn store(self, planned: PlannedChunk) -> Result<Kept, BackupError> {
        let kept = self.find_or_put(planned).await?;
        self.activity.advance(kept.chunk.info.raw_bytes);
        Ok(kept)
    }

    async fn find_or_put(&self, planned: PlannedChunk) -> Result<Kept, BackupError> {
        let PlannedChunk {
            info,
            content,
            slot,
            of_index,
        } = planned;
        let notes = self.dirty.as_deref().zip(slot);
        let derived = notes.and_then(|(dirty, slot)| dirty.derived(slot));
        if let Some(chunk) = self.known.stored(&info) {
            return Ok(Kept::new(chunk, How::Reused, derived));
        }
        let name = self.known.usable_name(info.hash, of_index);
        // Pieces are few and large, and an earlier backup than the base may have them: that of this
        // replica before another one has led for a while.
        if (of_index || self.known.listed.contains(&name))
            && let Some(header) = self.sound_header(name, info.raw_bytes).await?
        {
            let stored = Stored::new(name, header);
            let chunk = StoredChunk {
                info,
                stored,
                patch: None,
            };
            return Ok(Kept::new(chunk, How::Reused, derived));
        }
        let encoding = match content {
            PlannedContent::Read(encoding) => encoding,
            PlannedContent::Unchanged => self.read_again(info.clone(), of_index).await?,
        };
        let chunk = EncodedChunk { info, encoding };
        let derived = match derived {
            None => self.compare(notes, &chunk).await,
            noted => noted,
        };
        let base = self.base_of(&chunk.info, derived.as_ref())?;
        let (level, info) = (self.level, chunk.info.clone());
        let packed = run(move || pack(&chunk, base, level)).await?;
        let packed = packed.map_err(|source| chunk_error(name, source))?;
        let patch = packed.patch.clone();
        let (stored, how) = self.put(packed, of_index).await?;
        let chunk = StoredChunk {
            info,
            stored,
            patch,
        };
        Ok(Kept::new(chunk, how, derived))
    }

    /// Compares the chunk with its version in the base backup. `None` if a patch would be useless,
    /// the earlier version is unavailable, or they differ too much; the chunk is then stored whole.
    async fn compare(
        &self,
        notes: Option<(&DirtyChunks, usize)>,
        chunk: &EncodedChunk,
    ) -> Option<Derived> {
        let (dirty, slot) = notes.filter(|(dirty, slot)| dirty.is_worth_comparing(*slot))?;
        let before = &dirty.index().chunks()[slot];
        let stored = self.known.chunks.get(&before.hash)?;
        let base = stored.base().map_or(before.hash, |base| base.hash);
        let whole = self.known.wholes.get(&base)?;
        let whole = fetch_whole(&self.store, whole, &self.retry).await.ok()?;
        let encoding = chunk.encoding.clone();
        let compared = run(move || {
            let now = decode_pairs(encoding).ok()?;
            differences(&whole, &now)
        });
        let keys = Arc::new(compared.await.ok()??);
        Some(Derived { base, keys })
    }

    /// The base for a patch of the chunk, and the keys in which they may differ.
    fn base_of(
        &self,
        info: &ChunkInfo,
        derived: Option<&Derived>,
    ) -> Result<Option<(StoredObject, Arc<KeySet>)>, ContentError> {
        let Some(derived) = derived else {
            return Ok(None);
        };
        // A patch without changes would make a backup that cannot be restored.
        if derived.keys.is_empty() && derived.base != info.hash {
            return Err(unnoted(info));
        }
        let base = self.known.wholes.get(&derived.base);
        Ok(base.map(|base| (base.clone(), Arc::clone(&derived.keys))))
    }

    async fn read_again(&self, info: ChunkInfo, of_index: bool) -> Result<Bytes, BackupError> {
        let (content, index) = (Arc::clone(&self.content), Arc::clone(&self.index));
        let read = move || match of_index {
            true => index.same_chunk(&info),
            false => Ok(read_chunk(content.as_ref(), &info)?),
        };
        run(read).await?
    }

    async fn put(&self, packed: Packed, of_index: bool) -> Result<(Stored, How), BackupError> {
        let name = self.known.usable_name(packed.hash, of_index);
        let path = name.path();
        let bytes = packed.bytes;
        self.pace.pass(bytes.len() as u64).await;
        let (store, retry) = (Arc::clone(&self.store), self.retry);
        let (to, sent) = (path.clone(), bytes.clone());
        let put = async move { retry.run(|| store.put_if_absent(&to, sent.clone())).await };
        match transfer(put).await? {
            Ok(PutOutcome::Created) => {}
            Ok(PutOutcome::AlreadyExists) => {
                if let Some(header) = self.sound_header(name, packed.raw_bytes).await? {
                    return Ok((Stored::new(name, header), How::Reused));
                }
                self.overwrite(&path, &bytes).await?;
            }
            // Any other writer of this name writes the same content.
            Err(e) if e.kind() == BlobErrorKind::NotSupported => {
                self.overwrite(&path, &bytes).await?
            }
            Err(e) => return Err(e.into()),
        }
        Ok((Stored::new(name, packed.header), How::Uploaded))
    }

    async fn overwrite(&self, path: &str, stored: &Bytes) -> Result<(), BackupError> {
        let (store, retry) = (Arc::clone(&self.store), self.retry);
        let (path, stored) = (path.to_owned(), stored.clone());
        let put = async move { retry.run(|| store.put(&path, stored.clone())).await };
        Ok(transfer(put).await??)
    }

    /// The header of an object stored by another process, if the object looks complete. A store
    /// that does not write atomically may contain an incomplete one, which is then overwritten.
    async fn sound_header(
        &self,
        name: ChunkName,
        raw_bytes: u64,
    ) -> Result<Option<StoredHeader>, BackupError> {
        let path = name.path();
        let meta = match self.retry.run(|| self.store.head(&path)).await {
            Err(e) if e.kind() == BlobErrorKind::NotFound => return Ok(None),
            meta => meta?,
        };
        let head = 0..STORED_HEADER_BYTES as u64;
        let read = || self.store.get_range(&path, head.clone());
        let bytes = match self.retry.run(read).await {
            Err(e) if matches!(e.kind(), BlobErrorKind::Archived | BlobErrorKind::Damaged) => {
                return Ok(None);
            }
            read => read?,
        };
        let header = StoredHeader::decode(&bytes).ok();
        Ok(header.filter(|h| h.stored_bytes() == meta.size && u64::from(h.raw_bytes) == raw_bytes))
    }
}

/// Compresses the chunk, or a patch for it if that is worthwhile.
fn pack(
    chunk: &EncodedChunk,
    base: Option<(StoredObject, Arc<KeySet>)>,
    level: i32,
) -> Result<Packed, ChunkError> {
    let patch = match base {
        Some((base, keys)) => {
            encode_patch(base.hash, chunk, keys.iter())?.map(|encoding| (encoding, base))
        }
        None => None,
    };
    let (encoding, patch) = match patch {
        Some((encoding, base)) => {
            let patch = PatchRef {
                hash: ChunkHash::of(&encoding),
                raw_bytes: encoding.len() as u64,
                base,
            };
            (encoding, Some(patch))
        }
        None => (chunk.encoding.clone(), None),
    };
    let (bytes, header) = compress(&encoding, level)?;
    Ok(Packed {
        hash: patch.as_ref().map_or(chunk.info.hash, |patch| patch.hash),
        raw_bytes: encoding.len() as u64,
        patch,
        bytes,
        header,
    })
}

fn chunk_error(name: ChunkName, source: ChunkError) -> BackupError {
    BackupError::Chunk {
        path: name.path(),
        source,
    }
}
