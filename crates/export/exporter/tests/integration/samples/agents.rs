//! Runs of AI agents.

use skep_protocol::values::*;
use skep_protocol::*;

use super::text;

/// Intents and values.
pub fn all() -> Vec<(Intent, RecordValue)> {
    let configuration = AgentConfiguration {
        model: text("small"),
        provider: text("local"),
        system_prompt: text(r#"[{"contentType":"TEXT","text":"Be brief."}]"#),
        tools: text(r#"[{"name":"refund","description":null,"elementId":"refund"}]"#),
        limits: text(r#"{"maxModelCalls":9,"maxToolCalls":-1,"maxTokens":-1}"#),
    };
    let item = AgentHistory {
        history_item_key: 21,
        history_item_id: text("turn-1"),
        agent_instance_key: 20,
        process_instance_key: 3,
        element_instance_key: 4,
        job_key: 5,
        job_lease_token: text("lease"),
        loop_iteration: 1,
        role: text("ASSISTANT"),
        content: text(r#"[{"contentType":"TEXT","text":"Refunded."}]"#),
        metrics: text(r#"{"inputTokens":7}"#),
        produced_at: 1_000,
        tool_calls: text(r#"[{"toolCallId":"1","toolName":"refund"}]"#),
        configuration: configuration.clone(),
        ..AgentHistory::default()
    };
    let agent = AgentInstance {
        agent_instance_key: 20,
        element_instance_key: 4,
        element_instance_keys: vec![4],
        element_id: text("agent"),
        process_instance_key: 3,
        process_definition_key: 2,
        job_key: 5,
        job_lease_token: text("lease"),
        status: text("THINKING"),
        version: 1,
        version_tag: text("tag"),
        usage: AgentUsage {
            input_tokens: 7,
            ..AgentUsage::default()
        },
        configuration,
        changed_attributes: vec![text("status")],
        history: vec![item.clone()],
        ..AgentInstance::default()
    };
    let definition = AgentDefinition {
        agent_type: text("EXTERNAL_AGENT"),
        name: text("Agent"),
        element_id: text("agent"),
        bpmn_process_id: text("p"),
        process_definition_key: 2,
        version: 1,
        version_tag: text("tag"),
    };
    vec![
        (
            skep_protocol::AgentDefinitionIntent::Created.into(),
            definition.into(),
        ),
        (AgentInstanceIntent::Updated.into(), agent.into()),
        (AgentHistoryIntent::Created.into(), item.into()),
    ]
}
