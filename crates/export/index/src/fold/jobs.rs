//! Jobs, their activation, and their failed attempts.
//!
//! The state of a job is named after its last event. Its activation is none: it shows in the
//! deadline and the worker. A failed job stays failed through a migration or an update of its
//! priority or timeout, so that it is still found.

use skep_protocol::{JobIntent as Intent, Need, values};
use skep_query::{Entity, JobAttemptColumn as Attempt, JobColumn as Column, enums};

use super::choices::{choice, job_kind, listener_event};
use super::waits::{self, Kind, Wait};
use super::{Fold, Result, set_or_clear};
use crate::{Row, Rows};

const fn state(name: &str) -> i64 {
    choice(enums::JOB_STATE, name)
}

const CREATED: i64 = state("CREATED");
const COMPLETED: i64 = state("COMPLETED");
const CANCELED: i64 = state("CANCELED");
const FAILED: i64 = state("FAILED");
const ERROR_THROWN: i64 = state("ERROR_THROWN");
const TIMED_OUT: i64 = state("TIMED_OUT");
const PRIORITY_UPDATED: i64 = state("PRIORITY_UPDATED");
const RETRIES_UPDATED: i64 = state("RETRIES_UPDATED");
const TIMEOUT_UPDATED: i64 = state("TIMEOUT_UPDATED");
const MIGRATED: i64 = state("MIGRATED");

/// How much of an event is needed.
pub(super) const fn needs(intent: Intent) -> Need {
    match intent {
        Intent::Created
        | Intent::Failed
        | Intent::ErrorThrown
        | Intent::RetriesUpdated
        | Intent::TimeoutUpdated
        | Intent::PriorityUpdated
        | Intent::Updated
        | Intent::Completed
        | Intent::Migrated => Need::All,
        Intent::Canceled
        | Intent::TimedOut
        | Intent::Yielded
        | Intent::Suspended
        | Intent::Resumed
        | Intent::RecurredAfterBackoff => Need::Header,
        _ => Need::Nothing,
    }
}

/// Folds an event of a job.
pub(super) fn event(fold: &mut Fold, intent: Intent, value: &values::Job) -> Result<()> {
    match intent {
        Intent::Created => created(fold, value),
        Intent::Completed => completed(fold, value),
        Intent::Canceled => ended(fold, CANCELED),
        Intent::Failed => failed(fold, value),
        Intent::ErrorThrown => error_thrown(fold, value),
        Intent::TimedOut => given_back(fold, Some(TIMED_OUT)),
        Intent::Yielded | Intent::Suspended => given_back(fold, None),
        Intent::RetriesUpdated => retries_updated(fold, value),
        Intent::TimeoutUpdated => timeout_updated(fold, value),
        Intent::PriorityUpdated => priority_updated(fold, value),
        Intent::Migrated => migrated(fold, value),
        _ => Ok(()),
    }
}

fn created(fold: &mut Fold, value: &values::Job) -> Result<()> {
    let root = fold.instance(value.process_instance_key)?.root;
    let (key, time) = (fold.key(), fold.time());
    let mut row = fold.rows.insert(Entity::Job, key);
    set_or_clear(&mut row, Column::BusinessId, &value.business_id);
    row.set(Column::State, CREATED)
        .set(Column::Kind, job_kind(value.kind()))
        .set(
            Column::ListenerEventType,
            listener_event(value.listener_event_type()),
        )
        .set(Column::Retries, i64::from(value.retries))
        .set(Column::HasFailedWithRetriesLeft, 0)
        .set(Column::DefinitionKey, value.process_definition_key)
        .set(Column::ProcessInstanceKey, value.process_instance_key)
        .set(Column::RootProcessInstanceKey, root)
        .set(Column::ElementInstanceKey, value.element_instance_key)
        .set(Column::CreationTime, time)
        .set(Column::LastUpdateTime, time)
        .set(Column::Priority, i64::from(value.priority))
        .set_text(Column::Type, &value.job_type)
        .set_text(Column::Worker, "")
        .set_text(Column::CustomHeaders, &value.custom_headers)
        .set_text(Column::DefinitionId, &value.bpmn_process_id)
        .set_text(Column::ElementId, &value.element_id)
        .set_text(Column::TenantId, fold.exported.record.tenant.id());
    wait(fold, value)
}

/// An element instance waits for the job.
fn wait(fold: &mut Fold, value: &values::Job) -> Result<()> {
    let key = fold.key();
    let wait = Wait {
        key,
        element_instance: value.element_instance_key,
        process_instance: value.process_instance_key,
        element_id: Some(&value.element_id),
        event_id: None,
    };
    let names = (
        enums::JOB_KIND[job_kind(value.kind()) as usize],
        enums::JOB_LISTENER_EVENT_TYPE[listener_event(value.listener_event_type()) as usize],
    );
    waits::set(fold, wait, Kind::JOB, |details| {
        details
            .key("jobKey", key)
            .text("jobType", &value.job_type)
            .text("jobKind", names.0)
            .text("listenerEventType", names.1)
            .number("retries", i64::from(value.retries));
    })
}

/// Notes who works on jobs.
pub(super) fn activated(fold: &mut Fold, value: &values::JobBatch) -> Result<()> {
    for activated in &value.jobs {
        let deadline = activated.job.as_ref().map(|job| job.deadline);
        if let Some(mut row) = fold.rows.get(Entity::Job, activated.key)? {
            row.set_text(Column::Worker, &value.worker);
            if let Some(deadline) = deadline {
                row.set(Column::Deadline, deadline);
            }
        }
    }
    Ok(())
}

fn completed(fold: &mut Fold, value: &values::Job) -> Result<()> {
    let key = fold.key();
    if value.kind() == values::JobKind::TaskListener
        && let Some(mut row) = fold.rows.get(Entity::Job, key)?
    {
        let denial = value.result.as_deref().filter(|result| result.denied);
        row.set(Column::IsDenied, i64::from(denial.is_some()));
        let reason = denial.map_or("", |denial| &denial.denied_reason);
        set_or_clear(&mut row, Column::DeniedReason, reason);
    }
    ended(fold, COMPLETED)
}

/// The state after an event that does not repair a failure.
fn unless_failed(row: &Row<'_>, state: i64) -> i64 {
    match row.number(Column::State) {
        Some(failed @ (FAILED | ERROR_THROWN)) => failed,
        _ => state,
    }
}

/// Restores the state of a job without retries, which earlier releases replaced at any update.
pub(super) fn restore_failed(rows: &mut Rows, key: i64) -> Result<()> {
    if let Some(mut row) = rows.get(Entity::Job, key)?
        && matches!(row.number(Column::State), Some(MIGRATED | PRIORITY_UPDATED))
        && row.number(Column::Retries) <= Some(0)
    {
        row.set(Column::State, FAILED);
    }
    Ok(())
}

fn ended(fold: &mut Fold, state: i64) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    if let Some(mut row) = fold.rows.get(Entity::Job, key)? {
        row.set(Column::State, state)
            .set(Column::HasFailedWithRetriesLeft, 0)
            .set(Column::EndTime, time)
            .set(Column::LastUpdateTime, time);
    }
    waits::end(fold, key)
}

fn failed(fold: &mut Fold, value: &values::Job) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    if let Some(mut row) = fold.rows.get(Entity::Job, key)? {
        row.set(Column::State, FAILED)
            .set(Column::Retries, i64::from(value.retries))
            .set(
                Column::HasFailedWithRetriesLeft,
                i64::from(value.retries > 0),
            )
            .set(Column::LastUpdateTime, time)
            .clear(Column::ErrorCode)
            .clear(Column::Deadline);
        set_or_clear(&mut row, Column::ErrorMessage, &value.error_message);
    }
    attempt_ended(fold, FAILED)?;
    wait(fold, value)
}

/// If nothing catches the error, an incident follows, and the job goes on:
/// [`waits_for_operator`].
fn error_thrown(fold: &mut Fold, value: &values::Job) -> Result<()> {
    let key = fold.key();
    if let Some(mut row) = fold.rows.get(Entity::Job, key)? {
        set_or_clear(&mut row, Column::ErrorCode, &value.error_code);
        set_or_clear(&mut row, Column::ErrorMessage, &value.error_message);
    }
    attempt_ended(fold, ERROR_THROWN)?;
    ended(fold, ERROR_THROWN)
}

/// Notes that a job has an incident: it still exists, even if an error was thrown for it, and no
/// worker has it, even if it was handed out before its secrets were missed.
pub(super) fn waits_for_operator(fold: &mut Fold, key: i64) -> Result<()> {
    let Some(mut row) = fold.rows.get(Entity::Job, key)? else {
        return Ok(());
    };
    skep_protocol::marks::hit_if("incident-of-activated-job", || {
        row.number(Column::Deadline).is_some() && row.number(Column::State) != Some(ERROR_THROWN)
    });
    row.clear(Column::Deadline);
    if row.number(Column::State) != Some(ERROR_THROWN) {
        return Ok(());
    }
    row.clear(Column::EndTime);
    let number = |column| row.number(column).unwrap_or_default();
    let text = |column| row.text(column).unwrap_or_default();
    let name = |names: &[&'static str], column| names[number(column) as usize];
    let (job_type, element_id) = (text(Column::Type), text(Column::ElementId));
    let wait = Wait {
        key,
        element_instance: number(Column::ElementInstanceKey),
        process_instance: number(Column::ProcessInstanceKey),
        element_id: Some(&element_id),
        event_id: None,
    };
    let kind = name(enums::JOB_KIND, Column::Kind);
    let event = name(enums::JOB_LISTENER_EVENT_TYPE, Column::ListenerEventType);
    let retries = number(Column::Retries);
    waits::set(fold, wait, Kind::JOB, |details| {
        details
            .key("jobKey", key)
            .text("jobType", &job_type)
            .text("jobKind", kind)
            .text("listenerEventType", event)
            .number("retries", retries);
    })
}

/// No worker has the job any more, though it has not failed.
fn given_back(fold: &mut Fold, state: Option<i64>) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    if let Some(state) = state {
        attempt_ended(fold, state)?;
    }
    if let Some(mut row) = fold.rows.get(Entity::Job, key)? {
        row.set(Column::LastUpdateTime, time)
            .clear(Column::Deadline);
        match state {
            Some(state) => row.set(Column::State, state),
            None => row.set_text(Column::Worker, ""),
        };
    }
    Ok(())
}

fn retries_updated(fold: &mut Fold, value: &values::Job) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    if let Some(mut row) = fold.rows.get(Entity::Job, key)? {
        row.set(Column::State, RETRIES_UPDATED)
            .set(Column::Retries, i64::from(value.retries))
            .set(Column::LastUpdateTime, time);
    }
    wait(fold, value)
}

fn timeout_updated(fold: &mut Fold, value: &values::Job) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    if let Some(mut row) = fold.rows.get(Entity::Job, key)? {
        row.set(Column::State, unless_failed(&row, TIMEOUT_UPDATED))
            .set(Column::Deadline, value.deadline)
            .set(Column::LastUpdateTime, time);
    }
    Ok(())
}

fn priority_updated(fold: &mut Fold, value: &values::Job) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    if let Some(mut row) = fold.rows.get(Entity::Job, key)? {
        row.set(Column::State, unless_failed(&row, PRIORITY_UPDATED))
            .set(Column::Priority, i64::from(value.priority))
            .set(Column::LastUpdateTime, time);
    }
    Ok(())
}

fn migrated(fold: &mut Fold, value: &values::Job) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    if let Some(mut row) = fold.rows.get(Entity::Job, key)? {
        row.set(Column::State, unless_failed(&row, MIGRATED))
            .set(Column::DefinitionKey, value.process_definition_key)
            .set(Column::LastUpdateTime, time)
            .set_text(Column::DefinitionId, &value.bpmn_process_id)
            .set_text(Column::ElementId, &value.element_id);
    }
    wait(fold, value)
}

/// Keeps what is known of an attempt that did not complete the job. The job's row has the worker.
fn attempt_ended(fold: &mut Fold, state: i64) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    let Some(attempt) = fold.row_key() else {
        return Ok(());
    };
    let Some(job) = fold.rows.get(Entity::Job, key)? else {
        return Ok(());
    };
    let number = |column| job.number(column).unwrap_or_default();
    let text = |column| job.text(column).unwrap_or_default();
    let (instance, retries) = (number(Column::ProcessInstanceKey), number(Column::Retries));
    let worker = text(Column::Worker);
    // A timeout has no error, even if the attempt before it had one.
    let (code, message) = match state == TIMED_OUT {
        true => Default::default(),
        false => (text(Column::ErrorCode), text(Column::ErrorMessage)),
    };
    let mut row = fold.rows.insert(Entity::JobAttempt, attempt);
    row.set(Attempt::JobKey, key)
        .set(Attempt::ProcessInstanceKey, instance)
        .set(Attempt::State, state)
        .set(Attempt::Retries, retries)
        .set(Attempt::EndTime, time)
        .set_text(Attempt::Worker, &worker);
    set_or_clear(&mut row, Attempt::ErrorCode, &code);
    set_or_clear(&mut row, Attempt::ErrorMessage, &message);
    Ok(())
}
