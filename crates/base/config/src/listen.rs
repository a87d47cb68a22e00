//! The address on which a port listens.
//!
//! **Invariant**: a port that requires no credentials listens on loopback unless an address is
//! configured.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use crate::{ConfigError, Source};

/// The address of all ports that have none. Unlike their own variables, it does not override the
/// user's files, so an image can set it.
const DEFAULT_ADDRESS: &str = "SKEP_DEFAULT_ADDRESS";

const EXPECTED: &str = "an IP address such as 0.0.0.0 or 127.0.0.1";

fn parse(host: &str) -> Option<IpAddr> {
    match host {
        "localhost" => Some(Ipv4Addr::LOCALHOST.into()),
        host => host.parse().ok(),
    }
}

/// The address in the first of these keys that is set, or else the default for all ports.
pub(crate) fn configured(source: &Source, keys: &[&str]) -> Result<Option<IpAddr>, ConfigError> {
    for key in keys {
        if let Some(host) = source.given(key)? {
            let ip = parse(&host).ok_or_else(|| source.wrong(key, &host, EXPECTED));
            return ip.map(Some);
        }
    }
    let default = source.variable(DEFAULT_ADDRESS).map(str::trim);
    let parsed = default.filter(|host| !host.is_empty()).map(|host| {
        parse(host).ok_or_else(|| {
            ConfigError::Incomplete(format!(
                "{DEFAULT_ADDRESS} is '{host}', but must be {EXPECTED}."
            ))
        })
    });
    parsed.transpose()
}

/// The address of a port, which `is_protected` if it requires credentials.
pub(crate) fn address(
    source: &Source,
    host_keys: &[&str],
    port_key: &str,
    is_protected: bool,
) -> Result<SocketAddr, ConfigError> {
    let default = match is_protected {
        true => Ipv4Addr::UNSPECIFIED,
        false => Ipv4Addr::LOCALHOST,
    };
    let ip = configured(source, host_keys)?.unwrap_or(default.into());
    let port = source.number(port_key, 0, 65_535)?;
    Ok(SocketAddr::new(ip, port as u16))
}
