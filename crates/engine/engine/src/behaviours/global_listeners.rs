//! Listeners of all user tasks. They are the same on all partitions, and few, so they are kept in
//! memory: a task of a cluster without them costs no read.
//!
//! Those with a higher priority run first, and of two with the same, the one whose id comes first.

use std::sync::Arc;

use skep_bpmn::model::TaskEvent;
use skep_protocol::values::GlobalListener;

use crate::processing::{Processing, Result};
use crate::tables::global_listeners;
use crate::tables::task_transitions::GlobalJob;

/// The event type of a listener that runs for every event.
pub(crate) const ALL: &str = "all";

/// The jobs of those that run for an event: before the listeners of the model, and after them.
pub(crate) fn of_event(
    p: &mut Processing,
    event: TaskEvent,
) -> Result<(Vec<GlobalJob>, Vec<GlobalJob>)> {
    let (mut before, mut after) = (Vec::new(), Vec::new());
    for listener in known(p)?.iter() {
        let mut events = listener.event_types.iter();
        if events.any(|name| name == ALL || name == event.name()) {
            let job = GlobalJob {
                job_type: listener.job_type.clone(),
                retries: listener.retries,
            };
            match listener.after_non_global {
                true => after.push(job),
                false => before.push(job),
            }
        }
    }
    Ok((before, after))
}

/// All listeners in their order.
pub(crate) fn known(p: &mut Processing) -> Result<Arc<[GlobalListener]>> {
    if let Some(known) = &p.remembered.global_listeners {
        return Ok(Arc::clone(known));
    }
    let mut found = global_listeners::all(p.txn)?;
    found.sort_by(|one, other| {
        let by_priority = other.priority.cmp(&one.priority);
        by_priority.then_with(|| one.id.cmp(&other.id))
    });
    let found: Arc<[GlobalListener]> = found.into();
    p.remembered.global_listeners = Some(Arc::clone(&found));
    Ok(found)
}

/// Stores a new or changed listener.
pub(crate) fn set(p: &mut Processing, listener: &GlobalListener) {
    global_listeners::set(p.txn, listener);
    p.remembered.global_listeners = None;
}

/// Deletes a listener.
pub(crate) fn delete(p: &mut Processing, id: &str) {
    global_listeners::delete(p.txn, id);
    p.remembered.global_listeners = None;
}
