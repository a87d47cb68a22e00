//! A fenced partition evaluates nothing, whoever leads it, and resumes when the fence is lifted.

use std::sync::mpsc::channel;

use skep_partition::{ConsensusEvent, DryRun, Event, Refusal};
use skep_protocol::{
    CUT_KEY, CheckpointId, CheckpointIntent, Command, CutId, Envelope, EnvelopeBody, FENCE_KEY,
    Fence, Index, Key, LogEntry, MessageIntent, PartitionId, ProcessInstanceIntent, values,
};
use skep_state::Read as _;

use crate::support::Place;

fn leader() -> Place {
    let mut place = Place::with_cuts(false, &[]);
    place.lead();
    place.deploy_task();
    place
}

fn set(place: &mut Place, fence: Fence) {
    place.handle(Event::Fence(fence));
    place.settle();
}

fn is_refusing(place: &mut Place) -> bool {
    let request = place.submit(Place::creation(""));
    place.settle();
    assert_ne!(
        place.answer(request).is_some(),
        place.refusal(request).is_some()
    );
    place.refusal(request) == Some(Refusal::Fenced)
}

fn position(place: &Place) -> i64 {
    place.replica.inspect().bookkeeping.position
}

#[test]
fn commands_in_flight_finish_and_queued_ones_are_refused() {
    let mut place = leader();
    let first = place.submit(Place::creation(""));
    let in_flight = place.run();
    let second = place.submit(Place::creation(""));
    place.handle(Event::Fence(Fence::at(2)));
    let barrier = place.run();
    assert_eq!(place.refusal(second), Some(Refusal::Fenced));
    place.commit_all(in_flight);
    assert!(place.answer(first).unwrap().is_ok());
    assert_eq!(place.replica.inspect().fence, Fence::default());
    place.commit_all(barrier);
    let stored = place.replica.inspect().state.get(&FENCE_KEY).unwrap();
    assert_eq!(stored.as_deref(), Some(&[8, 2][..]));
}

#[test]
fn fence_binds_the_next_leader_and_only_rises() {
    let mut place = leader();
    set(&mut place, Fence::at(2));
    let mut next = Place::with_cuts(false, &place.log);
    next.lead();
    assert!(is_refusing(&mut next));
    for (fence, refuses) in [
        (Fence::lifted(1), true),
        (Fence::lifted(2), false),
        (Fence::at(2), false),
        (Fence::at(3), true),
    ] {
        set(&mut next, fence);
        assert_eq!(is_refusing(&mut next), refuses, "{fence:?}");
    }
}

#[test]
fn lost_fence_is_proposed_again() {
    let mut place = leader();
    place.handle(Event::Fence(Fence::at(2)));
    assert_eq!(place.run().len(), 1);
    place.handle(Event::Consensus(ConsensusEvent::LostLeadership { term: 1 }));
    place.lead();
    assert_eq!(place.replica.inspect().fence, Fence::at(2));
}

#[test]
fn fence_arrives_with_a_snapshot() {
    let (mut place, mut next) = (leader(), Place::with_cuts(false, &[]));
    set(&mut place, Fence::at(2));
    place.replica.write_back();
    for ticket in place.replica.effects().flushes.lock().unwrap().iter() {
        ticket.write_to(&*next.store).unwrap();
    }
    let index = Index(place.log.len() as u64);
    next.log = place.log;
    next.handle(Event::Consensus(ConsensusEvent::Replaced {
        index,
        term: 1,
    }));
    next.lead();
    assert!(is_refusing(&mut next));
}

#[test]
fn timeouts_and_envelopes_wait_but_cuts_and_reads_do_not() {
    let mut place = leader();
    let instance = place.create();
    assert_eq!(place.activate().len(), 1);
    set(&mut place, Fence::at(2));
    let (from, fenced_at) = (place.log.len(), position(&place));
    place.now += 120_000;
    let message = values::Message {
        name: "m".to_owned(),
        ..Default::default()
    };
    let command = Command::new(Key::NONE, MessageIntent::Publish, message);
    let envelope = Envelope {
        source: PartitionId(2),
        checkpoint_id: CheckpointId::new(7),
        generation: 0,
        body: EnvelopeBody::Command { number: 1, command },
        cut: CutId(place.now),
        channel: None,
    };
    place.handle(Event::Envelope(envelope.clone()));
    let (sender, answers) = channel();
    place.handle(Event::DryRun(DryRun {
        command: Command::new(
            instance,
            ProcessInstanceIntent::Cancel,
            values::ProcessInstance::default(),
        ),
        answer: Box::new(move |answer| sender.send(answer).unwrap()),
    }));
    place.settle();
    assert!(answers.try_recv().unwrap().unwrap().is_ok());
    let writes = place.log[from..]
        .iter()
        .flat_map(|entry| LogEntry::writes(entry).unwrap());
    assert_eq!(
        writes.map(|(key, _)| key.to_vec()).collect::<Vec<_>>(),
        [CUT_KEY]
    );
    assert_eq!(position(&place), fenced_at);
    assert_ne!(
        place.replica.wake_in(),
        Some(0),
        "the overdue job does not make it spin"
    );

    set(&mut place, Fence::lifted(2));
    assert_eq!(place.activate().len(), 1, "the job has timed out");
    place.handle(Event::Envelope(envelope));
    place.settle();
    assert_eq!(place.uploads(), [CheckpointId::new(7)]);
}

#[test]
fn backup_that_ends_behind_the_fence_is_confirmed_later() {
    let mut place = leader();
    let value = values::Checkpoint {
        checkpoint_id: 1,
        ..Default::default()
    };
    place
        .ask(Command::new(Key::NONE, CheckpointIntent::Create, value))
        .unwrap();
    set(&mut place, Fence::at(2));
    place.handle(Event::BackupEnded {
        checkpoint_id: CheckpointId::new(1),
        result: Ok(()),
    });
    place.settle();
    assert_eq!(place.replica.inspect().frozen.len(), 1);
    set(&mut place, Fence::lifted(2));
    assert!(place.replica.inspect().frozen.is_empty());
}

#[test]
fn partition_without_a_fence_writes_nothing_to_lift_it() {
    let mut place = leader();
    place.handle(Event::Fence(Fence::lifted(5)));
    assert!(place.run().is_empty());
}
