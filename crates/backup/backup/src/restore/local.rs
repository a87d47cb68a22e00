//! Chunks that a restore takes from this node instead of the store.
//!
//! **Invariant**: local bytes are used only if they have the hash in the manifest. So local data may
//! be of any age or origin, damaged or unreadable: that only costs a download.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use skep_blob::BlobRef;
use skep_system::durable::link_or_copy;

use crate::background;
use crate::cancel::Cancel;
use crate::chunk::{ChunkBuilder, EncodedChunk, PairRun, StoredChunk, decode_pairs};
use crate::content::{Content, Visit};
use crate::format::manifest::StoredIndex;
use crate::inventory::fetch::{FetchError, fetch_chunk, fetch_patch};
use crate::inventory::segments::identity;
use crate::limits::{INDEX_PIECE_BYTES, PAIR_BYTES_MAX};
use crate::retry::RetryPolicy;

/// What this node already has of the partition that is restored.
#[derive(Clone, Default)]
pub struct LocalChunks {
    /// An earlier or later state.
    pub state: Option<Arc<dyn Content>>,
    /// The directory of an index.
    pub index: Option<PathBuf>,
}

impl std::fmt::Debug for LocalChunks {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LocalChunks")
            .field("state", &self.state.is_some())
            .field("index", &self.index)
            .finish()
    }
}

impl LocalChunks {
    /// Reads a chunk of the state; `next` is the first key of the following one.
    pub(super) async fn state_chunk(
        &self,
        store: &BlobRef,
        chunk: &StoredChunk,
        next: Option<Vec<u8>>,
        retry: &RetryPolicy,
    ) -> Result<PairRun, FetchError> {
        let read = self.state.clone().map(|state| {
            let (chunk, next) = (chunk.clone(), next.clone());
            move || read_range(&*state, &chunk, next.as_deref())
        });
        read_or_fetch(read, store, chunk, next, retry).await
    }

    /// Links the files of an index that this node has into a directory, and returns the others. Blocks.
    pub(super) fn link_index(
        &self,
        index: &StoredIndex,
        directory: &Path,
        cancel: &Cancel,
    ) -> StoredIndex {
        let local = self
            .index
            .iter()
            .flat_map(std::fs::read_dir)
            .flatten()
            .flatten();
        let local = local.filter_map(|file| {
            Some((identity(file.file_name().to_str()?).to_owned(), file.path()))
        });
        let local: BTreeMap<String, PathBuf> = local.collect();
        index.select(|file, pieces| {
            let count = file.bytes.div_ceil(INDEX_PIECE_BYTES) as usize;
            let is_equal = |path: &&PathBuf| {
                let has = |(number, piece): (u64, &StoredChunk)| {
                    !cancel.is_cancelled()
                        && read_piece(path, number * INDEX_PIECE_BYTES, &piece.info.first_key)
                            .is_some_and(|it| it.info == piece.info)
                };
                pieces.len() == count
                    && path.metadata().is_ok_and(|it| it.len() == file.bytes)
                    && (0..).zip(pieces).all(has)
            };
            let paths = local
                .get(identity(&file.name))
                .filter(is_equal)
                .zip(file.path_in(directory).ok());
            paths.is_none_or(|(from, to)| link_or_copy(from, &to).is_err())
        })
    }
}

async fn read_or_fetch(
    read: Option<impl FnOnce() -> Option<EncodedChunk> + Send + 'static>,
    store: &BlobRef,
    chunk: &StoredChunk,
    next: Option<Vec<u8>>,
    retry: &RetryPolicy,
) -> Result<PairRun, FetchError> {
    if let Some(read) = read
        && let Ok(Some(local)) = background::run(read).await
    {
        if local.info == chunk.info {
            if let Ok(Ok(pairs)) = background::run(|| decode_pairs(local.encoding)).await {
                return Ok(pairs);
            }
        } else if let Some(patch) = &chunk.patch
            && patch.base.hash == local.info.hash
        {
            return fetch_patch(store, chunk, patch.clone(), local.encoding, next, retry).await;
        }
    }
    fetch_chunk(store, chunk, next, retry).await
}

/// Encodes the local pairs in a chunk's range of keys, as far as they can be the chunk or its base.
fn read_range(
    state: &dyn Content,
    chunk: &StoredChunk,
    next: Option<&[u8]>,
) -> Option<EncodedChunk> {
    let longest = chunk
        .info
        .raw_bytes
        .max(chunk.base().map_or(0, |base| base.raw_bytes));
    let mut builder = ChunkBuilder::default();
    let scanned = state.scan(&chunk.info.first_key, &mut |key, value| {
        let bytes = builder.encoded_bytes();
        let is_full = bytes as u64 >= longest || bytes + key.len() + value.len() > PAIR_BYTES_MAX;
        if is_full || next.is_some_and(|next| key >= next) {
            return Visit::Stop;
        }
        builder.push(key, value);
        Visit::Continue
    });
    scanned.ok().and_then(|()| builder.finish())
}

fn read_piece(path: &Path, offset: u64, key: &[u8]) -> Option<EncodedChunk> {
    skep_governor::give_way();
    let file = File::open(path).ok()?;
    let left = file.metadata().ok()?.len().checked_sub(offset)?;
    let mut value = vec![0; left.min(INDEX_PIECE_BYTES) as usize];
    file.read_exact_at(&mut value, offset).ok()?;
    let mut builder = ChunkBuilder::default();
    if key.len() + value.len() <= PAIR_BYTES_MAX {
        builder.push(key, &value);
    }
    builder.finish()
}
