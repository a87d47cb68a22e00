//! The start-up log of a node's ports: address, protection, and warnings.

use std::net::SocketAddr;

use skep_config::{Access, AuthenticationConfig, GatewayListenConfig, ManagementConfig, TlsConfig};
use tracing::{info, warn};

/// Logs a port with its protection.
pub fn port(
    name: &str,
    address: SocketAddr,
    tls: Option<&TlsConfig>,
    authentication: Option<&AuthenticationConfig>,
) {
    let tls = match tls {
        None => "off",
        Some(tls) if tls.is_mutual() => "mutual",
        Some(_) => "on",
    };
    let authentication = match authentication {
        None => "none",
        Some(AuthenticationConfig::Basic(_)) => "basic",
        Some(AuthenticationConfig::Oidc(_)) => "oidc",
    };
    info!(%address, %tls, %authentication, "listening: {name}");
}

/// Logs what is checked of authenticated clients, and warns if a token alone gives full access.
pub fn access(gateway: &GatewayListenConfig) {
    let (Some(method), checks) = (&gateway.authentication, gateway.security.checks) else {
        return;
    };
    info!(
        authorizations = checks.authorizations,
        tenants = checks.tenants,
        "access checks"
    );
    if matches!(method, AuthenticationConfig::Oidc(oidc) if oidc.required_claims.is_empty())
        && !checks.authorizations
    {
        warn!(
            "every account that can get a token for the audience has full access: set camunda.security.authorizations.enabled=true, or camunda.security.authentication.oidc.requiredClaims"
        );
    }
}

/// Logs a port of the management API, and warns if it is open to more than local operators.
pub fn management(
    config: &ManagementConfig,
    (address, tls): (SocketAddr, Option<&TlsConfig>),
    with_rest: bool,
    needs_permissions: bool,
) {
    let name = if with_rest {
        "management API and REST API"
    } else {
        "management API"
    };
    port(name, address, tls, config.authentication.as_ref());
    if with_rest {
        warn!(%address, "the management API is unprotected on the clients' port: every REST client can delete backups and restore the cluster. Set management.server.port to separate the two");
    }
    let is_protected = config.authentication.is_some() || tls.is_some_and(TlsConfig::is_mutual);
    if !is_protected && !needs_permissions && !address.ip().to_canonical().is_loopback() {
        warn!(%address, "the management API is unprotected on a public address: any host that reaches it can delete backups and restore the cluster. Set management.server.authentication.mode=BASIC, or management.server.address=127.0.0.1");
    }
}

/// Warns if a REST API without authentication offers backups that the management port hides.
pub fn open_rest(config: &ManagementConfig, address: SocketAddr) {
    let is_restricted = config.tls.as_ref().is_some_and(TlsConfig::is_mutual)
        || config.endpoints.access_if_included("backups") != Access::Unrestricted;
    if !is_restricted && config.authentication.is_none() {
        warn!(%address, "the management port's address and list of included endpoints do not apply to the REST API, where any client can take and delete backups. Set management.server.authentication.mode=BASIC");
    }
}
