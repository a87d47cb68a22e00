//! What an index still has to read of a partition's log.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use antidote::Mutex;
use skep_exporter::Feed;
use skep_protocol::Index;
use skep_raft::{Retention, Subscribers, Subscription};

/// The index flushes when it holds this part of the log that it may hold.
const PART_BEFORE_FLUSH: u64 = 16;

/// Time between two entries whose moments are kept: how exactly one can tell the delay of an index.
const MOMENT_INTERVAL: Duration = Duration::from_millis(20);
/// Moments that are kept. If there are more, every second one goes.
const MOMENTS_MAX: usize = 1_024;

/// Tells an index how far the log is committed, and how far behind it is.
pub struct Backlog {
    /// Wakes the index.
    pub feed: Feed,
    moments: Mutex<Moments>,
    /// Bytes that were committed since the index has written what it has.
    unwritten: AtomicUsize,
    unwritten_max: usize,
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
    /// Subscribes an index to a partition's committed log.
    pub fn subscribe(
        subscribers: &mut Subscribers,
        held_bytes_max: u64,
    ) -> (Arc<Backlog>, Arc<Subscription>) {
        let backlog = Arc::new(Backlog {
            feed: Feed::new(subscribers.applied_end()),
            moments: Mutex::default(),
            unwritten: AtomicUsize::new(0),
            unwritten_max: (held_bytes_max / PART_BEFORE_FLUSH) as usize,
        });
        let notified = Arc::clone(&backlog);
        let listener = Box::new(move |index, bytes| notified.committed(index, bytes));
        let log = subscribers.subscribe(Retention::Bytes(held_bytes_max), listener);
        (backlog, log)
    }

    fn committed(&self, index: Index, bytes: usize) {
        self.feed.committed(index, bytes);
        self.unwritten.fetch_add(bytes, Ordering::Relaxed);
        let mut moments = self.moments.lock();
        moments.add(index, Instant::now());
    }

    /// How long ago the first entry was committed that an index lacks which has read all before
    /// `next`. Entries from before the start of the broker count from then on.
    pub fn delay(&self, next: Index) -> Duration {
        if next >= self.feed.end() {
            return Duration::ZERO;
        }
        let moments = self.moments.lock();
        let since = moments.of(next);
        since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// Whether the index should write what it has, so that it holds less of the log.
    pub fn is_long(&self) -> bool {
        self.unwritten.load(Ordering::Relaxed) > self.unwritten_max
    }

    /// Has the index write what it has.
    pub fn request_flush(&self) {
        self.unwritten
            .fetch_max(self.unwritten_max + 1, Ordering::Relaxed);
        self.feed.look();
    }

    /// Notes that the index writes what it has.
    pub fn written(&self) {
        self.unwritten.store(0, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use skep_partition::FlowControl;
    use skep_partition::consensus::{ConsensusEvent, ConsensusEvents as _};

    use super::*;

    #[test]
    fn the_log_is_held_up_to_a_limit() {
        let (inbox, _receiver) = skep_partition::inbox(FlowControl::default());
        let mut subscribers = Subscribers::new(Box::new(inbox), Index(0));
        let (backlog, log) = Backlog::subscribe(&mut subscribers, 640);
        let unlimited = subscribers.subscribe(Retention::Unlimited, Box::new(|_, _| {}));
        let commit = |index| {
            let (index, term, entry) = (Index(index), 1, "12345".into());
            subscribers.send(ConsensusEvent::Committed { index, term, entry });
        };
        (0..128).for_each(commit);
        assert_eq!(log.released(), Index(0));
        (128..200).for_each(commit);
        assert_eq!((log.released(), log.end()), (Index(72), Index(200)));
        assert_eq!(unlimited.released(), Index(0));
        let (index, term) = (Index(300), 1);
        subscribers.send(ConsensusEvent::Replaced { index, term });
        assert_eq!(backlog.feed.end(), Index(301));
        assert!(log.read(Index(199), Index(301), 100).unwrap().is_empty());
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
