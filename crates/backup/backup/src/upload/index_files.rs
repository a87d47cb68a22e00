//! The files of a partition's index, which a backup may have beside the state.
//!
//! They never change, so each is cut into pieces of the same length, and each piece is a chunk with
//! one pair. Its key begins with the file's id. So a piece that the last backup has is neither read
//! nor sent again, and everything that keeps chunks safe holds for these, too.
//!
//! **Invariant**: if they cannot be read or stored, the upload fails.

use std::fmt;
use std::fs::File;
use std::io::{self, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use skep_governor::read_in_pieces;

use crate::chunk::{ChunkBuilder, ChunkInfo, EncodedChunk};
use crate::error::BackupError;
use crate::format::manifest::StoredFile;
use crate::limits::INDEX_PIECE_BYTES;

/// Length of a file's id, with which the keys of its pieces begin.
const ID_BYTES: usize = 32;

/// Says what is wrong with a file. It blocks.
pub type FileCheck = Arc<dyn Fn(&Path) -> Result<(), String> + Send + Sync>;

/// A file that never changes.
#[derive(Clone)]
pub struct IndexFile {
    name: String,
    path: PathBuf,
    bytes: u64,
    id: [u8; ID_BYTES],
    check: Option<FileCheck>,
    checked: OnceLock<Result<(), String>>,
}

impl fmt::Debug for IndexFile {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.path.fmt(formatter)
    }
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
            check: None,
            checked: OnceLock::new(),
        }
    }

    /// Has the file checked before a piece is read. The hashes of chunks only protect what was read,
    /// so damage on the disk would otherwise become a sound backup.
    #[must_use]
    pub fn with_check(self, check: FileCheck) -> Self {
        Self {
            check: Some(check),
            ..self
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
    pub(crate) pending: Vec<String>,
}

impl IndexFiles {
    /// These files.
    pub const fn new(files: Vec<IndexFile>) -> Self {
        Self {
            files,
            pending: Vec::new(),
        }
    }

    /// Adds the names of segments that are still being restored. The backup refers to the chunks that
    /// earlier ones have of them.
    #[must_use]
    pub fn with_pending(self, pending: Vec<String>) -> Self {
        Self { pending, ..self }
    }

    /// Reads the piece with this key.
    pub(crate) fn chunk(&self, key: &[u8]) -> Result<EncodedChunk, BackupError> {
        let gone = || BackupError::Index {
            detail: "the index and the backup store lack a part of it".to_owned(),
        };
        let (id, piece) = key.split_at_checked(ID_BYTES).ok_or_else(gone)?;
        let piece = u32::from_be_bytes(piece.try_into().map_err(|_| gone())?);
        let file = self.files.iter().find(|file| file.id == id);
        let file = file.ok_or_else(gone)?;
        if let Some(check) = &file.check {
            let checked = file.checked.get_or_init(|| check(&file.path));
            checked
                .clone()
                .map_err(|detail| BackupError::Index { detail })?;
        }
        let value = file.read(piece).map_err(|error| BackupError::Index {
            detail: format!("{}: {error}", file.path.display()),
        })?;
        let mut chunk = ChunkBuilder::default();
        chunk.push(key, &value);
        chunk.finish().ok_or_else(gone)
    }

    /// Reads a piece again whose content is known.
    pub(crate) fn same_chunk(&self, info: &ChunkInfo) -> Result<bytes::Bytes, BackupError> {
        let chunk = self.chunk(&info.first_key)?;
        match chunk.info == *info {
            true => Ok(chunk.encoding),
            false => Err(BackupError::Index {
                detail: "a file of the index has changed".to_owned(),
            }),
        }
    }

    /// The keys of all pieces, in order.
    pub(crate) fn keys(&self) -> Vec<Vec<u8>> {
        self.files.iter().flat_map(IndexFile::keys).collect()
    }

    /// What the manifest says about these files.
    pub(crate) fn stored(&self) -> Vec<StoredFile> {
        let files = self.files.iter().map(|file| StoredFile {
            name: file.name.clone(),
            bytes: file.bytes,
        });
        files.collect()
    }
}
