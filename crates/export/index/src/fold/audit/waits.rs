//! Audit entries of timer updates, retry back-off policies and pauses of job types.
//!
//! They use Camunda's entity types, since some of its clients cannot read a page that contains an
//! unknown one. The description says what was done.

use skep_protocol::values::TimerUpdate;
use skep_protocol::{Record, RecordValue, RetryBackoffIntent};
use skep_query::shown_instant;

use super::{About, Fold, Result};

pub(super) fn is_of_start_event(update: &TimerUpdate) -> bool {
    update
        .timer
        .as_ref()
        .is_some_and(|timer| timer.process_instance_key <= 0)
}

pub(super) fn describe(fold: &mut Fold, record: &Record, about: &mut About<'_>) -> Result<()> {
    let description = match &record.value {
        RecordValue::TimerUpdate(update) => {
            if is_of_start_event(update) {
                about.key = update.owner_key;
                about.definition = Some(update.owner_key);
            } else {
                about.key = fold.process_instance_of(update.owner_key)?;
                about.process_instance = Some(about.key);
                about.element_instance = Some(update.owner_key);
            }
            timer_description(update)
        }
        RecordValue::RetryBackoff(policy)
            if record.intent == RetryBackoffIntent::Deleted.into() =>
        {
            format!("Retry back-off of '{}' deleted", policy.job_type)
        }
        RecordValue::RetryBackoff(policy) => format!(
            "Retry back-off of '{}' set to {} ms, multiplied by {} up to {} ms",
            policy.job_type, policy.initial_delay, policy.multiplier, policy.max_delay
        ),
        RecordValue::JobPause(pause) if pause.is_global => {
            format!("Job type '{}' in all tenants", pause.job_type)
        }
        RecordValue::JobPause(pause) => format!("Job type '{}'", pause.job_type),
        _ => return Ok(()),
    };
    about.description = description.into();
    Ok(())
}

fn timer_description(update: &TimerUpdate) -> String {
    let Some(timer) = &update.timer else {
        return "Timer update refused".to_owned();
    };
    let (id, before) = (&timer.target_element_id, shown_instant(timer.due_date));
    match update.due_date_of(timer) {
        Some(after) => format!(
            "Timer '{id}' rescheduled from {before} to {}",
            shown_instant(after)
        ),
        None => format!("Timer '{id}' fired; it was due at {before}"),
    }
}
