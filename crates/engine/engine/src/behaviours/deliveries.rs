//! Passes messages to the elements that have subscribed to them.
//!
//! An instance that has come back has an inbox with the messages that it had consumed. They are
//! delivered in the evaluation that opens their subscriptions, so that no overdue timer wins against
//! them. The oldest goes first, and the next one waits until no step is left.

use std::collections::VecDeque;

use skep_bpmn::model::ElementKind;
use skep_protocol::values::ProcessMessageSubscription as Subscription;
use skep_protocol::{
    Key, MessageSubscriptionIntent, PartitionId, ProcessMessageSubscriptionIntent, Tenant,
};

use crate::behaviours::events::{self, Trigger};
use crate::behaviours::{channel, messages as correlation};
use crate::processing::{Processing, Result};
use crate::tables::{inboxes, process_message_subscriptions as subscriptions};

/// The restored messages that a subscription may take, oldest first, and the owner of their inbox.
///
/// A message for which the instance had waited is kept for that: it does not trigger a boundary event
/// or an event sub-process on the way there.
fn restored_for(
    p: &mut Processing,
    subscription: &Subscription,
) -> Result<(Key, VecDeque<(u64, Subscription)>)> {
    let instance = p.instance(Key(subscription.element_instance_key))?;
    let inbox = instance.and_then(|it| Some((it.given.as_ref()?.inbox, it.process)));
    let Some((owner, process)) = inbox.filter(|(owner, _)| *owner > 0) else {
        return Ok((Key::NONE, VecDeque::new()));
    };
    let is_awaited = |id: &str| {
        let kind = process.element_by_id(id).map(|element| &element.kind);
        kind.is_some_and(|it| {
            !matches!(
                it,
                ElementKind::BoundaryEvent(_) | ElementKind::StartEvent(_)
            )
        })
    };
    let mut messages = inboxes::matching(p.txn, Key(owner), subscription)?;
    if !is_awaited(&subscription.element_id) {
        messages.retain(|(_, message)| !is_awaited(&message.element_id));
    }
    Ok((Key(owner), messages.into()))
}

/// Restored messages that wait for the end of the current steps, for one subscription.
pub(crate) struct Pending {
    key: Key,
    element: Key,
    tenant: Tenant,
    owner: Key,
    messages: VecDeque<(u64, Subscription)>,
}

/// Notes the restored messages for a subscription that opens.
pub(crate) fn expect(p: &mut Processing, key: Key, subscription: &Subscription) -> Result<()> {
    let (owner, messages) = restored_for(p, subscription)?;
    if !messages.is_empty() && p.deliveries.iter().all(|it| it.key != key) {
        p.deliveries.push(Pending {
            key,
            element: Key(subscription.element_instance_key),
            tenant: p.tenant.clone(),
            owner,
            messages,
        });
    }
    Ok(())
}

/// Delivers restored messages until a step follows, or all of them if `all` is set.
pub(crate) fn deliver(p: &mut Processing, all: bool) -> Result<()> {
    while !p.deliveries.is_empty() && (all || p.follow_ups.is_empty()) {
        let order = |at: &usize| (p.deliveries[*at].messages[0].0, p.deliveries[*at].key);
        let oldest = (0..p.deliveries.len()).min_by_key(order);
        let mut pending = p.deliveries.swap_remove(oldest.expect("it is not empty"));
        let found = subscriptions::get(p.txn, pending.element, pending.key)?;
        let Some(subscription) = found.filter(|it| it.state != subscriptions::CLOSING) else {
            continue;
        };
        let (_, message) = pending.messages.pop_front().expect("it is not empty");
        p.tenant.clone_from(&pending.tenant);
        // Another subscription may have taken it.
        let goes_on = !inboxes::has(p.txn, pending.owner, &message)?
            || take_one(p, (pending.key, subscription), (pending.owner, &message))?;
        if goes_on && !pending.messages.is_empty() {
            p.deliveries.push(pending);
        }
    }
    Ok(())
}

/// Correlates its restored messages to a subscription at once, since a newer one is about to arrive.
/// Returns the subscription, unless a message has ended it.
pub(crate) fn take_restored(
    p: &mut Processing,
    key: Key,
    subscription: Subscription,
) -> Result<Option<Subscription>> {
    let (owner, messages) = restored_for(p, &subscription)?;
    if messages.is_empty() {
        return Ok(Some(subscription));
    }
    for (_, message) in messages {
        if !take_one(p, (key, subscription.clone()), (owner, &message))? {
            break;
        }
    }
    subscriptions::get(p.txn, Key(subscription.element_instance_key), key)
}

/// Correlates a restored message. Returns whether the subscription can take another one.
fn take_one(
    p: &mut Processing,
    (key, subscription): (Key, Subscription),
    (owner, message): (Key, &Subscription),
) -> Result<bool> {
    if !take(p, key, message, subscription.clone())? {
        return Ok(false);
    }
    inboxes::remove(p.txn, owner, message);
    if subscription.interrupting {
        let close =
            correlation::to_message_side(key, &subscription, MessageSubscriptionIntent::Delete);
        channel::send(p, PartitionId(subscription.subscription_partition), close)?;
    }
    Ok(!subscription.interrupting)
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
