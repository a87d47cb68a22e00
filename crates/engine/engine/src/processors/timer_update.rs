//! TIMER_UPDATE: fires or reschedules a timer for an operator.
//!
//! A rescheduled timer keeps its key. It is recorded as cancelled and created, so that consumers of
//! Zeebe's TIMER records follow it.

use skep_protocol::{Command, Key, RecordValue, Rejection, TimerIntent, TimerUpdateIntent, values};

use crate::behaviours::{banned, deliveries, events, suspension};
use crate::limits::DUE_DATE_MAX;
use crate::processing::{Processing, Result};
use crate::processors::timer;
use crate::tables::timers;

/// Evaluates a TIMER_UPDATE command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::TimerUpdate(update) = &command.value else {
        unreachable!("a TIMER_UPDATE command carries an update");
    };
    let key = command.key;
    let Some(before) = timers::get(p.txn, Key(update.owner_key), key)? else {
        let reason = format!(
            "Expected to update timer with key '{key}', but no such timer was found. It may have fired or been canceled"
        );
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    };
    let due_date = update.due_date_of(&before);
    if let Some(rejection) = refusal(p, key, &before, due_date)? {
        p.reject(command, rejection);
        return Ok(());
    }
    let (element, id) = (Key(before.element_instance_key), &before.target_element_id);
    if due_date.is_none()
        && deliveries::precede(p, element, id)?
        && !events::is_awaited(p, element, id)?
    {
        let reason = format!(
            "Expected to fire timer with key '{key}', but a message that is delivered again has ended its wait"
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    let updated = values::TimerUpdate {
        timer: Some(before.clone()),
        ..update.clone()
    };
    p.event(key, TimerUpdateIntent::Updated, updated.clone());
    p.respond(key, TimerUpdateIntent::Updated, updated);
    let Some(due_date) = due_date else {
        return timer::trigger(p, command, before);
    };
    let after = values::Timer {
        due_date,
        planned_date: before.planned_date.or(Some(before.due_date)),
        ..before.clone()
    };
    timers::delete(p.txn, key, &before);
    timers::create(p.txn, key, &after);
    p.event(key, TimerIntent::Canceled, before);
    p.event(key, TimerIntent::Created, after);
    Ok(())
}

fn refusal(
    p: &mut Processing,
    key: Key,
    timer: &values::Timer,
    due_date: Option<i64>,
) -> Result<Option<Rejection>> {
    if due_date.is_some_and(|date| !(0..=DUE_DATE_MAX).contains(&date)) {
        return Ok(Some(Rejection::invalid_argument(format!(
            "Expected to reschedule timer with key '{key}', but its due date must be in the years 1970 to 9998"
        ))));
    }
    let instance = Key(timer.process_instance_key);
    let reason = if !instance.is_some() {
        return Ok(None);
    } else if p.banned.contains(p.txn, instance)? {
        banned::reason(instance.0)
    } else if due_date.is_none() && suspension::is_suspended(p, instance)? {
        format!(
            "Expected to fire timer with key '{key}', but process instance '{instance}' is suspended. Resume it first"
        )
    } else if !events::is_awaited(p, timers::owner(timer), &timer.target_element_id)? {
        format!(
            "Expected to update timer with key '{key}', but its element does not wait for it at present. \
             Check process instance '{instance}' for an incident or a pending listener"
        )
    } else {
        return Ok(None);
    };
    Ok(Some(Rejection::invalid_state(reason)))
}
