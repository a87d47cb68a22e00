//! HTTP calls to the management API, the REST API and an identity provider.

use std::sync::Once;
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderValue, Method, Request, StatusCode, Uri, header};
use skep_http_client::{Client, Protocol};

use crate::addressing::address::shown;
use crate::connection::TlsArguments;
use crate::dialler;
use crate::failure::{Code, Failure};

/// A broker answers within its own request timeout; this is for servers that hang.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A list of backups is far smaller, but the server at the address may not be a broker.
const ANSWER_BYTES_MAX: usize = 64 << 20;

/// A kind of server, for messages.
pub struct Server {
    /// What it is.
    pub name: &'static str,
    /// The option that sets its address.
    pub option: &'static str,
    /// An address that it could have.
    pub example: &'static str,
}

/// A client for one HTTP server.
pub struct Caller {
    address: String,
    server: Server,
    authorization: Option<HeaderValue>,
    client: Client,
    connector: skep_http_client::Connector,
    /// Completed by the warning about a response that lacks history.
    lacked_history: Once,
    /// The same for one that may be out of date.
    was_stale: Once,
}

impl Caller {
    /// A client for the server at `address`.
    pub fn new(address: &str, server: Server, tls: &TlsArguments) -> Result<Caller, Failure> {
        let address = match address.contains("://") {
            true => address.strip_suffix('/').unwrap_or(address).to_owned(),
            false => format!("http://{address}"),
        };
        let uri = address.parse::<Uri>().ok();
        let scheme = uri.as_ref().filter(|uri| uri.host().is_some());
        let secured = match scheme.and_then(Uri::scheme_str) {
            Some("http") => false,
            Some("https") => true,
            _ => {
                let Server { name, example, .. } = server;
                let address = shown(&address);
                let text = format!(
                    "'{address}' is not an address of the {name}. Expected one such as {example}"
                );
                return Err(Failure::new(Code::Usage, text));
            }
        };
        let connector = dialler::connector(secured, tls, Protocol::Http1)?;
        Ok(Caller {
            address,
            server,
            authorization: None,
            client: Client::new(connector.clone(), TIMEOUT),
            connector,
            lacked_history: Once::new(),
            was_stale: Once::new(),
        })
    }

    /// The same with another time limit for each request.
    pub fn with_timeout(mut self, timeout: Duration) -> Caller {
        self.client = Client::new(self.connector.clone(), timeout);
        self
    }

    /// Its address, for messages.
    pub fn address(&self) -> String {
        shown(&self.address)
    }

    /// Whether it sends credentials.
    pub const fn is_authorized(&self) -> bool {
        self.authorization.is_some()
    }

    /// Whether a response has lacked history.
    pub fn has_lacked_history(&self) -> bool {
        self.lacked_history.is_completed()
    }

    /// Sends this value of the `authorization` header with every request.
    pub fn authorized(mut self, header: Option<String>) -> Result<Caller, Failure> {
        let value = header.map(HeaderValue::try_from).transpose();
        let wrong = |_| Failure::new(Code::Usage, "the token has characters that no token has");
        self.authorization = value.map_err(wrong)?;
        if let Some(value) = &mut self.authorization {
            value.set_sensitive(true);
        }
        Ok(self)
    }

    /// Sends a request with a body of the given content type; returns the status and body of the
    /// response.
    pub async fn call(
        &self,
        method: Method,
        path: &str,
        body: Option<(&'static str, String)>,
    ) -> Result<(StatusCode, Bytes), Failure> {
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.address))
            .header(header::ACCEPT, "application/json");
        if let Some((kind, _)) = &body {
            request = request.header(header::CONTENT_TYPE, *kind);
        }
        if let Some(value) = &self.authorization {
            request = request.header(header::AUTHORIZATION, value);
        }
        let body = body.map(|(_, body)| body).unwrap_or_default();
        let request = request
            .body(Bytes::from(body))
            .map_err(|error| self.unreachable(&error.to_string()))?;
        match self.client.fetch(request, ANSWER_BYTES_MAX).await {
            Ok(response) => {
                if response.headers().contains_key("skep-history-incomplete") {
                    self.lacked_history.call_once(|| {
                        eprintln!("warning: the history is incomplete; see 'skep status'")
                    });
                }
                if response.headers().contains_key("skep-index-stale") {
                    self.was_stale.call_once(|| {
                        eprintln!(
                            "warning: the output may be incomplete, because a partition has no leader; see 'skep status'"
                        )
                    });
                }
                Ok((response.status(), response.into_body()))
            }
            Err(error) => Err(self.unreachable(&dialler::explain(&error))),
        }
    }

    fn unreachable(&self, reason: &str) -> Failure {
        let Server { name, option, .. } = self.server;
        Failure::new(
            Code::Unreachable,
            format!(
                "the {name} at {} cannot be reached: {reason}. Is it running? Give its address with {option}",
                self.address()
            ),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn caller(address: &str) -> Result<Caller, Failure> {
        let server = Server {
            name: "server",
            option: "--option",
            example: "",
        };
        Caller::new(address, server, &TlsArguments::default())
    }

    #[test]
    fn an_address_may_lack_its_scheme_and_have_a_slash() {
        for address in [
            "127.0.0.1:9600",
            "http://127.0.0.1:9600",
            "http://127.0.0.1:9600/",
        ] {
            assert_eq!(caller(address).unwrap().address, "http://127.0.0.1:9600");
        }
    }

    #[test]
    fn invalid_http_addresses_are_refused() {
        for address in ["ftp://x", "", "http://", "a b"] {
            assert!(caller(address).is_err(), "{address}");
        }
    }
}
