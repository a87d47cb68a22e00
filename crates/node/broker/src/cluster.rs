//! A broker's place in its cluster: its partitions, its address, and how it finds the other
//! brokers.

use std::net::SocketAddr;
use std::sync::{Arc, Weak};

use skep_cluster::local_partitions::LocalPartitions;
use skep_cluster::partition::{Partition, Partitions};
use skep_cluster::peers::{Management, NodeHandler, Peers, Services, tell_status};
use skep_cluster::role::NodeRole;
use skep_cluster::router::Router;
use skep_cluster::scaling::Scaling;
use skep_cluster::topology::{ClusterView, shape_of};
use skep_config::{BrokerConfig, InternalConfig};
use skep_consumers::index::Indexes;
use skep_management::{Answered, Api, Asked};
use skep_partition::admission::NodeResources;
use skep_partition::{FlowControl, Receiver, inbox};
use skep_protocol::node_message::NodeAnswer;
use skep_protocol::{NodeId, PartitionId};
use skep_system::clock::process_nonce;
use skep_system::shutdown::{requested, unless};
use skep_tls::{Network, Sockets};
use skep_transport::{DRILL_SUFFIX, Identity, Transport};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::{info, warn};

use crate::BrokerError;
use crate::certificates::Certificates;
use crate::protection::ProtectionMonitor;
use crate::replicas::Shared;
use crate::scaling::port::PortRequests;
use crate::servers::{listen, node_security, report};

/// The name by which the nodes of a cluster recognise each other.
pub fn network_name(config: &BrokerConfig) -> String {
    config.cluster_name.clone() + if config.is_drill { DRILL_SUFFIX } else { "" }
}

/// Creates this broker's partitions, each with the receiver of its inbox, and the router to all
/// partitions. Other brokers can only be reached after joining the cluster.
pub fn make_router(
    config: &BrokerConfig,
    role: NodeRole,
    resources: Arc<NodeResources>,
    nodes: Arc<Peers>,
) -> (Arc<Router>, Vec<Receiver>) {
    let (own, layout) = (NodeId(config.node_id), config.cluster.layout());
    let ids = Vec::from_iter(layout.partitions_of(own.0).into_iter().map(PartitionId));
    let host = config.advertised_host.clone();
    let kept = ids.iter().copied();
    let view = ClusterView::of_broker(own, host, shape_of(&layout, false), kept, None);
    let view = Arc::new(view);
    let limits = FlowControl {
        is_adaptive: config.flow_control.is_adaptive,
        node: resources,
        waiting_max: config.flow_control.waiting_max,
        records_per_second: config.flow_control.records_per_second,
    };
    let (inboxes, receivers): (Vec<_>, Vec<_>) = ids.iter().map(|_| inbox(limits.clone())).unzip();
    let all = ids
        .into_iter()
        .zip(inboxes)
        .map(|(id, inbox)| Partition::new(id, inbox))
        .collect();
    let partitions = Partitions::new(Arc::clone(&view), all);
    let router = Router::new(own, LocalPartitions::new(role, partitions, limits), nodes);
    router.local.node.clock.set_pending(layout.size() > 1);
    (Arc::new(router), receivers)
}

/// `None` if they are switched off.
pub fn open_indexes(
    config: &BrokerConfig,
    resources: &NodeResources,
) -> Result<Option<Arc<Indexes>>, BrokerError> {
    Indexes::open(config, Arc::clone(&resources.clock))
        .map_err(BrokerError::system("open the index"))
}

/// The bound internal port.
pub struct InternalPort<'a> {
    config: &'a InternalConfig,
    network: Network,
    listener: Sockets,
    bound: SocketAddr,
}

/// Refuses a broker that needs its internal port, but must not open it. A single one that names
/// only itself runs as if it had no contact points.
pub fn check_port(config: &mut BrokerConfig) -> Result<(), BrokerError> {
    let is_alone = config.cluster.layout().brokers == [config.node_id].into();
    let Some(internal) = &mut config.cluster.internal else {
        return Ok(());
    };
    let Some(refusal) = &internal.refusal else {
        return Ok(());
    };
    if !is_alone || internal.expects_others || internal.has_other_contacts() {
        return Err(BrokerError::Membership(refusal.clone()));
    }
    if !std::mem::take(&mut internal.contacts).is_empty() {
        warn!("the internal port stays closed, so no gateway or broker can connect. {refusal}");
    }
    Ok(())
}

/// Binds the internal port, if another node may need it.
pub async fn listen_to_nodes(
    config: &BrokerConfig,
    network: Network,
) -> Result<Option<InternalPort<'_>>, BrokerError> {
    let Some(internal) = &config.cluster.internal else {
        return Ok(None);
    };
    let layout = config.cluster.layout();
    let is_alone = !internal.expects_others && layout.brokers == [config.node_id].into();
    if is_alone && internal.contacts.is_empty() && layout.version == 0 {
        return Ok(None);
    }
    bind(internal, network).await.map(Some)
}

async fn bind(
    internal: &InternalConfig,
    network: Network,
) -> Result<InternalPort<'_>, BrokerError> {
    if let Some(refusal) = &internal.refusal {
        return Err(BrokerError::Membership(refusal.clone()));
    }
    let variable = "ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT";
    let (listener, bound) = listen(&network, internal.address, "other nodes", variable).await?;
    Ok(InternalPort {
        config: internal,
        network,
        listener,
        bound,
    })
}

/// Starts the communication with other nodes.
pub fn join(
    config: &BrokerConfig,
    port: InternalPort<'_>,
    incarnation: [u8; 16],
    monitor: &ProtectionMonitor,
    services: Services,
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
        shape: router.view.shape(),
        address,
    };
    let consumers = (services.exporters().cloned(), Arc::clone(&router.local));
    let handler = NodeHandler {
        nodes: Arc::downgrade(&router.nodes),
        view: Arc::clone(&router.view),
        local: Arc::clone(&router.local),
        services,
        management: forwarded_to(management),
        own: identity.clone(),
        checks: Arc::clone(&monitor.peers),
    };
    let contacts = &internal.contacts;
    let security = node_security(&internal.membership, certificates)?;
    report::internal(bound, &internal.membership);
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
    transport.set_shape(router.view.shape());
    router.nodes.join(transport);
    let (nodes, view) = (Arc::clone(&router.nodes), Arc::clone(&router.view));
    Ok(tokio::spawn(tell_status(nodes, view, consumers, stopped)))
}

fn forwarded_to(api: &Arc<Api>) -> Management {
    // The API owns the connections to the other nodes.
    let api = Arc::downgrade(api);
    Box::new(move |request| {
        let api = api.upgrade()?;
        let asked = Asked {
            method: request.method,
            target: request.target,
            body: request.body,
        };
        Some(Box::pin(async move {
            let Answered { status, body } = api.answer(asked).await;
            NodeAnswer::Managed(status, body)
        }))
    })
}

/// What a primary needs to join its cluster, at its start or when it grows.
pub struct Joining {
    shared: Shared,
    scaling: Weak<Scaling>,
    monitor: Arc<ProtectionMonitor>,
    management: Arc<Api>,
    certificates: Arc<Certificates>,
    stopped: watch::Receiver<bool>,
}

impl Joining {
    pub fn new(
        (shared, scaling): (&Shared, &Arc<Scaling>),
        monitor: &Arc<ProtectionMonitor>,
        (management, certificates): (&Arc<Api>, &Arc<Certificates>),
        stopped: &watch::Receiver<bool>,
    ) -> Joining {
        Joining {
            shared: shared.clone(),
            scaling: Arc::downgrade(scaling),
            monitor: Arc::clone(monitor),
            management: Arc::clone(management),
            certificates: Arc::clone(certificates),
            stopped: stopped.clone(),
        }
    }
    /// Joins through a bound port, or else waits for a request to open it.
    pub fn start(
        self,
        port: Option<InternalPort<'_>>,
        requests: PortRequests,
        network: Network,
    ) -> Result<JoinHandle<()>, BrokerError> {
        if let Some(port) = port {
            return self.join(port);
        }
        let stopped = requested(self.stopped.clone());
        Ok(tokio::spawn(unless(stopped, async move {
            let Some(internal) = &self.shared.config.cluster.internal else {
                return;
            };
            let open = || async {
                let joined = bind(internal, network.clone())
                    .await
                    .and_then(|port| self.join(port));
                joined.map(drop).map_err(|error| error.to_string())
            };
            requests.serve(open).await;
        })))
    }

    fn join(&self, port: InternalPort<'_>) -> Result<JoinHandle<()>, BrokerError> {
        let Shared {
            config,
            data,
            exporters,
            membership,
            ..
        } = &self.shared;
        let membership = Arc::downgrade(membership);
        let services = Services::Primary {
            membership,
            scaling: self.scaling.clone(),
            exporters: Arc::clone(exporters),
        };
        let served = (&self.management, &*self.certificates);
        join(
            config,
            port,
            data.incarnation(),
            &self.monitor,
            services,
            served,
            self.stopped.clone(),
        )
    }
}
