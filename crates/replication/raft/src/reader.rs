//! Reads a group's entries independently of consensus, and keeps them in the log until they have
//! been read.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use openraft::EntryPayload;
use skep_protocol::Index;

use crate::log_store::LogStore;

/// Reads the entries of a member's log. Entries that it has not released are not compacted, even
/// after it is dropped. Clones release entries for each other.
#[derive(Clone)]
pub struct LogReader {
    store: LogStore,
    released: Arc<AtomicU64>,
}

impl LogReader {
    /// Creates a reader. The second value is the index before which it has released all entries.
    pub(crate) fn new(store: LogStore) -> (Self, Arc<AtomicU64>) {
        let released = Arc::new(AtomicU64::new(0));
        let reader = Self {
            store,
            released: Arc::clone(&released),
        };
        (reader, released)
    }

    /// Index of the first entry in the log.
    pub fn first(&self) -> std::io::Result<Index> {
        self.store.first_index().map(Index)
    }

    /// Index after the last entry, committed or not.
    pub fn end(&self) -> std::io::Result<Index> {
        self.store.next_index().map(Index)
    }

    /// Reads entries from `from` up to but not including `to`: about `bytes_max` bytes, but at
    /// least one entry if there is any. Entries that consensus wrote for itself have no bytes. Only
    /// committed entries may be read, since others may change.
    pub fn read(
        &self,
        from: Index,
        to: Index,
        bytes_max: usize,
    ) -> std::io::Result<Vec<(Index, Bytes)>> {
        let entries = self.store.read(from.0, to.0, bytes_max)?;
        let content = |payload| match payload {
            EntryPayload::Normal(crate::types::Proposal(bytes)) => bytes,
            EntryPayload::Blank | EntryPayload::Membership(_) => Bytes::new(),
        };
        Ok(entries
            .into_iter()
            .map(|entry| (Index(entry.log_id.index), content(entry.payload)))
            .collect())
    }

    /// Releases the entries before `index`.
    pub fn release(&self, index: Index) {
        self.released.fetch_max(index.0, Ordering::Release);
    }
}
