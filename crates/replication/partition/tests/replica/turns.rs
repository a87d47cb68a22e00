//! A partition's own work and external commands take turns.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::Place;
use bytes::Bytes;
use skep_bpmn::builder::ProcessBuilder;
use skep_bpmn::shapes::large;
use skep_partition::limits::BATCHES_IN_FLIGHT_MAX;
use skep_partition::{ConsensusEvent, Event, Refusal};
use skep_protocol::{
    Command, ExpressionIntent, JobIntent, Key, LogEntry, MessageIntent,
    ProcessInstanceCreationIntent, ProcessInstanceModificationIntent, RecordType, RecordValue,
    TimerIntent, values,
};

/// Starts an instance that runs through a loop without end.
fn with_endless_loop() -> Place {
    let xml = ProcessBuilder::new("p")
        .start()
        .exclusive_gateway("again")
        .element("scriptTask", "step", "")
        .extension(r#"<zeebe:script expression="=1" resultVariable="one"/>"#)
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

const SCRIPT: &str =
    r#"<zeebe:script expression="=sum(for i in 1..size return i)" resultVariable="sum"/>"#;

/// A leader with process `p`, whose script adds the numbers up to `size`.
fn with_long_expressions(log: &[Bytes]) -> Place {
    let mut place = Place::new(log);
    place.replica.go_by_clock();
    place.lead();
    if log.is_empty() {
        let process = ProcessBuilder::new("p")
            .start()
            .element("scriptTask", "step", "");
        place.deploy(&process.extension(SCRIPT).end().xml());
    }
    place
}

/// The values of `sum` and of requested expressions, the messages and the incidents, once there are so many.
fn results(place: &mut Place, count: usize) -> Vec<String> {
    let (mut found, mut read) = (Vec::new(), 0);
    while found.len() < count {
        place.settle();
        for entry in &place.log[std::mem::replace(&mut read, place.log.len())..] {
            let LogEntry::Batch(batch) = LogEntry::decode(entry).unwrap() else {
                continue;
            };
            let events = batch
                .records
                .into_iter()
                .filter(|it| it.record_type == RecordType::Event);
            found.extend(events.filter_map(|record| match record.value {
                RecordValue::Variable(it) if it.name == "sum" => Some(it.value.to_string()),
                RecordValue::Expression(it) => Some(it.result.to_string()),
                RecordValue::Incident(it) => Some(it.error_message.to_string()),
                _ if record.intent == MessageIntent::Published.into() => Some("message".to_owned()),
                _ => None,
            }));
        }
        std::thread::yield_now();
    }
    found
}

#[test]
fn nobody_waits_for_long_expressions_and_their_results_are_the_same() {
    let mut place = with_long_expressions(&[]);
    for size in [400_000, 400_001, 3_000_000, 3] {
        place.submit(Place::creation(&format!(r#"{{"size":{size}}}"#)));
    }
    place.submit(publication());
    let mut found = results(&mut place, 5);
    // On a busy machine, the first long one may end before this thread continues.
    found[..3].sort();
    assert_eq!(found[..4], ["6", "80000200000", "message", "80000600001"]);
    assert!(found[4].contains("more than 4000000 steps"), "{found:?}");
}

#[test]
fn new_leader_evaluates_an_expression_that_a_timer_has_deferred() {
    let mut place = with_long_expressions(&[]);
    let process = ProcessBuilder::new("p").start().timer_catch("wait", "PT1S");
    let process = process.element("scriptTask", "step", "").extension(SCRIPT);
    place.deploy(&process.end().xml());
    place.try_create(r#"{"size":400000}"#).unwrap();
    let before = place.log.len();
    while place.log.len() == before {
        place.now += 500;
        let proposed = place.run();
        place.commit_all(proposed.into_iter().take(1).collect());
    }
    let mut next = with_long_expressions(&place.log);
    assert_eq!(results(&mut next, 1), ["80000200000"]);
}

/// Otherwise a boundary event could discard the result of an acknowledged completion.
#[test]
fn completion_takes_effect_together_with_its_long_output_mapping() {
    let mut place = with_long_expressions(&[]);
    let output = r#"<zeebe:ioMapping><zeebe:output source="=sum(for i in 1..size return i)" target="sum"/></zeebe:ioMapping>"#;
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work");
    place.deploy(&process.extension(output).end().xml());
    place.create();
    let value = values::Job {
        variables: r#"{"size":400000}"#.into(),
        ..Default::default()
    };
    let completion = Command::new(place.activate()[0], JobIntent::Complete, value);
    let request = place.submit(completion);
    let before = place.log.len();
    while place.answer(request).is_none() {
        assert_eq!(place.log.len(), before);
        place.settle();
        std::thread::yield_now();
    }
    assert!(place.answer(request).unwrap().is_ok());
    assert_eq!(place.log.len(), before + 1);
    assert_eq!(results(&mut place, 1), ["80000200000"]);
}

#[test]
fn start_with_several_long_expressions_is_answered_after_all() {
    let mut place = with_long_expressions(&[]);
    let mut process = ProcessBuilder::new("p").start();
    for id in ["a", "b", "c", "d"] {
        process = process.element("scriptTask", id, "").extension(SCRIPT);
    }
    place.deploy(&process.service_task("task", "work").end().xml());
    let before = place.log.len();
    let request = place.submit(Place::creation(r#"{"size":400000}"#));
    while place.answer(request).is_none() {
        place.settle();
        std::thread::yield_now();
    }
    assert_eq!(place.log.len(), before + 1);
    assert_eq!(place.activate().len(), 1);
}

#[test]
fn deadline_does_not_overtake_a_completion_with_a_long_expression() {
    let mut place = with_long_expressions(&[]);
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .element("scriptTask", "step", "")
        .extension(SCRIPT)
        .timer_catch("later", "PT30S")
        .end()
        .timer_boundary("deadline", "task", "timeDuration", "PT1S");
    place.deploy(&process.xml());
    place.try_create(r#"{"size":400000}"#).unwrap();
    let job = values::Job::default();
    let completion = Command::new(place.activate()[0], JobIntent::Complete, job);
    let request = place.submit(completion);
    let proposed = place.run();
    place.commit_all(proposed);
    place.now += 2_000;
    while place.answer(request).is_none() {
        place.settle();
        std::thread::yield_now();
    }
    assert!(place.answer(request).unwrap().is_ok());
    assert_eq!(fired(&mut place), ["later"]);
}

#[test]
fn termination_of_an_element_that_a_token_approaches_is_refused() {
    let mut place = with_long_expressions(&[]);
    let process = ProcessBuilder::new("p").start().timer_catch("wait", "PT1S");
    let process = process.element("scriptTask", "step", "").extension(SCRIPT);
    place.deploy(&process.end().xml());
    let instance = match place.try_create(r#"{"size":3000000}"#).unwrap().value {
        RecordValue::ProcessInstanceCreation(created) => Key(created.process_instance_key),
        other => panic!("unexpected answer {other:?}"),
    };
    let before = place.log.len();
    while place.log.len() == before {
        place.now += 500;
        let proposed = place.run();
        place.commit_all(proposed);
    }
    let value = values::ProcessInstanceModification {
        terminate_element_ids: vec!["step".to_owned()],
        ..Default::default()
    };
    let intent = ProcessInstanceModificationIntent::Modify;
    let request = place.submit(Command::new(instance, intent, value));
    place.settle();
    let answer = format!("{:?}", place.answer(request));
    assert!(answer.contains("a token is on its way"), "{answer}");
}

/// A request for the sum of the numbers up to `size`.
fn evaluation(size: u32) -> Command {
    let expression = values::Expression {
        expression: "=sum(for i in 1..size return i)".to_owned(),
        variables: format!(r#"{{"size":{size}}}"#),
        ..Default::default()
    };
    Command::new(Key::NONE, ExpressionIntent::Evaluate, expression)
}

#[test]
fn nobody_waits_for_a_request_with_a_long_expression() {
    let mut place = with_long_expressions(&[]);
    for size in [400_000, 400_001, 3] {
        place.submit(evaluation(size));
    }
    place.submit(publication());
    let mut found = results(&mut place, 4);
    found[..3].sort();
    assert_eq!(found, ["6", "80000200000", "message", "80000600001"]);
}

#[test]
fn request_with_a_long_expression_is_refused_as_not_executed_by_a_former_leader() {
    let mut place = with_long_expressions(&[]);
    let requests = [3_000_000, 3_000_001].map(|size| place.submit(evaluation(size)));
    assert!(place.run().is_empty());
    place.handle(Event::Consensus(ConsensusEvent::LostLeadership { term: 1 }));
    for request in requests {
        assert_eq!(place.refusal(request), Some(Refusal::NotLeader));
    }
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
