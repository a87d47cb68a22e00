//! Expressions that take many steps or much memory.

use skep_bpmn::builder::ProcessBuilder;
use skep_engine::{Input, Outcome, Rules};
use skep_protocol::{
    Command, JobIntent, Key, MessageIntent, ProcessInstanceModificationIntent, values,
};

use crate::harness::Harness;
use crate::helpers::broadcast;

/// With a text of this size, it takes more than three million steps in little time.
const COSTLY: &str = "=count(for i in 1..28 return text + text)";
const TEXT_BYTES: usize = 450_000;

fn script(process: ProcessBuilder, id: &str, expression: &str) -> ProcessBuilder {
    let script = format!(r#"<zeebe:script expression="{expression}" resultVariable="result"/>"#);
    process.element("scriptTask", id, "").extension(&script)
}

/// A task, and then three scripts that together take more steps than one expression may.
fn costly() -> ProcessBuilder {
    let process = ProcessBuilder::new("p")
        .definitions(r#"<bpmn:signal id="signal" name="close"/>"#)
        .start()
        .service_task("task", "work");
    ["a", "b", "c"]
        .into_iter()
        .fold(process, |process, id| script(process, id, COSTLY))
}

/// Evaluates the completion of the task, and nothing that this leaves for later.
fn complete(process: &ProcessBuilder) -> (Harness, Key, Outcome) {
    let mut harness = Harness::with(&process.xml());
    let instance = harness.create("p", &format!(r#"{{"text":"{}"}}"#, "x".repeat(TEXT_BYTES)));
    let command = Command::new(
        harness.job("work"),
        JobIntent::Complete,
        values::Job::default(),
    );
    let outcome = harness.process(Input::Client {
        command,
        request: None,
    });
    assert_eq!(harness.incidents(), []);
    (harness, instance, outcome)
}

#[test]
fn message_without_a_time_to_live_misses_no_token() {
    let (mut harness, ..) = complete(&costly().message_catch("catch", "paid", "=1").end());
    let message = values::Message {
        name: "paid".to_owned(),
        correlation_key: "1".to_owned(),
        ..Default::default()
    };
    harness
        .ask(Command::new(Key::NONE, MessageIntent::Publish, message))
        .unwrap();
    assert!(harness.happened("p COMPLETED"));
}

#[test]
fn signal_misses_no_token() {
    let signal = r#"<bpmn:signalEventDefinition signalRef="signal"/>"#;
    let process = costly().element("intermediateCatchEvent", "catch", signal);
    let (mut harness, ..) = complete(&process.end());
    broadcast(&mut harness, "close", "").unwrap();
    assert!(harness.happened("p COMPLETED"));
}

#[test]
fn process_that_awaits_no_event_lets_others_in_between() {
    let (mut harness, _, outcome) = complete(&costly().end());
    assert_eq!(outcome.continuations.len(), 1);
    assert!(harness.happened("b ACTIVATED") && !harness.happened("c ACTIVATED"));
    harness.settle();
    assert!(harness.happened("p COMPLETED"));
}

#[test]
fn termination_of_an_element_that_a_token_approaches_is_refused() {
    let mut process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work");
    for id in ["a", "b"] {
        process = script(process, id, "=1").output(COSTLY, id);
    }
    let (mut harness, instance, _) = complete(&process.service_task("next", "next"));
    let value = values::ProcessInstanceModification {
        terminate_element_ids: vec!["next".to_owned()],
        ..Default::default()
    };
    let intent = ProcessInstanceModificationIntent::Modify;
    let reason = harness
        .ask(Command::new(instance, intent, value))
        .unwrap_err()
        .reason;
    assert!(reason.contains("a token is on its way"), "{reason}");
}

#[test]
fn expression_beyond_its_share_of_the_memory_is_an_incident() {
    for expression in [
        "=count(for a in 1..300, b in 1..300 return {a: a, b: b})",
        "=for i in 1..20 return text",
        "=string length(string(for i in 1..20 return text))",
    ] {
        let mut harness = Harness::by_rules(Rules {
            expression_bytes_max: 1 << 20,
            ..Rules::default()
        });
        harness.deploy(&script(ProcessBuilder::new("p").start(), "a", expression).xml());
        harness.create("p", &format!(r#"{{"text":"{}"}}"#, "x".repeat(100_000)));
        let message = &harness.incidents()[0].1.error_message;
        assert!(
            message.contains("raise the setting zeebe.memory.budget"),
            "{message}"
        );
    }
}
