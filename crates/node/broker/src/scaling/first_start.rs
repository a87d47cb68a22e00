//! Asks the other brokers before a replica without any data starts ([`skep_cluster::roll_call`]).

use std::time::Duration;

use futures::future::join_all;
use skep_cluster::roll_call::{Heard, Missing, Verdict};
use skep_data_dir::ownership::Ownership;
use skep_log::GroupId;
use skep_protocol::PartitionId;
use tokio::time::Instant;

use super::parts::Parts;

/// After this time the answers of most brokers are enough; until then all are awaited.
const ALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The latest answers.
pub struct RollCall {
    heard: Heard,
    /// When their number last rose.
    grown: Instant,
}

impl RollCall {
    pub fn new() -> RollCall {
        RollCall {
            heard: Heard::new(),
            grown: Instant::now(),
        }
    }

    /// Asks all connected members.
    pub async fn repeat(&mut self, parts: &Parts) {
        let nodes = &parts.router.nodes;
        let brokers = nodes.brokers().into_iter();
        let asked = brokers.map(|node| async move { Some((node.0, nodes.call_roll(node).await?)) });
        let heard: Heard = join_all(asked).await.into_iter().flatten().collect();
        if heard.len() > self.heard.len() {
            self.grown = Instant::now();
        }
        self.heard = heard;
    }

    pub fn judge(&self, parts: &Parts, ownership: &Ownership, id: PartitionId) -> Verdict {
        if !is_needed(parts, id) {
            return Verdict::Begin;
        }
        let cluster = &parts.config.cluster;
        let missing = Missing {
            partition: id.0,
            replicas: cluster.replicas(id.0),
            own: parts.config.node_id,
            cluster_size: cluster.size(),
            led: ownership.led().contains(&id.0),
        };
        missing.judge(&self.heard, self.grown.elapsed() >= ALL_TIMEOUT)
    }
}

/// Whether this broker has peers, and is a voter with neither a store nor a log.
pub fn is_needed(parts: &Parts, id: PartitionId) -> bool {
    let (log, cluster) = (parts.log.group(GroupId(id.0)), &parts.config.cluster);
    let has_peers = cluster.size() > 1 || cluster.internal.iter().any(|it| it.expects_others);
    has_peers
        && cluster.layout().keeps(parts.config.node_id, id.0)
        && !parts.data.has_store(id.0)
        && !parts.data.begins_empty(id.0).exists()
        && log.next_index().is_ok_and(|next| next == 0)
        && log.meta().is_ok_and(|meta| meta.is_none())
}
