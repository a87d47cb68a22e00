//! The files of a partition's index, which a backup may have beside the state.
//!
//! They never change, so each is cut into pieces of the same length, and each piece is a chunk with
//! one pair. Its key begins with the file's id. So a piece that the last backup has is neither read
//! nor sent again, and everything that keeps chunks safe holds for these, too.
//!
//! **Invariant**: the state's backup never depends on them. If they cannot be read or stored, the
//! manifest goes without them.

use std::fs::File;
use std::io::{self, Seek as _, SeekFrom};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use skep_blob::BlobRef;
use skep_governor::read_in_pieces;

use crate::background;
use crate::cancel::Cancel;
use crate::chunk::{ChunkBuilder, ChunkInfo, EncodedChunk, StoredChunk};
use crate::content::ContentError;
use crate::error::BackupError;
use crate::inventory::fetch::{FetchError, fetch_chunk};
use crate::limits::INDEX_PIECE_BYTES;
use crate::restore::partition::{RestoreOptions, SinkError};
use crate::restore_error::RestoreError;
use crate::upload::partition::UploadOptions;
use crate::upload::store_chunk::{ChunkStore, Kept};

/// Length of a file's id, with which the keys of its pieces begin.
const ID_BYTES: usize = 32;

/// A file that never changes.
#[derive(Clone, Debug)]
pub struct IndexFile {
    name: String,
    path: PathBuf,
    bytes: u64,
    id: [u8; ID_BYTES],
}

impl IndexFile {
    /// The file at this path. No other file may have the same `summary`.
    pub fn new(path: PathBuf, bytes: u64, summary: &[u8]) -> Self {
        let name = path.file_name().unwrap_or_default();
        Self {
            name: name.to_string_lossy().into_owned(),
            bytes,
            id: *blake3::hash(summary).as_bytes(),
            path,
        }
    }

    fn keys(&self) -> impl Iterator<Item = Vec<u8>> {
        let pieces = 0..self.bytes.div_ceil(INDEX_PIECE_BYTES) as u32;
        pieces.map(|piece| [&self.id[..], &piece.to_be_bytes()].concat())
    }

    fn read(&self, piece: u32) -> io::Result<Vec<u8>> {
        let begin = u64::from(piece) * INDEX_PIECE_BYTES;
        let length = self.bytes.saturating_sub(begin).min(INDEX_PIECE_BYTES);
        let mut file = File::open(&self.path)?;
        file.seek(SeekFrom::Start(begin))?;
        let bytes = read_in_pieces(file, length as usize)?;
        match bytes.len() as u64 == length {
            true => Ok(bytes),
            false => Err(io::ErrorKind::UnexpectedEof.into()),
        }
    }
}

/// All files of an index at the checkpoint.
#[derive(Clone, Debug, Default)]
pub struct IndexFiles {
    files: Vec<IndexFile>,
    hurry: Cancel,
}

impl IndexFiles {
    /// These files. If the backup has to end soon, `hurry` lets it go without those that are not
    /// stored yet.
    pub const fn new(files: Vec<IndexFile>, hurry: Cancel) -> Self {
        Self { files, hurry }
    }

    /// Reads the piece with this key.
    pub(crate) fn chunk(&self, key: &[u8]) -> Result<EncodedChunk, ContentError> {
        let gone = || ContentError {
            detail: "the index has no such file".to_owned(),
        };
        let (id, piece) = key.split_at_checked(ID_BYTES).ok_or_else(gone)?;
        let piece = u32::from_be_bytes(piece.try_into().map_err(|_| gone())?);
        let file = self.files.iter().find(|file| file.id == id);
        let file = file.ok_or_else(gone)?;
        let value = file.read(piece).map_err(|error| ContentError {
            detail: format!("{}: {error}", file.path.display()),
        })?;
        let mut chunk = ChunkBuilder::default();
        chunk.push(key, &value);
        chunk.finish().ok_or_else(gone)
    }

    /// Reads a piece again whose content is known.
    pub(crate) fn same_chunk(&self, info: &ChunkInfo) -> Result<bytes::Bytes, ContentError> {
        let chunk = self.chunk(&info.first_key)?;
        match chunk.info == *info {
            true => Ok(chunk.encoding),
            false => Err(ContentError {
                detail: "a file of the index has changed".to_owned(),
            }),
        }
    }

    /// Stores all pieces that are not stored yet, and ensures that the store has them all. Also
    /// returns how many of them it had lost.
    pub(crate) async fn store(
        &self,
        chunks: &ChunkStore,
        options: &UploadOptions,
        time_limit: Duration,
    ) -> Result<(Vec<Kept>, u64), String> {
        let keys: Vec<Vec<u8>> = self.files.iter().flat_map(IndexFile::keys).collect();
        let parallelism = options.parallelism;
        let stored = async {
            let pieces = stream::iter(keys).map(|key| chunks.clone().store_piece(key));
            let pieces = pieces.buffered(parallelism).try_collect().await?;
            let made_sure = chunks.make_sure(pieces, &options.listings, parallelism);
            made_sure.await
        };
        tokio::select! {
            biased;
            () = self.hurry.cancelled() => Err("a newer backup has begun".to_owned()),
            stored = tokio::time::timeout(time_limit, stored) => match stored {
                Ok(stored) => stored.map_err(|error: BackupError| error.to_string()),
                Err(_) => Err(format!("it could not be stored within {time_limit:?}")),
            },
        }
    }

    /// What the manifest says about these files, whose pieces are stored like this.
    pub(crate) fn stored(&self, chunks: Vec<StoredChunk>) -> StoredIndex {
        let files = self.files.iter().map(|file| StoredFile {
            name: file.name.clone(),
            bytes: file.bytes,
        });
        StoredIndex {
            files: files.collect(),
            chunks,
        }
    }
}

/// The index in a partition's manifest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredIndex {
    /// Its files.
    pub files: Vec<StoredFile>,
    /// The pieces of all files, in order.
    pub chunks: Vec<StoredChunk>,
}

/// A file in a manifest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFile {
    /// Its name, without a directory.
    pub name: String,
    /// Its length.
    pub bytes: u64,
}

impl StoredFile {
    /// A manifest comes from outside: its names must not lead out of a directory.
    fn path_in(&self, directory: &Path) -> Result<PathBuf, SinkError> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
        match !self.name.is_empty() && self.name.bytes().all(is_plain) {
            true => Ok(directory.join(&self.name)),
            false => Err(SinkError {
                detail: format!("the manifest names a file '{}'", self.name.escape_debug()),
            }),
        }
    }
}

/// Writes the files of an index into a new directory. After an error the directory is incomplete.
pub async fn restore_index(
    store: &BlobRef,
    partition: crate::PartitionId,
    index: &StoredIndex,
    directory: &Path,
    options: &RestoreOptions,
) -> Result<(), RestoreError> {
    let restored = async {
        let failed = |detail: String| RestoreError::Sink { partition, detail };
        let created = std::fs::create_dir_all(directory);
        created.map_err(|error| failed(error.to_string()))?;
        let fetched = stream::iter(&index.chunks).map(|chunk| async move {
            let share = Arc::clone(&options.chunks).acquire_owned().await;
            let pairs = fetch_chunk(store, chunk, None, &options.retry).await;
            (pairs, share)
        });
        let mut fetched = std::pin::pin!(fetched.buffered(options.parallelism));
        for file in &index.files {
            let path = file.path_in(directory);
            let path = path.map_err(|error| failed(error.detail))?;
            let created = File::create_new(&path);
            let out = Arc::new(created.map_err(|error| failed(error.to_string()))?);
            let mut written = 0;
            while written < file.bytes {
                let Some((pairs, _share)) = fetched.next().await else {
                    return Err(failed("the manifest lacks a part of a file".to_owned()));
                };
                let pairs = pairs.map_err(|error| match error {
                    FetchError::Other(error) => error.into(),
                    FetchError::Damage { path, kind } => RestoreError::ChunkDamaged {
                        partition,
                        path,
                        kind,
                    },
                })?;
                let (to, at) = (Arc::clone(&out), written);
                let write = move || {
                    let mut end = at;
                    for (_, value) in pairs.iter() {
                        to.write_all_at(value, end)?;
                        end += value.len() as u64;
                    }
                    Ok::<_, io::Error>(end)
                };
                let wrote = background::run(write).await;
                let wrote = wrote.map_err(|error| failed(error.to_string()))?;
                written = wrote.map_err(|error| failed(error.to_string()))?;
            }
        }
        Ok(())
    };
    tokio::select! {
        biased;
        () = options.cancel.cancelled() => Err(RestoreError::Cancelled),
        restored = restored => restored,
    }
}
