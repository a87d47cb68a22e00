//! Adapts the HTTP client to `object_store`, for all clouds.
//!
//! Trusted certificates: the system's, or those in `SSL_CERT_FILE` / `SSL_CERT_DIR`; without any
//! (in a minimal container), the compiled-in list of Mozilla. AWS's CA bundle replaces them for S3.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use http::header::CONTENT_LENGTH;
use http::{HeaderMap, HeaderName, HeaderValue, Method};
use http_body_util::BodyExt;
use md5::{Digest as _, Md5};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse,
    HttpResponseBody, HttpService,
};
use object_store::{BackoffConfig, ClientOptions, RetryConfig};
use skep_http_client::{
    Client, ClientIdentity, Error, ErrorKind, Protocol, Proxies, ProxyUse, Tls,
};

use crate::answers;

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

/// A certificate that the authorities of a CA bundle do not confirm.
#[derive(Debug, thiserror::Error)]
#[error("{source}")]
pub(crate) struct NotInBundle {
    /// The setting that names the bundle.
    pub(crate) setting: &'static str,
    source: Error,
}

/// The connections of a store, shared by all its clients.
#[derive(Clone, Debug)]
pub(crate) struct Connector {
    client: Client,
    checksum: Checksum,
    /// The setting that names its CA bundle, if it has one.
    bundle: Option<&'static str>,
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
        Self::trusting(None, call_timeout, checksum)
    }

    /// The same with only the certificate authorities in the file that a setting names, if any.
    pub(crate) fn trusting(
        authorities: Option<(PathBuf, &'static str)>,
        call_timeout: Duration,
        checksum: Checksum,
    ) -> object_store::Result<Self> {
        // A third for each attempt, so that a silent connection leaves time for another one. It
        // limits an attempt up to the response's headers.
        let attempt_timeout = call_timeout / 3;
        let connect_timeout = CONNECT_TIMEOUT.min(attempt_timeout);
        let (authorities, bundle) = authorities.unzip();
        let (store, tls) = match authorities {
            None => ("TLS", Tls::of_public_servers(Protocol::Http1)),
            authorities => {
                let identity = ClientIdentity {
                    authorities,
                    own: None,
                };
                (
                    "AWS_CA_BUNDLE or ca_bundle",
                    Tls::of_client(&identity, Protocol::Http1),
                )
            }
        };
        let tls = tls.map_err(|source| object_store::Error::Generic {
            store,
            source: source.into(),
        })?;
        let proxies = Proxies::from_env(ProxyUse::All);
        let connector = skep_http_client::Connector::new(Some(tls), proxies, connect_timeout);
        Ok(Self {
            client: Client::new(connector, attempt_timeout),
            checksum,
            bundle,
        })
    }

    fn request_error(&self, source: Error) -> HttpError {
        match self.bundle {
            Some(setting) if source.kind() == ErrorKind::Certificate => {
                HttpError::new(HttpErrorKind::Unknown, NotInBundle { setting, source })
            }
            _ => http_error(source),
        }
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
        if method == Method::PUT && self.checksum == Checksum::Md5 {
            let body = request.body().clone().collect().await?.to_bytes();
            request
                .headers_mut()
                .insert(CONTENT_MD5, content_md5(&body));
        }
        let wanted = request.extensions_mut().remove::<ResponseHeaders>();
        let request = request.map(|body| body.map_err(io::Error::other).boxed());
        let response = self.client.stream(request).await;
        let response = response.map_err(|error| self.request_error(error))?;
        let (head, body) = response.into_parts();
        if let Some(wanted) = wanted.filter(|_| head.status.is_success()) {
            wanted.0.get_or_init(|| head.headers.clone());
        }
        let body = HttpResponseBody::new(body.map_err(http_error));
        understood(&method, HttpResponse::from_parts(head, body)).await
    }
}

/// The value of `Content-MD5` for this body.
pub(crate) fn content_md5(body: &[u8]) -> HeaderValue {
    let sum = Md5::digest(body);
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

/// The kind decides whether `object_store` retries: it does not after `Decode` and `Unknown`.
fn http_error(error: Error) -> HttpError {
    let kind = match error.kind() {
        ErrorKind::Connect => HttpErrorKind::Connect,
        ErrorKind::Timeout => HttpErrorKind::Timeout,
        ErrorKind::Closed => HttpErrorKind::Request,
        ErrorKind::Interrupted => HttpErrorKind::Interrupted,
        ErrorKind::InvalidResponse | ErrorKind::TooLarge => HttpErrorKind::Decode,
        ErrorKind::Certificate | ErrorKind::InvalidRequest => HttpErrorKind::Unknown,
    };
    HttpError::new(kind, error)
}
