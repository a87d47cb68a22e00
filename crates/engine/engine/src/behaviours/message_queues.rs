//! Queues a message while an earlier one with its correlation key may still change its receivers
//! (docs/internals/message-queues.md).
//!
//! **Invariants**
//! - The messages of a correlation key leave their queue in the order of publication, whatever
//!   their time to live.
//! - Every delivery is answered, and a queue has a delivery or a pending DEQUEUE command. So every
//!   queue becomes empty without a timeout.

use std::collections::BTreeSet;

use skep_protocol::access::{Forbidden, Permission, ResourceType};
use skep_protocol::{
    Command, Intent, Key, MessageStartProcessInstanceRequestIntent, MessageSubscriptionIntent,
    RecordValue, Rejection, RejectionType, values,
};

use crate::behaviours::correlations::{self, Receivers};
use crate::limits::{
    DELIVERIES_PER_KEY_MAX, MESSAGE_QUEUE_STALL_MS, QUEUED_MESSAGE_BYTES_MAX, QUEUED_MESSAGES_MAX,
};
use crate::processing::{Processing, Result};
use crate::tables::message_queues::{self as queues, Delivery, DeliveryId, Queued};
use crate::tables::{awaited_correlations, message_subscriptions};

/// When a new message is delivered.
pub(crate) enum Turn {
    Now(Receivers),
    /// It has to be queued. The sender should not wait for a stalled queue.
    Later {
        is_stalled: bool,
    },
}

/// The deliveries of a correlation key, each with its subscription if it has an open one.
struct InFlight(Vec<Option<(Key, values::MessageSubscription)>>);

impl InFlight {
    fn read(p: &Processing, correlation_key: &str) -> Result<InFlight> {
        let mut found = Vec::new();
        for delivery in
            queues::deliveries(p.txn, &p.tenant, correlation_key, DELIVERIES_PER_KEY_MAX)?
        {
            let key = Key(delivery.subscription);
            found.push(message_subscriptions::get(p.txn, key)?.map(|busy| (key, busy)));
        }
        Ok(InFlight(found))
    }

    /// Whether a delivery may change the receivers. It cannot if another instance of its process
    /// precedes every subscription that the busy instance keeps or opens.
    fn blocks(&self, message: &values::Message, receivers: &Receivers) -> bool {
        let is_independent = |(key, busy): &(Key, values::MessageSubscription)| {
            let stays = !busy.interrupting && busy.message_name == message.name;
            receivers.subscriptions.iter().any(|(other_key, other)| {
                other.bpmn_process_id == busy.bpmn_process_id
                    && other.process_instance_key != busy.process_instance_key
                    && (!stays || other_key < key)
            })
        };
        self.0.len() >= DELIVERIES_PER_KEY_MAX
            || !self
                .0
                .iter()
                .all(|one| one.as_ref().is_some_and(is_independent))
    }

    /// Number of processes that receive a message, now or once their subscriptions are free.
    fn expected_receivers(&self, message: &values::Message, receivers: &Receivers) -> usize {
        let busy = self.0.iter().flatten().map(|(_, busy)| busy);
        let staying = busy.filter(|busy| !busy.interrupting && busy.message_name == message.name);
        let processes = staying
            .map(|busy| &busy.bpmn_process_id)
            .chain(receivers.processes());
        processes.collect::<BTreeSet<_>>().len()
    }
}

/// Decides the turn of a client's message; `None` after it has refused the command.
pub(crate) fn admit(
    p: &mut Processing,
    command: &Command,
    message: &values::Message,
) -> Result<Option<Turn>> {
    let receivers = correlations::receivers(p, message)?;
    let in_flight = InFlight::read(p, &message.correlation_key)?;
    let count = in_flight.expected_receivers(message, &receivers);
    if let Err(rejection) = correlations::check_size(message, count) {
        p.reject(command, rejection);
        return Ok(None);
    }
    let Some((queue, first)) = queues::first(p.txn, &p.tenant, &message.correlation_key)? else {
        return Ok(Some(match in_flight.blocks(message, &receivers) {
            true => Turn::Later { is_stalled: false },
            false => Turn::Now(receivers),
        }));
    };
    let delay = p.now().saturating_sub(first.since).max(0);
    let is_full = queue.count >= QUEUED_MESSAGES_MAX || queue.bytes >= QUEUED_MESSAGE_BYTES_MAX;
    // The buffer keeps a message for its time to live anyway.
    if !is_full || message.time_to_live > delay {
        let is_stalled = delay >= MESSAGE_QUEUE_STALL_MS;
        return Ok(Some(Turn::Later { is_stalled }));
    }
    let reason = format!(
        "Expected to accept message '{}', but {} earlier messages ({} bytes) with correlation key '{}' are not delivered yet. \
         Try again later; if this persists, check that every partition has a leader",
        message.name, queue.count, queue.bytes, message.correlation_key
    );
    // Like other backpressure, this writes no record.
    p.leave_no_trace();
    if let Some(request) = p.request {
        p.respond_to(
            request,
            Err(Rejection::new(RejectionType::ResourceExhausted, reason)),
        );
    }
    Ok(None)
}

/// The entry of a message that any process may get.
pub(crate) fn entry(p: &Processing, key: Key, message: values::Message) -> Queued {
    Queued {
        key: key.0,
        message,
        since: p.now(),
        ..Queued::default()
    }
}

/// Notes that a message is in flight to a subscription, or with [`Key::NONE`] to a start event.
pub(crate) fn begin_delivery(
    p: &mut Processing,
    id: DeliveryId,
    subscription: Key,
    business_id: &str,
) {
    let delivery = Delivery {
        subscription: subscription.0,
        business_id: business_id.to_owned(),
    };
    queues::add_delivery(p.txn, &p.tenant, id, &delivery);
}

/// The delivery that a command answers.
fn answered_by(command: &Command) -> Option<DeliveryId<'_>> {
    use MessageSubscriptionIntent::{Correlate, Reject};
    match (command.intent, &command.value) {
        (Intent::MessageSubscription(Correlate | Reject), RecordValue::MessageSubscription(it)) => {
            Some(DeliveryId {
                correlation_key: &it.correlation_key,
                message: Key(it.message_key),
                process_id: &it.bpmn_process_id,
            })
        }
        (_, RecordValue::MessageStartProcessInstanceRequest(it))
            if command.intent != MessageStartProcessInstanceRequestIntent::Request.into() =>
        {
            Some(DeliveryId {
                correlation_key: &it.correlation_key,
                message: Key(it.message_key),
                process_id: &it.bpmn_process_id,
            })
        }
        _ => None,
    }
}

/// Evaluates a command with `evaluate`. If it answers a delivery, ends that and continues the queue.
pub(crate) fn end_delivery(
    p: &mut Processing,
    command: &Command,
    evaluate: impl FnOnce(&mut Processing, Option<Delivery>) -> Result<()>,
) -> Result<()> {
    let Some(id) = answered_by(command) else {
        return evaluate(p, None);
    };
    let delivery = queues::take_delivery(p.txn, &p.tenant, id)?;
    evaluate(p, delivery)?;
    schedule(p, id.correlation_key)
}

/// Queues a refused message that is not buffered, for the other instances of its process.
pub(crate) fn requeue(
    p: &mut Processing,
    refusal: &values::MessageSubscription,
    delivery: Delivery,
) -> Result<()> {
    let message = values::Message {
        name: refusal.message_name.clone(),
        correlation_key: refusal.correlation_key.clone(),
        variables: refusal.variables.clone(),
        business_id: delivery.business_id,
        ..values::Message::default()
    };
    let queued = Queued {
        process_id: refusal.bpmn_process_id.clone(),
        ..entry(p, Key(refusal.message_key), message)
    };
    queues::push(p.txn, &p.tenant, &queued)
}

/// The receivers of a queued message, unless a delivery may still change them.
fn final_receivers(p: &Processing, queued: &Queued) -> Result<Option<Receivers>> {
    let message = &queued.message;
    let mut receivers = correlations::receivers(p, message)?;
    if InFlight::read(p, &message.correlation_key)?.blocks(message, &receivers) {
        return Ok(None);
    }
    let only = &queued.process_id;
    if !only.is_empty() {
        receivers
            .subscriptions
            .retain(|(_, one)| one.bpmn_process_id == *only);
        receivers
            .starts
            .retain(|(_, one)| one.bpmn_process_id == *only);
    }
    Ok(Some(receivers))
}

/// Schedules the next message. It gets an evaluation of its own, as a client's message does.
fn schedule(p: &mut Processing, correlation_key: &str) -> Result<()> {
    if let Some((_, first)) = queues::first(p.txn, &p.tenant, correlation_key)?
        && final_receivers(p, &first)?.is_some()
    {
        let value = values::MessageSubscription {
            process_instance_key: Key::NONE.0,
            element_instance_key: Key::NONE.0,
            message_name: first.message.name,
            correlation_key: first.message.correlation_key,
            message_key: first.key,
            ..Default::default()
        };
        p.follow_up_alone(Command::new(
            Key::NONE,
            MessageSubscriptionIntent::Dequeue,
            value,
        ));
    }
    Ok(())
}

/// Delivers the oldest queued message, if it is its turn.
pub(crate) fn dequeue(p: &mut Processing, correlation_key: &str) -> Result<()> {
    let Some((queue, first)) = queues::first(p.txn, &p.tenant, correlation_key)? else {
        return Ok(());
    };
    let Some(receivers) = final_receivers(p, &first)? else {
        return Ok(());
    };
    queues::pop(p.txn, &p.tenant, queue, &first);
    let key = Key(first.key);
    if let Some(mut waiting) = awaited_correlations::get(p.txn, key)? {
        waiting.message.clone_from(&first.message);
        match forbidden(&first, &receivers) {
            Some(forbidden) => correlations::fail(p, key, &waiting, forbidden.into()),
            None => correlations::deliver_awaited(p, key, waiting, receivers)?,
        }
    } else {
        correlations::deliver(p, key, &first.message, receivers)?;
        if first.message.time_to_live <= 0 && first.process_id.is_empty() {
            correlations::expired(p, key, &first.message);
        }
    }
    schedule(p, correlation_key)
}

/// A permission that the sender lacks. Its command was checked only against earlier receivers.
fn forbidden(queued: &Queued, receivers: &Receivers) -> Option<Forbidden> {
    let check = |permitted: &Option<values::ProcessIds>, permission, id: &String| {
        let is_missing = permitted.as_ref()?.ids.binary_search(id).is_err();
        is_missing.then(|| Forbidden::Permission {
            resource_type: ResourceType::ProcessDefinition,
            permission,
            id: id.clone(),
        })
    };
    let waiting = receivers.subscriptions.iter().map(|(_, one)| {
        check(
            &queued.may_update,
            Permission::UpdateProcessInstance,
            &one.bpmn_process_id,
        )
    });
    let starts = receivers.starts.iter().map(|(_, one)| {
        check(
            &queued.may_start,
            Permission::CreateProcessInstance,
            &one.bpmn_process_id,
        )
    });
    waiting.chain(starts).flatten().next()
}

/// Keeps a command whose evaluation has failed from blocking its queue.
pub(crate) fn gave_up(p: &mut Processing, command: &Command, rejection: &Rejection) -> Result<()> {
    if command.intent == MessageSubscriptionIntent::Dequeue.into()
        && let RecordValue::MessageSubscription(value) = &command.value
        && let Some((queue, first)) = queues::first(p.txn, &p.tenant, &value.correlation_key)?
    {
        queues::pop(p.txn, &p.tenant, queue, &first);
        if let Some(waiting) = awaited_correlations::get(p.txn, Key(first.key))? {
            correlations::fail(p, Key(first.key), &waiting, rejection.clone());
        }
        return schedule(p, &value.correlation_key);
    }
    end_delivery(p, command, |_, _| Ok(()))
}
