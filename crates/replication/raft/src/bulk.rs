//! Feeds in bulk the members that no commit waits for.
//!
//! A quorum needs only the fastest followers. While the group is busy, the others get their entries
//! at the node's ticks, which saves them a request and a sync for each entry. A member that
//! acknowledges an entry first moves ahead, so a slow or dead one delays commits by one tick.
//!
//! **Invariants**
//! - Requests are only read later. None is dropped, changed or reordered.
//! - A member that is behind never waits, nor does a voter that has not answered yet.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use futures::{FutureExt, Stream, StreamExt};

use crate::rpc::Append;
use crate::ticks::{Tick, Ticks};
use crate::types::Membership;

/// Ticks without entries after which the group is no longer busy.
const QUIET_TICKS: u32 = 4;

/// The order in which a leader's streams to the voters have reached their last entries.
#[derive(Default)]
pub(crate) struct Ranking(Mutex<Ranks>);

#[derive(Default)]
struct Ranks {
    /// Stream and acknowledged index, the best first.
    order: Vec<(u64, u64)>,
    streams: u64,
}

/// The place of one stream in a [`Ranking`], until this is dropped.
pub(crate) struct Rank {
    ranking: Arc<Ranking>,
    stream: u64,
    /// The followers that a quorum needs; none if this member is a learner.
    needed: usize,
}

impl Ranking {
    fn ranks(&self) -> MutexGuard<'_, Ranks> {
        // No code that can panic runs under the lock.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a stream to a member. A change of the membership replaces all streams.
    pub fn join(self: &Arc<Self>, member: u64, membership: &Membership) -> Rank {
        let is_voter = membership.voter_ids().any(|voter| voter == member);
        let needed = match (is_voter, &membership.get_joint_config()[..]) {
            (false, _) => 0,
            (true, [voters]) => voters.len() / 2,
            (true, _) => usize::MAX,
        };
        let mut ranks = self.ranks();
        ranks.streams += 1;
        Rank {
            ranking: Arc::clone(self),
            stream: ranks.streams,
            needed,
        }
    }
}

impl Rank {
    /// Notes that the member has the entries up to this one.
    pub fn acknowledged(&self, index: u64) {
        let order = &mut self.ranking.ranks().order;
        let is_known = |(stream, known): &(u64, u64)| *stream == self.stream && *known >= index;
        if self.needed > 0 && !order.iter().any(is_known) {
            order.retain(|(stream, _)| *stream != self.stream);
            let place = order.partition_point(|(_, other)| *other >= index);
            order.insert(place, (self.stream, index));
        }
    }

    fn is_needed(&self) -> bool {
        let order = &self.ranking.ranks().order;
        let place = order.iter().position(|(stream, _)| *stream == self.stream);
        place.unwrap_or(0) < self.needed
    }
}

impl Drop for Rank {
    fn drop(&mut self) {
        let order = &mut self.ranking.ranks().order;
        order.retain(|(stream, _)| *stream != self.stream);
    }
}

/// The requests for one member. Its answers must be followed by a poll, since they change its rank.
pub(crate) struct Bulk<S> {
    input: S,
    rank: Arc<Rank>,
    ticks: Ticks,
    /// Until then, the input is not read. It then has all new entries in one request.
    pause: Option<Tick>,
    /// For how many more ticks it pauses without new entries.
    busy_ticks: u32,
}

impl<S> Bulk<S> {
    pub fn new(input: S, rank: Arc<Rank>, ticks: Ticks) -> Self {
        Self {
            input,
            rank,
            ticks,
            pause: None,
            busy_ticks: 0,
        }
    }
}

impl<S: Stream<Item = Append> + Unpin> Stream for Bulk<S> {
    type Item = Append;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Append>> {
        let this = self.get_mut();
        loop {
            if let Some(tick) = this.pause.as_mut().filter(|_| !this.rank.is_needed()) {
                let _ = ready!(tick.poll_unpin(context));
                this.busy_ticks -= 1;
            }
            this.pause = None;
            if let Poll::Ready(append) = this.input.poll_next_unpin(context) {
                if let Some(append) = &append
                    && let Some(last) = append.entries.last()
                {
                    let is_behind = Some(last.log_id) < append.leader_commit;
                    this.busy_ticks = if is_behind { 0 } else { QUIET_TICKS };
                }
                return Poll::Ready(append);
            }
            if this.busy_ticks == 0 || this.rank.is_needed() {
                return Poll::Pending;
            }
            this.pause = Some(this.ticks.after(0));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::channel::mpsc::{UnboundedReceiver, UnboundedSender, unbounded};
    use openraft::EntryPayload;
    use tokio::time::{Instant, timeout};

    use super::*;
    use crate::memberships::of_voters;
    use crate::ticks::TICK;
    use crate::types::{Entry, log_id, vote};

    fn ranks<const N: usize>(voters: u64, members: [u64; N]) -> [Arc<Rank>; N] {
        let (ranking, voters) = (Arc::<Ranking>::default(), of_voters(&(0..voters).collect()));
        members.map(|member| Arc::new(ranking.join(member, &voters)))
    }

    struct Feed(UnboundedSender<Append>, Bulk<UnboundedReceiver<Append>>);

    impl Feed {
        fn new(rank: &Arc<Rank>) -> Feed {
            let (sender, input) = unbounded();
            Feed(sender, Bulk::new(input, Arc::clone(rank), Ticks::default()))
        }

        /// How long it takes to send an entry while this one is committed.
        async fn delay(&mut self, index: u64, commit: u64) -> Duration {
            assert!(self.1.next().now_or_never().is_none());
            let append = Append {
                vote: vote(1, 0, true),
                prev_log_id: Some(log_id(index - 1, 1)),
                leader_commit: Some(log_id(commit, 1)),
                entries: vec![Entry {
                    log_id: log_id(index, 1),
                    payload: EntryPayload::Blank,
                }],
            };
            self.0.unbounded_send(append).unwrap();
            let begun = Instant::now();
            self.1.next().await.unwrap();
            begun.elapsed()
        }
    }

    #[test]
    fn quorum_needs_the_voters_that_have_answered_first() {
        let all = ranks(5, [1, 2, 3, 4, 9]);
        let needed = || all.each_ref().map(|rank| rank.is_needed());
        assert_eq!(needed(), [true, true, true, true, false]);
        for member in [4, 2, 0, 1, 3, 2] {
            all[member].acknowledged(7);
        }
        assert_eq!(needed(), [true, false, true, false, false]);
        all[3].acknowledged(8);
        assert_eq!(needed(), [false, false, true, true, false]);
    }

    #[tokio::test(start_paused = true)]
    async fn second_follower_waits_for_a_tick_only_while_the_group_is_busy() {
        let [first, second] = ranks(3, [1, 2]);
        first.acknowledged(1);
        second.acknowledged(1);
        let (mut prompt, mut bulk) = (Feed::new(&first), Feed::new(&second));
        assert_eq!(bulk.delay(2, 1).await, Duration::ZERO);
        for index in 3..10 {
            assert_eq!(prompt.delay(index, 1).await, Duration::ZERO);
            assert_eq!(bulk.delay(index, index).await, TICK);
        }
        let quiet = timeout(TICK * (QUIET_TICKS + 1), bulk.1.next());
        assert!(quiet.await.is_err());
        assert_eq!(bulk.delay(10, 9).await, Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn follower_that_is_behind_or_has_overtaken_never_waits() {
        let [first, second] = ranks(3, [1, 2]);
        first.acknowledged(100);
        second.acknowledged(1);
        let mut feed = Feed::new(&second);
        for index in [2, 3, 101] {
            assert_eq!(feed.delay(index, 100).await, Duration::ZERO);
        }
        assert_eq!(feed.delay(102, 100).await, TICK);
        assert!(feed.1.next().now_or_never().is_none());
        second.acknowledged(101);
        assert_eq!(feed.delay(103, 101).await, Duration::ZERO);
    }
}
