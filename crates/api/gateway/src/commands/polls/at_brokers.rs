//! A long poll that waits at the brokers, so that jobs are activated in the batch that creates them.
//!
//! **Invariant**: the jobs that a poll has delivered and those that its waits may still bring never
//! exceed the number that the client wants.

use futures::FutureExt;
use skep_dispatch::Leader;
use skep_protocol::node_message::JobWait;
use skep_protocol::values::JobBatch;
use skep_protocol::{NodeId, PartitionId};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::kept::{Left, WorkerKey};
use super::{Broken, ClientJob, Found, Poll};
use crate::commands::waits::{Waited, Waits};
use crate::coverage::Placement;
use crate::failure::Failure;
use crate::limits::{
    KEPT_JOB_TIMEOUT_MS_MIN, KEPT_STREAK_MIN, SKIPPED_PROBE_DELAY, WITHDRAWAL_GRACE,
};

/// What the waits of one placement have brought.
#[derive(Default)]
struct Round {
    delivered: i32,
    /// Partitions that may have more jobs.
    more: Vec<PartitionId>,
    has_failed: bool,
}

impl<J: ClientJob> Poll<J> {
    /// Waits until there are jobs or the time is over.
    pub(super) async fn wait(&self, until: Instant) -> Result<(), Broken> {
        let gateway = &self.gateway;
        let jobs = usize::try_from(self.wanted.max_jobs_to_activate).unwrap_or(0);
        let probe_timeout = gateway.config.long_polling.probe_timeout;
        // A waiter is not woken for forbidden jobs, so only a probe learns of them.
        let probe_after = match self.worker.is_restricted() {
            true => probe_timeout
                .min(SKIPPED_PROBE_DELAY)
                .min((until - Instant::now()) / 2),
            false => probe_timeout,
        };
        let (mut has_failed, mut probe_at) = (false, Instant::now() + probe_after);
        let mut turn = gateway.polls.next();
        let mut left = match gateway.brokers.topology().leader_nodes().len() {
            0 | 1 => Left::default(),
            _ => gateway.kept_waits.take(&self.worker_key(), &self.wanted),
        };
        loop {
            let can_wait = !has_failed && gateway.brokers.job_waits().is_some();
            let nodes_max = if can_wait { jobs } else { 0 };
            let mut placement =
                gateway
                    .coverage
                    .place(&self.line, &*gateway.brokers, nodes_max, turn);
            let must_ask = placement.is_partial || Instant::now() >= probe_at;
            if must_ask || !left.waits.fit(&placement.nodes, jobs) {
                left = Left::default();
            }
            if must_ask {
                if Box::pin(self.pass(turn)).await? != Found::Nothing {
                    return Ok(());
                }
                (placement.is_partial, probe_at) = (false, Instant::now() + probe_timeout);
            }
            let round = self
                .round(placement, std::mem::take(&mut left), until.min(probe_at))
                .await?;
            if round.delivered > 0 {
                return self.collect_more(round).await;
            }
            (has_failed, turn) = (round.has_failed, turn.wrapping_add(1));
            // After a failure, the next pass learns the reason.
            if !has_failed && Instant::now() >= until {
                return Ok(());
            }
        }
    }

    /// Calls other polls for a backlog.
    pub(super) fn reinforce(&self, node: Option<NodeId>) {
        let polls = self.gateway.config.long_polling.min_empty_responses.max(1);
        self.gateway.coverage.reinforce(&self.line, node, polls);
    }

    fn worker_key(&self) -> WorkerKey {
        let caller = self.worker.caller_id().map(str::to_owned);
        (self.line.clone(), self.wanted.worker.clone(), caller)
    }

    /// Waits at the brokers that the last poll has left no wait at, and delivers what the first
    /// answer brings.
    async fn round(
        &self,
        mut placement: Placement<'_>,
        left: Left,
        until: Instant,
    ) -> Result<Round, Broken> {
        let Left { mut waits, streak } = left;
        let open = Vec::from_iter(
            placement
                .nodes
                .iter()
                .filter(|node| waits.count_at(**node) == 0),
        );
        let jobs = self.wanted.max_jobs_to_activate - waits.reserved() as i32;
        let nodes = open.len() as i32;
        for (node, place) in open.into_iter().zip(0..) {
            let wanted = JobBatch {
                max_jobs_to_activate: jobs / nodes + i32::from(place < jobs % nodes),
                ..self.wanted.clone()
            };
            waits.add(
                &self.gateway,
                &self.worker.caller,
                *node,
                JobWait {
                    scope: self.worker.scope.clone(),
                    wanted,
                    only_new: false,
                },
            );
        }
        let mut stopped = self.gateway.stop.subscribe();
        let first = tokio::select! {
            biased;
            () = self.out.closed() => return Err(Broken::Ended),
            waited = waits.next() => Some(waited),
            _ = &mut placement.recalled => None,
            () = sleep_until(until) => None,
            // An error means that the gateway is gone, which is a stop as well.
            _ = stopped.wait_for(|stopped| *stopped) => return Err(Broken::Failed(Failure::Stopping)),
        };
        let is_spread = placement.nodes.len() > 1;
        drop(placement);
        let may_keep = streak >= KEPT_STREAK_MIN && self.wanted.timeout >= KEPT_JOB_TIMEOUT_MS_MIN;
        if !may_keep {
            waits.withdraw_except(&[]);
        }
        let (mut round, mut next) = (Round::default(), first);
        while let Some(waited) = next {
            self.take(waited, &mut round).await?;
            // The message may be full.
            let has_room = round.delivered < self.wanted.max_jobs_to_activate;
            next = (may_keep && has_room)
                .then(|| waits.next().now_or_never())
                .flatten();
        }
        if !may_keep || round.delivered == 0 || round.has_failed || !round.more.is_empty() {
            self.settle(std::mem::take(&mut waits), &mut round).await?;
        }
        if is_spread && round.delivered > 0 {
            let (kept, left) = (&self.gateway.kept_waits, Left { waits, streak });
            kept.put(self.worker_key(), &self.wanted, left);
        }
        Ok(round)
    }

    /// Withdraws the waits, and delivers their jobs.
    async fn settle(&self, mut waits: Waits, round: &mut Round) -> Result<(), Broken> {
        waits.withdraw_except(&[]);
        let mut until = Instant::now() + self.gateway.config.request_timeout;
        while waits.reserved() > 0 {
            if round.delivered > 0 {
                until = until.min(Instant::now() + WITHDRAWAL_GRACE);
            }
            // Jobs that arrive later are returned.
            let Ok(waited) = timeout_at(until, waits.next()).await else {
                break;
            };
            self.take(waited, round).await?;
        }
        Ok(())
    }

    async fn take(&self, waited: Waited, round: &mut Round) -> Result<(), Broken> {
        let Some((activated, more)) = waited else {
            round.has_failed = true;
            return Ok(());
        };
        let mut batch = activated.take();
        self.remove_duplicates(&mut batch);
        round.more.extend(more);
        round.delivered = round
            .delivered
            .saturating_add(self.deliver(batch.jobs).await?);
        if batch.truncated && J::IN_ONE_MESSAGE && round.delivered > 0 {
            // The message is full; others may try for the rest.
            round.delivered = self.wanted.max_jobs_to_activate;
        }
        Ok(())
    }

    /// Asks the partitions that may have more jobs, and calls other polls for what is left.
    async fn collect_more(&self, round: Round) -> Result<(), Broken> {
        let Some(last) = round.more.last().copied() else {
            return Ok(());
        };
        let gateway = &self.gateway;
        let is_full = round.delivered >= self.wanted.max_jobs_to_activate
            || Box::pin(self.ask_in_turn(round.more, round.delivered)).await? == Found::AllWanted;
        if is_full && let Some(Leader::Known(node)) = gateway.brokers.topology().leader(last) {
            self.reinforce(Some(node));
        }
        Ok(())
    }
}
