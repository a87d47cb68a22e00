//! New messages: who receives them, and the answer to a client that waits until its message is
//! correlated.
//!
//! The answer comes from the message's partition, which has the request. If the message starts an
//! instance there, the answer is there at once. Otherwise it comes when the first instance has
//! accepted the message, or another partition has started one. An instance may refuse it, since it
//! may have gone on meanwhile; then the next waiting instance of the same process gets the message.
//! If there is none, the client is told so.

use skep_protocol::{
    Command, Key, MessageCorrelationIntent, MessageIntent, MessageSubscriptionIntent, Rejection,
    RejectionType, ResponseResult, values,
};

use crate::behaviours::{business_ids, message_starts, messages};
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::awaited_correlations::{self as awaited, AwaitedCorrelation};
use crate::tables::message_subscriptions;

/// The receivers of a new message.
pub(crate) struct Receivers {
    /// The longest waiting subscription of each process.
    pub subscriptions: Vec<(Key, values::MessageSubscription)>,
    /// Start events of the processes without a waiting instance.
    pub starts: Vec<(Key, values::MessageStartEventSubscription)>,
}

impl Receivers {
    /// Number of processes that receive the message.
    pub fn count(&self) -> usize {
        self.subscriptions.len() + self.starts.len()
    }

    /// The ids of these processes.
    pub fn processes(&self) -> impl Iterator<Item = &String> {
        let waiting = self
            .subscriptions
            .iter()
            .map(|(_, one)| &one.bpmn_process_id);
        waiting.chain(self.starts.iter().map(|(_, one)| &one.bpmn_process_id))
    }
}

/// What is wrong with the business id of a message.
pub(crate) fn wrong_business_id(message: &values::Message) -> Option<Rejection> {
    business_ids::wrong_length(&message.business_id).map(Rejection::invalid_argument)
}

/// One waiting instance of each process; new instances are started only for processes without a
/// waiting one.
pub(crate) fn receivers(p: &Processing, message: &values::Message) -> Result<Receivers> {
    let waiting = message_subscriptions::waiting(p.txn, &p.tenant, message)?;
    let mut taken = Vec::with_capacity(waiting.len());
    let mut subscriptions = Vec::with_capacity(waiting.len());
    for key in waiting {
        let subscription = message_subscriptions::get(p.txn, key)?
            .expect("a waiting subscription is found by its key");
        taken.push(subscription.bpmn_process_id.clone());
        subscriptions.push((key, subscription));
    }
    let starts = message_starts::matching(p, message, &taken)?;
    Ok(Receivers {
        subscriptions,
        starts,
    })
}

/// Refuses a message that would take too much with all of its receivers.
pub(crate) fn check_size(
    message: &values::Message,
    count: usize,
) -> std::result::Result<(), Rejection> {
    let bytes = message.variables.len().saturating_mul(count);
    if bytes <= limits::CORRELATION_BYTES_MAX {
        return Ok(());
    }
    Err(Rejection::new(
        RejectionType::ExceededBatchRecordSize,
        format!(
            "Expected to correlate message '{}' with {count} processes, but its variables would take {bytes} bytes, more than {}. \
             Publish it with fewer variables",
            message.name,
            limits::CORRELATION_BYTES_MAX
        ),
    ))
}

/// What a new message has started.
#[derive(Debug, Default)]
struct Started {
    /// The first instance on this partition.
    pub first: Option<Key>,
    /// Number of instances that another partition was asked to start.
    pub requested: usize,
}

/// Starts the instances that a new message starts.
fn start(
    p: &mut Processing,
    starts: Vec<(Key, values::MessageStartEventSubscription)>,
    message_key: Key,
    message: &values::Message,
) -> Result<Started> {
    let mut started = Started::default();
    for (key, subscription) in starts {
        match message_starts::start(p, key, subscription, message_key, message)? {
            Some(instance) => started.first = started.first.or(Some(instance)),
            None => started.requested += 1,
        }
    }
    Ok(started)
}

/// Sends a published message to its receivers.
pub(crate) fn deliver(
    p: &mut Processing,
    key: Key,
    message: &values::Message,
    receivers: Receivers,
) -> Result<()> {
    for (subscription, _) in receivers.subscriptions {
        messages::correlate(p, subscription, key, message)?;
    }
    start(p, receivers.starts, key, message).map(drop)
}

/// The same for a message that a client waits for.
pub(crate) fn deliver_awaited(
    p: &mut Processing,
    key: Key,
    mut waiting: AwaitedCorrelation,
    receivers: Receivers,
) -> Result<()> {
    if receivers.count() == 0 {
        fail(p, key, &waiting, nobody_waits(&waiting.message));
        return Ok(());
    }
    for (subscription, _) in &receivers.subscriptions {
        messages::correlate_awaited(p, *subscription, key, &waiting.message)?;
    }
    let started = start(p, receivers.starts, key, &waiting.message)?;
    if let Some(instance) = started.first {
        succeed(p, key, &waiting, instance);
        return Ok(());
    }
    waiting.in_flight = (receivers.subscriptions.len() + started.requested) as u32;
    awaited::set(p.txn, key, &waiting);
    Ok(())
}

/// Writes that a message is no longer kept.
pub(crate) fn expired(p: &mut Processing, key: Key, message: &values::Message) {
    let message = values::Message {
        variables: String::new(),
        ..message.clone()
    };
    p.event(key, MessageIntent::Expired, message);
}

/// The record of a correlation. Its variables are in the message's record.
pub(crate) fn value(
    key: Key,
    message: &values::Message,
    process_instance: Key,
) -> values::MessageCorrelation {
    values::MessageCorrelation {
        name: message.name.clone(),
        correlation_key: message.correlation_key.clone(),
        variables: String::new(),
        message_key: key.0,
        process_instance_key: process_instance.0,
        business_id: message.business_id.clone(),
        trace_parent: None,
    }
}

/// Holds the answer back until an instance accepts the message.
pub(crate) fn wait(p: &mut Processing, key: Key, message: values::Message) -> AwaitedCorrelation {
    let mut waiting = AwaitedCorrelation {
        gateway: p.request.map_or(0, |request| request.gateway),
        request: p.request.map_or(0, |request| request.request),
        message,
        in_flight: 0,
    };
    // The variables are stored once the message is in flight.
    let variables = std::mem::take(&mut waiting.message.variables);
    awaited::create(p.txn, key, &waiting);
    waiting.message.variables = variables;
    waiting
}

/// An instance has accepted a message that a client waits for: the first one is the answer.
pub(crate) fn accepted(p: &mut Processing, key: Key, process_instance: Key) -> Result<()> {
    if let Some(waiting) = awaited::get(p.txn, key)? {
        succeed(p, key, &waiting, process_instance);
    }
    Ok(())
}

fn succeed(p: &mut Processing, key: Key, waiting: &AwaitedCorrelation, process_instance: Key) {
    let correlated = value(key, &waiting.message, process_instance);
    let intent = MessageCorrelationIntent::Correlated;
    p.event(key, intent, correlated.clone());
    end(p, key, waiting, Ok(Command::new(key, intent, correlated)));
}

/// An instance has refused a message that a client waits for.
pub(crate) fn refused(
    p: &mut Processing,
    command: &Command,
    subscription: &values::MessageSubscription,
) -> Result<()> {
    let key = Key(subscription.message_key);
    let Some(waiting) = awaited::get(p.txn, key)? else {
        let reason = format!(
            "Expected to correlate message with key '{key}' again, but another process instance has received it"
        );
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    };
    let intent = MessageSubscriptionIntent::Rejected;
    let subscription_key = Key(subscription.process_subscription_key);
    p.event(subscription_key, intent, subscription.clone());
    try_next(p, key, waiting, &subscription.bpmn_process_id)
}

/// Another partition has started no instance of a process for a message that a client may wait for.
pub(crate) fn not_started(p: &mut Processing, key: Key, process_id: &str) -> Result<()> {
    match awaited::get(p.txn, key)? {
        Some(waiting) => try_next(p, key, waiting, process_id),
        None => Ok(()),
    }
}

/// Sends a message that one instance has not received to the next one of the same process. If there
/// is none anywhere, the client is told so.
fn try_next(
    p: &mut Processing,
    key: Key,
    mut waiting: AwaitedCorrelation,
    process_id: &str,
) -> Result<()> {
    let next = message_subscriptions::waiting_of(p.txn, &p.tenant, &waiting.message, process_id)?;
    if let Some(next) = next {
        return messages::correlate_awaited(p, next, key, &waiting.message);
    }
    waiting.in_flight -= 1;
    if waiting.in_flight > 0 {
        awaited::set(p.txn, key, &waiting);
        return Ok(());
    }
    fail(p, key, &waiting, nobody_waits(&waiting.message));
    Ok(())
}

/// Answers a client whose message has reached no instance.
pub(crate) fn fail(
    p: &mut Processing,
    key: Key,
    waiting: &AwaitedCorrelation,
    rejection: Rejection,
) {
    let refused = value(key, &waiting.message, Key::NONE);
    p.event(key, MessageCorrelationIntent::NotCorrelated, refused);
    end(p, key, waiting, Err(rejection));
}

/// The rejection of a message that no instance waits for.
pub(crate) fn nobody_waits(message: &values::Message) -> Rejection {
    Rejection::not_found(format!(
        "Expected to correlate message '{}' with correlation key '{}', but no process instance waits for it, and it starts none. \
         A process is not started again while it has an active process instance with the same correlation key",
        message.name, message.correlation_key
    ))
}

fn end(p: &mut Processing, key: Key, waiting: &AwaitedCorrelation, result: ResponseResult) {
    awaited::delete(p.txn, key);
    expired(p, key, &waiting.message);
    if let Some(request) = waiting.request_id() {
        p.respond_to(request, result);
    }
}
