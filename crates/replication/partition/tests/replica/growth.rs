//! A partition that is added to a running one.

use skep_engine::tables::{backups, checkpoint, growth};
use skep_partition::{DryRun, Event, Refusal};
use skep_protocol::{
    CheckpointId, CheckpointIntent, Command, EnvelopeBody, Growth, Key, LogEntry, PartitionId,
    ScaleIntent, values,
};

use crate::support::Place;

/// Starts a leader as in a cluster with one active partition.
fn leader(partition: u32, log: &[bytes::Bytes]) -> Place {
    let mut place = Place::growing(partition, log);
    place.lead();
    place
}

fn is_scaled(first: &mut Place) -> bool {
    let value = values::Scale {
        desired_partition_count: 2,
        ..Default::default()
    };
    let answer = first.ask(Command::new(Key::NONE, ScaleIntent::ScaleUp, value));
    answer.unwrap().intent == ScaleIntent::ScaledUp.into()
}

fn back_up(first: &mut Place, checkpoint_id: i64) {
    let value = values::Checkpoint {
        checkpoint_id,
        ..Default::default()
    };
    let create = Command::new(Key::NONE, CheckpointIntent::Create, value);
    first.ask(create).unwrap();
}

fn deliver(from: &mut Place, to: &mut Place) {
    for (_, envelope) in from.take_sent() {
        to.handle(Event::Envelope(envelope));
    }
    to.now += 1_000;
    to.settle();
}

fn exchange(first: &mut Place, added: &mut Place, rounds: usize) {
    for _ in 0..rounds {
        deliver(first, added);
        deliver(added, first);
    }
}

fn is_awaiting(place: &Place) -> bool {
    growth::is_awaiting(&place.replica.inspect().state).unwrap()
}

#[test]
fn an_added_partition_refuses_clients_until_it_is_complete() {
    let (mut first, mut added) = (leader(1, &[]), leader(2, &[]));
    first.deploy_task();
    // The epoch and the first batch, under a configuration that counts the partition.
    let mut restored = Place::of_pair(2, &added.log[..2]);
    restored.lead();
    for place in [&mut added, &mut restored] {
        let request = place.submit(Place::creation(""));
        let (sender, answers) = std::sync::mpsc::channel();
        place.handle(Event::DryRun(DryRun {
            command: values::Identity::default().into_query(),
            answer: Box::new(move |answer| sender.send(answer).unwrap()),
        }));
        assert!(place.run().is_empty());
        assert_eq!(place.refusal(request), Some(Refusal::NotLeader));
        assert_eq!(answers.try_recv().unwrap(), Err(Refusal::NotLeader));
        assert!(place.activate().is_empty());
    }
    assert!(!is_scaled(&mut first));
    exchange(&mut first, &mut added, 4);
    assert!(is_scaled(&mut first));
    assert_eq!(added.create().partition(), 2);
    let growths = first.log.iter().map(|it| LogEntry::growth(it).unwrap());
    let expected = Growth {
        partition_count: 2,
        previous_count: 1,
    };
    assert_eq!(Vec::from_iter(growths.flatten()), [expected]);
}

#[test]
fn the_copy_continues_after_leader_changes_at_any_point() {
    for rounds in 0..3 {
        let (mut first, mut added) = (leader(1, &[]), leader(2, &[]));
        first.deploy_task();
        assert!(!is_scaled(&mut first));
        exchange(&mut first, &mut added, rounds);
        let (mut first, mut added) = (leader(1, &first.log), leader(2, &added.log));
        exchange(&mut first, &mut added, 5);
        assert_eq!(added.create().partition(), 2);
        assert!(is_scaled(&mut first));
    }
}

#[test]
fn the_copy_begins_again_if_the_added_partition_loses_it() {
    let (mut first, mut added) = (leader(1, &[]), leader(2, &[]));
    first.deploy_task();
    assert!(!is_scaled(&mut first));
    let empty = added.log.clone();
    deliver(&mut first, &mut added);
    let mut lost = leader(2, &empty);
    deliver(&mut added, &mut first);
    first.take_sent();
    lost.now += 60_000;
    exchange(&mut first, &mut lost, 10);
    assert!(!is_awaiting(&lost));
    assert_eq!(lost.create().partition(), 2);
    assert!(is_scaled(&mut first));
}

#[test]
fn an_added_partition_joins_only_backups_that_count_it() {
    for later in [None, Some(8)] {
        let (mut first, mut added) = (leader(1, &[]), leader(2, &[]));
        back_up(&mut first, 7);
        exchange(&mut first, &mut added, 1);
        assert!(!is_scaled(&mut first));
        if let Some(id) = later {
            first.take_sent();
            back_up(&mut first, id);
        }
        exchange(&mut first, &mut added, 8);
        assert!(!is_awaiting(&added));
        assert_eq!(
            added.uploads(),
            Vec::from_iter(later.map(CheckpointId::new))
        );
        let latest = checkpoint::latest(&added.replica.inspect().state).unwrap();
        assert_eq!(latest.id.number, later.unwrap_or(7));
        let running = backups::all(&first.replica.inspect().state).unwrap();
        let counts = Vec::from_iter(running.iter().map(|it| it.partition_count));
        assert_eq!(counts, [None, Some(2)][..=usize::from(later.is_some())]);
    }
}

#[test]
fn cuts_reach_the_partitions_that_the_state_counts() {
    let mut first = leader(1, &[]);
    assert!(first.take_sent().is_empty());
    assert!(!is_scaled(&mut first));
    first.now += 2_000;
    first.settle();
    let mut cuts = first.log.iter().filter_map(|it| LogEntry::cut(it).unwrap());
    let latest = cuts.next_back().unwrap().id;
    let sent = first.take_sent();
    let mut told = sent
        .iter()
        .filter(|(_, it)| it.body == EnvelopeBody::Acknowledgement { number: 0 });
    assert!(told.any(|(target, it)| *target == PartitionId(2) && it.cut == latest));
}

#[cfg(feature = "testkit")]
#[test]
fn planted_stale_routing_serves_without_global_state() {
    let mut added = leader(2, &[]);
    added.replica.testkit().faults.stale_routing = true;
    let rejection = added.try_create("").unwrap_err();
    let expected = skep_protocol::RejectionType::NotFound;
    assert_eq!(rejection.rejection_type, expected);
}
