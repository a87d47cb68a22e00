//! What a change needs of the broker that executes it.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use skep_admin::Reply;
use skep_protocol::PartitionId;

/// Tells why the cluster must not change now: it is fenced, or being restored.
pub type Obstacle = Box<dyn Fn() -> BoxFuture<'static, Option<String>> + Send + Sync>;

/// The disk space of a broker.
#[derive(Debug, Clone, Default, serde::Serialize, serde::Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Usage {
    /// What is free beyond the reserve.
    pub free_bytes: Option<u64>,
    /// The size of each replica's state and index.
    pub partition_bytes: BTreeMap<u32, u64>,
}

/// The broker, with its replicas, disk and internal port.
pub trait Host: Send + Sync {
    /// Opens the internal port, and moves into the partitions what only this broker has. Can be
    /// repeated.
    fn prepare_for_peers(&self) -> BoxFuture<'_, Reply<()>>;

    /// Its disk space.
    fn usage(&self) -> BoxFuture<'_, Usage>;

    /// Whether the broker runs a replica of a partition, or has data of it.
    fn has_replica(&self, partition: PartitionId) -> bool;

    /// The same for any partition.
    fn has_replicas(&self) -> bool;

    /// Why a learner that has the log must not be promoted yet.
    fn join_obstacle(&self, partition: PartitionId) -> BoxFuture<'_, Option<String>>;

    /// Why a replica must not leave yet.
    fn leave_obstacle(&self, partition: PartitionId) -> BoxFuture<'_, Option<String>>;

    /// Restarts a replica, with these voters instead of those in its log.
    fn force_voters(&self, partition: PartitionId, voters: Vec<u32>) -> BoxFuture<'_, ()>;

    /// Whether the internal port is open.
    fn has_port(&self) -> bool;

    /// Begins the growth to `count` partitions, unless it has begun. Returns whether all partitions
    /// have confirmed it. Can be repeated, also after an error (docs/internals/growth.md).
    fn grow(&self, count: u32) -> BoxFuture<'_, Reply<bool>>;
}
