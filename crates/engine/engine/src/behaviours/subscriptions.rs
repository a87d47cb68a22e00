//! The subscriptions of an element instance besides its work: for its own event, its boundary
//! events, and the start events of the event sub-processes in it.
//!
//! All expressions that can fail are evaluated before the first subscription is opened, so that a
//! failure opens none.

use std::sync::Arc;

use skep_bpmn::model::{Condition, Element, ElementKind, EventType, Trigger};
use skep_protocol::Key;

use crate::behaviours::incidents::Step;
use crate::behaviours::timers::{self, Schedule};
use crate::behaviours::{conditions, expressions, incidents, messages, signals};
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};

/// A subscription that is ready to be opened.
enum Prepared<'a> {
    Timer {
        target: &'a Element,
        schedule: Schedule,
    },
    Signal {
        target: &'a Element,
        name: Arc<str>,
    },
    Message {
        target: &'a Element,
        name: String,
        correlation_key: String,
        interrupting: bool,
    },
    Condition {
        target: &'a Element,
        condition: &'a Condition,
        interrupting: bool,
    },
}

/// An event for which an element instance waits.
struct Awaited<'a> {
    event: &'a Element,
    interrupting: bool,
}

/// All events for which an element instance waits.
fn awaited(instance: &ElementInstance) -> Vec<Awaited<'_>> {
    let mut found = Vec::new();
    let own = instance.awaits_itself().then_some(&instance.element);
    for &index in own.into_iter().chain(instance.events_behind_gateway()) {
        found.push(Awaited {
            event: instance.process.element(index),
            interrupting: true,
        });
    }
    let own_count = found.len();
    for &index in instance.boundary_events() {
        let event = instance.process.element(index);
        if let ElementKind::BoundaryEvent(boundary) = &event.kind {
            found.push(Awaited {
                event,
                interrupting: boundary.interrupting,
            });
        }
    }
    let boundary_count = found.len() - own_count;
    for index in instance.event_sub_process_starts() {
        let event = instance.process.element(index);
        if let ElementKind::StartEvent(start) = &event.kind {
            found.push(Awaited {
                event,
                interrupting: start.interrupting,
            });
        }
    }
    if instance.process.has_zeebe_order() {
        found[own_count..].rotate_left(boundary_count);
    }
    found
}

/// The events that belong to an element instance, whether or not it has open subscriptions for
/// them.
pub(crate) fn events(instance: &ElementInstance) -> Vec<&Element> {
    let awaited = awaited(instance).into_iter();
    awaited.map(|awaited| awaited.event).collect()
}

/// Whether an element instance waits for an event of this type.
pub(crate) fn waits_for(instance: &ElementInstance, event_id: &str, kind: EventType) -> bool {
    let is_of_kind = |event: &Element| match kind {
        EventType::Message => event.awaited_message().is_some(),
        _ => event.event_type() == Some(kind),
    };
    let mut events = events(instance).into_iter();
    events.any(|event| *event.id == *event_id && is_of_kind(event))
}

/// Whether an event of an element instance interrupts it.
pub(crate) fn interrupts(instance: &ElementInstance, event_id: &str) -> bool {
    let found = awaited(instance);
    found
        .iter()
        .any(|awaited| *awaited.event.id == *event_id && awaited.interrupting)
}

/// Opens all subscriptions of an element instance.
pub(crate) fn open(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    open_where(p, instance, &|_| true)
}

/// Leaves the subscriptions of a scope to its start event, whose variables they may need.
pub(crate) fn defer(p: &mut Processing, scope: &ElementInstance) {
    if !awaited(scope).is_empty() {
        p.instances
            .change(scope.key, |scope| scope.subscribes_later = true);
    }
}

/// Opens the subscriptions of a scope if they were deferred.
pub(crate) fn open_deferred(p: &mut Processing, scope: Key) -> Step<()> {
    let scope = p.existing_instance(scope)?;
    if scope.subscribes_later {
        open(p, &scope).map_err(|stop| stop.in_scope(scope.key))?;
        p.instances
            .change(scope.key, |scope| scope.subscribes_later = false);
    }
    Ok(())
}

/// Opens the subscriptions of an element instance for the selected events.
pub(crate) fn open_where(
    p: &mut Processing,
    instance: &ElementInstance,
    is_meant: &dyn Fn(&Element) -> bool,
) -> Step<()> {
    for subscription in prepare_where(p, instance, is_meant)? {
        match subscription {
            Prepared::Timer { target, schedule } => {
                timers::create(p, instance, &target.id, schedule)?
            }
            Prepared::Signal { target, name } => signals::open(p, instance, &target.id, &name)?,
            Prepared::Message {
                target,
                name,
                correlation_key,
                interrupting,
            } => {
                let value = instance.value();
                messages::open(
                    p,
                    instance.key,
                    &value,
                    &target.id,
                    &name,
                    &correlation_key,
                    interrupting,
                )?;
            }
            Prepared::Condition {
                target,
                condition,
                interrupting,
            } => conditions::open(p, instance, target, condition, interrupting)?,
        }
    }
    Ok(())
}

/// The messages for which [`open_where`] would open subscriptions, each with its event.
pub(crate) fn messages_of<'a>(
    p: &mut Processing,
    instance: &'a ElementInstance,
    is_meant: &dyn Fn(&Element) -> bool,
) -> Step<Vec<(&'a Element, String)>> {
    let prepared = prepare_where(p, instance, is_meant)?.into_iter();
    let messages = prepared.filter_map(|subscription| match subscription {
        Prepared::Message { target, name, .. } => Some((target, name)),
        Prepared::Timer { .. } | Prepared::Signal { .. } | Prepared::Condition { .. } => None,
    });
    Ok(messages.collect())
}

fn prepare_where<'a>(
    p: &mut Processing,
    instance: &'a ElementInstance,
    is_meant: &dyn Fn(&Element) -> bool,
) -> Step<Vec<Prepared<'a>>> {
    let mut prepared = Vec::new();
    for awaited in awaited(instance) {
        if is_meant(awaited.event) {
            prepare(p, instance, awaited, &mut prepared)?;
        }
    }
    Ok(prepared)
}

fn prepare<'a>(
    p: &mut Processing,
    instance: &ElementInstance,
    awaited: Awaited<'a>,
    prepared: &mut Vec<Prepared<'a>>,
) -> Step<()> {
    let (scope, event) = (instance.key, awaited.event);
    let interrupting = awaited.interrupting;
    if let Some(message) = event.awaited_message() {
        let name = expressions::name(p, scope, "message name", &message.name)?.to_string();
        let is_boundary = matches!(event.kind, ElementKind::BoundaryEvent(_));
        let key_scope = match is_boundary && !p.config.rules.boundary_keys_in_activity_scope {
            true => instance.flow_scope_key,
            false => scope,
        };
        let correlation_key = match &message.correlation_key {
            Some(expression) => expressions::correlation_key(p, key_scope, expression)?,
            None => String::new(),
        };
        prepared.push(Prepared::Message {
            target: event,
            name,
            correlation_key,
            interrupting,
        });
    }
    if let Some(Trigger::Timer(timer)) = event.trigger()
        && let Some(schedule) = timers::schedule(p, scope, timer)?
    {
        prepared.push(Prepared::Timer {
            target: event,
            schedule,
        });
    }
    if let Some(Trigger::Signal(name)) = event.trigger() {
        prepared.push(Prepared::Signal {
            target: event,
            name: expressions::name(p, scope, "signal name", name)?,
        });
    }
    if let Some(Trigger::Condition(condition)) = event.trigger() {
        prepared.push(Prepared::Condition {
            target: event,
            condition,
            interrupting,
        });
    }
    Ok(())
}

/// Closes all subscriptions of an element instance.
pub(crate) fn close(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    close_those(p, instance, &|_| true)
}

/// Resolves the incident about a condition, or the next time of a cycle, when an element instance
/// stops waiting for it.
pub(crate) fn stop_waiting(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    for awaited in awaited(instance) {
        let is_evaluated_again = match awaited.event.trigger() {
            Some(Trigger::Condition(_)) => true,
            Some(Trigger::Timer(_)) => !awaited.interrupting,
            _ => false,
        };
        if is_evaluated_again {
            return incidents::resolve_of(p, instance.key);
        }
    }
    Ok(())
}

/// Closes the subscriptions of the event sub-processes of a scope.
pub(crate) fn close_event_sub_processes(
    p: &mut Processing,
    instance: &ElementInstance,
) -> Result<()> {
    close_those(p, instance, &|event| {
        matches!(event.kind, ElementKind::StartEvent(_))
    })
}

/// Reads only the tables that can contain subscriptions for these types of events.
fn close_those(
    p: &mut Processing,
    instance: &ElementInstance,
    is_meant: &dyn Fn(&Element) -> bool,
) -> Result<()> {
    let (mut has_timers, mut has_messages) = (false, false);
    let (mut has_signals, mut has_conditions) = (false, false);
    for awaited in awaited(instance) {
        if is_meant(awaited.event) {
            has_timers |= matches!(awaited.event.trigger(), Some(Trigger::Timer(_)));
            has_messages |= awaited.event.awaited_message().is_some();
            has_signals |= matches!(awaited.event.trigger(), Some(Trigger::Signal(_)));
            has_conditions |= matches!(awaited.event.trigger(), Some(Trigger::Condition(_)));
        }
    }
    let is_meant = |id: &str| instance.process.element_by_id(id).is_some_and(is_meant);
    if has_timers {
        timers::cancel_where(p, instance.key, &is_meant)?;
    }
    if has_signals {
        signals::close_where(p, instance.key, &is_meant)?;
    }
    if has_messages {
        messages::close_where(p, instance.key, &is_meant)?;
    }
    if has_conditions {
        conditions::close_where(p, instance, &is_meant)?;
    }
    Ok(())
}
