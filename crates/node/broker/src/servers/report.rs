//! The start-up log of a node's ports: address, protection, and warnings.

use std::net::SocketAddr;

use skep_config::{
    AuthenticationConfig, GatewayListenConfig, ManagementConfig, MembershipConfig, TlsConfig,
};
use tracing::{info, warn};

/// Logs a port with its protection.
pub fn port(
    name: &str,
    address: SocketAddr,
    tls: Option<&TlsConfig>,
    authentication: Option<&AuthenticationConfig>,
) {
    let authentication = match authentication {
        None => "none",
        Some(AuthenticationConfig::Basic(_)) => "basic",
        Some(AuthenticationConfig::Oidc(_)) => "oidc",
    };
    log(name, address, tls, authentication);
}

/// Logs the internal port with its protection.
pub fn internal(address: SocketAddr, config: &MembershipConfig) {
    let authentication = match (config.secrets.is_empty(), config.trusts_network) {
        (true, _) => "none",
        (false, true) => "optional",
        (false, false) => "secret",
    };
    log("internal API", address, config.tls.as_ref(), authentication);
}

fn log(name: &str, address: SocketAddr, tls: Option<&TlsConfig>, authentication: &str) {
    let tls = match tls {
        None => "off",
        Some(tls) if tls.is_mutual() => "mutual",
        Some(_) => "on",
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
    has_sign_in: bool,
) {
    let name = if with_rest {
        "management API and REST API"
    } else {
        "management API"
    };
    match config.authentication.is_none() && has_sign_in {
        true => log(name, address, tls, "sign-in"),
        false => port(name, address, tls, config.authentication.as_ref()),
    }
    if with_rest {
        warn!(%address, "the management API is unprotected on the clients' port: every REST client can delete backups and restore the cluster. Set management.server.port to separate the two");
    }
    let is_protected = config.authentication.is_some() || tls.is_some_and(TlsConfig::is_mutual);
    if !is_protected && !has_sign_in && !address.ip().to_canonical().is_loopback() {
        warn!(%address, "the management API is unprotected on a public address: any host that reaches it can delete backups and restore the cluster. Set management.server.authentication.mode=BASIC, or management.server.address=127.0.0.1");
    }
}
