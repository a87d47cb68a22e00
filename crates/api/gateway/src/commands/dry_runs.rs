//! Dry runs: what a command would do, as the engine says.
//!
//! **Invariant**: no broker ever executes a dry run. It is a request of its own kind.

use skep_dispatch::{BrokerError, Brokers};
use skep_protocol::preview::Preview;
use skep_protocol::{Command, PartitionId};
use tokio::time::{Instant, sleep, timeout_at};

use super::{Gateway, Terms};
use crate::failure::Failure;
use crate::limits::SAME_PARTITION_PAUSE;
use crate::routing;

/// Asks the partition that has the command's entity what the command would do. Returns the
/// rejection that the command itself would get as a failure.
pub async fn preview(
    gateway: &Gateway,
    command: Command,
    terms: Terms,
) -> Result<Preview, Failure> {
    let command = terms.sign(command);
    let partition = routing::of_key(&gateway.brokers.topology(), command.key.0)?;
    on_partition(&*gateway.brokers, partition, &command, terms.deadline).await
}

/// The same on a given partition.
pub async fn on_partition(
    brokers: &dyn Brokers,
    partition: PartitionId,
    command: &Command,
    deadline: Instant,
) -> Result<Preview, Failure> {
    let mut obstacle = BrokerError::Timeout;
    let tried = async {
        loop {
            // It changes nothing, so that it could always be sent again. But only another leader
            // can give another answer.
            match brokers.dry_run(partition, command).await {
                Err(
                    error @ (BrokerError::PartitionLeaderMismatch { .. }
                    | BrokerError::Unavailable { .. }
                    | BrokerError::ConnectionLost { .. }),
                ) => obstacle = error,
                tried => return tried,
            }
            sleep(SAME_PARTITION_PAUSE).await;
        }
    };
    let tried = timeout_at(deadline, tried).await;
    let tried = tried.map_err(|_| {
        let intent = command.intent.name();
        let reason = format!("the dry run of {intent} had no answer: {obstacle}");
        Failure::TimedOut(reason)
    })?;
    tried?.map_err(|rejection| Failure::Rejected {
        intent: command.intent,
        rejection,
    })
}
