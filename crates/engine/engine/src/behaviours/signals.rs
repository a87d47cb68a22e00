//! Signals: their subscriptions, and the broadcast.
//!
//! **Invariants**
//! - Each partition has the signal start events of the latest version of each process. Only the
//!   partition that accepts a broadcast starts instances; the others receive the signal and trigger
//!   their catch events.
//! - A broadcast reaches the subscriptions that exist when it arrives at a partition. Each command
//!   triggers a limited number of them.

use skep_bpmn::model::{self, Element, Trigger};
use skep_feel::Environment;
use skep_protocol::access::{Forbidden, Permission, ResourceType};
use skep_protocol::{
    Command, Key, RecordType, SignalIntent, SignalSubscriptionIntent as Intent, values,
};

use crate::behaviours::{deliveries, events, instances, start_names, suspension};
use crate::instances::ElementInstance;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::{processes, signal_subscriptions as subscriptions};

/// The signal start events of a process, each with its signal name, or the reason why it has none.
pub(crate) fn start_names<'a>(
    process: &'a model::Process,
    environment: &Environment,
) -> Vec<(&'a Element, std::result::Result<String, String>)> {
    let starts = process.scope().start_events.iter();
    starts
        .map(|&index| process.element(index))
        .filter_map(|start| match start.trigger() {
            Some(Trigger::Signal(name)) => Some((
                start,
                start_names::constant("signal name", name, environment),
            )),
            _ => None,
        })
        .collect()
}

/// Opens the signal start events of a new latest version, and closes those of the previous one.
pub(crate) fn definition_deployed(p: &mut Processing, definition: Key) -> Result<()> {
    let Some(definition) = p.definitions.process(p.txn, definition)? else {
        return Ok(());
    };
    if let Some(before) =
        processes::version_below(p.txn, &p.tenant, &definition.id, definition.version)?
    {
        close_where(p, before.key(), &|_| true)?;
    }
    let environment = p.config.environment(&p.context);
    for (start, name) in start_names(&definition, &environment) {
        // The name was evaluated during the deployment. One that depends on the clock may still
        // fail here; the start event then has no subscription.
        if let Ok(signal_name) = name {
            let subscription = values::SignalSubscription {
                signal_name,
                process_definition_key: definition.key.0,
                bpmn_process_id: definition.id.to_string(),
                catch_event_id: start.id.to_string(),
                catch_event_instance_key: Key::NONE.0,
            };
            create(p, subscription)?;
        }
    }
    Ok(())
}

/// Opens a subscription of an element instance for the element `catch_event_id`.
pub(crate) fn open(
    p: &mut Processing,
    instance: &ElementInstance,
    catch_event_id: &str,
    signal_name: &str,
) -> Result<()> {
    let subscription = values::SignalSubscription {
        signal_name: signal_name.to_owned(),
        process_definition_key: instance.process.key.0,
        bpmn_process_id: instance.process.id.to_string(),
        catch_event_id: catch_event_id.to_owned(),
        catch_event_instance_key: instance.key.0,
    };
    create(p, subscription)
}

fn create(p: &mut Processing, subscription: values::SignalSubscription) -> Result<()> {
    let key = p.next_key()?;
    subscriptions::insert(p.txn, &p.tenant, key, &subscription);
    p.event(key, Intent::Created, subscription);
    Ok(())
}

/// Closes the selected subscriptions of an element instance or process definition.
pub(crate) fn close_where(
    p: &mut Processing,
    owner: Key,
    is_meant: &dyn Fn(&str) -> bool,
) -> Result<()> {
    for (key, subscription) in subscriptions::of(p.txn, owner)? {
        if is_meant(&subscription.catch_event_id) {
            subscriptions::delete(p.txn, &p.tenant, key, &subscription);
            p.event(key, Intent::Deleted, subscription);
        }
    }
    Ok(())
}

/// Schedules the broadcast of a signal.
pub(crate) fn schedule_broadcast(p: &mut Processing, signal_name: &str, variables: String) {
    let signal = values::Signal {
        signal_name: signal_name.to_owned(),
        variables,
        ..values::Signal::default()
    };
    p.follow_up(Command::new(Key::NONE, SignalIntent::Broadcast, signal));
}

/// Triggers the next subscriptions for a signal, and schedules the rest.
pub(crate) fn trigger_next(p: &mut Processing, key: Key, signal: &values::Signal) -> Result<()> {
    let room = limits::CORRELATION_BYTES_MAX / (signal.variables.len() + 1);
    let count = room.clamp(1, limits::SIGNALLED_MAX);
    let found = subscriptions::to(
        p.txn,
        &p.tenant,
        &signal.signal_name,
        Key(signal.reached),
        count,
    )?;
    let may_be_more = found.len() == count;
    let mut reached = signal.reached;
    for (subscription_key, subscription) in found {
        if subscription_key.0 > signal.up_to {
            return Ok(());
        }
        trigger(p, signal, &subscription)?;
        reached = subscription_key.0;
    }
    if may_be_more {
        let rest = values::Signal {
            reached,
            ..signal.clone()
        };
        p.follow_up(Command::new(key, SignalIntent::Broadcast, rest));
    }
    Ok(())
}

fn trigger(
    p: &mut Processing,
    signal: &values::Signal,
    subscription: &values::SignalSubscription,
) -> Result<()> {
    let instance = Key(subscription.catch_event_instance_key);
    let (permission, permitted) = match instance.is_some() {
        true => (Permission::UpdateProcessInstance, &signal.may_update),
        false if signal.is_distributed => return Ok(()),
        false => (Permission::CreateProcessInstance, &signal.may_start),
    };
    let process_id = &subscription.bpmn_process_id;
    if permitted
        .as_ref()
        .is_some_and(|only| only.ids.binary_search(process_id).is_err())
    {
        record_refusal(p, permission, subscription);
        return Ok(());
    }
    if !instance.is_some() {
        return start(p, signal, subscription);
    }
    let waits = p.existing_instance(instance)?;
    let of = waits.process_instance_key;
    if !p.banned.contains(p.txn, of)? && !suspension::is_suspended(p, of)? {
        deliveries::precede_event(p, instance, &subscription.catch_event_id)?;
        // If the event is no longer awaited, its element instance is about to end.
        events::trigger(p, instance, &subscription.catch_event_id, &signal.variables)?;
    }
    Ok(())
}

fn start(
    p: &mut Processing,
    signal: &values::Signal,
    subscription: &values::SignalSubscription,
) -> Result<()> {
    let definition = Key(subscription.process_definition_key);
    let definition = p
        .definitions
        .process(p.txn, definition)?
        .expect("start events belong to deployed definitions");
    let start = definition
        .element_by_id(&subscription.catch_event_id)
        .expect("a start event is an element of its definition")
        .index;
    instances::create(
        p,
        &definition,
        instances::Start::Event(start, &signal.variables),
    )?;
    Ok(())
}

/// The sender already has its answer, so only the record stream can show the skipped event.
fn record_refusal(
    p: &mut Processing,
    permission: Permission,
    subscription: &values::SignalSubscription,
) {
    let forbidden = Forbidden::Permission {
        resource_type: ResourceType::ProcessDefinition,
        permission,
        id: subscription.bpmn_process_id.clone(),
    };
    let signal = values::Signal {
        signal_name: subscription.signal_name.clone(),
        ..values::Signal::default()
    };
    p.record(
        RecordType::CommandRejection,
        Key(subscription.catch_event_instance_key),
        SignalIntent::Broadcast.into(),
        signal.into(),
        Some(forbidden.into()),
    );
}
