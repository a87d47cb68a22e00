//! Element instances and what belongs to them.

use skep_protocol::values::{self, ActivatedJob, JobBatch, JobListenerEventType};
use skep_protocol::{
    AgentInstanceIntent, ConditionalSubscriptionIntent, IncidentIntent, JobBatchIntent, JobIntent,
    Key, ProcessInstanceIntent, ProcessMessageSubscriptionIntent, Record, SignalSubscriptionIntent,
    TimerIntent, UserTaskIntent, VariableIntent,
};
use skep_state::{KeyReader, Read, StateError};

use super::{Entry, event};
use crate::tables::element_instances::{self, ElementState, StoredElementInstance};
use crate::tables::jobs::{JobState, StoredJob};
use crate::tables::suspensions::{self, Phase, Suspension};
use crate::tables::{
    last_field, process_message_subscriptions, processes, task_transitions, variables,
};

/// The type of its event is not stored, and left out.
pub(super) fn element(
    state: &dyn Read,
    entry: &Entry,
    known: &mut Option<values::Process>,
    records: &mut Vec<Record>,
) -> Result<(), StateError> {
    let instance: StoredElementInstance = entry.decode()?;
    if instance.state() == ElementState::Created {
        return Ok(());
    }
    let definition = instance.process_definition_key;
    if known.as_ref().map(|known| known.process_definition_key) != Some(definition) {
        *known = processes::get(state, Key(definition))?;
    }
    let value = instance.into_value(known.as_ref());
    let key = Key(KeyReader::new(&entry.key).i64());
    records.push(event(key, ProcessInstanceIntent::ElementActivating, value));
    Ok(())
}

/// One that is being resumed already goes on.
pub(super) fn suspended(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let key = Key(KeyReader::new(&entry.key).i64());
    if key == suspensions::NUMBER {
        return Ok(());
    }
    let suspension: Suspension = entry.decode()?;
    if suspension.phase() == Phase::Suspended {
        let value = values::ProcessInstance {
            process_instance_key: key.0,
            ..values::ProcessInstance::default()
        };
        records.push(event(key, ProcessInstanceIntent::Suspended, value));
    }
    Ok(())
}

pub(super) fn variable(
    state: &dyn Read,
    entry: &Entry,
    records: &mut Vec<Record>,
) -> Result<(), StateError> {
    let mut fields = KeyReader::new(&entry.key);
    let (scope, name) = (Key(fields.i64()), fields.text());
    // A long list is stored in parts.
    let Some(variable) = variables::get(state, scope, &name)? else {
        return Ok(());
    };
    let Some(owner) = element_instances::get(state, scope)? else {
        return Ok(());
    };
    let process = processes::get(state, Key(owner.process_definition_key))?;
    let value = values::Variable {
        name,
        value: variable.value,
        scope_key: scope.0,
        process_instance_key: owner.process_instance_key,
        process_definition_key: owner.process_definition_key,
        bpmn_process_id: process.unwrap_or_default().bpmn_process_id.into(),
    };
    records.push(event(Key(variable.key), VariableIntent::Created, value));
    Ok(())
}

/// A job that is not waiting for a worker has a second event.
pub(super) fn job(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let key = Key(KeyReader::new(&entry.key).i64());
    let stored: StoredJob = entry.decode()?;
    records.push(event(key, JobIntent::Created, stored.job.clone()));
    let second = match stored.state() {
        JobState::Activatable => return Ok(()),
        JobState::Activated => {
            let batch = JobBatch {
                job_type: stored.job.job_type.to_string(),
                worker: stored.job.worker.to_string(),
                jobs: vec![ActivatedJob {
                    key: key.0,
                    job: Some(stored.job),
                    ..ActivatedJob::default()
                }],
                ..JobBatch::default()
            };
            event(key, JobBatchIntent::Activated, batch)
        }
        JobState::Failed => event(key, JobIntent::Failed, stored.job),
        JobState::ErrorThrown => event(key, JobIntent::ErrorThrown, stored.job),
        JobState::Suspended => event(key, JobIntent::Suspended, stored.job),
    };
    records.push(second);
    Ok(())
}

pub(super) fn incident(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let key = Key(KeyReader::new(&entry.key).i64());
    let incident: values::Incident = entry.decode()?;
    records.push(event(key, IncidentIntent::Created, incident));
    Ok(())
}

pub(super) fn user_task(
    state: &dyn Read,
    entry: &Entry,
    records: &mut Vec<Record>,
) -> Result<(), StateError> {
    let key = Key(KeyReader::new(&entry.key).i64());
    let task: values::UserTask = entry.decode()?;
    let waiting = match task.is_changing {
        true => task_transitions::get(state, key)?,
        false => None,
    };
    let announced = waiting.map(|transition| match transition.event() {
        JobListenerEventType::Creating => UserTaskIntent::Creating,
        JobListenerEventType::Assigning => UserTaskIntent::Assigning,
        JobListenerEventType::Updating => UserTaskIntent::Updating,
        JobListenerEventType::Completing => UserTaskIntent::Completing,
        _ => UserTaskIntent::Canceling,
    });
    if announced != Some(UserTaskIntent::Creating) {
        records.push(event(key, UserTaskIntent::Created, task.clone()));
    }
    if let Some(announced) = announced {
        records.push(event(key, announced, task));
    }
    Ok(())
}

/// The key of an entry whose owner comes first.
fn owned(entry: &Entry) -> Key {
    let mut fields = KeyReader::new(&entry.key);
    fields.i64();
    Key(fields.i64())
}

pub(super) fn message(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    use ProcessMessageSubscriptionIntent as Intent;
    let key = owned(entry);
    let subscription: values::ProcessMessageSubscription = entry.decode()?;
    let state = subscription.state;
    if state == process_message_subscriptions::OPENING {
        // The event that it is created is still to come.
        return Ok(());
    }
    records.push(event(key, Intent::Created, subscription.clone()));
    if state == process_message_subscriptions::CLOSING {
        records.push(event(key, Intent::Deleting, subscription));
    }
    Ok(())
}

pub(super) fn signal(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let key = last_field(&entry.key);
    let subscription: values::SignalSubscription = entry.decode()?;
    records.push(event(key, SignalSubscriptionIntent::Created, subscription));
    Ok(())
}

pub(super) fn condition(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let subscription: values::ConditionalSubscription = entry.decode()?;
    let intent = ConditionalSubscriptionIntent::Created;
    records.push(event(owned(entry), intent, subscription));
    Ok(())
}

pub(super) fn timer(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let timer: values::Timer = entry.decode()?;
    records.push(event(owned(entry), TimerIntent::Created, timer));
    Ok(())
}

pub(super) fn agent(entry: &Entry, records: &mut Vec<Record>) -> Result<(), StateError> {
    let agent: values::AgentInstance = entry.decode()?;
    let key = Key(agent.agent_instance_key);
    records.push(event(key, AgentInstanceIntent::Created, agent));
    Ok(())
}
