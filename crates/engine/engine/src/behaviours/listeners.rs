//! Execution listeners: jobs before and after the work of an element, one after the other.
//!
//! **Invariants**
//! - While a listener's job is open, its element stays ACTIVATING or COMPLETING and does nothing
//!   else.
//! - The variable mappings before the listeners are executed once, however many listeners there
//!   are. If the job of a listener cannot be created, the step starts again with the first listener
//!   after the incident is resolved.
//! - The listeners of a multi-instance activity belong to each of its repetitions, except for those
//!   before all of them, which belong to the body.
//! - The listeners of a cancellation run when nothing is left in the process instance.

use skep_bpmn::model::ListenerEvent;
use skep_protocol::{Command, ProcessInstanceIntent};

use crate::behaviours::incidents::{self, Step};
use crate::behaviours::{events, jobs, mappings, variables};
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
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
    match jobs::prepare_listener(p, instance, listener) {
        Ok(job) => jobs::create(p, instance, job)?,
        Err(stop) => {
            p.instances
                .change(instance.key, |instance| instance.listeners_done = 0);
            return Err(stop);
        }
    }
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
/// become the element's local ones; after it, they go to the same scope as the element's output.
pub(crate) fn complete(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    if let Some(document) = events::take(p, instance, instance.element)? {
        match instance.state {
            ElementState::Activating | ElementState::Terminating => {
                variables::merge_local(p, instance.key, document)?;
            }
            _ => variables::propagate(p, mappings::output_scope(instance), document)?,
        }
    }
    p.instances
        .change(instance.key, |instance| instance.listeners_done += 1);
    Ok(())
}
