//! The APIs of a cluster, and their addresses as users write them.

use std::net::IpAddr;

use http::Uri;
use skep_admin::introduction::ApiKind;

use crate::text;

/// Port of a gateway if none is given.
const PORT: &str = "26500";

/// How the address of one API is given.
pub struct Spelling {
    pub name: &'static str,
    pub option: &'static str,
    pub variable: &'static str,
    pub default_port: u16,
}

/// The spelling of an API.
pub const fn spelling(api: ApiKind) -> Spelling {
    let (name, option, variable, default_port) = match api {
        ApiKind::Rest => ("REST API", "--rest", "CAMUNDA_REST_ADDRESS", 8080),
        ApiKind::Gateway => ("gRPC API", "--gateway", "ZEEBE_ADDRESS", 26500),
        ApiKind::Management => ("management API", "--management", "SKEP_MANAGEMENT", 9600),
    };
    Spelling {
        name,
        option,
        variable,
        default_port,
    }
}

/// Whether addresses without a scheme use TLS.
#[derive(Clone, Copy, Default)]
pub struct Schemes {
    pub grpc_has_tls: bool,
    pub rest_has_tls: bool,
}

impl Schemes {
    /// The URL of an address. Without an API, it may be that of any.
    pub fn url(self, address: &str, api: Option<ApiKind>) -> String {
        let address = address.trim().trim_end_matches('/');
        // Some clients want the REST API's address with its version.
        let address = address.strip_suffix("/v2").unwrap_or(address);
        let scheme = |has_tls| if has_tls { "https" } else { "http" };
        match (api, address.split_once("://")) {
            (Some(ApiKind::Gateway), Some(("http" | "grpc", rest))) => {
                format!("http://{}", with_port(rest))
            }
            (Some(ApiKind::Gateway), Some(("grpcs", rest))) => format!("https://{rest}"),
            (_, Some(_)) => address.to_owned(),
            (Some(ApiKind::Gateway), None) => {
                format!("{}://{}", scheme(self.grpc_has_tls), with_port(address))
            }
            (Some(ApiKind::Management), None) => format!("http://{address}"),
            (None, None) if !address.contains(':') || address.ends_with(']') => {
                format!("{}://{address}:8080", scheme(self.rest_has_tls))
            }
            (_, None) => format!("{}://{address}", scheme(self.rest_has_tls)),
        }
    }
}

fn with_port(address: &str) -> String {
    // An IPv6 address contains colons itself; a port may only follow its brackets.
    let colons = address.matches(':').count();
    match address.rsplit_once(']') {
        Some((_, "")) => format!("{address}:{PORT}"),
        Some(_) => address.to_owned(),
        None if colons > 1 => format!("[{address}]:{PORT}"),
        None if colons == 0 && !address.is_empty() => format!("{address}:{PORT}"),
        None => address.to_owned(),
    }
}

/// The host and the port of a URL.
pub fn endpoint(url: &str) -> Option<(String, u16)> {
    let url: Uri = url.parse().ok()?;
    let has_tls = url.scheme_str() == Some("https");
    let port = url.port_u16().unwrap_or(if has_tls { 443 } else { 80 });
    Some((url.host()?.to_owned(), port))
}

/// Whether a host is this machine.
pub fn is_local(host: &str) -> bool {
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback())
}

/// A URL for a message: on one line, and without a user and password.
pub fn shown(url: &str) -> String {
    match url.split_once("://").zip(url.rsplit_once('@')) {
        Some(((scheme, _), (_, rest))) => text::line(&format!("{scheme}://{rest}")),
        None => text::line(url),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_get_the_scheme_and_port_of_their_api() {
        let (gateway, management) = (Some(ApiKind::Gateway), Some(ApiKind::Management));
        for (api, given, expected) in [
            (gateway, "localhost", "http://localhost:26500"),
            (gateway, "http://10.0.0.1/", "http://10.0.0.1:26500"),
            (gateway, "::1", "http://[::1]:26500"),
            (gateway, "[::1]", "http://[::1]:26500"),
            (gateway, "[::1]:7", "http://[::1]:7"),
            (gateway, "grpc://broker:7", "http://broker:7"),
            (gateway, "https://example.org", "https://example.org"),
            (management, "127.0.0.1:9600", "http://127.0.0.1:9600"),
            (management, "http://broker:7/", "http://broker:7"),
            (Some(ApiKind::Rest), "http://broker/v2/", "http://broker"),
            (None, "broker", "http://broker:8080"),
        ] {
            assert_eq!(Schemes::default().url(given, api), expected);
        }
    }

    #[test]
    fn passwords_in_addresses_are_not_shown() {
        assert_eq!(shown("https://ann:secret@skep:1"), "https://skep:1");
    }
}
