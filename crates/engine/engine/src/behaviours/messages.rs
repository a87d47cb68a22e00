//! Message subscriptions of element instances, and the correlation of messages.
//!
//! A subscription has two sides: on the element instance's partition, which knows the element, and
//! on the partition of the correlation key, which has the messages. Opening, correlating and
//! closing use channels between the two ([`super::channel`]). Since these neither lose nor
//! duplicate commands, no timeouts are needed.
//!
//! ```text
//! element instance's side                     message's side
//! CREATING, OPENING      ── CREATE ────────▶  CREATED, waits
//! CREATED, OPEN          ◀─ CREATE ─────────  (or CORRELATE at once, if a message is buffered)
//!                        ◀─ CORRELATE ──────  CORRELATING
//! CORRELATED             ── CORRELATE ─────▶  CORRELATED: deleted if interrupting, else waits
//! (refuses the message)  ── REJECT ────────▶  REJECTED: another instance may get the message
//! DELETING, CLOSING      ── DELETE ────────▶  DELETED
//! DELETED                ◀─ DELETE ─────────
//! MIGRATED               ── MIGRATE ───────▶  MIGRATED: waits for another process id
//! ```
//!
//! **Invariants**
//! - A message is correlated to at most one instance per process id. After its deadline, it is
//!   correlated only from a queue ([`super::message_queues`]).
//! - A message with a business id is correlated only to instances that have had the same one when
//!   they began to wait.
//! - A subscription with a message in flight (*busy*) gets no other message. If its element refuses
//!   the message, it stays busy: the element is about to end, and will close it.

use skep_protocol::{
    Command, Key, MessageBatchIntent, MessageSubscriptionIntent, PartitionId,
    ProcessMessageSubscriptionIntent, Record, RecordValue, routing, values,
};
use skep_state::Read;

use crate::behaviours::{channel, deliveries, distribution, message_queues};
use crate::due::Due;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::message_queues::{self as queues, DeliveryId};
use crate::tables::{
    message_subscriptions, messages, process_message_subscriptions as subscriptions,
};

/// Opens a subscription of an element instance for the element `catch_element_id`: itself, a
/// boundary event, or the start event of an event sub-process.
pub(crate) fn open(
    p: &mut Processing,
    element_instance_key: Key,
    element_instance: &values::ProcessInstance,
    catch_element_id: &str,
    message_name: &str,
    correlation_key: &str,
    interrupting: bool,
) -> Result<()> {
    let key = p.next_key()?;
    let subscription = values::ProcessMessageSubscription {
        process_instance_key: element_instance.process_instance_key,
        element_instance_key: element_instance_key.0,
        bpmn_process_id: element_instance.bpmn_process_id.to_string(),
        message_name: message_name.to_owned(),
        correlation_key: correlation_key.to_owned(),
        message_key: Key::NONE.0,
        variables: String::new(),
        interrupting,
        element_id: catch_element_id.to_owned(),
        state: subscriptions::OPENING,
        subscription_partition: 0,
        is_awaited: false,
        business_id: element_instance.business_id.clone(),
        trace_parent: None,
        is_redelivered: false,
    };
    begin(p, key, subscription)
}

/// Begins to open a subscription, which is stored under `key`.
pub(crate) fn begin(
    p: &mut Processing,
    key: Key,
    mut subscription: values::ProcessMessageSubscription,
) -> Result<()> {
    let target =
        routing::message_partition(&subscription.correlation_key, p.config.message_partitions);
    subscription.subscription_partition = target.0;
    subscriptions::set(p.txn, key, &subscription);
    deliveries::expect(p, key, &subscription)?;
    let mut create = to_message_side(key, &subscription, MessageSubscriptionIntent::Create);
    p.event(
        key,
        ProcessMessageSubscriptionIntent::Creating,
        subscription,
    );
    name_element(p, &mut create);
    channel::send(p, target, create)
}

/// Adds the catch element of the event that was just written to a command for the message's side.
fn name_element(p: &Processing, command: &mut Command) {
    if let Some(Record {
        hierarchy,
        value: RecordValue::ProcessMessageSubscription(own),
        ..
    }) = p.outcome.records.last()
        && let RecordValue::MessageSubscription(other) = &mut command.value
    {
        other.element = Some(Box::new(values::CatchElement {
            id: own.element_id.clone(),
            element_type: hierarchy.element_type,
            process_definition_key: hierarchy
                .details
                .as_ref()
                .map_or(0, |it| it.process_definition_key),
            root_key: hierarchy.root_key,
        }));
    }
}

/// Closes an element instance's subscriptions for the selected catch elements.
pub(crate) fn close_where(
    p: &mut Processing,
    element_instance_key: Key,
    catch_element: &dyn Fn(&str) -> bool,
) -> Result<()> {
    for (key, mut subscription) in subscriptions::of(p.txn, element_instance_key)? {
        if subscription.state == subscriptions::CLOSING || !catch_element(&subscription.element_id)
        {
            continue;
        }
        subscription.state = subscriptions::CLOSING;
        subscriptions::set(p.txn, key, &subscription);
        let target = PartitionId(subscription.subscription_partition);
        let delete = to_message_side(key, &subscription, MessageSubscriptionIntent::Delete);
        p.event(
            key,
            ProcessMessageSubscriptionIntent::Deleting,
            subscription,
        );
        channel::send(p, target, delete)?;
    }
    Ok(())
}

/// Moves a subscription to the catch element that corresponds to it after a migration.
pub(crate) fn migrate(
    p: &mut Processing,
    key: Key,
    mut subscription: values::ProcessMessageSubscription,
    bpmn_process_id: &str,
    catch_element_id: &str,
    interrupting: bool,
) -> Result<()> {
    bpmn_process_id.clone_into(&mut subscription.bpmn_process_id);
    catch_element_id.clone_into(&mut subscription.element_id);
    subscription.interrupting = interrupting;
    subscriptions::set(p.txn, key, &subscription);
    let target = PartitionId(subscription.subscription_partition);
    let mut migrate = to_message_side(key, &subscription, MessageSubscriptionIntent::Migrate);
    let intent = ProcessMessageSubscriptionIntent::Migrated;
    p.event(key, intent, subscription);
    name_element(p, &mut migrate);
    if target == p.config.partition {
        return channel::send(p, target, migrate);
    }
    migrate.key = key;
    distribution::distribute(p, &migrate, &[target])
}

/// A command for the message's side of a subscription.
pub(crate) fn to_message_side(
    key: Key,
    subscription: &values::ProcessMessageSubscription,
    intent: MessageSubscriptionIntent,
) -> Command {
    let value = values::MessageSubscription {
        process_instance_key: subscription.process_instance_key,
        element_instance_key: subscription.element_instance_key,
        bpmn_process_id: subscription.bpmn_process_id.clone(),
        message_name: subscription.message_name.clone(),
        correlation_key: subscription.correlation_key.clone(),
        message_key: subscription.message_key,
        // The message's side has no copy of a message without a time to live.
        variables: match intent == MessageSubscriptionIntent::Reject && !subscription.is_awaited {
            true => subscription.variables.clone(),
            false => String::new(),
        },
        interrupting: subscription.interrupting,
        correlating: false,
        process_subscription_key: key.0,
        is_awaited: subscription.is_awaited,
        business_id: subscription.business_id.clone(),
        element: None,
    };
    Command::new(Key::NONE, intent, value)
}

/// Sends a command to the process instance's side of a subscription, with the message to correlate.
pub(crate) fn send_to_process_side(
    p: &mut Processing,
    subscription: &values::MessageSubscription,
    intent: ProcessMessageSubscriptionIntent,
    message: Option<&values::Message>,
) -> Result<()> {
    let target = distribution::partition_of(Key(subscription.process_subscription_key));
    let value = values::ProcessMessageSubscription {
        process_instance_key: subscription.process_instance_key,
        element_instance_key: subscription.element_instance_key,
        bpmn_process_id: subscription.bpmn_process_id.clone(),
        message_name: subscription.message_name.clone(),
        correlation_key: subscription.correlation_key.clone(),
        message_key: subscription.message_key,
        variables: message.map_or_else(String::new, |message| message.variables.clone()),
        interrupting: subscription.interrupting,
        element_id: String::new(),
        state: subscriptions::OPEN,
        subscription_partition: p.config.partition.0,
        is_awaited: subscription.is_awaited,
        business_id: subscription.business_id.clone(),
        trace_parent: message.and_then(|message| message.trace_parent.clone()),
        is_redelivered: false,
    };
    channel::send(
        p,
        target,
        Command::new(Key(subscription.process_subscription_key), intent, value),
    )
}

/// Sends a message to a waiting subscription.
pub(crate) fn correlate(
    p: &mut Processing,
    key: Key,
    message_key: Key,
    message: &values::Message,
) -> Result<()> {
    send(p, key, message_key, message, false)
}

/// Like [`correlate`], for a message whose sender waits for the answer ([`super::correlations`]).
pub(crate) fn correlate_awaited(
    p: &mut Processing,
    key: Key,
    message_key: Key,
    message: &values::Message,
) -> Result<()> {
    send(p, key, message_key, message, true)
}

fn send(
    p: &mut Processing,
    key: Key,
    message_key: Key,
    message: &values::Message,
    is_awaited: bool,
) -> Result<()> {
    let mut subscription = message_subscriptions::get(p.txn, key)?
        .expect("a waiting subscription is found by its key");
    message_subscriptions::set_correlating(
        p.txn,
        &p.tenant,
        key,
        &mut subscription,
        Some(message_key),
    );
    messages::mark_correlated(p.txn, message_key, &subscription.bpmn_process_id)?;
    let id = DeliveryId {
        correlation_key: &message.correlation_key,
        message: message_key,
        process_id: &subscription.bpmn_process_id,
    };
    message_queues::begin_delivery(p, id, key, &message.business_id);
    subscription.is_awaited = is_awaited;
    let value = values::MessageSubscription {
        variables: message.variables.clone(),
        ..subscription.clone()
    };
    p.event(key, MessageSubscriptionIntent::Correlating, value);
    send_to_process_side(
        p,
        &subscription,
        ProcessMessageSubscriptionIntent::Correlate,
        Some(message),
    )
}

/// The oldest buffered message that has not expired and was not sent to this process yet.
pub(crate) fn oldest_buffered(
    p: &mut Processing,
    queue: messages::Queue<'_>,
) -> Result<Option<(Key, values::Message)>> {
    let name = queue.key(&p.tenant);
    let from = p.remembered.front(&name);
    let oldest = messages::oldest_for(p.txn, &p.tenant, p.now(), queue, from)?;
    if oldest.passed > 0 {
        let next = Key(oldest.last_passed.0 + 1);
        p.remembered.passed(&name, oldest.passed, next);
    }
    let Some(key) = oldest.key else {
        return Ok(None);
    };
    // Then all later messages are queued too.
    if queues::contains(p.txn, &p.tenant, queue.correlation_key, key)? {
        return Ok(None);
    }
    let message = messages::get(p.txn, key)?.expect("what is found by name is found by key");
    Ok(Some((key, message)))
}

/// Makes a message available again for a process whose instance has refused it.
pub(crate) fn take_back(p: &mut Processing, key: Key, queue: messages::Queue<'_>) {
    messages::unmark_correlated(p.txn, key, queue.bpmn_process_id);
    p.remembered.is_back(&queue.key(&p.tenant), key);
}

/// Sends the oldest buffered message to a waiting subscription. Returns whether there was one.
pub(crate) fn correlate_buffered(
    p: &mut Processing,
    key: Key,
    subscription: &values::MessageSubscription,
) -> Result<bool> {
    match oldest_buffered(p, queue_of(subscription))? {
        Some((message_key, message)) => correlate(p, key, message_key, &message).map(|()| true),
        None => Ok(false),
    }
}

/// The messages that can be correlated to a subscription.
pub(crate) fn queue_of(subscription: &values::MessageSubscription) -> messages::Queue<'_> {
    messages::Queue {
        name: &subscription.message_name,
        correlation_key: &subscription.correlation_key,
        bpmn_process_id: &subscription.bpmn_process_id,
        taker: messages::Taker::Instance(&subscription.business_id),
    }
}

/// Adds a command for expired messages to the due ones.
pub(crate) fn due(state: &dyn Read, now: i64, due: &mut Due) -> Result<()> {
    let (keys, next) = messages::expired(state, now, limits::EXPIRE_MESSAGES_MAX)?;
    if !keys.is_empty() {
        let batch = values::MessageBatch {
            message_keys: keys.iter().map(|key| key.0).collect(),
        };
        due.commands
            .push(Command::new(Key::NONE, MessageBatchIntent::Expire, batch));
    }
    due.next = match (due.next, next) {
        (Some(one), Some(other)) => Some(one.min(other)),
        (one, other) => one.or(other),
    };
    Ok(())
}
