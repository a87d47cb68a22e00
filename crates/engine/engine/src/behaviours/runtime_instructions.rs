//! Runtime instructions: a client wants its process instance to be terminated after an element.

use skep_protocol::{RuntimeInstructionIntent, values};

use crate::behaviours::lifecycle;
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;

/// Whether the process instance is to be terminated after an element instance, which has ended. The
/// repetitions of a multi-instance activity end together.
pub(crate) fn is_last(ended: &ElementInstance) -> bool {
    let Some(given) = &ended.given else {
        return false;
    };
    let id = &ended.element().id;
    !ended.is_repetition() && given.terminate_after.iter().any(|last| **last == **id)
}

/// Schedules the termination of the process instance to which an element instance belonged.
pub(crate) fn interrupt(p: &mut Processing, ended: &ElementInstance) -> Result<()> {
    let process_instance = p.instance(ended.process_instance_key)?;
    let is_active = |instance: &ElementInstance| instance.state != ElementState::Terminating;
    let Some(process_instance) = process_instance.filter(is_active) else {
        return Ok(());
    };
    let value = values::RuntimeInstruction {
        process_instance_key: process_instance.key.0,
        element_id: ended.element().id.to_string(),
    };
    let key = p.next_key()?;
    p.event(key, RuntimeInstructionIntent::Interrupted, value);
    lifecycle::schedule_termination(p, &process_instance);
    Ok(())
}
