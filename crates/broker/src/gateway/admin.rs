//! The management API's interface to a standalone gateway.

use std::sync::Arc;

use skep_cluster::router::Router;
use skep_cluster::topology::ClusterView;
use skep_management::{Health, Node};
use skep_protocol::PartitionId;

use crate::metrics::gateway::GatewayMetrics;

/// A standalone gateway for the management API.
pub struct GatewayAdmin {
    /// Reaches the brokers.
    pub router: Arc<Router>,
    /// The gateway's metrics.
    pub metrics: GatewayMetrics,
}

/// The gateway has started when it has found a broker, and is ready when some partition has a
/// leader.
pub fn health(view: &ClusterView) -> Health {
    let topology = view.topology();
    let mut partitions = (1..=topology.partition_count()).map(PartitionId);
    Health {
        started: topology.partition_count() > 0,
        ready: partitions.any(|partition| topology.has_leader(partition)),
        alive: true,
    }
}

impl Node for GatewayAdmin {
    fn health(&self) -> Health {
        health(&self.router.view)
    }

    fn problems(&self) -> Vec<String> {
        self.router.view.problems()
    }

    fn metrics(&self) -> String {
        let router = &self.router;
        self.metrics.render(&router.view.topology(), &router.stats)
    }
}
