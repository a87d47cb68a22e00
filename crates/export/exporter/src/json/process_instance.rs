//! Process instances, their elements, their creation and their result.

use skep_protocol::values::{
    AdHocSubProcessInstruction, ProcessEvent, ProcessInstance, ProcessInstanceBatch,
    ProcessInstanceBusinessId, ProcessInstanceCreation, ProcessInstanceResult, RuntimeInstruction,
};

use super::writer::Object;

pub(super) fn instance(object: &mut Object<'_>, value: &ProcessInstance) {
    object
        .text("bpmnProcessId", &value.bpmn_process_id)
        .optional("version", value.version)
        .optional("processDefinitionKey", value.process_definition_key)
        .optional("processInstanceKey", value.process_instance_key)
        .text("elementId", &value.element_id)
        .optional("flowScopeKey", value.flow_scope_key)
        .text("bpmnElementType", value.element_type().name())
        .text("bpmnEventType", value.event_type().name())
        .optional(
            "parentProcessInstanceKey",
            value.parent_process_instance_key,
        )
        .optional(
            "parentElementInstanceKey",
            value.parent_element_instance_key,
        )
        .given(&value.tags, &value.business_id)
        .tenant();
}

pub(super) fn creation(object: &mut Object<'_>, value: &ProcessInstanceCreation) {
    object
        .text("bpmnProcessId", &value.bpmn_process_id)
        .optional("version", value.version)
        .optional("processDefinitionKey", value.process_definition_key)
        .optional("processInstanceKey", value.process_instance_key)
        .variables(&value.variables)
        .objects(
            "startInstructions",
            &value.start_instructions,
            |object, element| {
                object.text("elementId", element);
            },
        )
        .given(&value.tags, &value.business_id)
        .tenant();
    let instructions = &value.terminate_after;
    object.objects("runtimeInstructions", instructions, |object, element| {
        object
            .text("type", "TERMINATE_PROCESS_INSTANCE")
            .text("afterElementId", element);
    });
}

pub(super) fn result(object: &mut Object<'_>, value: &ProcessInstanceResult) {
    object
        .text("bpmnProcessId", &value.bpmn_process_id)
        .optional("version", value.version)
        .optional("processDefinitionKey", value.process_definition_key)
        .optional("processInstanceKey", value.process_instance_key)
        .variables(&value.variables)
        .given(&value.tags, &value.business_id)
        .tenant();
}

pub(super) fn business_id(object: &mut Object<'_>, value: &ProcessInstanceBusinessId) {
    object
        .optional("processInstanceKey", value.process_instance_key)
        .text("businessId", &value.business_id)
        .text("bpmnProcessId", &value.bpmn_process_id)
        .optional("processDefinitionKey", value.process_definition_key)
        .tenant();
}

pub(super) fn instruction(object: &mut Object<'_>, value: &RuntimeInstruction) {
    object
        .optional("processInstanceKey", value.process_instance_key)
        .text("elementId", &value.element_id)
        .tenant();
}

pub(super) fn ad_hoc_instruction(object: &mut Object<'_>, value: &AdHocSubProcessInstruction) {
    object
        .optional(
            "adHocSubProcessInstanceKey",
            value.ad_hoc_sub_process_instance_key,
        )
        .objects(
            "activateElements",
            &value.activate_elements,
            |object, one| {
                object
                    .text("elementId", &one.element_id)
                    .variables(&one.variables);
            },
        )
        .boolean("cancelRemainingInstances", value.cancel_remaining_instances)
        .boolean(
            "completionConditionFulfilled",
            value.completion_condition_fulfilled,
        )
        .tenant();
}

pub(super) fn event(object: &mut Object<'_>, value: &ProcessEvent) {
    object
        .optional("scopeKey", value.scope_key)
        .text("targetElementId", &value.target_element_id)
        .variables(&value.variables)
        .optional("processDefinitionKey", value.process_definition_key)
        .optional("processInstanceKey", value.process_instance_key)
        .tenant();
}

pub(super) fn batch(object: &mut Object<'_>, value: &ProcessInstanceBatch) {
    object
        .optional("processInstanceKey", value.process_instance_key)
        .optional("batchElementInstanceKey", value.batch_element_instance_key)
        .number("index", value.index)
        .tenant();
}
