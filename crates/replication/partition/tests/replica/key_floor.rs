//! Keys and lease tokens after a partition has lost the end of its history.

use skep_protocol::{Command, JobIntent, Key, RecordValue, RejectionType, values};

use crate::support::Place;

/// Leases all jobs, and returns the commands that complete them.
fn lease(place: &mut Place) -> Vec<Command> {
    let mut activation = Place::activation();
    if let RecordValue::JobBatch(batch) = &mut activation.value {
        batch.with_lease = true;
    }
    let RecordValue::JobBatch(batch) = place.ask(activation).unwrap().value else {
        panic!("an activation is answered by a batch");
    };
    let complete = |activated: values::ActivatedJob| {
        let job = values::Job {
            lease_token: activated.job.unwrap().lease_token,
            ..Default::default()
        };
        Command::new(Key(activated.key), JobIntent::Complete, job)
    };
    batch.jobs.into_iter().map(complete).collect()
}

#[test]
fn late_results_of_lost_work_complete_nothing() {
    let mut lost = Place::new(&[]);
    lost.lead();
    lost.deploy_task();
    lost.create();
    let backup = lost.log.clone();
    lost.create();
    let late = lease(&mut lost);
    for floor in [1 << 37, 1 << 50] {
        let mut restored = Place::with_key_floor(floor, &backup);
        restored.lead();
        assert_eq!(restored.create().counter(), floor + 1);
        let current = lease(&mut restored);
        assert_eq!(current[0].key, late[0].key, "this job has survived");
        let rejections =
            [0, 1].map(|job| restored.ask(late[job].clone()).unwrap_err().rejection_type);
        assert_eq!(
            rejections,
            [RejectionType::InvalidState, RejectionType::NotFound]
        );
        for completion in current {
            restored.ask(completion).unwrap();
        }
    }
}

#[test]
fn keys_grow_across_leaders_with_different_floors() {
    let mut place = Place::new(&[]);
    place.lead();
    place.deploy_task();
    let mut last = place.create();
    for floor in [1 << 40, 1 << 40, 1 << 37, 0, 1 << 50] {
        place = Place::with_key_floor(floor, &place.log);
        place.lead();
        let key = place.create();
        assert!(
            key > last && key.counter() > floor && key.partition() == 1,
            "{key}"
        );
        last = key;
    }
}

#[test]
fn keys_above_never_lowers_the_counter() {
    let mut place = Place::with_keys_above(1_000, &[]);
    place.lead();
    place.deploy_task();
    let mut last = place.create();
    assert!((1_001..1_100).contains(&last.counter()), "{last}");
    for counter in [0, 1 << 40, 1_000, 1 << 50, 0] {
        place = Place::with_keys_above(counter, &place.log);
        place.lead();
        let key = place.create();
        assert!(key > last && key.counter() > counter, "{key}");
        last = key;
    }
}
