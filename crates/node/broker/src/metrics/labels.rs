//! Labels that several metrics share, and functions to register and set metrics.

use std::sync::atomic::Ordering;

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::registry::{Metric, Registry};

pub(crate) use skep_backup_service::metrics::OfPartition;

/// A partition, as Zeebe labels metrics of its consensus.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
#[allow(non_snake_case, reason = "as Zeebe spells it")]
pub(crate) struct InGroup {
    pub partitionGroupName: &'static str,
    pub partition: u32,
}

/// Zeebe's name for the group of all partitions.
pub(crate) const GROUP: &str = "raft-partition";

/// A follower's replica of a partition.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
#[allow(non_snake_case, reason = "as Zeebe spells it")]
pub(crate) struct Follower {
    partitionGroupName: &'static str,
    partition: u32,
    follower: u64,
}

impl Follower {
    /// The labels for a follower's replica of a partition.
    pub fn of(partition: u32, follower: u64) -> Follower {
        Follower {
            partitionGroupName: GROUP,
            partition,
            follower,
        }
    }
}

/// Registers a metric.
pub(crate) fn register<M: Clone + Default + Metric>(
    registry: &mut Registry,
    name: &str,
    help: &str,
) -> M {
    let metric = M::default();
    registry.register(name, help, metric.clone());
    metric
}

/// Sets a counter to a value counted elsewhere.
pub(crate) fn store(counter: &Counter, value: u64) {
    counter.inner().store(value, Ordering::Relaxed);
}
