//! PROCESS_MESSAGE_SUBSCRIPTION: the process instance's side of a subscription. All commands come
//! from the message's side.

use skep_protocol::{
    Command, Intent, Key, MessageSubscriptionIntent, PartitionId, ProcessMessageSubscriptionIntent,
    RecordValue, Rejection, values,
};

use crate::behaviours::deliveries::{expect, postpone, take};
use crate::behaviours::{channel, messages as correlation};
use crate::processing::{Processing, Result};
use crate::tables::process_message_subscriptions as subscriptions;

/// Evaluates a PROCESS_MESSAGE_SUBSCRIPTION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::ProcessMessageSubscription(value) = &command.value else {
        unreachable!(
            "a PROCESS_MESSAGE_SUBSCRIPTION command carries a process message subscription"
        );
    };
    let found = subscriptions::get(p.txn, Key(value.element_instance_key), command.key)?;
    match command.intent {
        Intent::ProcessMessageSubscription(ProcessMessageSubscriptionIntent::Create) => {
            opened(p, command, value, found)
        }
        Intent::ProcessMessageSubscription(ProcessMessageSubscriptionIntent::Correlate) => {
            correlate(p, command, value, found)
        }
        Intent::ProcessMessageSubscription(ProcessMessageSubscriptionIntent::Delete) => {
            deleted(p, command, found)
        }
        intent => unreachable!(
            "{} is no command about a process message subscription",
            intent.name()
        ),
    }
}

type Found = Option<values::ProcessMessageSubscription>;

/// The message's side has confirmed the subscription.
fn opened(
    p: &mut Processing,
    command: &Command,
    value: &values::ProcessMessageSubscription,
    found: Found,
) -> Result<()> {
    match found {
        Some(mut subscription) if subscription.state == subscriptions::OPENING => {
            subscription.state = subscriptions::OPEN;
            subscriptions::set(p.txn, command.key, &subscription);
            p.event(
                command.key,
                ProcessMessageSubscriptionIntent::Created,
                subscription.clone(),
            );
            expect(p, command.key, &subscription)?;
        }
        Some(subscription) => {
            let state = if subscription.state == subscriptions::CLOSING {
                "closing"
            } else {
                "open"
            };
            let reason = format!(
                "Expected to open process message subscription '{}', but it is {state}",
                command.key
            );
            p.reject(command, Rejection::invalid_state(reason));
        }
        None => {
            not_found(p, command, "open");
            close_orphan(p, command, value)?;
        }
    }
    Ok(())
}

/// Closes a subscription that exists only on the message's side. This can happen within one
/// partition: the command to close a subscription may be evaluated before the one to open it, if
/// that had to wait because of [`crate::limits::FOLLOW_UPS_MAX`].
fn close_orphan(
    p: &mut Processing,
    command: &Command,
    value: &values::ProcessMessageSubscription,
) -> Result<()> {
    let delete =
        correlation::to_message_side(command.key, value, MessageSubscriptionIntent::Delete);
    channel::send(p, PartitionId(value.subscription_partition), delete)
}

/// Correlates a message: the element accepts it, or the message's side is notified of the refusal.
fn correlate(
    p: &mut Processing,
    command: &Command,
    value: &values::ProcessMessageSubscription,
    found: Found,
) -> Result<()> {
    // Restored messages are older than those in the buffer.
    if let Some(open) = found
        .as_ref()
        .filter(|it| it.state != subscriptions::CLOSING)
    {
        expect(p, command.key, open)?;
        if postpone(p, command, Key(open.element_instance_key))? {
            return Ok(());
        }
    }
    let is_gone = found.is_none();
    let taken = match found {
        Some(subscription) if subscription.state != subscriptions::CLOSING => {
            take(p, command.key, value, subscription)?
        }
        _ => false,
    };
    let intent = match taken {
        true => MessageSubscriptionIntent::Correlate,
        false if is_gone => {
            not_found(p, command, "correlate");
            MessageSubscriptionIntent::Reject
        }
        false => {
            let reason = format!(
                "Expected to correlate process message subscription '{}', but its element no longer waits",
                command.key
            );
            p.reject(command, Rejection::invalid_state(reason));
            MessageSubscriptionIntent::Reject
        }
    };
    let answer = correlation::to_message_side(command.key, value, intent);
    let target = PartitionId(value.subscription_partition);
    match taken {
        // Queued messages must find the subscriptions that this one opens and closes.
        true => channel::defer(p, target, answer),
        false => channel::send(p, target, answer)?,
    }
    if is_gone {
        close_orphan(p, command, value)?;
    }
    Ok(())
}

/// The message's side has confirmed that the subscription is closed.
fn deleted(p: &mut Processing, command: &Command, found: Found) -> Result<()> {
    match found {
        Some(subscription) => {
            subscriptions::delete(p.txn, command.key, &subscription);
            p.event(
                command.key,
                ProcessMessageSubscriptionIntent::Deleted,
                subscription,
            );
        }
        None => not_found(p, command, "close"),
    }
    Ok(())
}

fn not_found(p: &mut Processing, command: &Command, action: &str) {
    let reason = format!(
        "Expected to {action} process message subscription '{}', but it is not open",
        command.key
    );
    p.reject(command, Rejection::not_found(reason));
}
