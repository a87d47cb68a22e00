//! PROCESS_INSTANCE_BATCH: starts the next repetitions of a multi-instance activity, activates the
//! next of very many start elements, or terminates the next children of a scope, which ends with them
//! or goes on. Without a process instance, it deletes compensation subscriptions of an ended scope.

use skep_protocol::{Command, Intent, Key, ProcessInstanceBatchIntent, RecordValue, Rejection};

use crate::behaviours::{ad_hoc, compensation, instances, lifecycle, repetitions};
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};

/// Evaluates a PROCESS_INSTANCE_BATCH command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let (RecordValue::ProcessInstanceBatch(value), Intent::ProcessInstanceBatch(intent)) =
        (&command.value, command.intent)
    else {
        unreachable!("a PROCESS_INSTANCE_BATCH command carries a batch");
    };
    let key = Key(value.batch_element_instance_key);
    match intent {
        ProcessInstanceBatchIntent::Activate => activate(p, command, key, value.index),
        ProcessInstanceBatchIntent::Terminate if value.process_instance_key == Key::NONE.0 => {
            compensation::delete_after(p, key, Key(value.index))
        }
        ProcessInstanceBatchIntent::Terminate => terminate(p, command, key, Key(value.index)),
        ProcessInstanceBatchIntent::Terminated | ProcessInstanceBatchIntent::Activated => {
            unreachable!("an event is not processed")
        }
    }
}

/// Writes the event of a batch whose last portion has been processed.
fn ended(p: &mut Processing, command: &Command, intent: ProcessInstanceBatchIntent) {
    p.event(command.key, intent, command.value.clone());
}

fn activate(p: &mut Processing, command: &Command, scope: Key, index: i64) -> Result<()> {
    let found = p.instance(scope)?;
    let is_open = |found: &ElementInstance| found.admits(found.element);
    match found.filter(is_open) {
        Some(body) if body.is_body() => {
            if repetitions::begin_next(p, &body)? {
                ended(p, command, ProcessInstanceBatchIntent::Activated);
            }
            Ok(())
        }
        Some(root) if root.is_process() => instances::begin_rest(p, &root, index as usize),
        _ => {
            let reason = format!(
                "Expected multi-instance body or process instance with key '{scope}' to be active and not interrupted, \
                 but it is not"
            );
            p.reject(command, Rejection::invalid_state(reason));
            Ok(())
        }
    }
}

/// Terminates the next children of a scope, if it is still being emptied; otherwise rejects the
/// command.
fn terminate(p: &mut Processing, command: &Command, scope: Key, after: Key) -> Result<()> {
    if let Some(found) = p.instance(scope)? {
        if lifecycle::is_being_emptied(p, &found)? {
            if lifecycle::terminate_next_children(p, &found, after)? {
                ended(p, command, ProcessInstanceBatchIntent::Terminated);
            }
            return Ok(());
        }
        if ad_hoc::model(&found).is_some() {
            return ad_hoc::cancel_next(p, &found, after, command.key);
        }
    }
    let reason =
        format!("Expected scope with key '{scope}' to be terminated or emptied, but it is not");
    p.reject(command, Rejection::invalid_state(reason));
    Ok(())
}
