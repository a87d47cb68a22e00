//! The management API's interface to a standalone gateway.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_cluster::router::Router;
use skep_cluster::topology::ClusterView;
use skep_management::{Answered, Asked, GatewayNode, Health, RequestError};
use skep_protocol::PartitionId;
use skep_transport::RequestError as AskError;

use crate::metrics::gateway::GatewayMetrics;
use crate::operations::{answered, request};

/// A standalone gateway for the management API.
pub struct GatewayAdmin {
    /// Reaches the brokers.
    pub router: Arc<Router>,
    /// The gateway's metrics.
    pub metrics: GatewayMetrics,
    /// Timeout of a broker's answer.
    pub time_limit: Duration,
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

impl GatewayAdmin {
    /// Asks a broker. Asks another one if the first has certainly not executed the request, or if
    /// executing it twice is harmless.
    async fn ask(&self, asked: Asked) -> Result<Answered, RequestError> {
        let reads = matches!(asked.method.as_str(), "GET" | "HEAD");
        let request = request(asked);
        for broker in self.router.nodes.brokers() {
            let nodes = &self.router.nodes;
            match nodes.ask(broker, request.clone(), self.time_limit).await {
                Err(error) if may_ask_another(reads, &error) => {}
                answer => return answered(broker, answer),
            }
        }
        Err(RequestError::NoLeader(
            "No broker is connected to this gateway; its log says what it finds at zeebe.gateway.cluster.initialContactPoints".to_owned(),
        ))
    }
}

/// An unreachable broker has executed nothing. If the connection was lost, the broker may have
/// executed the request, which is harmless if the request only reads. A broker that did not answer
/// has used up the time.
fn may_ask_another(reads: bool, error: &AskError) -> bool {
    match error {
        AskError::NotSent(_) => true,
        AskError::Lost(_) => reads,
        AskError::Timeout(_) | AskError::Refused { .. } => false,
    }
}

impl GatewayNode for GatewayAdmin {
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

    fn relay(&self, asked: Asked) -> BoxFuture<'_, Result<Answered, RequestError>> {
        Box::pin(self.ask(asked))
    }
}

#[cfg(test)]
mod tests {
    use skep_protocol::NodeId;

    use super::*;

    #[test]
    fn only_reads_are_retried_elsewhere_after_a_lost_connection() {
        let lost = AskError::Lost(NodeId(1));
        assert!(may_ask_another(true, &lost));
        assert!(!may_ask_another(false, &lost));
        let away = AskError::NotSent(skep_transport::SendError::NotConnected(NodeId(1)));
        assert!(may_ask_another(false, &away));
        assert!(!may_ask_another(true, &AskError::Timeout(NodeId(1))));
    }
}
