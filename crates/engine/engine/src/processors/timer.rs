//! TIMER: triggers a due timer.

use skep_protocol::{Command, Key, RecordValue, Rejection, TimerIntent, values};

use crate::behaviours::{deliveries, events, incidents, timer_starts, timers as behaviour};
use crate::processing::{Processing, Result};
use crate::tables::timers;

/// Evaluates a TIMER command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::Timer(value) = &command.value else {
        unreachable!("a TIMER command carries a timer");
    };
    let owner = timers::owner(value);
    let Some(timer) = timers::get(p.txn, owner, command.key)? else {
        let reason = format!(
            "Expected to trigger timer with key '{}', but no such timer was found",
            command.key
        );
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    };
    // The command may have waited in a queue, or for the resumption of its instance.
    if timer.due_date != value.due_date && timer.due_date > p.now() {
        let reason = format!(
            "Expected to trigger timer with key '{}', but it was rescheduled",
            command.key
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    if deliveries::precede(p, Key(timer.element_instance_key), &timer.target_element_id)? {
        // Their steps may cancel it, or subscribe to further messages.
        timers::make_due_again(p.txn, owner, command.key)?;
        let reason = format!(
            "Expected to trigger timer with key '{}', but older messages come first",
            command.key
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    trigger(p, command, timer)
}

/// Triggers the timer that has the key of the command.
pub(super) fn trigger(p: &mut Processing, command: &Command, timer: values::Timer) -> Result<()> {
    let owner = timers::owner(&timer);
    timers::delete(p.txn, command.key, &timer);
    if !Key(timer.element_instance_key).is_some() {
        return timer_starts::trigger(p, command.key, &timer);
    }
    if !events::is_awaited(p, owner, &timer.target_element_id)? {
        // The timer remains until its element ends and cancels it, but it is never due again.
        timers::create(p.txn, command.key, &timer);
        timers::forget_due_date(p.txn, command.key, &timer);
        let reason = format!(
            "Expected to trigger timer with key '{}', but its element instance does not wait for it any more",
            command.key
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    p.event(command.key, TimerIntent::Triggered, timer.clone());
    events::trigger(p, owner, &timer.target_element_id, "")?;
    if let Some(instance) = p.instance(owner)? {
        let next = behaviour::create_next(p, &instance, &timer);
        incidents::raise_if_stopped(p, &instance, next)?;
    }
    Ok(())
}
