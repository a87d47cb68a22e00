//! INCIDENT: an operator resolves an incident.

use skep_bpmn::model::{ElementKind, ListenerEvent};
use skep_protocol::values::{self, IncidentErrorType};
use skep_protocol::{Command, IncidentIntent, Key, ProcessInstanceIntent, Rejection};

use crate::behaviours::{
    banned, calls, conditions, incidents as behaviour, jobs as jobs_behaviour, task_listeners,
    timers,
};
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::incidents;
use crate::tables::jobs::{self, JobState, StoredJob};

/// Evaluates an INCIDENT command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let lead = format!("Expected to resolve incident with key '{}'", command.key);
    let Some(incident) = incidents::get(p.txn, command.key)? else {
        p.reject(
            command,
            Rejection::not_found(format!("{lead}, but no such incident was found")),
        );
        return Ok(());
    };
    if banned::refuses(p, command, incident.process_instance_key)? {
        return Ok(());
    }
    if incident.job_key > 0 {
        resolve_of_job(p, command, &lead, incident)
    } else {
        resolve_of_element(p, command, incident)
    }
}

fn resolve_of_job(
    p: &mut Processing,
    command: &Command,
    lead: &str,
    incident: values::Incident,
) -> Result<()> {
    let key = Key(incident.job_key);
    let before = jobs::get(p.txn, key)?;
    let before =
        before.unwrap_or_else(|| panic!("incident {} is of job {key}, which is gone", command.key));
    let needs_retries = matches!(
        incident.error_type(),
        IncidentErrorType::JobNoRetries
            | IncidentErrorType::ExecutionListenerNoRetries
            | IncidentErrorType::AdHocSubProcessNoRetries
            | IncidentErrorType::TaskListenerNoRetries
    );
    if needs_retries && before.job.retries <= 0 {
        let reason = format!(
            "{lead}, but job with key '{key}' has no retries left. \
             Please update the job retries and retry resolving the incident"
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    answer(p, command, incident);
    let mut after = StoredJob {
        is_skipped: false,
        state: JobState::Activatable.into(),
        job: before.job.clone(),
        is_first_lease: false,
    };
    after.job.recurring_time = -1;
    jobs_behaviour::change(p, key, &before, &after);
    Ok(())
}

fn resolve_of_element(
    p: &mut Processing,
    command: &Command,
    incident: values::Incident,
) -> Result<()> {
    let instance = p.existing_instance(Key(incident.element_instance_key))?;
    let message = incident.error_message.clone();
    let listeners_done = progress(&instance, &incident);
    answer(p, command, incident);
    repeat(p, &instance, listeners_done)?;
    let step =
        calls::repeat(p, &instance).and_then(|()| timers::resume_cycles(p, &instance, &message));
    behaviour::raise_if_stopped(p, &instance, step).map(drop)
}

fn answer(p: &mut Processing, command: &Command, incident: values::Incident) {
    behaviour::resolve(p, command.key, incident.clone());
    p.respond(command.key, IncidentIntent::Resolved, incident);
}

/// Where the failed step continues, as a number of completed listeners; 0 includes the mappings.
///
/// If only the subscriptions of a start event's scope failed, the event's own work stays done:
/// repeating it would overwrite the corrected variables.
fn progress(instance: &ElementInstance, incident: &values::Incident) -> u32 {
    let element = instance.element();
    match element.kind {
        ElementKind::StartEvent(_) if incident.variable_scope_key == instance.flow_scope_key.0 => {
            element.listeners_at(ListenerEvent::End).count().max(1) as u32
        }
        _ => 0,
    }
}

/// Repeats the failed step.
fn repeat(p: &mut Processing, instance: &ElementInstance, listeners_done: u32) -> Result<()> {
    let intent = match instance.state {
        ElementState::Activating => ProcessInstanceIntent::ActivateElement,
        ElementState::Completing => ProcessInstanceIntent::CompleteElement,
        ElementState::Terminating if instance.is_process() => {
            ProcessInstanceIntent::ContinueTerminatingElement
        }
        // A change of the element's user task may wait for a listener, and a condition may be
        // undecided. The element's own steps continue by themselves.
        ElementState::Created | ElementState::Activated | ElementState::Terminating => {
            task_listeners::repeat(p, instance)?;
            return conditions::retry(p, instance);
        }
    };
    p.instances
        .change(instance.key, |it| it.listeners_done = listeners_done);
    p.follow_up(Command::new(instance.key, intent, instance.value()));
    Ok(())
}
