//! Listeners of all user tasks. The engine checks them, and gives them to all partitions.

use std::time::Duration;

use skep_dispatch::Brokers;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{GlobalListener, GlobalListenerBatch};
use skep_protocol::{Command, GlobalListenerBatchIntent, GlobalListenerIntent, Key, RecordValue};
use tokio::time::Instant;

use super::{Gateway, Terms, check_name};
use crate::failure::Failure;
use crate::retry;

/// Longest id.
const ID_CHARACTERS_MAX: usize = 256;

/// Creates, changes or deletes a listener, as the intent says. Returns it.
pub async fn change(
    gateway: &Gateway,
    intent: GlobalListenerIntent,
    listener: GlobalListener,
    terms: Terms,
) -> Result<GlobalListener, Failure> {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "_~@.+-".contains(letter);
    let id = &listener.id;
    if id.is_empty() || id.len() > ID_CHARACTERS_MAX || !id.chars().all(is_allowed) {
        return Err(Failure::Invalid(format!(
            "The value for id is '{id}' but must have 1 to {ID_CHARACTERS_MAX} characters, only letters, digits and _~@.+-."
        )));
    }
    check_name("type", &listener.job_type)?;
    let command = terms.sign(Command::new(Key::NONE, intent, listener));
    let event = gateway
        .on_partition(DEPLOYMENT_PARTITION, &command, terms.deadline)
        .await?;
    match event.value {
        RecordValue::GlobalListener(listener) => Ok(listener),
        _ => Err(Failure::unexpected_answer(
            "a change of a global listener",
            &event,
        )),
    }
}

/// Makes these the listeners that the configuration has, in place of those that it had. Returns why
/// that was not possible.
pub async fn configure(
    brokers: &dyn Brokers,
    listeners: Vec<GlobalListener>,
    time_limit: Duration,
) -> Result<(), String> {
    let configured = async {
        let intent = GlobalListenerBatchIntent::Configure;
        let value = GlobalListenerBatch {
            task_listeners: listeners,
            ..GlobalListenerBatch::default()
        };
        let command = Command::new(Key::NONE, intent, value);
        let deadline = Instant::now() + time_limit;
        let answer = retry::on_partition(brokers, DEPLOYMENT_PARTITION, &command, deadline).await?;
        let event = answer.map_err(|rejection| Failure::Rejected {
            intent: command.intent,
            rejection,
        })?;
        super::distribution::wait(brokers, &event, deadline).await;
        Ok(())
    };
    let configured: Result<(), Failure> = configured.await;
    configured.map_err(|failure| failure.to_string())
}
