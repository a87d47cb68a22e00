//! Cuts: when a leader makes one, what it passes on, and what comes before and after.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::Place;
use skep_partition::{ConsensusEvent, Event, Unproposed};
use skep_protocol::{
    CheckpointId, CheckpointIntent, ClockIntent, Command, Cut, CutId, Envelope, EnvelopeBody,
    EpochEntry, Key, LogEntry, MessageIntent, PartitionId, values,
};

const HOUR: i64 = 3_600_000;

fn leader() -> Place {
    let mut place = Place::with_cuts(false, &[]);
    place.lead();
    answer_probes(&mut place);
    place
}

/// Confirms the channels of a new leader, which otherwise keeps asking for them.
fn answer_probes(place: &mut Place) {
    for (source, probe) in place.take_sent() {
        let channel = probe.channel.map(|_| Default::default());
        place.handle(Event::Envelope(Envelope {
            source,
            channel,
            ..probe
        }));
    }
    place.settle();
}

/// Processes a client's command that concerns no other partition, and leaves nothing to do.
fn work(place: &mut Place) {
    let message = values::Message {
        name: "m".to_owned(),
        ..Default::default()
    };
    let publish = Command::new(Key::NONE, MessageIntent::Publish, message);
    place.ask(publish).unwrap();
}

/// The batches in the log from entry `from` on: the cut, and the number of records.
fn batches(place: &Place, from: usize) -> Vec<(Option<Cut>, usize)> {
    let batch = |entry: &bytes::Bytes| match LogEntry::decode(entry).unwrap() {
        LogEntry::Batch(batch) => Some((LogEntry::cut(entry).unwrap(), batch.records.len())),
        LogEntry::Epoch(_) => None,
    };
    place.log[from..].iter().filter_map(batch).collect()
}

/// The cuts in the log from entry `from` on.
fn cuts(place: &Place, from: usize) -> Vec<i64> {
    let cuts = batches(place, from).into_iter();
    cuts.filter_map(|(cut, _)| Some(cut?.id.0)).collect()
}

/// Lets time pass, and runs the replica whenever it wants to.
fn pass(place: &mut Place, millis: i64) {
    let end = place.now + millis;
    while let Some(wait) = place.replica.wake_in()
        && place.now + wait <= end
    {
        place.now += wait;
        place.settle();
    }
    place.now = end;
    place.settle();
}

fn envelope(cut: CutId, body: EnvelopeBody) -> Event {
    Event::Envelope(Envelope {
        source: PartitionId(2),
        checkpoint_id: CheckpointId::NONE,
        generation: 0,
        body,
        cut,
        channel: None,
    })
}

/// Command `number` from partition 2, which has this cut.
fn message(number: u64, cut: CutId) -> Event {
    let message = values::Message {
        name: "m".to_owned(),
        time_to_live: HOUR,
        ..Default::default()
    };
    let command = Command::new(Key::NONE, MessageIntent::Publish, message);
    envelope(cut, EnvelopeBody::Command { number, command })
}

#[test]
fn cuts_follow_work_and_end_when_it_ends() {
    let mut place = leader();
    let begin = place.now;
    assert_eq!(cuts(&place, 0), [begin], "an epoch begins with one");
    pass(&mut place, HOUR);
    assert_eq!(cuts(&place, 0), [begin], "nobody works");

    work(&mut place);
    let worked = place.now;
    pass(&mut place, 500);
    work(&mut place);
    pass(&mut place, 499);
    assert_eq!(cuts(&place, 0), [begin]);
    pass(&mut place, 1);
    assert_eq!(cuts(&place, 0), [begin, worked + 1_000]);
    assert!(place.log.last().unwrap().len() < 64, "it is a small write");
    let log = place.log.len();
    pass(&mut place, HOUR);
    assert_eq!(place.log.len(), log, "nothing has happened since");
}

#[test]
fn the_latest_cut_is_told_until_another_partition_has_a_higher_one() {
    let mut place = leader();
    work(&mut place);
    pass(&mut place, 1_000);
    let made = CutId(place.now);
    let told = |place: &mut Place| {
        let told = place.take_sent().into_iter().map(|(target, envelope)| {
            assert_eq!(envelope.body, EnvelopeBody::Acknowledgement { number: 0 });
            (target.0, envelope.cut)
        });
        told.collect::<Vec<_>>()
    };
    assert_eq!(told(&mut place), [(2, made), (3, made)]);
    pass(&mut place, 2_000);
    assert_eq!(told(&mut place), [(2, made), (3, made)], "again");
    pass(&mut place, HOUR);
    assert!(
        (100..150).contains(&told(&mut place).len()),
        "once a minute"
    );

    let log = place.log.len();
    let number = 0;
    place.handle(envelope(made, EnvelopeBody::Acknowledgement { number }));
    place.settle();
    assert_eq!(place.log.len(), log, "it is known");
    let higher = CutId(place.now + 7);
    place.handle(envelope(higher, EnvelopeBody::Acknowledgement { number }));
    pass(&mut place, HOUR);
    let expected = Cut {
        id: higher,
        is_last: false,
    };
    assert_eq!(batches(&place, log), [(Some(expected), 0)]);
    assert_eq!(told(&mut place), [], "its maker tells the others");
}

fn announced(place: &mut Place) -> Vec<(u32, i64)> {
    let sent = place.take_sent().into_iter();
    sent.map(|(target, one)| (target.0, one.cut.0)).collect()
}

#[test]
fn a_cut_is_announced_before_it_commits() {
    let mut place = leader();
    work(&mut place);
    place.now += 1_000;
    let proposed = place.run();
    assert_eq!(announced(&mut place), [(2, place.now), (3, place.now)]);
    place.commit_all(proposed);
    place.settle();
    assert_eq!(announced(&mut place), []);
}

#[test]
fn a_partition_that_announces_an_earlier_cut_gets_the_latest() {
    let mut place = leader();
    let latest = place.now + HOUR;
    for (cut, answer) in [(latest, None), (place.now, Some((2, latest)))] {
        let body = EnvelopeBody::Acknowledgement { number: 0 };
        place.handle(envelope(CutId(cut), body));
        place.settle();
        assert_eq!(announced(&mut place), Vec::from_iter(answer));
    }
}

#[test]
fn an_envelope_is_taken_after_its_senders_cut() {
    let mut place = leader();
    let own = CutId(place.now);
    for (number, senders, is_new) in [
        (1, CutId(own.0 - 1), false),
        (2, own, false),
        (3, CutId(own.0 + 1), true),
    ] {
        let from = place.log.len();
        place.handle(message(number, senders));
        let proposed = place.run();
        place.commit_all(proposed);
        let [(cut, records)] = batches(&place, from)[..] else {
            panic!("one batch");
        };
        assert!(records > 0);
        assert_eq!(cut.map(|cut| cut.id), is_new.then_some(senders));
        let sent = place.take_sent();
        let [(PartitionId(2), acknowledgement)] = &sent[..] else {
            panic!("{sent:?}");
        };
        assert!(acknowledgement.cut >= senders, "{acknowledgement:?}");
    }
}

#[test]
fn envelopes_wait_for_cuts_behind_batches_in_flight() {
    let mut place = leader();
    let own = place.now;
    place.handle(message(1, CutId(own + 5)));
    let first = place.run();
    place.handle(message(2, CutId(own + 9)));
    place.handle(message(3, CutId(own + 7)));
    let second = place.run();
    assert_eq!((first.len(), second.len()), (1, 1));
    place.commit_all(first);
    let (_, acknowledgement) = place.take_sent().remove(0);
    assert!(acknowledgement.cut.0 >= own + 5);
    place.commit_all(second);
    assert_eq!(cuts(&place, 0), [own, own + 5, own + 9]);
}

#[test]
fn a_message_without_a_cut_is_taken_after_a_last_cut() {
    let mut place = leader();
    place.now += 10;
    let from = place.log.len();
    let last = |place: &Place, from| {
        let cuts = batches(place, from).into_iter();
        cuts.map(|(cut, _)| cut.map(|cut| cut.is_last))
            .collect::<Vec<_>>()
    };
    place.handle(message(1, CutId::NONE));
    place.settle();
    place.handle(message(2, CutId::NONE));
    place.settle();
    assert_eq!(last(&place, from), [Some(true), None], "it is said once");

    let checkpoint = values::Checkpoint {
        checkpoint_id: 1,
        ..Default::default()
    };
    let create = Command::new(Key::NONE, CheckpointIntent::Create, checkpoint);
    place.ask(create).unwrap();
    let from = place.log.len();
    place.handle(message(3, CutId(1)));
    place.handle(message(4, CutId::NONE));
    place.settle();
    assert_eq!(last(&place, from), [Some(false), Some(true)]);
}

#[test]
fn ids_grow_although_clocks_go_back_and_clients_set_them() {
    let mut place = Place::with_cuts(true, &[]);
    place.lead();
    let begin = place.now;
    let clock = values::Clock { time: 5, offset: 0 };
    let pin = Command::new(Key::NONE, ClockIntent::Pin, clock);
    place.ask(pin).unwrap();
    pass(&mut place, 1_000);
    assert_eq!(cuts(&place, 0), [begin, begin + 1_000]);

    let mut next = Place::with_cuts(true, &place.log);
    next.set_by = -HOUR;
    next.lead();
    assert_eq!(cuts(&next, place.log.len()), [begin + 1_001]);
    work(&mut next);
    pass(&mut next, 2_000);
    let expected = [begin + 1_001, begin + 1_002];
    assert_eq!(cuts(&next, place.log.len()), expected);
}

#[test]
fn a_cut_that_was_refused_is_made_by_the_next_epoch() {
    let mut place = leader();
    let begin = place.now;
    place.handle(message(1, CutId(begin + 5)));
    assert_eq!(place.run().len(), 1);
    let why = Unproposed::DiskFull;
    let reason = "there is no space".to_owned();
    let refused = ConsensusEvent::ProposalRefused { why, reason };
    place.handle(Event::Consensus(refused));
    place.settle();
    place.handle(message(1, CutId(begin + 5)));
    place.settle();
    assert_eq!(cuts(&place, 0), [begin, begin + 5]);
}

#[test]
fn a_partition_without_cuts_neither_makes_nor_passes_on_any() {
    let mut place = Place::among(3, &[]);
    place.lead();
    answer_probes(&mut place);
    assert_eq!(place.log.len(), 2, "the epoch and its feature level");
    place.handle(message(1, CutId(place.now)));
    let number = 0;
    let told = EnvelopeBody::Acknowledgement { number };
    place.handle(envelope(CutId(place.now + 1), told));
    pass(&mut place, 10_000);
    assert_eq!(place.log.len(), 3);
    assert!(cuts(&place, 0).is_empty());
    let sent = place.take_sent();
    assert_eq!(sent.len(), 1);
    assert_eq!(sent[0].1.cut, CutId::NONE);
}

#[test]
fn batches_of_a_former_leader_leave_no_cut() {
    let mut place = leader();
    let begin = place.now;
    place.handle(message(1, CutId(begin + 5)));
    let late = place.run();
    let epoch = EpochEntry {
        nonce: 99,
        time: place.now,
    };
    place.commit_all(vec![LogEntry::Epoch(epoch).encode()]);
    place.commit_all(late);
    place.now += 1;
    place.lead();
    let in_state = |place: &Place| {
        let state = place.replica.inspect().state;
        let value = skep_state::Read::get(&state, &skep_protocol::CUT_KEY);
        Cut::decode(&value.unwrap().unwrap()).unwrap().id.0
    };
    assert_eq!(in_state(&place), begin + 5, "heard, and made again");
    let mut follower = Place::with_cuts(false, &place.log);
    follower.lead();
    assert!(in_state(&follower) > begin + 5);
}

#[test]
fn requested_cut_is_made_once_and_announced() {
    let mut place = leader();
    let (log, wanted) = (place.log.len(), CutId(place.now + HOUR));
    place.take_sent();
    for _ in 0..2 {
        place.handle(Event::cut_request(PartitionId(1), wanted));
        place.settle();
    }
    assert_eq!(cuts(&place, log), [wanted.0]);
    assert_eq!(announced(&mut place), [(2, wanted.0), (3, wanted.0)]);
}
