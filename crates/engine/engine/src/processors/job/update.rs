//! Changes of a job by a client: several attributes in one command, all or none of them. A worker
//! that names its lease must still hold the job.

use skep_protocol::values::{self, job_attributes};
use skep_protocol::{Command, JobIntent, Key, Rejection};

use crate::behaviours::{banned, jobs as behaviour};
use crate::processing::{Processing, Result};
use crate::tables::jobs::{self, JobState, StoredJob};

/// Evaluates JOB UPDATE. Each change has an event of its own, before that of the whole command.
pub(super) fn process(p: &mut Processing, command: &Command, value: &values::Job) -> Result<()> {
    let lead = format!("Expected to update job with key '{}'", command.key);
    let changes = &value.changed_attributes;
    let has = |name: &str| changes.iter().any(|changed| changed == name);
    let known = [
        job_attributes::RETRIES,
        job_attributes::TIMEOUT,
        job_attributes::PRIORITY,
        job_attributes::RECURRING_TIME,
    ];
    if changes.is_empty() || changes.iter().any(|changed| !known.contains(&&**changed)) {
        let reason = format!("{lead}, but only [{}] can change", known.join(", "));
        p.reject(command, Rejection::invalid_argument(reason));
        return Ok(());
    }
    let (retries, timeout) = (has(job_attributes::RETRIES), has(job_attributes::TIMEOUT));
    if let Some(rejection) = wrong_retries(&lead, value.retries).filter(|_| retries) {
        p.reject(command, rejection);
        return Ok(());
    }
    let Some(before) = changeable(p, command, value, &lead)? else {
        return Ok(());
    };
    if let Some(rejection) = not_active(command.key, &before).filter(|_| timeout) {
        p.reject(command, Rejection::invalid_argument(rejection.reason));
        return Ok(());
    }
    let mut after = before.clone();
    let mut events = Vec::new();
    if timeout {
        after.job.timeout = value.timeout;
        after.job.deadline = p.now().saturating_add(value.timeout);
        events.push((JobIntent::TimeoutUpdated, after.job.clone()));
    }
    // Last, since some clients cannot read a job whose state is TIMEOUT_UPDATED.
    if retries {
        after.job.retries = value.retries;
        events.push((JobIntent::RetriesUpdated, after.job.clone()));
    }
    if has(job_attributes::PRIORITY) {
        after.job.priority = value.priority;
        events.push((JobIntent::PriorityUpdated, after.job.clone()));
    }
    if value.skips_back_off() {
        if before.state() != JobState::Failed || before.job.recurring_time < 0 {
            let reason = format!("{lead}, but it is not backing off. Omit skipBackoff");
            p.reject(command, Rejection::invalid_state(reason));
            return Ok(());
        }
        events.push((JobIntent::RecurredAfterBackoff, after.job.clone()));
        after.state = JobState::Activatable.into();
        after.job.recurring_time = -1;
    }
    behaviour::change(p, command.key, &before, &after);
    for (intent, job) in events {
        p.event(command.key, intent, job);
    }
    let updated = values::Job {
        changed_attributes: changes.clone(),
        ..after.job
    };
    p.event(command.key, JobIntent::Updated, updated.clone());
    p.respond(command.key, JobIntent::Updated, updated);
    Ok(())
}

/// The job, if it exists and the client may change it; otherwise rejects the command.
pub(super) fn changeable(
    p: &mut Processing,
    command: &Command,
    value: &values::Job,
    lead: &str,
) -> Result<Option<StoredJob>> {
    let Some(stored) = jobs::get(p.txn, command.key)? else {
        let reason = format!("{lead}, but no such job was found");
        p.reject(command, Rejection::not_found(reason));
        return Ok(None);
    };
    if banned::refuses(p, command, stored.job.process_instance_key)? {
        return Ok(None);
    }
    // People who change jobs have no lease.
    let names_another =
        !value.lease_token.is_empty() && value.lease_token != stored.job.lease_token;
    if names_another && !stored.job.lease_token.is_empty() {
        p.reject(command, not_its_holder(lead, value));
        return Ok(None);
    }
    Ok(Some(stored))
}

/// The rejection of a worker that does not hold a leased job.
pub(super) fn not_its_holder(lead: &str, value: &values::Job) -> Rejection {
    Rejection::invalid_state(match value.lease_token.is_empty() {
        true => format!("{lead}, but the job is leased and no lease token was given"),
        false => format!("{lead}, but the given lease token is not that of its latest activation"),
    })
}

/// The rejection of a number of retries that is not positive.
pub(super) fn wrong_retries(lead: &str, retries: i32) -> Option<Rejection> {
    let reason = || {
        format!("{lead} with a positive amount of retries, but the amount given was '{retries}'")
    };
    (retries <= 0).then(|| Rejection::invalid_argument(reason()))
}

/// The rejection of a timeout for a job that no worker has.
pub(super) fn not_active(key: Key, stored: &StoredJob) -> Option<Rejection> {
    let reason =
        || format!("Expected to update the timeout of job with key '{key}', but it is not active");
    (stored.state() != JobState::Activated).then(|| Rejection::invalid_state(reason()))
}
