//! The servers of a node: gateway, REST API, management API.

mod authenticator;
mod callers;
pub mod report;

use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::join;
use skep_admin::introduction::ApiKind;
use skep_auth::{AllowedHosts, AuthError, Authenticator};
use skep_cluster::router::Router;
use skep_config::{
    Access, GatewayListenConfig, HttpConfig, ManagementConfig, MembershipConfig, Secret,
    SecretStoreConfig, ServerPort, TlsConfig,
};
use skep_dispatch::Brokers as _;
use skep_gateway::{
    CallStats, Client, DirectoryFeed, GatewayConfig, LongPollingConfig, SecretStore, TenantLimits,
};
use skep_management::{Api, Coverage, Endpoint, Exposure, Protection, RestPort};
use skep_system::shutdown;
use skep_tls::{Acceptor, Identity, Listener, Network, Protocol, Sockets};
use skep_transport::{ClusterSecret, Security};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::{info, warn};

use self::authenticator::authenticator;
use crate::BrokerError;
use crate::certificates::Certificates;
use crate::operations::Operators;
use crate::protection::ProtectionMonitor;

/// Protocol and maximum number of connections of the gateway; each connection takes about ten KiB
/// and a file descriptor.
const GATEWAY: (Protocol, usize) = (Protocol::Http2, 10_000);

/// Binds a port.
pub async fn listen(
    network: &Network,
    address: SocketAddr,
    what: &'static str,
    variable: &'static str,
) -> Result<(Sockets, SocketAddr), BrokerError> {
    let failed = |source| BrokerError::Listen {
        address,
        what,
        source,
        variable,
    };
    let listener = network.listen(address).await.map_err(failed)?;
    let bound = listener.local_addr().map_err(failed)?;
    Ok((listener, bound))
}

/// Accepts connections on a port, with TLS if a certificate is configured. Reads the certificate
/// files.
fn secured(
    listener: Sockets,
    what: &'static str,
    (tls, certificates): (Option<&TlsConfig>, &Certificates),
    (protocol, connections_max): (Protocol, usize),
) -> Result<Listener, BrokerError> {
    let failed = |source| BrokerError::Tls { what, source };
    let open = |identity: &Identity| Acceptor::open(identity, protocol);
    let acceptor = tls.map(|tls| certificates.open(what, tls, open, Acceptor::renew));
    let acceptor = acceptor.transpose().map_err(failed)?;
    Listener::new(listener.with_ipv6(), protocol, acceptor, connections_max)
        .map_err(BrokerError::system(format!("listen for the {what}")))
}

/// The protection of connections between nodes. Reads the certificate files.
pub fn node_security(
    config: &MembershipConfig,
    certificates: &Certificates,
) -> Result<Security, BrokerError> {
    let what = "connections between nodes";
    let open = |tls| certificates.open(what, tls, Security::open, Security::renew);
    let opened = config.tls.as_ref().map(open).transpose();
    let security = opened.map_err(|source| BrokerError::Tls { what, source })?;
    let secrets = config.secrets.iter().map(Secret::reveal);
    let secret =
        (!config.secrets.is_empty()).then(|| ClusterSecret::new(secrets, !config.trusts_network));
    Ok(security.unwrap_or_default().with_secret(secret))
}

/// The host names that a listener accepts; `None` for all. With TLS, the certificate already keeps
/// a browser from using a foreign name.
fn allowed_hosts(
    names: &[String],
    tls: Option<&TlsConfig>,
    is_authenticated: bool,
) -> Option<AllowedHosts> {
    (!names.is_empty() || tls.is_none()).then(|| AllowedHosts {
        names: names.to_vec(),
        is_authenticated,
    })
}

async fn listen_to_operators(
    network: &Network,
    (config, clients): (&ManagementConfig, Option<&GatewayListenConfig>),
    (address, tls): (SocketAddr, Option<&TlsConfig>),
    monitor: &Arc<ProtectionMonitor>,
    certificates: &Certificates,
) -> Result<(Listener, SocketAddr), BrokerError> {
    let (what, variable) = ("management API", "MANAGEMENT_SERVER_PORT");
    let (listener, bound) = listen(network, address, what, variable).await?;
    // It may also serve the REST API.
    let connections = (
        Protocol::Http1,
        monitor.router.local.capacity.rest_connections,
    );
    let listener =
        secured(listener, what, (tls, certificates), connections)?.behind(&config.trusted_proxies);
    let is_covered = monitor.management_coverage() != Coverage::Nothing;
    let guard = Api::guard(
        allowed_hosts(
            &config.allowed_hosts,
            tls,
            config.authentication.is_some() || is_covered,
        ),
        protection(config, clients, tls, monitor).await?,
    );
    let with_rest = config.server_port == ServerPort::Shared && address == config.address;
    report::management(config, (bound, tls), with_rest, is_covered);
    Ok((listener.filtered(guard), bound))
}

async fn protection(
    config: &ManagementConfig,
    clients: Option<&GatewayListenConfig>,
    tls: Option<&TlsConfig>,
    monitor: &Arc<ProtectionMonitor>,
) -> Result<Protection, AuthError> {
    let is_read_only =
        |one: &Endpoint| config.endpoints.access_if_included(one.name()) == Access::ReadOnly;
    let router = Arc::clone(&monitor.router);
    Ok(Protection {
        introduction: Arc::new(move |api| router.introduction(api)),
        operators: authenticator(
            config.authentication.as_ref(),
            &config.trusted_proxies,
            &monitor.audit,
        )
        .await?,
        has_authorizations: clients
            .is_some_and(|it| it.authentication.is_some() && it.security.checks.authorizations),
        has_mtls: tls.is_some_and(TlsConfig::is_mutual),
        policy: monitor.clone(),
        exposure: exposure(config),
        read_only: Endpoint::ALL.into_iter().filter(is_read_only).collect(),
    })
}

/// The enabled endpoints of the management API.
pub fn exposure(config: &ManagementConfig) -> Exposure {
    Exposure::of(|endpoint| config.endpoints.access(endpoint.name()) != Access::None)
}

fn rest_exposure(config: &ManagementConfig) -> Exposure {
    Exposure::of(|endpoint| match endpoint.is_for_clients() {
        true => config.endpoints.access_if_included(endpoint.name()) != Access::None,
        false => config.endpoints.access(endpoint.name()) != Access::None,
    })
}

/// Serves the management API, and starts the monitor. If only `server.port` is configured, the API
/// is served on that port and on the default port.
pub async fn serve_management(
    network: &Network,
    (config, clients): (&ManagementConfig, Option<&GatewayListenConfig>),
    api: Api,
    monitor: &Arc<ProtectionMonitor>,
    certificates: &Certificates,
    stopped: &watch::Receiver<bool>,
    servers: &mut Vec<JoinHandle<()>>,
) -> Result<SocketAddr, BrokerError> {
    let until = shutdown::requested(stopped.clone());
    servers.push(tokio::spawn(shutdown::unless(
        until,
        join(Arc::clone(monitor).run(), Arc::clone(&monitor.audit).run()).map(drop),
    )));
    api.audit(monitor.audit.clone());
    let api = match config.endpoints.health_details {
        true => api,
        false => api.without_health_details(),
    };
    let mut serve = |listener, api: Api| {
        let serving = skep_management::serve(
            listener,
            api,
            Client::at,
            shutdown::requested(stopped.clone()),
        );
        servers.push(tokio::spawn(serving));
    };
    if config.server_port == ServerPort::SharingRefused {
        warn!(management = %config.address, "the management API does not share server.port with the REST API, because that would expose it. Set management.server.port to choose its port");
    }
    let given = (config.address, config.tls.as_ref());
    let (listener, bound) =
        listen_to_operators(network, (config, clients), given, monitor, certificates).await?;
    let introducer = &monitor.router.local.introducer;
    introducer.add(ApiKind::Management, bound.port(), config.tls.is_some());
    if clients.is_some_and(|it| it.rest.as_ref().is_some_and(|rest| rest.with_management)) {
        introducer.add(ApiKind::Rest, bound.port(), config.tls.is_some());
    }
    serve(listener, api.clone());
    if let Some(HttpConfig { address, tls }) = &config.also {
        match listen_to_operators(
            network,
            (config, clients),
            (*address, tls.as_ref()),
            monitor,
            certificates,
        )
        .await
        {
            Ok((listener, _)) => serve(listener, api.alone()),
            Err(BrokerError::Listen { .. }) => {
                info!(%address, "another program uses the default port of the management API")
            }
            Err(error) => return Err(error),
        }
    }
    Ok(bound)
}

/// Serves gRPC and REST; the latter also on the management port if configured. Returns both
/// addresses.
pub async fn serve_clients(
    network: &Network,
    (gateway, of_management): (&GatewayListenConfig, &ManagementConfig),
    (monitor, management): (&Arc<ProtectionMonitor>, &Api),
    (calls, certificates): (Arc<CallStats>, &Certificates),
    stopped: &watch::Receiver<bool>,
    servers: &mut Vec<JoinHandle<()>>,
) -> Result<(SocketAddr, Option<SocketAddr>), BrokerError> {
    let (proxies, audit) = (&gateway.security.trusted_proxies, &monitor.audit);
    let authenticator = authenticator(gateway.authentication.as_ref(), proxies, audit).await?;
    report::access(gateway);
    let brokers = Arc::clone(&monitor.router);
    let operations = Operators {
        admin: management.admin(),
        router: Arc::clone(&brokers),
        time_limit: gateway.request_timeout,
        last_purge: skep_gateway::LastPurge::default(),
        audit: Arc::clone(audit),
    };
    let directory = DirectoryFeed::new(brokers.clone(), gateway.security.initialization.clone());
    let (feed, until) = (Arc::clone(&directory), shutdown::requested(stopped.clone()));
    servers.push(match authenticator {
        Some(_) => tokio::spawn(shutdown::unless(
            until,
            feed.report(gateway.security.checks),
        )),
        None => tokio::spawn(shutdown::unless(until, feed.report_if_protected())),
    });
    let served_as = GatewayConfig {
        operations: Some(Arc::new(operations)),
        directory: Some(directory),
        protection: Some(monitor.clone()),
        capacity: Arc::clone(&brokers.local.capacity),
        ..gateway_config(gateway, authenticator, calls)
    };
    callers::admit(management, &served_as);
    let import = skep_gateway::import_documents(served_as.clone(), brokers.clone());
    let until = shutdown::requested(stopped.clone());
    servers.push(tokio::spawn(shutdown::unless(until, import)));
    if gateway
        .rest
        .as_ref()
        .is_some_and(|rest| rest.with_management)
    {
        let until = shutdown::requested(stopped.clone());
        management.serve_beside(skep_rest::rest_routes(
            served_as.clone(),
            brokers.clone(),
            until,
        ));
    }
    let rest = serve_rest(
        network,
        (gateway, certificates),
        of_management,
        served_as.clone(),
        monitor,
        stopped,
        servers,
    )
    .await?;
    let served = serve_gateway(
        network,
        (gateway, certificates),
        served_as,
        brokers,
        stopped,
        servers,
    )
    .await?;
    Ok((served, rest))
}

async fn serve_gateway(
    network: &Network,
    (config, certificates): (&GatewayListenConfig, &Certificates),
    gateway: GatewayConfig,
    brokers: Arc<Router>,
    stopped: &watch::Receiver<bool>,
    servers: &mut Vec<JoinHandle<()>>,
) -> Result<SocketAddr, BrokerError> {
    let (listener, bound) = listen(
        network,
        config.address,
        "gateway",
        "ZEEBE_BROKER_GATEWAY_NETWORK_PORT",
    )
    .await?;
    let listener = secured(
        listener,
        "gateway",
        (config.tls.as_ref(), certificates),
        GATEWAY,
    )?
    .behind(&config.security.trusted_proxies);
    report::port(
        "gRPC API",
        bound,
        config.tls.as_ref(),
        config.authentication.as_ref(),
    );
    let introducer = &brokers.local.introducer;
    introducer.add(ApiKind::Gateway, bound.port(), config.tls.is_some());
    let stopped = shutdown::requested(stopped.clone());
    let server = skep_gateway::serve(listener, gateway, brokers, stopped);
    servers.push(tokio::spawn(server));
    Ok(bound)
}

fn gateway_config(
    config: &GatewayListenConfig,
    authenticator: Option<Arc<Authenticator>>,
    calls: Arc<CallStats>,
) -> GatewayConfig {
    let polling = config.long_polling;
    GatewayConfig {
        request_timeout: config.request_timeout,
        max_message_size: config.max_message_bytes,
        initial_stream_window: config.initial_stream_window,
        long_polling: LongPollingConfig {
            enabled: polling.enabled,
            timeout: polling.timeout,
            probe_timeout: polling.probe_timeout,
            min_empty_responses: polling.min_empty_responses,
        },
        authenticator,
        checks: config.security.checks,
        tenants_api: config.security.tenants_api,
        tenant_limits: NonZeroU32::new(config.security.tenant_rate_limit)
            .map(|limit| Arc::new(TenantLimits::new(limit))),
        console: config.rest.as_ref().is_some_and(|rest| rest.console),
        mcp: config.mcp_has_tls().map(skep_gateway::McpConfig::new),
        documents: config.documents.clone(),
        max_document_size: config.max_document_bytes,
        unowned_documents_need_hash: config.unowned_documents_need_hash,
        secrets: match &config.secrets {
            SecretStoreConfig::None => SecretStore::None,
            SecretStoreConfig::Files(directory) => SecretStore::Files(directory.clone()),
            SecretStoreConfig::Variables(prefix) => SecretStore::Variables(prefix.clone()),
        },
        calls,
        ..GatewayConfig::default()
    }
}

/// If the default port is in use, the REST API is not served, as other programs use this port, too.
/// Only a configured port must be free.
async fn serve_rest(
    network: &Network,
    (config, certificates): (&GatewayListenConfig, &Certificates),
    management: &ManagementConfig,
    gateway: GatewayConfig,
    monitor: &Arc<ProtectionMonitor>,
    stopped: &watch::Receiver<bool>,
    servers: &mut Vec<JoinHandle<()>>,
) -> Result<Option<SocketAddr>, BrokerError> {
    let Some(rest) = &config.rest else {
        return Ok(None);
    };
    let (listener, bound) = match listen(network, rest.address, "REST API", "SERVER_PORT").await {
        Ok(listening) => listening,
        Err(_) if rest.with_management => return Ok(None),
        Err(error) if !rest.chosen => {
            warn!(%error, "there is no REST API; choose its port with SERVER_PORT and MANAGEMENT_SERVER_PORT, or switch it off with CAMUNDA_REST_ENABLED=false");
            return Ok(None);
        }
        Err(error) => return Err(error),
    };
    let listener = secured(
        listener,
        "REST API",
        (rest.tls.as_ref(), certificates),
        (Protocol::Http1, gateway.capacity.rest_connections),
    )?
    .behind(&config.security.trusted_proxies);
    let (tls, clients) = (rest.tls.as_ref(), config.authentication.as_ref());
    report::port("REST API", bound, tls, clients);
    let introducer = &monitor.router.local.introducer;
    introducer.add(ApiKind::Rest, bound.port(), tls.is_some());
    let ip = management.address.ip();
    let authorities = |tls: Option<&TlsConfig>| tls?.client_authorities.clone();
    let port = RestPort {
        bypasses_mtls: authorities(management.tls.as_ref())
            .is_some_and(|required| Some(required) != authorities(tls)),
        bypasses_address: !ip.is_unspecified() && ip != bound.ip(),
        hides_backups: !exposure(management).has(Endpoint::Backups),
        is_open: clients.is_none() && !tls.is_some_and(TlsConfig::is_mutual),
    };
    let listener = listener.filtered(Api::guard_of_rest(
        allowed_hosts(&management.allowed_hosts, tls, clients.is_some()),
        Protection {
            exposure: rest_exposure(management),
            ..protection(management, Some(config), tls, monitor).await?
        },
        port,
    ));
    let stopped = shutdown::requested(stopped.clone());
    let brokers = Arc::clone(&monitor.router);
    servers.push(tokio::spawn(async move {
        skep_rest::serve_rest(listener, gateway, brokers, stopped).await;
    }));
    Ok(Some(bound))
}
