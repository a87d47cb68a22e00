//! The primary's end of a switchover.
//!
//! # Invariants
//! - Only the process that has recorded a handover commits it, and only while it is open.
//! - That process lifts the fence without the store only if it has not sent the commit. In every
//!   other case the history decides, and the watch applies the decision.

use std::time::Duration;

use skep_backup::history::{Cause, Handover, History, Recorded, Timeline};
use skep_backup::testkit::Bug;
use skep_protocol::Fence;
use tokio::time::{Instant, timeout_at};
use tracing::{info, warn};

use crate::standby::sites::cluster::Primary;
use crate::standby::sites::limits::SWITCHOVER_TIMEOUT_MAX;
use crate::standby::sites::messages::{
    Confirmation, Drained, Offer, Ready, Refusal, Request, Withdrawal, receive, send,
};
use crate::standby::sites::revisions::{Commit, Revisions, active, random_id};

/// The handover of a log that can still be committed.
pub(super) fn open_handover<'a>(history: &'a History, log: &str) -> Option<&'a Handover> {
    active(history, log)?
        .handover
        .as_ref()
        .filter(|one| !one.aborted)
}

/// Answers a request, and hands over if the standby gets ready in time.
pub(super) async fn hand_over(
    revisions: &Revisions,
    primary: &dyn Primary,
    log: &str,
    request: &Request,
) {
    let limit = Duration::from_millis(request.timeout_ms).min(SWITCHOVER_TIMEOUT_MAX);
    let attempt = Attempt {
        revisions,
        primary,
        log,
        request: &request.id,
        id: random_id(),
        deadline: Instant::now() + limit,
    };
    if let Err(reason) = attempt.run().await {
        info!(reason, "a requested switchover does not take place");
        let attempt = attempt.id;
        // Otherwise the standby runs into its time limit.
        let _ = send(&*revisions.store, &request.id, Refusal { attempt, reason }).await;
    }
}

struct Attempt<'a> {
    revisions: &'a Revisions,
    primary: &'a dyn Primary,
    log: &'a str,
    request: &'a str,
    id: String,
    deadline: Instant,
}

impl Attempt<'_> {
    /// Fails only if the attempt will never be committed.
    async fn run(&self) -> Result<(), String> {
        self.while_wanted(self.offer()).await?;
        // If this fails, another process may have recorded the same fence, so it is not lifted.
        let (recorded, fence) = self.while_wanted(self.open()).await?;
        info!("a switchover has begun; commands are refused until it ends");
        let lift = || self.primary.raise(Fence::lifted(fence));
        let drained = self.while_wanted(self.drain(Fence::at(fence))).await;
        let (ready, cut) = drained.inspect_err(|_| lift())?;
        let close = |history: &mut History| {
            let is_open = self.own_fence(history).is_some();
            if let Some(own) = history.last_of_mut(self.log) {
                own.closed = Some(cut);
            }
            is_open
        };
        let timeline = Timeline {
            began_ms: self.revisions.clock.now_ms(),
            ..ready.timeline
        };
        let next = (&timeline, &ready.owner);
        match self
            .revisions
            .commit(recorded, next, self.deadline, close)
            .await
        {
            Commit::Won => info!(
                cut,
                "the switchover is committed; the other site takes over"
            ),
            Commit::Lost => return Err("another broker or site has changed the history".to_owned()),
            Commit::Unknown(_) if Bug::UnansweredCommitLifts.is_planted() => lift(),
            Commit::Unknown(error) => warn!(
                error,
                "the switchover may have been committed; commands are refused until the backup store responds"
            ),
        }
        Ok(())
    }

    /// Runs a step until the time is up, or the standby has withdrawn or replaced its request.
    async fn while_wanted<T>(
        &self,
        step: impl Future<Output = Result<T, String>>,
    ) -> Result<T, String> {
        let store = &*self.revisions.store;
        let reason = tokio::select! {
            biased;
            result = timeout_at(self.deadline, Box::pin(step)) => match result {
                Ok(result) => return result,
                Err(_) => "the time limit has passed",
            },
            _ = receive(store, self.request, |_: &Withdrawal| true) => "the standby has withdrawn its request",
            _ = receive(store, self.log, |new: &Request| new.id != self.request) => "another switchover was requested",
        };
        Err(reason.to_owned())
    }

    async fn offer(&self) -> Result<(), String> {
        if !self.revisions.is_atomic().await? {
            return Err("its backup store does not support conditional writes".to_owned());
        }
        self.primary.prepare().await?;
        let (store, attempt) = (&*self.revisions.store, self.id.clone());
        send(store, self.request, Offer { attempt }).await?;
        receive(store, &self.id, |_: &Confirmation| true).await;
        Ok(())
    }

    fn own_fence(&self, history: &History) -> Option<u64> {
        let own = open_handover(history, self.log).filter(|open| open.attempt == self.id);
        own.map(|own| own.fence)
    }

    /// Records the handover, and returns its fence.
    async fn open(&self) -> Result<(Recorded, u64), String> {
        let recording = self.revisions.amend(self.log, |head, own| {
            if active(&head.history, self.log).is_some() {
                // Revisions start again at 1 if the cluster moves to another store.
                let last = own.handover.as_ref().map_or(0, |last| last.fence);
                let last = last.max(self.primary.fence().revision);
                own.handover = Some(Handover {
                    attempt: self.id.clone(),
                    fence: last.max(head.revision.into()).saturating_add(1),
                    aborted: false,
                });
            }
        });
        let recorded = recording.await?;
        let fence = self.own_fence(&recorded.history);
        Ok((
            recorded,
            fence.ok_or("the backup store belongs to another cluster now")?,
        ))
    }

    /// Stops the cluster, and waits until the standby has all its work. Returns the branch point.
    async fn drain(&self, fence: Fence) -> Result<(Ready, i64), String> {
        let fence = match Bug::DrainedBeforeFence.is_planted() {
            true => self.primary.fence(),
            false => fence,
        };
        self.primary.raise(fence);
        let cut = self.primary.drain(fence).await?.0;
        let (store, attempt) = (&*self.revisions.store, self.id.clone());
        send(store, self.request, Drained { attempt, cut }).await?;
        let ready = receive(store, &self.id, |_: &Ready| true).await;
        let Ready { timeline, owner } = &ready;
        let is_new = timeline.cause == Cause::Switchover && timeline.log == owner.key;
        let origin = timeline.origin.as_ref();
        // A fenced cluster may make further cuts, all with the same work.
        let branch = origin
            .filter(|origin| {
                is_new && origin.from.as_deref() == Some(self.log) && origin.cut >= cut
            })
            .ok_or("the standby's timeline does not begin at the final cut")?
            .cut;
        Ok((ready, branch))
    }
}
