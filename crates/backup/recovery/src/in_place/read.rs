//! How much a broker has read of the backup store for a restore in place.

use std::sync::atomic::{AtomicU64, Ordering};

use skep_backup::{PartitionId, Progress};

/// How much was read.
#[derive(Debug, Default)]
pub struct Read {
    /// Bytes read so far.
    pub done: AtomicU64,
    /// Bytes that were found so far.
    pub total: AtomicU64,
}

impl Progress for Read {
    fn begin(&self, _: PartitionId, _: u64, bytes: u64) {
        self.total.fetch_add(bytes, Ordering::Relaxed);
    }

    fn advance(&self, _: PartitionId, _: u64, bytes: u64) {
        self.done.fetch_add(bytes, Ordering::Relaxed);
    }
}
