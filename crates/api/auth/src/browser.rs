//! Recognises requests that a page of another site makes through a user's browser: cross-site
//! request forgery (CSRF) and DNS rebinding.

use std::net::{IpAddr, Ipv4Addr};

use http::uri::Authority;
use http::{HeaderMap, header};

/// Suffixes under which no name can be registered in the public DNS.
const PRIVATE_SUFFIXES: [&str; 5] = [".internal", ".local", ".localdomain", ".home.arpa", ".svc"];

/// The source from which Istio's sidecar forwards the requests of other hosts.
const SIDECAR: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 6);

fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    Some(headers.get(name)?.to_str().unwrap_or_default())
}

/// Whether the browser says that a page of another origin has made the request.
pub fn is_cross_site(headers: &HeaderMap) -> bool {
    match (text(headers, "sec-fetch-site"), text(headers, "origin")) {
        // With "none" the user has made it, not a page.
        (Some(site), _) => !["same-origin", "none"].contains(&site),
        (None, Some(origin)) => {
            let origin = origin.parse::<http::Uri>().unwrap_or_default();
            let host = origin
                .scheme()
                .and(origin.authority())
                .map(|it| it.as_str());
            let own = [text(headers, "host"), text(headers, "x-forwarded-host")];
            host.is_none() || !own.contains(&host)
        }
        (None, None) => false,
    }
}

/// The host names under which a listener may be addressed.
///
/// After DNS rebinding a page is same-origin with the listener, and only `Host` gives it away. A
/// page can suppress some signs of a browser, so their absence alone never admits a request.
#[derive(Debug, Clone)]
pub struct AllowedHosts {
    /// Lower-case names besides `localhost` and IP addresses: exact, `*.suffix` or `*`.
    pub names: Vec<String>,
    /// Whether the listener requires credentials, which a rebound page does not have.
    pub is_authenticated: bool,
}

impl AllowedHosts {
    /// Whether requests from an address are checked: without any names, only those over loopback.
    pub fn apply_to(&self, from: IpAddr) -> bool {
        let from = from.to_canonical();
        !self.names.is_empty() || from.is_loopback() && from != SIDECAR
    }

    /// Whether the `Host` header of a request is acceptable.
    pub fn admit(&self, headers: &HeaderMap) -> bool {
        // Browsers always send the header.
        let Some(host) = headers.get(header::HOST).filter(|host| !host.is_empty()) else {
            return true;
        };
        let Ok(authority) = Authority::try_from(host.as_bytes()) else {
            return false;
        };
        let host = authority.host().trim_end_matches('.').to_ascii_lowercase();
        let matches = |name: &str| match name.strip_prefix('*') {
            Some(suffix) => host.ends_with(suffix),
            None => host == name,
        };
        let is_private =
            !host.contains('.') || PRIVATE_SUFFIXES.iter().any(|end| host.ends_with(end));
        host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
            || matches("localhost")
            || matches("*.localhost")
            || self.names.iter().any(|name| matches(name))
            || !is_browser(headers) && (is_private || self.is_authenticated)
    }
}

fn is_browser(headers: &HeaderMap) -> bool {
    ["origin", "referer", "sec-fetch-site"]
        .iter()
        .any(|name| headers.contains_key(*name))
        || text(headers, "user-agent").is_some_and(|agent| agent.starts_with("Mozilla/"))
}
