//! Instances that a message starts on the partition of its business id.
//!
//! The partition of a business id knows which instances have it, so it starts them. The message is
//! on the partition of its correlation key, which knows whether the key is occupied. The two may
//! differ:
//!
//! ```text
//! message's side                                      business id's side
//! (occupies the key)        ── REQUEST ────────────▶  REQUESTED, starts the instance
//! STARTED                   ◀─ START ───────────────
//! UNIQUENESS_REJECTED       ◀─ REJECT_UNIQUENESS ───  (an instance has the business id)
//! (frees the key, waits)
//! NO_SUBSCRIPTION_REJECTED  ◀─ REJECT_NO_SUBSCRIPTION (the process does not start so)
//! RELEASED                  ◀─ RELEASE ─────────────  (an instance has ended)
//! ```
//!
//! An instance that ends sends RELEASE for its correlation key to the partition of that key, and for
//! its business id to all partitions whose messages wait for it.
//!
//! This file has what is sent. What it causes is in [`super::message_starts`].

use skep_protocol::{
    Command, Intent, Key, MessageStartCorrelationKeyLockReleaseIntent as ReleaseIntent,
    MessageStartProcessInstanceRequestIntent as RequestIntent, PartitionId, RecordValue, routing,
    values,
};

use crate::behaviours::{channel, distribution};
use crate::processing::{Processing, Result};

/// The partition that starts instances with a business id, if it is another one.
pub(crate) fn partition_of(p: &Processing, business_id: &str) -> Option<PartitionId> {
    // Also without uniqueness: it can be enabled later, and must then find the running instances.
    if business_id.is_empty() {
        return None;
    }
    let partition = routing::message_partition(business_id, p.config.message_partitions);
    (partition != p.config.partition).then_some(partition)
}

/// Asks another partition to start an instance.
pub(crate) fn request(
    p: &mut Processing,
    partition: PartitionId,
    request: values::MessageStartProcessInstanceRequest,
) -> Result<()> {
    let key = Key(request.message_key);
    let request = Command::new(key, RequestIntent::Request, request);
    channel::send(p, partition, request)
}

/// Answers the partition of the message.
pub(crate) fn answer(
    p: &mut Processing,
    request: &values::MessageStartProcessInstanceRequest,
    intent: RequestIntent,
    process_instance: Key,
) -> Result<()> {
    let key = Key(request.message_key);
    let answer = values::MessageStartProcessInstanceRequest {
        process_instance_key: process_instance.0,
        ..without_variables(request)
    };
    let answer = Command::new(key, intent, answer);
    let target = distribution::partition_of(key);
    if intent != RequestIntent::Start {
        return channel::send(p, target, answer);
    }
    // Queued messages must find the subscriptions of the new instance.
    channel::defer(p, target, answer);
    Ok(())
}

/// The request for records: its command has the variables.
pub(crate) fn without_variables(
    request: &values::MessageStartProcessInstanceRequest,
) -> values::MessageStartProcessInstanceRequest {
    values::MessageStartProcessInstanceRequest {
        variables: String::new(),
        ..request.clone()
    }
}

/// Tells another partition what an instance has left.
pub(crate) fn release(
    p: &mut Processing,
    partition: PartitionId,
    release: values::MessageStartCorrelationKeyLockRelease,
) -> Result<()> {
    // An instance that ends at once must be reported as started first.
    if p.deferred
        .iter()
        .any(|(_, answer)| answer.intent == RequestIntent::Start.into())
    {
        channel::send_deferred(p)?;
    }
    let key = Key(release.process_instance_key);
    let release = Command::new(key, ReleaseIntent::Release, release);
    channel::send(p, partition, release)
}

/// Answers a request whose evaluation has failed: the message's side keeps the correlation key
/// occupied until then.
pub(crate) fn gave_up(p: &mut Processing, command: &Command) -> Result<()> {
    match (command.intent, &command.value) {
        (
            Intent::MessageStartProcessInstanceRequest(RequestIntent::Request),
            RecordValue::MessageStartProcessInstanceRequest(request),
        ) => answer(p, request, RequestIntent::RejectNoSubscription, Key::NONE),
        _ => Ok(()),
    }
}
