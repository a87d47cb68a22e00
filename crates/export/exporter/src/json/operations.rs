//! Values of commands that operators send.

use skep_protocol::values::{
    ActivateInstruction, AuditEntry, Checkpoint, Clock, Facts, JobPause, MappingInstruction,
    MoveInstruction, ProcessInstanceMigration, ProcessInstanceModification, ProcessInstanceRewind,
    Purge, ResourceDeletion, RetryBackoff, Scale, Settings, TimerUpdate, VariableInstruction,
};

use super::writer::Object;

pub(super) fn checkpoint(object: &mut Object<'_>, value: &Checkpoint) {
    // A base backup has no id of the backup API.
    let id = if value.base > 0 {
        -1
    } else {
        value.checkpoint_id
    };
    object
        .number("checkpointId", id)
        .number("checkpointPosition", value.checkpoint_position);
}

pub(super) fn resource_deletion(object: &mut Object<'_>, value: &ResourceDeletion) {
    let deletes_history = !value.instance_history.is_empty() || !value.decision_history.is_empty();
    object
        .number("resourceKey", value.resource_key)
        .boolean("deleteHistory", deletes_history)
        .optional("batchOperationKey", value.batch_operation_key())
        .text(
            "resourceType",
            value.resource_type.as_deref().unwrap_or("UNKNOWN"),
        )
        .text(
            "resourceId",
            value.resource_id.as_deref().unwrap_or_default(),
        )
        .tenant();
    let batch_type = match value.is_decision {
        Some(true) => "DELETE_DECISION_INSTANCE",
        None if deletes_history => return,
        // Zeebe also writes this when it deletes no history.
        Some(false) | None => "DELETE_PROCESS_INSTANCE",
    };
    object.text("batchOperationType", batch_type);
}

pub(super) fn modification(object: &mut Object<'_>, value: &ProcessInstanceModification) {
    let mut ancestors: Vec<i64> = value
        .activate_instructions
        .iter()
        .flat_map(|instruction| instruction.ancestor_scope_keys.iter().copied())
        .collect();
    ancestors.sort_unstable();
    ancestors.dedup();
    let by_key = value.terminate_instructions.iter();
    let by_key = by_key.map(|instruction| (instruction.element_instance_key, ""));
    let by_id = value.terminate_element_ids.iter().map(|id| (0, &**id));
    object
        .optional("processInstanceKey", value.process_instance_key)
        .objects(
            "terminateInstructions",
            by_key.chain(by_id),
            |object, (key, id)| {
                object
                    .optional("elementInstanceKey", key)
                    .text("elementId", id);
            },
        )
        .objects(
            "activateInstructions",
            &value.activate_instructions,
            activate,
        )
        .numbers("ancestorScopeKeys", ancestors)
        .tenant()
        .objects("moveInstructions", &value.move_instructions, carry);
}

pub(super) fn carry(object: &mut Object<'_>, value: &MoveInstruction) {
    object
        .optional(
            "sourceElementInstanceKey",
            value.source_element_instance_key,
        )
        .text("sourceElementId", &value.source_element_id)
        .text("targetElementId", &value.target_element_id)
        .objects(
            "variableInstructions",
            &value.variable_instructions,
            variables,
        )
        .optional("ancestorScopeKey", value.ancestor_scope_key)
        .boolean(
            "inferAncestorScopeFromSourceHierarchy",
            value.infer_ancestor_scope_from_source_hierarchy,
        )
        .boolean(
            "useSourceParentKeyAsAncestorScopeKey",
            value.use_source_parent_key_as_ancestor_scope_key,
        );
}

fn activate(object: &mut Object<'_>, value: &ActivateInstruction) {
    object
        .text("elementId", &value.element_id)
        .optional("ancestorScopeKey", value.ancestor_scope_key)
        .objects(
            "variableInstructions",
            &value.variable_instructions,
            variables,
        )
        .numbers(
            "ancestorScopeKeys",
            value.ancestor_scope_keys.iter().copied(),
        );
}

fn variables(object: &mut Object<'_>, value: &VariableInstruction) {
    object
        .text("elementId", &value.element_id)
        .variables(&value.variables);
}

pub(super) fn migration(object: &mut Object<'_>, value: &ProcessInstanceMigration) {
    object
        .optional("processInstanceKey", value.process_instance_key)
        .optional(
            "targetProcessDefinitionKey",
            value.target_process_definition_key,
        )
        .objects("mappingInstructions", &value.mapping_instructions, mapping)
        .tenant();
}

pub(super) fn mapping(object: &mut Object<'_>, value: &MappingInstruction) {
    object
        .text("sourceElementId", &value.source_element_id)
        .text("targetElementId", &value.target_element_id);
}

pub(super) fn clock(object: &mut Object<'_>, value: &Clock) {
    object.number("time", value.time);
    if value.offset != 0 {
        object.number("offset", value.offset);
    }
}

pub(super) fn purge(object: &mut Object<'_>, value: &Purge) {
    object.number("changeId", value.change_id.cast_signed());
}

pub(super) fn scale(object: &mut Object<'_>, value: &Scale) {
    object
        .number("desiredPartitionCount", value.desired_partition_count)
        .number("previousPartitionCount", value.previous_partition_count)
        .number("partitionId", value.partition_id);
}

pub(super) fn timer_update(object: &mut Object<'_>, value: &TimerUpdate) {
    let timer = value.timer.clone().unwrap_or_default();
    object
        .text("action", value.action().name())
        .number("millis", value.millis)
        .optional("previousDueDate", timer.due_date)
        .optional("processInstanceKey", timer.process_instance_key)
        .optional("processDefinitionKey", timer.process_definition_key)
        .text("targetElementId", &timer.target_element_id)
        .tenant();
}

pub(super) fn facts(object: &mut Object<'_>, value: &Facts) {
    let source = value.source.clone().unwrap_or_default();
    object
        .text("source", &source.id)
        .number("sourcePosition", source.position);
}

pub(super) fn audit_entry(object: &mut Object<'_>, value: &AuditEntry) {
    object.document("entry", &value.fields);
}

pub(super) fn settings(object: &mut Object<'_>, value: &Settings) {
    if let Some(zone) = &value.time_zone {
        object.text("timeZone", zone);
    }
    for (name, flag) in [
        ("zeebeFlowOrder", value.zeebe_flow_order),
        ("uniqueBusinessIds", value.has_unique_business_ids),
        (
            "boundaryKeysInActivityScope",
            value.boundary_keys_in_activity_scope,
        ),
        ("orderedInputs", value.ordered_inputs),
        ("orderedOutputs", value.ordered_outputs),
        ("resolvesGroupNames", value.resolves_group_names),
    ] {
        if let Some(flag) = flag {
            object.boolean(name, flag);
        }
    }
    if let Some(steps) = value.expression_steps_max {
        object.number("expressionMaxSteps", steps as i64);
    }
}

pub(super) fn rewind(object: &mut Object<'_>, value: &ProcessInstanceRewind) {
    object
        .number("processInstanceKey", value.process_instance_key)
        .optional("formerProcessInstanceKey", value.former_key)
        .optional("batchOperationKey", value.batch_operation_key)
        .optional("pointTime", value.point_time)
        .text("reason", &value.reason)
        .numbers(
            "abandonedElementInstanceKeys",
            value.abandoned.elements.iter().copied(),
        )
        .numbers(
            "replacedElementInstanceKeys",
            value.replaced.elements.iter().copied(),
        )
        .numbers(
            "deletedVariableKeys",
            value.deleted_variables.iter().copied(),
        )
        .tenant();
}

pub(super) fn job_pause(object: &mut Object<'_>, value: &JobPause) {
    object
        .text("jobType", &value.job_type)
        .boolean("global", value.is_global)
        .tenant();
}

pub(super) fn retry_backoff(object: &mut Object<'_>, value: &RetryBackoff) {
    object
        .text("jobType", &value.job_type)
        .number("initialDelay", value.initial_delay)
        .document("multiplier", &value.multiplier.to_string())
        .number("maxDelay", value.max_delay)
        .tenant();
}
