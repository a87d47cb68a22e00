//! Batch operations and their items.
//!
//! Every partition has the events of an operation. Its row is on the partition that has created it,
//! which knows the progress of all; the items are where they belong.

use serde_json::{Value, json};
use skep_protocol::values::{
    BatchItemResult, BatchOperationChunk, BatchOperationCreation, BatchOperationError,
    BatchOperationExecution, BatchOperationLifecycleManagement, BatchOperationPartitionLifecycle,
    BatchOperationType, MappingInstruction, TimerAction,
};
use skep_protocol::{
    BatchOperationLifecycleManagementIntent as Lifecycle,
    BatchOperationPartitionLifecycleIntent as Progress,
};
use skep_query::{
    BatchOperationColumn as Column, BatchOperationItemColumn as Item, ElementInstanceColumn,
    Entity, IncidentColumn, ProcessInstanceColumn, enums, shown_instant,
};

use super::choices::choice;
use super::{Fold, Result, audit, set_or_clear};
use crate::limits::SHOWN_REQUEST_BYTES;

const fn state(name: &str) -> i64 {
    choice(enums::BATCH_OPERATION_STATE, name)
}

const CREATED: i64 = state("CREATED");
const ACTIVE: i64 = state("ACTIVE");
const RETRY: i64 = choice(enums::BATCH_OPERATION_TYPE, "RESOLVE_INCIDENT");
const ITEM_COMPLETED: i64 = choice(enums::BATCH_OPERATION_ITEM_STATE, "COMPLETED");
const ITEM_ACTIVE: i64 = choice(enums::BATCH_OPERATION_ITEM_STATE, "ACTIVE");

/// Folds the creation of an operation.
pub(super) fn created(fold: &mut Fold, value: &BatchOperationCreation) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    if fold.exported.record.key.partition() != i64::from(fold.exported.partition.0) {
        return Ok(());
    }
    let kind = index_of(
        enums::BATCH_OPERATION_TYPE,
        value.batch_operation_type().name(),
    );
    let mut row = fold.rows.insert(Entity::BatchOperation, key);
    row.set(Column::State, CREATED)
        .set(Column::Type, kind)
        .set(Column::StartDate, time)
        .set(Column::Total, 0)
        .set(Column::Failed, 0)
        .set(Column::Completed, 0);
    if let Some(actor) = enums::index_of(enums::ACTOR_TYPE, &value.actor_type) {
        row.set(Column::ActorType, actor);
    }
    set_or_clear(&mut row, Column::ActorId, &value.actor_id);
    if !value.tenant_ids.is_empty() {
        row.set_text(Column::TenantIds, &json!(value.tenant_ids).to_string());
    }
    let search: Value = serde_json::from_str(&value.entity_filter).unwrap_or_default();
    let mut filter = search["filter"].clone();
    fold.known.hidden.hide_in_filter(&mut filter);
    for (column, json) in [(Column::Filter, filter), (Column::Plan, plan(value))] {
        let text = json.to_string();
        if json.is_object() && text.len() <= SHOWN_REQUEST_BYTES {
            row.set_text(column, &text);
        }
    }
    Ok(())
}

/// The instructions of a migration or modification, as in the request.
fn plan(value: &BatchOperationCreation) -> Value {
    let pair = |one: &MappingInstruction| json!({"sourceElementId": one.source_element_id, "targetElementId": one.target_element_id});
    let pairs = |all: &[MappingInstruction]| all.iter().map(pair).collect::<Value>();
    match value.batch_operation_type() {
        BatchOperationType::MigrateProcessInstance => json!({
            "targetProcessDefinitionKey": value.target_process_definition_key.to_string(),
            "mappingInstructions": pairs(&value.mapping_instructions),
        }),
        BatchOperationType::ModifyProcessInstance => {
            json!({"moveInstructions": pairs(&value.move_instructions)})
        }
        BatchOperationType::UpdateTimer => {
            let update = value.timer_update.clone().unwrap_or_default();
            let change = match update.action() {
                TimerAction::Shift => json!({"shift": update.millis}),
                TimerAction::SetDueDate => json!({"dueDate": shown_instant(update.millis)}),
                TimerAction::Trigger => json!({"trigger": true}),
            };
            json!({"timerUpdate": change})
        }
        BatchOperationType::RewindProcessInstance => {
            let rewind = value.rewind.clone().unwrap_or_default();
            let given = |text: &str| Some(text.to_owned()).filter(|it| !it.is_empty());
            json!({"rewind": {
                "beforeJob": given(&rewind.point.job_type),
                "worker": given(&rewind.point.worker),
                "beforeElement": given(&rewind.point.element_id),
                "to": rewind.point.time.map(shown_instant),
                "after": (rewind.after > 0).then(|| shown_instant(rewind.after)),
                "withoutMessages": rewind.drops_messages,
                "again": rewind.again,
                "reason": given(&rewind.reason),
            }})
        }
        _ => Value::Null,
    }
}

/// The index of a name that the protocol has, too.
fn index_of(names: &[&str], name: &str) -> i64 {
    enums::index_of(names, name).unwrap_or_default()
}

/// Folds the progress of all partitions.
pub(super) fn progress(
    fold: &mut Fold,
    intent: Progress,
    value: &BatchOperationPartitionLifecycle,
) -> Result<()> {
    let is_progress = matches!(
        intent,
        Progress::PartitionReported | Progress::PartitionCompleted | Progress::PartitionFailed
    );
    let key = fold.key();
    let Some(mut row) = fold.rows.get(Entity::BatchOperation, key)? else {
        return Ok(());
    };
    if !is_progress {
        return Ok(());
    }
    if row.number(Column::State) == Some(CREATED) {
        row.set(Column::State, ACTIVE);
    }
    row.set(Column::Total, value.total as i64)
        .set(Column::Failed, value.failed as i64)
        .set(Column::Completed, value.completed as i64);
    set_or_clear(&mut row, Column::Errors, &errors(&value.errors));
    Ok(())
}

fn errors(errors: &[BatchOperationError]) -> String {
    if errors.is_empty() {
        return String::new();
    }
    let errors = errors.iter().map(|error| {
        json!({ "partitionId": error.partition_id, "type": error.error_type, "message": error.message })
    });
    errors.collect::<Value>().to_string()
}

/// Folds what happens to a whole operation.
pub(super) fn lifecycle(
    fold: &mut Fold,
    intent: Lifecycle,
    value: &BatchOperationLifecycleManagement,
) -> Result<()> {
    let (key, time) = (value.batch_operation_key, fold.time());
    let (state, has_ended) = match intent {
        Lifecycle::Suspended => (const { state("SUSPENDED") }, false),
        Lifecycle::Resumed => (ACTIVE, false),
        Lifecycle::Canceled => (const { state("CANCELED") }, true),
        Lifecycle::Failed => (const { state("FAILED") }, true),
        Lifecycle::Completed if value.errors.is_empty() => (const { state("COMPLETED") }, true),
        Lifecycle::Completed => (const { state("PARTIALLY_COMPLETED") }, true),
        _ => return Ok(()),
    };
    if let Some(mut row) = fold.rows.get(Entity::BatchOperation, key)? {
        row.set(Column::State, state);
        if has_ended {
            row.set(Column::EndDate, time);
        }
    }
    Ok(())
}

/// Folds the items that this partition has found.
pub(super) fn found(fold: &mut Fold, value: &BatchOperationChunk) -> Result<()> {
    let operation = value.batch_operation_key;
    let kind = value.batch_operation_type().name();
    let kind = index_of(enums::BATCH_OPERATION_TYPE, kind);
    for item in &value.items {
        let key = item_key(operation, item.item_key);
        // The next incident can come before the event that ends the item.
        if kind == RETRY {
            watch_retry(fold, item.item_key, key)?;
        }
        let instance = fold
            .rows
            .get(Entity::ProcessInstance, item.process_instance_key)?;
        let process = instance.and_then(|row| row.text(ProcessInstanceColumn::DefinitionId));
        let mut row = fold.rows.insert(Entity::BatchOperationItem, key);
        set_or_clear(&mut row, Item::DefinitionId, &process.unwrap_or_default());
        set_or_clear(&mut row, Item::TenantId, &item.tenant);
        row.set(Item::OperationKey, operation)
            .set(Item::OperationType, kind)
            .set(Item::ItemKey, item.item_key)
            .set(Item::FailedAgain, 0)
            .set(Item::State, ITEM_ACTIVE);
        if item.process_instance_key > 0 {
            row.set(Item::ProcessInstanceKey, item.process_instance_key);
        }
        if item.root_process_instance_key > 0 {
            row.set(Item::RootProcessInstanceKey, item.root_process_instance_key);
        }
    }
    Ok(())
}

/// Folds how items have ended.
pub(super) fn executed(fold: &mut Fold, value: &BatchOperationExecution) -> Result<()> {
    let time = fold.time();
    let state = index_of(enums::BATCH_OPERATION_ITEM_STATE, value.result().name());
    for item in &value.item_keys {
        let key = item_key(value.batch_operation_key, *item);
        let Some(mut row) = fold.rows.get(Entity::BatchOperationItem, key)? else {
            continue;
        };
        row.set(Item::State, state).set(Item::ProcessedDate, time);
        set_or_clear(&mut row, Item::ErrorMessage, &value.error_message);
        let kind = row.number(Item::OperationType).unwrap_or_default();
        if state != ITEM_COMPLETED {
            row.set(Item::FailedAgain, 0);
        } else if kind == RETRY {
            // Another operation may have found the incident in the meantime.
            watch_retry(fold, *item, key)?;
        }
        if value.result() != BatchItemResult::Canceled {
            audit::attribute_to_batch(fold, *item, kind)?;
        }
    }
    Ok(())
}

/// Links the element instance of an incident to the row of the item that retries it.
fn watch_retry(fold: &mut Fold, incident: i64, item: i64) -> Result<()> {
    let incident = fold.rows.get(Entity::Incident, incident)?;
    match incident.and_then(|row| row.number(IncidentColumn::ElementInstanceKey)) {
        Some(element) => replace_retry(fold, element, Some(item)).map(drop),
        None => Ok(()),
    }
}

/// Marks the item that last retried an element instance as having failed again.
pub(super) fn incident_raised(fold: &mut Fold, element: i64) -> Result<()> {
    if let Some(item) = replace_retry(fold, element, None)?
        && let Some(mut row) = fold.rows.get(Entity::BatchOperationItem, item)?
        && matches!(row.number(Item::State), Some(ITEM_ACTIVE | ITEM_COMPLETED))
    {
        row.set(Item::FailedAgain, 1);
    }
    Ok(())
}

fn replace_retry(fold: &mut Fold, element: i64, item: Option<i64>) -> Result<Option<i64>> {
    let places: [(Entity, skep_query::Column); 2] = [
        (
            Entity::ElementInstance,
            ElementInstanceColumn::RetryItem.into(),
        ),
        (
            Entity::ProcessInstance,
            ProcessInstanceColumn::RetryItem.into(),
        ),
    ];
    for (entity, column) in places {
        if let Some(mut row) = fold.rows.get(entity, element)? {
            let previous = row.number(column);
            match item {
                Some(item) => row.set(column, item),
                None => row.clear(column),
            };
            return Ok(previous);
        }
    }
    Ok(None)
}

/// The key of an item's row. An instance can be an item of many operations, so the key mixes both;
/// that two items get the same one is as good as impossible. Rows on disk have such keys: the
/// function must stay as it is.
fn item_key(operation: i64, item: i64) -> i64 {
    let mixed = mix(mix(operation as u64) ^ item as u64);
    (mixed >> 1) as i64
}

/// Spreads the bits of a number: the last step of SplitMix64.
const fn mix(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn items_have_keys_of_their_own_that_never_change() {
        let first = 2_251_799_813_685_249;
        let mut keys = HashSet::new();
        for operation in first..first + 30 {
            assert!((0..1_000).all(|item| keys.insert(item_key(operation, first + item))));
        }
        assert!(keys.iter().all(|key| *key >= 0));
        assert_eq!(item_key(first, first + 1), 2_622_662_367_391_344_413);
    }
}
