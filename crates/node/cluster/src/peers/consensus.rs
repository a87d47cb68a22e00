//! Carries the messages of the partitions' consensus.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use skep_protocol::{NodeId, PartitionId, node_message};
use skep_raft::{FetchedContent, Offer, PeerError, RaftPeers};
use skep_transport::{RequestError, SendError};

use super::{CONSENSUS, Peers};
use crate::catch_up::{Transfers, fetch, serve};
use crate::topology::ClusterView;

/// The connections to other nodes, as a partition's consensus uses them.
pub struct Members {
    /// The connections.
    pub nodes: Arc<Peers>,
    /// Tells which brokers may take part.
    pub view: Arc<ClusterView>,
    /// Moves snapshots.
    pub transfers: Arc<Transfers>,
}

impl RaftPeers for Members {
    fn call(
        &self,
        group: u32,
        target: u64,
        request: Bytes,
        time_limit: Duration,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let node = u32::try_from(target).ok().map(NodeId);
        let node = node.filter(|node| self.view.may_replicate_with(*node));
        let Some((transport, node)) = self.nodes.transport.get().zip(node) else {
            return async { Err(PeerError::NotConnected) }.boxed();
        };
        let request = node_message::encode_raft(PartitionId(group), &request);
        // Queued here and not when the future is first polled, so that calls keep their order.
        let answer =
            transport.request_in_lane((node, group), CONSENSUS, request.into(), time_limit);
        answer.map(|answer| answer.map_err(peer_error)).boxed()
    }

    fn offer(&self, group: u32) -> BoxFuture<'static, Result<Offer, String>> {
        let transfers = Arc::clone(&self.transfers);
        async move {
            let offered = serve::offer(&transfers, PartitionId(group)).await;
            offered.map_err(|error| error.to_string())
        }
        .boxed()
    }

    fn fetch(
        &self,
        group: u32,
        from: u64,
        ticket: Bytes,
    ) -> BoxFuture<'static, Result<Box<dyn FetchedContent>, String>> {
        let Ok(node) = u32::try_from(from) else {
            return async move { Err(format!("there is no broker {from}")) }.boxed();
        };
        let transfers = Arc::clone(&self.transfers);
        let (nodes, node) = (Arc::clone(&self.nodes), NodeId(node));
        async move {
            let leader = nodes.content_of(node);
            let fetched = fetch::fetch(&transfers, leader, PartitionId(group), node, &ticket).await;
            let fetched = fetched.map_err(|error| error.to_string())?;
            Ok(Box::new(fetched) as Box<dyn FetchedContent>)
        }
        .boxed()
    }

    fn is_patient_with(&self, member: u64) -> bool {
        let is_member = |node: &NodeId| u64::from(node.0) == member;
        self.nodes.is_short_of_cpu.load(Ordering::Relaxed)
            && self.nodes.connected_brokers().iter().any(is_member)
    }

    fn has_commands(&self) -> bool {
        skep_governor::has_commands()
    }

    fn turn(&self, _group: u32, bytes: usize) -> BoxFuture<'static, ()> {
        self.nodes.turns.clone().wait(bytes).boxed()
    }
}

fn peer_error(error: RequestError) -> PeerError {
    match error {
        RequestError::NotSent(SendError::NotConnected(_)) => PeerError::NotConnected,
        RequestError::NotSent(SendError::Full(_)) => PeerError::Busy,
        RequestError::NotSent(error @ SendError::TooLarge { .. }) => {
            PeerError::Refused(error.to_string())
        }
        RequestError::Lost(_) | RequestError::Timeout(_) => PeerError::NoAnswer,
        RequestError::Refused { reason, .. } => PeerError::Refused(reason),
    }
}
