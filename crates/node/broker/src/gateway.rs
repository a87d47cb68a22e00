//! A standalone gateway: it has no partitions, finds the brokers, and serves clients like a
//! broker's gateway.

pub mod admin;

use std::sync::Arc;

use skep_cluster::access_checks::AccessChecks;
use skep_cluster::local_partitions::LocalPartitions;
use skep_cluster::partition::Partitions;
use skep_cluster::peers::{NodeHandler, Services};
use skep_cluster::role::NodeRole;
use skep_cluster::router::Router;
use skep_cluster::topology::ClusterView;
use skep_config::GatewayConfig;
use skep_management::{Api, Loggers};
use skep_partition::FlowControl;
use skep_partition::admission::NodeResources;
use skep_protocol::NodeId;
use skep_system::clock::process_nonce;
use skep_system::shutdown::{requested, unless};
use skep_tls::Network;
use skep_transport::{GATEWAY_MIN, Identity, Shape, Transport};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::{error, info};

use crate::certificates::Certificates;
use crate::gateway::admin::{GatewayAdmin, health};
use crate::metrics::gateway::GatewayMetrics;
use crate::protection::ProtectionMonitor;
use crate::servers::{exposure, node_security, serve_clients, serve_management};
use crate::{BrokerError, Listening};

/// A running gateway.
pub struct Gateway {
    listening: Listening,
    monitor: Arc<ProtectionMonitor>,
    servers: Vec<JoinHandle<()>>,
    stop: watch::Sender<bool>,
}

impl Gateway {
    /// Starts a gateway on the current tokio runtime.
    pub async fn start(
        config: GatewayConfig,
        loggers: Arc<dyn Loggers>,
    ) -> Result<Gateway, BrokerError> {
        if let Some(refusal) = config.refusal() {
            return Err(BrokerError::Membership(refusal));
        }
        let router = Arc::new(make_router(&config));
        let (stop, stopped) = watch::channel(false);
        let mut servers = Vec::new();
        let time_limit = config.clients.request_timeout;
        let certificates = Arc::new(Certificates::default());
        let metrics = GatewayMetrics::new(&certificates, None);
        let calls = Arc::clone(&metrics.calls);
        let monitor = ProtectionMonitor::new(&router, config.checks, None);
        let checks = Arc::clone(&monitor.peers);
        let admin = Arc::new(GatewayAdmin {
            checks: Arc::clone(&checks),
            router: Arc::clone(&router),
            metrics,
            is_confirmed: false.into(),
        });
        let watching = Arc::clone(&admin).watch_site();
        servers.push(tokio::spawn(unless(requested(stopped.clone()), watching)));
        let observing = crate::monitor::run(Arc::clone(&router), None);
        servers.push(tokio::spawn(unless(requested(stopped.clone()), observing)));
        let link = crate::operations::link(&router, None, time_limit);
        let reporting = report_pollers(Arc::clone(&router), Arc::clone(&calls), time_limit);
        servers.push(tokio::spawn(unless(requested(stopped.clone()), reporting)));
        let exposure = exposure(&config.management);
        let api = Api::of_gateway(
            monitor.report_in(admin),
            link,
            loggers,
            &exposure,
            time_limit,
        );
        let management = serve_management(
            &Network::Tcp,
            (&config.management, Some(&config.clients)),
            api.clone(),
            &monitor,
            &certificates,
            &stopped,
            &mut servers,
        )
        .await?;
        let clients = serve_clients(
            &Network::Tcp,
            (&config.clients, &config.management),
            (&monitor, &api),
            (calls, &certificates),
            &stopped,
            &mut servers,
        );
        let (served, rest) = clients.await?;
        join(&config, &router, checks, &certificates)?;
        servers.push(tokio::spawn(certificates.watch(stopped)));
        let listening = Listening {
            gateway: Some(served),
            rest,
            management,
        };
        Ok(Gateway {
            listening,
            monitor,
            servers,
            stop,
        })
    }

    /// The addresses that it listens on.
    pub fn listening(&self) -> Listening {
        self.listening
    }

    /// Waits until a broker is found.
    pub async fn settled(&self) {
        let view = &self.monitor.router.view;
        view.until(|| health(view).started).await;
        self.monitor.settle().await;
    }

    /// Stops in order: accepts no more calls, then finishes the open ones.
    pub async fn stop(self) {
        self.stop.send_replace(true);
        for server in self.servers {
            if let Err(error) = server.await {
                error!(%error, "a server failed");
            }
        }
        info!("the gateway has stopped");
    }
}

async fn report_pollers(
    router: Arc<Router>,
    calls: Arc<skep_gateway::CallStats>,
    timeout: std::time::Duration,
) {
    let admin = |broker| crate::operations::admin_of(&router, broker, timeout);
    calls.pollers.publish(router.own, &*router, admin).await;
}

/// The router to the brokers, without any local partitions.
fn make_router(config: &GatewayConfig) -> Router {
    let own = NodeId(GATEWAY_MIN.0 | process_nonce() as u32);
    let view = Arc::new(ClusterView::of_gateway(own));
    let partitions = Partitions::new(Arc::clone(&view), Vec::new());
    Router::new(
        own,
        LocalPartitions::new(
            NodeRole::Gateway,
            partitions,
            FlowControl {
                node: NodeResources::new(config.memory),
                ..FlowControl::default()
            },
        ),
        Arc::default(),
    )
}

fn join(
    config: &GatewayConfig,
    router: &Router,
    checks: Arc<AccessChecks>,
    certificates: &Certificates,
) -> Result<(), BrokerError> {
    info!(contacts = ?config.contacts, "looks for brokers");
    let identity = Identity {
        node: router.own,
        life: process_nonce(),
        cluster: config.cluster_name.clone(),
        incarnation: [0; 16],
        shape: Shape::default(),
        address: String::new(),
    };
    let handler = NodeHandler {
        nodes: Arc::downgrade(&router.nodes),
        view: Arc::clone(&router.view),
        local: Arc::clone(&router.local),
        services: Services::Gateway,
        management: Box::new(|_| None),
        own: identity.clone(),
        checks,
    };
    let security = node_security(&config.membership, certificates)?;
    let contacts = &config.contacts;
    let transport = Transport::start(
        Network::Tcp,
        identity,
        security,
        None,
        contacts,
        Arc::new(handler),
    )
    .map_err(BrokerError::system("look for brokers"))?;
    router.nodes.join(transport);
    Ok(())
}
