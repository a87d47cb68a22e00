//! Chooses a proxy by `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY`.
//!
//! Connections to this machine, and to the addresses where clouds provide a machine's credentials,
//! never use a proxy.

use std::net::IpAddr;
use std::sync::Arc;

use http::{HeaderValue, Uri};
use hyper_util::client::proxy::matcher::{Intercept, Matcher};

/// Which requests of a client may use a proxy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProxyUse {
    /// All. HTTPS is tunnelled; plain requests are sent to the proxy, which can read them.
    All,
    /// Only HTTPS.
    Https,
    /// Only HTTPS, and only if a direct connection fails.
    HttpsFallback,
}

/// The proxies of a client.
#[derive(Clone, Debug)]
pub struct Proxies {
    pub(crate) matcher: Arc<Matcher>,
    pub(crate) usage: ProxyUse,
}

impl Proxies {
    /// The proxies in the environment of this process.
    pub fn from_env(usage: ProxyUse) -> Self {
        let matcher = Arc::new(Matcher::from_env());
        Self { matcher, usage }
    }

    pub(crate) fn select(&self, to: &Uri) -> Option<Intercept> {
        let is_allowed = self.usage == ProxyUse::All || is_https(to);
        (is_allowed && !is_near(to.host()?)).then(|| self.matcher.intercept(to))?
    }

    /// The proxy's credentials for a plain request. In a tunnel they would reach the server.
    pub(crate) fn authorization(&self, to: &Uri) -> Option<HeaderValue> {
        let proxy = self.select(to).filter(|_| !is_https(to))?;
        proxy.basic_auth().cloned()
    }
}

pub(crate) fn is_https(address: &Uri) -> bool {
    address.scheme_str() == Some("https")
}

/// Whether a host is this machine or a link-local address, where clouds provide their metadata.
fn is_near(host: &str) -> bool {
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    match bare.parse() {
        Ok(IpAddr::V4(address)) => address.is_loopback() || address.is_link_local(),
        Ok(IpAddr::V6(address)) => {
            let aws = address.segments()[..2] == [0xfd00, 0x0ec2];
            address.is_loopback() || address.is_unicast_link_local() || aws
        }
        Err(_) => bare.eq_ignore_ascii_case("localhost"),
    }
}
