//! Reads the log for another member, and paces this while the member catches up.
//!
//! Entries that are committed already are background work: no command waits for them. While the node
//! has commands, they are sent in small pieces, each when the node gives it a turn.
//!
//! Invariants:
//! - Entries that are not committed yet never wait, nor does a member that is only a little behind.
//! - A member that is behind may get twice as many bytes as the log grows, whatever the node allows.
//!   So it does catch up, and compaction does not overtake it.
//! - When commits stand still, they may be waiting for this member, and it gets everything at once.
//!   The same holds while the leadership is to move.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::compaction::Kept;
use crate::log_store::{LogStore, READ_BYTES};
use crate::peers::RaftPeers;
use crate::types::{Entry, payload_bytes};

/// What is sent in one turn. Reading and sending it takes a fraction of a millisecond.
const PIECE_BYTES: usize = 64 << 10;

/// What a member gets at once when it has fallen behind: enough to get over a slow sync.
const HEAD_START_BYTES: usize = 1 << 20;

/// How many times as fast as the log grows a member may be served without any turn. With two, a
/// catch-up takes at most as long as the member was away.
const OUTRUN: u64 = 2;

/// How long entries wait for their commit before the group counts as standing still. A sync takes
/// some milliseconds.
const STANDSTILL: Duration = Duration::from_millis(100);

/// How often a piece that waits for its turn looks whether it may go without one.
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// Counts those who wait for a member of the group to catch up.
#[derive(Default)]
pub(crate) struct Hurried(AtomicUsize);

/// No member is paced until this is dropped.
#[must_use]
pub(crate) struct Hurry<'a>(&'a Hurried);

impl Hurried {
    /// Ends pacing for good when the member stops: openraft does not cancel a read.
    pub fn close(&self) {
        std::mem::forget(self.begin());
    }

    pub fn begin(&self) -> Hurry<'_> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Hurry(self)
    }
}

impl Drop for Hurry<'_> {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The pace of one member.
#[derive(Clone)]
pub(crate) struct CatchUp {
    group: u32,
    kept: Arc<Kept>,
    peers: Arc<dyn RaftPeers>,
    /// Shared by all members of the group.
    pub hurried: Arc<Hurried>,
    /// The entry after the last piece.
    next: Option<u64>,
    /// The bytes that were committed when the member fell behind, and those that it has got since
    /// without a turn.
    committed: u64,
    unpaced: u64,
    /// The last committed entry, and since when others have been waiting behind it.
    waiting: Option<(u64, Instant)>,
}

impl CatchUp {
    pub fn new(group: u32, kept: Arc<Kept>, peers: Arc<dyn RaftPeers>) -> CatchUp {
        CatchUp {
            group,
            kept,
            peers,
            hurried: Arc::default(),
            next: None,
            committed: 0,
            unpaced: 0,
            waiting: None,
        }
    }

    /// Returns the first entries of a range, when they may be sent.
    pub async fn read(&mut self, log: &LogStore, from: u64, to: u64) -> io::Result<Vec<Entry>> {
        let goes_on = self.next.take() == Some(from);
        if from > self.kept.last() || !self.peers.has_commands() {
            return log.read(from, to, READ_BYTES);
        }
        if !goes_on {
            // What the log has grown while the member did not answer is no reason to hurry.
            (self.committed, self.unpaced) = (self.kept.total(), 0);
        }
        let (piece, _) = sizes();
        let most = match self.is_awaited(log)? {
            true => READ_BYTES,
            false => self.allowed().clamp(piece, READ_BYTES),
        };
        // They are read before the pause, in which the log may be compacted.
        let entries = log.read(from, to, most)?;
        self.wait(log, entries.iter().map(payload_bytes).sum())
            .await?;
        self.next = Some(from + entries.len() as u64);
        Ok(entries)
    }

    /// Waits until so many bytes may be sent.
    async fn wait(&mut self, log: &LogStore, bytes: usize) -> io::Result<()> {
        // A new vote or membership closes this stream. openraft then holds back a compaction, and
        // all writes behind it, until the read has ended.
        let stream = || (log.vote(), *log.membership().log_id());
        let (mut turn, mut opened) = (None, None);
        while bytes > self.allowed() {
            if self.is_awaited(log)? || *opened.get_or_insert_with(stream) != stream() {
                return Ok(());
            }
            tokio::select! {
                biased;
                () = sleep(LOOK_EVERY) => {}
                () = turn.get_or_insert_with(|| self.peers.turn(self.group, bytes)) => return Ok(()),
            }
        }
        self.unpaced += bytes as u64;
        Ok(())
    }

    /// The bytes that may be sent without a turn.
    fn allowed(&self) -> usize {
        let (_, head_start) = sizes();
        let grown = self.kept.total() - self.committed;
        (head_start as u64 + OUTRUN * grown - self.unpaced) as usize
    }

    fn is_awaited(&mut self, log: &LogStore) -> io::Result<bool> {
        Ok(self.stands_still(log)? || self.hurried.0.load(Ordering::Relaxed) > 0)
    }

    /// Whether entries have been waiting for their commit for too long.
    fn stands_still(&mut self, log: &LogStore) -> io::Result<bool> {
        #[cfg(feature = "testkit")]
        if crate::testkit::faults().standstill_ignored {
            return Ok(false);
        }
        let last = self.kept.last();
        self.waiting = match self.waiting {
            _ if log.next_index()? <= last + 1 => None,
            Some((seen, since)) if seen == last => Some((seen, since)),
            _ => Some((last, Instant::now())),
        };
        Ok((self.waiting).is_some_and(|(_, since)| since.elapsed() >= STANDSTILL))
    }
}

/// The size of a piece and of the head start. Logs of the simulator are tiny.
fn sizes() -> (usize, usize) {
    #[cfg(feature = "testkit")]
    if crate::testkit::is_simulated() {
        return (1, 0);
    }
    (PIECE_BYTES, HEAD_START_BYTES)
}
