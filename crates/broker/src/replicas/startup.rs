//! Starts the replicas of a node, except those that wait for the answers of other brokers.

use skep_log::GroupId;
use skep_partition::Receiver;
use skep_partition::thread::ReplicaThread;
use skep_protocol::PartitionId;

use crate::replicas::waiting::WaitingReplicas;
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
    let mut replicas = Vec::new();
    let mut waiting = Vec::new();
    for (receiver, partition) in receivers.into_iter().zip(partitions.iter()) {
        if shared.config.cluster.internal.is_some() && has_nothing(shared, partition.id) {
            waiting.push((partition.id, receiver));
            continue;
        }
        ownership.write();
        replicas.extend(start(shared, &ownership, partition, receiver).await);
    }
    let waiting = (!waiting.is_empty()).then(|| WaitingReplicas::new(shared, ownership, waiting));
    (replicas, waiting)
}

/// Whether this broker has neither a store nor a log of a partition.
fn has_nothing(shared: &Shared, id: PartitionId) -> bool {
    let log = shared.log.group(GroupId(id.0));
    let is_unused = log.next_index().is_ok_and(|next| next == 0);
    !shared.data.has_store(id.0) && is_unused && log.meta().is_ok_and(|meta| meta.is_none())
}
