//! Reports of AI agents' workers, and the completion of agents after their process instance.
//!
//! **Invariant**: only a report under the current lease of its element instance's job changes the
//! status, configuration or history. Under an earlier lease, only its usage counts.

use skep_protocol::values::{AgentHistory, AgentInstance};
use skep_protocol::{
    AgentHistoryIntent, AgentInstanceIntent, Command, Intent, Key, RecordValue, Rejection,
};

use super::job_batch;
use crate::behaviours::{agents, banned};
use crate::instances::ElementInstance;
use crate::limits::{AGENT_ELEMENTS_MAX, AGENT_PENDING_ITEMS_MAX, FOLLOW_UP_RECORDS_MAX};
use crate::processing::{Processing, Result};
use crate::tables::agents::{Agents, Reporter};
use crate::tables::element_instances::ElementState;
use crate::tables::jobs::{self, JobState};

type Checked<T> = Result<std::result::Result<T, Rejection>>;

/// Processes a command about an agent instance.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let (Intent::AgentInstance(intent), RecordValue::AgentInstance(value)) =
        (command.intent, &command.value)
    else {
        unreachable!("commands are dispatched by their value");
    };
    let outcome = match intent {
        AgentInstanceIntent::Create => report(p, command, value, AgentInstanceIntent::Created)?,
        AgentInstanceIntent::Update => report(p, command, value, AgentInstanceIntent::Updated)?,
        AgentInstanceIntent::Complete => Ok(complete(p, command.key, value)?),
        _ => Err(Rejection::invalid_argument(format!(
            "{} is not a command",
            command.intent.name()
        ))),
    };
    if let Err(rejection) = outcome {
        p.reject(command, rejection);
    }
    Ok(())
}

fn report(
    p: &mut Processing,
    command: &Command,
    report: &AgentInstance,
    event: AgentInstanceIntent,
) -> Checked<()> {
    let Some(element) = p.instance(Key(report.element_instance_key))? else {
        let key = report.element_instance_key;
        return Ok(Err(Rejection::not_found(format!(
            "Expected to find an active element instance with key '{key}', but there is none"
        ))));
    };
    if banned::refuses(p, command, element.process_instance_key.0)? {
        return Ok(Ok(()));
    }
    let table = Agents(element.process_instance_key);
    let reporter = table.reporter(p.txn, element.key.0)?.unwrap_or_default();
    if event == AgentInstanceIntent::Updated
        && is_late(p, &element, report)?
        && let Some(agent) = table.get(p.txn, report.agent_instance_key)?
        && agent.element_id == *element.element().id
    {
        return count_late(p, agent, report).map(Ok);
    }
    let found = match check_job(p, &element, &reporter, report)? {
        Ok(()) if event == AgentInstanceIntent::Created => create(p, &element, &reporter)?,
        Ok(()) => claim(p, &element, &reporter, report.agent_instance_key)?,
        Err(_)
            if event == AgentInstanceIntent::Created
                && reporter.agent != 0
                && element.state == ElementState::Completing =>
        {
            Err(already_associated(&element, &reporter))
        }
        Err(rejection) => Err(rejection),
    };
    let agent = match found {
        Ok(agent) => agent,
        Err(rejection) => return Ok(Err(rejection)),
    };
    apply(p, report, event, agent, reporter).map(Ok)
}

/// Applies a report under the current lease.
fn apply(
    p: &mut Processing,
    report: &AgentInstance,
    event: AgentInstanceIntent,
    mut agent: AgentInstance,
    mut reporter: Reporter,
) -> Result<()> {
    let (table, element) = (
        Agents(Key(agent.process_instance_key)),
        report.element_instance_key,
    );
    if reporter.agent == 0 {
        reporter.agent = agent.agent_instance_key;
        agent.element_instance_keys.push(element);
    }
    if reporter.lease_token != report.job_lease_token {
        agents::settle(p, table, element, &mut reporter, false)?;
        reporter.lease_token.clone_from(&report.job_lease_token);
    }
    agent.element_instance_key = element;
    agents::set_process(p, &mut agent)?;
    let (status, usage) = (agent.status.clone(), agent.usage);
    if !report.status.is_empty() {
        agent.status.clone_from(&report.status);
    }
    let (history, new) = number(p, &agent, report, "")?;
    let mut items = Vec::new();
    for mut item in new {
        item.configuration.complete_limits(&agent.configuration);
        agent.configuration.apply(&item.configuration);
        agent.usage.add(&item.usage);
        table.add_pending(p.txn, &item);
        items.push(item);
    }
    if event == AgentInstanceIntent::Created {
        p.event(Key(agent.agent_instance_key), event, agent.clone());
    }
    for item in items {
        p.event(
            Key(item.history_item_key),
            AgentHistoryIntent::Created,
            item,
        );
    }
    reporter.pending += history.iter().filter(|item| !item.is_duplicate).count() as u32;
    if event == AgentInstanceIntent::Created {
        reporter.pending -= commit_configuration(p, table, report, &history)?;
    }
    table.set_reporter(p.txn, element, &reporter);
    table.set(p.txn, &agent);
    if event == AgentInstanceIntent::Updated {
        let changed = &mut agent.changed_attributes;
        changed.extend((agent.status != status).then(|| "status".to_owned()));
        changed.extend((agent.usage != usage).then(|| "metrics".to_owned()));
        changed.extend(configured(report, &history));
        p.event(Key(agent.agent_instance_key), event, agent);
    }
    let response = AgentInstance {
        history,
        ..AgentInstance::default()
    };
    p.respond(Key(reporter.agent), event, response);
    Ok(())
}

/// An agent outlives a retry of its job, so its first configuration must too. Returns the number of
/// committed items.
fn commit_configuration(
    p: &mut Processing,
    table: Agents,
    report: &AgentInstance,
    results: &[AgentHistory],
) -> Result<u32> {
    let mut count = 0;
    for (item, result) in report.history.iter().zip(results) {
        if item.role == "CONFIGURATION"
            && let Some(item) =
                table.commit_one(p.txn, report.element_instance_key, result.history_item_key)?
        {
            count += 1;
            p.event(
                Key(item.history_item_key),
                AgentHistoryIntent::Committed,
                item,
            );
        }
    }
    Ok(count)
}

/// The settings in the new items of a report.
fn configured(report: &AgentInstance, results: &[AgentHistory]) -> Vec<String> {
    let mut all = Vec::new();
    for (item, result) in report.history.iter().zip(results) {
        if !result.is_duplicate {
            let mut names = item.configuration.attributes();
            names.retain(|name| !all.contains(name));
            all.extend(names);
        }
    }
    all
}

fn check_job(
    p: &mut Processing,
    element: &ElementInstance,
    reporter: &Reporter,
    report: &AgentInstance,
) -> Checked<()> {
    let (key, lease) = (Key(report.job_key), &report.job_lease_token);
    if element.state == ElementState::Completing && element.job_key != key {
        return Ok(Err(Rejection::invalid_state(format!(
            "Expected element instance with key '{}' to be active, but it is completing",
            element.key
        ))));
    }
    let is_held = jobs::get(p.txn, key)?.is_some_and(|stored| {
        stored.state() == JobState::Activated && stored.job.lease_token == *lease
    });
    if is_held && element.job_key != key {
        return Ok(Err(Rejection::invalid_argument(format!(
            "Expected job with key '{key}' to belong to element instance '{}'. Use the job's elementInstanceKey",
            element.key
        ))));
    }
    if !is_held || lease.is_empty() {
        return Ok(Err(Rejection::not_found(format!(
            "Expected element instance with key '{}' to have an active job with key '{key}' and the given lease token, but the job is not activated or has another lease",
            element.key
        ))));
    }
    let pending = if reporter.lease_token == *lease {
        reporter.pending as usize
    } else {
        0
    };
    if pending + report.history.len() > AGENT_PENDING_ITEMS_MAX {
        return Ok(Err(Rejection::invalid_state(format!(
            "Expected at most {AGENT_PENDING_ITEMS_MAX} pending history items for job '{key}'. Complete the job to commit them"
        ))));
    }
    Ok(Ok(()))
}

/// The AI agent connector parses this exact text to find the existing agent.
fn already_associated(element: &ElementInstance, reporter: &Reporter) -> Rejection {
    Rejection::already_exists(format!(
        "Expected to associate element instance with key '{}' with an agent instance, but it is already associated with agent instance with key '{}'.",
        element.key, reporter.agent
    ))
}

fn create(
    p: &mut Processing,
    element: &ElementInstance,
    reporter: &Reporter,
) -> Checked<AgentInstance> {
    if reporter.agent != 0 {
        return Ok(Err(already_associated(element, reporter)));
    }
    if element
        .element()
        .job()
        .is_none_or(|job| job.agent_type.is_none())
    {
        return Ok(Err(Rejection::invalid_argument(format!(
            "Expected to create an agent instance for element '{}', but it has no agent definition. Add 'zeebe:agentDefinition' to it",
            element.element().id
        ))));
    }
    let process = p.existing_instance(element.process_instance_key)?;
    p.instances
        .change(process.key, |process| process.has_agents = true);
    Ok(Ok(AgentInstance {
        agent_instance_key: p.next_key()?.0,
        element_id: element.element().id.to_string(),
        process_instance_key: process.key.0,
        process_definition_key: process.process.key.0,
        status: "INITIALIZING".to_owned(),
        ..AgentInstance::default()
    }))
}

/// The agent with this key, if the element instance may report for it.
fn claim(
    p: &mut Processing,
    element: &ElementInstance,
    reporter: &Reporter,
    key: i64,
) -> Checked<AgentInstance> {
    let lead = format!("Expected to update agent instance with key '{key}'");
    let Some(agent) = Agents(element.process_instance_key).get(p.txn, key)? else {
        let process = element.process_instance_key;
        let reason = format!("{lead}, but process instance '{process}' has no such agent instance");
        return Ok(Err(Rejection::not_found(reason)));
    };
    let last = Key(agent.element_instance_key);
    let other_job = p
        .instance(last)?
        .filter(|it| it.key != element.key)
        .map_or(Key::NONE, |it| it.job_key);
    let is_held = jobs::get(p.txn, other_job)?.is_some_and(|it| it.state() == JobState::Activated);
    Ok(
        if reporter.agent != 0 && reporter.agent != agent.agent_instance_key {
            Err(already_associated(element, reporter))
        } else if agent.element_id != *element.element().id {
            let reason = format!("{lead}, but it belongs to element '{}'", agent.element_id);
            Err(Rejection::invalid_argument(reason))
        } else if is_held {
            let reason =
                format!("{lead}, but the job of element instance '{last}' still reports for it");
            Err(Rejection::invalid_state(reason))
        } else if reporter.agent == 0 && agent.element_instance_keys.len() >= AGENT_ELEMENTS_MAX {
            Err(Rejection::invalid_state(format!(
                "{lead}, but it already spans {AGENT_ELEMENTS_MAX} element instances. Create a new agent instance"
            )))
        } else {
            Ok(agent)
        },
    )
}

/// Whether a report is from an earlier activation of its element instance's job.
fn is_late(p: &Processing, element: &ElementInstance, report: &AgentInstance) -> Result<bool> {
    let (key, lease) = (Key(report.job_key), &report.job_lease_token);
    Ok(element.job_key == key
        && job_batch::is_lease_of(lease, key)
        && report.history.len() <= AGENT_PENDING_ITEMS_MAX
        && jobs::get(p.txn, key)?.is_some_and(|it| it.job.lease_token != *lease))
}

/// Counts the usage of a late report, and discards its items.
fn count_late(p: &mut Processing, mut agent: AgentInstance, report: &AgentInstance) -> Result<()> {
    let (table, key, usage) = (
        Agents(Key(agent.process_instance_key)),
        Key(agent.agent_instance_key),
        agent.usage,
    );
    let element = report.element_instance_key;
    if let Some(mut reporter) = table.reporter(p.txn, element)?
        && reporter.lease_token == report.job_lease_token
    {
        agents::settle(p, table, element, &mut reporter, false)?;
        table.set_reporter(p.txn, element, &reporter);
    }
    let (history, items) = number(
        p,
        &agent,
        report,
        &agents::late_prefix(&report.job_lease_token),
    )?;
    for mut item in items {
        item.configuration.complete_limits(&agent.configuration);
        agent.usage.add(&item.usage);
        let reference = item.reference();
        p.event(
            Key(item.history_item_key),
            AgentHistoryIntent::Created,
            item,
        );
        p.event(
            Key(reference.history_item_key),
            AgentHistoryIntent::Discarded,
            reference,
        );
    }
    table.set(p.txn, &agent);
    agent
        .changed_attributes
        .extend((agent.usage != usage).then(|| "metrics".to_owned()));
    p.event(key, AgentInstanceIntent::Updated, agent);
    p.respond(
        key,
        AgentInstanceIntent::Updated,
        AgentInstance {
            history,
            ..AgentInstance::default()
        },
    );
    Ok(())
}

/// Assigns keys to the items of a report, whose ids are stored after `prefix`. Returns the id and
/// key of each item, and the new items.
fn number(
    p: &mut Processing,
    agent: &AgentInstance,
    report: &AgentInstance,
    prefix: &str,
) -> Result<(Vec<AgentHistory>, Vec<AgentHistory>)> {
    let mut new = Vec::new();
    let table = Agents(Key(agent.process_instance_key));
    let mut results = Vec::with_capacity(report.history.len());
    for item in &report.history {
        let id = format!("{prefix}{}", item.history_item_id);
        let known = table.item(p.txn, agent.agent_instance_key, &id)?;
        let key = known.map_or_else(|| p.next_key(), |key| Ok(Key(key)))?;
        results.push(AgentHistory {
            history_item_key: key.0,
            history_item_id: item.history_item_id.clone(),
            is_duplicate: known.is_some(),
            ..AgentHistory::default()
        });
        if known.is_none() {
            let item = AgentHistory {
                history_item_key: key.0,
                agent_instance_key: agent.agent_instance_key,
                process_instance_key: agent.process_instance_key,
                element_instance_key: report.element_instance_key,
                job_key: report.job_key,
                job_lease_token: report.job_lease_token.clone(),
                ..item.clone()
            };
            table.set_item(p.txn, agent.agent_instance_key, &id, key.0);
            new.push(item);
        }
    }
    Ok((results, new))
}

/// Completes one agent at a time, because a process instance can have any number of them.
fn complete(p: &mut Processing, process_instance: Key, value: &AgentInstance) -> Result<()> {
    let table = Agents(process_instance);
    let next = Command::new(
        process_instance,
        AgentInstanceIntent::Complete,
        value.clone(),
    );
    if let Some(mut agent) = table.take_first(p.txn)? {
        agent.status = "COMPLETED".to_owned();
        p.event(
            Key(agent.agent_instance_key),
            AgentInstanceIntent::Completed,
            agent,
        );
        p.follow_up(next);
    } else if table.clear_reports(p.txn, FOLLOW_UP_RECORDS_MAX)? {
        p.follow_up_alone(next);
    }
    Ok(())
}
