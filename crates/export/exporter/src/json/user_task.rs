//! User tasks, and what belongs to their listeners.

use skep_protocol::Intent;
use skep_protocol::values::{AsyncRequest, JobResult, UserTask};

use super::writer::Object;

pub(super) fn user_task(object: &mut Object<'_>, value: &UserTask) {
    object
        .optional("userTaskKey", value.user_task_key)
        .text("assignee", &value.assignee)
        .texts("candidateGroupsList", &value.candidate_groups)
        .texts("candidateUsersList", &value.candidate_users)
        .text("dueDate", &value.due_date)
        .text("followUpDate", &value.follow_up_date)
        .optional("formKey", value.form_key)
        .text("externalFormReference", &value.external_form_reference)
        .texts("changedAttributes", &value.changed_attributes)
        .text("action", &value.action)
        .document("customHeaders", &value.custom_headers)
        .variables(&value.variables)
        .optional("creationTimestamp", value.creation_timestamp)
        .number("priority", value.priority)
        .text("elementId", &value.element_id)
        .optional("elementInstanceKey", value.element_instance_key)
        .text("bpmnProcessId", &value.bpmn_process_id)
        .optional("processDefinitionVersion", value.process_definition_version)
        .optional("processDefinitionKey", value.process_definition_key)
        .optional("processInstanceKey", value.process_instance_key)
        .given(&value.tags, &value.business_id)
        .tenant()
        .text("deniedReason", &value.denied_reason);
}

/// What a listener has decided about a task, or a worker about an ad-hoc sub-process.
pub(super) fn result(object: &mut Object<'_>, value: &JobResult) {
    let corrections = value.corrections.clone().unwrap_or_default();
    object
        .text(
            "type",
            match value.is_ad_hoc {
                true => "AD_HOC_SUB_PROCESS",
                false => "USER_TASK",
            },
        )
        .boolean("denied", value.denied)
        .text("deniedReason", &value.denied_reason)
        .texts("correctedAttributes", &value.corrected_attributes)
        .object("corrections", |object| {
            object
                .text("assignee", &corrections.assignee)
                .texts("candidateGroupsList", &corrections.candidate_groups)
                .texts("candidateUsersList", &corrections.candidate_users)
                .text("dueDate", &corrections.due_date)
                .text("followUpDate", &corrections.follow_up_date)
                .number("priority", corrections.priority);
        })
        .objects(
            "activateElements",
            value.activate_elements.iter(),
            |object, element| {
                object
                    .text("elementId", &element.element_id)
                    .variables(&element.variables);
            },
        )
        .boolean(
            "completionConditionFulfilled",
            value.is_completion_condition_fulfilled,
        )
        .boolean(
            "cancelRemainingInstances",
            value.is_cancel_remaining_instances,
        );
}

/// A request whose answer waits for listeners. Zeebe's gateways have small numbers, so ours is left
/// out.
pub(super) fn request(object: &mut Object<'_>, value: &AsyncRequest) {
    let intent = value.command_intent();
    object
        .number("scopeKey", value.scope_key)
        .text("valueType", intent.map_or("", |it| it.value_type().name()))
        .text("intent", intent.map_or("", Intent::name))
        .number("requestId", i64::try_from(value.request_id).unwrap_or(-1))
        .number("requestStreamId", -1)
        .number("operationReference", value.operation_reference);
}
