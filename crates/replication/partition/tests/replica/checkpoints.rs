//! Checkpoints that arrive with envelopes of other partitions are created before the envelope is
//! processed, or not at all.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::Place;
use skep_partition::{ConsensusEvent, Event};
use skep_protocol::{
    CheckpointId, CheckpointIntent, Command, CutId, Envelope, EnvelopeBody, Intent, Key, LogEntry,
    MessageIntent, PartitionId, values,
};

const CREATED: Intent = Intent::Checkpoint(CheckpointIntent::Created);
const CLEARED: Intent = Intent::Checkpoint(CheckpointIntent::StateCleared);
const PUBLISHED: Intent = Intent::Message(MessageIntent::Published);

/// The leader of partition 1 of 2, which has taken the checkpoint `own`.
fn partition(own: CheckpointId) -> Place {
    let mut place = Place::among(2, &[]);
    place.lead();
    if own != CheckpointId::NONE {
        let checkpoint = values::Checkpoint {
            checkpoint_id: own.number,
            ..Default::default()
        };
        let create = Command::new(Key::NONE, CheckpointIntent::Create, checkpoint);
        place.ask(create).unwrap();
    }
    place
}

/// The first command from partition 2, which has taken this checkpoint.
fn envelope(checkpoint_id: CheckpointId) -> Event {
    envelope_in(0, checkpoint_id)
}

fn envelope_in(generation: u64, checkpoint_id: CheckpointId) -> Event {
    let message = values::Message {
        name: "m".to_owned(),
        time_to_live: 60_000,
        ..Default::default()
    };
    Event::Envelope(Envelope {
        source: PartitionId(2),
        checkpoint_id,
        generation,
        body: EnvelopeBody::Command {
            number: 1,
            command: Command::new(Key::NONE, MessageIntent::Publish, message),
        },
        cut: CutId::NONE,
        channel: None,
    })
}

/// The published messages and created checkpoints in the log from entry `from` on, and the
/// checkpoint ids of the batches.
fn events(place: &Place, from: usize) -> (Vec<Intent>, Vec<CheckpointId>) {
    let mut events = Vec::new();
    let mut checkpoints = Vec::new();
    for entry in &place.log[from..] {
        let LogEntry::Batch(batch) = LogEntry::decode(entry).unwrap() else {
            continue;
        };
        let intents = batch.records.iter().map(|record| record.intent);
        events.extend(intents.filter(|intent| [CLEARED, CREATED, PUBLISHED].contains(intent)));
        if batch.header.checkpoint != CheckpointId::NONE {
            checkpoints.push(batch.header.checkpoint);
            assert_eq!(
                batch.records.last().unwrap().intent,
                CREATED,
                "a checkpoint is the last record of its batch"
            );
        }
    }
    (events, checkpoints)
}

#[test]
fn envelope_creates_its_senders_checkpoint_before_processing() {
    let none = CheckpointId::NONE;
    let cases = [
        (none, none, None),
        (none, CheckpointId::new(1), Some(CheckpointId::new(1))),
        (
            CheckpointId::new(5),
            CheckpointId::new(17),
            Some(CheckpointId::new(17)),
        ),
        (CheckpointId::new(5), CheckpointId::new(5), None),
        (CheckpointId::new(6), CheckpointId::new(5), None),
    ];
    for (own, senders, created) in cases {
        let mut place = partition(own);
        let before = place.log.len();
        place.handle(envelope(senders));
        place.settle();
        let (found, checkpoints) = events(&place, before);
        let expected: Vec<Intent> = created
            .map(|_| CREATED)
            .into_iter()
            .chain([PUBLISHED])
            .collect();
        assert_eq!(found, expected, "{own} meets {senders}");
        assert!(checkpoints.iter().eq(&created), "{own} meets {senders}");

        let before = place.log.len();
        place.handle(envelope(senders));
        place.settle();
        assert_eq!(events(&place, before).0, [], "it comes a second time");
    }
}

#[test]
fn envelope_is_not_processed_when_its_checkpoint_is_refused() {
    let mut place = partition(CheckpointId::NONE);
    let before = place.log.len();
    place.handle(envelope(CheckpointId::new(1)));
    assert!(!place.run().is_empty());
    let reason = "there is no space".to_owned();
    let why = skep_partition::Unproposed::DiskFull;
    let refused = ConsensusEvent::ProposalRefused { why, reason };
    place.handle(Event::Consensus(refused));
    place.settle();
    assert_eq!(events(&place, before).0, []);
    place.handle(envelope(CheckpointId::new(1)));
    place.settle();
    assert_eq!(events(&place, before).0, [CREATED, PUBLISHED]);
}

const HIGHEST: CheckpointId = CheckpointId::new(i64::MAX);

fn command(intent: CheckpointIntent, generation: u64, checkpoint_id: i64) -> Command {
    let value = values::Checkpoint {
        checkpoint_id,
        generation,
        ..Default::default()
    };
    Command::new(Key::NONE, intent, value)
}

#[test]
fn envelope_brings_a_missed_reset_before_its_checkpoint() {
    for (generation, senders, expected) in [
        (1, CheckpointId::NONE, &[CLEARED, PUBLISHED][..]),
        (1, CheckpointId::new(2), &[CLEARED, CREATED, PUBLISHED]),
        (3, CheckpointId::new(2), &[CLEARED, CREATED, PUBLISHED]),
    ] {
        let mut place = partition(HIGHEST);
        let before = place.log.len();
        place.handle(envelope_in(generation, senders));
        place.settle();
        assert_eq!(events(&place, before).0, expected, "{generation} {senders}");
        let (_, acknowledgement) = place.take_sent().pop().unwrap();
        assert_eq!(
            (acknowledgement.generation, acknowledgement.checkpoint_id),
            (generation, senders)
        );
    }
}

#[test]
fn delayed_messages_do_not_undo_or_repeat_a_reset() {
    use CheckpointIntent::{ClearState, Create};
    let mut place = partition(HIGHEST);
    let before = place.log.len();
    place.ask(command(ClearState, 1, -1)).unwrap();
    place.handle(envelope(HIGHEST));
    place.settle();
    place.ask(command(Create, 0, HIGHEST.number)).unwrap_err();
    place.ask(command(Create, 1, 2)).unwrap();
    place.ask(command(ClearState, 1, -1)).unwrap();
    place.ask(command(Create, 1, 2)).unwrap();
    let (found, checkpoints) = events(&place, before);
    assert_eq!(found, [CLEARED, PUBLISHED, CREATED]);
    assert_eq!(checkpoints, [CheckpointId::new(2)]);
}
