//! Asks the other brokers, before this one starts, whether a restore was decided that it has
//! promised to take part in. Otherwise it could serve data that the others have left behind.
//!
//! It introduces itself with an incarnation that no cluster has. So every other broker refuses it and
//! thereby tells its own. Only brokers with the same question accept each other.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use skep_config::BrokerConfig;
use skep_data_dir::{Census, Switch};
use skep_protocol::NodeId;
use skep_recovery::in_place::{SystemClock, await_verdict};
use skep_system::clock::process_nonce;
use skep_tls::Network;
use skep_transport::{Channel, Handler, Identity, Shape, Transport};
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::info;

use crate::BrokerError;
use crate::certificates::Certificates;
use crate::servers::{listen, node_security};

/// How long the system may take to release the port, and how often that is tried.
const RELEASE_ATTEMPTS: u32 = 500;
const RELEASE_PAUSE: Duration = Duration::from_millis(10);

struct Listener {
    incarnation: [u8; 16],
    heard: watch::Sender<Census>,
}

impl Handler for Listener {
    /// It asks the same question.
    fn connected(&self, peer: &Identity) {
        self.heard.send_modify(|heard| {
            heard.undecided.insert(peer.node.0);
        });
    }

    fn disconnected(&self, _: NodeId) {}

    fn refused(&self, peer: &Identity, _: &str) {
        self.heard
            .send_modify(|heard| match peer.incarnation == self.incarnation {
                true => heard.decided = true,
                false => {
                    heard.undecided.insert(peer.node.0);
                }
            });
    }

    fn message(&self, _: NodeId, _: Channel, _: Bytes) {}

    fn request(
        &self,
        _: NodeId,
        _: Channel,
        _: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        async { Err("the node has not started yet".to_owned()) }.boxed()
    }
}

/// Whether a restore was decided. Waits until the others have said enough.
pub async fn was_decided(
    config: &BrokerConfig,
    network: &Network,
    switch: &Switch,
) -> Result<bool, BrokerError> {
    let Some(internal) = &config.cluster.internal else {
        return Ok(false);
    };
    let variable = "ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT";
    let (listener, bound) = listen(network, internal.address, "other nodes", variable).await?;
    let port = internal.advertised_port.unwrap_or_else(|| bound.port());
    let own = Identity {
        node: NodeId(config.node_id),
        life: process_nonce(),
        cluster: config.cluster_name.clone(),
        incarnation: switch.incarnation.0.map(|byte| !byte),
        shape: Shape {
            cluster_size: config.cluster.size,
            partitions: config.partitions_count,
            replication_factor: config.cluster.replication_factor,
        },
        address: match internal.advertised_host.contains(':') {
            true => format!("[{}]:{port}", internal.advertised_host),
            false => format!("{}:{port}", internal.advertised_host),
        },
    };
    let security = node_security(internal.tls.as_ref(), &Certificates::default())?;
    let (heard, news) = watch::channel(Census::default());
    let handler = Arc::new(Listener {
        incarnation: switch.incarnation.0,
        heard,
    });
    let contacts = &internal.contacts;
    let transport = Transport::start(
        network.clone(),
        own,
        security,
        Some(listener),
        contacts,
        handler,
    )
    .map_err(BrokerError::system("ask the other brokers"))?;
    info!(
        id = switch.id,
        "this broker has promised to take part in a restore: it asks the others what has become of it, and starts then"
    );
    let (size, decided_by) = (config.cluster.size, switch.decided_by);
    let decided = await_verdict(&SystemClock, news, size, decided_by).await;
    drop(transport);
    for _ in 0..RELEASE_ATTEMPTS {
        if network.listen(bound).await.is_ok() {
            break;
        }
        sleep(RELEASE_PAUSE).await;
    }
    info!(id = switch.id, decided, "the other brokers have answered");
    Ok(decided)
}
