//! Finds one API of a cluster from the address of another.
//!
//! A node tells its own ports, but behind a port-forward or a container those numbers may lead to
//! another cluster. So every candidate is asked which cluster it belongs to. No request has
//! credentials.

use std::time::Duration;

use bytes::Bytes;
use http::{Request, header};
use skep_admin::introduction::{self, ApiKind, Introduction};
use skep_http_client::{Client, Protocol};

use super::address::{Spelling, endpoint, is_local, shown, spelling};
use super::named::Named;
use crate::connection::TlsArguments;
use crate::dialler;

/// A node answers without any work, so this is only for the network and a busy machine.
pub const TIMEOUT: Duration = Duration::from_secs(5);
const ANSWER_BYTES_MAX: usize = 64 << 10;
/// A gRPC message without fields.
const EMPTY_MESSAGE: &[u8] = &[0; 5];

/// The address of an API of the cluster at `seed`, or why it is unknown. It prefers `candidates` to
/// the port that the node tells.
pub async fn find(
    seed: &Named,
    api: ApiKind,
    mut candidates: Vec<String>,
    tls: &TlsArguments,
) -> Result<String, String> {
    let Spelling { name, option, .. } = spelling(api);
    let (place, way_out) = (shown(&seed.url), format!("Name its {name} with {option}"));
    let own = ask_any(&seed.url, seed.api, tls).await;
    let own = own.map_err(|silence| match silence {
        Silence::Unreachable(reason) => format!(
            "the cluster at {place} cannot be reached: {reason}. Is it running? Give its address with --address"
        ),
        Silence::OtherServer => {
            format!("the server at {place} does not tell its other ports. {way_out}")
        }
    })?;
    if own.serves(api) {
        return Ok(seed.url.clone());
    }
    candidates.extend(beside(&seed.url, &own, api));
    for url in &candidates {
        let answer = ask_any(url, Some(api), tls).await;
        if answer.is_ok_and(|it| it.serves(api) && it.is_of_same_cluster(&own)) {
            return Ok(url.clone());
        }
    }
    let tried = match Vec::from_iter(candidates.iter().map(|it| shown(it))).join(" or ") {
        none if none.is_empty() => none,
        all => format!(": it does not answer at {all}"),
    };
    let trust = match own.ports.get(&api) {
        Some(port) if port.tls => ", or give the authority of its certificate with --tls-ca",
        _ => "",
    };
    Err(format!(
        "the {name} of the cluster at {place} was not found{tried}. {way_out}{trust}"
    ))
}

/// The address of another port on the same host, unless credentials would lose their TLS there.
fn beside(url: &str, own: &Introduction, api: ApiKind) -> Option<String> {
    let ((host, _), port) = (endpoint(url)?, own.ports.get(&api)?);
    let scheme = if port.tls { "https" } else { "http" };
    (port.tls || is_local(&host) || url.starts_with("http:"))
        .then(|| format!("{scheme}://{host}:{}", port.port))
}

/// Why there is no introduction.
pub enum Silence {
    Unreachable(String),
    /// Something else has answered.
    OtherServer,
}

/// Asks in the protocol of an API, or in both if that is unknown.
pub async fn ask_any(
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
    serde_json::from_slice(text).map_err(|_| Silence::OtherServer)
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
