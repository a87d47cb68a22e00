//! The management API's interface to a standalone gateway.

use std::sync::Arc;

use skep_cluster::access_checks::AccessChecks;
use skep_cluster::router::Router;
use skep_cluster::topology::ClusterView;
use skep_management::{Health, Node};
use skep_protocol::PartitionId;

use crate::metrics::gateway::GatewayMetrics;

/// A standalone gateway for the management API.
pub struct GatewayAdmin {
    /// Reaches the brokers.
    pub router: Arc<Router>,
    /// Tells whether the brokers refuse it.
    pub checks: Arc<AccessChecks>,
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
        let mut health = health(&self.router.view);
        health.ready &= self.checks.own_refusal().is_none();
        health
    }

    fn problems(&self) -> Vec<String> {
        let mut problems = self.router.view.problems();
        problems.extend(self.checks.own_refusal());
        problems
    }

    fn metrics(&self) -> String {
        let router = &self.router;
        self.metrics.render(&router.view.topology(), &router.stats)
    }
}
