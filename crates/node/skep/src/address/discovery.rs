//! Finds one API of a cluster from the address of another.
//!
//! A node tells its own ports, but behind a port-forward or a container those numbers may lead to
//! another cluster. So every candidate is asked which cluster it belongs to. No request has
//! credentials.

use std::net::IpAddr;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use http::{Request, Uri, header};
use skep_admin::introduction::{self, ApiKind, Introduction};
use skep_http_client::{Client, Protocol};

use super::Api;
use crate::cli::TlsArguments;
use crate::client::gateway_address;
use crate::{dialler, text};

/// A node answers without any work, so this is only for the network and a busy machine.
const TIMEOUT: Duration = Duration::from_secs(5);
/// A comparison is only for a warning.
const COMPARISON_TIMEOUT: Duration = Duration::from_secs(1);
const ANSWER_BYTES_MAX: usize = 64 << 10;
/// A gRPC message without fields.
const EMPTY_MESSAGE: &[u8] = &[0; 5];

/// An address that the user has named.
pub struct Seed {
    pub address: String,
    /// Its API, if the user has said that.
    pub api: Option<Api>,
}

impl Seed {
    /// What identifies its cluster, if it answers soon.
    pub async fn cluster(&self, tls: &TlsArguments, insecure: Option<bool>) -> Option<String> {
        let kind = self.api.map(|it| it.kind);
        let url = url_of(&self.address, kind, tls, insecure);
        let answer = tokio::time::timeout(COMPARISON_TIMEOUT, ask_any(&url, kind, tls)).await;
        answer.ok()?.ok()?.cluster
    }

    /// The address of an API, or why it is unknown. `given` is its value in the environment.
    pub async fn find(
        &self,
        api: Api,
        given: Option<String>,
        tls: &TlsArguments,
        insecure: Option<bool>,
    ) -> Result<String, String> {
        let Api { name, option, .. } = api;
        let kind = self.api.map(|it| it.kind);
        let url = url_of(&self.address, kind, tls, insecure);
        let shown = text::line(&url);
        let way_out = format!("Name its {name} with --{option} or {}", api.variable);
        let own = match ask_any(&url, kind, tls).await {
            Ok(own) => own,
            // Whoever names a default has named no other cluster than that of the defaults.
            Err(_) if self.api.is_some_and(|it| is_default(&url, it)) => {
                return Ok(api.default.to_owned());
            }
            Err(Silence::Unreachable(reason)) => {
                return Err(format!(
                    "the cluster at {shown} cannot be reached: {reason}. Is it running? Give its address with --address"
                ));
            }
            Err(Silence::Stranger) => {
                return Err(format!(
                    "the server at {shown} does not tell its other ports, as Skep does from 0.3.0 on. {way_out}"
                ));
            }
        };
        if own.serves(api.kind) {
            return Ok(url);
        }
        let given = given.map(|it| url_of(&it, Some(api.kind), tls, insecure));
        let candidates = [
            given,
            beside(&url, &own, api.kind),
            Some(api.default.to_owned()),
        ];
        let candidates = Vec::from_iter(candidates.into_iter().flatten());
        let answers = candidates
            .iter()
            .map(|url| ask_any(url, Some(api.kind), tls));
        for (url, answer) in candidates.iter().zip(join_all(answers).await) {
            if answer.is_ok_and(|it| it.serves(api.kind) && it.is_of_same_cluster(&own)) {
                return Ok(url.clone());
            }
        }
        let trust = match own.ports.get(&api.kind) {
            Some(port) if port.tls => ", or give the authority of its certificate with --tls-ca",
            _ => "",
        };
        Err(format!(
            "the {name} of the cluster at {shown} was not found: it does not answer at {}. {way_out}{trust}",
            text::line(&candidates.join(" or "))
        ))
    }
}

/// The URL that the command itself would make of an address.
fn url_of(
    address: &str,
    api: Option<ApiKind>,
    tls: &TlsArguments,
    insecure: Option<bool>,
) -> String {
    let address = address.trim().trim_end_matches('/');
    // Some clients want the REST API's address with its version.
    let address = address.strip_suffix("/v2").unwrap_or(address);
    let scheme = |has_tls| if has_tls { "https" } else { "http" };
    if api == Some(ApiKind::Gateway) {
        let (address, has_tls) = gateway_address(address, insecure, tls);
        return format!("{}://{address}", scheme(has_tls));
    }
    if address.contains("://") {
        return address.to_owned();
    }
    let has_tls = api != Some(ApiKind::Management) && tls.authorities.is_some();
    let lacks_port = api.is_none() && (!address.contains(':') || address.ends_with(']'));
    let port = if lacks_port { ":8080" } else { "" };
    format!("{}://{address}{port}", scheme(has_tls))
}

fn is_default(url: &str, api: Api) -> bool {
    url.replace("//localhost:", "//127.0.0.1:") == api.default
}

/// The address of another port on the same host, unless credentials would lose their TLS there.
fn beside(url: &str, own: &Introduction, api: ApiKind) -> Option<String> {
    let (url, port) = (url.parse::<Uri>().ok()?, own.ports.get(&api)?);
    let host = url.host()?;
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    let is_local = host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback());
    let scheme = if port.tls { "https" } else { "http" };
    (port.tls || is_local || url.scheme_str() == Some("http"))
        .then(|| format!("{scheme}://{host}:{}", port.port))
}

/// Why there is no introduction.
enum Silence {
    Unreachable(String),
    /// Something else has answered.
    Stranger,
}

/// Asks in the protocol of an API, or in both if that is unknown.
async fn ask_any(
    url: &str,
    api: Option<ApiKind>,
    tls: &TlsArguments,
) -> Result<Introduction, Silence> {
    match ask(url, api == Some(ApiKind::Gateway), tls).await {
        Err(first) if api.is_none() => match ask(url, true, tls).await {
            Err(Silence::Unreachable(_)) => Err(first),
            second => second,
        },
        answer => answer,
    }
}

async fn ask(url: &str, is_grpc: bool, tls: &TlsArguments) -> Result<Introduction, Silence> {
    let unreachable = |reason: &dyn std::fmt::Display| Silence::Unreachable(reason.to_string());
    let connector = |protocol| {
        dialler::connector(url.starts_with("https:"), tls, protocol).map_err(|it| unreachable(&it))
    };
    let (client, request) = if is_grpc {
        let request = Request::post(format!("{url}/{}/Get", introduction::SERVICE))
            .header(header::CONTENT_TYPE, "application/grpc")
            .header(header::TE, "trailers")
            .body(Bytes::from_static(EMPTY_MESSAGE));
        (Client::http2(connector(Protocol::Http2)?, TIMEOUT), request)
    } else {
        let request = Request::get(format!("{url}{}", introduction::PATH)).body(Bytes::new());
        (Client::new(connector(Protocol::Http1)?, TIMEOUT), request)
    };
    let request = request.map_err(|_| unreachable(&"it is not a valid address"))?;
    let response = client.fetch(request, ANSWER_BYTES_MAX).await;
    let response = response.map_err(|error| unreachable(&dialler::explain(&error)))?;
    let text = match response.headers().get(introduction::METADATA) {
        Some(value) => value.as_bytes(),
        None => response.body(),
    };
    serde_json::from_slice(text).map_err(|_| Silence::Stranger)
}

#[cfg(test)]
mod tests {
    use skep_admin::introduction::Port;

    use super::*;

    #[test]
    fn port_without_tls_is_not_chosen_for_a_remote_address_with_it() {
        let found = |url, tls| {
            let own = Introduction {
                api: ApiKind::Rest,
                ports: [(ApiKind::Management, Port { port: 7, tls })].into(),
                node: String::new(),
                cluster: None,
            };
            beside(url, &own, ApiKind::Management).unwrap_or_default()
        };
        assert_eq!(found("https://skep/prefix", true), "https://skep:7");
        assert_eq!(found("https://skep", false), "");
        assert_eq!(found("http://skep:1", false), "http://skep:7");
        assert_eq!(found("https://[::1]:1", false), "http://[::1]:7");
    }
}
