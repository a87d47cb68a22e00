//! How agent instances follow their jobs and their process instance. They never affect the flow.

use skep_protocol::values::{self, AgentInstance};
use skep_protocol::{AgentDefinitionIntent, AgentHistoryIntent, AgentInstanceIntent, Command, Key};

use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::agents::{Agents, Reporter};

/// Writes an event for each agent of a process definition.
pub(crate) fn record_definitions(
    p: &mut Processing,
    definition: Key,
    intent: AgentDefinitionIntent,
) -> Result<()> {
    let Some(process) = p.definitions.process(p.txn, definition)? else {
        return Ok(());
    };
    for element in &process.elements {
        let agent_type = match element.job().and_then(|job| job.agent_type.as_deref()) {
            None => continue,
            Some("aiAgentTask") => "AI_AGENT_TASK",
            Some("aiAgentSubProcess") => "AI_AGENT_SUB_PROCESS",
            Some(_) => "EXTERNAL_AGENT",
        };
        let value = values::AgentDefinition {
            agent_type: agent_type.to_owned(),
            name: element.name.as_ref().unwrap_or(&element.id).to_string(),
            element_id: element.id.to_string(),
            bpmn_process_id: process.id.to_string(),
            process_definition_key: definition.0,
            version: process.version,
            version_tag: process
                .version_tag
                .as_deref()
                .unwrap_or_default()
                .to_owned(),
        };
        p.event(
            Key(values::agent_definition_key(definition.0, &element.id)),
            intent,
            value,
        );
    }
    Ok(())
}

/// Gives an agent the definition of its process instance.
pub(crate) fn set_process(p: &mut Processing, agent: &mut AgentInstance) -> Result<()> {
    let process = p
        .existing_instance(Key(agent.process_instance_key))?
        .process;
    agent.process_definition_key = process.key.0;
    agent.version = process.version;
    agent.version_tag = process
        .version_tag
        .as_deref()
        .unwrap_or_default()
        .to_owned();
    Ok(())
}

/// Stores an agent and writes its event.
pub(crate) fn save(p: &mut Processing, intent: AgentInstanceIntent, agent: AgentInstance) {
    Agents(Key(agent.process_instance_key)).set(p.txn, &agent);
    p.event(Key(agent.agent_instance_key), intent, agent);
}

/// Commits the pending history of a job that completed under the lease of its reports, and
/// discards it otherwise.
pub(crate) fn job_ended(p: &mut Processing, job: &values::Job, is_completed: bool) -> Result<()> {
    // Reports need a lease, so other jobs cost no read.
    if job.lease_token.is_empty() {
        return Ok(());
    }
    let (agents, element) = (
        Agents(Key(job.process_instance_key)),
        job.element_instance_key,
    );
    if let Some(mut reporter) = agents.reporter(p.txn, element)? {
        let commit = is_completed && reporter.lease_token == job.lease_token;
        settle(p, agents, element, &mut reporter, commit)?;
        agents.set_reporter(p.txn, element, &reporter);
    }
    Ok(())
}

/// Precedes the item ids of a superseded activation, which stay free for the current one.
pub(crate) fn late_prefix(lease: &str) -> String {
    format!("{lease}/")
}

/// Commits or discards the pending items of an element instance.
pub(crate) fn settle(
    p: &mut Processing,
    agents: Agents,
    element: i64,
    reporter: &mut Reporter,
    commit: bool,
) -> Result<()> {
    if std::mem::take(&mut reporter.pending) == 0 {
        return Ok(());
    }
    let intent = match commit {
        true => AgentHistoryIntent::Committed,
        false => AgentHistoryIntent::Discarded,
    };
    for item in agents.take_pending(p.txn, element, commit)? {
        if !commit {
            // Its activation may resend it late.
            let id = late_prefix(&reporter.lease_token) + &item.history_item_id;
            agents.set_item(p.txn, item.agent_instance_key, &id, item.history_item_key);
        }
        p.event(Key(item.history_item_key), intent, item);
    }
    Ok(())
}

/// Schedules the completion of an ended process instance's agents.
pub(crate) fn instance_ended(p: &mut Processing, instance: &ElementInstance) {
    if instance.has_agents {
        let value = AgentInstance {
            process_instance_key: instance.key.0,
            ..AgentInstance::default()
        };
        p.follow_up(Command::new(
            instance.key,
            AgentInstanceIntent::Complete,
            value,
        ));
    }
}

/// Moves the agents of a migrated process instance to the target definition.
pub(crate) fn instance_migrated(
    p: &mut Processing,
    instance: &ElementInstance,
    migration: &values::ProcessInstanceMigration,
) -> Result<()> {
    if !instance.has_agents {
        return Ok(());
    }
    for mut agent in Agents(instance.key).all(p.txn)? {
        let mut mappings = migration.mapping_instructions.iter();
        if let Some(mapping) = mappings.find(|one| one.source_element_id == agent.element_id) {
            agent.element_id.clone_from(&mapping.target_element_id);
        }
        set_process(p, &mut agent)?;
        save(p, AgentInstanceIntent::Migrated, agent);
    }
    Ok(())
}

/// Recreates an agent of an individually restored process instance. Its earlier history stays
/// with the ended instance.
pub(crate) fn restore(
    p: &mut Processing,
    instance: &ElementInstance,
    mut agent: AgentInstance,
) -> Result<()> {
    agent.former_keys.push(agent.agent_instance_key);
    agent.agent_instance_key = p.next_key()?.0;
    agent.process_instance_key = instance.key.0;
    set_process(p, &mut agent)?;
    agent.element_instance_key = Key::NONE.0;
    agent.element_instance_keys.clear();
    save(p, AgentInstanceIntent::Created, agent);
    Ok(())
}
