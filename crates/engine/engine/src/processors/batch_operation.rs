//! BATCH_OPERATION_…: creates a batch operation on all partitions, collects the items that each has
//! found, suspends, resumes and cancels the operation, and notes how far the partitions are.
//!
//! The partition in the operation's key has created it. It distributes all commands to the others,
//! which report to it, and decides when the operation has ended.

use skep_protocol::values::{
    BatchOperationChunk, BatchOperationCreation, BatchOperationError,
    BatchOperationLifecycleManagement, BatchOperationPartitionLifecycle, BatchOperationType,
};
use skep_protocol::{
    BatchOperationChunkIntent, BatchOperationCreationIntent,
    BatchOperationLifecycleManagementIntent as Lifecycle,
    BatchOperationPartitionLifecycleIntent as Progress, Command, HistoryDeletionIntent, Intent,
    Key, PartitionId, RecordValue, Rejection, Tenant,
};

use crate::behaviours::{batch_operations as behaviour, distribution, returns};
use crate::processing::{Processing, Result};
use crate::tables::batch_operations::{self, Phase, Totals};

/// Evaluates a command about a batch operation, apart from the execution of items.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    match &command.value {
        RecordValue::BatchOperationCreation(value) => create(p, command, value),
        RecordValue::BatchOperationChunk(value) => collect(p, command, value),
        RecordValue::BatchOperationLifecycleManagement(value) => manage(p, command, value),
        RecordValue::BatchOperationPartitionLifecycle(value) => match value.source_partition_id {
            0 => fail_here(p, command, value),
            _ => note_progress(p, command, value),
        },
        _ => unreachable!("{} is about no batch operation", command.intent.name()),
    }
}

fn is_created_here(p: &Processing, operation: Key) -> bool {
    operation.partition() == i64::from(p.config.partition.0)
}

fn create(p: &mut Processing, command: &Command, value: &BatchOperationCreation) -> Result<()> {
    let intent = BatchOperationCreationIntent::Created;
    if command.key.is_some() {
        batch_operations::create(p.txn, command.key, value);
        p.event(command.key, intent, value.clone());
        return distribution::acknowledge(p, command);
    }
    if let Err(rejection) = check(value) {
        p.reject(command, rejection);
        return Ok(());
    }
    let key = match value.history_of {
        Some(_) => Key(value.batch_operation_key),
        None => p.next_key()?,
    };
    let partitions: Vec<PartitionId> = (1..=p.partition_count()?).map(PartitionId).collect();
    let mut created = value.clone();
    created.batch_operation_key = key.0;
    created.partition_ids = partitions.iter().map(|partition| partition.0).collect();
    created.operation_reference = p.operation_reference.0.max(0);
    // The deletion of a definition creates one in its own tenant.
    if created.tenant_ids.is_empty() && !p.tenant.is_default() {
        created.tenant_ids.push(p.tenant.id().to_owned());
    }
    batch_operations::create(p.txn, key, &created);
    let mut totals = Totals::new(&partitions);
    if value.history_of.is_some() {
        (totals.history_of, totals.tenant) =
            (value.history_of.clone(), p.tenant.stored().to_owned());
    }
    batch_operations::set_totals(p.txn, key, &totals);
    p.event(key, intent, created.clone());
    p.respond(key, intent, created.clone());
    let create = Command::new(key, BatchOperationCreationIntent::Create, created);
    let others = distribution::others(p)?;
    distribution::distribute(p, &create, &others)
}

fn check(value: &BatchOperationCreation) -> std::result::Result<(), Rejection> {
    let kind = value.batch_operation_type();
    let missing = match kind {
        BatchOperationType::Unspecified => "a type",
        _ if value.entity_filter.is_empty() => "a filter",
        BatchOperationType::MigrateProcessInstance if value.target_process_definition_key <= 0 => {
            "a target process definition"
        }
        BatchOperationType::ModifyProcessInstance if value.move_instructions.is_empty() => {
            "at least one move instruction"
        }
        BatchOperationType::UpdateJob if value.job_changes.is_none() => "a change",
        BatchOperationType::UpdateTimer if value.timer_update.is_none() => "a change",
        BatchOperationType::RewindProcessInstance if value.rewind.is_none() => "a point",
        _ => return Ok(()),
    };
    let reason = format!(
        "Expected to create a batch operation of type '{}' with {missing}, but none was given",
        kind.name()
    );
    Err(Rejection::invalid_argument(reason))
}

/// Adds items that this partition has found. They may come twice, if an answer was lost.
fn collect(p: &mut Processing, command: &Command, value: &BatchOperationChunk) -> Result<()> {
    let operation = Key(value.batch_operation_key);
    let part = batch_operations::part(p.txn, operation)?;
    let part = part.filter(|part| part.phase() == Phase::Collecting);
    let creation = batch_operations::get(p.txn, operation)?;
    let (Some(mut part), Some(creation)) = (part, creation) else {
        reject_unknown(p, command, "add items to", operation);
        return Ok(());
    };
    behaviour::refer(p, &creation);
    let mut added = value.clone();
    added.batch_operation_type = creation.batch_operation_type;
    added.items.retain(|item| {
        let is_new = item.item_key > part.last_collected;
        part.last_collected = part.last_collected.max(item.item_key);
        is_new
    });
    for item in &added.items {
        batch_operations::add_item(p.txn, operation, item);
        if creation.rewind.is_some() {
            returns::watches::begin(p, operation, Key(item.item_key))?;
        }
    }
    part.total += added.items.len() as u64;
    let intent = BatchOperationChunkIntent::Created;
    if !added.items.is_empty() {
        p.event(operation, intent, added.clone());
    }
    p.respond(operation, intent, added);
    if value.is_last {
        part.set_phase(match creation.rewind {
            Some(_) => Phase::Rewinding,
            None => Phase::Executing,
        });
    }
    behaviour::go_on(p, operation, part)
}

/// Suspends, resumes or cancels an operation, first on the partition that has created it and then on
/// the others.
fn manage(
    p: &mut Processing,
    command: &Command,
    value: &BatchOperationLifecycleManagement,
) -> Result<()> {
    let Intent::BatchOperationLifecycleManagement(intent) = command.intent else {
        unreachable!("the intent fits the value");
    };
    let operation = Key(value.batch_operation_key);
    let (verb, done) = match intent {
        Lifecycle::Suspend => ("suspend", Lifecycle::Suspended),
        Lifecycle::Resume => ("resume", Lifecycle::Resumed),
        _ => ("cancel", Lifecycle::Canceled),
    };
    if !is_created_here(p, operation) {
        p.event(operation, done, value.clone());
        change_part(p, intent, operation)?;
        return distribution::acknowledge(p, command);
    }
    let Some(mut totals) = batch_operations::totals(p.txn, operation)? else {
        reject_unknown(p, command, verb, operation);
        return Ok(());
    };
    if intent != Lifecycle::Cancel && totals.is_suspended == (intent == Lifecycle::Suspend) {
        let state = if totals.is_suspended { "" } else { "not " };
        let reason = format!(
            "Expected to {verb} a batch operation with key '{operation}', but it is {state}suspended"
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    totals.is_suspended = intent == Lifecycle::Suspend;
    match intent {
        Lifecycle::Cancel => batch_operations::delete_totals(p.txn, operation)?,
        _ => batch_operations::set_totals(p.txn, operation, &totals),
    }
    p.event(operation, done, value.clone());
    p.respond(operation, done, value.clone());
    // The creation may still be on its way under the operation's own key.
    let distributed = Command::new(p.next_key()?, intent, value.clone());
    let others = distribution::others(p)?;
    distribution::distribute(p, &distributed, &others)?;
    change_part(p, intent, operation)
}

fn change_part(p: &mut Processing, intent: Lifecycle, operation: Key) -> Result<()> {
    let Some(mut part) = batch_operations::part(p.txn, operation)? else {
        return Ok(());
    };
    match intent {
        Lifecycle::Suspend => part.is_suspended = true,
        Lifecycle::Resume => part.is_suspended = false,
        _ => part.phase = Phase::Dropping.into(),
    }
    if part.is_running {
        // The command that is on its way goes by the new state.
        batch_operations::set_part(p.txn, operation, &part);
        return Ok(());
    }
    behaviour::go_on(p, operation, part)
}

/// This partition cannot find out its items, so it takes no part.
fn fail_here(
    p: &mut Processing,
    command: &Command,
    value: &BatchOperationPartitionLifecycle,
) -> Result<()> {
    let operation = Key(value.batch_operation_key);
    let part = batch_operations::part(p.txn, operation)?;
    let Some(mut part) = part.filter(|part| part.phase() == Phase::Collecting) else {
        reject_unknown(p, command, "give up", operation);
        return Ok(());
    };
    part.phase = Phase::Dropping.into();
    p.respond(operation, Progress::PartitionFailed, value.clone());
    let error = value.errors.first().map(|error| BatchOperationError {
        partition_id: p.config.partition.0,
        ..error.clone()
    });
    behaviour::report(p, operation, &part, Progress::FailPartition, error)?;
    behaviour::go_on(p, operation, part)
}

/// Notes the progress of a partition, and ends the operation after the last one.
fn note_progress(
    p: &mut Processing,
    command: &Command,
    value: &BatchOperationPartitionLifecycle,
) -> Result<()> {
    let operation = Key(value.batch_operation_key);
    let Some(mut totals) = batch_operations::totals(p.txn, operation)? else {
        reject_unknown(p, command, "note the progress of", operation);
        return Ok(());
    };
    let done = match command.intent {
        Intent::BatchOperationPartitionLifecycle(Progress::CompletePartition) => {
            Progress::PartitionCompleted
        }
        Intent::BatchOperationPartitionLifecycle(Progress::FailPartition) => {
            Progress::PartitionFailed
        }
        _ => Progress::PartitionReported,
    };
    let source = value.source_partition_id;
    // A report that had to wait may come after the end.
    let is_open = |it: &&mut batch_operations::Reported| it.partition == source && !it.has_ended;
    for part in totals.parts.iter_mut().filter(is_open) {
        part.has_ended = done != Progress::PartitionReported;
        (part.total, part.completed, part.failed) = (value.total, value.completed, value.failed);
    }
    totals.errors.extend(value.errors.iter().cloned());
    let all = BatchOperationPartitionLifecycle {
        source_partition_id: source,
        ..totals.progress(operation)
    };
    p.event(operation, done, all);
    if !totals.parts.iter().all(|part| part.has_ended) {
        batch_operations::set_totals(p.txn, operation, &totals);
        return Ok(());
    }
    batch_operations::delete_totals(p.txn, operation)?;
    if let Some(definition) = totals.history_of
        && totals.errors.is_empty()
        && totals.parts.iter().all(|part| part.failed == 0)
    {
        let own = std::mem::replace(&mut p.tenant, Tenant::from_stored(&totals.tenant));
        p.event(
            Key(definition.resource_key),
            HistoryDeletionIntent::Deleted,
            *definition,
        );
        p.tenant = own;
    }
    let ended = match totals.errors.len() < totals.parts.len() {
        true => Lifecycle::Completed,
        false => Lifecycle::Failed,
    };
    let value = BatchOperationLifecycleManagement {
        batch_operation_key: operation.0,
        errors: totals.errors,
    };
    p.event(operation, ended, value);
    Ok(())
}

fn reject_unknown(p: &mut Processing, command: &Command, verb: &str, operation: Key) {
    let reason = format!(
        "Expected to {verb} a batch operation with key '{operation}', but no such batch operation was found"
    );
    p.reject(command, Rejection::not_found(reason));
}
