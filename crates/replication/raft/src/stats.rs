//! Statistics of a member's messages, for metrics. Counting waits only for a change of the members.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use antidote::{RwLock, RwLockReadGuard};
use skep_system::histogram::{Bounds, Histogram, Seen};
use tokio::time::Instant;

/// Time between two messages of a leader: its heartbeat interval or less.
const HEARD: Bounds = Bounds::of_micros(&[
    1_000, 5_000, 10_000, 25_000, 50_000, 75_000, 100_000, 150_000, 200_000, 250_000, 500_000,
    1_000_000, 2_500_000, 5_000_000,
]);

/// Time from sending entries until their answer: a round trip and a sync.
const APPENDED: Bounds = Bounds::of_micros(&[
    100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000, 2_000_000,
]);

/// Statistics of one member since its start.
#[derive(Debug)]
pub struct RaftStats {
    made: Instant,
    heard: Histogram,
    /// When the last message of a leader arrived, in nanoseconds since `made`; 0 if there was none
    /// since this member last led.
    heard_at: AtomicU64,
    has_led: AtomicBool,
    missed: AtomicU64,
    step_downs: AtomicU64,
    own: u64,
    /// The other members, voters first.
    others: RwLock<Vec<(u64, Sent)>>,
}

#[derive(Debug)]
struct Sent {
    answered: Histogram,
    entries: AtomicU64,
    bytes: AtomicU64,
}

/// What this member has sent to another one as the leader.
#[derive(Debug, Clone, PartialEq)]
pub struct SentTo {
    /// The other member.
    pub member: u64,
    /// How long its answers took.
    pub answered: Seen,
    /// Number of sent entries.
    pub entries: u64,
    /// Size of these entries.
    pub bytes: u64,
}

impl RaftStats {
    /// Creates empty statistics.
    pub(crate) fn new(own: u64, members: &[u64]) -> RaftStats {
        let stats = RaftStats {
            made: Instant::now(),
            heard: Histogram::new(HEARD),
            heard_at: AtomicU64::new(0),
            has_led: AtomicBool::new(false),
            missed: AtomicU64::new(0),
            step_downs: AtomicU64::new(0),
            own,
            others: RwLock::new(Vec::new()),
        };
        stats.set_members(members.iter().copied());
        stats
    }

    /// Counts for these members from now on, voters first. Those that stay keep their figures.
    pub(crate) fn set_members(&self, members: impl Iterator<Item = u64>) {
        let mut others = self.others.write();
        let mut before: BTreeMap<u64, Sent> = others.drain(..).collect();
        for member in members.filter(|member| *member != self.own) {
            let sent = before.remove(&member).unwrap_or_else(|| Sent {
                answered: Histogram::new(APPENDED),
                entries: AtomicU64::new(0),
                bytes: AtomicU64::new(0),
            });
            others.push((member, sent));
        }
    }

    fn others(&self) -> RwLockReadGuard<'_, Vec<(u64, Sent)>> {
        self.others.read()
    }

    fn count(&self, member: u64, count: impl FnOnce(&Sent)) {
        if let Some((_, sent)) = self.others().iter().find(|(other, _)| *other == member) {
            count(sent);
        }
    }

    /// Counts entries sent to a member.
    pub(crate) fn sends(&self, member: u64, entries: usize, bytes: usize) {
        self.count(member, |sent| {
            sent.entries.fetch_add(entries as u64, Ordering::Relaxed);
            sent.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        });
    }

    /// Counts a member's acknowledgement.
    pub(crate) fn answered(&self, member: u64, took: Duration) {
        self.count(member, |sent| sent.answered.observe(took));
    }

    /// Notes a message of the leader.
    pub(crate) fn heard(&self) {
        let now = self.made.elapsed().as_nanos() as u64;
        let before = self.heard_at.swap(now.max(1), Ordering::Relaxed);
        if before > 0 {
            let since = Duration::from_nanos(now.saturating_sub(before));
            self.heard.observe(since);
        }
    }

    /// Whether a message of a leader has arrived within this time.
    pub(crate) fn has_heard_within(&self, time: Duration) -> bool {
        let at = self.heard_at.load(Ordering::Relaxed);
        at > 0 && self.made.elapsed() < Duration::from_nanos(at) + time
    }

    /// Notes that this member leads, and receives no heartbeats.
    pub(crate) fn leads(&self) {
        self.heard_at.store(0, Ordering::Relaxed);
        self.has_led.store(true, Ordering::Relaxed);
    }

    pub(crate) fn has_led(&self) -> bool {
        self.has_led.load(Ordering::Relaxed)
    }

    /// Notes a pre-vote request to a member. Before an election, one is sent to every member.
    pub(crate) fn asks(&self, member: u64) {
        // All members are asked at once, so only the first one is counted.
        if self
            .others()
            .first()
            .is_some_and(|(first, _)| *first == member)
        {
            self.missed.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Notes that this member has stepped down as the leader.
    pub(crate) fn stepped_down(&self) {
        self.step_downs.fetch_add(1, Ordering::Relaxed);
    }

    /// How often it has stepped down because it could not keep its lease.
    pub fn step_downs(&self) -> u64 {
        self.step_downs.load(Ordering::Relaxed)
    }

    /// Times between two messages of the leader.
    pub fn heartbeats(&self) -> Seen {
        self.heard.seen()
    }

    /// How often it has missed the leader's heartbeats and tried to start an election.
    pub fn missed(&self) -> u64 {
        self.missed.load(Ordering::Relaxed)
    }

    /// What it has sent to the other members.
    pub fn sent(&self) -> impl Iterator<Item = SentTo> {
        let others = self.others();
        let sent = others.iter().map(|(member, sent)| SentTo {
            member: *member,
            answered: sent.answered.seen(),
            entries: sent.entries.load(Ordering::Relaxed),
            bytes: sent.bytes.load(Ordering::Relaxed),
        });
        sent.collect::<Vec<_>>().into_iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn heartbeat_intervals_are_measured_within_one_leadership() {
        let stats = RaftStats::new(1, &[0, 1, 2]);
        let pass = async |millis| tokio::time::advance(Duration::from_millis(millis)).await;
        stats.heard();
        assert_eq!(stats.heartbeats().count, 0);
        pass(120).await;
        stats.heard();
        stats.leads();
        pass(60_000).await;
        stats.heard();
        pass(30).await;
        stats.heard();
        let seen = stats.heartbeats();
        assert_eq!((seen.count, seen.seconds), (2, 0.15));
    }

    #[test]
    fn each_other_member_is_counted_apart_and_an_election_once() {
        let stats = RaftStats::new(1, &[0, 1, 2]);
        stats.sends(2, 3, 300);
        stats.sends(2, 1, 50);
        stats.answered(2, Duration::from_millis(2));
        for stranger in [1, 7] {
            stats.sends(stranger, 1, 1);
            stats.answered(stranger, Duration::ZERO);
        }
        for member in [0, 2] {
            stats.asks(member);
        }
        let sent: Vec<_> = stats
            .sent()
            .map(|one| (one.member, one.entries, one.bytes, one.answered.count))
            .collect();
        assert_eq!(sent, [(0, 0, 0, 0), (2, 4, 350, 1)]);
        assert_eq!(stats.missed(), 1);
    }
}
