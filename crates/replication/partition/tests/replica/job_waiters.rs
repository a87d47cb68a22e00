//! Activations that wait get their jobs in the batch that creates them.

use std::sync::Arc;

use skep_partition::limits::{BATCH_COMMANDS_MAX, JOB_WAITERS_MAX, WAITED_TYPES_MAX};
use skep_partition::{ConsensusEvent, Event, JobWaiters, Parking, Refusal};
use skep_protocol::access::{IdSet, JobScope, Rights};
use skep_protocol::node_message::JobWait;
use skep_protocol::values::JobBatch;
use skep_protocol::{Command, JobBatchIntent, Key, PartitionId, RecordValue, RequestId};

use crate::support::Place;

const ASK: Parking = Parking::Ask(PartitionId(1));

fn wanted(max_jobs_to_activate: i32) -> JobBatch {
    JobBatch {
        job_type: "work".into(),
        timeout: 60_000,
        max_jobs_to_activate,
        fills_secrets: true,
        ..JobBatch::default()
    }
}

fn id(request: u64) -> RequestId {
    RequestId {
        gateway: 2,
        request,
    }
}

/// Parks on a node that leads the partitions up to `led`.
fn park_among(led: u32, waiters: &JobWaiters, number: u64, wanted: JobBatch) -> Parking {
    let wait = JobWait {
        scope: Default::default(),
        wanted,
        only_new: false,
    };
    waiters.park(
        &wait,
        id(number),
        (number, false),
        &mut (1..=led).map(PartitionId),
    )
}

fn park(waiters: &JobWaiters, number: u64, jobs: i32) -> Parking {
    park_among(1, waiters, number, wanted(jobs))
}

fn activate(place: &mut Place, wanted: JobBatch) {
    place
        .ask(Command::new(Key::NONE, JobBatchIntent::Activate, wanted))
        .unwrap();
}

/// A leader that is known to have no jobs.
fn drained() -> (Place, Arc<JobWaiters>) {
    let (mut place, waiters) = (Place::new(&[]), Arc::<JobWaiters>::default());
    place.replica.set_job_waiters(Arc::clone(&waiters));
    place.lead();
    place.deploy_task();
    assert_eq!(park(&waiters, 0, 1), ASK);
    activate(&mut place, wanted(1));
    (place, waiters)
}

fn jobs(place: &Place, number: u64) -> Option<usize> {
    match place.answer(id(number))?.unwrap().value {
        RecordValue::JobBatch(batch) => Some(batch.jobs.len()),
        other => panic!("unexpected answer {other:?}"),
    }
}

fn create(place: &mut Place, instances: usize) {
    for _ in 0..instances {
        place.submit(Place::creation(""));
    }
}

#[test]
fn job_is_activated_in_its_batch_and_not_announced() {
    let (mut place, waiters) = drained();
    assert_eq!(park(&waiters, 1, 5), Parking::Parked);
    create(&mut place, 1);
    let proposed = place.run();
    assert_eq!((proposed.len(), jobs(&place, 1)), (1, None));
    assert!(!waiters.withdraw("work", id(1)));
    assert_eq!(park(&waiters, 2, 5), Parking::Parked);
    place.commit_all(proposed);
    assert_eq!(jobs(&place, 1), Some(1));
    assert_eq!(place.replica.effects().announced, 0);
}

#[test]
fn nobody_is_parked_while_a_batch_in_flight_has_a_job() {
    let (mut place, waiters) = drained();
    create(&mut place, 1);
    let proposed = place.run();
    assert_eq!(park(&waiters, 1, 5), ASK);
    place.commit_all(proposed);
    assert_eq!(place.replica.effects().announced, 1);
}

#[test]
fn waiters_are_served_by_arrival_until_no_job_is_left() {
    let (mut place, waiters) = drained();
    for number in [4, 2, 3, 1] {
        park(&waiters, number, 2);
    }
    assert!(waiters.withdraw("work", id(1)));
    create(&mut place, 3);
    place.settle();
    assert_eq!(
        [1, 2, 3, 4].map(|one| jobs(&place, one)),
        [None, Some(2), Some(1), None]
    );
    assert_eq!(waiters.waiting(), 1);
}

#[test]
fn local_waiters_overtake_the_oldest_one_three_times_in_a_row() {
    // After a waiter that has got all it wanted, another one is claimed in vain.
    for most in [5, 1] {
        let (mut place, waiters) = drained();
        let wait = JobWait {
            scope: Default::default(),
            wanted: wanted(most),
            only_new: true,
        };
        let park = |arrival: u64, request: u64| {
            let led = &mut [PartitionId(1)].into_iter();
            waiters.park(&wait, id(request), (arrival, arrival > 2), led);
            (arrival, request)
        };
        let mut parked = Vec::from_iter((1..=7).map(|arrival| park(arrival, arrival)));
        let mut served = Vec::new();
        while !parked.is_empty() {
            place.create();
            let answered = |(arrival, request)| match jobs(&place, request) {
                None => Some((arrival, request)),
                Some(0) => Some(park(arrival, request + 10)),
                Some(_) => {
                    served.push(arrival);
                    None
                }
            };
            parked = parked.into_iter().filter_map(answered).collect();
        }
        assert_eq!(served, [3, 4, 5, 1, 6, 7, 2], "{most}");
    }
}

#[test]
fn waiter_that_does_not_fit_is_first_in_the_next_batch() {
    let (mut place, waiters) = drained();
    park(&waiters, 1, 1);
    create(&mut place, 2 * BATCH_COMMANDS_MAX);
    let mut first = place.run();
    let second = first.split_off(1);
    place.commit_all(first);
    assert_eq!(jobs(&place, 1), None);
    place.commit_all(second);
    assert_eq!(jobs(&place, 1), Some(1));
}

#[test]
fn only_submitted_commands_leave_the_count_of_the_inbox() {
    let (mut place, waiters) = drained();
    // The second waiter has to wait for another batch.
    for (number, instances) in [(1, 1), (2, 2 * BATCH_COMMANDS_MAX)] {
        assert_eq!(park(&waiters, number, 5), Parking::Parked);
        create(&mut place, instances);
        place.settle();
        assert_eq!(jobs(&place, number), Some(instances.min(5)));
    }
}

#[test]
fn waiters_are_evicted_while_the_node_admits_no_commands() {
    let (mut place, waiters) = drained();
    park(&waiters, 1, 5);
    place.replica.effects().refuses_waiters = true;
    place.create();
    assert_eq!(place.refusal(id(1)), Some(Refusal::NotLeader));
    assert_eq!((park(&waiters, 1, 5), waiters.waiting()), (ASK, 0));
}

#[test]
fn new_leader_offers_the_jobs_of_a_lost_activation() {
    let (mut place, waiters) = drained();
    place.create();
    place.submit(Command::new(Key::NONE, JobBatchIntent::Activate, wanted(5)));
    place.run();
    for number in [1, 2] {
        assert_eq!(park(&waiters, number, 5), Parking::Parked);
    }
    create(&mut place, 1);
    place.run();
    place.handle(Event::Consensus(ConsensusEvent::LostLeadership { term: 1 }));
    assert_eq!(place.refusal(id(1)), Some(Refusal::LeaderLost));
    place.lead();
    assert_eq!(jobs(&place, 2), Some(1));
}

#[test]
fn jobs_of_a_refused_activation_are_reported_only_if_it_commits() {
    for commits in [true, false] {
        let (mut place, waiters) = drained();
        park(&waiters, 1, 5);
        create(&mut place, 2);
        let proposed = place.run();
        place.handle(Event::Consensus(ConsensusEvent::LostLeadership { term: 1 }));
        assert_eq!(place.refusal(id(1)), Some(Refusal::LeaderLost));
        if !commits {
            place.lead();
        }
        assert_eq!(place.replica.effects().undelivered, 0);
        place.commit_all(proposed);
        assert_eq!(
            place.replica.effects().undelivered,
            if commits { 2 } else { 0 }
        );
    }
}

#[test]
fn leased_job_is_announced_although_a_waiter_finds_none() {
    let (mut place, waiters) = drained();
    let leasing = JobBatch {
        with_lease: true,
        ..wanted(5)
    };
    place.create();
    activate(&mut place, leasing.clone());
    park(&waiters, 1, 5);
    place.now += 61_000;
    place.settle();
    assert_eq!(jobs(&place, 1), Some(0));
    assert_eq!(place.replica.effects().announced, 2);
    assert_eq!(park_among(1, &waiters, 2, leasing), ASK);
}

#[test]
fn partitions_that_may_have_jobs_are_asked_in_turn() {
    let (_, waiters) = drained();
    for partition in [2, 3, 2].map(PartitionId) {
        assert_eq!(
            park_among(3, &waiters, 1, wanted(1)),
            Parking::Ask(partition)
        );
    }
}

#[test]
fn full_table_refuses_waiters_and_forgets_none() {
    let (_, waiters) = drained();
    assert_eq!(park(&waiters, 0, 0), Parking::Refused);
    park(&waiters, 0, 1);
    for number in 0..WAITED_TYPES_MAX {
        let other = JobBatch {
            job_type: number.to_string(),
            ..wanted(1)
        };
        assert_eq!(park_among(1, &waiters, 1, other), ASK);
    }
    for number in 1..JOB_WAITERS_MAX as u64 {
        assert_eq!(park(&waiters, number, 1), Parking::Parked);
    }
    assert_eq!(park(&waiters, u64::MAX, 1), Parking::Refused);
    assert!(waiters.withdraw("work", id(0)));
}

#[test]
fn new_jobs_concern_only_the_scopes_that_include_them() {
    let (mut place, waiters) = drained();
    let only = |id: &str| IdSet::Only([id.to_owned()].into());
    let scopes =
        [("north", "p"), ("<default>", "other"), ("<default>", "p")].map(|(tenant, process)| {
            JobScope(Some(Rights::for_jobs(only(tenant), only(process)).into()))
        });
    let park = |number: u64| {
        let wait = JobWait {
            scope: scopes[number as usize % 3].clone(),
            wanted: wanted(1),
            only_new: false,
        };
        waiters.park(
            &wait,
            id(number),
            (number, false),
            &mut [PartitionId(1)].into_iter(),
        )
    };
    for (scope, number) in scopes.iter().zip(0..) {
        assert_eq!(park(number), ASK);
        place.ask(scope.activate(wanted(1))).unwrap();
        assert_eq!(park(number), Parking::Parked);
    }
    create(&mut place, 2);
    place.settle();
    assert_eq!(
        [0, 1, 2].map(|one| jobs(&place, one)),
        [None, None, Some(1)]
    );
    // Finding nothing does not hide the other job.
    place.ask(scopes[1].activate(wanted(1))).unwrap();
    assert_eq!([3, 4, 5].map(park), [Parking::Parked, Parking::Parked, ASK]);
}
