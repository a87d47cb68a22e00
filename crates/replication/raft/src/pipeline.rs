//! Sends entries to a member without waiting for earlier answers.
//!
//! Invariants: answers are returned in the order of the requests; the first failure is the last
//! answer; number and size of the requests in flight are limited.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures::future::BoxFuture;
use futures::stream::FuturesOrdered;
use futures::{FutureExt, Stream};
use openraft::raft::{AppendError, AppendResult};

use crate::network::{CallError, Peer, call_error};
use crate::peers::PeerError;
use crate::rpc::{Append, Appended};
use crate::types::{LogId, TypeConfig, payload_bytes};

/// Maximum number of requests in flight: enough to use the time of a sync and a round trip at a
/// thousand batches a second.
const REQUESTS_MAX: usize = 64;

/// Maximum number of bytes in flight, except that a single request may be larger: a few batches of
/// the largest size, or a second of a fast network for a member that catches up.
const BYTES_MAX: usize = 8 << 20;

type Answer = AppendResult<TypeConfig>;

struct Answered {
    bytes: usize,
    answer: Result<Answer, CallError>,
}

pub(crate) struct Pipeline<'a, S> {
    peer: &'a Peer,
    input: S,
    /// Whether no more requests will be sent.
    ended: bool,
    on_their_way: FuturesOrdered<BoxFuture<'static, Answered>>,
    bytes: usize,
}

impl<'a, S> Pipeline<'a, S> {
    pub fn new(peer: &'a Peer, input: S) -> Self {
        Self {
            peer,
            input,
            ended: false,
            on_their_way: FuturesOrdered::new(),
            bytes: 0,
        }
    }

    fn has_room(&self) -> bool {
        let few = self.on_their_way.len() < REQUESTS_MAX && self.bytes < BYTES_MAX;
        !self.ended && (few || self.on_their_way.is_empty())
    }

    fn send(&mut self, append: &Append) {
        let bytes = append.entries.iter().map(payload_bytes).sum();
        let previous = append.prev_log_id;
        let last = append.entries.last().map(|entry| entry.log_id).or(previous);
        let answer = self.peer.append(append);
        self.bytes += bytes;
        let answered = answer.map(move |answer| Answered {
            bytes,
            answer: answer.and_then(|appended| answer_of(appended, previous, last)),
        });
        self.on_their_way.push_back(answered.boxed());
    }
}

/// The answer to the entries after `previous` up to `last`, as openraft expects it.
pub(crate) fn answer_of(
    appended: Appended,
    previous: Option<LogId>,
    last: Option<LogId>,
) -> Result<Answer, CallError> {
    match (appended, previous) {
        (Appended::Success, _) => Ok(Ok(last)),
        (Appended::HigherVote(vote), _) => Ok(Err(AppendError::HigherVote(vote))),
        (Appended::Conflict, Some(log_id)) => Ok(Err(AppendError::Conflict { log_id, hint: None })),
        // Nothing can conflict with the beginning of the log, so a member that reports this cannot
        // be trusted.
        (Appended::Conflict, None) => Err(call_error(&PeerError::Refused(
            "a conflict before the first entry".into(),
        ))),
    }
}

impl<S: Stream<Item = Append> + Unpin> Stream for Pipeline<'_, S> {
    type Item = Result<Answer, CallError>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        while self.has_room() {
            match Pin::new(&mut self.input).poll_next(context) {
                Poll::Ready(Some(append)) => self.send(&append),
                Poll::Ready(None) => self.ended = true,
                Poll::Pending => break,
            }
        }
        match Pin::new(&mut self.on_their_way).poll_next(context) {
            Poll::Ready(Some(Answered { bytes, answer })) => {
                self.bytes -= bytes;
                if !matches!(answer, Ok(Ok(_))) {
                    self.ended = true;
                    self.on_their_way = FuturesOrdered::new();
                }
                Poll::Ready(Some(answer))
            }
            Poll::Ready(None) if self.ended => Poll::Ready(None),
            Poll::Ready(None) | Poll::Pending => Poll::Pending,
        }
    }
}
