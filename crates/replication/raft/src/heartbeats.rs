//! Confirms a leader's lease although a follower's disk or network is slow.
//!
//! openraft waits one interval for the answer to a heartbeat, and a follower answers only when all
//! earlier entries are durable. So a late heartbeat is followed by a survey, which needs no disk, and
//! both stay open across intervals.
//!
//! **Invariant**: a heartbeat counts only if the follower has accepted this leader's vote in a request
//! of the last few intervals. It says nothing about entries, so commits do not depend on it.

use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use tokio::time::{Instant, timeout_at};

use crate::network::{CallError, Peer, call_error};
use crate::peers::PeerError;
use crate::rpc::{Append, Appended};

/// Intervals for which an accepted request stands in for later heartbeats.
const VALID_INTERVALS: u32 = 4;

/// The open requests to one follower.
#[derive(Default)]
pub(crate) struct Heartbeats {
    /// Each answer comes with the time at which its request was sent.
    open: FuturesUnordered<BoxFuture<'static, (Instant, Result<Appended, CallError>)>>,
    /// When the latest accepted request was sent.
    accepted: Option<Instant>,
}

impl Heartbeats {
    /// Sends a heartbeat, and answers it within the interval.
    pub async fn beat(
        &mut self,
        peer: &Peer,
        heartbeat: &Append,
        interval: Duration,
    ) -> Result<Appended, CallError> {
        let now = Instant::now();
        self.open.push(
            peer.append(heartbeat)
                .map(move |answer| (now, answer))
                .boxed(),
        );
        let previous = heartbeat.prev_log_id;
        while let Ok(Some((sent, answer))) = timeout_at(now + interval / 4, self.open.next()).await
        {
            match answer {
                Ok(Appended::Success) => self.accepted = self.accepted.max(Some(sent)),
                // The follower has lost its log, or knows a later leader.
                Ok(appended) if appended != Appended::Conflict || previous.is_some() => {
                    return Ok(appended);
                }
                Err(error) if sent == now => return Err(error),
                _ => {}
            }
            if self.accepted == Some(now) {
                return Ok(Appended::Success);
            }
        }
        let (survey, sent) = (peer.follows(heartbeat.vote), Instant::now());
        self.open
            .push(survey.map(move |answer| (sent, answer)).boxed());
        match self.accepted {
            Some(sent) if now - sent <= interval * VALID_INTERVALS => Ok(Appended::Success),
            _ => Err(call_error(&PeerError::NoAnswer)),
        }
    }
}
