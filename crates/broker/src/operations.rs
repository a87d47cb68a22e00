//! What operators ask of the brokers through the gateway: of any broker, or of each for itself. The
//! management API of a broker answers, on this node or another.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_cluster::router::Router;
use skep_gateway::{Operated, Operation, Operations};
use skep_management::{Answered, Asked, ForClients, RequestError, refused};
use skep_protocol::NodeId;
use skep_protocol::node_message::{ManagementRequest, NodeAnswer, NodeRequest};
use skep_transport::RequestError as AskError;

/// Reaches the management API of the brokers.
pub struct Operators {
    /// Answers for this node, and for any broker.
    pub clients: ForClients,
    /// Reaches the other nodes.
    pub router: Arc<Router>,
    /// Timeout of another node's answer.
    pub time_limit: Duration,
}

impl fmt::Debug for Operators {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Operators")
    }
}

impl Operations for Operators {
    fn ask(&self, broker: Option<NodeId>, operation: Operation) -> BoxFuture<'_, Operated> {
        let asked = Asked {
            method: operation.method.to_owned(),
            target: operation.target,
            body: operation.body,
        };
        Box::pin(async move {
            let answered = match broker.filter(|broker| *broker != self.router.own) {
                None => self.clients.answer(asked).await,
                Some(broker) => {
                    let request = request(asked);
                    let nodes = &self.router.nodes;
                    let answer = nodes.ask(broker, request, self.time_limit).await;
                    answered(broker, answer).unwrap_or_else(|error| refused(&error))
                }
            };
            let Answered { status, body } = answered;
            Operated { status, body }
        })
    }
}

/// Another broker's report about itself. It lacks the fields that its release does not know.
pub async fn report_of(
    router: &Router,
    broker: NodeId,
    time_limit: Duration,
) -> Result<serde_json::Value, RequestError> {
    let asked = Asked {
        method: "GET".to_owned(),
        target: "/v2/brokers/own".to_owned(),
        body: Vec::new(),
    };
    let answer = router.nodes.ask(broker, request(asked), time_limit).await;
    Ok(serde_json::from_slice(&answered(broker, answer)?.body).unwrap_or_default())
}

/// The message with which a broker is asked.
pub fn request(asked: Asked) -> bytes::Bytes {
    let request = NodeRequest::Manage(ManagementRequest {
        method: asked.method,
        target: asked.target,
        body: asked.body,
    });
    request.encode().into()
}

/// Reads the answer of a broker.
pub fn answered(
    broker: NodeId,
    answer: Result<bytes::Bytes, AskError>,
) -> Result<Answered, RequestError> {
    let answer = match answer {
        Ok(answer) => NodeAnswer::decode(&answer),
        Err(AskError::Timeout(_)) => {
            let text = format!("Broker {broker} did not answer in time");
            return Err(RequestError::Timeout(text));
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
    fn lost_broker_is_reported_as_bad_gateway() {
        let error = answered(NodeId(1), Err(AskError::Lost(NodeId(1)))).unwrap_err();
        assert_eq!(error.status(), 502);
        assert!(error.message().contains("may have been executed"));
    }
}
