//! What a dry run says. That it changes nothing is checked by the harness before every command.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::preview::{ElementChange, Place, Preview, Wait};
use skep_protocol::values::{
    ActivateInstruction, BatchOperationCreation, BatchOperationType, Incident, Job,
    MappingInstruction, ProcessInstance, ProcessInstanceCreation, ProcessInstanceMigration,
    ProcessInstanceModification, VariableDocument,
};
use skep_protocol::{
    BatchOperationCreationIntent, Command, IncidentIntent, JobIntent, Key,
    ProcessInstanceCreationIntent, ProcessInstanceIntent, ProcessInstanceMigrationIntent,
    ProcessInstanceModificationIntent, RejectionType, VariableDocumentIntent,
};

use crate::harness::Harness;
use crate::helpers::{created, latest};

fn changes(preview: &Preview) -> Vec<String> {
    let shown =
        |change: &ElementChange| format!("{} {}", change.place.element_id, change.fate().name());
    preview.changes.iter().map(shown).collect()
}

fn waits(waits: &[Wait]) -> Vec<String> {
    let shown = |wait: &Wait| {
        let text = format!(
            "{} {} {}",
            wait.place.element_id,
            wait.kind().name(),
            wait.subject
        );
        text.trim_end().to_owned()
    };
    waits.iter().map(shown).collect()
}

fn cancellation(instance: Key) -> Command {
    let value = ProcessInstance::default();
    Command::new(instance, ProcessInstanceIntent::Cancel, value)
}

fn activation(instance: Key, element: &str) -> Command {
    let activate = ActivateInstruction {
        element_id: element.to_owned(),
        ..Default::default()
    };
    let value = ProcessInstanceModification {
        process_instance_key: instance.0,
        activate_instructions: vec![activate],
        ..Default::default()
    };
    let intent = ProcessInstanceModificationIntent::Modify;
    Command::new(instance, intent, value)
}

/// What a batch operation does to one item.
fn item(kind: BatchOperationType, item: Key, moves: &[(&str, &str)]) -> Command {
    let moves = moves.iter().map(|(from, to)| MappingInstruction {
        source_element_id: (*from).to_owned(),
        target_element_id: (*to).to_owned(),
    });
    let creation = BatchOperationCreation {
        batch_operation_type: kind.into(),
        move_instructions: moves.collect(),
        ..Default::default()
    };
    Command::new(item, BatchOperationCreationIntent::Create, creation)
}

#[test]
fn cancellation_shows_what_ends_and_what_nobody_awaits_any_more() {
    let process = ProcessBuilder::new("p")
        .start()
        .parallel_gateway("fork")
        .service_task("a", "pay")
        .move_to("fork")
        .timer_catch("wait", "PT1H");
    let (mut harness, instance) = created(&process, "{}");
    let preview = harness.dry_run(cancellation(instance)).unwrap();
    let ended = ["p TERMINATED", "a TERMINATED", "wait TERMINATED"];
    assert_eq!(changes(&preview), ended);
    assert_eq!(waits(&preview.waits_ended), ["a JOB pay", "wait TIMER"]);
    assert!(preview.waits_ended[1].due_date > harness.time);
    assert!(preview.waits_begun.is_empty() && !preview.is_truncated);
    let place = &preview.changes[0].place;
    assert_eq!(place.element_instance_key, instance.0);
    assert_eq!(harness.active().len(), 3);
}

#[test]
fn activated_element_begins_to_wait_and_has_no_key_yet() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("a", "pay")
        .service_task("b", "ship")
        .end();
    let (mut harness, instance) = created(&process, "{}");
    let preview = harness.dry_run(activation(instance, "b")).unwrap();
    assert_eq!(changes(&preview), ["b ACTIVATED"]);
    assert_eq!(waits(&preview.waits_begun), ["b JOB ship"]);
    let Place {
        element_instance_key,
        process_instance_key,
        ..
    } = preview.waits_begun[0].place;
    assert_eq!(
        (element_instance_key, process_instance_key),
        (0, instance.0)
    );

    let moved = item(
        BatchOperationType::ModifyProcessInstance,
        instance,
        &[("a", "b")],
    );
    let preview = harness.dry_run(moved).unwrap();
    assert_eq!(changes(&preview), ["a TERMINATED", "b ACTIVATED"]);
    assert_eq!(waits(&preview.waits_ended), ["a JOB pay"]);
}

#[test]
fn resolution_shows_whether_the_step_fails_again() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("a", "=type")
        .end();
    let (mut harness, instance) = created(&process, "{}");
    let incident = harness.incidents()[0].0;
    let resolve = || Command::new(incident, IncidentIntent::Resolve, Incident::default());
    let preview = harness.dry_run(resolve()).unwrap();
    assert_eq!(preview.incidents_resolved[0].incident_key, incident.0);
    assert_eq!(preview.incidents_created[0].incident_key, 0);
    let type_is_known = VariableDocument {
        scope_key: instance.0,
        variables: r#"{"type":"pay"}"#.to_owned(),
        local: false,
    };
    let set = Command::new(instance, VariableDocumentIntent::Update, type_is_known);
    let preview = harness.dry_run(set.clone()).unwrap();
    let variable = &preview.variables_changed[0];
    assert_eq!((variable.name.as_str(), variable.is_new), ("type", true));
    assert_eq!(variable.scope.element_id, "p");
    harness.ask(set).unwrap();
    let preview = harness.dry_run(resolve()).unwrap();
    assert!(preview.incidents_created.is_empty());
    assert_eq!(waits(&preview.waits_begun), ["a JOB pay"]);
}

#[test]
fn resolution_makes_a_job_available_again() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("a", "pay")
        .end();
    let (mut harness, _) = created(&process, "{}");
    let job = harness.job("pay");
    harness
        .report(job, JobIntent::Fail, Job::default())
        .unwrap();
    let incident = harness.incidents()[0].0;
    let resolve = Command::new(incident, IncidentIntent::Resolve, Incident::default());
    let rejection = harness.dry_run(resolve).unwrap_err();
    assert!(
        rejection.reason.contains("has no retries left"),
        "{rejection}"
    );
    let all = item(BatchOperationType::ResolveIncident, incident, &[]);
    let preview = harness.dry_run(all).unwrap();
    assert_eq!(waits(&preview.waits_begun), ["a JOB pay"]);
    assert!(harness.activate("pay", 1).is_empty());
}

#[test]
fn migration_shows_every_element_that_moves() {
    let process = |task: &str| {
        ProcessBuilder::new("p")
            .start()
            .service_task(task, "pay")
            .end()
    };
    let (mut harness, instance) = created(&process("a"), "{}");
    harness.deploy(&process("b").xml());
    let mapping = MappingInstruction {
        source_element_id: "a".to_owned(),
        target_element_id: "b".to_owned(),
    };
    let value = ProcessInstanceMigration {
        process_instance_key: instance.0,
        target_process_definition_key: latest(&harness).0,
        mapping_instructions: vec![mapping],
        renews: false,
    };
    let intent = ProcessInstanceMigrationIntent::Migrate;
    let preview = harness
        .dry_run(Command::new(instance, intent, value))
        .unwrap();
    assert_eq!(changes(&preview), ["p MIGRATED", "b MIGRATED"]);
    assert_eq!(harness.active(), ["p", "a"]);
}

#[test]
fn preview_is_cut_where_the_evaluation_pauses() {
    let process = ProcessBuilder::new("p").start().parallel_gateway("fork");
    let process = (0..120).fold(process, |process, number| {
        process
            .service_task(&format!("task-{number}"), "pay")
            .end()
            .move_to("fork")
    });
    let mut harness = Harness::with(&process.xml());
    harness.checks = false;
    let instance = harness.create("p", "{}");
    let preview = harness.dry_run(cancellation(instance)).unwrap();
    assert!(preview.is_truncated);
    assert!(!preview.changes.is_empty());
}

#[test]
fn only_repairs_have_dry_runs() {
    let process = ProcessBuilder::new("p").start().end();
    let mut harness = Harness::with(&process.xml());
    let creation = ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        ..Default::default()
    };
    let intent = ProcessInstanceCreationIntent::Create;
    let rejection = harness
        .dry_run(Command::new(Key::NONE, intent, creation))
        .unwrap_err();
    assert_eq!(rejection.rejection_type, RejectionType::InvalidArgument);
    let deletion = item(BatchOperationType::DeleteProcessInstance, Key(1), &[]);
    assert!(harness.dry_run(deletion).is_err());
}

#[test]
fn migration_shows_the_old_and_new_due_date_of_a_timer() {
    let process = |name: &str| {
        ProcessBuilder::new("p")
            .start()
            .service_task("a", "pay")
            .timer_boundary("late", "a", "timeDuration", "PT1H")
            .attribute("name", name)
            .end()
    };
    let (mut harness, instance) = created(&process("Old"), "{}");
    let due = harness.time + 3_600_000;
    harness.advance(1_000);
    harness.deploy(&process("New").xml());
    let migration = ProcessInstanceMigration {
        target_process_definition_key: latest(&harness).0,
        mapping_instructions: vec![MappingInstruction {
            source_element_id: "a".to_owned(),
            target_element_id: "a".to_owned(),
        }],
        ..Default::default()
    };
    let command = Command::new(instance, ProcessInstanceMigrationIntent::Migrate, migration);
    let preview = harness.dry_run(command).unwrap();
    let timers = [&preview.waits_ended[0], &preview.waits_begun[0]];
    let timers = timers.map(|wait| (&*wait.event_id, &*wait.event_name, wait.due_date));
    assert_eq!(timers, [("late", "Old", due), ("late", "New", due + 1_000)]);
}
