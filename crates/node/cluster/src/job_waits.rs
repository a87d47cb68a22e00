//! Serves the activations that wait on this node, for its own gateway and for others
//! (docs/internals/job-activation.md).
//!
//! **Invariant**: a wait that is dropped, as with its connection, leaves the table. One that is
//! withdrawn after a partition has claimed it still gets its jobs.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::FutureExt;
use futures::future::{Fuse, FusedFuture};
use skep_dispatch::{BrokerError, Withdrawal};
use skep_partition::{JobWaiters, Parking, Refusal};
use skep_protocol::node_message::{JobWait, JobsFound, NodeAnswer};
use skep_protocol::values::JobBatch;
use skep_protocol::{NodeId, PartitionId, RecordValue, RequestId, ResponseResult};

use crate::job_delivery::if_responsive;
use crate::local_partitions::{LocalPartitions, of_failure};
use crate::requests::{Answer, Waiting};

/// Another node's wait, which is unregistered when this is dropped.
struct Registered {
    local: Arc<LocalPartitions>,
    from: NodeId,
    id: u64,
}

impl Drop for Registered {
    fn drop(&mut self) {
        self.local.remote_waits.withdraw(self.from, self.id);
    }
}

/// An entry of [`JobWaiters`], which is removed when this is dropped.
struct Parked<'a> {
    waiters: &'a JobWaiters,
    job_type: &'a str,
    request: RequestId,
}

impl Parked<'_> {
    /// Waits for a partition's answer; `None` if the wait was withdrawn before one claimed it.
    async fn answer(
        self,
        waiting: &mut Waiting<'_>,
        withdrawal: &mut Fuse<Withdrawal>,
    ) -> Option<Answer> {
        let stopped = Err(Refusal::LeaderLost);
        if !withdrawal.is_terminated() {
            tokio::select! {
                biased;
                answer = &mut waiting.answer => return Some(answer.unwrap_or(stopped)),
                _ = withdrawal => {}
            }
        }
        match self.waiters.withdraw(self.job_type, self.request) {
            true => None,
            false => Some((&mut waiting.answer).await.unwrap_or(stopped)),
        }
    }
}

impl Drop for Parked<'_> {
    fn drop(&mut self) {
        self.waiters.withdraw(self.job_type, self.request);
    }
}

impl LocalPartitions {
    /// Whether a partition may activate jobs for waiters now.
    pub fn admits_waiters(&self, partition: PartitionId) -> bool {
        let target = self.partitions.get(partition);
        target.is_some_and(|target| target.inbox.admission.may_activate())
            && self.gate.accepts(partition)
            && self.fence.refusal().is_none()
            && self.is_permitted()
    }

    /// Counts a waiter as a command of the partition that has claimed it.
    pub fn waiter_claimed(&self, partition: PartitionId, request: RequestId) {
        self.requests.assign(request, partition);
        if let Some(target) = self.partitions.get(partition) {
            target.counters.submitted(Ok(()));
        }
    }

    /// Serves another node's wait, which can be withdrawn as soon as this call has returned.
    /// `probe` tells whether that node responds.
    pub(crate) fn serve_wait(
        self: Arc<Self>,
        from: NodeId,
        id: u64,
        wait: JobWait,
        probe: impl Future<Output = bool>,
    ) -> impl Future<Output = NodeAnswer> {
        let withdrawal = self.remote_waits.register(from, id);
        let registered = Registered {
            local: self,
            from,
            id,
        };
        async move {
            let local = &registered.local;
            let timeout = Duration::from_millis(wait.wanted.timeout.unsigned_abs());
            let found = match local.await_jobs(&wait, false, withdrawal).await {
                Ok(found) => if_responsive(local, from, found, timeout, probe).await,
                Err(error) => Err(error),
            };
            drop(registered);
            found.map_or_else(|error| of_failure(&error), NodeAnswer::Jobs)
        }
    }

    /// Activates jobs on a partition that this node leads, as soon as one has any.
    pub(crate) async fn await_jobs(
        &self,
        wait: &JobWait,
        is_local: bool,
        withdrawal: Withdrawal,
    ) -> Result<JobsFound, BrokerError> {
        let mut withdrawal = withdrawal.fuse();
        let (waiters, wanted) = (&*self.job_waiters, &wait.wanted);
        // A waiter that gets no jobs keeps its place in the line.
        let arrival = self.requests.next_number();
        let mut asked = 0;
        // Others may keep taking the jobs first. The gateway then decides whether to go on.
        while asked <= 2 * self.partitions.iter().len() {
            let (mut waiting, assignment) = self.requests.begin_unassigned();
            let request = waiting.id;
            let parking = waiters.park(wait, request, (arrival, is_local), &mut self.led());
            let (begun, result) = match parking {
                Parking::Refused => return Err(unavailable("the activation cannot wait here")),
                Parking::Ask(partition) => {
                    asked += 1;
                    let command = wait.scope.activate(wanted.clone());
                    (
                        Instant::now(),
                        Box::pin(self.execute(partition, command)).await?,
                    )
                }
                Parking::Parked => {
                    let parked = Parked {
                        waiters,
                        job_type: &wanted.job_type,
                        request,
                    };
                    // Checked after parking, so that no wait escapes the fence's eviction.
                    if let Err(refusal) = self.fence.admit()
                        && waiters.withdraw(&wanted.job_type, request)
                    {
                        return Err(refusal);
                    }
                    let Some(answer) = parked.answer(&mut waiting, &mut withdrawal).await else {
                        break;
                    };
                    // An evicted waiter has no partition.
                    let Some(&(partition, claimed)) = assignment.get() else {
                        continue;
                    };
                    (claimed, self.acknowledge(partition, answer)?)
                }
            };
            let batch = batch_of(result)?;
            if batch.jobs.is_empty() {
                continue;
            }
            // Jobs that are newer than those which ended a wait are left to the next poll.
            let is_full = batch.truncated || batch.jobs.len() as i32 >= wanted.max_jobs_to_activate;
            let more = match is_full || parking != Parking::Parked {
                true => waiters.undrained(wanted, &wait.scope, &mut self.led()),
                false => Vec::new(),
            };
            let took = begun.elapsed();
            return Ok(JobsFound { batch, more, took });
        }
        Ok(JobsFound::default())
    }

    fn led(&self) -> impl Iterator<Item = PartitionId> {
        self.partitions
            .iter()
            .filter(|one| one.leads_consensus())
            .map(|one| one.id)
    }
}

fn batch_of(result: ResponseResult) -> Result<JobBatch, BrokerError> {
    match result.map(|event| event.value) {
        Ok(RecordValue::JobBatch(batch)) => Ok(batch),
        Ok(_) => Err(unavailable("the answer to an activation is no job batch")),
        Err(rejection) => Err(unavailable(&rejection.reason)),
    }
}

fn unavailable(message: &str) -> BrokerError {
    let message = message.to_owned();
    BrokerError::Unavailable { message }
}
