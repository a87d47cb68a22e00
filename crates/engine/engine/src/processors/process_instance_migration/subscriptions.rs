//! Migrates the subscriptions of an element instance: for its own event, the events after a
//! gateway, boundary events, and the start events of event sub-processes.
//!
//! The subscriptions of mapped events stay as they are: timers keep their due dates, messages their
//! names and correlation keys; only conditions become those of the target. The subscriptions of
//! other events are closed, and those that only the target has are opened.

use skep_bpmn::model::EventType;
use skep_protocol::{SignalSubscriptionIntent, TimerIntent};

use super::{Migration, catch_events};
use crate::behaviours::{
    conditions, incidents, messages, signals, subscriptions, timers as timer_behaviour,
};
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::{
    conditional_subscriptions, process_message_subscriptions, signal_subscriptions, timers,
};

/// Migrates the subscriptions of an element instance.
pub(super) fn migrate(
    p: &mut Processing,
    migration: &Migration,
    before: &ElementInstance,
    instance: &ElementInstance,
) -> Result<()> {
    if before.state == ElementState::Activating {
        return Ok(());
    }
    migrate_timers(p, migration, instance)?;
    migrate_messages(p, migration, instance)?;
    migrate_signals(p, migration, instance)?;
    migrate_conditions(p, migration, before, instance)?;
    if catch_events::opens(instance) {
        let kept = catch_events::kept_events(migration, before);
        let opened = subscriptions::open_where(p, instance, &|event| !kept.contains(&*event.id));
        incidents::raise_if_stopped(p, instance, opened)?;
    }
    Ok(())
}

/// The target of a source event, if the target element waits for the same type of event there.
fn successor(
    migration: &Migration,
    instance: &ElementInstance,
    id: &str,
    kind: EventType,
) -> Option<String> {
    let mapped = migration.mapped(id)?;
    let is_awaited = subscriptions::waits_for(instance, mapped, kind);
    is_awaited.then(|| mapped.to_owned())
}

fn migrate_timers(
    p: &mut Processing,
    migration: &Migration,
    instance: &ElementInstance,
) -> Result<()> {
    let successor = |id: &str| successor(migration, instance, id, EventType::Timer);
    // First, since a migrated timer may get the id of one that ends.
    timer_behaviour::cancel_where(p, instance.key, &|id| successor(id).is_none())?;
    for (key, timer) in timers::of_owner(p.txn, instance.key)? {
        let Some(id) = successor(&timer.target_element_id) else {
            continue;
        };
        let mut moved = timer.clone();
        moved.target_element_id = id;
        moved.process_definition_key = instance.process.key.0;
        timers::delete(p.txn, key, &timer);
        timers::create(p.txn, key, &moved);
        p.event(key, TimerIntent::Migrated, moved);
    }
    Ok(())
}

fn migrate_messages(
    p: &mut Processing,
    migration: &Migration,
    instance: &ElementInstance,
) -> Result<()> {
    let successor = |id: &str| successor(migration, instance, id, EventType::Message);
    messages::close_where(p, instance.key, &|id| successor(id).is_none())?;
    for (key, subscription) in process_message_subscriptions::of(p.txn, instance.key)? {
        if subscription.state == process_message_subscriptions::CLOSING {
            continue;
        }
        if let Some(id) = successor(&subscription.element_id) {
            let interrupting = subscriptions::interrupts(instance, &id);
            let process_id = &instance.process.id;
            messages::migrate(p, key, subscription, process_id, &id, interrupting)?;
        }
    }
    Ok(())
}

fn migrate_signals(
    p: &mut Processing,
    migration: &Migration,
    instance: &ElementInstance,
) -> Result<()> {
    let successor = |id: &str| successor(migration, instance, id, EventType::Signal);
    signals::close_where(p, instance.key, &|id| successor(id).is_none())?;
    for (key, mut subscription) in signal_subscriptions::of(p.txn, instance.key)? {
        if let Some(id) = successor(&subscription.catch_event_id) {
            subscription.catch_event_id = id;
            subscription.process_definition_key = instance.process.key.0;
            subscription.bpmn_process_id = instance.process.id.to_string();
            signal_subscriptions::update(p.txn, &p.tenant, key, &subscription);
            p.event(key, SignalSubscriptionIntent::Migrated, subscription);
        }
    }
    Ok(())
}

fn migrate_conditions(
    p: &mut Processing,
    migration: &Migration,
    before: &ElementInstance,
    instance: &ElementInstance,
) -> Result<()> {
    let mut events = subscriptions::events(before).into_iter();
    if events.all(|event| event.event_type() != Some(EventType::Conditional)) {
        return Ok(());
    }
    let successor = |id: &str| successor(migration, instance, id, EventType::Conditional);
    conditions::close_where(p, instance, &|id| successor(id).is_none())?;
    for (key, subscription) in conditional_subscriptions::of(p.txn, instance.key)? {
        let id = successor(&subscription.catch_event_id);
        if let Some(event) = id.and_then(|id| instance.process.element_by_id(&id)) {
            let interrupting = subscriptions::interrupts(instance, &event.id);
            conditions::migrate(p, instance, key, &subscription, event, interrupting)?;
        }
    }
    Ok(())
}
