//! JOB: completion, failure, timeouts and other changes of jobs.

mod update;

use skep_protocol::{Command, Intent, JobIntent, Key, RecordValue, Rejection, values};

use crate::behaviours::errors::{self, Caught};
use crate::behaviours::incidents::{self, Failure};
use crate::behaviours::{
    agents, banned, business_ids, deliveries, events, jobs as behaviour, lifecycle, listeners,
    suspension, task_listeners, variables,
};
use crate::json::Document;
use crate::processing::{Processing, Result};
use crate::processors::ad_hoc_job;
use crate::tables::jobs::{self, JobState, StoredJob};
use crate::tables::retry_backoffs;

use skep_protocol::values::{IncidentErrorType, JobKind};

/// Evaluates a JOB command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::Job(value) = &command.value else {
        unreachable!("a JOB command carries a job");
    };
    match command.intent {
        Intent::Job(JobIntent::Complete) => complete(p, command, value),
        Intent::Job(JobIntent::Fail) => fail(p, command, value),
        Intent::Job(JobIntent::ThrowError) => throw_error(p, command, value),
        Intent::Job(JobIntent::UpdateRetries) => update_retries(p, command, value),
        Intent::Job(JobIntent::UpdateTimeout) => update_timeout(p, command, value),
        Intent::Job(JobIntent::Update) => update::process(p, command, value),
        Intent::Job(JobIntent::Yield) => give_back(p, command),
        Intent::Job(JobIntent::TimeOut) => time_out(p, command),
        Intent::Job(JobIntent::RecurAfterBackoff) => recur(p, command),
        intent => {
            let reason = format!(
                "The command {} is not supported by this version",
                intent.name()
            );
            p.reject(command, Rejection::invalid_argument(reason));
            Ok(())
        }
    }
}

/// The job, if the worker may still report on it; otherwise rejects the command.
fn reported(
    p: &mut Processing,
    command: &Command,
    value: &values::Job,
    action: &str,
) -> Result<Option<StoredJob>> {
    let Some(stored) = jobs::get(p.txn, command.key)? else {
        let reason = format!(
            "Expected to {action} with key '{}', but no such job was found",
            command.key
        );
        p.reject(command, Rejection::not_found(reason));
        return Ok(None);
    };
    if banned::refuses(p, command, stored.job.process_instance_key)? {
        return Ok(None);
    }
    if !matches!(stored.state(), JobState::Activatable | JobState::Activated) {
        let reason = format!(
            "Expected to {action} with key '{}', but it is in state '{}'",
            command.key,
            stored.state().name()
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(None);
    }
    if stored.job.lease_token != value.lease_token && !stored.job.lease_token.is_empty() {
        let lead = format!("Expected to {action} with key '{}'", command.key);
        p.reject(command, update::not_its_holder(&lead, value));
        return Ok(None);
    }
    Ok(Some(stored))
}

/// The variables of a report; rejects the command if they are not a valid document.
fn document(p: &mut Processing, command: &Command, variables: &str) -> Option<Document> {
    Document::from_client(variables)
        .map_err(|rejection| p.reject(command, rejection))
        .ok()
}

fn complete(p: &mut Processing, command: &Command, value: &values::Job) -> Result<()> {
    let Some(stored) = reported(p, command, value, "complete job")? else {
        return Ok(());
    };
    if stored.job.kind() == JobKind::AdHocSubProcess {
        return ad_hoc_job::complete(p, command, value, stored);
    }
    if document(p, command, &value.variables).is_none() {
        return Ok(());
    }
    if stored.job.kind() == JobKind::TaskListener
        && let Some(rejection) = task_listeners::refusal(p, command.key, &stored.job, value)?
    {
        p.reject(command, rejection);
        return Ok(());
    }
    if is_overtaken(p, command, &stored.job)? {
        return Ok(());
    }
    if !value.business_id.is_empty() && !gets_business_id(p, command, value, &stored)? {
        return Ok(());
    }
    let instance = p.existing_instance(Key(stored.job.element_instance_key))?;
    jobs::delete(p.txn, command.key, &stored);
    p.instances
        .change(instance.key, |instance| instance.job_key = Key::NONE);
    let job = completed(p, value, stored);
    p.event(command.key, JobIntent::Completed, job.clone());
    agents::job_ended(p, &job, true)?;
    match job.kind() {
        JobKind::ExecutionListener => listeners::job_completed(p, &instance, &value.variables)?,
        JobKind::TaskListener => {
            task_listeners::job_completed(p, &instance, value.result.as_deref())?;
        }
        JobKind::BpmnElement | JobKind::AdHocSubProcess => {
            events::queue(p, &instance, instance.element, &value.variables)?;
            lifecycle::schedule_completion(p, &instance);
        }
    }
    p.respond(command.key, JobIntent::Completed, job);
    Ok(())
}

/// Delivers the restored messages that are older than the end of a job. Returns whether one of them
/// interrupts it, which rejects the command.
pub(super) fn is_overtaken(
    p: &mut Processing,
    command: &Command,
    job: &values::Job,
) -> Result<bool> {
    deliveries::interrupt(p, command, Key(job.element_instance_key), &job.element_id)
}

/// What the event of a completed job says.
pub(super) fn completed(p: &Processing, value: &values::Job, stored: StoredJob) -> values::Job {
    // The command has the variables, and so has what follows from them.
    let variables = match p.config.rules.variables_in_job_completed {
        true => value.variables.clone(),
        false => String::new(),
    };
    values::Job {
        variables,
        result: value.result.clone(),
        ..stored.job
    }
}

/// Gives the business id that a worker has found out to its process instance. Rejects the command if
/// that can't have it.
pub(super) fn gets_business_id(
    p: &mut Processing,
    command: &Command,
    value: &values::Job,
    stored: &StoredJob,
) -> Result<bool> {
    let process_instance = Key(stored.job.process_instance_key);
    let lead = format!(
        "Expected to complete job with key '{}' and to assign a business id to its process instance",
        command.key
    );
    if let Some(rejection) = business_ids::refusal(p, process_instance, &value.business_id, &lead)?
    {
        p.reject(command, rejection);
        return Ok(false);
    }
    business_ids::assign(p, process_instance, &value.business_id)?;
    Ok(true)
}

fn fail(p: &mut Processing, command: &Command, value: &values::Job) -> Result<()> {
    let Some(before) = reported(p, command, value, "fail job")? else {
        return Ok(());
    };
    let Some(document) = document(p, command, &value.variables) else {
        return Ok(());
    };
    let retry_back_off = back_off(p, value, &before.job)?;
    let backs_off = value.retries > 0 && retry_back_off > 0;
    let state = match value.retries > 0 && !backs_off {
        true => JobState::Activatable,
        false => JobState::Failed,
    };
    let job = values::Job {
        retries: value.retries,
        retry_back_off,
        recurring_time: if backs_off {
            p.now().saturating_add(retry_back_off)
        } else {
            -1
        },
        error_message: incidents::shortened(value.error_message.clone()),
        deadline: -1,
        worker: Default::default(),
        ..before.job.clone()
    };
    let after = StoredJob {
        is_skipped: false,
        state: state.into(),
        job,
        is_first_lease: false,
    };
    let failed = values::Job {
        variables: value.variables.clone(),
        deadline: before.job.deadline,
        worker: before.job.worker.clone(),
        ..after.job.clone()
    };
    p.event(command.key, JobIntent::Failed, failed.clone());
    behaviour::change(p, command.key, &before, &after);
    let instance = p.existing_instance(Key(after.job.element_instance_key))?;
    variables::merge_local(p, instance.key, document)?;
    if after.job.retries <= 0 {
        let message = match after.job.error_message.as_str() {
            "" => "No more retries left.",
            message => message,
        };
        let error_type = match after.job.kind() {
            JobKind::BpmnElement => IncidentErrorType::JobNoRetries,
            JobKind::AdHocSubProcess => IncidentErrorType::AdHocSubProcessNoRetries,
            JobKind::TaskListener => IncidentErrorType::TaskListenerNoRetries,
            JobKind::ExecutionListener => IncidentErrorType::ExecutionListenerNoRetries,
        };
        let failure = Failure::new(error_type, message);
        incidents::raise(p, &instance, command.key, failure)?;
    }
    p.respond(command.key, JobIntent::Failed, failed);
    Ok(())
}

/// The back-off that a failure names, or else that of the job type's policy.
fn back_off(p: &Processing, failure: &values::Job, job: &values::Job) -> Result<i64> {
    if failure.retry_back_off > 0 || failure.retries <= 0 || failure.is_undelivered {
        return Ok(failure.retry_back_off);
    }
    let policy = retry_backoffs::get(p.txn, &p.tenant, &job.job_type)?;
    Ok(policy.map_or(failure.retry_back_off, |policy| {
        policy.delay_after(job.retry_back_off)
    }))
}

fn throw_error(p: &mut Processing, command: &Command, value: &values::Job) -> Result<()> {
    let Some(before) = reported(p, command, value, "throw an error for job")? else {
        return Ok(());
    };
    if document(p, command, &value.variables).is_none() {
        return Ok(());
    }
    if matches!(
        before.job.kind(),
        JobKind::TaskListener | JobKind::ExecutionListener
    ) {
        let reason = format!(
            "Cannot throw BPMN error from {} job with key '{}', type '{}' and processInstanceKey '{}'",
            before.job.kind().name(),
            command.key,
            before.job.job_type,
            before.job.process_instance_key
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    let job = values::Job {
        error_code: value.error_code.clone(),
        error_message: incidents::shortened(value.error_message.clone()),
        variables: value.variables.clone(),
        ..before.job.clone()
    };
    if is_overtaken(p, command, &before.job)? {
        return Ok(());
    }
    let instance = p.existing_instance(Key(before.job.element_instance_key))?;
    p.event(command.key, JobIntent::ErrorThrown, job.clone());
    match errors::find(p, &instance, &value.error_code)? {
        Caught::By { catcher, event } => {
            jobs::delete(p.txn, command.key, &before);
            agents::job_ended(p, &before.job, false)?;
            p.instances
                .change(instance.key, |instance| instance.job_key = Key::NONE);
            events::trigger_open(p, &catcher, event, &value.variables)?;
        }
        Caught::Nowhere(available) => {
            let mut after = StoredJob {
                is_skipped: false,
                state: JobState::ErrorThrown.into(),
                job: job.clone(),
                is_first_lease: false,
            };
            after.job.deadline = -1;
            after.job.variables = String::new();
            behaviour::change(p, command.key, &before, &after);
            let failure = errors::uncaught(&job.error_code, &job.error_message, &available);
            incidents::raise(p, &instance, command.key, failure)?;
        }
    }
    p.respond(command.key, JobIntent::ErrorThrown, job);
    Ok(())
}

fn update_retries(p: &mut Processing, command: &Command, value: &values::Job) -> Result<()> {
    let lead = format!(
        "Expected to update retries for job with key '{}'",
        command.key
    );
    if let Some(rejection) = update::wrong_retries(&lead, value.retries) {
        p.reject(command, rejection);
        return Ok(());
    }
    let Some(before) = update::changeable(p, command, value, &lead)? else {
        return Ok(());
    };
    let mut after = before.clone();
    after.job.retries = value.retries;
    behaviour::change(p, command.key, &before, &after);
    p.event(command.key, JobIntent::RetriesUpdated, after.job.clone());
    p.respond(command.key, JobIntent::RetriesUpdated, after.job);
    Ok(())
}

fn update_timeout(p: &mut Processing, command: &Command, value: &values::Job) -> Result<()> {
    let lead = format!("Expected to update job deadline with key '{}'", command.key);
    let Some(before) = update::changeable(p, command, value, &lead)? else {
        return Ok(());
    };
    if let Some(rejection) = update::not_active(command.key, &before) {
        p.reject(command, rejection);
        return Ok(());
    }
    let mut after = before.clone();
    after.job.timeout = value.timeout;
    after.job.deadline = p.now().saturating_add(value.timeout);
    behaviour::change(p, command.key, &before, &after);
    p.event(command.key, JobIntent::TimeoutUpdated, after.job.clone());
    p.respond(command.key, JobIntent::TimeoutUpdated, after.job);
    Ok(())
}

/// Makes a job available again after the worker to which it was pushed has not taken it.
fn give_back(p: &mut Processing, command: &Command) -> Result<()> {
    let lead = format!("Expected to yield job with key '{}'", command.key);
    let Some(before) = jobs::get(p.txn, command.key)? else {
        let reason = format!("{lead}, but no such job was found");
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    };
    if banned::refuses(p, command, before.job.process_instance_key)? {
        return Ok(());
    }
    if before.state() != JobState::Activated {
        let reason = format!("{lead}, but it is in state '{}'", before.state().name());
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    let mut after = before.clone();
    after.state = JobState::Activatable.into();
    after.job.deadline = -1;
    after.job.worker.clear();
    p.event(command.key, JobIntent::Yielded, before.job.clone());
    if suspension::keeps_job(p, command.key, &before)? {
        p.respond(command.key, JobIntent::Yielded, after.job);
        return Ok(());
    }
    behaviour::change(p, command.key, &before, &after);
    p.respond(command.key, JobIntent::Yielded, after.job);
    Ok(())
}

/// Makes a job available again after its activation has timed out.
fn time_out(p: &mut Processing, command: &Command) -> Result<()> {
    let stored = jobs::get(p.txn, command.key)?;
    let due = stored
        .as_ref()
        .filter(|stored| stored.state() == JobState::Activated && stored.job.deadline <= p.now());
    let Some(before) = due else {
        return refuse_time(p, command, "time out", stored.as_ref());
    };
    let before = before.clone();
    p.event(command.key, JobIntent::TimedOut, before.job.clone());
    if suspension::keeps_job(p, command.key, &before)? {
        return Ok(());
    }
    let mut after = before.clone();
    after.state = JobState::Activatable.into();
    after.job.deadline = -1;
    after.job.worker.clear();
    behaviour::change(p, command.key, &before, &after);
    Ok(())
}

/// Makes a failed job available again after its back-off.
fn recur(p: &mut Processing, command: &Command) -> Result<()> {
    let stored = jobs::get(p.txn, command.key)?;
    let due = stored.as_ref().filter(|stored| {
        stored.state() == JobState::Failed && (0..=p.now()).contains(&stored.job.recurring_time)
    });
    let Some(before) = due else {
        return refuse_time(p, command, "recur after its back-off", stored.as_ref());
    };
    let before = before.clone();
    if suspension::keeps_job(p, command.key, &before)? {
        return Ok(());
    }
    let mut after = before.clone();
    after.state = JobState::Activatable.into();
    after.job.recurring_time = -1;
    behaviour::change(p, command.key, &before, &after);
    p.event(command.key, JobIntent::RecurredAfterBackoff, before.job);
    Ok(())
}

fn refuse_time(
    p: &mut Processing,
    command: &Command,
    action: &str,
    stored: Option<&StoredJob>,
) -> Result<()> {
    let lead = format!("Expected job with key '{}' to {action}", command.key);
    let rejection = match stored {
        None => Rejection::not_found(format!("{lead}, but no such job was found")),
        Some(stored) => {
            let state = stored.state().name();
            Rejection::invalid_state(format!(
                "{lead}, but it is in state '{state}' or its time has not come"
            ))
        }
    };
    p.reject(command, rejection);
    Ok(())
}
