//! Jobs that were activated, but have reached no worker.

use std::time::Duration;

use skep_protocol::values::{ActivatedJob, Job};
use skep_protocol::{Command, JobIntent, Key};

/// A job that has to be returned to its partition.
#[derive(Debug, Clone)]
pub struct Undelivered {
    key: i64,
    retries: i32,
    lease_token: String,
}

impl Undelivered {
    /// The job with this key, which had `retries` left, and the token of its lease if it has one.
    pub fn new(key: i64, retries: i32, lease_token: String) -> Undelivered {
        Undelivered {
            key,
            retries,
            lease_token,
        }
    }

    /// The command that returns the job with unchanged retries, to be activatable after `pause`.
    /// Unlike YIELD, it is accepted under backpressure.
    pub fn into_command(self, reason: &str, pause: Duration) -> Command {
        let job = Job {
            retries: self.retries,
            lease_token: self.lease_token,
            error_message: reason.to_owned(),
            retry_back_off: pause.as_millis() as i64,
            // No worker has failed, so the back-off policy of its type does not apply.
            is_undelivered: true,
            deadline: -1,
            recurring_time: -1,
            ..Job::default()
        };
        Command::new(Key(self.key), JobIntent::Fail, job)
    }
}

impl From<&ActivatedJob> for Undelivered {
    fn from(activated: &ActivatedJob) -> Undelivered {
        let (retries, lease_token) = match &activated.job {
            Some(job) => (job.retries, job.lease_token.clone()),
            None => Default::default(),
        };
        Undelivered::new(activated.key, retries, lease_token)
    }
}

#[cfg(test)]
mod tests {
    use skep_protocol::RecordValue;

    use super::*;

    #[test]
    fn returned_job_keeps_its_retries_and_skips_the_policy() {
        let undelivered = Undelivered::new(7, 3, "lease".to_owned());
        let RecordValue::Job(job) = undelivered.into_command("lost", Duration::ZERO).value else {
            panic!("it is no job");
        };
        assert_eq!(
            (job.retries, &*job.lease_token, job.is_undelivered),
            (3, "lease", true)
        );
    }
}
