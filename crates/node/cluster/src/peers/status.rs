//! Sends this node's status to the other nodes.

use std::sync::Arc;

use bytes::Bytes;
use skep_consumers::exporters::Exporters;
use skep_protocol::node_message::{NodeMessage, NodeStatus};
use skep_protocol::{Feature, FeatureLevel};
use skep_transport::{GATEWAY_MIN, Transport};
use tokio::sync::watch;

use super::{NEWS, Peers, STATUS_INTERVAL};
use crate::local_partitions::LocalPartitions;
use crate::topology::ClusterView;

/// Sends this node's status: regularly, after every change, and to each new node.
pub async fn tell_status(
    nodes: Arc<Peers>,
    view: Arc<ClusterView>,
    (exporters, local): (Option<Arc<Exporters>>, Arc<LocalPartitions>),
    mut stopped: watch::Receiver<bool>,
) {
    loop {
        // Registered before the check, so that no change in between is missed.
        let mut changed = std::pin::pin!(view.changed.notified());
        changed.as_mut().enable();
        nodes.unasked.ask(nodes.ownership(), |node| {
            let nodes = Arc::clone(&nodes);
            async move { nodes.call_roll(node).await }
        });
        nodes.note_led(&view).await;
        if let Some(mut status) = view.own_status() {
            if let Some(exporters) = &exporters {
                exporters.tell(&mut status, |id| view.leads(id));
            }
            let archives = local.journals.durable(|partition| view.leads(partition));
            status.exporters.extend(archives);
            nodes.tell_status(status, view.feature_level());
        }
        tokio::select! {
            () = changed => {}
            () = nodes.greet.notified() => {}
            () = tokio::time::sleep(STATUS_INTERVAL) => {}
            // An error means that the broker is gone.
            _ = stopped.wait_for(|stopped| *stopped) => return,
        }
    }
}

impl Peers {
    /// The level says nothing about standalone gateways, so they get the untagged form.
    fn tell_status(&self, status: NodeStatus, level: FeatureLevel) {
        let untagged = Bytes::from(NodeMessage::Status(status.clone()).encode());
        let tagged = Bytes::from(NodeMessage::TaggedStatus(status).encode());
        let connected = self.transport.get().map(Transport::connected);
        for node in connected.unwrap_or_default() {
            let reads_tags = node < GATEWAY_MIN && level.supports(Feature::TaggedNodeStatus);
            let message = if reads_tags { &tagged } else { &untagged };
            self.tell(node, NEWS, message.clone());
        }
    }
}
