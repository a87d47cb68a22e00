//! Starts the replicas of a node, except those that wait for the answers of other brokers.

use std::sync::atomic::Ordering;

use skep_partition::Receiver;
use skep_partition::thread::ReplicaThread;

use crate::replicas::waiting::{WaitingReplicas, needs_roll_call};
use crate::replicas::{Shared, start};

/// Starts every replica of this node. A replica that cannot start is marked as failed, and the
/// others continue. If there is no data of a partition, but other brokers may know more about it,
/// the replica waits for their answers; such replicas are returned apart.
///
/// If the data directory belongs to another broker, no replica starts.
pub async fn start_replicas(
    shared: &Shared,
    receivers: Vec<Receiver>,
) -> (Vec<ReplicaThread>, Option<WaitingReplicas>) {
    let partitions = &shared.router.local.partitions;
    let Some(ownership) = shared.router.nodes.ownership().cloned() else {
        return (Vec::new(), None);
    };
    let (view, max) = (&shared.router.view, shared.config.cluster.max_feature_level);
    view.allow_feature_level(max, ownership.led().is_empty());
    let is_held = shared.membership.hold().is_some();
    let mut replicas = Vec::new();
    let mut waiting = Vec::new();
    for (receiver, partition) in receivers.into_iter().zip(partitions.iter()) {
        if is_held || needs_roll_call(shared, partition.id) {
            partition.is_waiting.store(true, Ordering::Release);
            waiting.push((partition.id, receiver));
            continue;
        }
        ownership.write();
        replicas.extend(start(shared, &ownership, partition, receiver).await);
    }
    let waiting = (!waiting.is_empty()).then(|| WaitingReplicas::new(shared, ownership, waiting));
    (replicas, waiting)
}
