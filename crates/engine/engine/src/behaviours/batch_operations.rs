//! This partition's part of a batch operation.
//!
//! The items have their turn one after the other, each in an evaluation of its own: so a batch
//! operation takes turns with all other work of the partition, and an item that fails stops nothing
//! but itself.

use std::sync::Arc;

use skep_protocol::values::{
    BatchItemResult, BatchOperationCreation, BatchOperationError, BatchOperationExecution,
    BatchOperationPartitionLifecycle,
};
use skep_protocol::{
    Actor, ActorKind, BatchOperationExecutionIntent, BatchOperationPartitionLifecycleIntent,
    Command, Key, OperationReference, RecordValue,
};

use crate::behaviours::{channel, distribution, returns};
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::batch_operations::{self, Part, Phase};

/// Gives the records from now on the reference that the creator has chosen.
pub(crate) fn refer(p: &mut Processing, creation: &BatchOperationCreation) {
    if creation.operation_reference > 0 {
        p.operation_reference = OperationReference(creation.operation_reference);
    }
}

/// Schedules the next item, or ends the part after the last one. Nothing happens while items are
/// collected or the operation is suspended.
pub(crate) fn go_on(p: &mut Processing, operation: Key, mut part: Part) -> Result<()> {
    part.is_running = false;
    let waits = match part.phase() {
        Phase::Collecting => true,
        Phase::Executing | Phase::Rewinding => part.is_suspended,
        Phase::Dropping => false,
    };
    if waits {
        batch_operations::set_part(p.txn, operation, &part);
        return Ok(());
    }
    let next = batch_operations::items_after(p.txn, operation, part.last_executed, 1)?;
    let Some(item) = next.first() else {
        return end(p, operation, &part);
    };
    let is_report_due = p.now() - part.reported_at >= limits::BATCH_REPORT_INTERVAL_MS;
    if part.phase() != Phase::Dropping && is_report_due {
        part.reported_at = p.now();
        let intent = BatchOperationPartitionLifecycleIntent::ReportPartition;
        report(p, operation, &part, intent, None)?;
    }
    part.is_running = part.phase() != Phase::Rewinding;
    batch_operations::set_part(p.txn, operation, &part);
    if !part.is_running {
        return Ok(());
    }
    let execute = BatchOperationExecution {
        batch_operation_key: operation.0,
        item_keys: vec![item.item_key],
        process_instance_key: item.process_instance_key,
        ..Default::default()
    };
    p.follow_up_alone(Command::new(
        operation,
        BatchOperationExecutionIntent::Execute,
        execute,
    ));
    Ok(())
}

fn end(p: &mut Processing, operation: Key, part: &Part) -> Result<()> {
    batch_operations::end_part(p.txn, operation)?;
    p.remembered.rewinds = None;
    if part.phase() == Phase::Dropping {
        return Ok(());
    }
    let intent = BatchOperationPartitionLifecycleIntent::CompletePartition;
    report(p, operation, part, intent, None)
}

/// Reports this partition's progress to the partition that has created the operation.
pub(crate) fn report(
    p: &mut Processing,
    operation: Key,
    part: &Part,
    intent: BatchOperationPartitionLifecycleIntent,
    error: Option<BatchOperationError>,
) -> Result<()> {
    let progress = BatchOperationPartitionLifecycle {
        batch_operation_key: operation.0,
        source_partition_id: p.config.partition.0,
        total: part.total,
        completed: part.completed,
        failed: part.failed,
        errors: error.into_iter().collect(),
    };
    let creator = distribution::partition_of(operation);
    channel::send(p, creator, Command::new(operation, intent, progress))
}

/// Notes how the turn of these items has ended, and goes on.
pub(crate) fn items_ended(
    p: &mut Processing,
    operation: Key,
    items: Vec<i64>,
    result: BatchItemResult,
    error_message: String,
) -> Result<()> {
    let Some(mut part) = batch_operations::part(p.txn, operation)? else {
        return Ok(());
    };
    let creation = batch_operations::get(p.txn, operation)?;
    for &item in &items {
        batch_operations::delete_item(p.txn, operation, item);
        if creation.as_ref().is_some_and(|it| it.rewind.is_some()) {
            returns::watches::end(p, operation, Key(item))?;
        }
        part.last_executed = part.last_executed.max(item);
    }
    match result {
        BatchItemResult::Completed | BatchItemResult::Skipped => {
            part.completed += items.len() as u64
        }
        BatchItemResult::Failed => part.failed += items.len() as u64,
        BatchItemResult::Canceled => {}
    }
    let executed = BatchOperationExecution {
        batch_operation_key: operation.0,
        item_keys: items,
        process_instance_key: 0,
        result: result.into(),
        error_message,
        past: Vec::new(),
    };
    p.event(operation, BatchOperationExecutionIntent::Executed, executed);
    // Only the index of the operation's own partition knows its creator.
    let creator = creation.and_then(creator);
    if let Some(record) = p.outcome.records.last_mut() {
        record.actor = creator.map(Arc::new);
    }
    go_on(p, operation, part)
}

fn creator(creation: BatchOperationCreation) -> Option<Actor> {
    let mut kinds = [ActorKind::User, ActorKind::Client].into_iter();
    let kind = kinds.find(|kind| kind.name() == creation.actor_type)?;
    let (id, tool) = (creation.actor_id, None);
    (!id.is_empty()).then_some(Actor { kind, id, tool })
}

/// If the command executes an item, and could not be evaluated: the item has failed.
pub(crate) fn gave_up(p: &mut Processing, command: &Command, reason: &str) -> Result<()> {
    let RecordValue::BatchOperationExecution(value) = &command.value else {
        return Ok(());
    };
    let operation = Key(value.batch_operation_key);
    let (items, failed) = (value.item_keys.clone(), BatchItemResult::Failed);
    items_ended(p, operation, items, failed, reason.to_owned())
}
