//! A partition's own work and external commands take turns.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::Place;
use bytes::Bytes;
use skep_bpmn::builder::ProcessBuilder;
use skep_bpmn::shapes::large;
use skep_engine::tables::continuations;
use skep_partition::limits::BATCHES_IN_FLIGHT_MAX;
use skep_partition::{ConsensusEvent, Event};
use skep_protocol::{
    Command, Key, LogEntry, MessageIntent, ProcessInstanceCreationIntent, RecordType, RecordValue,
    TimerIntent, values,
};

/// Starts an instance that runs through a loop without end.
fn with_endless_loop() -> Place {
    let xml = ProcessBuilder::new("p")
        .start()
        .exclusive_gateway("again")
        .exclusive_gateway("step")
        .connect_to("again")
        .xml();
    let mut place = Place::new(&[]);
    place.lead();
    place.deploy(&xml);
    place.submit(Place::creation(""));
    place
}

/// Number of element steps in a batch.
fn steps(entry: &Bytes) -> usize {
    let LogEntry::Batch(batch) = LogEntry::decode(entry).unwrap() else {
        return 0;
    };
    let records = batch.records.iter();
    let of_step = records.filter(
        |record| matches!(&record.value, RecordValue::ProcessInstance(value) if value.element_id == "step"),
    );
    // Two commands and four events each.
    of_step.count() / 6
}

fn publication() -> Command {
    let message = values::Message {
        name: "m".to_owned(),
        ..Default::default()
    };
    Command::new(Key::NONE, MessageIntent::Publish, message)
}

#[test]
fn a_loop_takes_as_many_steps_as_fit_into_a_batch() {
    let mut place = with_endless_loop();
    for _ in 0..5 {
        let proposed = place.run();
        assert_eq!(proposed.len(), BATCHES_IN_FLIGHT_MAX);
        for entry in &proposed {
            assert!(steps(entry) > 100, "{} steps", steps(entry));
        }
        place.commit_all(proposed);
    }
}

#[test]
fn clients_are_answered_despite_an_endless_loop() {
    let mut place = with_endless_loop();
    for _ in 0..5 {
        let proposed = place.run();
        place.commit_all(proposed);
        let asked: Vec<_> = (0..50).map(|_| place.submit(publication())).collect();
        let proposed = place.run();
        place.commit_all(proposed);
        for request in asked {
            assert!(place.answer(request).unwrap().is_ok());
        }
    }
}

/// The events of a log with these values.
fn events<T>(log: &[Bytes], select: impl Fn(RecordValue) -> Option<T>) -> Vec<T> {
    let records = log
        .iter()
        .flat_map(|entry| match LogEntry::decode(entry).unwrap() {
            LogEntry::Batch(batch) => batch.records,
            _ => Vec::new(),
        });
    let events = records.filter(|it| it.record_type == RecordType::Event);
    events.filter_map(|record| select(record.value)).collect()
}

/// Release 0.3.0 wrote this log, in which each entry follows its length. After a timer, two tokens
/// wait before a script that it had moved to another thread.
#[test]
fn steps_that_release_0_3_0_has_deferred_are_evaluated() {
    let golden = include_bytes!("../../../../../testdata/golden/deferred-steps-v1.bin");
    let (mut rest, mut log) = (&golden[..], Vec::new());
    while let Some((length, tail)) = rest.split_first_chunk() {
        let entry;
        (entry, rest) = tail.split_at(u32::from_le_bytes(*length) as usize);
        log.push(Bytes::from_static(entry));
    }
    let mut place = Place::new(&log);
    let stored = continuations::positions(&place.replica.inspect().state, usize::MAX);
    assert_eq!(stored.unwrap().len(), 2);
    place.lead();
    let sums = events(&place.log[log.len()..], |value| match value {
        RecordValue::Variable(it) => Some(it.value.to_string()),
        _ => None,
    });
    assert_eq!(sums, ["80000200000"; 2]);
    assert_eq!(place.activate().len(), 2);
}

#[test]
fn new_leader_keeps_the_turns_between_processes() {
    let mut place = Place::new(&[]);
    place.lead();
    for (id, count) in [("busy", 20), ("quiet", 1)] {
        let process = ProcessBuilder::new(id).start().timer_catch("wait", "PT1S");
        let process = process.exclusive_gateway("again").exclusive_gateway("step");
        place.deploy(&process.connect_to("again").xml());
        start(&mut place, id, count);
    }
    place.now += 1_000;
    while continuations::positions(&place.replica.inspect().state, 99)
        .unwrap()
        .len()
        < 21
    {
        let proposed = place.run();
        place.commit_all(proposed);
    }
    let mut next = Place::new(&place.log);
    next.handle(Event::Consensus(ConsensusEvent::BecameLeader { term: 2 }));
    for _ in 0..10 {
        let proposed = next.run();
        next.commit_all(proposed);
    }
    let is_quiet = events(&next.log[place.log.len()..], |value| match value {
        RecordValue::ProcessInstance(it) => Some(&*it.bpmn_process_id == "quiet"),
        _ => None,
    });
    let percent = 100 * is_quiet.iter().filter(|it| **it).count() / is_quiet.len();
    assert!((40..=60).contains(&percent), "{percent}");
}

/// Size of the very large inputs: how much the partition processes at once does not depend on it.
const SIZE: usize = 5_000;

/// Records of one batch, for which everybody waits: some milliseconds of work.
const RECORDS_MAX: usize = 4_000;

fn records(entry: &Bytes) -> usize {
    match LogEntry::decode(entry).unwrap() {
        LogEntry::Batch(batch) => batch.records.len(),
        _ => 0,
    }
}

/// A creation that is answered when the instance has ended.
fn awaited(variables: String, start_instructions: Vec<String>) -> Command {
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        variables,
        start_instructions,
        ..Default::default()
    };
    let intent = ProcessInstanceCreationIntent::CreateWithAwaitingResult;
    Command::new(Key::NONE, intent, creation)
}

#[test]
fn nobody_waits_for_what_is_very_large() {
    let items = format!("{{\"items\":{:?}}}", vec![0; SIZE]);
    let size = format!("{{\"size\":{SIZE},\"n\":0}}");
    let begun_at = vec!["each".to_owned(); SIZE];
    for (process, creation) in [
        (
            large::repeated("task", false, true),
            awaited(items.clone(), Vec::new()),
        ),
        (
            large::repeated("task", true, true),
            awaited(items, Vec::new()),
        ),
        (large::pass_through(), awaited(String::new(), begun_at)),
        (large::counting(), awaited(size, Vec::new())),
    ] {
        let mut place = Place::new(&[]);
        place.lead();
        place.deploy(&process);
        let whole = place.submit(creation);
        let mut rounds = 0;
        while place.answer(whole).is_none() {
            let asked = place.submit(publication());
            let proposed = place.run();
            let most = proposed.iter().map(records).max();
            assert!(most <= Some(RECORDS_MAX), "{most:?} records in a batch");
            place.commit_all(proposed);
            place.flush_all();
            assert!(place.answer(asked).unwrap().is_ok());
            rounds += 1;
        }
        assert!(place.answer(whole).unwrap().is_ok());
        assert!(rounds > 3, "{rounds} rounds are nothing large");
    }
}

#[test]
fn new_leader_continues_unfinished_work() {
    let mut place = with_endless_loop();
    let proposed = place.run();
    place.commit_all(proposed);
    let mut next = Place::new(&place.log);
    next.replica
        .handle(
            skep_partition::Event::Consensus(skep_partition::ConsensusEvent::BecameLeader {
                term: 2,
            }),
            next.clocks(),
        )
        .unwrap();
    let epoch = next.run();
    next.commit_all(epoch);
    assert!(next.replica.is_leading());
    assert!(steps(&next.run()[0]) > 100);
}

/// Starts instances of a new process that waits for a timer.
fn waiting(place: &mut Place, id: &str, duration: &str, count: usize) {
    place.deploy(
        &ProcessBuilder::new(id)
            .start()
            .timer_catch(&format!("{id}-timer"), duration)
            .xml(),
    );
    start(place, id, count);
}

fn start(place: &mut Place, id: &str, count: usize) {
    for _ in 0..count {
        let creation = values::ProcessInstanceCreation {
            bpmn_process_id: id.to_owned(),
            version: -1,
            ..Default::default()
        };
        let intent = ProcessInstanceCreationIntent::Create;
        place.submit(Command::new(Key::NONE, intent, creation));
    }
    place.settle();
    place.flush_all();
}

/// The elements whose timers fire within a few seconds after a minute has passed.
fn fired(place: &mut Place) -> Vec<String> {
    let before = place.log.len();
    place.now += 60_000;
    for _ in 0..100 {
        place.now += 20;
        let proposed = place.run();
        place.commit_all(proposed);
        place.flush_all();
    }
    let records =
        place.log[before..]
            .iter()
            .flat_map(|entry| match LogEntry::decode(entry).unwrap() {
                LogEntry::Batch(batch) => batch.records,
                _ => Vec::new(),
            });
    let timers = records.filter_map(|record| match record.value {
        RecordValue::Timer(timer) if record.intent == TimerIntent::Triggered.into() => {
            Some(timer.target_element_id)
        }
        _ => None,
    });
    timers.collect()
}

#[test]
fn timer_of_a_quiet_process_overtakes_those_of_a_busy_one() {
    let mut place = Place::new(&[]);
    place.lead();
    waiting(&mut place, "busy", "PT1S", SIZE);
    waiting(&mut place, "quiet", "PT2S", 1);
    let fired = fired(&mut place);
    assert_eq!(fired.len(), SIZE + 1);
    let ahead = fired.iter().position(|id| id == "quiet-timer").unwrap();
    assert!(ahead < SIZE / 4, "{ahead}");
}

#[test]
fn few_timers_fire_in_the_order_of_their_dates() {
    let mut place = Place::new(&[]);
    place.lead();
    waiting(&mut place, "late", "PT3S", 2);
    waiting(&mut place, "early", "PT1S", 2);
    assert_eq!(
        fired(&mut place),
        ["early-timer", "early-timer", "late-timer", "late-timer"]
    );
}

#[test]
fn timer_of_a_called_process_keeps_its_order_with_that_of_its_caller() {
    let mut place = Place::new(&[]);
    place.lead();
    waiting(&mut place, "called", "PT9S", 0);
    let caller = ProcessBuilder::new("p")
        .start()
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="called"/>"#)
        .timer_boundary("deadline", "call", "timeDuration", "PT1S");
    place.deploy(&caller.xml());
    for _ in 0..2_000 {
        place.submit(Place::creation(""));
    }
    place.settle();
    assert_eq!(fired(&mut place), ["deadline"; 2_000]);
}
