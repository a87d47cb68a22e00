//! Call activities (8.1 to 8.10).

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{self, IncidentErrorType};
use skep_protocol::{
    Command, JobBatchIntent, JobIntent, Key, ProcessInstanceIntent, RecordValue, RejectionType,
};

use crate::harness::Harness;
use crate::helpers::{answered, created};

fn caller_with(called: &str) -> ProcessBuilder {
    ProcessBuilder::new("caller")
        .start()
        .element("callActivity", "call", "")
        .extension(called)
}

fn caller() -> ProcessBuilder {
    caller_with(r#"<zeebe:calledElement processId="called"/>"#)
}

/// The process `id`, which only calls another one.
fn caller_of(called: &str, id: &str) -> ProcessBuilder {
    let element = format!(r#"<zeebe:calledElement processId="{called}"/>"#);
    let call = format!("call-{called}");
    ProcessBuilder::new(id)
        .start()
        .element("callActivity", &call, "")
        .extension(&element)
        .end()
}

fn called() -> ProcessBuilder {
    ProcessBuilder::new("called")
        .start()
        .service_task("task", "work")
        .end()
}

fn harness(caller: &ProcessBuilder) -> Harness {
    let mut harness = Harness::with(&called().xml());
    harness.deploy(&caller.xml());
    harness
}

fn value_of(harness: &Harness, key: Key) -> values::ProcessInstance {
    let records = harness.events(ProcessInstanceIntent::ElementActivating);
    let record = records.into_iter().find(|record| record.key == key);
    match &record.unwrap().value {
        RecordValue::ProcessInstance(value) => value.clone(),
        other => panic!("unexpected value {other:?}"),
    }
}

#[test]
fn called_instance_has_the_latest_version_and_its_parent_keys() {
    let mut harness = harness(&caller().end());
    harness.deploy(
        &called()
            .definitions("<bpmn:message id=\"m\" name=\"m\"/>")
            .xml(),
    );
    let instance = harness.create("caller", "{}");
    let child = harness.key_of("called");
    let value = value_of(&harness, child);
    assert_eq!(value.version, 2);
    assert_eq!(value.parent_process_instance_key, instance.0);
    assert_eq!(value.parent_element_instance_key, harness.key_of("call").0);
    assert_eq!(value.flow_scope_key, -1);
    let task = value_of(&harness, harness.key_of("task"));
    assert_eq!(task.process_instance_key, child.0);
    assert_eq!(task.parent_process_instance_key, instance.0);
    harness.work("work", "{}");
    let trace = harness.trace();
    let at = |event: &str| trace.iter().position(|traced| traced == event).unwrap();
    assert!(at("call ACTIVATED") < at("called ACTIVATING"));
    assert!(at("called COMPLETED") < at("call COMPLETING"));
    assert!(harness.happened("caller COMPLETED"));
    harness.assert_clean();
}

#[test]
fn parent_variables_are_propagated_as_configured() {
    for (flag, expected) in [(true, vec!["a=1", "b=2", "own=1"]), (false, vec!["own=1"])] {
        let element = format!(
            r#"<zeebe:calledElement processId="called" propagateAllParentVariables="{flag}"/>"#
        );
        let mut harness = harness(&caller_with(&element).input("=a", "own").end());
        harness.create("caller", r#"{"a":1,"b":2}"#);
        assert_eq!(harness.variables(harness.key_of("called")), expected);
    }
}

#[test]
fn child_variables_are_propagated_as_configured() {
    for (flag, mapped, expected) in [
        (true, false, vec!["a=1", "x=5", "y=6"]),
        (false, false, vec!["a=1"]),
        (true, true, vec!["a=1", "sum=11"]),
        (false, true, vec!["a=1", "sum=11"]),
    ] {
        let element = format!(
            r#"<zeebe:calledElement processId="called" propagateAllChildVariables="{flag}"/>"#
        );
        let mut builder = caller_with(&element);
        if mapped {
            builder = builder.output("=x+y", "sum");
        }
        let mut harness = harness(&builder.service_task("after", "after").end());
        let instance = harness.create("caller", r#"{"a":1}"#);
        harness.work("work", r#"{"x":5,"y":6}"#);
        assert_eq!(harness.variables(instance), expected, "{flag} {mapped}");
        harness.work("after", "{}");
        harness.assert_clean();
    }
}

#[test]
fn called_process_id_may_be_an_expression() {
    let mut harness = harness(&caller_with(r#"<zeebe:calledElement processId="=name"/>"#).end());
    harness.create("caller", r#"{"name":"called"}"#);
    harness.work("work", "{}");
    assert!(harness.happened("caller COMPLETED"));
    harness.assert_clean();
}

#[test]
fn the_root_can_be_cancelled_and_a_called_instance_cannot() {
    let mut harness = harness(&caller().end());
    harness.deploy(&caller_of("caller", "top").xml());
    let instance = harness.create("top", "{}");
    let job = harness.job("work");
    for child in ["caller", "called"] {
        let rejection = harness.cancel(harness.key_of(child)).unwrap_err();
        assert_eq!(rejection.rejection_type, RejectionType::InvalidState);
        assert!(
            rejection.reason.contains(&instance.to_string())
                && rejection.reason.contains("parent process instance"),
            "{}",
            rejection.reason
        );
    }
    harness.cancel(instance).unwrap();
    assert!(harness.happened("called TERMINATED") && harness.happened("top TERMINATED"));
    assert_eq!(harness.job_state(job), None);
    harness.assert_clean();
}

#[test]
fn an_activated_job_names_the_instance_that_nothing_called() {
    let mut harness = harness(&caller().end());
    harness.deploy(&caller_of("caller", "top").xml());
    harness.deploy(&caller_of("top", "above").xml());
    let roots = ["called", "caller", "top", "above"].map(|process| harness.create(process, "{}"));
    let batch = values::JobBatch {
        job_type: "work".to_owned(),
        timeout: 60_000,
        max_jobs_to_activate: 10,
        ..Default::default()
    };
    let activate = Command::new(Key::NONE, JobBatchIntent::Activate, batch);
    let activated: values::JobBatch = answered(harness.ask(activate));
    let of_jobs = activated
        .jobs
        .iter()
        .map(|job| Key(job.root_process_instance_key));
    assert_eq!(of_jobs.collect::<Vec<_>>(), roots);
}

#[test]
fn uncallable_process_is_an_incident_until_it_is_deployed() {
    let mut harness = Harness::with(&caller().end().xml());
    harness.create("caller", "{}");
    let (incident, value) = harness.incidents()[0].clone();
    assert_eq!(value.error_type(), IncidentErrorType::CalledElementError);
    assert_eq!(value.element_id, "call");
    let with_message = ProcessBuilder::new("called")
        .message_start("by-message", "m")
        .end();
    harness.deploy(&with_message.xml());
    harness.resolve(incident).unwrap();
    let (incident, value) = harness.incidents()[1].clone();
    assert_eq!(value.error_type(), IncidentErrorType::CalledElementError);
    assert!(value.error_message.contains("none start event"));
    harness.deploy(&called().xml());
    harness.resolve(incident).unwrap();
    harness.work("work", "{}");
    assert!(harness.happened("caller COMPLETED"));
}

#[test]
fn an_id_that_is_no_text_is_an_incident() {
    let mut harness = harness(&caller_with(r#"<zeebe:calledElement processId="=name"/>"#).end());
    let instance = harness.create("caller", r#"{"name":1}"#);
    let (incident, value) = harness.incidents()[0].clone();
    assert_eq!(value.error_type(), IncidentErrorType::ExtractValueError);
    harness
        .set_variables(instance, r#"{"name":"called"}"#, false)
        .unwrap();
    harness.resolve(incident).unwrap();
    harness.work("work", "{}");
    harness.assert_clean();
}

#[test]
fn an_activity_that_has_called_nothing_yet_can_be_terminated() {
    let mut harness = Harness::with(&caller().end().xml());
    let instance = harness.create("caller", "{}");
    harness.cancel(instance).unwrap();
    assert!(harness.happened("call TERMINATED"));
    harness.assert_clean();
}

#[test]
fn an_error_of_the_called_instance_is_caught_at_the_call() {
    let mut harness = harness(
        &caller()
            .end()
            .error_boundary("caught", "call", "E")
            .end_at("mended"),
    );
    harness.create("caller", "{}");
    let job = harness.job("work");
    let error = values::Job {
        error_code: "E".to_owned(),
        ..Default::default()
    };
    harness.report(job, JobIntent::ThrowError, error).unwrap();
    assert!(harness.happened("called TERMINATED") && harness.happened("mended COMPLETED"));
    harness.assert_clean();
}

#[test]
fn jobs_of_very_deep_calls_are_activated_in_portions() {
    let process = ProcessBuilder::new("p")
        .start()
        .parallel_gateway("fork")
        .service_task("task", "work")
        .move_to("fork")
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="=name"/>"#);
    let (mut harness, _) = created(&process, r#"{"name":"p"}"#);
    let (first, is_truncated) = harness.activate_batch("work", 500, &[]);
    assert!(is_truncated && first.len() < 200, "{} jobs", first.len());
    let (next, _) = harness.activate_batch("work", 500, &[]);
    assert!(!next.is_empty() && next[0].0 > first[first.len() - 1].0);
}

#[test]
fn endless_recursion_of_calls_ends_with_an_incident() {
    let xml = ProcessBuilder::new("p")
        .start()
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="=name"/>"#)
        .end()
        .xml();
    let mut harness = Harness::with(&xml);
    let instance = harness.create("p", r#"{"name":"p"}"#);
    let incidents = harness.incidents();
    assert_eq!(incidents.len(), 1);
    assert_eq!(
        incidents[0].1.error_type(),
        IncidentErrorType::CalledElementError
    );
    assert_eq!(harness.count("p ACTIVATED"), 1_001);
    harness.cancel(instance).unwrap();
    harness.assert_clean();
}
#[test]
fn a_boundary_event_ends_the_called_instance_first() {
    let mut harness = harness(
        &caller()
            .end_at("fine")
            .boundary(
                "late",
                "call",
                "<bpmn:timerEventDefinition><bpmn:timeDuration>PT1S</bpmn:timeDuration></bpmn:timerEventDefinition>",
            )
            .end_at("stopped"),
    );
    let instance = harness.create("caller", "{}");
    harness
        .set_variables(harness.key_of("called"), r#"{"x":1}"#, true)
        .unwrap();
    harness.advance(1_000);
    let trace = harness.trace();
    let at = |event: &str| trace.iter().position(|traced| traced == event).unwrap();
    assert!(at("call TERMINATING") < at("called TERMINATING"));
    assert!(at("task TERMINATED") < at("called TERMINATED"));
    assert!(at("called TERMINATED") < at("call TERMINATED"));
    assert!(at("call TERMINATED") < at("late ACTIVATING"));
    assert!(harness.variables(instance).is_empty(), "nothing comes back");
    assert!(harness.happened("stopped COMPLETED"));
    harness.assert_clean();
}

#[test]
fn boundary_event_interrupts_a_call_that_is_completing() {
    let called = called().output("=assert(ok, ok = true)", "ok");
    let mut harness = Harness::with(&called.xml());
    harness.deploy(
        &caller()
            .end()
            .boundary(
                "late",
                "call",
                "<bpmn:timerEventDefinition><bpmn:timeDuration>PT1S</bpmn:timeDuration></bpmn:timerEventDefinition>",
            )
            .end_at("stopped")
            .xml(),
    );
    harness.create("caller", "{}");
    harness.work("work", "{}");
    harness.advance(1_000);
    assert!(harness.happened("call TERMINATED") && harness.happened("stopped COMPLETED"));
    harness.assert_clean();
}

#[test]
fn repeated_call_propagates_variables_except_loop_variables() {
    let called = ProcessBuilder::new("called")
        .start()
        .service_task("child", "child")
        .end();
    let xml = ProcessBuilder::new("p")
        .start()
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="called"/>"#)
        .multi_instance(
            true,
            r#"inputCollection="=items" inputElement="item" outputCollection="prices" outputElement="=price""#,
        )
        .service_task("after", "after")
        .end()
        .xml();
    let mut harness = Harness::with(&called.xml());
    harness.deploy(&xml);
    let instance = harness.create("p", r#"{"items":[1,2],"last":0}"#);
    harness.work("child", r#"{"price":5,"last":1,"first":true}"#);
    harness.work("child", r#"{"price":7,"last":2}"#);
    assert_eq!(
        harness.variables(instance),
        ["first=true", "items=[1,2]", "last=2", "prices=[5,7]"]
    );
}

#[test]
fn outputs_are_collected_around_a_scope_with_a_call_in_it() {
    let called = ProcessBuilder::new("called")
        .start()
        .service_task("child", "child")
        .end();
    let xml = ProcessBuilder::new("p")
        .start()
        .sub_process("sub")
        .start()
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="called"/>"#)
        .end()
        .leave()
        .multi_instance(
            false,
            r#"inputCollection="=[1,2]" inputElement="item" outputCollection="doubled" outputElement="=double""#,
        )
        .service_task("after", "after")
        .end()
        .xml();
    let mut harness = Harness::with(&called.xml());
    harness.deploy(&xml);
    let instance = harness.create("p", "{}");
    for (job, double) in harness.activate("child", 10).into_iter().zip([2, 4]) {
        let variables = format!("{{\"double\":{double}}}");
        harness.complete(job.0, &variables).unwrap();
    }
    let collected = "doubled=[2,4]".to_owned();
    assert!(harness.variables(instance).contains(&collected));
}
