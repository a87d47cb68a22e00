//! Messages, message subscriptions on both partitions, timers.

use skep_protocol::values::{
    CatchElement, Message, MessageBatch, MessageCorrelation, MessageStartCorrelationKeyLockRelease,
    MessageStartEventSubscription, MessageStartProcessInstanceRequest, MessageSubscription,
    ProcessMessageSubscription, Timer,
};

use super::writer::Object;

pub(super) fn message(object: &mut Object<'_>, value: &Message) {
    object
        .text("name", &value.name)
        .correlation_key(&value.correlation_key)
        .text("messageId", &value.message_id)
        .number("timeToLive", value.time_to_live)
        .optional("deadline", value.deadline)
        .variables(&value.variables)
        .text("businessId", &value.business_id)
        .tenant();
}

pub(super) fn correlation(object: &mut Object<'_>, value: &MessageCorrelation) {
    object
        .text("name", &value.name)
        .correlation_key(&value.correlation_key)
        .optional("messageKey", value.message_key)
        .number("requestId", -1)
        .number("requestStreamId", -1)
        .optional("processInstanceKey", value.process_instance_key)
        .variables(&value.variables)
        .text("businessId", &value.business_id)
        .tenant();
}

pub(super) fn batch(object: &mut Object<'_>, value: &MessageBatch) {
    object.numbers("messageKeys", value.message_keys.iter().copied());
}

pub(super) fn subscription(object: &mut Object<'_>, value: &MessageSubscription) {
    let root = value.element.as_ref().map_or(0, |it| match it.root_key {
        0 => value.process_instance_key,
        root => root,
    });
    let unknown = CatchElement::default();
    let element = value.element.as_deref().unwrap_or(&unknown);
    object
        .optional("processInstanceKey", value.process_instance_key)
        .optional("elementInstanceKey", value.element_instance_key)
        .text("bpmnProcessId", &value.bpmn_process_id)
        .text("messageName", &value.message_name)
        .correlation_key(&value.correlation_key)
        .optional("messageKey", value.message_key)
        .variables(&value.variables)
        .boolean("interrupting", value.interrupting)
        .text("businessId", &value.business_id)
        .tenant()
        .text("elementType", element.element_type().name())
        .optional("processDefinitionKey", element.process_definition_key)
        .optional("rootProcessInstanceKey", root)
        .text("elementId", &element.id);
}

pub(super) fn process_subscription(object: &mut Object<'_>, value: &ProcessMessageSubscription) {
    object
        .optional("processInstanceKey", value.process_instance_key)
        .optional("elementInstanceKey", value.element_instance_key)
        .text("bpmnProcessId", &value.bpmn_process_id)
        .text("messageName", &value.message_name)
        .correlation_key(&value.correlation_key)
        .optional("messageKey", value.message_key)
        .variables(&value.variables)
        .boolean("interrupting", value.interrupting)
        .text("elementId", &value.element_id)
        .text("businessId", &value.business_id)
        .tenant();
}

pub(super) fn start_event_subscription(
    object: &mut Object<'_>,
    value: &MessageStartEventSubscription,
) {
    object
        .optional("processDefinitionKey", value.process_definition_key)
        .text("bpmnProcessId", &value.bpmn_process_id)
        .text("startEventId", &value.start_event_id)
        .text("messageName", &value.message_name)
        .optional("processInstanceKey", value.process_instance_key)
        .correlation_key(&value.correlation_key)
        .optional("messageKey", value.message_key)
        .variables(&value.variables)
        .tenant()
        .text("businessId", value.business_id());
}

pub(super) fn start_request(object: &mut Object<'_>, value: &MessageStartProcessInstanceRequest) {
    object
        .optional("messageKey", value.message_key)
        .text("messageName", &value.message_name)
        .correlation_key(&value.correlation_key)
        .text("businessId", &value.business_id)
        .optional("processDefinitionKey", value.process_definition_key)
        .text("bpmnProcessId", &value.bpmn_process_id)
        .text("startEventId", &value.start_event_id)
        .variables(&value.variables)
        .optional("processInstanceKey", value.process_instance_key)
        .tenant();
}

pub(super) fn start_release(
    object: &mut Object<'_>,
    value: &MessageStartCorrelationKeyLockRelease,
) {
    object.objects("holders", std::slice::from_ref(value), |object, value| {
        object
            .optional("processInstanceKey", value.process_instance_key)
            .text("bpmnProcessId", &value.bpmn_process_id)
            .correlation_key(&value.correlation_key)
            .text("businessId", &value.business_id)
            .tenant();
    });
}

pub(super) fn timer(object: &mut Object<'_>, value: &Timer) {
    object
        .optional("elementInstanceKey", value.element_instance_key)
        .optional("processInstanceKey", value.process_instance_key)
        .optional("processDefinitionKey", value.process_definition_key)
        .number("dueDate", value.due_date)
        .text("targetElementId", &value.target_element_id)
        .text("elementId", &value.target_element_id)
        .number("repetitions", value.repetitions)
        .tenant();
}
