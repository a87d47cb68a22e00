//! A broker's place in its cluster: its partitions, its address, and how it finds the other
//! brokers.

use std::net::SocketAddr;
use std::sync::Arc;

use skep_cluster::local_partitions::LocalPartitions;
use skep_cluster::partition::{Partition, Partitions};
use skep_cluster::peers::{NodeHandler, tell_status};
use skep_cluster::protection::ProtectionMonitor;
use skep_cluster::router::Router;
use skep_cluster::topology::ClusterView;
use skep_config::{BrokerConfig, InternalConfig};
use skep_consumers::exporters::Exporters;
use skep_management::Api;
use skep_partition::admission::NodeResources;
use skep_partition::{FlowControl, Receiver, inbox};
use skep_protocol::{NodeId, PartitionId};
use skep_system::clock::process_nonce;
use skep_tls::{Network, Sockets};
use skep_transport::{DRILL_SUFFIX, Identity, Shape, Transport};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::info;

use crate::BrokerError;
use crate::certificates::Certificates;
use crate::servers::{listen, node_security, report};

/// The name by which the nodes of a cluster recognise each other.
pub fn network_name(config: &BrokerConfig) -> String {
    config.cluster_name.clone() + if config.is_drill { DRILL_SUFFIX } else { "" }
}

fn shape(config: &BrokerConfig) -> Shape {
    let layout = config.cluster.layout();
    Shape {
        cluster_size: layout.size(),
        partitions: layout.partition_count(),
        replication_factor: layout.replication_factor,
    }
}

/// Creates this broker's partitions, each with the receiver of its inbox, and the router to all
/// partitions. Other brokers can only be reached after joining the cluster. `message_partitions` is
/// `None` if messages are spread over all partitions.
pub fn make_router(
    config: &BrokerConfig,
    message_partitions: Option<u32>,
) -> (Arc<Router>, Vec<Receiver>) {
    let own = NodeId(config.node_id);
    let keeps = |partition: &u32| config.cluster.layout().keeps(own.0, *partition);
    let ids: Vec<PartitionId> = (1..=config.partitions_count())
        .filter(keeps)
        .map(PartitionId)
        .collect();
    let host = config.advertised_host.clone();
    let kept = ids.iter().copied();
    let view = ClusterView::of_broker(own, host, shape(config), kept, message_partitions);
    let view = Arc::new(view);
    let limits = FlowControl {
        is_adaptive: config.flow_control.is_adaptive,
        node: NodeResources::new(config.memory),
        waiting_max: config.flow_control.waiting_max,
        records_per_second: config.flow_control.records_per_second,
    };
    let (inboxes, receivers): (Vec<_>, Vec<_>) = ids.iter().map(|_| inbox(limits.clone())).unzip();
    let all = ids
        .into_iter()
        .zip(inboxes)
        .map(|(id, inbox)| Partition::new(id, inbox))
        .collect();
    let partitions = Partitions::new(Arc::clone(&view), config.partitions_count(), all);
    let router = Router::new(own, LocalPartitions::new(partitions, limits.node));
    (Arc::new(router), receivers)
}

/// The bound internal port.
pub struct InternalPort<'a> {
    config: &'a InternalConfig,
    network: Network,
    listener: Sockets,
    bound: SocketAddr,
}

/// Binds the internal port, if the cluster has several brokers.
pub async fn listen_to_nodes(
    config: &BrokerConfig,
    network: Network,
) -> Result<Option<InternalPort<'_>>, BrokerError> {
    let Some(internal) = &config.cluster.internal else {
        return Ok(None);
    };
    let variable = "ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT";
    let (listener, bound) = listen(&network, internal.address, "other nodes", variable).await?;
    Ok(Some(InternalPort {
        config: internal,
        network,
        listener,
        bound,
    }))
}

/// Starts the communication with other nodes.
pub fn join(
    config: &BrokerConfig,
    port: InternalPort<'_>,
    incarnation: [u8; 16],
    monitor: &ProtectionMonitor,
    exporters: Option<&Arc<Exporters>>,
    (management, certificates): (&Arc<Api>, &Certificates),
    stopped: watch::Receiver<bool>,
) -> Result<JoinHandle<()>, BrokerError> {
    let router = &monitor.router;
    let InternalPort {
        config: internal,
        network,
        listener,
        bound,
    } = port;
    let port = internal.advertised_port.unwrap_or_else(|| bound.port());
    let address = match internal.advertised_host.contains(':') {
        true => format!("[{}]:{port}", internal.advertised_host),
        false => format!("{}:{port}", internal.advertised_host),
    };
    info!(listening = %bound, advertised = address, contacts = ?internal.contacts, "joins its cluster");
    let identity = Identity {
        node: router.own,
        life: process_nonce(),
        cluster: network_name(config),
        incarnation,
        shape: shape(config),
        address,
    };
    let handler = NodeHandler {
        nodes: Arc::downgrade(&router.nodes),
        view: Arc::clone(&router.view),
        local: Arc::clone(&router.local),
        exporters: exporters.cloned(),
        management: Arc::downgrade(management),
        own: identity.clone(),
        checks: Arc::clone(&monitor.peers),
    };
    let contacts = &internal.contacts;
    let security = node_security(internal.tls.as_ref(), certificates)?;
    report::port("internal API", bound, internal.tls.as_ref(), None);
    let handler = Arc::new(handler);
    let transport = Transport::start(
        network,
        identity,
        security,
        Some(listener),
        contacts,
        handler,
    )
    .map_err(BrokerError::system("join the cluster"))?;
    router.nodes.join(transport);
    let (nodes, view) = (Arc::clone(&router.nodes), Arc::clone(&router.view));
    let consumers = (exporters.cloned(), Arc::clone(&router.local));
    Ok(tokio::spawn(tell_status(nodes, view, consumers, stopped)))
}
