//! The connections to the other members of a group: this crate's interface to the code that
//! connects nodes.

use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};

use crate::content::{FetchedContent, Offer};

/// Reaches the other members.
pub trait RaftPeers: Send + Sync + 'static {
    /// Sends a group's request to a node. It is queued during this call, and requests to one node
    /// keep their order; the future waits for the answer.
    fn call(
        &self,
        group: u32,
        target: u64,
        request: Bytes,
        time_limit: Duration,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>>;

    /// On the leader: freezes the state of a group's replica for a member that is too far behind
    /// for the log.
    fn offer(&self, group: u32) -> BoxFuture<'static, Result<Offer, String>> {
        let _ = group;
        async { Err(NOT_MOVED.to_owned()) }.boxed()
    }

    /// Fetches a snapshot that another member offers. Dropping the future cancels the transfer;
    /// chunks that have arrived are not fetched again.
    fn fetch(
        &self,
        group: u32,
        from: u64,
        ticket: Bytes,
    ) -> BoxFuture<'static, Result<Box<dyn FetchedContent>, String>> {
        let _ = (group, from, ticket);
        async { Err(NOT_MOVED.to_owned()) }.boxed()
    }

    /// Whether a member's silence may be this node's own fault: the node is short of CPU, and the
    /// member is connected.
    fn is_patient_with(&self, member: u64) -> bool {
        let _ = member;
        false
    }

    /// Whether this node has commands, to which members that catch up should give way.
    fn has_commands(&self) -> bool {
        false
    }

    /// Waits until this node can spare the time to send so many bytes to a group's member that
    /// catches up. Dropping the future gives up the turn.
    fn turn(&self, group: u32, bytes: usize) -> BoxFuture<'static, ()> {
        let _ = (group, bytes);
        async {}.boxed()
    }
}

const NOT_MOVED: &str =
    "these members do not exchange snapshots; restore the partition from a backup";

/// Why a request to another member was not answered.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PeerError {
    /// The request was not sent: the member is not connected.
    #[error("the node is not connected")]
    NotConnected,
    /// The request was not sent: the queue to the member is full.
    #[error("too many requests to the node are waiting")]
    Busy,
    /// The request may have been served.
    #[error("the node did not answer")]
    NoAnswer,
    /// The node has refused the request.
    #[error("the node refused: {0}")]
    Refused(String),
}

/// For a group with one member, which reaches nobody.
#[derive(Debug, Clone, Copy, Default)]
pub struct Alone;

impl RaftPeers for Alone {
    fn call(
        &self,
        _group: u32,
        _target: u64,
        _request: Bytes,
        _patience: Duration,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        futures::future::ready(Err(PeerError::NotConnected)).boxed()
    }
}
