//! Banned process instances: after an unexpected failure they are not processed any more, and their
//! state is left as it is.
//!
//! - A client's command about a banned instance is refused with that reason.
//! - The partition's own commands about it do nothing, and its timers are removed from the queue.
//! - A message sent to it is returned, so that another instance of the process may get it.
//! - Its jobs are no longer activated.
//! - A client's cancellation lifts the ban. If its evaluation fails, the ban stays.

use skep_protocol::{
    Command, ErrorIntent, Intent, Key, MessageSubscriptionIntent, PartitionId, Position,
    ProcessInstanceIntent, ProcessMessageSubscriptionIntent, RecordValue, Rejection, values,
};

use crate::behaviours::{batch_operations, channel, messages, suspension};
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::{banned, element_instances, jobs, processes, timers};

/// The process instance that a command names. A client's command about a job, an incident or a
/// variable names none; its processor finds the instance and calls [`refuses`].
pub(crate) fn process_instance_of(command: &Command) -> Option<Key> {
    let key = match &command.value {
        RecordValue::ProcessInstance(_)
            if matches!(
                command.intent,
                Intent::ProcessInstance(
                    ProcessInstanceIntent::Cancel
                        | ProcessInstanceIntent::Suspend
                        | ProcessInstanceIntent::Resume
                )
            ) =>
        {
            command.key.0
        }
        RecordValue::ProcessInstance(value) => value.process_instance_key,
        RecordValue::ProcessInstanceBatch(value) => value.process_instance_key,
        RecordValue::BatchOperationExecution(value) => value.process_instance_key,
        RecordValue::Timer(value) => value.process_instance_key,
        RecordValue::Job(value) => value.process_instance_key,
        RecordValue::UserTask(value) => value.process_instance_key,
        RecordValue::ProcessMessageSubscription(value) => value.process_instance_key,
        RecordValue::ConditionalSubscription(value) => value.process_instance_key,
        _ => return None,
    };
    (key > 0).then_some(Key(key))
}

/// Whether a command belongs to a banned instance.
pub(crate) fn is_of_banned(p: &mut Processing, command: &Command) -> Result<bool> {
    match process_instance_of(command) {
        Some(instance) => p.banned.contains(p.txn, instance),
        None => Ok(false),
    }
}

/// Whether an instance exists and can be banned. The key of an instance whose creation failed will
/// be assigned again.
pub(crate) fn can_be_banned(p: &mut Processing, process_instance: Key) -> Result<bool> {
    Ok(!p.banned.contains(p.txn, process_instance)?
        && element_instances::get(p.txn, process_instance)?.is_some())
}

/// Bans an instance, and records the reason.
pub(crate) fn ban(
    p: &mut Processing,
    process_instance: Key,
    position: Position,
    reason: &str,
) -> Result<()> {
    banned::ban(p.txn, process_instance);
    p.banned.add(process_instance);
    if let Some(instance) = element_instances::get(p.txn, process_instance)?
        && let Some(tenant) = processes::tenant(p.txn, Key(instance.process_definition_key))?
    {
        p.tenant = tenant;
    }
    record_start(p, process_instance)?;
    p.outcome.banned = Some(Box::new((process_instance, reason.to_owned())));
    write_error(p, process_instance, position, reason)
}

/// Writes ELEMENT_ACTIVATING if the instance has had no step yet, so that searches find it.
fn record_start(p: &mut Processing, key: Key) -> Result<()> {
    let stored = element_instances::get(p.txn, key)?;
    if let Some(mut stored) = stored.filter(|it| it.state() == ElementState::Created) {
        let definition = Key(stored.process_definition_key);
        stored.set_state(ElementState::Activating);
        element_instances::update(p.txn, key, &stored, definition);
        let value = stored.into_value(processes::get(p.txn, definition)?.as_ref());
        p.event(key, ProcessInstanceIntent::ElementActivating, value);
    }
    Ok(())
}

/// If the command cancels a root instance, lifts its ban and those of the instances it has called.
pub(crate) fn lift_for_cancellation(p: &mut Processing, command: &Command) -> Result<()> {
    if command.intent != ProcessInstanceIntent::Cancel.into() || p.banned.is_empty(p.txn)? {
        return Ok(());
    }
    for instance in banned::all(p.txn)? {
        if active_root(p, instance)? == Some(command.key) && !has_termination(p, instance)? {
            banned::lift(p.txn, instance);
            p.banned.remove(instance);
        }
    }
    Ok(())
}

/// The root of an instance's chain of calls; `None` if anything up to it is being terminated.
fn active_root(p: &Processing, mut key: Key) -> Result<Option<Key>> {
    while let Some(stored) = element_instances::get(p.txn, key)?
        && stored.state() != ElementState::Terminating
    {
        key = match (stored.flow_scope_key, stored.parent_element_instance_key) {
            (scope @ 1.., _) => Key(scope),
            (_, caller @ 1..) => Key(caller),
            _ => return Ok(Some(key)),
        };
    }
    Ok(None)
}

/// Whether an element of the instance is being terminated. The ban may have dropped the commands
/// that continue this, so a cancellation would wait for ever.
fn has_termination(p: &Processing, process_instance: Key) -> Result<bool> {
    let mut left = vec![process_instance];
    while let Some(key) = left.pop() {
        match element_instances::get(p.txn, key)? {
            Some(stored) if stored.state() == ElementState::Terminating => return Ok(true),
            Some(stored) if stored.children > 0 => {
                let count = stored.children as usize;
                left.extend(element_instances::children(p.txn, key, Key(0), count)?);
            }
            _ => {}
        }
    }
    Ok(false)
}

/// Writes ERROR CREATED for a failure, with or without a process instance.
pub(crate) fn write_error(
    p: &mut Processing,
    process_instance: Key,
    position: Position,
    reason: &str,
) -> Result<()> {
    let error = values::Error {
        exception_message: reason.to_owned(),
        stacktrace: String::new(),
        error_event_position: position.0,
        process_instance_key: process_instance.0,
    };
    let key = p.next_key()?;
    p.event(key, ErrorIntent::Created, error);
    Ok(())
}

/// Why a command about a banned instance is refused.
pub(crate) fn reason(process_instance: i64) -> String {
    format!(
        "The process instance '{process_instance}' is banned after an unexpected failure: its commands are not processed. \
         Cancelling its root process instance by key removes it, unless it was banned during a termination"
    )
}

/// Refuses a client's command if it is about a banned or suspended instance. Returns whether it
/// did.
pub(crate) fn refuses(
    p: &mut Processing,
    command: &Command,
    process_instance: i64,
) -> Result<bool> {
    let is_banned = p.banned.contains(p.txn, Key(process_instance))?;
    if is_banned {
        p.reject(command, Rejection::invalid_state(reason(process_instance)));
        return Ok(true);
    }
    suspension::refuses(p, command, Key(process_instance))
}

/// Handles a command of a banned instance.
pub(crate) fn skip(p: &mut Processing, command: &Command) -> Result<()> {
    forget_due(p, command);
    give_message_back(p, command)?;
    if let Some(instance) = process_instance_of(command) {
        batch_operations::gave_up(p, command, &reason(instance.0))?;
    }
    if p.request.is_some()
        && let Some(instance) = process_instance_of(command)
    {
        refuses(p, command, instance.0)?;
    }
    Ok(())
}

/// Removes a command's timer or job from the queue of due dates.
pub(crate) fn forget_due(p: &mut Processing, command: &Command) {
    match &command.value {
        RecordValue::Timer(timer) => timers::forget_due_date(p.txn, command.key, timer),
        RecordValue::Job(job) => jobs::forget_time(p.txn, command.key, job),
        _ => {}
    }
}

/// Returns the message to its partition, which otherwise waits for an answer and keeps the message
/// from all other instances of the process.
pub(crate) fn give_message_back(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::ProcessMessageSubscription(value) = &command.value else {
        return Ok(());
    };
    if command.intent
        != Intent::ProcessMessageSubscription(ProcessMessageSubscriptionIntent::Correlate)
    {
        return Ok(());
    }
    let reject = messages::to_message_side(command.key, value, MessageSubscriptionIntent::Reject);
    channel::send(p, PartitionId(value.subscription_partition), reject)
}
