//! Subscriptions to a partition's committed log, for the index, the exporters and the log archive.
//!
//! **Invariants**
//! - Consensus never waits for a subscriber.
//! - A subscriber reads only committed entries.
//! - The log keeps the entries that a subscriber has not released, within its [`Retention`]. A
//!   snapshot discards them under every policy.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use antidote::Mutex;
use bytes::Bytes;
use skep_partition::consensus::{ConsensusEvent, ConsensusEvents};
use skep_protocol::Index;

use crate::node::RaftNode;
use crate::reader::LogReader;

/// A limited retention releases the log in this many steps.
const STEPS: u64 = 64;

/// How much of the log is kept for a subscriber that falls behind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retention {
    /// Every entry that it has not released.
    Unlimited,
    /// About this many bytes of the newest entries.
    Bytes(u64),
}

/// Receives the index and length of each committed entry; for a snapshot, its last index and 0.
type Listener = Box<dyn Fn(Index, usize) + Send + Sync>;

/// One consumer's view of the committed log.
pub struct Subscription {
    retention: Retention,
    listener: Listener,
    reader: OnceLock<LogReader>,
    end: AtomicU64,
    /// Index after the latest snapshot. Until they are purged, earlier entries in the log may be
    /// uncommitted ones.
    snapshot_end: AtomicU64,
    released: AtomicU64,
    /// First index and length of each step of a limited retention, oldest first.
    steps: Mutex<VecDeque<(Index, u64)>>,
}

impl Subscription {
    /// Index of the first entry that can be read.
    pub fn first(&self) -> io::Result<Index> {
        Ok(self.reader()?.first()?.max(self.snapshot_end()))
    }

    /// Index after the last committed entry.
    pub fn end(&self) -> Index {
        Index(self.end.load(Ordering::Acquire))
    }

    /// Index after the last entry in the log, committed or not.
    pub fn appended_end(&self) -> io::Result<Index> {
        self.reader()?.end()
    }

    /// Reads committed entries like [`LogReader::read`]. If the log no longer has `from`, the
    /// result is empty or starts later.
    pub fn read(
        &self,
        from: Index,
        to: Index,
        bytes_max: usize,
    ) -> io::Result<Vec<(Index, Bytes)>> {
        // In this order, because a snapshot updates the two in the opposite one.
        let to = to.min(self.end());
        let from = from.max(self.snapshot_end());
        match from < to {
            true => self.reader()?.read(from, to, bytes_max),
            false => Ok(Vec::new()),
        }
    }

    /// Allows the compaction of the entries before `index`.
    pub fn release(&self, index: Index) {
        self.released.fetch_max(index.0, Ordering::Relaxed);
        if let Some(reader) = self.reader.get() {
            reader.release(index);
        }
    }

    /// Index of the first entry that is kept for this subscriber.
    pub fn released(&self) -> Index {
        Index(self.released.load(Ordering::Relaxed))
    }

    /// The percentage of a limited retention that the entries from `next` on take.
    pub fn percent_held(&self, next: Index) -> u64 {
        let steps = self.steps.lock();
        steps.iter().filter(|(first, _)| *first >= next).count() as u64 * 100 / STEPS
    }

    fn snapshot_end(&self) -> Index {
        Index(self.snapshot_end.load(Ordering::Acquire))
    }

    fn reader(&self) -> io::Result<&LogReader> {
        let reader = self.reader.get();
        reader.ok_or_else(|| io::Error::other("the partition has not started"))
    }

    fn announce(&self, index: Index, length: usize) {
        (self.listener)(index, length);
        let Retention::Bytes(limit) = self.retention else {
            return;
        };
        let mut steps = self.steps.lock();
        match steps.back_mut() {
            Some((_, bytes)) if *bytes < limit / STEPS => *bytes += length as u64,
            _ => steps.push_back((index, length as u64)),
        }
        if steps.len() as u64 > STEPS {
            steps.pop_front();
            self.release(steps[0].0);
        }
    }
}

/// Passes consensus events to the replica, and announces committed entries to all subscribers.
pub struct Subscribers {
    replica: Box<dyn ConsensusEvents>,
    applied_end: Index,
    all: Vec<Arc<Subscription>>,
}

impl Subscribers {
    /// For a replica whose store has the entries before `applied_end`.
    pub fn new(replica: Box<dyn ConsensusEvents>, applied_end: Index) -> Subscribers {
        Subscribers {
            replica,
            applied_end,
            all: Vec::new(),
        }
    }

    /// Index of the first entry that will be announced.
    pub const fn applied_end(&self) -> Index {
        self.applied_end
    }

    /// Adds a subscriber. Its listener runs within consensus and must not block.
    pub fn subscribe(&mut self, retention: Retention, listener: Listener) -> Arc<Subscription> {
        let subscription = Arc::new(Subscription {
            retention,
            listener,
            reader: OnceLock::new(),
            end: AtomicU64::new(self.applied_end.0),
            snapshot_end: AtomicU64::new(0),
            released: AtomicU64::new(0),
            steps: Mutex::default(),
        });
        self.all.push(Arc::clone(&subscription));
        subscription
    }

    /// Connects the subscriptions to the log of the member that sends its events here.
    pub fn attach(&self, member: &mut RaftNode) {
        for subscription in &self.all {
            let reader = subscription.reader.get_or_init(|| member.reader());
            reader.release(subscription.released());
        }
    }
}

impl ConsensusEvents for Subscribers {
    fn send(&self, event: ConsensusEvent) {
        let (index, length) = match &event {
            ConsensusEvent::Committed { index, entry, .. } => (*index, entry.len()),
            ConsensusEvent::Replaced { index, .. } => {
                for one in &self.all {
                    one.snapshot_end.store(index.0 + 1, Ordering::Release);
                }
                (*index, 0)
            }
            _ => return self.replica.send(event),
        };
        // Before the replica, so that `end` includes everything that it has acknowledged.
        for one in &self.all {
            one.end.fetch_max(index.0 + 1, Ordering::Release);
        }
        // Before the listeners, since clients are waiting for it.
        self.replica.send(event);
        for one in &self.all {
            one.announce(index, length);
        }
    }
}
