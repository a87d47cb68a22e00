//! Distribution: other partitions execute the same command.
//!
//! Channels deliver the command to each partition once and in order. This module records the
//! progress: the distributing partition knows which partitions still have to acknowledge the
//! command.
//!
//! **Invariant**: a distribution has the key of its command. The partition in this key receives the
//! acknowledgements.

use skep_protocol::values::CommandDistribution;
use skep_protocol::{Command, CommandDistributionIntent, Key, PartitionId, RecordValue, Rejection};

use crate::behaviours::{channel, deployments};
use crate::processing::{Processing, Result};
use crate::tables::{distributions, processes};

/// All partitions but this one.
pub(crate) fn others(p: &mut Processing) -> Result<Vec<PartitionId>> {
    Ok((1..=p.partition_count()?)
        .map(PartitionId)
        .filter(|partition| *partition != p.config.partition)
        .collect())
}

/// The partition that assigned a key, which must be one of ours.
pub(crate) fn partition_of(key: Key) -> PartitionId {
    PartitionId(u32::try_from(key.partition()).expect("the key was given by one of our partitions"))
}

/// Distributes a command to other partitions.
pub(crate) fn distribute(
    p: &mut Processing,
    command: &Command,
    targets: &[PartitionId],
) -> Result<()> {
    if targets.is_empty() {
        return Ok(());
    }
    let (key, intent) = (command.key, command.intent);
    let started = CommandDistribution::new(p.config.partition, intent);
    let started = started.with_value(&without_content(&command.value));
    p.event(key, CommandDistributionIntent::Started, started);
    distributions::begin(p.txn, key, targets);
    for &target in targets {
        let distributing = CommandDistribution::new(target, intent);
        p.event(key, CommandDistributionIntent::Distributing, distributing);
        channel::send(p, target, command.clone())?;
    }
    Ok(())
}

/// Removes a deployment's resources, which are in other records already.
fn without_content(value: &RecordValue) -> RecordValue {
    let mut value = value.clone();
    if let RecordValue::Deployment(deployment) = &mut value {
        deployments::clear_content(deployment);
    }
    value
}

/// Acknowledges a distributed command after its evaluation on this partition.
pub(crate) fn acknowledge(p: &mut Processing, command: &Command) -> Result<()> {
    let done = CommandDistribution::new(p.config.partition, command.intent);
    let intent = CommandDistributionIntent::Acknowledge;
    let acknowledge = Command::new(command.key, intent, done);
    channel::send(p, partition_of(command.key), acknowledge)
}

/// Handles the acknowledgement of a partition that has evaluated a distributed command.
pub(crate) fn acknowledged(
    p: &mut Processing,
    command: &Command,
    done: &CommandDistribution,
) -> Result<()> {
    let (key, partition) = (command.key, PartitionId(done.partition_id));
    if !distributions::pending(p.txn, key)?.contains(&partition) {
        let reason = format!(
            "Expected to find pending distribution with key {key} for partition {partition}, but no pending distribution was found."
        );
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    }
    let finished = distributions::acknowledged(p.txn, key, partition)?;
    p.event(key, CommandDistributionIntent::Acknowledged, done.clone());
    let Some(released) = finished else {
        return Ok(());
    };
    for resource_name in released {
        processes::delete_resource(p.txn, key, &resource_name);
    }
    let mut finished = done.clone();
    finished.partition_id = p.config.partition.0;
    p.event(key, CommandDistributionIntent::Finished, finished);
    Ok(())
}
