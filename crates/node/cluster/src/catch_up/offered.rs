//! What a broker offers to another one: a frozen state, with the chunks that it has read already, or
//! an index.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use skep_backup::ChunkHash;
use skep_backup_service::content::SnapshotContent;
use skep_index::given::remove;

use crate::catch_up::wire::IndexFile;

/// Size of the chunks kept for later requests: those of the current list, and of the one requested
/// in advance.
const READY_BYTES_MAX: usize = 24 << 20;

/// An index that is kept for another replica.
pub struct OfferedIndex {
    /// Where it is; removed with this.
    pub directory: PathBuf,
    /// Its files.
    pub files: Vec<IndexFile>,
    /// Number of requests for it.
    pub asked: AtomicU64,
}

impl Drop for OfferedIndex {
    fn drop(&mut self) {
        // What is left is removed at the next start.
        let _ = remove(&self.directory);
    }
}

/// A frozen state for another broker.
pub struct OfferedSnapshot {
    /// The state.
    pub content: Arc<SnapshotContent>,
    ready: Mutex<Ready>,
}

impl OfferedSnapshot {
    /// Without any chunks that were read.
    pub fn new(content: SnapshotContent) -> OfferedSnapshot {
        OfferedSnapshot {
            content: Arc::new(content),
            ready: Mutex::default(),
        }
    }

    fn ready(&self) -> MutexGuard<'_, Ready> {
        self.ready.lock()
    }

    /// Keeps a chunk for a later request.
    pub fn keep(&self, hash: ChunkHash, encoding: Bytes) {
        self.ready().add(hash, encoding);
    }

    /// Takes a chunk that was kept.
    pub fn take(&self, hash: ChunkHash) -> Option<Bytes> {
        self.ready().take(hash)
    }
}

/// Chunks that were read for a list, so that they need not be read again.
#[derive(Default)]
struct Ready {
    bytes: usize,
    chunks: VecDeque<(ChunkHash, Bytes)>,
}

impl Ready {
    fn add(&mut self, hash: ChunkHash, encoding: Bytes) {
        self.bytes += encoding.len();
        self.chunks.push_back((hash, encoding));
        while self.bytes > READY_BYTES_MAX
            && let Some((_, oldest)) = self.chunks.pop_front()
        {
            self.bytes -= oldest.len();
        }
    }

    fn take(&mut self, hash: ChunkHash) -> Option<Bytes> {
        let at = self.chunks.iter().position(|(ready, _)| *ready == hash)?;
        let (_, encoding) = self.chunks.remove(at)?;
        self.bytes -= encoding.len();
        Some(encoding)
    }
}
