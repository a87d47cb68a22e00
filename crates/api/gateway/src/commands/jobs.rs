//! Commands about single jobs. The engine decides whether a job exists and may be changed.

use skep_protocol::values::Job;
use skep_protocol::{Command, JobIntent, Key};

use super::{Gateway, Terms, variables_of};
use crate::failure::Failure;

/// The job record of a command, without any times.
pub fn job() -> Job {
    Job {
        deadline: -1,
        recurring_time: -1,
        ..Job::default()
    }
}

/// Completes, fails or updates a job, or throws an error, as the intent says.
pub async fn change(
    gateway: &Gateway,
    key: i64,
    intent: JobIntent,
    mut job: Job,
    terms: Terms,
) -> Result<(), Failure> {
    job.variables = variables_of(job.variables)?;
    let command = Command::new(Key(key), intent, job);
    gateway.on_referred(command, terms).await.map(drop)
}
