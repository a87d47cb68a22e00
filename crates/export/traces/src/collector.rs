//! One request to a collector, over HTTP or gRPC, and what its answer means.

use std::io::{self, Write};
use std::time::Duration;

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE, RETRY_AFTER, TE};
use http::{HeaderMap, HeaderName, HeaderValue, Method, Request, StatusCode, Uri};
use http_body_util::{BodyExt, Full};
use prost::Message;
use skep_config::{OtlpProtocol, TracesConfig};
use skep_http_client::{
    Client, ClientIdentity, Connector, Protocol, Proxies, ProxyUse, Tls, causes,
};
use thiserror::Error;

use crate::limits::{MESSAGE_CHARS_MAX, RESPONSE_BYTES_MAX, RETRY_AFTER_MAX};
use crate::otlp::{ExportResponse, RpcStatus};

/// The flag and the length before a message of gRPC.
const GRPC_PREFIX_BYTES: usize = 5;

/// Why traces cannot be exported at all.
#[derive(Debug, Error)]
pub enum SetupError {
    /// The endpoint, which is not shown because it may have a token.
    #[error("{0} is not a valid URL; give one such as http://collector:4318")]
    Endpoint(String),
    /// The name of a header.
    #[error("OTEL_EXPORTER_OTLP_HEADERS has the invalid header '{0}'; correct it")]
    Header(String),
    /// A file for TLS.
    #[error("{0} (see OTEL_EXPORTER_OTLP_CERTIFICATE, _CLIENT_CERTIFICATE and _CLIENT_KEY)")]
    Tls(String),
    /// The system lacks a resource.
    #[error("start the thread that sends spans: {0}")]
    Thread(#[from] io::Error),
}

/// Whether a failed request is repeated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Retry {
    /// After at least this time.
    After(Duration),
    /// On a new connection, since this one has ended.
    Reconnect,
    /// No: none of its spans will be accepted.
    Never,
    /// No: the collector has accepted all but this number of spans.
    Rejected(u64),
}

/// A request that was not accepted in full.
#[derive(Debug)]
pub(crate) struct Failure {
    pub reason: String,
    pub retry: Retry,
}

/// A response, with its trailers among the headers.
struct Answer {
    status: StatusCode,
    headers: HeaderMap,
    body: Vec<u8>,
}

impl Answer {
    fn header(&self, name: &str) -> &str {
        let value = self.headers.get(name);
        value.and_then(|value| value.to_str().ok()).unwrap_or("")
    }
}

pub(crate) struct Collector {
    config: TracesConfig,
    uri: Uri,
    headers: HeaderMap,
    connector: Connector,
    /// Dropped after a failure, whose connection may be dead.
    client: Option<Client>,
}

impl Collector {
    /// Checks the settings and reads the files for TLS. It contacts nobody.
    pub fn new(config: &TracesConfig) -> Result<Collector, SetupError> {
        let uri = config.url.reveal().parse::<Uri>();
        let uri = uri.map_err(|_| SetupError::Endpoint(config.url_variable.clone()))?;
        let (protocol, proxies) = match config.protocol {
            OtlpProtocol::HttpProtobuf => (Protocol::Http1, ProxyUse::All),
            OtlpProtocol::Grpc => (Protocol::Http2, ProxyUse::Https),
        };
        let identity = ClientIdentity {
            authorities: config.authorities.clone(),
            own: config.client_identity.clone(),
        };
        let tls = (uri.scheme_str() == Some("https")).then(|| match identity {
            ClientIdentity {
                authorities: None,
                own: None,
            } => Tls::of_public_servers(protocol),
            _ => Tls::of_client(&identity, protocol),
        });
        let tls = tls.transpose();
        let tls = tls.map_err(|error| SetupError::Tls(error.to_string()))?;
        Ok(Collector {
            config: config.clone(),
            uri,
            headers: headers(config)?,
            connector: Connector::new(tls, Proxies::from_env(proxies), config.timeout),
            client: None,
        })
    }

    /// The body of a request with this message.
    pub fn body(&self, mut message: Vec<u8>) -> Bytes {
        if self.config.is_compressed {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
            let written = encoder.write_all(&message).and_then(|()| encoder.finish());
            message = written.expect("writing to memory cannot fail");
        }
        if self.config.protocol == OtlpProtocol::HttpProtobuf {
            return message.into();
        }
        let flag = [u8::from(self.config.is_compressed)];
        let length = (message.len() as u32).to_be_bytes();
        [&flag[..], &length, &message].concat().into()
    }

    /// Sends a request.
    pub async fn export(&mut self, body: Bytes) -> Result<(), Failure> {
        let limit = self.config.timeout;
        let answer = tokio::time::timeout(limit, self.exchange(body)).await;
        let later = Retry::After(Duration::ZERO);
        let answer = match answer {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(error)) if error.kind().is_disconnect() => {
                Err((causes(&error), Retry::Reconnect))
            }
            Ok(Err(error)) => Err((causes(&error), later)),
            Err(_) => Err((format!("no answer within {limit:?}"), later)),
        };
        let answer = answer.map_err(|(cause, retry)| {
            self.client = None;
            self.failure(&format!("cannot be reached: {cause}"), retry)
        })?;
        let message = match self.config.protocol {
            OtlpProtocol::Grpc if answer.status.is_success() => self.grpc_message(&answer)?,
            _ => self.http_message(&answer)?,
        };
        // Some services answer with JSON.
        let partial = ExportResponse::decode(message).unwrap_or_default();
        let partial = partial.partial_success;
        match u64::try_from(partial.rejected_spans) {
            Ok(spans @ 1..) => {
                let problem = format!("rejects some spans{}", self.quote(&partial.error_message));
                Err(self.failure(&problem, Retry::Rejected(spans)))
            }
            _ => Ok(()),
        }
    }

    async fn exchange(&mut self, body: Bytes) -> Result<Answer, skep_http_client::Error> {
        let client = self.client.get_or_insert_with(|| {
            let (connector, timeout) = (self.connector.clone(), self.config.timeout);
            match self.config.protocol {
                OtlpProtocol::HttpProtobuf => Client::new(connector, timeout),
                OtlpProtocol::Grpc => Client::http2(connector, timeout),
            }
        });
        let mut request = Request::new(Full::new(body).map_err(io::Error::other).boxed());
        *request.method_mut() = Method::POST;
        *request.uri_mut() = self.uri.clone();
        *request.headers_mut() = self.headers.clone();
        let (head, mut frames) = client.stream(request).await?.into_parts();
        let (mut headers, mut body) = (head.headers, Vec::new());
        while body.len() < RESPONSE_BYTES_MAX
            && let Some(frame) = frames.frame().await
        {
            match frame?.into_data() {
                Ok(data) => body.extend_from_slice(&data),
                Err(other) => headers.extend(other.into_trailers().unwrap_or_default()),
            }
        }
        Ok(Answer {
            status: head.status,
            headers,
            body,
        })
    }

    fn http_message<'a>(&self, answer: &'a Answer) -> Result<&'a [u8], Failure> {
        let status = answer.status;
        if status.is_success() {
            return match answer.header("content-type").starts_with("text/html") {
                true => Err(self.failure("answers with a web page", Retry::Never)),
                false => Ok(&answer.body),
            };
        }
        let retry = match status.as_u16() {
            429 | 502..=504 => {
                let seconds = answer.header(RETRY_AFTER.as_str()).parse().unwrap_or(0);
                Retry::After(Duration::from_secs(seconds).min(RETRY_AFTER_MAX))
            }
            _ => Retry::Never,
        };
        let details = RpcStatus::decode(&answer.body[..]).unwrap_or_default();
        let problem = format!("answers {status}{}", self.quote(&details.message));
        Err(self.failure(&problem, retry))
    }

    fn grpc_message<'a>(&self, answer: &'a Answer) -> Result<&'a [u8], Failure> {
        let Ok(code) = answer.header("grpc-status").parse::<u8>() else {
            return Err(self.failure("does not answer with gRPC", Retry::Never));
        };
        let retry = match code {
            0 => return Ok(answer.body.get(GRPC_PREFIX_BYTES..).unwrap_or_default()),
            // CANCELLED, DEADLINE_EXCEEDED, ABORTED, OUT_OF_RANGE, UNAVAILABLE and DATA_LOSS.
            1 | 4 | 10 | 11 | 14 | 15 => Retry::After(Duration::ZERO),
            // RESOURCE_EXHAUSTED has details if the collector expects to recover.
            8 if answer.headers.contains_key("grpc-status-details-bin") => {
                Retry::After(Duration::ZERO)
            }
            _ => Retry::Never,
        };
        let message = self.quote(answer.header("grpc-message"));
        Err(self.failure(&format!("answers gRPC status {code}{message}"), retry))
    }

    /// A collector's message on one line, without the credentials that it may repeat.
    fn quote(&self, message: &str) -> String {
        let mut message = message.to_owned();
        let values = self.config.headers.iter().map(|(_, value)| value.reveal());
        for secret in values.filter_map(|value| value.split_whitespace().last()) {
            message = message.replace(secret, "***");
        }
        let printable = message.chars().filter(|it| !it.is_control());
        match printable.take(MESSAGE_CHARS_MAX).collect::<String>() {
            text if text.is_empty() => text,
            text => format!(" ({text})"),
        }
    }

    fn failure(&self, problem: &str, retry: Retry) -> Failure {
        let server = self.uri.authority().map_or("", |server| server.as_str());
        let variable = &self.config.url_variable;
        let reason = format!(
            "the collector at {server} {problem}. Spans may be dropped. Check the collector, {variable}, and the settings for protocol, headers and certificates"
        );
        Failure { reason, retry }
    }
}

fn headers(config: &TracesConfig) -> Result<HeaderMap, SetupError> {
    let mut headers = HeaderMap::new();
    for (name, value) in &config.headers {
        let parsed = HeaderName::try_from(name).ok();
        let parsed = parsed.zip(HeaderValue::from_bytes(value.reveal().as_bytes()).ok());
        let (name, mut value) = parsed.ok_or_else(|| SetupError::Header(name.clone()))?;
        value.set_sensitive(true);
        headers.append(name, value);
    }
    let mut set = |name, value| headers.insert(name, HeaderValue::from_static(value));
    let encoding = match config.protocol {
        OtlpProtocol::HttpProtobuf => {
            set(CONTENT_TYPE, "application/x-protobuf");
            CONTENT_ENCODING
        }
        OtlpProtocol::Grpc => {
            set(CONTENT_TYPE, "application/grpc");
            set(TE, "trailers");
            HeaderName::from_static("grpc-encoding")
        }
    };
    if config.is_compressed {
        set(encoding, "gzip");
    }
    Ok(headers)
}
