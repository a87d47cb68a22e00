//! Events: accepts triggers for an element instance, and starts what follows from them.
//!
//! A trigger is queued in the event scope of the element instance that catches it (TRIGGERING), and
//! removed when it is handled (TRIGGERED), possibly after other elements have ended.

use skep_bpmn::model::{Element, ElementIndex, ElementKind};
use skep_protocol::{Key, ProcessEventIntent, values};

use crate::behaviours::{event_sub_processes, lifecycle, variables};
use crate::instances::ElementInstance;
use crate::json::{Document, ObjectBuilder};
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::event_triggers;

/// The result of triggering an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trigger {
    /// The trigger is queued, and the next steps are scheduled.
    Accepted,
    /// The event is no longer awaited.
    Refused,
}

/// Triggers an event if it is still awaited: the element instance's own event, one of its boundary
/// events, the start event of an event sub-process in it, or an event after an event-based gateway.
pub(crate) fn trigger(
    p: &mut Processing,
    element_instance: Key,
    catch_element_id: &str,
    variables: &str,
) -> Result<Trigger> {
    let Some(instance) = p.instance(element_instance)? else {
        return Ok(Trigger::Refused);
    };
    let Some(event) = instance.process.element_by_id(catch_element_id) else {
        return Ok(Trigger::Refused);
    };
    if !accepts(p, &instance, event)? {
        return Ok(Trigger::Refused);
    }
    trigger_open(p, &instance, event.index, variables)?;
    Ok(Trigger::Accepted)
}

/// Whether an element instance still waits for the event with this id.
pub(crate) fn is_awaited(
    p: &mut Processing,
    element_instance: Key,
    catch_element_id: &str,
) -> Result<bool> {
    let Some(instance) = p.instance(element_instance)? else {
        return Ok(false);
    };
    match instance.process.element_by_id(catch_element_id) {
        Some(event) => accepts(p, &instance, event),
        None => Ok(false),
    }
}

/// Whether an element instance still waits for an event.
pub(crate) fn accepts(
    p: &mut Processing,
    instance: &ElementInstance,
    event: &Element,
) -> Result<bool> {
    if event.index != instance.element {
        return Ok(open(p, instance)?.contains(&event.index));
    }
    Ok(is_in_open_scope(p, instance)?
        && instance.state == ElementState::Activated
        && instance.interrupted_by.is_none()
        && !is_queued(p, instance, event.index)?)
}

fn is_in_open_scope(p: &mut Processing, instance: &ElementInstance) -> Result<bool> {
    if !instance.flow_scope_key.is_some() {
        return Ok(true);
    }
    let scope = p.existing_instance(instance.flow_scope_key)?;
    Ok(scope.admits(instance.element))
}

/// The additional events that can still be triggered on an element instance: start events of event
/// sub-processes, then boundary events.
pub(crate) fn open(p: &mut Processing, instance: &ElementInstance) -> Result<Vec<ElementIndex>> {
    let mut found = Vec::new();
    if matches!(
        instance.state,
        ElementState::Completing | ElementState::Terminating
    ) || !is_in_open_scope(p, instance)?
    {
        return Ok(found);
    }
    if instance.state == ElementState::Activated
        && instance.interrupted_by.is_none()
        && !instance.finishes_early
    {
        found.extend(instance.event_sub_process_starts());
        if !instance.has_triggers {
            found.extend(instance.events_behind_gateway());
        }
    }
    if !instance.is_interrupted_from_outside() {
        found.extend(instance.boundary_events());
    }
    Ok(found)
}

/// Triggers an event that is known to be awaited.
pub(crate) fn trigger_open(
    p: &mut Processing,
    instance: &ElementInstance,
    event: ElementIndex,
    variables: &str,
) -> Result<()> {
    queue(p, instance, event, variables)?;
    let instance = p.existing_instance(instance.key)?;
    match &instance.process.element(event).kind {
        ElementKind::BoundaryEvent(boundary) if boundary.interrupting => {
            p.instances.change(instance.key, |instance| {
                instance.interrupted_by = Some(event)
            });
            lifecycle::schedule_termination(p, &instance);
        }
        ElementKind::BoundaryEvent(_) => {
            if let Some(variables) = take(p, &instance, event)? {
                activate_boundary_event(p, instance.flow_scope_key, event, variables)?;
            }
        }
        ElementKind::StartEvent(start) => {
            event_sub_processes::triggered(p, &instance, event, start.interrupting)?;
        }
        _ => lifecycle::schedule_completion(p, &instance),
    }
    Ok(())
}

/// Moves the oldest trigger of an event to the event sub-process that it starts.
pub(crate) fn hand_over(
    p: &mut Processing,
    from: &ElementInstance,
    to: &ElementInstance,
    event: ElementIndex,
) -> Result<()> {
    let id = &from.process.element(event).id;
    let queued = event_triggers::of_scope(p.txn, from.key)?;
    let is_last = queued.len() == 1;
    let found = queued
        .into_iter()
        .find(|(_, trigger)| *trigger.target_element_id == **id);
    if let Some((key, mut value)) = found {
        event_triggers::delete(p.txn, from.key, key);
        p.instances
            .change(from.key, |from| from.has_triggers = !is_last);
        value.scope_key = to.key.0;
        event_triggers::create(p.txn, key, &value);
        p.instances.change(to.key, |to| to.has_triggers = true);
    }
    Ok(())
}

/// The event with the oldest trigger in a scope.
pub(crate) fn first_queued(
    p: &mut Processing,
    scope: &ElementInstance,
) -> Result<Option<ElementIndex>> {
    let queued = event_triggers::of_scope(p.txn, scope.key)?;
    let event = queued
        .first()
        .and_then(|(_, trigger)| scope.process.element_by_id(&trigger.target_element_id));
    Ok(event.map(|event| event.index))
}

/// Queues an element's own result like the variables of a trigger, to be taken when the element
/// completes.
pub(crate) fn bring_result(
    p: &mut Processing,
    instance: &ElementInstance,
    variable: &str,
    json: &str,
) -> Result<()> {
    let mut document = ObjectBuilder::new();
    document.entry(variable, json);
    queue(p, instance, instance.element, &document.finish())
}

/// Writes PROCESS_EVENT TRIGGERING.
pub(crate) fn queue(
    p: &mut Processing,
    scope: &ElementInstance,
    event: ElementIndex,
    variables: &str,
) -> Result<()> {
    let key = p.next_key()?;
    let value = values::ProcessEvent {
        scope_key: scope.key.0,
        target_element_id: scope.process.element(event).id.to_string(),
        variables: variables.to_owned(),
        process_definition_key: scope.process.key.0,
        process_instance_key: scope.process_instance_key.0,
    };
    event_triggers::create(p.txn, key, &value);
    p.instances
        .change(scope.key, |scope| scope.has_triggers = true);
    p.event(key, ProcessEventIntent::Triggering, value);
    Ok(())
}

/// Whether a trigger of an event is queued in a scope.
pub(crate) fn is_queued(
    p: &mut Processing,
    scope: &ElementInstance,
    event: ElementIndex,
) -> Result<bool> {
    if !scope.has_triggers {
        return Ok(false);
    }
    let id = &scope.process.element(event).id;
    Ok(event_triggers::of_scope(p.txn, scope.key)?
        .iter()
        .any(|(_, trigger)| *trigger.target_element_id == **id))
}

/// Writes PROCESS_EVENT TRIGGERED: removes the oldest trigger of an event from its scope, and
/// returns its variables.
pub(crate) fn take(
    p: &mut Processing,
    scope: &ElementInstance,
    event: ElementIndex,
) -> Result<Option<Document>> {
    Ok(dequeue(p, scope, event)?.map(|trigger| triggered(p, trigger)))
}

/// Removes the oldest trigger of an event from its scope, for [`triggered`].
pub(crate) fn dequeue(
    p: &mut Processing,
    scope: &ElementInstance,
    event: ElementIndex,
) -> Result<Option<(Key, values::ProcessEvent)>> {
    let scope = p.existing_instance(scope.key)?;
    if !scope.has_triggers {
        return Ok(None);
    }
    let id = &scope.process.element(event).id;
    let queued = event_triggers::of_scope(p.txn, scope.key)?;
    let is_last = queued.len() == 1;
    let Some((key, value)) = queued
        .into_iter()
        .find(|(_, trigger)| *trigger.target_element_id == **id)
    else {
        return Ok(None);
    };
    event_triggers::delete(p.txn, scope.key, key);
    if is_last {
        p.instances
            .change(scope.key, |scope| scope.has_triggers = false);
    }
    Ok(Some((key, value)))
}

/// Writes PROCESS_EVENT TRIGGERED, and returns the trigger's variables.
pub(crate) fn triggered(p: &mut Processing, (key, value): (Key, values::ProcessEvent)) -> Document {
    let document =
        Document::parse(&value.variables).expect("documents are checked before they are queued");
    p.event(key, ProcessEventIntent::Triggered, value);
    document
}

/// Activates a boundary event, with the trigger's variables as its local ones.
pub(crate) fn activate_boundary_event(
    p: &mut Processing,
    scope: Key,
    event: ElementIndex,
    variables: Document,
) -> Result<()> {
    let scope = p.existing_instance(scope)?;
    let key = p.next_key()?;
    let instance = lifecycle::enter(p, key, &scope, event, 0);
    variables::merge_local(p, key, variables)?;
    lifecycle::activated_and_done(p, &instance);
    Ok(())
}
