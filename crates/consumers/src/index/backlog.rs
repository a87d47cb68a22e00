//! What an index still has to read of a partition's log.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use skep_exporter::Feed;
use skep_partition::{LocalPosition, next_after};
use skep_protocol::Index;
use skep_raft::LogReader;

/// Bytes of the log that are kept for an index, on a large disk. One that is further behind begins
/// anew with the partition's state, which is then faster.
pub const HELD_BYTES_MAX: u64 = 1 << 30;
/// The same on a small disk.
const HELD_BYTES_MIN: u64 = 8 << 20;
/// The part of the disk that may be held, so that it does not fill up.
const PART_OF_DISK: u64 = 16;
/// The log is released in this many pieces.
const PIECES: usize = 64;
/// The index writes what it has when it holds this many pieces.
const PIECES_BEFORE_FLUSH: usize = 4;

/// Time between two entries whose moments are kept: how exactly one can tell the delay of an index.
const MOMENT_INTERVAL: Duration = Duration::from_millis(20);
/// Moments that are kept. If there are more, every second one goes.
const MOMENTS_MAX: usize = 1_024;

/// How much of the log an index may hold on a disk of this size.
pub fn held_bytes_max(disk_bytes: u64) -> u64 {
    (disk_bytes / PART_OF_DISK).clamp(HELD_BYTES_MIN, HELD_BYTES_MAX)
}

/// Tells an index how far the log is committed, and releases what it would hold too long.
pub struct Backlog {
    /// Wakes the index.
    pub feed: Feed,
    reader: OnceLock<LogReader>,
    pieces: Mutex<Pieces>,
    moments: Mutex<Moments>,
    /// Bytes that were committed since the index has written what it has.
    unwritten: AtomicUsize,
    piece_bytes: usize,
}

/// Where the pieces of the log begin that may be held.
#[derive(Default)]
struct Pieces {
    begins: VecDeque<Index>,
    bytes: usize,
}

impl Pieces {
    /// Notes an entry. Returns the index before which the log is not held any longer, if it moves.
    fn add(&mut self, index: Index, bytes: usize, piece_bytes: usize) -> Option<Index> {
        self.bytes += bytes;
        if self.bytes < piece_bytes {
            return None;
        }
        self.bytes = 0;
        self.begins.push_back(index);
        let is_full = self.begins.len() > PIECES;
        is_full.then(|| self.begins.pop_front()).flatten()
    }
}

/// When some of the last entries were committed.
#[derive(Default)]
struct Moments(VecDeque<(Index, Instant)>);

impl Moments {
    fn add(&mut self, index: Index, now: Instant) {
        let last = self.0.back();
        if last.is_some_and(|(_, last)| now.duration_since(*last) < MOMENT_INTERVAL) {
            return;
        }
        if self.0.len() >= MOMENTS_MAX {
            let mut is_kept = false;
            self.0.retain(|_| {
                is_kept = !is_kept;
                is_kept
            });
        }
        self.0.push_back((index, now));
    }

    /// When this entry was committed, or shortly before.
    fn of(&self, index: Index) -> Option<Instant> {
        let behind = self.0.partition_point(|(known, _)| *known <= index);
        let found = self.0.get(behind.saturating_sub(1));
        found.map(|(_, moment)| *moment)
    }
}

impl Backlog {
    /// The backlog of a partition whose store has applied the log up to here.
    pub fn new(applied: LocalPosition, held_bytes_max: u64) -> Backlog {
        Backlog {
            feed: Feed::new(next_after(applied)),
            reader: OnceLock::new(),
            pieces: Mutex::default(),
            moments: Mutex::default(),
            unwritten: AtomicUsize::new(0),
            piece_bytes: held_bytes_max as usize / PIECES,
        }
    }

    /// Holds the log for the index from now on.
    pub fn hold(&self, reader: LogReader) {
        // An index is started once.
        let _ = self.reader.set(reader);
    }

    /// Notes a committed entry.
    pub fn committed(&self, index: Index, bytes: usize) {
        self.feed.committed(index);
        self.unwritten.fetch_add(bytes, Ordering::Relaxed);
        // No code that can panic runs under the locks.
        let mut moments = self.moments.lock().unwrap_or_else(PoisonError::into_inner);
        moments.add(index, Instant::now());
        drop(moments);
        let mut pieces = self.pieces.lock().unwrap_or_else(PoisonError::into_inner);
        if let (Some(begin), Some(reader)) = (
            pieces.add(index, bytes, self.piece_bytes),
            self.reader.get(),
        ) {
            reader.release(begin);
        }
    }

    /// How long ago the first entry was committed that an index lacks which has read all before
    /// `next`. Entries from before the start of the broker count from then on.
    pub fn delay(&self, next: Index) -> Duration {
        if next >= self.feed.end() {
            return Duration::ZERO;
        }
        let moments = self.moments.lock().unwrap_or_else(PoisonError::into_inner);
        let since = moments.of(next);
        since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// Whether the index should write what it has, so that it holds less of the log.
    pub fn is_long(&self) -> bool {
        self.unwritten.load(Ordering::Relaxed) > PIECES_BEFORE_FLUSH * self.piece_bytes
    }

    /// Notes that the index writes what it has.
    pub fn written(&self) {
        self.unwritten.store(0, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_is_held_up_to_a_limit() {
        let mut pieces = Pieces::default();
        let mut released = Vec::new();
        for index in 0..130 {
            released.extend(pieces.add(Index(index), 5, 10));
        }
        assert_eq!(released, [Index(1)], "65 pieces are one too many");
    }

    #[test]
    fn the_moment_of_an_entry_is_known_roughly() {
        let begin = Instant::now();
        let at = |index: u64| begin + Duration::from_millis(10 * index);
        let mut moments = Moments::default();
        assert_eq!(moments.of(Index(1)), None);
        for index in 0..10_000 {
            moments.add(Index(index), at(index));
        }
        assert!(moments.0.len() <= MOMENTS_MAX);
        for index in [0, 1, 5_000, 9_999, 20_000] {
            let found = moments.of(Index(index)).unwrap();
            let committed = at(index.min(9_999));
            assert!(found <= committed && committed - found < Duration::from_secs(1));
        }
    }
}
