//! PROCESS_INSTANCE SUSPEND and RESUME, and the portions in which that happens: see
//! [`crate::behaviours::suspension`].

use skep_protocol::values::{self, BufferedCommand};
use skep_protocol::{Command, Intent, Key, ProcessInstanceIntent, RecordValue, Rejection};

use crate::behaviours::suspension;
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::suspensions::{self, Phase};

/// Evaluates a PROCESS_INSTANCE command that suspends or resumes an instance.
pub(crate) fn process(
    p: &mut Processing,
    command: &Command,
    value: &values::ProcessInstance,
) -> Result<()> {
    match command.intent {
        // Only the engine's own command says what the instance is like.
        Intent::ProcessInstance(ProcessInstanceIntent::Suspend)
            if !value.bpmn_process_id.is_empty() =>
        {
            suspension::withdraw_next(p, command.key)
        }
        Intent::ProcessInstance(ProcessInstanceIntent::Suspend) => suspend(p, command),
        Intent::ProcessInstance(ProcessInstanceIntent::Resume) => resume(p, command),
        Intent::ProcessInstance(ProcessInstanceIntent::ResumeJobs) => {
            suspension::give_next_back(p, command.key)
        }
        Intent::ProcessInstance(ProcessInstanceIntent::CompleteResuming) => complete(p, command),
        intent => unreachable!("{} neither suspends nor resumes", intent.name()),
    }
}

/// Evaluates a BUFFERED_COMMAND command.
pub(crate) fn drain(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::BufferedCommand(BufferedCommand {
        process_instance_key,
        ..
    }) = &command.value
    else {
        unreachable!("a BUFFERED_COMMAND command carries a buffered command");
    };
    suspension::drain_next(p, Key(*process_instance_key))
}

/// The process instance that a client means, if it is there; otherwise rejects the command.
fn existing(
    p: &mut Processing,
    command: &Command,
    action: &str,
) -> Result<Option<ElementInstance>> {
    let found = p.instance(command.key)?;
    let found = found.filter(ElementInstance::is_process);
    let is_ending = found
        .as_ref()
        .is_some_and(|it| it.state == ElementState::Terminating);
    if is_ending && command.intent == ProcessInstanceIntent::Suspend.into() {
        let reason = format!(
            "Expected to suspend a process instance with key '{}', but it is being canceled",
            command.key
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(None);
    }
    let found = found.filter(|_| !is_ending);
    if found.is_none() {
        let reason = format!(
            "Expected to {action} a process instance with key '{}', but no such process was found",
            command.key
        );
        p.reject(command, Rejection::not_found(reason));
    }
    Ok(found)
}

fn suspend(p: &mut Processing, command: &Command) -> Result<()> {
    let Some(instance) = existing(p, command, "suspend")? else {
        return Ok(());
    };
    if let Some(suspension) = suspensions::get(p.txn, command.key)? {
        let state = match suspension.phase() {
            Phase::Suspended => "it is suspended already",
            Phase::Resuming | Phase::Ending => "it is still being resumed",
        };
        let reason = format!(
            "Expected to suspend a process instance with key '{}', but {state}",
            command.key
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    suspension::suspend(p, &instance)?;
    let intent = ProcessInstanceIntent::Suspended;
    p.event(command.key, intent, instance.value());
    p.respond(command.key, intent, instance.value());
    Ok(())
}

fn resume(p: &mut Processing, command: &Command) -> Result<()> {
    let Some(instance) = existing(p, command, "resume")? else {
        return Ok(());
    };
    if !suspension::is_suspended(p, command.key)? {
        let reason = format!(
            "Expected to resume a process instance with key '{}', but it is not suspended",
            command.key
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    let intent = ProcessInstanceIntent::Resuming;
    p.event(command.key, intent, instance.value());
    p.respond(command.key, intent, instance.value());
    suspension::resume(p, &instance)
}

/// The last portion has had its turn. An instance that is being cancelled, and still waits for
/// listeners, is not suspended any more, either.
fn complete(p: &mut Processing, command: &Command) -> Result<()> {
    if suspension::complete(p, command.key)?
        && let Some(instance) = p.instance(command.key)?
    {
        p.event(
            command.key,
            ProcessInstanceIntent::Resumed,
            instance.value(),
        );
    }
    Ok(())
}
