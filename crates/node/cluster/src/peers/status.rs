//! Sends this node's status to the other nodes.

use std::sync::Arc;

use skep_consumers::exporters::Exporters;
use skep_protocol::node_message::NodeMessage;
use tokio::sync::watch;
use tracing::warn;

use super::{Peers, STATUS_INTERVAL};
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
        note_led(&local, &view).await;
        if let Some(mut status) = view.own_status() {
            if let Some(exporters) = &exporters {
                exporters.tell(&mut status, |id| view.leads(id));
            }
            let archives = local.journals.durable(|partition| view.leads(partition));
            status.exporters.extend(archives);
            nodes.tell_all(&NodeMessage::Status(status));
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

/// Records which partitions have a leader: a broker without any data of such a partition is
/// informed of it.
async fn note_led(local: &LocalPartitions, view: &ClusterView) {
    let Some(ownership) = local.role.ownership() else {
        return;
    };
    let known = ownership.led();
    let led = view.led().into_iter().filter(|id| !known.contains(id));
    let led: Vec<u32> = led.collect();
    if !led.is_empty() {
        let ownership = Arc::clone(ownership);
        let noted = tokio::task::spawn_blocking(move || ownership.note_led(led));
        if let Err(error) = noted.await {
            warn!(%error, "the partitions that have a leader could not be recorded");
        }
    }
}
