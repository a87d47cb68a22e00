//! Why a message was not sent or a request not answered.

use skep_protocol::NodeId;
use thiserror::Error;

/// A message was not queued and will not arrive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum SendError {
    /// The node is not connected.
    #[error("node {0} is not connected")]
    NotConnected(NodeId),
    /// The queue is full: the node is slower than its messages.
    #[error("too many messages to node {0} are waiting")]
    Full(NodeId),
    /// The message exceeds the largest frame.
    #[error("{bytes} bytes for node {node} exceed what one message can hold")]
    TooLarge {
        /// The receiver.
        node: NodeId,
        /// The message's size.
        bytes: usize,
    },
}

/// A request got no answer.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum RequestError {
    /// The request was not sent.
    #[error(transparent)]
    NotSent(#[from] SendError),
    /// The connection ended; the request may or may not have been served.
    #[error("the connection to node {0} ended before it answered")]
    Lost(NodeId),
    /// There was no answer in time; the request may or may not have been served.
    #[error("node {0} did not answer in time")]
    Timeout(NodeId),
    /// The node refused the request.
    #[error("node {node} refused: {reason}")]
    Refused {
        /// The node.
        node: NodeId,
        /// Its reason.
        reason: String,
    },
}
