//! Broadcasting of signals.

use skep_protocol::values::Signal;
use skep_protocol::{Command, Intent, Key, SignalIntent};

use super::{Gateway, Terms, check_name, variables_of};
use crate::failure::Failure;
use crate::retry;

/// Broadcasts a signal. Any partition accepts it and distributes it to the others. Returns its key.
pub async fn broadcast(
    gateway: &Gateway,
    mut signal: Signal,
    terms: Terms,
) -> Result<Key, Failure> {
    check_name("signal name", &signal.signal_name)?;
    signal.variables = variables_of(signal.variables)?;
    let intent = Intent::from(SignalIntent::Broadcast);
    let command = terms.sign(Command::new(Key::NONE, intent, signal));
    let start = gateway.creations.next();
    let event = retry::on_any_partition(&*gateway.brokers, start, &command, terms.deadline)
        .await?
        .map_err(|rejection| Failure::Rejected { intent, rejection })?;
    super::distribution::wait(&*gateway.brokers, &event, terms.deadline).await;
    Ok(event.key)
}
