//! Event sub-processes: an event starts them in the surrounding scope. They run beside the scope's
//! other elements, or interrupt them.
//!
//! **Invariants**
//! - At most one event sub-process interrupts a scope. After that, no other element of the scope is
//!   activated or completed. The event sub-process starts when all element instances in the scope
//!   are terminated; until then its trigger is queued in the scope.
//! - An interrupted scope keeps its own subscriptions as an activity: those of its boundary events.

use skep_bpmn::model::{ElementIndex, ElementKind};
use skep_protocol::Key;

use crate::behaviours::{events, incidents, joins, lifecycle, subscriptions};
use crate::elements;
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};

/// Handles a triggered start event of an event sub-process, whose trigger is queued in the scope.
pub(crate) fn triggered(
    p: &mut Processing,
    scope: &ElementInstance,
    event: ElementIndex,
    interrupting: bool,
) -> Result<()> {
    if !interrupting {
        return enter(p, scope.key, event);
    }
    if scope.tokens > 0 {
        joins::forget(p, scope.key)?;
    }
    p.instances.change(scope.key, |scope| {
        scope.interrupted_by = Some(event);
        scope.tokens = 0;
    });
    subscriptions::close_event_sub_processes(p, scope)?;
    if scope.children > 0 {
        return lifecycle::schedule_termination_of_children(
            p,
            scope,
            lifecycle::BEFORE_ALL_CHILDREN,
        );
    }
    enter(p, scope.key, event)
}

/// The event that interrupts a scope, if it is waiting for the scope to be empty.
pub(crate) fn pending(p: &mut Processing, scope: &ElementInstance) -> Result<Option<ElementIndex>> {
    let Some(event) = scope.interrupted_by else {
        return Ok(None);
    };
    let is_start = matches!(
        scope.process.element(event).kind,
        ElementKind::StartEvent(_)
    );
    Ok((is_start && events::is_queued(p, scope, event)?).then_some(event))
}

/// Continues after the termination of an element in an interrupted scope.
pub(crate) fn go_on(p: &mut Processing, scope: Key, event: ElementIndex) -> Result<()> {
    let now = p.existing_instance(scope)?;
    if now.children > 0 {
        return Ok(());
    }
    enter(p, scope, event)
}

/// Activates an event sub-process with the variables of its trigger.
fn enter(p: &mut Processing, scope: Key, event: ElementIndex) -> Result<()> {
    let scope = p.existing_instance(scope)?;
    let element = scope
        .process
        .element(event)
        .flow_scope
        .expect("a start event is in a scope");
    let key = p.next_key()?;
    let instance = lifecycle::enter(p, key, &scope, element, 0);
    events::hand_over(p, &scope, &instance, event)?;
    let instance = p.existing_instance(key)?;
    let step = elements::activate(p, &instance);
    incidents::raise_if_stopped(p, &instance, step)?;
    Ok(())
}
