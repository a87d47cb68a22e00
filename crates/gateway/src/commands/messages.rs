//! Publication and correlation of messages.

use skep_protocol::values::{Message, MessageCorrelation};
use skep_protocol::{Command, Key, MessageCorrelationIntent, MessageIntent, RecordValue};

use super::{Gateway, Terms, check_name, variables_of};
use crate::failure::Failure;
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
    Ok(published.await?.key)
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
