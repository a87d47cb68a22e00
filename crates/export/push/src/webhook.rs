//! Posts batches of records to a URL, signed as the Standard Webhooks specification says.
//!
//! **Invariants**
//! - Only a 2xx status acknowledges a batch, and only 413 changes it.
//! - Errors show the URL's scheme, host and port, but never its path, headers or a response.
//!
//! **Absent on purpose**: batching and oversized records (the parent module), retries with back-off
//! (`skep-exporter`), and redirects, which would send records and credentials elsewhere.

mod client;
mod limits;
mod selection;
mod signature;

use std::sync::Arc;

use crate::{ArgumentError, Destination, PushSink};
use http::header::{CONTENT_TYPE, HeaderName};
use http::{HeaderMap, HeaderValue, Uri};
use skep_config::WebhookConfig;
use skep_http_client::{ClientIdentity, Protocol, Tls, causes};
use skep_protocol::PartitionId;

use crate::webhook::client::Webhook;
use crate::webhook::selection::Selection;
use crate::webhook::signature::Signer;

/// Headers that describe the request itself.
const RESERVED_HEADERS: [&str; 10] = [
    "connection",
    "content-encoding",
    "content-length",
    "content-type",
    "expect",
    "transfer-encoding",
    "upgrade",
    "webhook-id",
    "webhook-signature",
    "webhook-timestamp",
];

/// A configured exporter, for all partitions of a broker.
#[derive(Clone)]
pub struct WebhookSink(Arc<Endpoint>);

/// The checked arguments.
struct Endpoint {
    config: WebhookConfig,
    url: Uri,
    /// The URL without its path, which may contain a token.
    name: String,
    headers: HeaderMap,
    signer: Signer,
    selection: Selection,
}

impl WebhookSink {
    /// Checks the arguments, without a request.
    pub fn new(config: &WebhookConfig) -> Result<WebhookSink, ArgumentError> {
        let (url, name) = url(config.url.reveal()).ok_or_else(|| ArgumentError {
            argument: "url",
            reason: "it must be an http:// or https:// URL; credentials belong in headers".into(),
        })?;
        let endpoint = Endpoint {
            config: config.clone(),
            url,
            name,
            headers: headers(config)?,
            signer: Signer::new(&config.secrets)?,
            selection: Selection::new(config)?,
        };
        endpoint.tls()?;
        Ok(WebhookSink(Arc::new(endpoint)))
    }
}

impl PushSink for WebhookSink {
    fn destination(&self, partition: PartitionId) -> Box<dyn Destination> {
        Box::new(Webhook::new(Arc::clone(&self.0), partition))
    }
}

impl Endpoint {
    /// Reads the certificates; `None` without TLS.
    fn tls(&self) -> Result<Option<Tls>, ArgumentError> {
        let wrong = |reason| ArgumentError {
            argument: "certificatePath",
            reason,
        };
        let is_https = self.url.scheme_str() == Some("https");
        let tls = match self.config.authorities.clone() {
            None if !is_https => return Ok(None),
            Some(_) if !is_https => return Err(wrong("it needs an https:// url".into())),
            None => Tls::of_public_servers(Protocol::Http1),
            authorities => {
                let identity = ClientIdentity {
                    authorities,
                    own: None,
                };
                Tls::of_client(&identity, Protocol::Http1)
            }
        };
        tls.map(Some).map_err(|error| wrong(causes(&error)))
    }
}

fn url(text: &str) -> Option<(Uri, String)> {
    let url: Uri = text.parse().ok()?;
    let (scheme, authority) = (url.scheme_str()?, url.authority()?);
    let is_valid = matches!(scheme, "http" | "https")
        && !authority.host().is_empty()
        && !authority.as_str().contains('@')
        && (authority.as_str() == authority.host() || authority.port().is_some());
    let name = format!("{scheme}://{authority}");
    is_valid.then_some((url, name))
}

fn headers(config: &WebhookConfig) -> Result<HeaderMap, ArgumentError> {
    let wrong = |reason| ArgumentError {
        argument: "headers",
        reason,
    };
    let mut headers = HeaderMap::new();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    if config.headers.len() > limits::HEADERS_MAX {
        return Err(wrong(format!("use at most {}", limits::HEADERS_MAX)));
    }
    for (number, line) in (1..).zip(&config.headers) {
        let parsed = line.reveal().split_once(':').and_then(|(name, value)| {
            let name: HeaderName = name.trim().parse().ok()?;
            Some((name, HeaderValue::from_bytes(value.trim().as_bytes()).ok()?))
        });
        let (name, mut value) =
            parsed.ok_or_else(|| wrong(format!("line {number} must be 'Name: value'")))?;
        if RESERVED_HEADERS.contains(&name.as_str()) {
            return Err(wrong(format!("remove {name}, which the exporter controls")));
        }
        value.set_sensitive(true);
        headers.append(name, value);
    }
    Ok(headers)
}
