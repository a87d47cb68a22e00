//! HTTP(S) connections for the clients of all clouds: hyper with rustls on `ring`.
//!
//! `object_store`'s own connections are not used because they need `reqwest` with `aws-lc-sys`,
//! whose C and assembly build took over ten minutes of wall clock on a busy machine when the crates
//! were chosen (not measured again for this crate). With `aws-base`, `ring` and this connector,
//! `cargo check` of the crate and all its dependencies took 56 s of CPU from scratch, and hyper is
//! shared with the rest of Skep. HTTP/1.1 only, which every S3 server supports.
//!
//! Trusted certificates: the system's, or those in `SSL_CERT_FILE` / `SSL_CERT_DIR`; without any
//! (in a minimal container), the compiled-in list of Mozilla.

use std::error::Error;
use std::io;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use http::header::{CONTENT_LENGTH, PROXY_AUTHORIZATION};
use http::{HeaderMap, HeaderName, HeaderValue, Method};
use http_body_util::BodyExt;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector as TcpConnector;
use hyper_util::client::proxy::matcher::Matcher;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use md5::{Digest as _, Md5};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody,
    HttpResponse, HttpResponseBody, HttpService,
};
use object_store::{BackoffConfig, ClientOptions, RetryConfig};
use rustls::{ClientConfig, RootCertStore};
use skep_governor::{pieces, step_aside};

use crate::answers;
use crate::proxy::ProxyConnector;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) const CONTENT_MD5: HeaderName = HeaderName::from_static("content-md5");

/// The checksum that the connector adds to every write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Checksum {
    /// `Content-MD5`. Only for requests with a bearer token (Google), which have no signature.
    Md5,
    /// None: requests to S3 and Azure are already signed, and must not be changed.
    None,
}

/// A request extension that receives the headers of the successful response.
#[derive(Clone, Debug, Default)]
pub(crate) struct ResponseHeaders(pub(crate) Arc<OnceLock<HeaderMap>>);

/// The connections of a store, shared by all its clients.
#[derive(Clone, Debug)]
pub(crate) struct Connector {
    client: Client<HttpsConnector<ProxyConnector>, HttpRequestBody>,
    proxies: ProxyConnector,
    attempt_timeout: Duration,
    checksum: Checksum,
}

/// When the client tries again. Even if it starts after the longest pause, the last attempt ends
/// within the time limit of the call: so the store's own error is reported, not a timeout.
pub(crate) fn retries(call_timeout: Duration, retries_max: usize) -> RetryConfig {
    let backoff = BackoffConfig::default();
    RetryConfig {
        backoff: BackoffConfig {
            init_backoff: backoff.init_backoff.min(call_timeout / 8),
            max_backoff: backoff.max_backoff.min(call_timeout / 8),
            ..backoff
        },
        max_retries: retries_max,
        retry_timeout: call_timeout / 2,
    }
}

impl Connector {
    /// For calls that may take this long, with all their attempts.
    pub(crate) fn of_store(
        call_timeout: Duration,
        checksum: Checksum,
    ) -> object_store::Result<Self> {
        // A third for each attempt, so that a silent connection leaves time for another one. It
        // limits an attempt up to the response's headers.
        let attempt_timeout = call_timeout / 3;
        let connect_timeout = CONNECT_TIMEOUT.min(attempt_timeout);
        let mut tcp = TcpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(connect_timeout));
        tcp.set_keepalive(Some(Duration::from_secs(60)));
        let proxies = ProxyConnector::new(tcp, Matcher::from_env());
        let tls = tls_config().map_err(|source| object_store::Error::Generic {
            store: "TLS",
            source,
        })?;
        let connector = HttpsConnectorBuilder::new()
            .with_tls_config(tls)
            .https_or_http()
            .enable_http1()
            .wrap_connector(proxies.clone());
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(Duration::from_secs(20))
            .build(connector);
        Ok(Self {
            client,
            proxies,
            attempt_timeout,
            checksum,
        })
    }
}

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Connector {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let method = request.method().clone();
        if let Some(authorization) = self.proxies.authorization(request.uri()) {
            let headers = request.headers_mut();
            headers.insert(PROXY_AUTHORIZATION, authorization);
        }
        if method == Method::PUT && self.checksum == Checksum::Md5 {
            let body = request.body().clone().collect().await?.to_bytes();
            request
                .headers_mut()
                .insert(CONTENT_MD5, content_md5(&body));
        }
        let wanted = request.extensions_mut().remove::<ResponseHeaders>();
        let answer = tokio::time::timeout(self.attempt_timeout, self.client.request(request));
        match answer.await {
            Ok(Ok(response)) => {
                let (head, body) = response.into_parts();
                if let Some(wanted) = wanted.filter(|_| head.status.is_success()) {
                    wanted.0.get_or_init(|| head.headers.clone());
                }
                let body = HttpResponseBody::new(body.map_err(|e| http_error(kind_of(&e), e)));
                understood(&method, HttpResponse::from_parts(head, body)).await
            }
            // Retrying does not make the certificate trusted; this kind of error is not retried.
            Ok(Err(e)) if has_refused_certificate(&e) => Err(http_error(HttpErrorKind::Unknown, e)),
            Ok(Err(e)) if e.is_connect() => Err(http_error(HttpErrorKind::Connect, e)),
            Ok(Err(e)) => Err(http_error(kind_of_source(&e), e)),
            Err(elapsed) => Err(http_error(HttpErrorKind::Timeout, elapsed)),
        }
    }
}

/// The value of `Content-MD5` for this body.
pub(crate) fn content_md5(body: &[u8]) -> HeaderValue {
    let sum = step_aside(|| pieces(body).fold(Md5::new(), Md5::chain_update).finalize());
    HeaderValue::from_str(&BASE64_STANDARD.encode(sum)).expect("Base64 is text")
}

/// Translates the response for the client.
async fn understood(method: &Method, response: HttpResponse) -> Result<HttpResponse, HttpError> {
    let status = response.status();
    let (mut head, mut body) = response.into_parts();
    let mut document = String::new();
    if answers::is_to_be_read(status) {
        let text = String::from_utf8_lossy(&body.bytes().await?).into_owned();
        document = answers::completed(status, &head.headers, text);
        head.headers.remove(CONTENT_LENGTH);
        body = document.clone().into();
    }
    head.status = answers::meaning(method, status, &document);
    Ok(HttpResponse::from_parts(head, body))
}

fn http_error(kind: HttpErrorKind, source: impl Error + Send + Sync + 'static) -> HttpError {
    HttpError::new(kind, source)
}

/// The reason why TLS rejects the server's certificate, if this is that error. It is wrapped in an
/// I/O error.
pub(crate) fn refused_certificate(e: &(dyn Error + 'static)) -> Option<String> {
    let inner = e.downcast_ref::<io::Error>()?.get_ref()?;
    match inner.downcast_ref::<rustls::Error>() {
        Some(rustls::Error::InvalidCertificate(why)) => Some(why.to_string()),
        Some(_) => None,
        // Another I/O error around it.
        None => refused_certificate(inner),
    }
}

fn has_refused_certificate(e: &(dyn Error + 'static)) -> bool {
    let mut next = Some(e);
    while let Some(e) = next {
        if refused_certificate(e).is_some() {
            return true;
        }
        next = e.source();
    }
    false
}

fn kind_of_source(e: &hyper_util::client::legacy::Error) -> HttpErrorKind {
    let source = Error::source(e).and_then(|source| source.downcast_ref::<hyper::Error>());
    source.map_or(HttpErrorKind::Unknown, kind_of)
}

/// A connection closed by the server is worth another attempt; an invalid response is not.
fn kind_of(e: &hyper::Error) -> HttpErrorKind {
    if e.is_timeout() {
        HttpErrorKind::Timeout
    } else if e.is_closed() || e.is_incomplete_message() || e.is_body_write_aborted() {
        HttpErrorKind::Request
    } else if e.is_parse() {
        HttpErrorKind::Decode
    } else {
        // The remaining errors come from the socket: reset, broken pipe.
        HttpErrorKind::Interrupted
    }
}

fn tls_config() -> Result<ClientConfig, Box<dyn Error + Send + Sync>> {
    let mut roots = RootCertStore::empty();
    // Errors of single files do not matter as long as there is a usable certificate.
    let native = rustls_native_certs::load_native_certs();
    roots.add_parsable_certificates(native.certs);
    if roots.is_empty() {
        roots.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
    }
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(config.with_root_certificates(roots).with_no_client_auth())
}
