//! Broadcasting of signals.

use futures::future::try_join_all;
use skep_protocol::access::{IdSet, Permission, ResourceType};
use skep_protocol::values::Signal;
use skep_protocol::{Command, Intent, Key, PartitionId, SignalIntent};

use super::{Gateway, Terms, check_name, dry_runs, variables_of};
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
    check_receivers(gateway, &signal.signal_name, &terms).await?;
    let intent = Intent::from(SignalIntent::Broadcast);
    let command = terms.sign(Command::new(Key::NONE, intent, signal));
    let start = gateway.creations.next();
    let event = retry::on_any_partition(&*gateway.brokers, start, &command, terms.deadline)
        .await?
        .map_err(|rejection| Failure::Rejected { intent, rejection })?;
    super::distribution::wait(&*gateway.brokers, &event, terms.deadline).await;
    Ok(event.key)
}

/// Asks every partition whether the caller may update the instances that wait for the signal. The
/// accepting partition knows all start events, but only its own instances.
async fn check_receivers(gateway: &Gateway, name: &str, terms: &Terms) -> Result<(), Failure> {
    let may_update_all = terms.rights.as_ref().is_none_or(|rights| {
        *rights.ids(
            ResourceType::ProcessDefinition,
            Permission::UpdateProcessInstance,
        ) == IdSet::All
    });
    let brokers = &*gateway.brokers;
    let count = brokers.topology().partition_count();
    if may_update_all || count == 1 {
        return Ok(());
    }
    let signal = Signal {
        signal_name: name.to_owned(),
        ..Signal::default()
    };
    let probe = terms.sign(Command::new(Key::NONE, SignalIntent::Broadcast, signal));
    let check = |id| dry_runs::on_partition(brokers, PartitionId(id), &probe, terms.deadline);
    try_join_all((1..=count).map(check)).await.map(drop)
}
