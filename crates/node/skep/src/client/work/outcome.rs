//! What became of a job, and how the broker and the user are told.

use std::cell::Cell;
use std::time::Duration;

use skep_gateway::proto;

use crate::client::Gateway;
use crate::retry::with_retries;
use crate::text;

/// What became of a job.
pub enum Outcome {
    /// It is done, with these variables.
    Complete(String),
    /// It has failed with this message, and has one retry less.
    Fail(String),
    /// It has failed, and a retry would only repeat its effects.
    Incident(String),
    /// It ends with a BPMN error.
    Throw {
        code: String,
        message: String,
        variables: String,
    },
    /// It is given back with all its retries.
    Return,
}

impl Outcome {
    /// Tells the broker. Returns whether the job still existed.
    pub async fn report(
        &self,
        gateway: &Gateway,
        job: &proto::ActivatedJob,
        backoff: Duration,
    ) -> Result<bool, tonic::Status> {
        let answered = with_retries(async || {
            self.send(gateway.clone(), job, backoff)
                .await
                .map(tonic::Response::new)
        })
        .await;
        match answered.result {
            Ok(()) => Ok(true),
            // An earlier attempt has probably succeeded, and its response was lost.
            Err(status) if status.code() == tonic::Code::NotFound => Ok(answered.maybe_before),
            Err(status) => Err(status),
        }
    }

    async fn send(
        &self,
        mut gateway: Gateway,
        job: &proto::ActivatedJob,
        backoff: Duration,
    ) -> Result<(), tonic::Status> {
        let job_key = job.key;
        let (retries, message, backoff) = match self {
            Outcome::Complete(variables) => {
                let request = proto::CompleteJobRequest {
                    job_key,
                    variables: variables.clone(),
                    ..Default::default()
                };
                return gateway.complete_job(request).await.map(drop);
            }
            Outcome::Throw {
                code,
                message,
                variables,
            } => {
                let request = proto::ThrowErrorRequest {
                    job_key,
                    error_code: code.clone(),
                    error_message: message.clone(),
                    variables: variables.clone(),
                    ..Default::default()
                };
                return gateway.throw_error(request).await.map(drop);
            }
            Outcome::Fail(message) => (job.retries - 1, message.as_str(), backoff),
            Outcome::Incident(message) => (0, message.as_str(), Duration::ZERO),
            Outcome::Return => (job.retries, "The worker has stopped", Duration::ZERO),
        };
        let request = proto::FailJobRequest {
            job_key,
            retries,
            error_message: message.to_owned(),
            retry_back_off: i64::try_from(backoff.as_millis()).unwrap_or(i64::MAX),
            ..Default::default()
        };
        gateway.fail_job(request).await.map(drop)
    }
}

/// Counts outcomes.
#[derive(Default)]
pub struct Tally {
    completed: Cell<u64>,
    failed: Cell<u64>,
    thrown: Cell<u64>,
}

impl Tally {
    pub fn count(&self, outcome: &Outcome) {
        let counter = match outcome {
            Outcome::Complete(_) => &self.completed,
            Outcome::Fail(_) | Outcome::Incident(_) => &self.failed,
            Outcome::Throw { .. } => &self.thrown,
            Outcome::Return => return,
        };
        counter.set(counter.get() + 1);
    }

    pub fn summary(&self, job_type: &str) -> String {
        let jobs = text::counted(self.completed.get(), "job");
        let mut summary = format!("Completed {jobs} of type {}", text::line(job_type));
        for (count, noun) in [
            (self.failed.get(), "failure"),
            (self.thrown.get(), "BPMN error"),
        ] {
            if count > 0 {
                summary.push_str(&format!("; {}", text::counted(count, noun)));
            }
        }
        summary
    }
}
