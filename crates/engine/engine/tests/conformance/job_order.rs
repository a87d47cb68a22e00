//! Priorities and leases of jobs: who gets which job when, and who may report on it.

use skep_bpmn::builder::ProcessBuilder;
use skep_engine::tables::jobs::JobState;
use skep_protocol::values::{self, IncidentErrorType, job_attributes};
use skep_protocol::{Command, JobBatchIntent, JobIntent, Key, RecordValue, RejectionType};

use crate::harness::Harness;

const LONG: i64 = 60_000;

fn prioritized(priority: &str) -> String {
    format!("<zeebe:jobPriorityDefinition priority=\"{priority}\"/>")
}

/// A process with one job, whose priority is a variable.
fn one_task() -> String {
    ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .extension(&prioritized("=priority"))
        .end()
        .xml()
}

fn running(priorities: &[i32]) -> Harness {
    let mut harness = Harness::with(&one_task());
    for priority in priorities {
        harness.create("p", &format!(r#"{{"priority":{priority}}}"#));
    }
    harness
}

fn priorities(jobs: &[(Key, values::Job)]) -> Vec<i32> {
    jobs.iter().map(|(_, job)| job.priority).collect()
}

fn lease(harness: &mut Harness, max: i32) -> Vec<(Key, values::Job)> {
    let batch = values::JobBatch {
        job_type: "work".to_owned(),
        timeout: LONG,
        max_jobs_to_activate: max,
        with_lease: true,
        ..Default::default()
    };
    let answer = harness.ask(Command::new(Key::NONE, JobBatchIntent::Activate, batch));
    let RecordValue::JobBatch(batch) = answer.unwrap().value else {
        panic!("unexpected answer");
    };
    let jobs = batch.jobs.into_iter();
    jobs.map(|job| (Key(job.key), job.job.unwrap())).collect()
}

fn changes(attributes: &[&str], job: values::Job) -> values::Job {
    values::Job {
        changed_attributes: attributes.iter().map(|name| (*name).to_owned()).collect(),
        ..job
    }
}

#[test]
fn higher_priority_comes_first_then_the_older_job() {
    let mut harness = running(&[0, 2, -1, 9, 2, 0]);
    let jobs = harness.activate("work", 10);
    assert_eq!(priorities(&jobs), [9, 2, 2, 0, 0, -1]);
    assert!(jobs[1].0 < jobs[2].0 && jobs[3].0 < jobs[4].0);
    for (key, _) in jobs {
        harness.complete(key, "{}").unwrap();
    }
    harness.assert_clean();
}

#[test]
fn new_urgent_job_is_handed_out_before_those_that_wait() {
    let mut harness = running(&[1, 1, 0]);
    assert_eq!(priorities(&harness.activate("work", 1)), [1]);
    harness.create("p", r#"{"priority":5}"#);
    assert_eq!(priorities(&harness.activate("work", 2)), [5, 1]);
    harness.create("p", r#"{"priority":-5}"#);
    harness.create("p", r#"{"priority":3}"#);
    assert_eq!(priorities(&harness.activate("work", 9)), [3, 0, -5]);
    // All of them come back after their time, to the same places.
    harness.advance(LONG);
    let all = harness.activate("work", 9);
    assert_eq!(priorities(&all), [5, 3, 1, 1, 0, -5]);
}

#[test]
fn many_jobs_with_priorities_are_handed_out_in_order() {
    let given: Vec<i32> = (0..150).map(|number| number % 7 - 3).collect();
    let mut harness = running(&given);
    let mut expected = given;
    expected.sort_unstable_by_key(|priority| -priority);
    let mut handed_out = Vec::new();
    for max in [1, 70, 3, 100] {
        handed_out.extend(priorities(&harness.activate("work", max)));
    }
    assert_eq!(handed_out, expected);
}

#[test]
fn element_without_a_priority_has_that_of_its_process() {
    let xml = ProcessBuilder::new("p")
        .extension(&prioritized("4"))
        .start()
        .service_task("plain", "work")
        .service_task("own", "work")
        .extension(&prioritized("-7"))
        .element("userTask", "person", "")
        .end()
        .xml();
    let mut harness = Harness::with(&xml);
    harness.create("p", "{}");
    for (job_type, expected) in [("work", 4), ("work", -7), ("io.camunda.zeebe:userTask", 4)] {
        let (key, job) = harness.activate(job_type, 1)[0].clone();
        assert_eq!(job.priority, expected, "{}", job.element_id);
        harness.complete(key, "{}").unwrap();
    }
}

#[test]
fn priority_that_is_no_number_is_an_incident_without_a_job() {
    let mut harness = Harness::with(&one_task());
    let instance = harness.create("p", r#"{"priority":"high"}"#);
    let (incident, value) = harness.incidents()[0].clone();
    assert_eq!(value.error_type(), IncidentErrorType::ExtractValueError);
    assert!(harness.events(JobIntent::Created).is_empty());
    harness
        .set_variables(instance, r#"{"priority":1}"#, false)
        .unwrap();
    harness.resolve(incident).unwrap();
    harness.work("work", "{}");
    harness.assert_clean();
}

#[test]
fn changed_priority_moves_a_waiting_job() {
    let mut harness = running(&[0, 0, 1]);
    let keys: Vec<Key> = harness
        .events(JobIntent::Created)
        .iter()
        .map(|record| record.key)
        .collect();
    let urgent = values::Job {
        priority: 8,
        ..Default::default()
    };
    let urgent = changes(&[job_attributes::PRIORITY], urgent);
    harness
        .report(keys[1], JobIntent::Update, urgent.clone())
        .unwrap();
    assert_eq!(harness.events(JobIntent::PriorityUpdated).len(), 1);
    assert_eq!(harness.activate("work", 1)[0].0, keys[1]);
    let usual = changes(&[job_attributes::PRIORITY], values::Job::default());
    harness.report(keys[2], JobIntent::Update, usual).unwrap();
    let rest = harness.activate("work", 9);
    assert_eq!((rest[0].0, rest[1].0), (keys[0], keys[2]));
    let missing = harness
        .report(Key(3), JobIntent::Update, urgent)
        .unwrap_err();
    assert_eq!(missing.rejection_type, RejectionType::NotFound);
}

#[test]
fn changes_of_one_command_come_together_or_not_at_all() {
    let mut harness = running(&[0]);
    let job = harness.job("work");
    let given = values::Job {
        retries: 7,
        timeout: 100,
        priority: 2,
        ..Default::default()
    };
    let all = [
        job_attributes::RETRIES,
        job_attributes::TIMEOUT,
        job_attributes::PRIORITY,
    ];
    let none = values::Job {
        retries: 0,
        ..given.clone()
    };
    for wrong in [
        changes(&all, none),
        changes(&["worker"], given.clone()),
        changes(&[], given.clone()),
    ] {
        let refused = harness.report(job, JobIntent::Update, wrong).unwrap_err();
        assert_eq!(refused.rejection_type, RejectionType::InvalidArgument);
    }
    let all = changes(&all, given);
    harness.report(job, JobIntent::Update, all.clone()).unwrap();
    harness.advance(100);
    assert_eq!(harness.job_state(job), Some(JobState::Activatable));
    let refused = harness.report(job, JobIntent::Update, all).unwrap_err();
    assert_eq!(refused.rejection_type, RejectionType::InvalidArgument);
    let (_, job) = harness.activate("work", 1)[0].clone();
    assert_eq!((job.retries, job.priority), (7, 2));
}

#[test]
fn only_the_latest_holder_reports_on_a_leased_job() {
    let mut harness = running(&[0]);
    let (job, first) = lease(&mut harness, 1)[0].clone();
    harness.advance(LONG);
    let (same, second) = lease(&mut harness, 1)[0].clone();
    assert_eq!(same, job);
    assert_ne!(first.lease_token, second.lease_token);
    let report = |token: &str| values::Job {
        retries: 2,
        lease_token: token.to_owned(),
        ..Default::default()
    };
    for intent in [JobIntent::Complete, JobIntent::Fail, JobIntent::ThrowError] {
        for token in ["", &first.lease_token] {
            let refused = harness.report(job, intent, report(token)).unwrap_err();
            assert_eq!(refused.rejection_type, RejectionType::InvalidState);
        }
    }
    let stale = harness.report(job, JobIntent::UpdateRetries, report(&first.lease_token));
    assert_eq!(
        stale.unwrap_err().rejection_type,
        RejectionType::InvalidState
    );
    for token in ["", &second.lease_token] {
        let updated = harness.report(job, JobIntent::UpdateRetries, report(token));
        assert!(updated.is_ok(), "people who change jobs have no token");
    }
    harness
        .report(job, JobIntent::Complete, report(&second.lease_token))
        .unwrap();
    harness.assert_clean();
}

#[test]
fn leased_job_goes_only_to_workers_that_ask_for_leases() {
    let mut harness = running(&[0, 3, 0]);
    let leased = lease(&mut harness, 2);
    assert_eq!(priorities(&leased), [3, 0]);
    for (key, job) in &leased {
        let failed = values::Job {
            retries: 1,
            lease_token: job.lease_token.clone(),
            ..Default::default()
        };
        harness.report(*key, JobIntent::Fail, failed).unwrap();
    }
    assert_eq!(harness.activate("work", 9).len(), 1);
    harness.create("p", r#"{"priority":1}"#);
    let again = lease(&mut harness, 9);
    assert_eq!(priorities(&again), [3, 1, 0]);
    assert_eq!(again[0].0, leased[0].0);
}

#[test]
fn token_is_not_looked_at_without_a_lease() {
    let mut harness = running(&[0]);
    let job = harness.job("work");
    let value = values::Job {
        lease_token: "any".to_owned(),
        ..Default::default()
    };
    harness.report(job, JobIntent::Complete, value).unwrap();
    harness.assert_clean();
}
