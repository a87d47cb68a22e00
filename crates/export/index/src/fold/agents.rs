//! AI agents: definitions from the process models, runs and history from their records.

use skep_protocol::values::{AgentHistory, AgentInstance, agent_definition_key};
use skep_protocol::{AgentHistoryIntent, AgentInstanceIntent};
use skep_query::{
    AgentDefinitionColumn, AgentHistoryColumn as Item, AgentInstanceColumn as Agent, Column,
    Entity, enums,
};

use super::{Fold, Result, get_or_insert, json, set_or_clear};
use crate::Row;

/// Adds the agent definitions of a process definition.
pub(super) fn define(fold: &mut Fold, process: i64) -> Result<()> {
    use AgentDefinitionColumn as Column;
    let definition = fold.definition(process)?;
    for (element_id, kind) in &definition.model.agents {
        let key = agent_definition_key(process, element_id);
        let mut row = get_or_insert(fold.rows, Entity::AgentDefinition, key)?;
        set_choice(&mut row, Column::Type, enums::AGENT_TYPE, kind);
        set_or_clear(&mut row, Column::VersionTag, &definition.version_tag);
        row.set_text(Column::Name, definition.name_of(element_id))
            .set_text(Column::ElementId, element_id)
            .set_text(Column::DefinitionId, &definition.id)
            .set(Column::DefinitionKey, process)
            .set(Column::Version, definition.version)
            .set_text(Column::TenantId, fold.exported.record.tenant.id());
    }
    Ok(())
}

/// Removes the agent definitions of a deleted process definition.
pub(super) fn undefine(fold: &mut Fold, process: i64) -> Result<()> {
    for (element_id, _) in &fold.definition(process)?.model.agents {
        let key = agent_definition_key(process, element_id);
        fold.rows.delete(Entity::AgentDefinition, key)?;
    }
    Ok(())
}

/// Folds an event of an agent instance.
pub(super) fn instance(
    fold: &mut Fold,
    intent: AgentInstanceIntent,
    value: &AgentInstance,
) -> Result<()> {
    let (key, time, process) = (fold.key(), fold.time(), value.process_definition_key);
    let root = fold.instance(value.process_instance_key)?.root;
    let definition = fold.definition(process)?;
    if intent == AgentInstanceIntent::Created {
        // An earlier release may have indexed the process definition.
        define(fold, process)?;
        get_or_insert(fold.rows, Entity::AgentInstance, key)?.set(Agent::CreationDate, time);
    }
    let Some(mut row) = fold.rows.get(Entity::AgentInstance, key)? else {
        return Ok(());
    };
    if intent == AgentInstanceIntent::Completed {
        row.set(Agent::CompletionDate, time);
    }
    set_choice(&mut row, Agent::Status, enums::AGENT_STATUS, &value.status);
    set_or_clear(&mut row, Agent::VersionTag, &definition.version_tag);
    let elements: Vec<_> = value
        .element_instance_keys
        .iter()
        .map(i64::to_string)
        .collect();
    row.set(
        Agent::AgentDefinitionKey,
        agent_definition_key(process, &value.element_id),
    )
    .set_text(Agent::Definition, &definition_json(value))
    .set_text(Agent::Metrics, &metrics_json(value))
    .set_text(Agent::Limits, value.configuration.limits_json())
    .set_text(Agent::Tools, &value.configuration.tools)
    .set_text(Agent::ElementId, &value.element_id)
    .set(Agent::ProcessInstanceKey, value.process_instance_key)
    .set(Agent::RootProcessInstanceKey, root)
    .set(Agent::DefinitionKey, process)
    .set_text(Agent::DefinitionId, &definition.id)
    .set(Agent::Version, definition.version)
    .set_text(Agent::TenantId, fold.exported.record.tenant.id())
    .set(Agent::LastUpdatedDate, time)
    .set_text(
        Agent::ElementInstanceKeys,
        json::list(&mut fold.known.text, &elements),
    );
    Ok(())
}

/// Folds an event of a history item.
pub(super) fn history(
    fold: &mut Fold,
    intent: AgentHistoryIntent,
    value: &AgentHistory,
) -> Result<()> {
    let (key, configuration) = (fold.key(), &value.configuration);
    if intent != AgentHistoryIntent::Created {
        if let Some(mut row) = fold.rows.get(Entity::AgentHistory, key)? {
            set_choice(
                &mut row,
                Item::CommitStatus,
                enums::AGENT_COMMIT_STATUS,
                fold.exported.record.intent.name(),
            );
        }
        return Ok(());
    }
    let mut row = fold.rows.insert(Entity::AgentHistory, key);
    set_choice(
        &mut row,
        Item::CommitStatus,
        enums::AGENT_COMMIT_STATUS,
        "PENDING",
    );
    set_choice(&mut row, Item::Role, enums::AGENT_ROLE, &value.role);
    set_or_clear(&mut row, Item::Metrics, &value.metrics);
    set_or_clear(&mut row, Item::Model, &configuration.model);
    set_or_clear(&mut row, Item::Provider, &configuration.provider);
    row.set_text(Item::Id, &value.history_item_id)
        .set(Item::AgentInstanceKey, value.agent_instance_key)
        .set(Item::ProcessInstanceKey, value.process_instance_key)
        .set(Item::ElementInstanceKey, value.element_instance_key)
        .set(Item::JobKey, value.job_key)
        .set_text(Item::JobLeaseToken, &value.job_lease_token)
        .set(Item::LoopIteration, i64::from(value.loop_iteration))
        .set_text(Item::Content, &value.content)
        .set_text(Item::ToolCalls, &value.tool_calls)
        .set(Item::ProducedAt, value.produced_at)
        .set_text(Item::Tools, &configuration.tools)
        .set_text(Item::Limits, configuration.limits_json())
        .set_text(Item::SystemPrompt, &configuration.system_prompt);
    Ok(())
}

fn set_choice(row: &mut Row<'_>, column: impl Into<Column>, names: &[&str], name: &str) {
    if let Some(index) = names.iter().position(|known| *known == name) {
        row.set(column, index as i64);
    }
}

fn definition_json(agent: &AgentInstance) -> String {
    let configuration = &agent.configuration;
    let (mut model, mut provider) = (String::new(), String::new());
    json::put_text(&mut model, &configuration.model);
    json::put_text(&mut provider, &configuration.provider);
    let prompt = &configuration.system_prompt;
    format!(r#"{{"model":{model},"provider":{provider},"systemPrompt":{prompt}}}"#)
}

fn metrics_json(agent: &AgentInstance) -> String {
    let mut text = String::new();
    let mut object = json::Object::begin(&mut text);
    for (name, count) in agent.usage.named() {
        object.number(name, count);
    }
    object.end();
    text
}
