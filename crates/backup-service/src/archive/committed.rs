//! How far a partition's log is committed, and which part of it is kept for the journal.
//!
//! Consensus notes every entry here, so that costs a few atomic operations. The thread of the
//! journal is only woken when there is enough for a segment.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Duration;

use skep_protocol::Index;
use skep_raft::LogReader;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

/// The kept log is released in this many pieces.
const PIECES: u64 = 64;

/// What the thread of a journal has to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Told {
    /// Whether this node leads the partition.
    pub leads: bool,
    /// Whether the node stops.
    pub stops: bool,
}

/// The committed log of a partition.
pub struct Committed {
    /// Index after the last committed entry.
    end: AtomicU64,
    /// Bytes committed since the start.
    bytes: AtomicU64,
    /// The number of these at which the thread is woken.
    wake_at: AtomicU64,
    /// The number of these at which the next piece begins.
    piece_at: AtomicU64,
    /// Where the pieces begin that are kept.
    pieces: Mutex<VecDeque<Index>>,
    piece_bytes: u64,
    reader: OnceLock<LogReader>,
    released: AtomicU64,
    enough: Notify,
    told: watch::Sender<Told>,
}

impl Committed {
    /// Of a log whose entries before `next` are committed. Keeps up to `held_bytes_max` of it.
    pub fn new(next: Index, held_bytes_max: u64) -> Committed {
        Committed {
            end: AtomicU64::new(next.0),
            bytes: AtomicU64::new(0),
            wake_at: AtomicU64::new(u64::MAX),
            piece_at: AtomicU64::new(0),
            pieces: Mutex::default(),
            piece_bytes: (held_bytes_max / PIECES).max(1),
            reader: OnceLock::new(),
            released: AtomicU64::new(0),
            enough: Notify::new(),
            told: watch::Sender::default(),
        }
    }

    /// Keeps the log from now on.
    pub fn hold(&self, reader: LogReader) {
        // A journal is started once.
        let _ = self.reader.set(reader);
    }

    /// Notes a committed entry. Consensus calls this for one at a time.
    pub fn note(&self, index: Index, length: usize) {
        self.end.fetch_max(index.0 + 1, Ordering::Release);
        let bytes = self.bytes.fetch_add(length as u64, Ordering::Relaxed) + length as u64;
        if bytes >= self.wake_at.load(Ordering::Relaxed) {
            self.wake_at.store(u64::MAX, Ordering::Relaxed);
            self.enough.notify_one();
        }
        if bytes >= self.piece_at.load(Ordering::Relaxed) {
            self.piece_at
                .store(bytes + self.piece_bytes, Ordering::Relaxed);
            self.begin_piece(index);
        }
    }

    fn begin_piece(&self, index: Index) {
        // No code that can panic runs under the lock.
        let mut pieces = self.pieces.lock().unwrap_or_else(PoisonError::into_inner);
        pieces.push_back(index);
        if pieces.len() as u64 > PIECES {
            pieces.pop_front();
            if let Some(oldest) = pieces.front() {
                self.release(*oldest);
            }
        }
    }

    /// Releases the log before this entry.
    pub fn release(&self, index: Index) {
        self.released.fetch_max(index.0, Ordering::Relaxed);
        if let Some(reader) = self.reader.get() {
            reader.release(index);
        }
    }

    /// Index of the first entry that is kept.
    pub fn released(&self) -> Index {
        Index(self.released.load(Ordering::Relaxed))
    }

    /// Index after the last committed entry.
    pub fn end(&self) -> Index {
        Index(self.end.load(Ordering::Acquire))
    }

    /// Bytes committed since the start.
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Notes whether this node leads the partition.
    pub fn set_leads(&self, leads: bool) {
        self.told.send_modify(|told| told.leads = leads);
    }

    /// Notes that the node stops.
    pub fn stop(&self) {
        self.told.send_modify(|told| told.stops = true);
    }

    /// What the thread has to do now.
    pub fn told(&self) -> Told {
        *self.told.borrow()
    }

    /// Waits until this is so.
    pub async fn until(&self, wanted: impl FnMut(&Told) -> bool) {
        // The sender lives as long as this.
        let _ = self.told.subscribe().wait_for(wanted).await;
    }

    /// Waits for the end of the interval, for so many bytes after `since`, or for the end of the
    /// leadership or of the node.
    pub async fn rest(&self, interval: Duration, since: u64, bytes: u64) {
        self.wake_at.store(since + bytes, Ordering::Relaxed);
        if self.bytes() >= since + bytes {
            return;
        }
        let ends = async {
            tokio::select! {
                () = self.enough.notified() => {}
                () = self.until(|told| told.stops || !told.leads) => {}
            }
        };
        // The end of the interval is a reason like the others.
        let _ = timeout(interval, ends).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_is_kept_up_to_a_limit() {
        let committed = Committed::new(Index(0), PIECES * 10);
        for index in 0..64 * 2 {
            committed.note(Index(index), 5);
        }
        assert_eq!(committed.released(), Index(0));
        for index in 128..200 {
            committed.note(Index(index), 5);
        }
        let kept = committed.end().0 - committed.released().0;
        assert!((126..=130).contains(&kept), "{kept} entries of 5 bytes");
    }

    #[tokio::test(start_paused = true)]
    async fn enough_bytes_end_the_interval_early() {
        let committed = Committed::new(Index(0), 1 << 20);
        let hour = Duration::from_secs(3600);
        committed.set_leads(true);
        let begun = tokio::time::Instant::now();
        let noted = async {
            committed.note(Index(0), 60);
            tokio::task::yield_now().await;
            committed.note(Index(1), 60);
        };
        tokio::join!(committed.rest(hour, 0, 100), noted);
        assert_eq!(begun.elapsed(), Duration::ZERO);
        committed.rest(hour, committed.bytes(), 100).await;
        assert_eq!(begun.elapsed(), hour);
    }
}
