//! Publication and correlation of messages.

use skep_dispatch::Brokers;
use skep_protocol::values::{Message, MessageCorrelation, MessageSubscription};
use skep_protocol::{
    Command, Key, MessageCorrelationIntent, MessageIntent, MessageSubscriptionIntent, PartitionId,
    RecordValue,
};
use skep_system::backoff::Backoff;
use tokio::time::{Instant, sleep, timeout};

use super::{Gateway, Terms, check_name, variables_of};
use crate::failure::Failure;
use crate::limits::{DISTRIBUTION_PAUSE_MAX, DISTRIBUTION_PAUSE_MIN, QUEUED_MESSAGE_WAIT_MAX};
use crate::retry;

/// Publishes a message. Returns its key.
pub async fn publish(
    gateway: &Gateway,
    mut message: Message,
    terms: Terms,
) -> Result<Key, Failure> {
    check_name("message name", &message.name)?;
    check_name("correlation key", &message.correlation_key)?;
    check_name("message id", &message.message_id)?;
    message.variables = variables_of(message.variables)?;
    message.deadline = -1;
    let (brokers, key) = (&*gateway.brokers, &message.correlation_key);
    let partition = retry::partition_of_message(brokers, key, terms.deadline).await?;
    let command = terms.sign(Command::new(Key::NONE, MessageIntent::Publish, message));
    let published = gateway.on_partition(partition, &command, terms.deadline);
    let event = published.await?;
    if let RecordValue::Message(message) = event.value
        && message.is_queued
    {
        let value = MessageSubscription {
            correlation_key: message.correlation_key,
            ..MessageSubscription::default()
        };
        let probe = Command::new(event.key, MessageSubscriptionIntent::Dequeue, value)
            .in_tenant(terms.tenant);
        // The answer still has to reach the client in time.
        let limit = terms.deadline.saturating_duration_since(Instant::now()) / 2;
        let dequeued = Box::pin(until_dequeued(brokers, partition, &probe));
        let _ = timeout(limit.min(QUEUED_MESSAGE_WAIT_MAX), dequeued).await;
    }
    Ok(event.key)
}

/// Waits until a message has left its queue, so that the client's next command cannot close the
/// subscription before. The message is durable already, so a failure only ends the wait.
async fn until_dequeued(brokers: &dyn Brokers, partition: PartitionId, probe: &Command) {
    let mut backoff = Backoff::new(DISTRIBUTION_PAUSE_MIN, DISTRIBUTION_PAUSE_MAX);
    while let Ok(Ok(_)) = brokers.dry_run(partition, probe).await {
        sleep(backoff.advance()).await;
    }
}

/// Gives a message to an instance that waits for it now, and waits until the instance has it. The
/// answer names the instance.
pub async fn correlate(
    gateway: &Gateway,
    mut message: MessageCorrelation,
    terms: Terms,
) -> Result<MessageCorrelation, Failure> {
    check_name("message name", &message.name)?;
    check_name("correlation key", &message.correlation_key)?;
    message.variables = variables_of(message.variables)?;
    let (brokers, key) = (&*gateway.brokers, &message.correlation_key);
    let partition = retry::partition_of_message(brokers, key, terms.deadline).await?;
    let command = terms.sign(Command::new(
        Key::NONE,
        MessageCorrelationIntent::Correlate,
        message,
    ));
    let correlated = gateway.on_partition(partition, &command, terms.deadline);
    let event = correlated.await?;
    match event.value {
        RecordValue::MessageCorrelation(correlated) => Ok(correlated),
        _ => Err(Failure::unexpected_answer("CORRELATE", &event)),
    }
}
