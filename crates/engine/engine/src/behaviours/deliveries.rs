//! Passes messages to the elements that have subscribed to them.
//!
//! An instance that has come back has an inbox with the messages that it had consumed. They are
//! delivered oldest first, each after the steps of the one before.
//!
//! **Invariants**
//! - A message waits for the work that had preceded it ([`turns`]), and for nothing else. So it
//!   arrives in the evaluation that opens its subscription or ends that work.
//! - If it has a subscription, no other work and no message overtakes it ([`precede`]).
//! - The scope of its subscription does not complete before it ([`completions`]).
//! - One that is left when the instance ends is in the audit log ([`leftovers`]).

pub(crate) mod completions;
pub(crate) mod leftovers;
pub(crate) mod turns;

use std::collections::{BTreeSet, VecDeque};

use skep_bpmn::model::ElementKind;
use skep_protocol::values::ProcessMessageSubscription as Subscription;
use skep_protocol::{
    Command, Feature, Key, MessageSubscriptionIntent, PartitionId,
    ProcessMessageSubscriptionIntent, Rejection, Tenant,
};

use crate::behaviours::events::{self, Trigger};
use crate::behaviours::{channel, messages as correlation};
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::turns::{self as table, Held};
use crate::tables::{inboxes, process_message_subscriptions as subscriptions};

/// What an evaluation has yet to do for restored messages.
#[derive(Default)]
pub(crate) struct Deliveries {
    pending: Vec<Pending>,
    progress: turns::Progress,
    /// The owners of inboxes that have changed since their postponed completions were tried.
    changed: BTreeSet<Key>,
}

/// The restored messages for one subscription, with their ranks. There is at least one.
struct Pending {
    key: Key,
    element: Key,
    element_id: String,
    tenant: Tenant,
    owner: Key,
    messages: VecDeque<(u64, Subscription)>,
}

impl Pending {
    fn rank(&self) -> u64 {
        self.messages[0].0
    }

    /// The element that had consumed a message gets it before others.
    fn order(&self) -> (u64, bool, Key) {
        let is_other = self.messages[0].1.element_id != self.element_id;
        (self.rank(), is_other, self.key)
    }
}

/// The root instance that has the inbox of an element instance, if there is one.
pub(crate) fn inbox_of(p: &mut Processing, element: Key) -> Result<Option<Key>> {
    if !element.is_some() {
        return Ok(None);
    }
    let owner = p
        .instance(element)?
        .and_then(|it| Some(it.given.as_ref()?.inbox));
    Ok(owner.filter(|owner| *owner > 0).map(Key))
}

/// Deletes an inbox.
pub(crate) fn clear(p: &mut Processing, owner: Key) -> Result<()> {
    p.remembered.any_turns = None;
    table::clear(p.txn, owner)?;
    inboxes::clear(p.txn, owner)
}

/// Notes the restored messages that a subscription may take.
///
/// A message for which the instance had waited is kept for that: it does not trigger a boundary event
/// or an event sub-process on the way there.
pub(crate) fn expect(p: &mut Processing, key: Key, subscription: &Subscription) -> Result<()> {
    let element = Key(subscription.element_instance_key);
    let Some(owner) = inbox_of(p, element)? else {
        return Ok(());
    };
    let process = p.existing_instance(element)?.process;
    let mappings = turns::mappings(p, owner)?;
    let is_awaited = |id: &str| {
        let mut ids = std::iter::once(id).chain(mappings.related(id));
        let kind = ids
            .find_map(|id| process.element_by_id(id))
            .map(|element| &element.kind);
        kind.is_some_and(|it| {
            !matches!(
                it,
                ElementKind::BoundaryEvent(_) | ElementKind::StartEvent(_)
            )
        })
    };
    let mut messages = inboxes::matching(p.txn, owner, subscription)?;
    if !is_awaited(&subscription.element_id) {
        messages.retain(|(_, message)| !is_awaited(&message.element_id));
    }
    if !messages.is_empty() && p.deliveries.pending.iter().all(|it| it.key != key) {
        p.deliveries.pending.push(Pending {
            key,
            element,
            element_id: subscription.element_id.clone(),
            tenant: process.tenant.clone(),
            owner,
            messages: messages.into(),
        });
    }
    Ok(())
}

/// Delivers the restored messages whose turn has come, until a step follows. If `is_last`, the
/// evaluation ends before its steps do, and all messages are dealt with.
pub(crate) fn deliver(p: &mut Processing, is_last: bool) -> Result<()> {
    while is_last || p.follow_ups.is_empty() {
        for owner in turns::observe(p)? {
            let first_held = turns::first_held(p, owner)?;
            release(p, owner, first_held)?;
            p.deliveries.changed.insert(owner);
        }
        let Some(pending) = next(p, |_| true) else {
            return completions::repeat(p);
        };
        let (owner, rank) = (pending.owner, pending.rank());
        // Without a rank, it was restored before feature level 6.
        if rank == 0 || rank < turns::first_held(p, owner)? {
            deliver_to_all(p, pending)?;
        } else {
            let (subscription, element) = (pending.key, pending.element);
            table::hold(
                p.txn,
                owner,
                Held {
                    rank,
                    subscription,
                    element,
                },
            );
            p.remembered.any_turns = Some(true);
        }
    }
    Ok(())
}

/// Work of the element `id` is about to end in an element instance. Delivers the restored messages
/// that this work had not preceded, since they are older. Returns whether there were any.
pub(crate) fn precede(p: &mut Processing, element: Key, id: &str) -> Result<bool> {
    let is_any = precede_once(p, element, id)?;
    while is_any && precede_once(p, element, id)? {
        // The steps of each get an evaluation of their own, or its variables would be overwritten.
        p.follow_ups_left = 0;
    }
    Ok(is_any)
}

/// Delivers only the oldest of these messages. Returns whether there was one.
fn precede_once(p: &mut Processing, element: Key, id: &str) -> Result<bool> {
    let Some(owner) = inbox_of(p, element)? else {
        return Ok(false);
    };
    let end = turns::first_after(p, owner, element, id)?;
    release(p, owner, end)?;
    while let Some(pending) = next(p, |it| it.owner == owner && it.rank() < end) {
        if deliver_to_all(p, pending)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Delivers the oldest of these messages before a new one, whose command is then rejected, and
/// repeated after the steps of the first. Returns whether it was.
pub(crate) fn postpone(p: &mut Processing, command: &Command, element: Key) -> Result<bool> {
    let is_preceded = precede_once(p, element, "")?;
    if is_preceded {
        reject_as_postponed(p, command);
        p.follow_up_alone(command.clone());
    }
    Ok(is_preceded)
}

fn reject_as_postponed(p: &mut Processing, command: &Command) {
    let reason = format!(
        "Expected to execute {} {} for key '{}', but it is postponed for a message that is delivered again",
        command.intent.value_type().name(),
        command.intent.name(),
        command.key
    );
    p.reject(command, Rejection::invalid_state(reason));
}

/// Like [`precede`] for a signal or a condition, if the element instance waits for it. The caller
/// checks afterwards whether it still does.
pub(crate) fn precede_event(p: &mut Processing, element: Key, id: &str) -> Result<()> {
    if inbox_of(p, element)?.is_some() && events::is_awaited(p, element, id)? {
        precede(p, element, id)?;
    }
    Ok(())
}

/// The same for a client's command that ends a job or a user task. Rejects it if a message interrupts
/// the element, since its result would be dropped. Returns whether it did.
pub(crate) fn interrupt(
    p: &mut Processing,
    command: &Command,
    element: Key,
    id: &str,
) -> Result<bool> {
    if !precede(p, element, id)? || !is_interrupted(p, element)? {
        return Ok(false);
    }
    let reason = format!(
        "Expected to execute {} {} for key '{}', but a message that is delivered again has interrupted element '{id}'",
        command.intent.value_type().name(),
        command.intent.name(),
        command.key
    );
    p.reject(command, Rejection::not_found(reason));
    Ok(true)
}

/// Whether an event is about to terminate an element instance.
fn is_interrupted(p: &mut Processing, element: Key) -> Result<bool> {
    let mut inner = p.existing_instance(element)?;
    // The jobs of its listeners are needed for that.
    if inner.state == ElementState::Terminating {
        return Ok(false);
    }
    while !inner.is_interrupted_from_outside() {
        let outer = match inner.is_process() {
            true => inner.parent_element_instance_key,
            false => inner.flow_scope_key,
        };
        if !outer.is_some() {
            return Ok(false);
        }
        let outer = p.existing_instance(outer)?;
        if !inner.is_process() && outer.interrupted_by.is_some() && !outer.admits(inner.element) {
            break;
        }
        inner = outer;
    }
    Ok(true)
}

/// Makes the subscriptions pending that were held with a message before the rank `end`.
fn release(p: &mut Processing, owner: Key, end: u64) -> Result<()> {
    for held in table::take_held(p.txn, owner, end)? {
        if let Some(subscription) = open(p, held.element, held.subscription)? {
            expect(p, held.subscription, &subscription)?;
        }
    }
    Ok(())
}

fn open(p: &Processing, element: Key, key: Key) -> Result<Option<Subscription>> {
    let found = subscriptions::get(p.txn, element, key)?;
    Ok(found.filter(|it| it.state != subscriptions::CLOSING))
}

/// Removes the pending subscription with the oldest message, among those that are meant.
fn next(p: &mut Processing, is_meant: impl Fn(&Pending) -> bool) -> Option<Pending> {
    let pending = &mut p.deliveries.pending;
    let meant = pending.iter().enumerate().filter(|(_, it)| is_meant(it));
    let (oldest, _) = meant.min_by_key(|(_, it)| it.order())?;
    Some(pending.swap_remove(oldest))
}

/// Delivers the first message to each process that subscribes to it, since the steps of one could end
/// the subscription of another. Returns whether any has accepted it.
fn deliver_to_all(p: &mut Processing, pending: Pending) -> Result<bool> {
    let (owner, key) = (pending.owner, pending.messages[0].1.message_key);
    let mut is_accepted = deliver_first(p, pending)?;
    let is_same = |it: &Pending| it.owner == owner && it.messages[0].1.message_key == key;
    while let Some(same) = next(p, is_same) {
        is_accepted |= deliver_first(p, same)?;
    }
    Ok(is_accepted)
}

/// Correlates the first message, and keeps the others pending. Returns whether it was accepted.
fn deliver_first(p: &mut Processing, mut pending: Pending) -> Result<bool> {
    let Some(subscription) = open(p, pending.element, pending.key)? else {
        return Ok(false);
    };
    let (_, mut message) = pending.messages.pop_front().expect("it is not empty");
    // Another subscription may have taken it.
    let is_there = inboxes::has(p.txn, pending.owner, &message)?;
    if is_there {
        p.tenant.clone_from(&pending.tenant);
        message.is_redelivered = p.supports(Feature::Rewinds);
        if !take(p, pending.key, &message, subscription.clone())? {
            return Ok(false);
        }
        inboxes::remove(p.txn, pending.owner, &message);
        if subscription.interrupting {
            let intent = MessageSubscriptionIntent::Delete;
            let close = correlation::to_message_side(pending.key, &subscription, intent);
            channel::send(p, PartitionId(subscription.subscription_partition), close)?;
            return Ok(true);
        }
    }
    if !pending.messages.is_empty() {
        p.deliveries.pending.push(pending);
    }
    Ok(is_there)
}

/// Passes the message to the element. A subscription that ends with this message is deleted first,
/// so that the effects of the message do not close it.
pub(crate) fn take(
    p: &mut Processing,
    key: Key,
    value: &Subscription,
    mut subscription: Subscription,
) -> Result<bool> {
    let before = subscription.clone();
    match subscription.interrupting {
        true => subscriptions::delete(p.txn, key, &subscription),
        false => {
            subscription.state = subscriptions::OPEN;
            subscriptions::set(p.txn, key, &subscription);
        }
    }
    let element_instance = Key(subscription.element_instance_key);
    match events::trigger(
        p,
        element_instance,
        &subscription.element_id,
        &value.variables,
    )? {
        Trigger::Accepted => {
            subscription.message_key = value.message_key;
            subscription.variables.clone_from(&value.variables);
            subscription.trace_parent.clone_from(&value.trace_parent);
            subscription.is_redelivered = value.is_redelivered;
            p.event(
                key,
                ProcessMessageSubscriptionIntent::Correlated,
                subscription,
            );
            Ok(true)
        }
        Trigger::Refused => {
            subscriptions::set(p.txn, key, &before);
            Ok(false)
        }
    }
}
