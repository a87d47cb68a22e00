//! Runs of AI agents and their conversation history.

use skep_protocol::values::{
    AgentConfiguration, AgentDefinition, AgentHistory, AgentInstance, agent_definition_key,
};

use super::writer::Object;

const NO_METRICS: &str = concat!(
    r#"{"inputTokens":-1,"outputTokens":-1,"reasoningTokenCount":-1,"#,
    r#""cacheCreationTokenCount":-1,"cacheReadTokenCount":-1,"durationMs":-1}"#
);

pub(super) fn definition(object: &mut Object<'_>, value: &AgentDefinition) {
    object
        .number(
            "agentDefinitionKey",
            agent_definition_key(value.process_definition_key, &value.element_id),
        )
        .text("agentType", &value.agent_type)
        .text("name", &value.name)
        .text("elementId", &value.element_id)
        .text("bpmnProcessId", &value.bpmn_process_id)
        .number("processDefinitionKey", value.process_definition_key)
        .number("processDefinitionVersion", value.version)
        .text("processDefinitionVersionTag", &value.version_tag)
        .tenant();
}

pub(super) fn instance(object: &mut Object<'_>, value: &AgentInstance) {
    let definition = match value.process_definition_key {
        0 => -1,
        process => agent_definition_key(process, &value.element_id),
    };
    object
        .optional("agentInstanceKey", value.agent_instance_key)
        .number("agentDefinitionKey", definition)
        .optional("elementInstanceKey", value.element_instance_key)
        .numbers(
            "elementInstanceKeys",
            value.element_instance_keys.iter().copied(),
        )
        .text("elementId", &value.element_id)
        .optional("processInstanceKey", value.process_instance_key)
        .optional("processDefinitionKey", value.process_definition_key)
        .optional("processDefinitionVersion", i64::from(value.version))
        .text("processDefinitionVersionTag", &value.version_tag)
        .text("status", &value.status)
        .optional("jobKey", value.job_key)
        .text("jobLeaseToken", &value.job_lease_token)
        .texts("changedAttributes", &value.changed_attributes)
        .objects("history", &value.history, history)
        .object("definition", |object| model(object, &value.configuration))
        .object("metrics", |metrics| {
            for (name, count) in value.usage.named() {
                metrics.number(name, count);
            }
        });
    configuration(object, &value.configuration);
}

pub(super) fn history(object: &mut Object<'_>, value: &AgentHistory) {
    object
        .number("agentHistoryKey", value.history_item_key)
        .text("historyItemId", &value.history_item_id)
        .number("agentInstanceKey", value.agent_instance_key)
        .number("processInstanceKey", value.process_instance_key)
        .number("elementInstanceKey", value.element_instance_key)
        .number("jobKey", value.job_key)
        .text("jobLeaseToken", &value.job_lease_token)
        .boolean("duplicate", value.is_duplicate)
        .number("loopIteration", value.loop_iteration)
        .text("role", &value.role)
        .document("content", array(&value.content))
        .document("toolCalls", array(&value.tool_calls))
        .document(
            "metrics",
            if value.metrics.is_empty() {
                NO_METRICS
            } else {
                &value.metrics
            },
        )
        .texts("changedAttributes", &value.configuration.attributes())
        .optional("producedAt", value.produced_at);
    model(object, &value.configuration);
    configuration(object, &value.configuration);
}

fn model(object: &mut Object<'_>, value: &AgentConfiguration) {
    object
        .text("model", &value.model)
        .text("provider", &value.provider)
        .document("systemPrompt", array(&value.system_prompt));
}

fn configuration(object: &mut Object<'_>, value: &AgentConfiguration) {
    object
        .document("tools", array(&value.tools))
        .document("limits", value.limits_json())
        .tenant();
}

fn array(json: &str) -> &str {
    if json.is_empty() { "[]" } else { json }
}
