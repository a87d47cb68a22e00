//! Conditions on variables: subscriptions of events, and the evaluation of start events.

use skep_protocol::values::{ConditionalEvaluation, ConditionalSubscription};

use super::writer::Object;

pub(super) fn subscription(object: &mut Object<'_>, value: &ConditionalSubscription) {
    object
        .optional("scopeKey", value.element_instance_key)
        .optional("elementInstanceKey", value.element_instance_key)
        .optional("processInstanceKey", value.process_instance_key)
        .optional("processDefinitionKey", value.process_definition_key)
        .text("bpmnProcessId", &value.bpmn_process_id)
        .text("catchEventId", &value.catch_event_id)
        .text("elementType", value.element_type().name())
        .text("condition", &value.condition)
        .texts("variableNames", &value.variable_names)
        .texts("variableEvents", &value.variable_events)
        .boolean("interrupting", value.interrupting)
        .tenant();
}

pub(super) fn evaluation(object: &mut Object<'_>, value: &ConditionalEvaluation) {
    object
        .optional("processDefinitionKey", value.process_definition_key)
        .variables(&value.variables)
        .objects(
            "startedProcessInstances",
            &value.started,
            |object, started| {
                object
                    .number("processDefinitionKey", started.process_definition_key)
                    .number("processInstanceKey", started.process_instance_key);
            },
        )
        .tenant();
}
