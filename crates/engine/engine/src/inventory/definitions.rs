//! Deployed definitions with their resources, and cluster variables.

use skep_protocol::{
    ClusterVariableIntent, DecisionIntent, DecisionRequirementsIntent, FormIntent,
    GlobalListenerIntent, JobPauseIntent, Key, MessageStartEventSubscriptionIntent, ProcessIntent,
    Record, ResourceIntent, RetryBackoffIntent, values,
};
use skep_state::{Read, StateError};

use super::{Entry, event};
use crate::tables::{message_start_events, processes};

fn resource(state: &dyn Read, deployment: i64, name: &str) -> Result<Vec<u8>, StateError> {
    Ok(processes::resource(state, Key(deployment), name)?.unwrap_or_default())
}

pub(super) fn process(
    state: &dyn Read,
    entry: &Entry,
    records: &mut Vec<Record>,
) -> Result<(), StateError> {
    let mut process: values::Process = entry.decode()?;
    let key = Key(process.process_definition_key);
    let is_deleting = std::mem::take(&mut process.is_deleting);
    process.resource = resource(state, process.deployment_key, &process.resource_name)?;
    records.push(event(key, ProcessIntent::Created, process.clone()));
    if is_deleting {
        process.resource.clear();
        records.push(event(key, ProcessIntent::Deleting, process));
    }
    Ok(())
}

pub(super) fn requirements(
    state: &dyn Read,
    entry: &Entry,
    records: &mut Vec<Record>,
) -> Result<(), StateError> {
    let mut graph: values::DecisionRequirements = entry.decode()?;
    graph.resource = resource(state, graph.deployment_key, &graph.resource_name)?;
    let key = Key(graph.decision_requirements_key);
    records.push(event(key, DecisionRequirementsIntent::Created, graph));
    Ok(())
}

pub(super) fn decision(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let decision: values::Decision = entry.decode()?;
    let key = Key(decision.decision_key);
    records.push(event(key, DecisionIntent::Created, decision));
    Ok(())
}

pub(super) fn form(
    state: &dyn Read,
    entry: &Entry,
    records: &mut Vec<Record>,
) -> Result<(), StateError> {
    let mut form: values::Form = entry.decode()?;
    form.resource = resource(state, form.deployment_key, &form.resource_name)?;
    records.push(event(Key(form.form_key), FormIntent::Created, form));
    Ok(())
}

pub(super) fn plain(
    state: &dyn Read,
    entry: &Entry,
    records: &mut Vec<Record>,
) -> Result<(), StateError> {
    let mut file: values::Resource = entry.decode()?;
    file.resource = resource(state, file.deployment_key, &file.resource_name)?;
    records.push(event(Key(file.resource_key), ResourceIntent::Created, file));
    Ok(())
}

pub(super) fn cluster_variable(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let variable: values::ClusterVariable = entry.decode()?;
    let key = Key(variable.variable_key);
    records.push(event(key, ClusterVariableIntent::Created, variable));
    Ok(())
}

pub(super) fn message_start(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let (key, subscription) = message_start_events::unpack(&entry.key, &entry.value)?;
    let intent = MessageStartEventSubscriptionIntent::Created;
    records.push(event(key, intent, subscription));
    Ok(())
}

pub(super) fn global_listener(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let listener: values::GlobalListener = entry.decode()?;
    let key = Key(listener.global_listener_key);
    records.push(event(key, GlobalListenerIntent::Created, listener));
    Ok(())
}

pub(super) fn retry_backoff(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let policy: values::RetryBackoff = entry.decode()?;
    records.push(event(
        Key(policy.policy_key),
        RetryBackoffIntent::Updated,
        policy,
    ));
    Ok(())
}

pub(super) fn job_pause(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let pause: values::JobPause = entry.decode()?;
    if pause.is_paused {
        records.push(event(Key::NONE, JobPauseIntent::Paused, pause));
    }
    Ok(())
}
