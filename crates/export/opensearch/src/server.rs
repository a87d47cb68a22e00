//! Blocking requests to the nodes of a cluster, with authentication and failover.
//!
//! Every request may be sent twice, so callers send only idempotent or conditional ones.

use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{Method, Request};
use serde::Deserialize;
use serde_json::Value;
use skep_blob::AwsSigner;
use skep_config::{SearchAuthentication, SearchConfig};
use skep_http_client::{
    Client, ClientIdentity, Connector, ErrorKind, Protocol, Proxies, ProxyUse, Tls, causes,
};
use tokio::runtime::{Builder, Runtime};

use crate::error::{Result, SearchError};
use crate::limits::{CONNECT_TIMEOUT, REASON_CHARS_MAX, RESPONSE_BYTES_MAX};

/// The connections of one exporter.
pub(crate) struct Server {
    config: Arc<SearchConfig>,
    client: Client,
    signer: Option<AwsSigner>,
    /// The URL to try first.
    node: usize,
    runtime: Option<Runtime>,
}

/// A response of any status.
pub(crate) struct Answer {
    request: String,
    pub status: u16,
    pub body: Bytes,
}

/// The error of a request or of one of its items.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Cause {
    #[serde(rename = "type")]
    pub kind: String,
    pub reason: Option<String>,
}

impl std::fmt::Display for Cause {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut reason = self.reason.as_deref().unwrap_or_default();
        // What follows these words is users' data.
        for quote in ["Preview of field", "The prefix of the first"] {
            reason = reason
                .split_once(quote)
                .map_or(reason, |(before, _)| before);
        }
        let reason = reason.trim_end().replace(char::is_control, " ");
        write!(
            f,
            "{:.REASON_CHARS_MAX$}",
            format!("{} {reason}", self.kind).trim()
        )
    }
}

impl Answer {
    pub fn cause(&self) -> Cause {
        let body: Value = serde_json::from_slice(&self.body).unwrap_or_default();
        Cause::deserialize(&body["error"]).unwrap_or_else(|_| Cause {
            kind: String::new(),
            reason: body["error"].as_str().map(str::to_owned),
        })
    }

    /// Fails unless the request has succeeded. `advice` is for a request that is invalid or forbidden.
    pub fn check(&self, advice: &str) -> Result<&Answer> {
        let advice = match self.status {
            200..300 => return Ok(self),
            401 => "Check authentication.username and authentication.password",
            300..=405 => advice,
            _ => "The exporter retries",
        };
        Err(SearchError::Refused(format!(
            "{}: status {} {}. {advice}",
            self.request,
            self.status,
            self.cause()
        )))
    }

    /// The body of a successful response.
    pub fn json<'a, T: Deserialize<'a>>(&'a self) -> Result<T> {
        self.check("Check the url and the user's privileges")?;
        serde_json::from_slice(&self.body).map_err(|_| self.unexpected())
    }

    pub fn unexpected(&self) -> SearchError {
        SearchError::Refused(format!(
            "{}: the response is not that of OpenSearch or Elasticsearch. Check the url",
            self.request
        ))
    }
}

fn invalid(argument: &'static str, error: &(dyn std::error::Error + 'static)) -> SearchError {
    SearchError::Argument {
        argument,
        reason: causes(error),
    }
}

fn tls(config: &SearchConfig) -> Result<Option<Tls>> {
    let tls = match config.authorities.clone() {
        None if config.urls.iter().all(|url| url.starts_with("http:")) => return Ok(None),
        None => Tls::of_public_servers(Protocol::Http1),
        authorities => Tls::of_client(
            &ClientIdentity {
                authorities,
                own: None,
            },
            Protocol::Http1,
        ),
    };
    tls.map(Some)
        .map_err(|error| invalid("security.certificatePath", &error))
}

fn signer(config: &SearchConfig) -> Result<Option<AwsSigner>> {
    let SearchAuthentication::Aws { service, region } = &config.authentication else {
        return Ok(None);
    };
    let region = region.clone().or_else(|| std::env::var("AWS_REGION").ok());
    let region = region.ok_or_else(|| SearchError::Argument {
        argument: "aws.region",
        reason: "set it or AWS_REGION, because aws.enabled is true".to_owned(),
    })?;
    AwsSigner::new(service, &region)
        .map(Some)
        .map_err(|error| invalid("aws.enabled", &*error))
}

impl Server {
    /// Reads the certificates. Sends no request.
    pub fn new(config: &Arc<SearchConfig>, node: usize) -> Result<Server> {
        for url in &config.urls {
            url.parse::<http::Uri>()
                .map_err(|error| invalid("url", &error))?;
        }
        let connector = Connector::new(
            tls(config)?,
            Proxies::from_env(ProxyUse::HttpsFallback),
            CONNECT_TIMEOUT,
        );
        Ok(Server {
            config: Arc::clone(config),
            client: Client::new(connector, config.request_timeout),
            signer: signer(config)?,
            node: node % config.urls.len(),
            runtime: Some(
                Builder::new_current_thread()
                    .enable_all()
                    .build()
                    .map_err(SearchError::Runtime)?,
            ),
        })
    }

    pub fn get(&mut self, path: &str) -> Result<Answer> {
        self.send(&Method::GET, path, Vec::new())
    }

    pub fn put(&mut self, path: &str, body: &Value) -> Result<Answer> {
        self.send(&Method::PUT, path, body.to_string().into())
    }

    pub fn post(&mut self, path: &str, body: &Value) -> Result<Answer> {
        self.send(&Method::POST, path, body.to_string().into())
    }

    /// Tries each node in turn, and stays with the one that answers.
    pub fn send(&mut self, method: &Method, path: &str, body: Vec<u8>) -> Result<Answer> {
        let runtime = self.runtime.as_ref().expect("it is taken only on drop");
        let (body, first) = (Bytes::from(body), self.node);
        loop {
            let answer = skep_exporter::with_reconnect(
                |error| matches!(error, SearchError::Unreachable(kind, _) if kind.is_disconnect()),
                || runtime.block_on(self.attempt(method, path, &body)),
            );
            if answer
                .as_ref()
                .is_ok_and(|answer| !matches!(answer.status, 502..=504))
            {
                return answer;
            }
            self.node = (self.node + 1) % self.config.urls.len();
            if self.node == first {
                return answer;
            }
        }
    }

    async fn attempt(&self, method: &Method, path: &str, body: &Bytes) -> Result<Answer> {
        let url = &self.config.urls[self.node];
        let route = path.split_once('?').map_or(path, |(route, _)| route);
        let media_type = if route == "_bulk" {
            "application/x-ndjson"
        } else {
            "application/json"
        };
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{url}/{path}"))
            .header(CONTENT_TYPE, media_type);
        if let SearchAuthentication::Basic(user, password) = &self.config.authentication {
            let encoded = BASE64_STANDARD.encode(format!("{user}:{}", password.reveal()));
            request = request.header(AUTHORIZATION, format!("Basic {encoded}"));
        }
        let mut request = request
            .body(body.clone())
            .map_err(|error| invalid("url", &error))?;
        if let Some(signer) = &self.signer {
            request = signer
                .sign(request)
                .await
                .map_err(|error| invalid("aws.enabled", &*error))?;
        }
        let response = self
            .client
            .fetch(request, RESPONSE_BYTES_MAX)
            .await
            .map_err(|error| {
                let advice = match error.kind() {
                    ErrorKind::Certificate => {
                        ". For a private certificate authority, set security.certificatePath"
                    }
                    _ => "",
                };
                SearchError::Unreachable(error.kind(), format!("{url}: {}{advice}", causes(&error)))
            })?;
        Ok(Answer {
            request: format!("{method} {url}/{route}"),
            status: response.status().as_u16(),
            body: response.into_body(),
        })
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // A plain drop waits for name lookups, and panics inside another runtime.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}
