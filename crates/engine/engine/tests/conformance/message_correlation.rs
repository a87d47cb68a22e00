//! Correlation of messages with an answer: the client learns which instance received its message.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{
    Command, Key, MessageCorrelationIntent, MessageIntent, RecordValue, RejectionType,
    ResponseResult, values,
};

use crate::harness::Harness;

fn catching() -> String {
    ProcessBuilder::new("p")
        .start()
        .message_catch("wait", "m", "=key")
        .end()
        .xml()
}

fn correlate(harness: &mut Harness, key: &str, variables: &str) -> ResponseResult {
    let value = values::MessageCorrelation {
        name: "m".to_owned(),
        correlation_key: key.to_owned(),
        variables: variables.to_owned(),
        ..Default::default()
    };
    let intent = MessageCorrelationIntent::Correlate;
    harness.ask(Command::new(Key::NONE, intent, value))
}

/// The message and the instance of a successful answer.
fn of_answer(answer: ResponseResult) -> (Key, Key) {
    let answer = answer.unwrap();
    assert_eq!(answer.intent, MessageCorrelationIntent::Correlated.into());
    match answer.value {
        RecordValue::MessageCorrelation(value) => {
            assert_eq!(answer.key.0, value.message_key);
            (answer.key, Key(value.process_instance_key))
        }
        other => panic!("unexpected answer {other:?}"),
    }
}

#[test]
fn the_answer_names_the_instance_that_has_waited() {
    let mut harness = Harness::with(&catching());
    let instance = harness.create("p", r#"{"key":"k"}"#);
    let (message, receiver) = of_answer(correlate(&mut harness, "k", r#"{"paid":true}"#));
    assert_eq!(receiver, instance);
    assert!(harness.happened("p COMPLETED"));
    let published = harness.events(MessageIntent::Published)[0].key;
    assert_eq!(published, message);
    assert_eq!(harness.events(MessageIntent::Expired).len(), 1);
    harness.assert_clean();
}

#[test]
fn the_answer_names_the_instance_that_was_started() {
    let xml = ProcessBuilder::new("p")
        .message_start("start", "m")
        .service_task("task", "work")
        .end()
        .xml();
    let mut harness = Harness::with(&xml);
    let (_, started) = of_answer(correlate(&mut harness, "k", r#"{"paid":true}"#));
    let (_, job) = harness.activate("work", 1).remove(0);
    assert_eq!(job.process_instance_key, started.0);
    assert_eq!(job.variables, r#"{"paid":true}"#);
    let again = correlate(&mut harness, "k", "{}").unwrap_err();
    assert_eq!(
        again.rejection_type,
        RejectionType::NotFound,
        "one instance for each key: {again}"
    );
}

#[test]
fn a_message_that_nobody_waits_for_is_refused_and_not_kept() {
    let mut harness = Harness::with(&catching());
    let refused = correlate(&mut harness, "k", "{}").unwrap_err();
    assert_eq!(refused.rejection_type, RejectionType::NotFound);
    assert!(harness.events(MessageIntent::Published).is_empty());
    harness.create("p", r#"{"key":"k"}"#);
    assert!(!harness.happened("wait COMPLETED"), "it was not kept");
    let refused = correlate(&mut harness, "k", "[1]").unwrap_err();
    assert_eq!(refused.rejection_type, RejectionType::InvalidArgument);
}

#[test]
fn several_processes_get_the_message_and_one_is_the_answer() {
    let mut harness = Harness::with(&catching());
    let other = ProcessBuilder::new("other")
        .start()
        .message_catch("wait", "m", "=key")
        .end()
        .xml();
    harness.deploy(&other);
    let instances = ["p", "other"].map(|process| harness.create(process, r#"{"key":"k"}"#));
    let (_, receiver) = of_answer(correlate(&mut harness, "k", "{}"));
    assert!(instances.contains(&receiver));
    for process in ["p", "other"] {
        assert!(harness.happened(&format!("{process} COMPLETED")));
    }
    harness.assert_clean();
}

#[test]
fn a_message_can_have_as_many_variables_as_a_document() {
    let started = ProcessBuilder::new("p")
        .message_start("start", "m")
        .end()
        .xml();
    for process in [catching(), started] {
        let mut harness = Harness::with(&process);
        if process == catching() {
            harness.create("p", r#"{"key":"k"}"#);
        }
        let largest = format!(r#"{{"x":"{}"}}"#, "x".repeat((4 << 20) - 8));
        of_answer(correlate(&mut harness, "k", &largest));
        assert!(harness.happened("p COMPLETED"));
    }
}
