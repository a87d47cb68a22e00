//! Batch operations, and the removal of ended instances from what can be searched.

use skep_protocol::values::{
    BatchOperationChunk, BatchOperationCreation, BatchOperationError, BatchOperationExecution,
    BatchOperationItem, BatchOperationLifecycleManagement, BatchOperationPartitionLifecycle,
    HistoryDeletion, Job, MappingInstruction, MoveInstruction,
};

use super::operations::{carry, mapping};
use super::writer::Object;

pub(super) fn creation(object: &mut Object<'_>, value: &BatchOperationCreation) {
    object
        .optional("batchOperationKey", value.batch_operation_key)
        .text("batchOperationType", value.batch_operation_type().name())
        .filter("entityFilter", &value.entity_filter)
        .object("migrationPlan", |plan| {
            plan.optional(
                "targetProcessDefinitionKey",
                value.target_process_definition_key,
            )
            .objects("mappingInstructions", &value.mapping_instructions, mapping);
        })
        .object("modificationPlan", |plan| {
            plan.objects("moveInstructions", &value.move_instructions, planned_move);
        })
        .object("jobUpdatePlan", |plan| {
            job_changes(plan, value.job_changes.as_deref())
        })
        .numbers(
            "partitionIds",
            value.partition_ids.iter().map(|id| i64::from(*id)),
        );
}

/// The instruction that the batch operation executes for each instance.
fn planned_move(object: &mut Object<'_>, value: &MappingInstruction) {
    let instruction = MoveInstruction {
        source_element_id: value.source_element_id.clone(),
        target_element_id: value.target_element_id.clone(),
        infer_ancestor_scope_from_source_hierarchy: true,
        ..MoveInstruction::default()
    };
    carry(object, &instruction);
}

fn job_changes(object: &mut Object<'_>, job: Option<&Job>) {
    let unchanged = Job::default();
    let job = job.unwrap_or(&unchanged);
    let values = [
        ("retries", job.retries.into()),
        ("timeout", job.timeout),
        ("priority", job.priority.into()),
    ];
    for (name, value) in values {
        match job.changed_attributes.iter().any(|changed| changed == name) {
            true => object.number(name, value),
            false => object.document(name, "null"),
        };
    }
    object.texts("changedAttributes", &job.changed_attributes);
}

pub(super) fn chunk(object: &mut Object<'_>, value: &BatchOperationChunk) {
    object
        .number("batchOperationKey", value.batch_operation_key)
        .objects("items", &value.items, item);
}

fn item(object: &mut Object<'_>, value: &BatchOperationItem) {
    object
        .number("itemKey", value.item_key)
        .optional("processInstanceKey", value.process_instance_key)
        .optional("rootProcessInstanceKey", value.root_process_instance_key);
}

pub(super) fn execution(object: &mut Object<'_>, value: &BatchOperationExecution) {
    object
        .number("batchOperationKey", value.batch_operation_key)
        .numbers("itemKeys", value.item_keys.iter().copied());
}

pub(super) fn lifecycle(object: &mut Object<'_>, value: &BatchOperationLifecycleManagement) {
    object
        .number("batchOperationKey", value.batch_operation_key)
        .objects("errors", &value.errors, error);
}

fn error(object: &mut Object<'_>, value: &BatchOperationError) {
    object
        .number("partitionId", value.partition_id)
        .text("type", &value.error_type)
        .text("message", &value.message);
}

pub(super) fn partition(object: &mut Object<'_>, value: &BatchOperationPartitionLifecycle) {
    object
        .number("batchOperationKey", value.batch_operation_key)
        .optional("sourcePartitionId", value.source_partition_id);
}

pub(super) fn history_deletion(object: &mut Object<'_>, value: &HistoryDeletion) {
    let resource_type = match value.is_decision {
        true if value.is_definition => "DECISION_REQUIREMENTS",
        false if value.is_definition => "PROCESS_DEFINITION",
        true => "DECISION_INSTANCE",
        false => "PROCESS_INSTANCE",
    };
    object
        .number("resourceKey", value.resource_key)
        .text("resourceType", resource_type)
        .tenant();
}
