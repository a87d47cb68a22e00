//! Sends the jobs of a wait only to a node that is responsive (docs/internals/job-activation.md).
//!
//! **Invariant**: only jobs that never left this node are returned, so no worker has them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::{StreamExt, stream};
use skep_gateway::BrokerError;
use skep_protocol::node_message::JobsFound;
use skep_protocol::values::{ActivatedJob, Job};
use skep_protocol::{Command, JobIntent, Key, NodeId, PartitionId};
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

/// Jobs that are returned if this is dropped, as with the connection.
struct Unsent {
    local: Arc<LocalPartitions>,
    jobs: Vec<ActivatedJob>,
    since: Instant,
    /// For how long they may be returned.
    time_limit: Duration,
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
    found.batch.jobs = std::mem::take(&mut unsent.jobs);
    Ok(found)
}

impl Drop for Unsent {
    fn drop(&mut self) {
        // Without a runtime the process is ending.
        if !self.jobs.is_empty()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            let (local, since, time_limit) = (Arc::clone(&self.local), self.since, self.time_limit);
            let jobs = std::mem::take(&mut self.jobs);
            let hand_back = move |job| {
                let local = Arc::clone(&local);
                async move {
                    if since.elapsed() < time_limit {
                        hand_back(&local, job).await;
                    }
                }
            };
            runtime.spawn(stream::iter(jobs).for_each_concurrent(RETURNED_AT_ONCE, hand_back));
        }
    }
}

/// Fails a job with unchanged retries. Unlike YIELD, this is accepted under backpressure.
async fn hand_back(local: &LocalPartitions, activated: ActivatedJob) {
    let (key, job) = (Key(activated.key), activated.job.unwrap_or_default());
    let job = Job {
        retries: job.retries,
        lease_token: job.lease_token,
        error_message: "The gateway that asked for the job did not respond".to_owned(),
        deadline: -1,
        recurring_time: -1,
        ..Job::default()
    };
    let command = Command::new(key, JobIntent::Fail, job);
    // A rejection means that the job is no longer activated.
    if let Err(error) = local
        .execute(PartitionId(key.partition() as u32), command)
        .await
    {
        warn!(job_key = key.0, %error, "a job could not be returned; it stays activated until its timeout");
    }
}
