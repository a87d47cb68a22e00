//! Reads small JSON documents over HTTP(S), through the proxy that the environment names
//! (`HTTPS_PROXY`, `NO_PROXY`).

use std::time::Duration;

use bytes::Bytes;
use http::request::Builder;
use http::{Request, StatusCode, header};
use serde::de::DeserializeOwned;
use skep_http_client::{
    Client, ClientIdentity, Connector, Protocol, Proxies, ProxyUse, Tls, causes,
};
use thiserror::Error;

use crate::limits::PROVIDER_ERROR_CHARS_MAX;

/// Timeout for one document.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Largest document. A provider's keys take a few kilobytes.
const DOCUMENT_BYTES_MAX: usize = 1 << 20;

/// Why a request has returned no document.
#[derive(Debug, Error)]
pub(crate) enum FetchError {
    /// The provider objects to the parameters; others may succeed.
    #[error("{0}")]
    Parameters(String),
    #[error("{0}")]
    Other(String),
}

/// An HTTP client that trusts the system's certificates, or those named by `SSL_CERT_FILE` and
/// `SSL_CERT_DIR`.
pub(crate) struct Documents(Client);

impl Documents {
    pub(crate) fn new() -> Documents {
        // A system without authorities can still reach a provider over plain HTTP.
        let tls = Tls::of_client(&ClientIdentity::default(), Protocol::Http1).ok();
        // A proxy could replace signing keys that are sent without TLS.
        let proxies = Proxies::from_env(ProxyUse::Https);
        Documents(Client::new(Connector::new(tls, proxies, TIMEOUT), TIMEOUT))
    }

    /// Reads the document at an address.
    pub(crate) async fn get<T: DeserializeOwned>(&self, address: &str) -> Result<T, String> {
        self.read(Request::get(address), Bytes::new())
            .await
            .map_err(|error| error.to_string())
    }

    /// Sends a form, and reads the document that answers it. No error contains the form.
    pub(crate) async fn post<T: DeserializeOwned>(
        &self,
        address: &str,
        authorization: Option<String>,
        form: String,
    ) -> Result<T, FetchError> {
        let kind = "application/x-www-form-urlencoded";
        let mut request = Request::post(address).header(header::CONTENT_TYPE, kind);
        if let Some(authorization) = authorization {
            request = request.header(header::AUTHORIZATION, authorization);
        }
        self.read(request, form.into()).await
    }

    async fn read<T: DeserializeOwned>(
        &self,
        request: Builder,
        body: Bytes,
    ) -> Result<T, FetchError> {
        let request = request
            .header(header::ACCEPT, "application/json")
            .body(body)
            .map_err(|error| FetchError::Other(error.to_string()))?;
        let answer = self
            .0
            .fetch(request, DOCUMENT_BYTES_MAX)
            .await
            .map_err(|error| FetchError::Other(causes(&error)))?;
        if answer.status() != StatusCode::OK {
            let body: serde_json::Value = serde_json::from_slice(answer.body()).unwrap_or_default();
            let reason = provider_error(|name| body[name].as_str().map(str::to_owned));
            let reason = reason.map_or_else(String::new, |reason| format!(": {reason}"));
            let text = format!("the answer is {}{reason}", answer.status());
            return Err(match answer.status() {
                StatusCode::BAD_REQUEST if body["error"] != "invalid_grant" => {
                    FetchError::Parameters(text)
                }
                _ => FetchError::Other(text),
            });
        }
        serde_json::from_slice(answer.body()).map_err(|error| {
            FetchError::Other(format!("it is not the JSON that is expected: {error}"))
        })
    }
}

/// One line for the log from the fields of an OAuth error (RFC 6749, sections 4.1.2.1 and 5.2).
pub fn provider_error(field: impl Fn(&str) -> Option<String>) -> Option<String> {
    let mut text = field("error")?;
    if let Some(description) = field("error_description") {
        text = format!("{text} ({description})");
    }
    let shown = text.chars().take(PROVIDER_ERROR_CHARS_MAX);
    Some(
        shown
            .map(|c| if c.is_control() { ' ' } else { c })
            .collect(),
    )
}
