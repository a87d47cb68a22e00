//! Workers behind a gateway. They get jobs with a lease or without, and report on them or do not. The
//! gateway puts in secrets, and tells the engine of those that it does not find.

use proptest::prelude::*;
use skep_engine::tables::jobs::JobState;
use skep_protocol::values::{self, JobBatch, JobKind, SecretReference};
use skep_protocol::{
    Command, JobBatchIntent, JobIntent, Key, RecordValue, RejectionType, SecretReferenceIntent,
};

use crate::harness::Harness;
use crate::helpers::answered;

/// How a worker gets a job.
#[derive(Debug, Clone, Copy)]
pub struct Worker {
    pub with_lease: bool,
    /// Whether its gateway finds the secrets of the job.
    pub finds_secrets: bool,
}

/// What a worker says about its job.
#[derive(Debug, Clone, Copy)]
pub enum Report {
    Complete,
    Fail {
        retries: i32,
    },
    /// Fail with a back-off.
    BackOff,
    Throw,
    /// The worker is gone, and the job times out.
    Nothing,
}

/// The lease that a worker names.
#[derive(Debug, Clone, Copy)]
pub enum Lease {
    Latest,
    Former,
    None,
}

/// Any worker.
pub fn worker() -> impl Strategy<Value = Worker> {
    let finds_secrets = prop::bool::weighted(0.8);
    (any::<bool>(), finds_secrets).prop_map(|(with_lease, finds_secrets)| Worker {
        with_lease,
        finds_secrets,
    })
}

/// Any report.
pub fn report() -> impl Strategy<Value = Report> {
    prop_oneof![
        8 => Just(Report::Complete),
        2 => (0..2).prop_map(|retries| Report::Fail { retries }),
        1 => Just(Report::BackOff),
        2 => Just(Report::Throw),
        1 => Just(Report::Nothing),
    ]
}

/// Any lease.
pub fn lease() -> impl Strategy<Value = Lease> {
    prop_oneof![Just(Lease::Latest), Just(Lease::Former), Just(Lease::None)]
}

/// Hands out jobs. Those without their secrets have an incident now.
pub fn hand_out(harness: &mut Harness, worker: Worker, max: i32) -> Vec<(Key, values::Job)> {
    let wanted = JobBatch {
        job_type: "work".to_owned(),
        timeout: 60_000,
        max_jobs_to_activate: max,
        with_lease: worker.with_lease,
        fills_secrets: true,
        ..JobBatch::default()
    };
    let activate = Command::new(Key::NONE, JobBatchIntent::Activate, wanted);
    let batch: JobBatch = answered(harness.ask(activate));
    let mut jobs = Vec::new();
    for activated in batch.jobs {
        let (key, job) = (Key(activated.key), activated.job.unwrap());
        match job.secret_references.first() {
            Some(secret) if !worker.finds_secrets => lacks(harness, key, &secret.name),
            _ => {
                check_secrets(&job);
                jobs.push((key, job));
            }
        }
    }
    jobs
}

fn lacks(harness: &mut Harness, job: Key, secret: &str) {
    let missing = SecretReference {
        name: secret.to_owned(),
        path: String::new(),
    };
    let intent = SecretReferenceIntent::ResolutionFail;
    harness.ask(Command::new(job, intent, missing)).unwrap();
}

/// Each secret of a job has a reference at its place, which the gateway replaces.
fn check_secrets(job: &values::Job) {
    let variables: serde_json::Value = serde_json::from_str(&job.variables).unwrap();
    for secret in &job.secret_references {
        let text = variables
            .pointer(&secret.path)
            .and_then(|text| text.as_str());
        let reference = format!("camunda.secrets.{}", secret.name);
        assert_eq!(text, Some(&*reference), "{}", secret.path);
    }
}

/// A worker gets a job, if there is one, and reports on it. `n` is the value of its variable.
pub fn work(harness: &mut Harness, worker: Worker, report: Report, n: i64) {
    for (key, job) in hand_out(harness, worker, 1) {
        let is_task_listener = job.kind() == JobKind::TaskListener;
        let is_listener = is_task_listener || job.kind() == values::JobKind::ExecutionListener;
        let mut value = values::Job {
            lease_token: job.lease_token,
            ..values::Job::default()
        };
        let intent = match report {
            Report::Nothing => return,
            Report::Complete => {
                if !is_task_listener {
                    value.variables = format!(r#"{{"n":{n}}}"#);
                }
                JobIntent::Complete
            }
            Report::Fail { retries } => {
                value.retries = retries;
                JobIntent::Fail
            }
            Report::BackOff => {
                (value.retries, value.retry_back_off) = (1, 1_500);
                JobIntent::Fail
            }
            Report::Throw => {
                value.error_code = "E".to_owned();
                JobIntent::ThrowError
            }
        };
        let answer = harness.report(key, intent, value);
        // A listener cannot throw errors.
        if intent != JobIntent::ThrowError || !is_listener {
            answer.unwrap();
        }
    }
}

/// The leases so far, each with its job.
fn leases(harness: &Harness) -> Vec<(Key, String)> {
    let mut leases = Vec::new();
    for record in harness.events(JobBatchIntent::Activated) {
        let RecordValue::JobBatch(batch) = &record.value else {
            unreachable!("jobs are activated in a batch");
        };
        let jobs = batch.jobs.iter();
        let jobs = jobs.map(|one| (Key(one.key), one.job.clone().unwrap().lease_token));
        leases.extend(jobs.filter(|(_, token)| !token.is_empty()));
    }
    leases
}

/// The worker that got the latest lease, or somebody else, completes the job before its timeout.
pub fn complete_late(harness: &mut Harness, lease: Lease) {
    let leases = leases(harness);
    let is_held = |(job, _): &(Key, String)| harness.job_state(*job) == Some(JobState::Activated);
    let Some(latest) = leases.iter().rposition(is_held) else {
        return;
    };
    let (job, token) = &leases[latest];
    let former = leases[..latest].iter().rfind(|(other, _)| other == job);
    let lease_token = match (lease, former) {
        (Lease::Latest, _) => token.clone(),
        (Lease::Former, Some((_, former))) => former.clone(),
        (Lease::Former | Lease::None, _) => String::new(),
    };
    let holds_job = lease_token == *token;
    let value = values::Job {
        lease_token,
        ..values::Job::default()
    };
    match harness.report(*job, JobIntent::Complete, value) {
        Ok(_) => assert!(holds_job, "somebody else has completed job {job}"),
        Err(rejection) => assert_eq!(rejection.rejection_type, RejectionType::InvalidState),
    }
}
