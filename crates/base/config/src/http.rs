//! The HTTP ports of a node: the REST API, the management API, and when they share a port.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;

use crate::authentication::management_mode;
use crate::security::trusted_proxies;
use crate::tls::{TlsConfig, TlsKeys};
use crate::{
    AuthenticationConfig, ConfigError, EndpointsConfig, GatewayListenConfig, ManagementMode,
    Source, listen,
};

/// Default port of the REST API.
const REST_PORT: u16 = 8080;

/// Settings of the REST API.
#[derive(Debug, Clone)]
pub struct RestConfig {
    /// Address to listen on.
    pub address: SocketAddr,
    /// Its certificate; `None` without TLS.
    pub tls: Option<TlsConfig>,
    /// Whether the user chose a port other than the default. If another process uses the default
    /// port, the broker starts without the REST API. A default in the file does not count as
    /// chosen, since the distributed file contains all defaults.
    pub chosen: bool,
    /// Whether the management API's port serves the REST API too.
    pub with_management: bool,
    /// Whether the web console is served beside it.
    pub console: bool,
    /// Whether the MCP servers are served beside it.
    pub mcp: bool,
}

/// Settings of an HTTP server.
#[derive(Debug, Clone)]
pub struct HttpConfig {
    /// Address to listen on.
    pub address: SocketAddr,
    /// Its certificate; `None` without TLS.
    pub tls: Option<TlsConfig>,
}

/// Settings of the management API.
#[derive(Debug, Clone)]
pub struct ManagementConfig {
    /// Address to listen on.
    pub address: SocketAddr,
    /// Its certificate; `None` without TLS.
    pub tls: Option<TlsConfig>,
    /// A second server for the API, started if its port is free.
    pub also: Option<HttpConfig>,
    /// What each endpoint permits.
    pub endpoints: EndpointsConfig,
    /// How operators authenticate; `None` if they need not.
    pub authentication: Option<AuthenticationConfig>,
    /// Host names that it and the REST API accept, in lower case.
    pub allowed_hosts: Vec<String>,
    /// Reverse proxies that name their clients.
    pub trusted_proxies: Vec<IpNet>,
    /// Whether it shares `server.port` with the REST API.
    pub server_port: ServerPort,
}

/// In Zeebe 8.1, `server.port` was the port of the management API; later it became the REST API's,
/// and management moved to 9600. If only `server.port` is set, either may be meant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ServerPort {
    /// Each API has its own listener.
    Separate,
    /// One listener serves both APIs.
    Shared,
    /// Either may be meant, but sharing would bypass authentication or expose the management API.
    SharingRefused,
}

fn server(source: &Source, below: &str, has_sign_in: bool) -> Result<HttpConfig, ConfigError> {
    let tls = TlsConfig::from_source(source, &TlsKeys::of_http(below))?;
    let is_protected = has_sign_in || tls.as_ref().is_some_and(TlsConfig::is_mutual);
    let (host_key, port_key) = (format!("{below}.address"), format!("{below}.port"));
    let address = listen::address(source, &[&host_key], &port_key, is_protected)?;
    Ok(HttpConfig { address, tls })
}

pub(crate) fn rest(source: &Source, has_sign_in: bool) -> Result<Option<RestConfig>, ConfigError> {
    let mcp = source.boolean("camunda.mcp.enabled")?;
    if !source.boolean("camunda.rest.enabled")? {
        if mcp {
            let expected = "false unless camunda.rest.enabled is true, since MCP uses the REST API";
            return Err(source.wrong("camunda.mcp.enabled", "true", expected));
        }
        return Ok(None);
    }
    let HttpConfig { address, tls } = server(source, "server", has_sign_in)?;
    Ok(Some(RestConfig {
        address,
        tls,
        chosen: address.port() != REST_PORT,
        with_management: false,
        console: source.boolean("camunda.rest.console.enabled")?,
        mcp,
    }))
}

/// Reads the settings of the management API. If it takes `server.port`, the REST API's own listener
/// moves to the default port.
pub(crate) fn management(
    source: &Source,
    gateway: Option<&mut GatewayListenConfig>,
    has_sign_in: bool,
) -> Result<ManagementConfig, ConfigError> {
    let authentication = AuthenticationConfig::of_management(source)?;
    let is_protected = authentication.is_some()
        || has_sign_in && management_mode(source)? != Some(ManagementMode::None);
    let HttpConfig { address, tls } = server(source, "management.server", is_protected)?;
    let mut config = ManagementConfig {
        address,
        tls,
        also: None,
        endpoints: EndpointsConfig::from_source(source)?,
        authentication,
        allowed_hosts: allowed_hosts(source)?,
        trusted_proxies: trusted_proxies(source)?,
        server_port: ServerPort::Separate,
    };
    if source.is_chosen("server.port")? && !source.is_chosen("management.server.port")? {
        let mut server = server(source, "server", has_sign_in)?;
        let has_rest = gateway.as_ref().is_some_and(|it| it.rest.is_some());
        let of_server = listen::configured(source, &["server.address"])?;
        let own = listen::configured(source, &["management.server.address"])?;
        if !has_rest {
            // The port is the management API's alone, so either address is meant for it.
            let ip = own.or(of_server).unwrap_or(address.ip());
            config.address.set_ip(ip);
            server.address.set_ip(of_server.unwrap_or(ip));
        }
        // Opening the REST API must not open the management API.
        let stays_local = has_rest && own.is_none() && !server.address.ip().is_loopback();
        config.assign_server_port(server, gateway, stays_local);
    } else if let Some(rest) = gateway.and_then(|gateway| gateway.rest.as_ref())
        && rest.chosen
        && collide(rest.address, address)
    {
        return Err(ConfigError::Incomplete(format!(
            "server.port and management.server.port are both {}: choose different ports, or remove management.server.port to serve both APIs on one",
            address.port()
        )));
    }
    Ok(config)
}

/// Whether two listeners cannot both be bound.
fn collide(a: SocketAddr, b: SocketAddr) -> bool {
    let covers =
        |a: IpAddr, b: IpAddr| a == b || a.is_unspecified() && (a.is_ipv6() || b.is_ipv4());
    a.port() != 0 && a.port() == b.port() && (covers(a.ip(), b.ip()) || covers(b.ip(), a.ip()))
}

impl ManagementConfig {
    fn assign_server_port(
        &mut self,
        server: HttpConfig,
        gateway: Option<&mut GatewayListenConfig>,
        stays_local: bool,
    ) {
        let authenticates = self.authentication.is_some()
            || gateway
                .as_ref()
                .is_some_and(|it| it.authentication.is_some());
        let rest = gateway.and_then(|gateway| gateway.rest.as_mut());
        let tls = server.tls.or_else(|| self.tls.clone());
        let authorities = |tls: &Option<TlsConfig>| tls.clone()?.client_authorities;
        let loses_mtls = authorities(&self.tls).is_some_and(|own| Some(own) != authorities(&tls));
        let (port, rest_ip) = (server.address.port(), server.address.ip());
        if stays_local || loses_mtls || authenticates && rest.is_some() {
            self.server_port = ServerPort::SharingRefused;
            match rest {
                Some(rest) if port == self.address.port() => rest.use_default_port(),
                // The port keeps the TLS that it would have if it were shared.
                Some(rest) => rest.tls = tls,
                None => {}
            }
            return;
        }
        let usual = HttpConfig {
            address: self.address,
            tls: std::mem::replace(&mut self.tls, tls),
        };
        self.also = Some(usual).filter(|usual| usual.address.port() != port);
        // Neither API becomes reachable from further away than its own address allows.
        let ip = if self.address.ip().is_unspecified() && !rest_ip.is_unspecified() {
            rest_ip
        } else {
            self.address.ip()
        };
        self.address = SocketAddr::new(ip, port);
        let Some(rest) = rest else { return };
        let overlaps = rest_ip == ip || rest_ip.is_unspecified();
        if overlaps {
            rest.use_default_port();
        }
        if overlaps || ip.is_loopback() {
            rest.with_management = true;
            self.server_port = ServerPort::Shared;
        }
    }
}

impl RestConfig {
    fn use_default_port(&mut self) {
        self.address.set_port(REST_PORT);
        self.chosen = false;
    }
}

fn allowed_hosts(source: &Source) -> Result<Vec<String>, ConfigError> {
    let key = "server.allowedHosts";
    let check = |name: String| {
        let plain = name.strip_prefix("*.").unwrap_or(&name);
        let is_part = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        match name == "*" || !plain.is_empty() && plain.chars().all(is_part) {
            true => Ok(name.to_ascii_lowercase()),
            false => Err(source.wrong(
                key,
                &name,
                "host names without scheme and port, such as skep.example.com or *.example.com",
            )),
        }
    };
    source.list(key)?.into_iter().map(check).collect()
}
