//! The other replicas of a partition, as the layout in effect has them.

use std::sync::Arc;

use skep_config::ClusterConfig;
use skep_protocol::{NodeId, PartitionId};

use crate::catch_up::fetch::Leader;

/// Gives the connection to a broker.
pub type Connect = Arc<dyn Fn(NodeId) -> Arc<dyn Leader> + Send + Sync>;

/// The other replicas of a partition.
#[derive(Clone)]
pub struct Others {
    /// The partition.
    pub partition: PartitionId,
    /// This broker.
    pub own: NodeId,
    /// Provides the layout.
    pub cluster: ClusterConfig,
    /// Provides the connections.
    pub connect: Connect,
}

impl Others {
    /// Their brokers. A learner is among them, since the layout learns of its promotion late.
    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> {
        let all = self
            .cluster
            .layout()
            .replicas_with_learner(self.partition.0);
        all.into_iter().map(NodeId).filter(|node| *node != self.own)
    }

    /// Whether this broker's replica is a learner.
    pub(super) fn is_learner(&self) -> bool {
        let learner = self.cluster.layout().learner;
        learner.is_some_and(|it| (it.partition, it.broker) == (self.partition.0, self.own.0))
    }
}
