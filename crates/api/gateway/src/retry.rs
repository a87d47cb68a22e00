//! Retries a command until it is answered or the time is over.
//!
//! A command is sent again only after an error or a rejection that says that it had no effect.
//! Dropping any future of this module drops the answer; the command may still be executed.

use skep_dispatch::{BrokerError, Brokers, Leader};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{Command, PartitionId, Rejection, RejectionType, ResponseResult};
use tokio::time::{Instant, sleep, timeout_at};

use crate::failure::Failure;
use crate::limits::{
    HELD_BACK_PAUSE, LATE_REFUSAL, SAME_PARTITION_PAUSE, UNKNOWN_RESOURCE_PAUSE,
    UNKNOWN_RESOURCE_RETRIES,
};
use crate::routing;

/// Sends a command to one partition until its leader answers with an event or a rejection.
pub async fn on_partition(
    brokers: &dyn Brokers,
    partition: PartitionId,
    command: &Command,
    deadline: Instant,
) -> Result<ResponseResult, Failure> {
    let begun = Instant::now();
    loop {
        let mut obstacle = None;
        let work = send_until_answered(brokers, partition, command, &mut obstacle);
        let Ok(answer) = timeout_at(deadline, work).await else {
            return Err(timed_out(command, partition, obstacle));
        };
        // The refusal must reach the client in time: unlike a timeout, it says that nothing changed.
        let patience = deadline.saturating_duration_since(begun) / 2;
        match answer? {
            Err(rejection)
                if is_held_back(command, &rejection)
                    && begun.elapsed() + HELD_BACK_PAUSE < patience => {}
            answer => return Ok(answer),
        }
        sleep(HELD_BACK_PAUSE).await;
    }
}

/// Whether a change waits until added partitions have their global state.
fn is_held_back(command: &Command, rejection: &Rejection) -> bool {
    command.intent.changes_global_state()
        && rejection.rejection_type == RejectionType::ResourceExhausted
}

/// The partition for messages with this correlation key, as soon as it can be said.
pub async fn partition_of_message(
    brokers: &dyn Brokers,
    correlation_key: &str,
    deadline: Instant,
) -> Result<PartitionId, Failure> {
    loop {
        if let Some(partition) = routing::of_message(&brokers.topology(), correlation_key)? {
            return Ok(partition);
        }
        if Instant::now() >= deadline {
            let reason = "No broker has told yet which partitions take messages";
            return Err(Failure::Undelivered(reason.to_owned()));
        }
        sleep(SAME_PARTITION_PAUSE).await;
    }
}

/// `obstacle` is set only while no attempt is open, so that the command cannot be executed any more.
async fn send_until_answered(
    brokers: &dyn Brokers,
    partition: PartitionId,
    command: &Command,
    obstacle: &mut Option<BrokerError>,
) -> Result<ResponseResult, Failure> {
    loop {
        let topology = brokers.topology();
        if topology.is_standby_read(command) {
            return Ok(brokers.execute(partition, command).await?);
        }
        topology.require_primary()?;
        match topology.leader(partition) {
            None => return Err(Failure::UnknownPartition(i64::from(partition.0))),
            Some(Leader::Inactive) => return Err(Failure::InactivePartition(partition)),
            Some(Leader::Unknown) => {
                *obstacle = Some(BrokerError::Unavailable {
                    message: "its leader is not known".to_owned(),
                });
            }
            Some(Leader::Known(_)) => {
                *obstacle = None;
                match brokers.execute(partition, command).await {
                    Ok(answer) => return Ok(answer),
                    Err(error) if not_taken_in(&error) => *obstacle = Some(error),
                    Err(error) => return Err(Failure::from(error)),
                }
            }
        }
        sleep(SAME_PARTITION_PAUSE).await;
    }
}

fn not_taken_in(error: &BrokerError) -> bool {
    matches!(
        error,
        BrokerError::PartitionLeaderMismatch { .. } | BrokerError::Unavailable { .. }
    )
}

fn timed_out(command: &Command, partition: PartitionId, obstacle: Option<BrokerError>) -> Failure {
    let intent = command.intent.name();
    match obstacle {
        Some(error) => Failure::Undelivered(format!(
            "{intent} could not be brought to partition {partition}: {error}"
        )),
        None => Failure::TimedOut(format!(
            "{intent} was not answered by partition {partition}; it may or may not be executed"
        )),
    }
}

/// Tries one partition after another, from the `start`th on, until one answers with an event or a
/// rejection.
pub async fn on_any_partition(
    brokers: &dyn Brokers,
    start: u32,
    command: &Command,
    deadline: Instant,
) -> Result<ResponseResult, Failure> {
    let (_, answer) = in_turn(brokers, start, command, deadline).await?;
    Ok(answer)
}

/// The same for a command about a deployed resource. A partition that does not know the resource
/// may not have received it yet. Then the deployment partition is asked as soon as it has a leader,
/// and its answer counts.
pub async fn on_any_partition_that_knows(
    brokers: &dyn Brokers,
    start: u32,
    command: &Command,
    deadline: Instant,
    is_unknown: fn(&Rejection) -> bool,
) -> Result<ResponseResult, Failure> {
    let (partition, answer) = in_turn(brokers, start, command, deadline).await?;
    match answer {
        Err(rejection) if partition != DEPLOYMENT_PARTITION && is_unknown(&rejection) => {}
        answer => return Ok(answer),
    }
    on_partition(brokers, DEPLOYMENT_PARTITION, command, deadline).await
}

/// The same for a command that only one partition may execute. It is asked again for a while, until
/// it has received the resource.
pub async fn on_partition_that_will_know(
    brokers: &dyn Brokers,
    partition: PartitionId,
    command: &Command,
    deadline: Instant,
    is_unknown: fn(&Rejection) -> bool,
) -> Result<ResponseResult, Failure> {
    let mut retries = UNKNOWN_RESOURCE_RETRIES;
    loop {
        let answer = on_partition(brokers, partition, command, deadline).await?;
        match &answer {
            Err(rejection)
                if partition != DEPLOYMENT_PARTITION && retries > 0 && is_unknown(rejection) => {}
            _ => return Ok(answer),
        }
        retries -= 1;
        sleep(UNKNOWN_RESOURCE_PAUSE).await;
    }
}

async fn in_turn(
    brokers: &dyn Brokers,
    start: u32,
    command: &Command,
    deadline: Instant,
) -> Result<(PartitionId, ResponseResult), Failure> {
    let topology = brokers.topology();
    if topology.partition_count() == 0 {
        return Err(Failure::NoTopology);
    }
    topology.require_primary()?;
    let mut causes = Vec::new();
    for partition in routing::candidates(&topology, start) {
        let sent = Instant::now();
        match timeout_at(deadline, brokers.execute(partition, command)).await {
            Ok(Ok(answer)) => return Ok((partition, answer)),
            // The delays of several full queues must not add up.
            Ok(Err(error)) if error.is_overload() && sent.elapsed() >= LATE_REFUSAL => {
                return Err(error.into());
            }
            Ok(Err(error)) if may_go_elsewhere(&error) => causes.push(error),
            Ok(Err(error)) => return Err(Failure::from(error)),
            // The command may have been executed: no other partition must execute it again.
            Err(_) => return Err(timed_out(command, partition, None)),
        }
    }
    // Overload is the one failure that must be cheap, and its short text says everything.
    if causes.iter().all(BrokerError::is_overload)
        && let Some(cause) = causes.pop()
    {
        return Err(cause.into());
    }
    Err(Failure::PartitionsExhausted(causes))
}

fn may_go_elsewhere(error: &BrokerError) -> bool {
    not_taken_in(error) || matches!(error, BrokerError::ResourceExhausted { .. })
}
