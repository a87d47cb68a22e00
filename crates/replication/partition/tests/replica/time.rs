//! Setting the wall clock makes nothing due unless the change lasts. A test can set the partition's
//! own clock.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::Place;
use skep_partition::Refusal;
use skep_protocol::{ClockIntent, Command, JobIntent, Key, RejectionType, ResponseResult, values};

const HOUR: i64 = 3_600_000;

/// A partition with a job that is activated for a minute.
fn locked_job() -> Place {
    let mut place = Place::new(&[]);
    place.lead();
    place.deploy_task();
    place.create();
    assert_eq!(place.activate().len(), 1);
    place
}

#[test]
fn a_clock_that_is_wrong_for_a_moment_times_nothing_out() {
    let mut place = locked_job();
    place.set_by = HOUR;
    place.now += 20_000;
    place.settle();
    place.set_by = 0;
    place.now += 20_000;
    place.settle();
    assert!(place.activate().is_empty());
    place.now += 30_000;
    place.settle();
    assert_eq!(place.activate().len(), 1, "its minute has passed");
}

#[test]
fn a_clock_that_was_set_ahead_is_followed_in_the_end() {
    let mut place = locked_job();
    place.set_by = HOUR;
    place.settle();
    let begin = place.now;
    // Nothing else wakes the replica.
    while place.now < begin + 30_000 {
        place.now += place.replica.wake_in().unwrap();
        place.settle();
    }
    assert_eq!(place.now, begin + 30_000);
    assert_eq!(place.activate().len(), 1);
}

#[test]
fn a_clock_that_was_set_back_holds_nothing_up_for_long() {
    let mut place = locked_job();
    place.set_by = -HOUR;
    place.now += 60_000;
    place.settle();
    assert_eq!(place.activate().len(), 1);
}

/// Lets time pass, and returns the number of jobs that can be activated then.
fn jobs_after(place: &mut Place, millis: i64) -> usize {
    place.now += millis;
    place.settle();
    place.activate().len()
}

#[test]
fn no_duration_begins_while_a_step_ahead_is_in_doubt() {
    for (lasts, has_failover) in [(true, false), (false, false), (true, true), (false, true)] {
        let mut place = Place::new(&[]);
        place.lead();
        place.deploy_task();
        place.create();
        if has_failover {
            place = Place::new(&place.log);
        }
        place.set_by = 14 * HOUR;
        if has_failover {
            place.lead();
        }
        let activation = place.submit(Place::activation());
        place.settle();
        assert_eq!(place.refusal(activation), Some(Refusal::ClockStep));
        place.set_by *= i64::from(lasts);
        assert_eq!(jobs_after(&mut place, 30_000), 1);
        assert_eq!(jobs_after(&mut place, 59_999), 0);
        assert_eq!(jobs_after(&mut place, 1_000), 1);
    }
}

#[test]
fn back_off_that_is_requested_in_doubt_begins_after_it() {
    let mut place = Place::new(&[]);
    place.lead();
    place.deploy_task();
    place.create();
    let failure = values::Job {
        retries: 1,
        retry_back_off: 60_000,
        ..Default::default()
    };
    let failure = Command::new(place.activate()[0], JobIntent::Fail, failure);
    place.set_by = 14 * HOUR;
    let request = place.submit(failure);
    place.settle();
    assert_eq!(
        (place.answer(request), place.refusal(request)),
        (None, None)
    );
    assert_eq!(jobs_after(&mut place, 30_000), 0);
    assert!(place.answer(request).unwrap().is_ok());
    assert_eq!(jobs_after(&mut place, 59_999), 0);
    assert_eq!(jobs_after(&mut place, 1_000), 1);
}

#[test]
fn a_step_back_that_is_undone_shortens_no_duration() {
    let mut place = Place::new(&[]);
    place.lead();
    place.deploy_task();
    place.create();
    place.set_by = -HOUR;
    place.settle();
    assert_eq!(jobs_after(&mut place, 600_000), 1);
    place.set_by = 0;
    assert_eq!(jobs_after(&mut place, 59_999), 0);
    assert_eq!(jobs_after(&mut place, 1_000), 1);
}

fn set_clock(place: &mut Place, intent: ClockIntent, time: i64) -> ResponseResult {
    place.ask(Command::new(
        Key::NONE,
        intent,
        values::Clock { time, offset: 0 },
    ))
}

/// Activates the only job, and returns the end of its minute.
fn deadline(place: &mut Place) -> i64 {
    let mut jobs = place.activate_jobs();
    assert_eq!(jobs.len(), 1);
    jobs.remove(0).job.unwrap().deadline
}

#[test]
fn pinned_clock_decides_what_is_due_until_it_is_reset() {
    let mut place = Place::with_clock(&[]);
    place.lead();
    place.deploy_task();
    place.create();
    let begin = place.now;
    set_clock(&mut place, ClockIntent::Pin, begin - HOUR).unwrap();
    assert_eq!(deadline(&mut place), begin - HOUR + 60_000);
    place.now += 2 * HOUR;
    place.settle();
    assert!(place.activate().is_empty(), "the clock stands");
    place.now += 1_000;
    place.settle();
    assert_eq!(place.replica.wake_in(), None, "nothing will be due");
    set_clock(&mut place, ClockIntent::Pin, begin - HOUR + 60_000).unwrap();
    place.now += 1_000;
    place.settle();
    assert_eq!(place.activate().len(), 1, "its minute is over");
    set_clock(&mut place, ClockIntent::Pin, begin + 100 * HOUR).unwrap();
    place.now += 1_000;
    place.settle();
    set_clock(&mut place, ClockIntent::Reset, 0).unwrap();
    assert_eq!(deadline(&mut place), place.now + 60_000);
}

#[test]
fn added_time_goes_on_with_the_clock() {
    let mut place = Place::with_clock(&[]);
    place.lead();
    place.deploy_task();
    place.create();
    let add = |place: &mut Place, offset: i64| {
        let value = values::Clock { time: 0, offset };
        place
            .ask(Command::new(Key::NONE, ClockIntent::Add, value))
            .unwrap();
    };
    add(&mut place, HOUR);
    assert_eq!(deadline(&mut place), place.now + HOUR + 60_000);
    let begin = place.now;
    // Nothing else wakes the replica.
    while place.now < begin + 60_000 {
        place.now += place.replica.wake_in().unwrap();
        place.settle();
    }
    assert_eq!(deadline(&mut place), place.now + HOUR + 60_000);
    add(&mut place, HOUR);
    place.now += 1_000;
    place.settle();
    assert_eq!(deadline(&mut place), place.now + 2 * HOUR + 60_000);
}

#[test]
fn pinned_clock_is_in_the_state_of_the_next_leader() {
    let mut place = Place::with_clock(&[]);
    place.lead();
    place.deploy_task();
    let far = place.now + 100 * HOUR;
    set_clock(&mut place, ClockIntent::Pin, far).unwrap();
    place.create();
    let mut next = Place::with_clock(&place.log);
    next.lead();
    assert_eq!(deadline(&mut next), far + 60_000);
    set_clock(&mut next, ClockIntent::Reset, 0).unwrap();
    next.create();
    assert_eq!(deadline(&mut next), next.now + 60_000);
}

#[test]
fn clock_is_set_only_where_that_is_allowed_and_to_a_real_time() {
    let mut place = Place::new(&[]);
    place.lead();
    let refused = set_clock(&mut place, ClockIntent::Pin, 1).unwrap_err();
    assert_eq!(refused.rejection_type, RejectionType::InvalidState);
    assert!(refused.reason.contains("zeebe.clock.controlled"));
    let mut place = Place::with_clock(&[]);
    place.lead();
    for time in [-1, i64::MAX] {
        let refused = set_clock(&mut place, ClockIntent::Pin, time).unwrap_err();
        assert_eq!(refused.rejection_type, RejectionType::InvalidArgument);
    }
}

#[test]
fn batch_wakes_its_replica_early_only_for_what_it_makes_due() {
    let mut place = locked_job();
    place.create();
    assert_eq!(
        place.replica.wake_in(),
        Some(skep_partition::limits::DUE_RECHECK_MS)
    );
    let brief = values::JobBatch {
        job_type: "work".into(),
        timeout: 70,
        max_jobs_to_activate: 1,
        ..Default::default()
    };
    place
        .ask(Command::new(
            Key::NONE,
            skep_protocol::JobBatchIntent::Activate,
            brief,
        ))
        .unwrap();
    assert_eq!(place.replica.wake_in(), Some(70));
    place.now += 70;
    place.settle();
    assert_eq!(place.activate().len(), 1);
}
