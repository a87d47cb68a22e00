//! Sends the jobs of a wait only to a responsive node, and returns jobs that were never sent
//! (docs/internals/job-activation.md).
//!
//! **Invariant**: only jobs that never left this node are returned, so no worker has them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::{StreamExt, stream};
use skep_dispatch::{BrokerError, Brokers, Undelivered};
use skep_protocol::node_message::{JobsFound, NodeAnswer, NodeRefusal};
use skep_protocol::values::{ActivatedJob, JobBatch};
use skep_protocol::{Command, Key, NodeId, PartitionId, RecordValue};
use skep_system::memory::{LARGE_BYTES, Reserved};
use tokio::time::sleep;
use tracing::warn;

use crate::local_partitions::LocalPartitions;

/// A node that sent a request this shortly before an activation is not probed. So a busy gateway
/// pays nothing, and one that hangs loses little more than with its requests in flight.
const RECENTLY: Duration = Duration::from_millis(20);

/// Jobs this close to their timeout are left to it: by the time that the command is processed,
/// another worker might have them.
const TIMEOUT_MARGIN: Duration = Duration::from_secs(5);

/// Jobs of one wait that are returned at once, which leaves the inbox to clients.
const RETURNED_AT_ONCE: usize = 16;

/// Pause before a job is returned again to a partition without a leader.
const ELECTION_PAUSE: Duration = Duration::from_millis(100);

/// Jobs that are returned if this is dropped, as with the connection.
struct Unsent {
    local: Arc<LocalPartitions>,
    jobs: Vec<ActivatedJob>,
    since: Instant,
    /// For how long they may be returned.
    time_limit: Duration,
    reason: &'static str,
}

/// Passes on what a wait of `node` has found, unless the node is silent and fails the `probe`.
pub(crate) async fn if_responsive(
    local: &Arc<LocalPartitions>,
    node: NodeId,
    mut found: JobsFound,
    job_timeout: Duration,
    probe: impl Future<Output = bool>,
) -> Result<JobsFound, BrokerError> {
    let waits = &local.remote_waits;
    if found.batch.jobs.is_empty() || waits.was_heard_within(node, found.took + RECENTLY) {
        return Ok(found);
    }
    let mut unsent = Unsent {
        local: Arc::clone(local),
        jobs: std::mem::take(&mut found.batch.jobs),
        since: Instant::now(),
        time_limit: job_timeout.saturating_sub(found.took + TIMEOUT_MARGIN),
        reason: "The gateway that asked for the job did not respond",
    };
    if !probe.await {
        // Otherwise its next wait would take the same jobs.
        waits.withdraw_all(node);
        // Jobs that cannot be returned are better sent: the node may only be slow.
        if unsent.since.elapsed() < unsent.time_limit {
            let message = format!("node {node} did not answer a probe, so its jobs were returned");
            return Err(BrokerError::Unavailable { message });
        }
    }
    local.fence.check_lease()?;
    found.batch.jobs = std::mem::take(&mut unsent.jobs);
    Ok(found)
}

/// Encodes an answer for another node. If its jobs exceed the memory budget, it returns them and
/// refuses the request instead.
pub(crate) fn encode_within_budget(local: &Arc<LocalPartitions>, answer: NodeAnswer) -> Bytes {
    let encoded = answer.encode();
    let (NodeAnswer::Jobs(JobsFound { batch, .. })
    | NodeAnswer::Event(Command {
        value: RecordValue::JobBatch(batch),
        ..
    })) = answer
    else {
        return match encoded.len() < LARGE_BYTES {
            true => encoded.into(),
            false => Bytes::from_owner(local.capacity.memory.count_unsent(encoded)),
        };
    };
    match local.capacity.memory.for_answer(encoded.len()) {
        Ok(None) => encoded.into(),
        Ok(Some(memory)) => Bytes::from_owner(Reserved(encoded, vec![memory])),
        Err(error) => {
            let deadline = batch
                .jobs
                .iter()
                .flat_map(|one| &one.job)
                .map(|job| job.deadline)
                .min();
            let left_ms = deadline
                .unwrap_or(0)
                .saturating_sub(local.node.clock.now_ms());
            let left = Duration::from_millis(left_ms.clamp(0, batch.timeout.max(0)).unsigned_abs());
            drop(Unsent {
                local: Arc::clone(local),
                jobs: batch.jobs,
                since: Instant::now(),
                time_limit: left.saturating_sub(TIMEOUT_MARGIN),
                reason: "The broker had no memory left for the job; fetch fewer variables, or raise zeebe.memory.budget",
            });
            NodeAnswer::Refusal(NodeRefusal::Exhausted, error.to_string())
                .encode()
                .into()
        }
    }
}

impl Drop for Unsent {
    fn drop(&mut self) {
        // Without a runtime the process is ending.
        if !self.jobs.is_empty()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            let (local, since, time_limit) = (Arc::clone(&self.local), self.since, self.time_limit);
            let (jobs, reason) = (std::mem::take(&mut self.jobs), self.reason);
            let hand_back = move |job| {
                let local = Arc::clone(&local);
                async move {
                    if since.elapsed() < time_limit {
                        hand_back(&local, job, reason).await;
                    }
                }
            };
            runtime.spawn(stream::iter(jobs).for_each_concurrent(RETURNED_AT_ONCE, hand_back));
        }
    }
}

/// Returns to the next leader the jobs that this node activated as it lost the leadership.
pub async fn return_undelivered(brokers: Arc<dyn Brokers>, batch: JobBatch, since: Instant) {
    let time_limit =
        Duration::from_millis(batch.timeout.unsigned_abs()).saturating_sub(TIMEOUT_MARGIN);
    let brokers = &*brokers;
    let send = |job| async move {
        let (partition, command) = failure_of(
            job,
            "The leader changed before the job was sent to its worker",
        );
        while since.elapsed() < time_limit {
            match brokers.execute(partition, &command).await {
                Ok(_) => return,
                Err(
                    BrokerError::PartitionLeaderMismatch { .. }
                    | BrokerError::Unavailable { .. }
                    | BrokerError::NotActive { .. },
                ) => sleep(ELECTION_PAUSE).await,
                // It may have been executed, and a repetition could fail another worker's activation.
                Err(error) => return not_returned(command.key, &error),
            }
        }
    };
    stream::iter(batch.jobs)
        .for_each_concurrent(RETURNED_AT_ONCE, send)
        .await;
}

fn failure_of(job: ActivatedJob, reason: &str) -> (PartitionId, Command) {
    let command = Undelivered::from(&job).into_command(reason, Duration::ZERO);
    (PartitionId(command.key.partition() as u32), command)
}

async fn hand_back(local: &LocalPartitions, activated: ActivatedJob, reason: &str) {
    let (partition, command) = failure_of(activated, reason);
    let key = command.key;
    // A rejection means that the job is no longer activated.
    if let Err(error) = local.execute(partition, command).await {
        not_returned(key, &error);
    }
}

fn not_returned(key: Key, error: &BrokerError) {
    warn!(job_key = key.0, %error, "a job could not be returned; it stays activated until its timeout");
}
