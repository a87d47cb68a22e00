//! HTTP calls to the management API, the REST API and an identity provider.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderValue, Method, Request, StatusCode, Uri, header};
use skep_http_client::{Client, Protocol};

use crate::cli::TlsArguments;
use crate::credentials::{self, OPERATOR_NAME, OPERATOR_PASSWORD, OPERATOR_TOKEN};
use crate::dialler;
use crate::failure::{Code, Failure};

/// A broker answers within its own request timeout; this is for servers that hang.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A list of backups is far smaller, but the server at the address may not be a broker.
const ANSWER_BYTES_MAX: usize = 64 << 20;

/// A broker's management API.
pub struct Management(Caller);

impl Management {
    /// The API at an address such as `http://127.0.0.1:9600`.
    pub fn new(address: &str, tls: &TlsArguments) -> Result<Management, Failure> {
        let hint = "--management, or read the backup store directly with --store";
        Management::with_hint(address, tls, hint)
    }

    /// The same, with the advice to give if it cannot be reached.
    pub fn with_hint(
        address: &str,
        tls: &TlsArguments,
        hint: &'static str,
    ) -> Result<Management, Failure> {
        let server = Server {
            name: "management API",
            option: hint,
            example: "http://127.0.0.1:9600",
            is_cluster: true,
        };
        let caller = Caller::new(address, server, tls)?;
        caller
            .authorized(credentials::of_operator()?)
            .map(Management)
    }

    /// The same with another time limit for each request.
    pub fn with_timeout(mut self, timeout: Duration) -> Management {
        self.0.client = Client::new(self.0.connector.clone(), timeout);
        self
    }

    /// Sends a request; returns the status and body of the response.
    pub async fn call(
        &self,
        method: Method,
        path: &str,
        body: Option<String>,
    ) -> Result<(StatusCode, Bytes), Failure> {
        let body = body.map(|body| ("application/json", body));
        let (status, body) = self.0.call(method, path, body).await?;
        if status == StatusCode::UNAUTHORIZED {
            let problem = match self.0.authorization {
                Some(_) => "rejected the credentials",
                None => "requires credentials",
            };
            let address = &self.0.address;
            let text = format!(
                "the management API at {address} {problem}: set {OPERATOR_NAME} and {OPERATOR_PASSWORD} to a user of the cluster or of management.server.authentication.basic.users, or {OPERATOR_TOKEN} to a token"
            );
            return Err(Failure::new(Code::Refused, text));
        }
        Ok((status, body))
    }
}

/// A kind of server, for messages.
pub struct Server {
    /// What it is.
    pub name: &'static str,
    /// The option that sets its address.
    pub option: &'static str,
    /// An address that it could have.
    pub example: &'static str,
    /// Whether it is an API of the cluster.
    pub is_cluster: bool,
}

/// A client for one HTTP server.
pub struct Caller {
    address: String,
    server: Server,
    authorization: Option<HeaderValue>,
    client: Client,
    connector: skep_http_client::Connector,
}

/// The warning about it is printed once.
static INCOMPLETE: std::sync::Once = std::sync::Once::new();

/// Whether a response to this command has lacked history.
pub fn has_lacked_history() -> bool {
    INCOMPLETE.is_completed()
}

/// Whether the cluster is still to be named.
static NAMES_CLUSTER: AtomicBool = AtomicBool::new(false);

/// Has the first request to a cluster print its address, for a command that destroys something.
pub fn name_the_cluster() {
    NAMES_CLUSTER.store(true, Ordering::Relaxed);
}

impl Caller {
    /// A client for the server at `address`.
    pub fn new(address: &str, server: Server, tls: &TlsArguments) -> Result<Caller, Failure> {
        crate::address::require_known(address)?;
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
                let address = crate::text::line(&address);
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
        })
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
        if self.server.is_cluster && NAMES_CLUSTER.swap(false, Ordering::Relaxed) {
            eprintln!("Cluster: {}", crate::text::line(&self.shown_address()));
        }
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
                    INCOMPLETE.call_once(|| {
                        eprintln!(
                            "warning: the history is incomplete after a restore; see 'skep status'"
                        )
                    });
                }
                Ok((response.status(), response.into_body()))
            }
            Err(error) => Err(self.unreachable(&dialler::explain(&error))),
        }
    }

    /// The address without a user and password.
    fn shown_address(&self) -> String {
        match self
            .address
            .split_once("://")
            .zip(self.address.rsplit_once('@'))
        {
            Some(((scheme, _), (_, rest))) => format!("{scheme}://{rest}"),
            None => self.address.clone(),
        }
    }

    fn unreachable(&self, reason: &str) -> Failure {
        let Server { name, option, .. } = self.server;
        Failure::new(
            Code::Unreachable,
            format!(
                "the {name} at {} cannot be reached: {reason}. Is it running? Give its address with {option}",
                self.address
            ),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_may_lack_its_scheme_and_have_a_slash() {
        for address in [
            "127.0.0.1:9600",
            "http://127.0.0.1:9600",
            "http://127.0.0.1:9600/",
        ] {
            let tls = TlsArguments::default();
            let management = Management::new(address, &tls).unwrap();
            assert_eq!(management.0.address, "http://127.0.0.1:9600", "{address}");
        }
    }

    #[test]
    fn invalid_http_addresses_are_refused() {
        let tls = TlsArguments::default();
        for address in ["ftp://x", "", "http://", "a b"] {
            assert!(Management::new(address, &tls).is_err(), "{address}");
        }
    }
}
