//! Ad-hoc sub-processes: gateways at which paths of several activations meet, modification and
//! migration.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{
    ActivateInstruction, ProcessInstanceModification, TerminateInstruction,
};
use skep_protocol::{
    Command, Key, ProcessInstanceIntent, ProcessInstanceModificationIntent, RecordValue,
    RejectionType, ResponseResult, values,
};

use crate::ad_hoc::{INNER, LISTED, activate, element};
use crate::harness::Harness;
use crate::helpers::{created, migrate, refusal};
use crate::migrate::prepared;

/// Two tasks whose paths meet at a gateway, which is followed by two tasks.
fn meeting(gateway: &str) -> ProcessBuilder {
    ProcessBuilder::new("p")
        .start()
        .ad_hoc_sub_process("desk", LISTED)
        .service_task("a", "a")
        .element(gateway, "meet", "")
        .service_task("c", "c")
        .without_source()
        .service_task("b", "b")
        .connect_to("meet")
        .service_task("d", "d")
        .leave()
}

const BOTH: &str = r#"{"elements":["a","b"]}"#;

fn flow_scopes(harness: &Harness, ids: &[&str]) -> Vec<i64> {
    let activated = harness.events(ProcessInstanceIntent::ElementActivated);
    let scopes = activated
        .into_iter()
        .filter_map(|record| match &record.value {
            RecordValue::ProcessInstance(value) if ids.contains(&&*value.element_id) => {
                Some(value.flow_scope_key)
            }
            _ => None,
        });
    scopes.collect()
}

#[test]
fn paths_of_several_activations_meet_at_a_parallel_gateway() {
    let (mut harness, _) = created(&meeting("parallelGateway"), BOTH);
    harness.work("a", "{}");
    assert!(!harness.happened("meet ACTIVATING") && !harness.happened("desk COMPLETING"));
    harness.work("b", "{}");
    assert_eq!(flow_scopes(&harness, &["meet"]), [harness.key_of("desk").0]);
    let behind = flow_scopes(&harness, &["c", "d"]);
    assert_ne!(
        behind[0], behind[1],
        "each path has an inner instance of its own"
    );
    harness.work("c", "{}");
    harness.work("d", "{}");
    assert_eq!(harness.count(&format!("{INNER} COMPLETED")), 4);
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn an_inclusive_gateway_waits_for_other_activations() {
    let flows = |builder: ProcessBuilder| {
        builder
            .xml()
            .replace(
                "targetRef=\"c\">",
                "targetRef=\"c\"><bpmn:conditionExpression>=true</bpmn:conditionExpression>",
            )
            .replace(
                "targetRef=\"d\">",
                "targetRef=\"d\"><bpmn:conditionExpression>=false</bpmn:conditionExpression>",
            )
    };
    let mut harness = Harness::with(&flows(meeting("inclusiveGateway")));
    harness.create("p", BOTH);
    harness.work("a", "{}");
    assert!(!harness.happened("meet ACTIVATING"));
    harness.work("b", "{}");
    harness.work("c", "{}");
    assert_eq!(harness.count("meet ACTIVATED"), 1);
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
    // Alone, a path need not wait.
    harness.create("p", r#"{"elements":["b"]}"#);
    harness.work("b", "{}");
    harness.work("c", "{}");
    harness.assert_clean();
}

#[test]
fn a_path_that_waits_for_another_keeps_the_sub_process() {
    let process = meeting("parallelGateway")
        .attribute("cancelRemainingInstances", "false")
        .completes_if("=true");
    let (mut harness, _) = created(&process, r#"{"elements":["a"]}"#);
    harness.work("a", "{}");
    assert_eq!(harness.active(), ["p", "desk"]);
    let desk = harness.key_of("desk");
    activate(&mut harness, desk, &[element("b", "")], false).unwrap();
    harness.work("b", "{}");
    harness.work("c", "{}");
    harness.work("d", "{}");
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_condition_that_cancels_forgets_paths_that_wait() {
    let process = meeting("parallelGateway").completes_if("=found = true");
    let (mut harness, _) = created(&process, BOTH);
    harness.work("a", "{}");
    harness.work("b", "{}");
    harness.work("c", r#"{"found":true}"#);
    assert!(harness.happened("d TERMINATED") && harness.happened("p COMPLETED"));
    harness.assert_clean();

    let (mut harness, instance) = created(&process, BOTH);
    harness.work("a", "{}");
    harness.cancel(instance).unwrap();
    harness.assert_clean();
}

fn modify(
    harness: &mut Harness,
    instance: Key,
    elements: &[&str],
    terminate: &[Key],
) -> ResponseResult {
    let activate = elements.iter().map(|id| ActivateInstruction {
        element_id: (*id).to_owned(),
        ..Default::default()
    });
    let terminate = terminate.iter().map(|key| TerminateInstruction {
        element_instance_key: key.0,
    });
    let value = ProcessInstanceModification {
        process_instance_key: instance.0,
        activate_instructions: activate.collect(),
        terminate_instructions: terminate.collect(),
        ..Default::default()
    };
    let intent = ProcessInstanceModificationIntent::Modify;
    harness.ask(Command::new(instance, intent, value))
}

#[test]
fn each_element_that_a_modification_activates_runs_for_itself() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("before", "before")
        .ad_hoc_sub_process(
            "desk",
            r#"outputCollection="results" outputElement="=result""#,
        )
        .service_task("a", "a")
        .service_task("later", "later")
        .without_source()
        .service_task("b", "b")
        .leave();
    let (mut harness, instance) = created(&process, "{}");
    let before = harness.key_of("before");
    modify(&mut harness, instance, &["later", "b"], &[before]).unwrap();
    let scopes = flow_scopes(&harness, &["later", "b"]);
    assert_eq!(harness.count("desk ACTIVATED"), 1);
    assert_ne!(scopes[0], scopes[1]);
    modify(&mut harness, instance, &["a"], &[]).unwrap();
    assert_eq!(harness.count(&format!("{INNER} ACTIVATED")), 3);
    harness.work("b", r#"{"result":1}"#);
    let desk = harness.variables(harness.key_of("desk"));
    assert!(desk.contains(&"results=[1]".to_owned()), "{desk:?}");
    let refused = refusal(modify(&mut harness, instance, &[INNER], &[]));
    assert_eq!(refused.0, RejectionType::InvalidArgument);
    for job_type in ["later", "a", "later"] {
        harness.work(job_type, "{}");
    }
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_new_instance_can_start_inside() {
    let mut harness = Harness::with(&meeting("parallelGateway").xml());
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        variables: BOTH.to_owned(),
        start_instructions: vec!["a".to_owned(), "c".to_owned()],
        ..Default::default()
    };
    let intent = skep_protocol::ProcessInstanceCreationIntent::Create;
    harness
        .ask(Command::new(Key::NONE, intent, creation))
        .unwrap();
    let scopes = flow_scopes(&harness, &["a", "c"]);
    assert_ne!(scopes[0], scopes[1]);
    assert!(!harness.happened("b ACTIVATING"));
}

#[test]
fn inner_instances_migrate_with_their_sub_process() {
    let process = |id: &str, desk: &str, task: &str| {
        ProcessBuilder::new(id)
            .start()
            .ad_hoc_sub_process(desk, LISTED)
            .service_task(task, "work")
            .service_task("next", "next")
            .leave()
            .xml()
    };
    let (from, to) = (process("p", "desk", "a"), process("q", "table", "b"));
    let (mut harness, instance, target) = prepared(&from, &to, r#"{"elements":["a"]}"#);
    migrate(
        &mut harness,
        instance,
        target,
        &[("desk", "table"), ("a", "b")],
    )
    .unwrap();
    assert!(harness.happened("table#innerInstance MIGRATED"));
    harness.work("work", "{}");
    harness.work("next", "{}");
    assert!(harness.happened("table COMPLETED") && harness.happened("q COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_sub_process_keeps_whoever_decides_in_it() {
    let own = ProcessBuilder::new("p")
        .start()
        .ad_hoc_sub_process("desk", "")
        .service_task("a", "a")
        .leave();
    let led = ProcessBuilder::new("q")
        .start()
        .ad_hoc_sub_process("desk", "")
        .service_task("a", "a")
        .leave()
        .extension(r#"<zeebe:taskDefinition type="think"/>"#);
    let (mut harness, instance, target) = prepared(&own.xml(), &led.xml(), "{}");
    let (kind, reason) = refusal(migrate(&mut harness, instance, target, &[("desk", "desk")]));
    assert_eq!(kind, RejectionType::InvalidState);
    assert!(
        reason.contains("different implementation 'job worker'"),
        "{reason}"
    );
}
