//! Channels between two partitions, of which one or both lose the end of their log.

use skep_bpmn::builder::ProcessBuilder;
use skep_partition::Event;
use skep_protocol::{
    Command, Envelope, Key, LogEntry, PartitionId, RecordValue, SignalIntent, values,
};

use crate::support::Place;

struct Pair {
    places: [Place; 2],
    /// Every envelope since the last loss, with the index of its receiver.
    traffic: Vec<(usize, Envelope)>,
}

impl Pair {
    fn new() -> Pair {
        let places = [1, 2].map(|id| Place::of_pair(id, &[]));
        let mut pair = Pair {
            places,
            traffic: Vec::new(),
        };
        pair.restart(0, 0);
        pair.restart(1, 0);
        pair
    }

    fn ends(&self) -> [usize; 2] {
        [0, 1].map(|index| self.places[index].log.len())
    }

    /// Starts a partition again with the first entries of its log.
    fn restart(&mut self, index: usize, entries: usize) {
        let before = &self.places[index];
        if entries < before.log.len() {
            self.traffic.clear();
        }
        let mut place = Place::of_pair(index as u32 + 1, &before.log[..entries]);
        place.now = before.now + 1_000;
        place.lead();
        self.places[index] = place;
    }

    /// Delivers everything, and then all earlier envelopes again in reverse order.
    fn exchange(&mut self) {
        for from in [0, 1].repeat(5) {
            self.places[from].now += 1_000;
            self.places[from].settle();
            for (_, envelope) in self.places[from].take_sent() {
                self.traffic.push((1 - from, envelope.clone()));
                self.places[1 - from].handle(Event::Envelope(envelope));
            }
        }
        for (to, envelope) in self.traffic.iter().rev() {
            self.places[*to].handle(Event::Envelope(envelope.clone()));
            self.places[*to].settle();
            self.places[*to].take_sent();
        }
    }

    fn broadcast(&mut self, name: &str, count: usize) {
        for _ in 0..count {
            let signal = values::Signal {
                signal_name: name.to_owned(),
                ..Default::default()
            };
            self.places[0]
                .ask(Command::new(Key::NONE, SignalIntent::Broadcast, signal))
                .unwrap();
        }
    }

    /// How often partition 2 has received a signal.
    fn received(&self, name: &str) -> usize {
        let records =
            self.places[1]
                .log
                .iter()
                .flat_map(|entry| match LogEntry::decode(entry).unwrap() {
                    LogEntry::Batch(batch) => batch.records,
                    LogEntry::Epoch(_) => Vec::new(),
                });
        records
            .filter(|record| record.intent == SignalIntent::Broadcasted.into())
            .filter(
                |record| matches!(&record.value, RecordValue::Signal(it) if it.signal_name == name),
            )
            .count()
    }

    /// A pair that has exchanged three signals, and the ends of its logs after each.
    fn with_history() -> (Pair, Vec<[usize; 2]>) {
        let (mut pair, mut ends) = (Pair::new(), vec![[0, 0]]);
        for _ in 0..3 {
            pair.broadcast("old", 1);
            pair.exchange();
            ends.push(pair.ends());
        }
        (pair, ends)
    }
}

fn reports(place: &Place) -> bool {
    place
        .replica
        .metrics()
        .loss_problem(PartitionId(1), place.now as u64)
        .is_some()
}

#[test]
fn new_commands_arrive_once_after_any_rollback() {
    for (sender, receiver) in (0..16).map(|case| (case / 4, case % 4)) {
        // Fewer than were lost, as many, and more, before the other partition is heard.
        for count in 0..5 {
            let (mut pair, ends) = Pair::with_history();
            pair.restart(0, ends[sender][0]);
            pair.restart(1, ends[receiver][1]);
            pair.broadcast("new", count);
            pair.restart(0, pair.ends()[0]);
            pair.exchange();
            let case = format!("{sender} {receiver} {count}");
            assert_eq!(
                pair.places.iter().any(reports),
                sender != receiver,
                "{case}"
            );
            pair.broadcast("new", 1);
            pair.exchange();
            assert_eq!(pair.received("new"), count + 1, "{case}");
            assert_eq!(pair.received("old"), receiver, "{case}");
        }
    }
}

#[test]
fn outbox_of_a_snapshot_is_not_delivered_again() {
    let mut pair = Pair::new();
    pair.broadcast("old", 2);
    let snapshot = pair.ends()[0];
    for round in 1..=2 {
        pair.broadcast("lost", 1);
        pair.exchange();
        pair.restart(0, snapshot);
        pair.broadcast("new", 1);
        pair.exchange();
        assert_eq!((pair.received("old"), pair.received("new")), (2, round));
    }
    let mut follower = Place::of_pair(2, &pair.places[1].log);
    follower.settle();
    assert!(reports(&follower));
    follower.now += 8 * 24 * 3_600_000;
    assert!(!reports(&follower));
}

#[test]
fn new_deployment_replaces_the_lost_versions() {
    let mut pair = Pair::new();
    for job_type in ["first", "second"] {
        let task = ProcessBuilder::new("p")
            .start()
            .service_task("task", job_type);
        pair.places[0].deploy(&task.end().xml());
    }
    pair.exchange();
    pair.restart(0, 0);
    pair.exchange();
    pair.places[0].deploy_task();
    pair.exchange();
    pair.places[1].create();
    assert_eq!(pair.places[1].activate().len(), 1);
}

#[test]
fn deployment_before_the_first_contact_reuses_no_key() {
    let (mut pair, ends) = Pair::with_history();
    pair.places[0].deploy(&ProcessBuilder::new("lost").start().end().xml());
    pair.exchange();
    pair.restart(0, ends[3][0]);
    pair.places[0].deploy_task();
    pair.exchange();
    assert!(pair.places[1].try_create("").is_ok());
}
