//! Batch operations on one partition. The test plays the index, which finds the items.

use skep_bpmn::builder::ProcessBuilder;
use skep_engine::tables::prefix;
use skep_engine::{Failure, Input};
use skep_protocol::values::{self, BatchItemResult, BatchOperationType};
use skep_protocol::{
    BatchOperationChunkIntent, BatchOperationCreationIntent, BatchOperationExecutionIntent,
    BatchOperationLifecycleManagementIntent as Lifecycle,
    BatchOperationPartitionLifecycleIntent as Progress, Command, ErrorIntent,
    HistoryDeletionIntent, Intent, JobIntent, Key, OperationReference, RejectionType,
    ResponseResult,
};
use skep_state::{LimitExceeded, TableKey};

use crate::harness::Harness;
use crate::helpers::{latest, refusal, values_of};

fn task(id: &str) -> String {
    ProcessBuilder::new("p")
        .start()
        .service_task(id, id)
        .service_task("after", "after")
        .end()
        .xml()
}

fn creation(kind: BatchOperationType) -> values::BatchOperationCreation {
    values::BatchOperationCreation {
        batch_operation_type: kind.into(),
        entity_filter: "{}".to_owned(),
        ..Default::default()
    }
}

fn moved(source: &str, target: &str) -> values::MappingInstruction {
    values::MappingInstruction {
        source_element_id: source.to_owned(),
        target_element_id: target.to_owned(),
    }
}

fn create(harness: &mut Harness, creation: values::BatchOperationCreation) -> ResponseResult {
    let intent = BatchOperationCreationIntent::Create;
    let create = Command::new(Key::NONE, intent, creation);
    harness.ask(create.referred_to_as(OperationReference(70)))
}

pub fn found(operation: Key, items: &[Key], is_last: bool) -> Command {
    let item = |item: &Key| values::BatchOperationItem {
        item_key: item.0,
        process_instance_key: item.0,
        root_process_instance_key: item.0,
        ..Default::default()
    };
    let chunk = values::BatchOperationChunk {
        batch_operation_key: operation.0,
        items: items.iter().map(item).collect(),
        is_last,
        ..Default::default()
    };
    Command::new(operation, BatchOperationChunkIntent::Create, chunk)
}

/// Does this to these items, from the creation to the end.
pub fn run(harness: &mut Harness, creation: values::BatchOperationCreation, items: &[Key]) -> Key {
    let operation = create(harness, creation).unwrap().key;
    harness.ask(found(operation, items, true)).unwrap();
    operation
}

fn manage(operation: Key, intent: Lifecycle) -> Command {
    let value = values::BatchOperationLifecycleManagement {
        batch_operation_key: operation.0,
        errors: Vec::new(),
    };
    Command::new(operation, intent, value)
}

/// Gives a command without evaluating anything that follows from it.
fn only(harness: &mut Harness, command: Command) {
    let request = None;
    harness.process(Input::Client { command, request });
}

/// How the items have ended.
fn results(harness: &Harness) -> Vec<(BatchItemResult, usize, String)> {
    let ended: Vec<values::BatchOperationExecution> =
        values_of(harness, BatchOperationExecutionIntent::Executed);
    let of_one = |one: &values::BatchOperationExecution| {
        (one.result(), one.item_keys.len(), one.error_message.clone())
    };
    ended.iter().map(of_one).collect()
}

/// Total, completed and failed items, as last reported.
fn progress(harness: &Harness, intent: Progress) -> (u64, u64, u64) {
    let all: Vec<values::BatchOperationPartitionLifecycle> = values_of(harness, intent);
    let last = all.last().unwrap();
    (last.total, last.completed, last.failed)
}

fn has_ended_as(harness: &Harness, intent: Lifecycle) -> bool {
    harness.events(intent).len() == 1
}

#[test]
fn instances_are_cancelled_and_a_missing_one_stops_nothing() {
    let mut harness = Harness::with(&task("a"));
    let first = harness.create("p", "{}");
    let second = harness.create("p", "{}");
    let missing = Key(second.0 + 100_000);
    let cancel = creation(BatchOperationType::CancelProcessInstance);
    let operation = create(&mut harness, cancel).unwrap().key;
    assert_eq!(harness.count("p TERMINATED"), 0, "nothing is found yet");
    harness.ask(found(operation, &[first], false)).unwrap();
    assert_eq!(harness.count("p TERMINATED"), 0, "all are found first");
    let rest = [first, second, missing];
    harness.ask(found(operation, &rest, true)).unwrap();
    assert_eq!(harness.count("p TERMINATED"), 2);
    let reason = format!(
        "Expected to cancel a process instance with key '{missing}', but no such process was found"
    );
    let done = (BatchItemResult::Completed, 1, String::new());
    let expected = [done.clone(), done, (BatchItemResult::Failed, 1, reason)];
    assert_eq!(results(&harness), expected);
    assert_eq!(progress(&harness, Progress::PartitionReported), (3, 0, 0));
    assert_eq!(progress(&harness, Progress::PartitionCompleted), (3, 2, 1));
    assert!(has_ended_as(&harness, Lifecycle::Completed));
    let terminated = harness.records.iter().rev();
    let mut terminated = terminated.filter(|record| record.key == second);
    let reference = terminated.next().unwrap().operation_reference;
    assert_eq!(reference, OperationReference(70));
    harness.assert_clean();
}

#[test]
fn batch_operation_without_items_completes() {
    let mut harness = Harness::new();
    let cancel = creation(BatchOperationType::CancelProcessInstance);
    run(&mut harness, cancel, &[]);
    assert_eq!(progress(&harness, Progress::PartitionCompleted), (0, 0, 0));
    assert!(has_ended_as(&harness, Lifecycle::Completed));
    harness.assert_clean();
}

#[test]
fn resolved_incident_gives_its_job_a_new_attempt() {
    let mut harness = Harness::with(&task("a"));
    harness.create("p", "{}");
    let (job, _) = harness.activate("a", 1)[0].clone();
    let failed = values::Job::default();
    let intent = skep_protocol::JobIntent::Fail;
    harness.report(job, intent, failed).unwrap();
    let (incident, _) = harness.incidents()[0].clone();
    let resolve = creation(BatchOperationType::ResolveIncident);
    run(&mut harness, resolve, &[incident]);
    assert_eq!(progress(&harness, Progress::PartitionCompleted), (1, 1, 0));
    harness.work("a", "{}");
    harness.work("after", "{}");
    harness.assert_clean();
}

#[test]
fn instances_are_migrated_by_one_plan() {
    let mut harness = Harness::with(&task("a"));
    let instances = [harness.create("p", "{}"), harness.create("p", "{}")];
    harness.deploy(&task("b"));
    let migration = values::BatchOperationCreation {
        target_process_definition_key: latest(&harness).0,
        mapping_instructions: vec![moved("a", "b")],
        ..creation(BatchOperationType::MigrateProcessInstance)
    };
    run(&mut harness, migration, &instances);
    assert_eq!(progress(&harness, Progress::PartitionCompleted), (2, 2, 0));
    assert_eq!(harness.active(), ["p", "b", "p", "b"]);
}

#[test]
fn tokens_move_and_a_move_that_fails_changes_nothing() {
    let xml = ProcessBuilder::new("p")
        .start()
        .service_task("a", "a")
        .sub_process("sub")
        .start()
        .service_task("b", "b")
        .end()
        .leave()
        .message_boundary("caught", "sub", "m", "=key")
        .end_at("end")
        .move_to("sub")
        .end()
        .xml();
    let mut harness = Harness::with(&xml);
    let without_key = harness.create("p", "{}");
    let with_key = harness.create("p", r#"{"key":"k"}"#);
    let modification = values::BatchOperationCreation {
        move_instructions: vec![moved("a", "b")],
        ..creation(BatchOperationType::ModifyProcessInstance)
    };
    run(&mut harness, modification, &[without_key, with_key]);
    assert_eq!(progress(&harness, Progress::PartitionCompleted), (2, 1, 1));
    let expected = "Expected to subscribe to catch event(s) of 'sub' but ";
    assert!(results(&harness)[0].2.starts_with(expected));
    assert_eq!(harness.active(), ["p", "a", "p", "sub", "b"]);
    harness.cancel(without_key).unwrap();
    harness.cancel(with_key).unwrap();
}

#[test]
fn suspended_operation_waits_and_a_resumed_one_finishes() {
    let mut harness = Harness::with(&task("a"));
    let instances = [harness.create("p", "{}"), harness.create("p", "{}")];
    let cancel = creation(BatchOperationType::CancelProcessInstance);
    let operation = create(&mut harness, cancel).unwrap().key;
    only(&mut harness, found(operation, &instances, true));
    harness.ask(manage(operation, Lifecycle::Suspend)).unwrap();
    assert_eq!(harness.count("p TERMINATED"), 0);
    let again = harness.ask(manage(operation, Lifecycle::Suspend));
    assert_eq!(refusal(again).0, RejectionType::InvalidState);
    // While the next item is on its way, suspending and resuming begins no second series.
    only(&mut harness, manage(operation, Lifecycle::Resume));
    only(&mut harness, manage(operation, Lifecycle::Suspend));
    harness.ask(manage(operation, Lifecycle::Resume)).unwrap();
    assert_eq!(harness.count("p TERMINATED"), 2);
    assert_eq!(results(&harness).len(), 2);
    assert!(has_ended_as(&harness, Lifecycle::Completed));
    harness.assert_clean();
}

#[test]
fn cancelled_operation_drops_what_is_left_and_undoes_nothing() {
    let mut harness = Harness::with(&task("a"));
    let instances: Vec<Key> = (0..3).map(|_| harness.create("p", "{}")).collect();
    let cancel = creation(BatchOperationType::CancelProcessInstance);
    let operation = create(&mut harness, cancel).unwrap().key;
    only(&mut harness, found(operation, &instances, true));
    let first = harness.next().unwrap();
    harness.process(first);
    harness.ask(manage(operation, Lifecycle::Cancel)).unwrap();
    assert_eq!(harness.count("p TERMINATED"), 1);
    let dropped = (BatchItemResult::Canceled, 2, String::new());
    assert_eq!(results(&harness)[1..], [dropped]);
    assert!(!has_ended_as(&harness, Lifecycle::Completed));
    for intent in [Lifecycle::Cancel, Lifecycle::Suspend, Lifecycle::Resume] {
        let again = harness.ask(manage(operation, intent));
        assert_eq!(refusal(again).0, RejectionType::NotFound);
    }
    let late = harness.ask(found(operation, &instances, true));
    assert_eq!(refusal(late).0, RejectionType::NotFound);
    harness.cancel(instances[1]).unwrap();
    harness.cancel(instances[2]).unwrap();
    harness.assert_clean();
}

#[test]
fn item_that_cannot_be_evaluated_fails_and_bans_nothing() {
    let too_large = Failure::Limit(LimitExceeded::Evaluation);
    for failure in [Failure::Panic("boom".to_owned()), too_large] {
        let mut harness = Harness::with(&task("a"));
        let instances = [harness.create("p", "{}"), harness.create("p", "{}")];
        let cancel = creation(BatchOperationType::CancelProcessInstance);
        let operation = create(&mut harness, cancel).unwrap().key;
        only(&mut harness, found(operation, &instances, true));
        let first = harness.next().unwrap();
        harness.failed(first, &failure);
        harness.settle();
        assert_eq!(progress(&harness, Progress::PartitionCompleted), (2, 1, 1));
        // An operation ends, too, if its last item is the one that fails.
        let cancel = creation(BatchOperationType::CancelProcessInstance);
        let operation = create(&mut harness, cancel).unwrap().key;
        only(&mut harness, found(operation, &instances[..1], true));
        let last = harness.next().unwrap();
        harness.failed(last, &failure);
        harness.settle();
        let ended: Vec<values::BatchOperationLifecycleManagement> =
            values_of(&harness, Lifecycle::Completed);
        assert_eq!(ended.len(), 2);
        harness.cancel(instances[0]).unwrap();
        harness.assert_clean();
    }
}

#[test]
fn item_whose_instance_breaks_fails_and_the_next_goes_on() {
    let mut harness = Harness::with(&task("a"));
    let broken = harness.create("p", "{}");
    let row = TableKey::new(prefix::ELEMENT_INSTANCES).i64(harness.key_of("a").0);
    let other = harness.create("p", "{}");
    harness.damage(&[row.as_bytes()]);
    let cancel = creation(BatchOperationType::CancelProcessInstance);
    let operation = create(&mut harness, cancel).unwrap().key;
    only(&mut harness, found(operation, &[broken, other], true));
    let first = harness.next().unwrap();
    harness.process_safely(first);
    harness.settle();
    assert_eq!(progress(&harness, Progress::PartitionCompleted), (2, 1, 1));
    let errors: Vec<values::Error> = values_of(&harness, ErrorIntent::Created);
    assert_eq!(errors[0].process_instance_key, broken.0);
}

#[test]
fn item_of_a_banned_instance_fails() {
    let mut harness = Harness::with(&task("a"));
    let banned = harness.create("p", "{}");
    harness.process(Input::Ban {
        process_instance: banned,
        reason: "boom".to_owned(),
    });
    let cancel = creation(BatchOperationType::CancelProcessInstance);
    run(&mut harness, cancel, &[banned]);
    assert_eq!(progress(&harness, Progress::PartitionCompleted), (1, 0, 1));
    assert!(results(&harness)[0].2.contains("is banned"));
}

#[test]
fn partition_that_finds_no_items_fails_the_operation() {
    let mut harness = Harness::with(&task("a"));
    let instance = harness.create("p", "{}");
    let cancel = creation(BatchOperationType::CancelProcessInstance);
    let operation = create(&mut harness, cancel).unwrap().key;
    harness.ask(found(operation, &[instance], false)).unwrap();
    let error = values::BatchOperationError {
        partition_id: 0,
        error_type: "QUERY_FAILED".to_owned(),
        message: "the index is switched off".to_owned(),
    };
    let value = values::BatchOperationPartitionLifecycle {
        batch_operation_key: operation.0,
        errors: vec![error.clone()],
        ..Default::default()
    };
    let fail = Command::new(operation, Progress::FailPartition, value);
    harness.ask(fail).unwrap();
    assert_eq!(harness.count("p TERMINATED"), 0);
    let ended: Vec<values::BatchOperationLifecycleManagement> =
        values_of(&harness, Lifecycle::Failed);
    let expected = values::BatchOperationError {
        partition_id: 1,
        ..error
    };
    assert_eq!(ended[0].errors, [expected]);
    harness.cancel(instance).unwrap();
    harness.assert_clean();
}

#[test]
fn creation_without_what_it_needs_is_refused() {
    let mut harness = Harness::new();
    let without_filter = values::BatchOperationCreation {
        entity_filter: String::new(),
        ..creation(BatchOperationType::CancelProcessInstance)
    };
    for incomplete in [
        without_filter,
        creation(BatchOperationType::Unspecified),
        creation(BatchOperationType::MigrateProcessInstance),
        creation(BatchOperationType::ModifyProcessInstance),
    ] {
        let (kind, reason) = refusal(create(&mut harness, incomplete));
        assert_eq!(kind, RejectionType::InvalidArgument, "{reason}");
    }
    harness.assert_clean();
}

#[test]
fn only_ended_instances_are_deleted_from_history() {
    let mut harness = Harness::with(&task("a"));
    let (running, ended) = (harness.create("p", "{}"), harness.create("p", "{}"));
    harness.cancel(ended).unwrap();
    let delete = creation(BatchOperationType::DeleteProcessInstance);
    run(&mut harness, delete, &[running, ended]);
    assert_eq!(progress(&harness, Progress::PartitionCompleted), (2, 1, 1));
    let deleted = harness.events(Intent::from(HistoryDeletionIntent::Deleted));
    assert_eq!(deleted[0].key, ended);
}

#[test]
fn jobs_are_changed_all_alike() {
    let mut harness = Harness::with(&task("a"));
    let first = harness.create("p", "{}");
    harness.create("p", "{}");
    let jobs: Vec<Key> = harness
        .events(JobIntent::Created)
        .iter()
        .map(|it| it.key)
        .collect();
    let update = creation(BatchOperationType::UpdateJob);
    assert!(
        create(&mut harness, update.clone()).is_err(),
        "nothing changes"
    );
    let changes = values::Job {
        retries: 7,
        priority: 5,
        changed_attributes: vec!["retries".to_owned(), "priority".to_owned()],
        ..Default::default()
    };
    let update = values::BatchOperationCreation {
        job_changes: Some(Box::new(changes)),
        ..update
    };
    harness.cancel(first).unwrap();
    run(&mut harness, update, &jobs);
    let ended = results(&harness).into_iter().map(|(result, _, _)| result);
    let expected = [BatchItemResult::Failed, BatchItemResult::Completed];
    assert_eq!(ended.collect::<Vec<_>>(), expected);
    let (job, value) = harness.activate("a", 1).remove(0);
    assert_eq!((job, value.retries, value.priority), (jobs[1], 7, 5));
}

#[test]
fn a_move_that_is_misspelt_or_moves_nothing_fails() {
    for (moves, reason) in [
        (
            vec![moved("tsak", "after")],
            "source element that could not be found",
        ),
        (
            vec![moved("a", "after"), moved("tsak", "a")],
            "source element that could not be found",
        ),
        (vec![moved("a", "tsak")], "could not be found: 'tsak'"),
        (
            vec![moved("after", "a")],
            "no source element is active: 'after'",
        ),
    ] {
        let mut harness = Harness::with(&task("a"));
        let instance = harness.create("p", "{}");
        let modification = values::BatchOperationCreation {
            move_instructions: moves,
            ..creation(BatchOperationType::ModifyProcessInstance)
        };
        run(&mut harness, modification, &[instance]);
        assert_eq!(progress(&harness, Progress::PartitionCompleted), (1, 0, 1));
        let message = &results(&harness)[0].2;
        assert!(message.contains(reason), "{message}");
        assert_eq!(harness.active(), ["p", "a"]);
    }
}
