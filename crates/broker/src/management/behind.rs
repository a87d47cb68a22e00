//! By how much the backup store is behind, with a continuous backup. Each leader knows it for its
//! partition.

use std::time::Duration;

use futures::future::join_all;
use skep_admin::GetBroker;
use skep_protocol::PartitionId;

use crate::management::ManagedNode;
use crate::operations::admin_of;

/// How long a leader may take to answer. Who asks does without.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The milliseconds of work that would be lost with all brokers: those of the partition that is the
/// most behind. `None` without a continuous backup, or if a leader does not tell.
pub async fn all(node: &ManagedNode) -> Option<u64> {
    if !node.keeper.continuous {
        return None;
    }
    let partitions = (1..=node.partitions.count()).map(|id| of_cluster(node, PartitionId(id)));
    let all: Option<Vec<u64>> = join_all(partitions).await.into_iter().collect();
    all?.into_iter().max()
}

/// The same of a partition that this node leads.
pub fn here(node: &ManagedNode, partition: PartitionId) -> Option<u64> {
    let journals = node.exporters.journals().all();
    let (_, shown, committed) = journals.into_iter().find(|(id, ..)| *id == partition)?;
    let (time, _) = shown.behind(committed.bytes())?;
    u64::try_from(time.as_millis()).ok()
}

async fn of_cluster(node: &ManagedNode, partition: PartitionId) -> Option<u64> {
    let leader = node.router.view.leader(partition)?;
    if leader == node.router.own {
        return here(node, partition);
    }
    let admin = admin_of(&node.router, leader, TIMEOUT);
    let replicas = admin.call(GetBroker {}).await.ok()?.replicas;
    let replica = replicas
        .iter()
        .find(|one| one.partition_id == partition.0)?;
    replica.journal_delay_ms
}
