//! Steps that exceed the size of an evaluation when no client can be refused any more.

use skep_bpmn::builder::ProcessBuilder;
use skep_engine::Input;
use skep_protocol::values::{self, IncidentErrorType};
use skep_protocol::{Command, ErrorIntent, JobIntent, Key, ProcessInstanceCreationIntent};

use crate::harness::Harness;

fn large() -> String {
    format!(r#"{{"b":"{}"}}"#, "x".repeat(3_900_000))
}

fn send(harness: &mut Harness, command: Command) {
    let request = None;
    harness.process_safely(Input::Client { command, request });
}

fn create_large(harness: &mut Harness) {
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        variables: large(),
        ..Default::default()
    };
    let intent = ProcessInstanceCreationIntent::Create;
    send(harness, Command::new(Key::NONE, intent, creation));
}

/// Expects one incident at `task`, and resolves it with a smaller variable.
fn repair(harness: &mut Harness, error_type: IncidentErrorType) {
    while let Some(input) = harness.next() {
        harness.process_safely(input);
    }
    assert!(harness.events(ErrorIntent::Created).is_empty());
    assert_eq!(harness.count("p ACTIVATING"), 1);
    let [(key, incident)] = &harness.incidents()[..] else {
        panic!("expected one incident: {:?}", harness.trace())
    };
    assert_eq!(incident.element_id, "task");
    assert_eq!(incident.error_type(), error_type);
    assert!(incident.error_message.contains("smaller variables"));
    let scope = Key(incident.variable_scope_key);
    harness.set_variables(scope, r#"{"b":1}"#, false).unwrap();
    harness.resolve(*key).unwrap();
}

fn task() -> ProcessBuilder {
    ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
}

#[test]
fn oversized_input_mappings_raise_an_incident() {
    let process = (0..4).fold(task(), |task, n| task.input("=b", &format!("b{n}")));
    let mut harness = Harness::with(&process.end().xml());
    create_large(&mut harness);
    repair(&mut harness, IncidentErrorType::IoMappingError);
    harness.work("work", "{}");
    harness.assert_clean();
}

#[test]
fn oversized_output_mappings_raise_an_incident() {
    let process = (0..4).fold(task(), |task, n| task.output("=b", &format!("b{n}")));
    let mut harness = Harness::with(&process.end().xml());
    harness.create("p", "{}");
    let result = values::Job {
        variables: large(),
        ..Default::default()
    };
    let job = harness.job("work");
    send(&mut harness, Command::new(job, JobIntent::Complete, result));
    repair(&mut harness, IncidentErrorType::IoMappingError);
    harness.assert_clean();
}

#[test]
fn oversized_call_raises_an_incident() {
    // The mappings fit, but not together with the copies for the called instance.
    let process = ProcessBuilder::new("p")
        .start()
        .element("callActivity", "task", "")
        .extension(r#"<zeebe:calledElement processId="child"/>"#)
        .input("=b", "c")
        .input("=b", "d");
    let mut harness = Harness::with(&process.end().xml());
    harness.deploy(&ProcessBuilder::new("child").start().end().xml());
    create_large(&mut harness);
    repair(&mut harness, IncidentErrorType::Unknown);
    harness.assert_clean();
}

#[test]
fn instance_banned_before_its_first_step_is_recorded() {
    let mut harness = Harness::with(&task().end().xml());
    create_large(&mut harness);
    assert_eq!(harness.count("p ACTIVATING"), 0);
    harness.fail(harness.next().unwrap(), "boom");
    assert_eq!(harness.count("p ACTIVATING"), 1);
    harness.cancel(harness.key_of("p")).unwrap();
    assert!(harness.happened("p TERMINATED"));
    harness.assert_clean();
}
