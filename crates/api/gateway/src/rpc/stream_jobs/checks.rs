//! Asks the partitions which jobs of a registration have finished. Only they know it: a worker may
//! answer through any gateway, and a job can be cancelled or time out.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use skep_dispatch::BrokerError;
use skep_protocol::values::{HeldJob, JobBatch};
use skep_protocol::{Key, PartitionId};
use tokio::time::Instant;
use tonic::Status;

use super::{Answer, Pusher};
use crate::commands::{NotActivated, activate_on};
use crate::limits::{
    STREAM_CHECK_JOBS_MAX, STREAM_CHECK_PAUSE_IDLE, STREAM_CHECK_PAUSE_MAX, STREAM_CHECK_PAUSE_MIN,
    STREAM_CHECK_PAUSE_PER_JOB,
};

/// The status checks of a registration.
#[derive(Default)]
pub struct Checks {
    pub answers: FuturesUnordered<BoxFuture<'static, Checked>>,
    /// Partitions where an activation has skipped jobs. These are not announced again.
    pub skipped: BTreeSet<PartitionId>,
    asked: BTreeSet<PartitionId>,
    /// When the current pause began; `None` while there is nothing to check.
    since: Option<Instant>,
    /// Grows while the checks find no change.
    backoff: Duration,
}

/// A partition's answer to a check.
pub struct Checked {
    partition: PartitionId,
    asked: Vec<HeldJob>,
    answer: Answer,
}

/// Groups jobs for the requests to their partitions.
pub fn by_partition(jobs: impl Iterator<Item = HeldJob>) -> BTreeMap<PartitionId, Vec<HeldJob>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for job in jobs {
        let group = groups
            .entry(PartitionId(Key(job.key).partition() as u32))
            .or_default();
        if group.len() < STREAM_CHECK_JOBS_MAX {
            group.push(job);
        }
    }
    groups
}

impl Pusher {
    /// When the next check is due.
    pub(super) fn next_check(&mut self, now: Instant) -> Option<Instant> {
        let (count, needs_room) = self.clients(|all| (all.held_count(), all.needs_room()));
        if count == 0 && self.checks.skipped.is_empty() {
            self.checks.since = None;
            return None;
        }
        // A job must not seem late because its end was noticed late.
        let idle = (self.registration.job_timeout() / 8)
            .clamp(STREAM_CHECK_PAUSE_MAX, STREAM_CHECK_PAUSE_IDLE);
        let pause = match needs_room {
            true => self.checks.backoff.max(STREAM_CHECK_PAUSE_MIN),
            false => idle,
        };
        let since = *self.checks.since.get_or_insert(now);
        Some(since + pause + STREAM_CHECK_PAUSE_PER_JOB * count as u32)
    }

    /// Asks each partition with held jobs, unless it has yet to answer the last check.
    pub(super) fn check(&mut self) {
        self.checks.since = None;
        self.checks.backoff =
            (self.checks.backoff * 2).clamp(STREAM_CHECK_PAUSE_MIN, STREAM_CHECK_PAUSE_MAX);
        for partition in std::mem::take(&mut self.checks.skipped) {
            self.await_turn(partition);
        }
        for (partition, asked) in self.clients(|all| by_partition(all.held())) {
            if !self.checks.asked.insert(partition) {
                continue;
            }
            let batch = JobBatch {
                held: asked.clone(),
                ..self.activation(0)
            };
            let (gateway, worker) = (Arc::clone(&self.gateway), self.worker.clone());
            let checked = async move {
                let answer = activate_on(&gateway, &worker, partition, batch).await;
                Checked {
                    partition,
                    asked,
                    answer,
                }
            };
            self.checks.answers.push(checked.boxed());
        }
    }

    pub(super) fn checked(&mut self, checked: Checked) -> Result<(), Status> {
        self.checks.asked.remove(&checked.partition);
        let found = match checked.answer {
            Ok(activated) => activated.take().held,
            Err(NotActivated::Unanswered(BrokerError::ResourceExhausted { .. })) => return Ok(()),
            Err(NotActivated::Unanswered(_)) => Vec::new(),
            Err(NotActivated::Failed(failure)) => return Err(failure.into()),
        };
        if !found.is_empty() && found != checked.asked {
            self.checks.backoff = Duration::ZERO;
        }
        self.clients(|all| all.update(&checked.asked, &found));
        Ok(())
    }
}
