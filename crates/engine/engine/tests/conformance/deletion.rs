//! Deletion of deployed resources.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{self, BatchOperationType, IncidentErrorType};
use skep_protocol::{
    BatchOperationCreationIntent, Command, DecisionIntent, DecisionRequirementsIntent, FormIntent,
    Key, ProcessInstanceCreationIntent, ProcessIntent, RecordValue, RejectionType,
    ResourceDeletionIntent, ResponseResult, SignalIntent, TimerIntent,
};

use crate::harness::Harness;
use crate::helpers::{delete, migrate, refusal, values_of};

/// A process with one task of this job type.
fn version(job_type: &str) -> String {
    ProcessBuilder::new("p")
        .start()
        .service_task("task", job_type)
        .end()
        .xml()
}

/// Keys of the processes deployed so far.
fn processes(harness: &Harness) -> Vec<Key> {
    let created = harness.events(ProcessIntent::Created);
    created.iter().map(|record| record.key).collect()
}

fn new_version(harness: &Harness) -> i32 {
    let created: Vec<values::Process> = values_of(harness, ProcessIntent::Created);
    created.last().unwrap().version
}

#[test]
fn deleting_the_latest_version_activates_the_previous_one() {
    let mut harness = Harness::with(&version("one"));
    harness.deploy(&version("two"));
    let [first, second] = processes(&harness)[..] else {
        panic!()
    };
    delete(&mut harness, second).unwrap();
    harness.create("p", "{}");
    harness.work("one", "{}");
    // Version numbers are not assigned again, and a deleted resource does not make a new one a
    // duplicate.
    harness.deploy(&version("two"));
    assert_eq!(new_version(&harness), 3);
    delete(&mut harness, first).unwrap();
    harness.create("p", "{}");
    harness.work("two", "{}");
    assert_eq!(harness.events(ProcessIntent::Deleting).len(), 2);
    assert_eq!(harness.events(ProcessIntent::Deleted).len(), 2);
    assert_eq!(harness.events(ResourceDeletionIntent::Deleting).len(), 2);
    assert_eq!(harness.events(ResourceDeletionIntent::Deleted).len(), 2);
    harness.assert_clean();
}

#[test]
fn deleted_process_cannot_start_and_never_reuses_a_version() {
    let mut harness = Harness::with(&version("one"));
    let key = processes(&harness)[0];
    delete(&mut harness, key).unwrap();
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        ..Default::default()
    };
    let intent = ProcessInstanceCreationIntent::Create;
    let answer = harness.ask(Command::new(Key::NONE, intent, creation));
    assert_eq!(refusal(answer).0, RejectionType::NotFound);
    harness.deploy(&version("one"));
    assert_eq!(new_version(&harness), 2);
}

#[test]
fn deleting_a_missing_resource_is_rejected() {
    let mut harness = Harness::with(&version("one"));
    let key = processes(&harness)[0];
    delete(&mut harness, key).unwrap();
    for key in [key, Key(99)] {
        let (kind, reason) = refusal(delete(&mut harness, key));
        assert_eq!(kind, RejectionType::NotFound);
        assert_eq!(
            reason,
            format!("Expected to delete resource but no resource found with key `{key}`")
        );
    }
}

fn start(harness: &mut Harness, definition: Key) -> ResponseResult {
    let creation = values::ProcessInstanceCreation {
        process_definition_key: definition.0,
        version: -1,
        ..Default::default()
    };
    let intent = ProcessInstanceCreationIntent::Create;
    harness.ask(Command::new(Key::NONE, intent, creation))
}

#[test]
fn a_process_with_instances_drains_and_then_is_gone() {
    let mut harness = Harness::with(&version("one"));
    harness.deploy(&version("two"));
    let [first, second] = processes(&harness)[..] else {
        panic!()
    };
    harness.create("p", "{}");
    delete(&mut harness, second).unwrap();
    assert_eq!(harness.events(ProcessIntent::Draining).len(), 1);
    assert_eq!(harness.events(ProcessIntent::Deleted).len(), 0);
    let (kind, _) = refusal(start(&mut harness, second));
    assert_eq!(kind, RejectionType::InvalidState);
    let (kind, reason) = refusal(delete(&mut harness, second));
    assert_eq!(kind, RejectionType::InvalidState);
    assert!(reason.contains("is being deleted already"), "{reason}");
    // The version before is the latest, and the running instance ends as its own version says.
    harness.create("p", "{}");
    harness.work("one", "{}");
    harness.work("two", "{}");
    for intent in [
        ProcessIntent::Deleting,
        ProcessIntent::Deleted,
        ProcessIntent::FullyDeleted,
    ] {
        let keys: Vec<Key> = harness.events(intent).iter().map(|it| it.key).collect();
        assert_eq!(keys, [second], "{intent:?}");
    }
    delete(&mut harness, first).unwrap();
    harness.assert_clean();
}

#[test]
fn a_called_instance_keeps_its_definition() {
    let caller = ProcessBuilder::new("caller")
        .start()
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="p"/>"#)
        .end()
        .xml();
    let mut harness = Harness::with(&version("one"));
    harness.deploy(&caller);
    let key = processes(&harness)[0];
    harness.create("caller", "{}");
    delete(&mut harness, key).unwrap();
    harness.create("caller", "{}");
    let (_, incident) = harness.incidents().pop().unwrap();
    assert_eq!(incident.error_type(), IncidentErrorType::CalledElementError);
    harness.work("one", "{}");
    assert_eq!(harness.events(ProcessIntent::FullyDeleted).len(), 1);
}

#[test]
fn an_instance_that_migrates_away_lets_its_definition_go() {
    let mut harness = Harness::with(&version("one"));
    harness.deploy(&version("two"));
    let [first, second] = processes(&harness)[..] else {
        panic!()
    };
    let instance = start(&mut harness, first).unwrap();
    let RecordValue::ProcessInstanceCreation(created) = instance.value else {
        panic!()
    };
    let instance = Key(created.process_instance_key);
    delete(&mut harness, first).unwrap();
    let mapping = [("task", "task")];
    migrate(&mut harness, instance, second, &mapping).unwrap();
    assert_eq!(harness.events(ProcessIntent::FullyDeleted).len(), 1);
    harness.work("one", "{}");
    delete(&mut harness, second).unwrap();
    harness.assert_clean();
}

#[test]
fn ended_instances_are_deleted_after_the_last_one() {
    let mut harness = Harness::with(&version("one"));
    let key = processes(&harness)[0];
    harness.create("p", "{}");
    let value = values::ResourceDeletion {
        resource_key: key.0,
        can_drain: true,
        instance_history: r#"{"of":"p"}"#.to_owned(),
        ..Default::default()
    };
    let intent = ResourceDeletionIntent::Delete;
    harness.ask(Command::new(Key::NONE, intent, value)).unwrap();
    let created = BatchOperationCreationIntent::Created;
    assert!(harness.events(created).is_empty());
    harness.work("one", "{}");
    let RecordValue::BatchOperationCreation(creation) = &harness.events(created)[0].value else {
        panic!()
    };
    assert_eq!(creation.entity_filter, r#"{"of":"p"}"#);
    let kind = BatchOperationType::DeleteProcessInstance;
    assert_eq!(creation.batch_operation_type(), kind);
}

#[test]
fn start_events_of_the_version_before_wait_again() {
    let by_message = |message: &str| {
        ProcessBuilder::new("p")
            .message_start("start", message)
            .service_task("task", message)
            .end()
            .xml()
    };
    let mut harness = Harness::with(&by_message("one"));
    harness.deploy(&by_message("two"));
    let latest = processes(&harness)[1];
    harness.publish("one", "", "{}");
    assert!(harness.activate("one", 1).is_empty());
    delete(&mut harness, latest).unwrap();
    harness.publish("two", "", "{}");
    assert!(harness.activate("two", 1).is_empty());
    harness.publish("one", "", "{}");
    harness.work("one", "{}");
    harness.deploy(&by_message("three"));
    harness.publish("one", "", "{}");
    assert!(
        harness.activate("one", 1).is_empty(),
        "the version before was not closed"
    );
}

#[test]
fn timers_and_signals_of_the_version_before_wait_again() {
    let by = |job: &str, definition: &str| {
        ProcessBuilder::new("p")
            .element("startEvent", "start", "")
            .content(definition)
            .service_task("task", job)
            .end()
            .definitions(r#"<bpmn:signal id="sig" name="go"/>"#)
            .xml()
    };
    let timer = r#"<bpmn:timerEventDefinition id="td"><bpmn:timeCycle>R/PT1M</bpmn:timeCycle></bpmn:timerEventDefinition>"#;
    let signal = r#"<bpmn:signalEventDefinition id="sd" signalRef="sig"/>"#;
    let mut harness = Harness::with(&by("timer", timer));
    harness.deploy(&by("signal", signal));
    harness.deploy(&by("timer-again", timer));
    let [_, by_signal, latest] = processes(&harness)[..] else {
        panic!()
    };
    delete(&mut harness, latest).unwrap();
    let triggered = harness.events(TimerIntent::Triggered).len();
    harness.advance(120_000);
    assert_eq!(harness.events(TimerIntent::Triggered).len(), triggered);
    let go = values::Signal {
        signal_name: "go".to_owned(),
        ..Default::default()
    };
    harness
        .ask(Command::new(Key::NONE, SignalIntent::Broadcast, go))
        .unwrap();
    harness.work("signal", "{}");
    delete(&mut harness, by_signal).unwrap();
    harness.advance(60_000);
    harness.work("timer", "{}");
}

#[test]
fn processes_of_one_resource_are_deleted_one_by_one() {
    let both = r#"<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" id="d" targetNamespace="t">
        <bpmn:process id="p" isExecutable="true"><bpmn:startEvent id="ps"/></bpmn:process>
        <bpmn:process id="q" isExecutable="true"><bpmn:startEvent id="qs"/></bpmn:process></bpmn:definitions>"#;
    let mut harness = Harness::with(both);
    let [p, q] = processes(&harness)[..] else {
        panic!()
    };
    delete(&mut harness, p).unwrap();
    harness.create("q", "{}");
    assert!(harness.happened("q COMPLETED"));
    delete(&mut harness, q).unwrap();
    let resources = skep_engine::tables::prefix::RESOURCES;
    assert!(harness.content(resources..=resources).is_empty());
}

#[test]
fn decisions_and_forms_are_deleted() {
    let dmn = r#"<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="g" name="G" namespace="n">
        <decision id="d" name="D"><literalExpression><text>1</text></literalExpression></decision></definitions>"#;
    let form = r#"{"id":"f"}"#;
    let process = ProcessBuilder::new("p")
        .start()
        .element("businessRuleTask", "rule", "")
        .extension(r#"<zeebe:calledDecision decisionId="d" resultVariable="r"/>"#)
        .element("userTask", "task", "")
        .extension(r#"<zeebe:userTask/><zeebe:formDefinition formId="f"/>"#)
        .end()
        .xml();
    let mut harness = Harness::with(&process);
    harness
        .deploy_resources(&[("g.dmn", dmn), ("f.form", form)])
        .unwrap();
    harness.create("p", "{}");
    assert!(harness.incidents().is_empty());
    let graph = harness.events(DecisionRequirementsIntent::Created)[0].key;
    let form = harness.events(FormIntent::Created)[0].key;
    let deletion = values::ResourceDeletion {
        resource_key: graph.0,
        decision_history: "{}".to_owned(),
        ..Default::default()
    };
    harness
        .ask(Command::new(
            Key::NONE,
            ResourceDeletionIntent::Delete,
            deletion,
        ))
        .unwrap();
    let deleted = &harness.events(ResourceDeletionIntent::Deleted)[0].value;
    assert!(matches!(deleted, RecordValue::ResourceDeletion(it) if it.is_decision == Some(true)));
    assert_eq!(harness.events(DecisionIntent::Deleted).len(), 1);
    assert_eq!(harness.events(DecisionRequirementsIntent::Deleted).len(), 1);
    harness.create("p", "{}");
    let raised = |harness: &Harness| harness.incidents().last().unwrap().1.error_type();
    assert_eq!(raised(&harness), IncidentErrorType::CalledDecisionError);
    harness.deploy_resources(&[("g.dmn", dmn)]).unwrap();
    delete(&mut harness, form).unwrap();
    assert_eq!(harness.events(FormIntent::Deleted).len(), 1);
    harness.create("p", "{}");
    assert_eq!(raised(&harness), IncidentErrorType::FormNotFound);
}
