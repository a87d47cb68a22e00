//! Reaches the admin service of any broker, or of a certain one, on this node or another.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::audit::Auditor;
use skep_admin::{Access, Admin, Reply, RequestError};
use skep_cluster::router::Router;
use skep_gateway::{LastPurge, Operations};
use skep_management::{Answered, Asked, Link, remote_admin};
use skep_protocol::node_message::{ManagementRequest, NodeAnswer, NodeRequest};
use skep_protocol::{FeatureLevel, NodeId};
use skep_transport::RequestError as AskError;

use crate::audit::AuditQueue;

/// The admin services, as the REST API uses them.
pub struct Operators {
    /// Answers for this node, and for any broker.
    pub admin: Arc<dyn Admin>,
    /// Reaches the other nodes.
    pub router: Arc<Router>,
    /// Timeout of another node's answer.
    pub time_limit: Duration,
    /// The last completed purge.
    pub last_purge: LastPurge,
    /// Records their operations.
    pub audit: Arc<AuditQueue>,
}

impl fmt::Debug for Operators {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Operators")
    }
}

impl Operations for Operators {
    fn last_purge(&self) -> BoxFuture<'_, Option<u64>> {
        Box::pin(self.last_purge.get(&*self.admin))
    }

    fn auditor(&self) -> Option<&dyn Auditor> {
        Some(&*self.audit)
    }

    fn feature_level(&self) -> Option<FeatureLevel> {
        let view = &self.router.view;
        (!view.led().is_empty()).then(|| view.feature_level())
    }

    fn admin(&self, broker: Option<NodeId>) -> Arc<dyn Admin> {
        match broker.filter(|broker| *broker != self.router.own) {
            None => Arc::clone(&self.admin),
            Some(broker) => admin_of(&self.router, broker, self.time_limit),
        }
    }
}

/// The admin service of another broker.
pub fn admin_of(router: &Arc<Router>, broker: NodeId, time_limit: Duration) -> Arc<dyn Admin> {
    remote_admin(link(router, Some(broker), time_limit))
}

/// The link to another broker, or to any that is connected.
pub fn link(router: &Arc<Router>, broker: Option<NodeId>, time_limit: Duration) -> Arc<dyn Link> {
    Arc::new(NodeLink {
        router: Arc::clone(router),
        broker,
        time_limit,
    })
}

struct NodeLink {
    router: Arc<Router>,
    broker: Option<NodeId>,
    time_limit: Duration,
}

impl Link for NodeLink {
    fn send(
        &self,
        asked: Asked,
        access: Access,
        least_timeout: Duration,
    ) -> BoxFuture<'_, Reply<Answered>> {
        let time_limit = self.time_limit.max(least_timeout);
        let (nodes, request) = (&self.router.nodes, request(asked));
        Box::pin(async move {
            if let Some(broker) = self.broker {
                return answered(broker, nodes.ask(broker, request, time_limit).await);
            }
            for broker in nodes.brokers() {
                match nodes.ask(broker, request.clone(), time_limit).await {
                    Err(error) if may_ask_another(access == Access::Read, &error) => {}
                    answer => return answered(broker, answer),
                }
            }
            let text = "No broker is connected to this gateway; its log says what it finds at zeebe.gateway.cluster.initialContactPoints";
            Err(RequestError::NoLeader(text.to_owned()))
        })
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

/// The message with which a broker is asked.
fn request(asked: Asked) -> bytes::Bytes {
    let request = NodeRequest::Manage(ManagementRequest {
        method: asked.method,
        target: asked.target,
        body: asked.body,
    });
    request.encode().into()
}

/// Reads the answer of a broker.
fn answered(
    broker: NodeId,
    answer: Result<bytes::Bytes, AskError>,
) -> Result<Answered, RequestError> {
    let answer = match answer {
        Ok(answer) => NodeAnswer::decode(&answer),
        Err(AskError::Timeout(_)) => {
            let text = format!("Broker {broker} did not answer in time");
            return Err(RequestError::timed_out(&text));
        }
        Err(AskError::Refused { reason, .. }) => {
            let text = format!("Broker {broker} refused: {reason}");
            return Err(RequestError::Exhausted(text));
        }
        Err(error) => {
            let text = format!("{error}. The request may have been executed");
            return Err(RequestError::Lost(text));
        }
    };
    match answer {
        Ok(NodeAnswer::Managed(status, body)) => Ok(Answered { status, body }),
        Ok(NodeAnswer::Refusal(_, reason)) => {
            let text = format!("Broker {broker} refused: {reason}");
            Err(RequestError::Failed(text))
        }
        Ok(_) => {
            let text = format!("The answer of broker {broker} does not match the request");
            Err(RequestError::Failed(text))
        }
        Err(error) => {
            let text = format!("The answer of broker {broker} cannot be read: {error}");
            Err(RequestError::Failed(text))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_broker_may_have_executed_the_request() {
        let error = answered(NodeId(1), Err(AskError::Lost(NodeId(1)))).unwrap_err();
        assert!(matches!(error, RequestError::Lost(_)));
        assert!(error.message().contains("may have been executed"));
    }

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
