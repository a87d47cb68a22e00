//! Lets the commit index travel with the next entries.
//!
//! openraft announces each commit with a request of its own, which doubles the messages of a busy
//! group. No client waits for it, so it is held for a moment, and the next request replaces it.
//!
//! Invariant: a request is dropped only for a later one, which has at least its commit index.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::stream::Fuse;
use futures::{FutureExt, Stream, StreamExt};
use tokio::time::{Instant, Sleep, sleep};

use crate::rpc::Append;

/// How much later than the leader a follower may learn of a commit.
const HOLD: Duration = Duration::from_millis(25);

/// The requests for one member, without needless announcements.
pub(crate) struct Piggybacking<S> {
    input: Fuse<S>,
    held: Option<Append>,
    timer: Pin<Box<Sleep>>,
}

impl<S: Stream> Piggybacking<S> {
    pub fn new(input: S) -> Self {
        Self {
            input: input.fuse(),
            held: None,
            timer: Box::pin(sleep(HOLD)),
        }
    }
}

impl<S: Stream<Item = Append> + Unpin> Stream for Piggybacking<S> {
    type Item = Append;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Append>> {
        loop {
            match self.input.poll_next_unpin(context) {
                Poll::Ready(Some(append)) if append.entries.is_empty() => {
                    if self.held.replace(append).is_none() {
                        self.timer.as_mut().reset(Instant::now() + HOLD);
                    }
                }
                // A probe ends its stream, and so does not wait.
                Poll::Ready(None) => return Poll::Ready(self.held.take()),
                Poll::Ready(entries) => {
                    self.held = None;
                    return Poll::Ready(entries);
                }
                Poll::Pending if self.held.is_none() => return Poll::Pending,
                Poll::Pending => {
                    ready!(self.timer.poll_unpin(context));
                    return Poll::Ready(self.held.take());
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::stream;
    use openraft::EntryPayload;

    use super::*;
    use crate::types::{Entry, log_id, vote};

    fn append((commit, has_entry): (u64, bool)) -> Append {
        let entry = has_entry.then(|| Entry {
            log_id: log_id(commit + 1, 1),
            payload: EntryPayload::Blank,
        });
        Append {
            vote: vote(1, 0, true),
            prev_log_id: Some(log_id(commit, 1)),
            leader_commit: Some(log_id(commit, 1)),
            entries: entry.into_iter().collect(),
        }
    }

    /// The commit index and the delay of each request that is sent.
    async fn sent(input: impl Stream<Item = (u64, bool)> + Unpin) -> Vec<(u64, Duration)> {
        let begun = Instant::now();
        Piggybacking::new(input.map(append))
            .map(|sent| (sent.leader_commit.unwrap().index, begun.elapsed()))
            .take_until(sleep(HOLD * 10))
            .collect()
            .await
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_last_commit_gets_a_request_of_its_own() {
        let input = stream::iter([(1, false), (2, true), (3, false), (4, false)]);
        let sent = sent(input.chain(stream::pending())).await;
        assert_eq!(sent, [(2, Duration::ZERO), (4, HOLD)]);
    }

    #[tokio::test(start_paused = true)]
    async fn entries_replace_an_announcement() {
        let sent = sent(stream::iter([(1, false), (2, true)])).await;
        assert_eq!(sent, [(2, Duration::ZERO)]);
    }

    #[tokio::test(start_paused = true)]
    async fn probe_is_sent_at_once() {
        let sent = sent(stream::iter([(1, false)])).await;
        assert_eq!(sent, [(1, Duration::ZERO)]);
    }
}
