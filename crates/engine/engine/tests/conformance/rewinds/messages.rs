//! The messages that a rewound instance had consumed arrive again where they had.

use proptest::prelude::*;
use proptest::sample::Index;
use prost::Message;
use skep_bpmn::builder::{ProcessBuilder, conditional};
use skep_engine::tables::element_instances::ElementState;
use skep_engine::tables::jobs::StoredJob;
use skep_engine::tables::prefix;
use skep_protocol::values::{self, Rewind, TimerAction};
use skep_protocol::{
    Command, JobIntent, Key, MessageIntent, RejectionType, SignalIntent, TimerUpdateIntent,
    UserTaskIntent, VariableDocumentIntent,
};
use skep_state::KeyReader;

use super::{Point, assert_ends_clean, before_job};
use crate::harness::Harness;
use crate::helpers::{broadcast, created, refusal, resume, suspend};
use crate::random::blocks::{Block, block, interrupted_by_message, processes};
use crate::random::{cases, run_to_the_end};

#[test]
fn a_message_that_had_arrived_in_time_wins_against_an_overdue_timer() {
    let process = ProcessBuilder::new("p")
        .start()
        .receive_task("paid", "paid", "=id")
        .service_task("ship", "ship")
        .end()
        .timer_boundary("late", "paid", "timeDuration", "PT1M")
        .end();
    for is_suspended in [false, true] {
        let mut harness = Harness::new();
        harness.deploy(&process.xml());
        let instance = harness.create("p", r#"{"id":"k"}"#);
        let point = Point::now(&harness, instance);
        harness.publish("paid", "k", r#"{"bank":"north"}"#);
        harness.advance(120_000);
        if is_suspended {
            suspend(&mut harness, instance).unwrap();
        }
        point.rewind(&mut harness, before_job("price"));
        if is_suspended {
            resume(&mut harness, instance).unwrap();
        }
        harness.advance(1_001);
        assert_eq!(harness.active(), ["p", "ship"]);
        assert_eq!(
            harness.variables(instance),
            [r#"bank="north""#, r#"id="k""#]
        );
        assert_ends_clean(&mut harness);
    }
}

/// A job of a type, the timers that are due in an hour, or a message.
pub(super) fn give(harness: &mut Harness, input: &str) {
    match input.strip_prefix("job ") {
        Some(job_type) => {
            let (job, _) = harness.activate(job_type, 1).remove(0);
            harness.complete(job, "{}").unwrap();
        }
        None if input == "hour" => harness.advance(3_600_000),
        None => harness.publish(input, "k", &format!(r#"{{"{input}":1}}"#)),
    }
}

/// An instance that has had some inputs, and is rewound to its start.
pub(super) fn rewound(process: &ProcessBuilder, inputs: &[&str]) -> (Harness, Key, Vec<String>) {
    let (mut harness, instance) = created(process, r#"{"id":"k"}"#);
    let point = Point::now(&harness, instance);
    inputs.iter().for_each(|input| give(&mut harness, input));
    let end = [harness.active(), harness.variables(instance)].concat();
    point.rewind(&mut harness, before_job("a"));
    (harness, instance, end)
}

/// Repeats all inputs but the messages, and expects the same end, at the element `z`.
fn assert_same_end(process: &ProcessBuilder, inputs: &[&str]) {
    let (mut harness, instance, first) = rewound(process, inputs);
    let repeated = inputs.iter().filter(|it| it.len() > 1);
    repeated.for_each(|input| give(&mut harness, input));
    assert_eq!(harness.active(), ["p", "z"], "{inputs:?}");
    assert_eq!(
        [harness.active(), harness.variables(instance)].concat(),
        first
    );
}

#[test]
fn messages_are_delivered_again_in_their_order_and_where_they_were_awaited() {
    let begun = || ProcessBuilder::new("p").start().service_task("a", "a");
    let choice = begun()
        .element("eventBasedGateway", "choice", "")
        .message_catch("m1", "m", "=id")
        .service_task("x", "x")
        .move_to("choice")
        .message_catch("n1", "n", "=id")
        .service_task("y", "y")
        .message_catch("m2", "m", "=id")
        .service_task("z", "z");
    let on_the_way = begun()
        .service_task("b", "b")
        .message_catch("m1", "m", "=id")
        .service_task("z", "z")
        .message_boundary("abort", "b", "m", "=id")
        .service_task("x", "x");
    let interrupted = ProcessBuilder::new("p")
        .start()
        .sub_process("scope")
        .start_at("inner")
        .message_catch("m1", "m", "=id")
        .service_task("y", "y")
        .leave()
        .message_boundary("abort", "scope", "n", "=id")
        .service_task("z", "z");
    for (process, inputs) in [
        (choice, &["job a", "n", "job y", "m"][..]),
        (on_the_way, &["job a", "job b", "m"]),
        (interrupted, &["m", "n"]),
    ] {
        assert_same_end(&process, inputs);
    }
}

/// The message `n` interrupts a scope with this content, and leads to the task `z`.
pub(super) fn interruptible(
    content: impl FnOnce(ProcessBuilder) -> ProcessBuilder,
) -> ProcessBuilder {
    let scope = ProcessBuilder::new("p").start().sub_process("scope");
    content(scope.start_at("inner"))
        .leave()
        .message_boundary("abort", "scope", "n", "=id")
        .service_task("z", "z")
}

pub(super) fn two_jobs() -> ProcessBuilder {
    interruptible(|it| {
        it.service_task("a", "a")
            .message_catch("m1", "m", "=id")
            .service_task("b", "b")
            .service_task("c", "c")
    })
}

#[test]
fn an_interrupting_message_waits_for_the_work_and_the_messages_before_it() {
    assert_same_end(&two_jobs(), &["job a", "m", "job b", "n"]);
    // The first one was buffered.
    assert_same_end(&two_jobs(), &["m", "job a", "job b", "n"]);
}

#[test]
fn a_message_does_not_beat_a_timer_that_had_won() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("a", "a")
        .element("eventBasedGateway", "choice", "")
        .message_catch("in-time", "m", "=id")
        .service_task("x", "x")
        .move_to("choice")
        .timer_catch("deadline", "PT1H")
        .message_catch("late", "m", "=id")
        .service_task("z", "z");
    assert_same_end(&process, &["job a", "hour", "m"]);
}

#[test]
fn work_that_is_not_reached_again_holds_no_message_back() {
    let process = interruptible(|it| {
        it.service_task("a", "a")
            .exclusive_gateway("choice")
            .condition("=repaired = true")
            .service_task("other", "other")
            .move_to("choice")
            .default_flow()
            .service_task("b", "b")
            .service_task("c", "c")
    });
    let (mut harness, ..) = rewound(&process, &["job a", "job b", "n"]);
    assert_eq!(harness.active(), ["p", "scope", "a"]);
    harness.work("a", r#"{"repaired":true}"#);
    assert_eq!(harness.active(), ["p", "z"]);
}

#[test]
fn a_held_message_is_not_overtaken_by_newer_work_or_a_newer_message() {
    let process = ProcessBuilder::new("p")
        .start()
        .parallel_gateway("fork")
        .service_task("a", "a")
        .end()
        .move_to("fork")
        .service_task("b", "b")
        .end()
        .timer_boundary("late", "b", "timeDuration", "PT1H")
        .end()
        .message_boundary("newer", "b", "m", "=id")
        .end()
        .definitions(r#"<bpmn:signal id="signal" name="alarm"/>"#)
        .boundary(
            "alarmed",
            "b",
            r#"<bpmn:signalEventDefinition signalRef="signal"/>"#,
        )
        .end()
        .boundary("stopped", "b", &conditional("=stop = true", ""))
        .end()
        .message_boundary("abort", "b", "n", "=id")
        .service_task("z", "z");
    for newer in ["b", "hour", "m", "signal", "condition"] {
        let (mut harness, instance, _) = rewound(&process, &["job a", "n"]);
        assert_eq!(harness.active(), ["p", "a", "b"]);
        match newer {
            "b" => {
                // The worker must know that its result is not used.
                let job = harness.job("b");
                let (refusal, _) = refusal(harness.complete(job, "{}"));
                assert_eq!(refusal, RejectionType::NotFound);
            }
            "signal" => _ = broadcast(&mut harness, "alarm", "{}").unwrap(),
            "condition" => {
                let stop = r#"{"stop":true}"#;
                harness.set_variables(instance, stop, false).unwrap();
            }
            _ => give(&mut harness, newer),
        }
        assert_eq!(harness.active(), ["p", "a", "z"], "{newer}");
    }
}

#[test]
fn after_a_resumption_all_messages_precede_an_overdue_timer() {
    let process = interruptible(|it| {
        it.message_catch("m1", "m", "=id")
            .message_catch("m2", "o", "=id")
    });
    let process = process
        .move_to("scope")
        .service_task("ship", "ship")
        .timer_boundary("late", "scope", "timeDuration", "PT1H")
        .end();
    let (mut harness, instance) = created(&process, r#"{"id":"k"}"#);
    let point = Point::now(&harness, instance);
    for input in ["m", "o", "hour"] {
        give(&mut harness, input);
    }
    suspend(&mut harness, instance).unwrap();
    point.rewind(&mut harness, before_job("a"));
    harness.advance(1);
    resume(&mut harness, instance).unwrap();
    harness.advance(1);
    assert_eq!(harness.active(), ["p", "ship"]);
}

#[test]
fn a_message_waits_for_more_steps_and_jobs_than_one_evaluation_has() {
    let process = interruptible(|it| {
        it.service_task("a", "a")
            .service_task("b", "b")
            .multi_instance(false, r#"inputCollection="=for i in 1..300 return i""#)
            .service_task("c", "c")
    });
    let inputs = [&["job a"][..], &["job b"; 300], &["n"]].concat();
    assert_same_end(&process, &inputs);
}

#[test]
fn a_point_among_held_messages_has_what_they_wait_for() {
    let (mut harness, instance, _) = rewound(&two_jobs(), &["job a", "m", "job b", "n"]);
    give(&mut harness, "job a");
    let point = Point::now(&harness, instance);
    give(&mut harness, "job b");
    point.rewind(&mut harness, before_job("b"));
    assert_eq!(harness.active(), ["p", "scope", "b"]);
    give(&mut harness, "job b");
    assert_eq!(harness.active(), ["p", "z"]);
}

#[test]
fn taking_a_rewind_back_does_not_deliver_its_messages_twice() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("a", "a")
        .message_boundary("note", "a", "m", "=id")
        .non_interrupting()
        .service_task("z", "z");
    let (mut harness, instance) = created(&process, r#"{"id":"k"}"#);
    let start = Point::now(&harness, instance);
    give(&mut harness, "m");
    let before_rewind = Point::now(&harness, instance);
    for (point, name) in [(start, "one"), (before_rewind, "other")] {
        point.rewind(&mut harness, before_job(name));
        assert_eq!(harness.active(), ["p", "a", "z"]);
    }
}

#[test]
fn a_message_for_a_caller_and_a_called_instance_reaches_both() {
    let called = ProcessBuilder::new("called").start().service_task("a", "a");
    let mut harness = Harness::with(&called.message_catch("n1", "n", "=id").end().xml());
    let caller = ProcessBuilder::new("p")
        .start()
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="called"/>"#)
        .service_task("x", "x")
        .message_boundary("abort", "call", "n", "=id")
        .non_interrupting()
        .service_task("z", "z");
    harness.deploy(&caller.xml());
    let instance = harness.create("p", r#"{"id":"k"}"#);
    let point = Point::now(&harness, instance);
    give(&mut harness, "job a");
    give(&mut harness, "n");
    assert_eq!(harness.active(), ["p", "z", "x"]);
    point.rewind(&mut harness, before_job("a"));
    give(&mut harness, "job a");
    assert_eq!(harness.active(), ["p", "z", "x"]);
}

/// What comes from outside. The index chooses among all that wait.
#[derive(Clone, Debug)]
enum Input {
    Job(Index, bool),
    UserTask(Index),
    Timer(Index),
    Signal,
    /// Makes the conditions of a process instance true.
    Ready(Index, u8),
    /// With its time to live.
    Message(&'static str, i64),
}

type Inputs = [(Input, i64)];

fn inputs(most: usize) -> impl Strategy<Value = Vec<(Input, i64)>> {
    let input = prop_oneof![
        6 => (any::<Index>(), prop::bool::weighted(0.1))
            .prop_map(|(which, throws)| Input::Job(which, throws)),
        1 => any::<Index>().prop_map(Input::UserTask),
        2 => any::<Index>().prop_map(Input::Timer),
        1 => Just(Input::Signal),
        1 => (any::<Index>(), 1..=u8::MAX).prop_map(|(which, ready)| Input::Ready(which, ready)),
        3 => Just(Input::Message("go", 0)),
        1 => Just(Input::Message("go", 500)),
        1 => Just(Input::Message("knock", 0)),
    ];
    prop::collection::vec((input, -1i64..2), 0..most)
}

/// One entry of a table. A rewind keeps the order of keys only among those of the same element.
fn choose(harness: &Harness, table: u8, which: &Index) -> Option<(Vec<u8>, Vec<u8>)> {
    let mut all = harness.content(table..=table);
    all.sort_by_key(|(_, value)| match table {
        prefix::JOBS => job_of(value).element_id.to_string(),
        prefix::TIMERS => values::Timer::decode(&**value).unwrap().target_element_id,
        prefix::USER_TASKS => values::UserTask::decode(&**value).unwrap().element_id,
        _ => {
            values::ConditionalSubscription::decode(&**value)
                .unwrap()
                .catch_event_id
        }
    });
    (!all.is_empty()).then(|| which.get(&all).clone())
}

fn job_of(stored: &[u8]) -> values::Job {
    StoredJob::decode(stored).unwrap().job
}

/// Gives an input, which the instance may refuse.
fn send(harness: &mut Harness, (input, n): &(Input, i64)) -> Option<u64> {
    let variables = format!(r#"{{"n":{n}}}"#);
    let command = match input {
        Input::Job(which, throws) => {
            let (key, stored) = choose(harness, prefix::JOBS, which)?;
            let mut job = values::Job::default();
            if job_of(&stored).kind() != values::JobKind::TaskListener {
                (job.variables, job.error_code) = (variables, "E".to_owned());
            }
            let intent = match throws {
                true => JobIntent::ThrowError,
                false => JobIntent::Complete,
            };
            Command::new(Key(KeyReader::new(&key).i64()), intent, job)
        }
        Input::UserTask(which) => {
            let (key, _) = choose(harness, prefix::USER_TASKS, which)?;
            let key = Key(KeyReader::new(&key).i64());
            Command::new(key, UserTaskIntent::Complete, values::UserTask::default())
        }
        Input::Timer(which) => trigger(&choose(harness, prefix::TIMERS, which)?.0),
        Input::Signal => {
            let signal = values::Signal {
                signal_name: "alarm".to_owned(),
                ..Default::default()
            };
            Command::new(Key::NONE, SignalIntent::Broadcast, signal)
        }
        Input::Ready(which, ready) => {
            let (key, _) = choose(harness, prefix::CONDITIONAL_SUBSCRIPTIONS, which)?;
            let element = &harness.element_instances()[&KeyReader::new(&key).i64()];
            let document = values::VariableDocument {
                scope_key: element.process_instance_key,
                local: true,
                variables: format!(r#"{{"ready":{ready}}}"#),
            };
            Command::new(Key::NONE, VariableDocumentIntent::Update, document)
        }
        Input::Message(name, time_to_live) => {
            let message = values::Message {
                name: (*name).to_owned(),
                correlation_key: "k".to_owned(),
                variables,
                time_to_live: *time_to_live,
                ..Default::default()
            };
            Command::new(Key::NONE, MessageIntent::Publish, message)
        }
    };
    Some(harness.request(command))
}

/// Triggers the only timer at once.
pub(super) fn fire_timer(harness: &mut Harness) {
    let (key, _) = harness.content(prefix::TIMERS..=prefix::TIMERS).remove(0);
    harness.ask(trigger(&key)).unwrap();
}

fn trigger(timer: &[u8]) -> Command {
    let mut fields = KeyReader::new(timer);
    let update = values::TimerUpdate {
        owner_key: fields.i64(),
        action: TimerAction::Trigger.into(),
        ..Default::default()
    };
    Command::new(Key(fields.i64()), TimerUpdateIntent::Update, update)
}

/// Gives inputs to an instance. Returns those that it has accepted, without the messages.
fn work(harness: &mut Harness, inputs: &Inputs) -> Vec<(Input, i64)> {
    let mut inputs = inputs.to_vec();
    inputs.retain(|it| {
        let before = harness.trace().len();
        let answer = send(harness, it).map(|request| harness.responses.get(&request));
        if matches!(it.0, Input::Signal | Input::Ready(..)) && harness.trace().len() == before {
            // Nothing waits for it, so it has no place among the messages.
            return false;
        }
        // The answer may wait for listeners.
        !matches!(
            (answer, &it.0),
            (None | Some(Some(Err(_))), _) | (_, Input::Message(..))
        )
    });
    inputs
}

/// The elements that have ended since `from`, and the active ones.
fn ends(harness: &Harness, from: usize) -> Vec<String> {
    let mut ends = harness.trace().split_off(from);
    ends.retain(|line| line.ends_with("COMPLETED") || line.ends_with("TAKEN"));
    ends.extend(harness.active());
    ends.sort();
    ends
}

/// A random instance in a scope that a message can trigger, and its point after some inputs.
fn begun(block: Block, interrupting: bool, before: &Inputs) -> Option<(Harness, Point)> {
    let mut harness = Harness::new();
    for process in processes(&interrupted_by_message(block, interrupting)) {
        harness.deploy(&process);
    }
    let root = harness.create("p", r#"{"n":1,"key":"k"}"#);
    work(&mut harness, before);
    let state = harness.element_instances().get(&root.0)?.state();
    let point = Point::now(&harness, root);
    (state == ElementState::Activated).then_some((harness, point))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn the_same_work_leads_to_the_same_end_without_publishing_messages_again(
        block in block(), interrupting: bool, before in inputs(3), later in inputs(14), cut: Index,
    ) {
        if let Some((mut harness, point)) = begun(block, interrupting, &before) {
            let from = harness.trace().len();
            let repeated = work(&mut harness, &later);
            let expected = ends(&harness, from);
            // The buffered messages expire, and no timer is due yet.
            harness.advance(501);
            // The first repetition is abandoned too.
            let again = Rewind { again: true, ..before_job("work") };
            point.rewind(&mut harness, again.clone());
            work(&mut harness, &repeated[..cut.index(repeated.len() + 1)]);
            let from = harness.trace().len();
            point.rewind(&mut harness, again);
            work(&mut harness, &repeated);
            prop_assert_eq!(ends(&harness, from), expected);
        }
    }

    #[test]
    fn other_work_after_a_rewind_leaves_nothing_behind(
        block in block(), interrupting: bool, first in inputs(14), second in inputs(14),
    ) {
        if let Some((mut harness, point)) = begun(block, interrupting, &[]) {
            work(&mut harness, &first);
            point.rewind(&mut harness, before_job("work"));
            work(&mut harness, &second);
            if run_to_the_end(&mut harness) {
                harness.advance(1_001);
                harness.assert_clean();
            }
        }
    }
}
