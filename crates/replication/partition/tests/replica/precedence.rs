//! A command that has arrived before a deadline wins against it.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::Arc;

use skep_bpmn::builder::ProcessBuilder;
use skep_partition::admission::Work;
use skep_partition::{FlowControl, Inbox, Receiver, inbox};
use skep_protocol::{
    Command, Intent, JobIntent, Key, LogEntry, MessageIntent, TimerIntent, values,
};

use crate::support::Place;

/// A leader with two instances, whose admitted commands wait until the pause ends.
fn with_waiting_commands(process: &ProcessBuilder) -> (Place, Inbox, Receiver) {
    let (inbox, receiver) = inbox(FlowControl::default());
    let mut place = Place::new(&[]);
    place.replica.set_admission(Arc::clone(&inbox.admission));
    place.lead();
    place.deploy(&process.xml());
    place.create();
    place.create();
    inbox.set_paused(true);
    (place, inbox, receiver)
}

fn task() -> ProcessBuilder {
    ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .end()
}

/// The number of records with an intent, after some time has passed.
fn count_after(place: &mut Place, millis: i64, intent: impl Into<Intent>) -> usize {
    place.now += millis;
    place.settle();
    let intent = intent.into();
    let counts = place
        .log
        .iter()
        .map(|entry| match LogEntry::decode(entry).unwrap() {
            LogEntry::Batch(batch) => batch
                .records
                .iter()
                .filter(|it| it.intent == intent)
                .count(),
            _ => 0,
        });
    counts.sum()
}

fn report(job: Key, intent: JobIntent) -> Work {
    let value = values::Job {
        retries: 1,
        timeout: 600_000,
        error_code: "failed".to_owned(),
        ..Default::default()
    };
    Work::Command(Command::new(job, intent, value), None)
}

#[test]
fn job_does_not_time_out_behind_its_workers_command() {
    use JobIntent::*;
    for (intent, result) in [
        (Complete, Completed),
        (Fail, Failed),
        (ThrowError, ErrorThrown),
        (UpdateTimeout, TimeoutUpdated),
    ] {
        let (mut place, inbox, _receiver) = with_waiting_commands(&task());
        let job = place.activate()[0];
        inbox.submit(report(job, intent)).unwrap();
        assert_eq!(
            count_after(&mut place, 60_000, TimedOut),
            1,
            "the other job"
        );
        inbox.set_paused(false);
        assert_eq!(count_after(&mut place, 0, result), 1);
        assert_eq!(count_after(&mut place, 1_000, TimedOut), 1);
    }
}

#[test]
fn command_that_arrives_late_holds_no_timeout_back() {
    let (mut place, inbox, _receiver) = with_waiting_commands(&task());
    let job = place.activate()[0];
    inbox.submit(report(job, JobIntent::Complete)).unwrap();
    assert_eq!(count_after(&mut place, 3_600_000, JobIntent::TimedOut), 2);
}

#[test]
fn timer_fires_after_the_earlier_commands_of_its_instance() {
    let process = task().timer_boundary("deadline", "task", "timeDuration", "PT1S");
    for (intent, fired) in [(JobIntent::Complete, 1), (JobIntent::UpdateTimeout, 2)] {
        let (mut place, inbox, _receiver) = with_waiting_commands(&process);
        let job = place.activate()[0];
        inbox.submit(report(job, intent)).unwrap();
        assert_eq!(count_after(&mut place, 1_000, TimerIntent::Triggered), 1);
        inbox.set_paused(false);
        place.settle();
        assert_eq!(count_after(&mut place, 100, TimerIntent::Triggered), fired);
    }
}

#[test]
fn only_timers_that_a_message_could_cancel_wait_for_it() {
    let awaiting = ProcessBuilder::new("p")
        .start()
        .receive_task("task", "paid", "=1")
        .end()
        .timer_boundary("deadline", "task", "timeDuration", "PT1S");
    let sleeping = ProcessBuilder::new("p").start().timer_catch("wait", "PT1S");
    for (process, before, after) in [(awaiting, 0, 1), (sleeping, 2, 2)] {
        let (mut place, inbox, _receiver) = with_waiting_commands(&process);
        let message = values::Message {
            name: "paid".to_owned(),
            correlation_key: "1".to_owned(),
            ..Default::default()
        };
        let publication = Command::new(Key::NONE, MessageIntent::Publish, message);
        inbox.submit(Work::Command(publication, None)).unwrap();
        assert_eq!(
            count_after(&mut place, 1_000, TimerIntent::Triggered),
            before
        );
        inbox.set_paused(false);
        place.settle();
        assert_eq!(count_after(&mut place, 100, TimerIntent::Triggered), after);
    }
}
