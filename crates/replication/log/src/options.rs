//! Options of the store, with the reason for each default.

use std::hash::{BuildHasher, RandomState};
use std::path::PathBuf;
use std::time::Duration;

use crate::frame;

/// What drives the writer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Drive {
    /// Two threads of the store: one writes, the other prepares and removes segments.
    Threads,
    /// The caller, with [`crate::LogStore::drive`]: for deterministic tests and the simulator.
    Caller,
}

#[derive(Debug, Clone)]
pub struct LogOptions {
    /// Size of a segment. The start searches the end of the last one, so it should not be too
    /// large. An entry that does not fit gets a segment of a multiple of this size.
    pub segment_bytes: u64,
    /// A batch is closed at this size, which limits the duration of a sync.
    pub batch_bytes_max: usize,
    /// Size of the cache for recent entries, per group. Consensus reads entries that it has just
    /// appended.
    pub cache_bytes: usize,
    /// Live frames of the oldest segment are moved if they have at most this many bytes.
    pub move_bytes_max: u64,
    /// Number of full segments that may remain before live frames are moved out of the oldest one.
    pub segments_kept: usize,
    /// While the log has at most this many segments, batches do not share a sector. A longer log is
    /// packed, because retention counts the bytes of entries, and padding can be many times more.
    pub padded_segments_max: usize,
    /// Pause before writing to a full disk is tried again.
    pub full_retry: Duration,
    /// File that records how far the log is synced; by default in the log's directory. In another
    /// directory, it also reveals that the whole log directory is missing or an older copy.
    pub marks: Option<PathBuf>,
    /// Part of the checksums, see the format page. Set only to get reproducible files.
    pub salt: u64,
    pub drive: Drive,
    #[cfg(feature = "testkit")]
    pub bugs: crate::testkit::Bugs,
}

impl Default for LogOptions {
    fn default() -> Self {
        Self {
            segment_bytes: 32 << 20,
            batch_bytes_max: 2 << 20,
            cache_bytes: 1 << 20,
            move_bytes_max: 1 << 20,
            segments_kept: 2,
            padded_segments_max: 4,
            full_retry: Duration::from_millis(250),
            marks: None,
            salt: RandomState::new().hash_one("skep-log"),
            drive: Drive::Threads,
            #[cfg(feature = "testkit")]
            bugs: crate::testkit::Bugs::default(),
        }
    }
}

impl LogOptions {
    /// The largest entry that fits into a segment of the configured size.
    pub fn entry_bytes_max(&self) -> usize {
        let room = self.segment_bytes - frame::DATA_START;
        (room as usize).saturating_sub(frame::BATCH_HEADER + frame::FRAME_HEADER)
    }

    pub(crate) fn check(&self) -> Result<(), String> {
        let min = frame::DATA_START + 2 * frame::ALIGN;
        if self.segment_bytes < min || self.segment_bytes > 1 << 31 {
            return Err(format!(
                "segment size is {}, expected {min} to {} bytes",
                self.segment_bytes,
                1u64 << 31
            ));
        }
        if !self.segment_bytes.is_multiple_of(frame::ALIGN) {
            return Err(format!(
                "segment size {} is not a multiple of 512",
                self.segment_bytes
            ));
        }
        Ok(())
    }
}
