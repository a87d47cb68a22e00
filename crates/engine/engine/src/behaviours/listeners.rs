//! Execution listeners: jobs before and after the work of an element, one after the other.
//!
//! **Invariants**
//! - While a listener's job is open, its element stays ACTIVATING or COMPLETING and does nothing
//!   else.
//! - The variable mappings before the listeners are executed once, however many listeners there
//!   are. After an incident of the element, the whole step starts again.
//! - The listeners of a multi-instance activity belong to each of its repetitions, except for those
//!   before all of them, which belong to the body.
//! - The listeners of a cancellation run when nothing is left in the process instance.

use skep_bpmn::model::ListenerEvent;
use skep_protocol::{Command, ProcessInstanceIntent};

use crate::behaviours::incidents::{self, Step};
use crate::behaviours::{events, jobs, variables};
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::processing::{Processing, Result};
use crate::tables;
use crate::tables::element_instances::ElementState;

/// Whether no listener of the current step is done yet.
pub(crate) fn at_beginning(instance: &ElementInstance) -> bool {
    instance.listeners_done == 0
}

/// Starts the next listener of a step. Returns false if there is none left.
pub(crate) fn begin_next(
    p: &mut Processing,
    instance: &ElementInstance,
    event: ListenerEvent,
) -> Step<bool> {
    if instance.is_body() != (event == ListenerEvent::BeforeAll) {
        return Ok(false);
    }
    let done = instance.listeners_done as usize;
    let Some(listener) = instance.element().listeners_at(event).nth(done) else {
        return Ok(false);
    };
    let job = jobs::prepare_listener(p, instance, listener)?;
    jobs::create(p, instance, job)?;
    Ok(true)
}

/// Whether a process instance that is about to be terminated waits for a listener. Right after its
/// last child has ended, the listeners begin with a command of their own.
pub(crate) fn hold_cancellation(
    p: &mut Processing,
    instance: &ElementInstance,
    had_children: bool,
) -> Result<bool> {
    let mut listeners = instance.element().listeners_at(ListenerEvent::Cancel);
    if listeners.next().is_none() {
        return Ok(false);
    }
    if had_children {
        p.follow_up(Command::new(
            instance.key,
            ProcessInstanceIntent::ContinueTerminatingElement,
            instance.value(),
        ));
        return Ok(true);
    }
    let step = begin_next(p, instance, ListenerEvent::Cancel);
    // An incident holds it as well.
    let begun = incidents::raise_if_stopped(p, instance, step)?;
    Ok(begun.unwrap_or(true))
}

/// Schedules the continuation of an element after a listener's job, with the job's variables.
pub(crate) fn job_completed(
    p: &mut Processing,
    instance: &ElementInstance,
    variables: &str,
) -> Result<()> {
    events::queue(p, instance, instance.element, variables)?;
    p.follow_up(Command::new(
        instance.key,
        ProcessInstanceIntent::CompleteExecutionListener,
        instance.value(),
    ));
    Ok(())
}

/// Completes a listener. Before the work of its element and at its cancellation, the job's variables
/// become the element's local ones; after it, local ones of its flow scope.
pub(crate) fn complete(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    if let Some(document) = events::take(p, instance, instance.element)? {
        let is_after = instance.state == ElementState::Completing && !instance.is_process();
        let scope = if is_after {
            instance.flow_scope_key
        } else {
            instance.key
        };
        if is_after && instance.is_repetition() {
            fill_unset(p, instance, &document)?;
        }
        variables::merge_local(p, scope, document)?;
    }
    p.instances
        .change(instance.key, |instance| instance.listeners_done += 1);
    Ok(())
}

/// The output element of a repetition is null until it is set, and would hide a listener's result.
fn fill_unset(p: &mut Processing, repetition: &ElementInstance, result: &Document) -> Result<()> {
    let mut entries = Vec::new();
    for (name, value) in &result.entries {
        if tables::variables::get(p.txn, repetition.key, name)?.is_some_and(|it| it.value == "null")
        {
            entries.push((name.clone(), value.clone()));
        }
    }
    variables::merge_local(p, repetition.key, Document { entries })
}
