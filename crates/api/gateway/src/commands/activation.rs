//! Activates jobs on one partition.
//!
//! **Invariant**: activated jobs are either taken by the caller or returned. A command in flight
//! cannot be called back, so its answer is awaited even if the caller has left; otherwise its jobs
//! would stay activated until their timeout.

use std::sync::Arc;
use std::time::Duration;

use skep_dispatch::{BrokerError, Undelivered};
use skep_protocol::values::JobBatch;
use skep_protocol::{JobBatchIntent, PartitionId, RecordValue, ResponseResult};
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::Gateway;
use super::polls::hand_back;
use crate::access::Caller;
use crate::failure::Failure;
use crate::job_scopes::Worker;
use crate::secrets;

/// Activated jobs. They are returned to the partition if this is dropped before they are taken.
pub struct Activated {
    gateway: Arc<Gateway>,
    batch: JobBatch,
    /// Whether jobs were taken out for a missing secret, so that others can take their places.
    pub has_withheld: bool,
}

impl Activated {
    /// Takes charge of the jobs that a partition has activated, and fills in their secrets.
    pub async fn new(gateway: Arc<Gateway>, caller: &Caller, batch: JobBatch) -> Activated {
        if let Some(principal) = caller.principal() {
            gateway.config.calls.skipped.record(principal, &batch);
        }
        let mut activated = Activated {
            gateway,
            batch,
            has_withheld: false,
        };
        let mut jobs = activated.batch.jobs.iter().flat_map(|one| &one.job);
        if jobs.any(|job| !job.secret_references.is_empty()) {
            let count = activated.batch.jobs.len();
            // Boxed, because it is large and rare.
            Box::pin(secrets::fill(&activated.gateway, &mut activated.batch)).await;
            activated.has_withheld = activated.batch.jobs.len() < count;
        }
        activated
    }

    /// Takes the jobs: the caller then has to deliver or return them.
    pub fn take(mut self) -> JobBatch {
        std::mem::take(&mut self.batch)
    }
}

impl Drop for Activated {
    fn drop(&mut self) {
        let jobs: Vec<Undelivered> = self.batch.jobs.iter().map(Undelivered::from).collect();
        // Without a runtime the process is ending, and the jobs become available after their
        // timeout.
        if let (false, Ok(runtime)) = (jobs.is_empty(), tokio::runtime::Handle::try_current()) {
            let gateway = Arc::clone(&self.gateway);
            runtime.spawn(async move {
                let reason = "The request that asked for the job was over when it came";
                hand_back(&gateway, jobs, reason, Duration::ZERO).await;
            });
        }
    }
}

/// Why no jobs were activated.
pub enum NotActivated {
    /// The partition did not answer. Another one may, or this one later.
    Unanswered(BrokerError),
    /// No partition can activate jobs; the client gets this failure.
    Failed(Failure),
}

/// Activates jobs as `wanted` says, and waits for them up to the request timeout.
pub async fn activate_on(
    gateway: &Arc<Gateway>,
    worker: &Worker,
    partition: PartitionId,
    wanted: JobBatch,
) -> Result<Activated, NotActivated> {
    let wanted = JobBatch {
        fills_secrets: true,
        ..wanted
    };
    let (command, caller) = (worker.scope.activate(wanted), worker.caller.clone());
    let (teller, told) = oneshot::channel();
    let executing = Arc::clone(gateway);
    tokio::spawn(async move {
        let answer = executing.brokers.execute(partition, &command).await;
        let result = match batch_of(answer) {
            Ok(batch) => Ok(Activated::new(executing, &caller, batch).await),
            Err(error) => Err(error),
        };
        // If the caller has left, the result is dropped here, which returns the jobs.
        let _ = teller.send(result);
    });
    match timeout(gateway.config.request_timeout, told).await {
        Ok(Ok(result)) => result,
        Ok(Err(_)) => Err(NotActivated::Failed(Failure::Unexpected(
            "ACTIVATE ended without an answer".to_owned(),
        ))),
        Err(_) => Err(NotActivated::Unanswered(BrokerError::Timeout)),
    }
}

fn batch_of(answer: Result<ResponseResult, BrokerError>) -> Result<JobBatch, NotActivated> {
    let event = answer
        .map_err(|error| match error {
            BrokerError::FeatureLevel { .. } => NotActivated::Failed(error.into()),
            error => NotActivated::Unanswered(error),
        })?
        .map_err(|rejection| {
            let intent = JobBatchIntent::Activate.into();
            NotActivated::Failed(Failure::Rejected { intent, rejection })
        })?;
    match event.value {
        RecordValue::JobBatch(batch) => Ok(batch),
        _ => Err(NotActivated::Failed(Failure::unexpected_answer(
            "ACTIVATE", &event,
        ))),
    }
}
