//! Sends requests over pooled connections, within limits of time and size.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use http::header::{ACCEPT, CONTENT_LENGTH, PROXY_AUTHORIZATION, USER_AGENT};
use http::{HeaderValue, Method, Request, Response};
use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt, Full};
use hyper::body::Body as _;
use hyper_util::client::legacy;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use tokio::time::timeout;

use crate::connector::{Connector, PRODUCT};
use crate::error::Error;
use crate::proxy::Proxies;

/// Idle connections are closed after this time, before most servers would close them.
const IDLE_TIMEOUT: Duration = Duration::from_secs(20);

/// A streamed body that can fail with `E`.
pub type Body<E> = BoxBody<Bytes, E>;

/// An HTTP client. Clones share their connections.
#[derive(Clone, Debug)]
pub struct Client {
    pool: legacy::Client<Connector, Body<io::Error>>,
    proxies: Proxies,
    timeout: Duration,
}

impl Client {
    /// A client whose calls each take at most `timeout`, including the time to connect.
    pub fn new(connector: Connector, timeout: Duration) -> Self {
        Self::build(connector, timeout, false)
    }

    /// The same with HTTP/2, which gRPC needs. The server must support it without an upgrade.
    pub fn http2(connector: Connector, timeout: Duration) -> Self {
        Self::build(connector, timeout, true)
    }

    fn build(connector: Connector, timeout: Duration, is_http2: bool) -> Self {
        Self {
            proxies: connector.proxies.clone(),
            pool: legacy::Client::builder(TokioExecutor::new())
                .pool_timer(TokioTimer::new())
                .pool_idle_timeout(IDLE_TIMEOUT)
                .http2_only(is_http2)
                .build(connector),
            timeout,
        }
    }

    /// Sends a request and reads the whole response, whose body may have up to `bytes_max` bytes.
    pub async fn fetch(
        &self,
        request: Request<Bytes>,
        bytes_max: usize,
    ) -> Result<Response<Bytes>, Error> {
        let request = request.map(|body| Full::new(body).map_err(io::Error::other).boxed());
        let exchange = async {
            let (head, mut body) = self.stream(request).await?.into_parts();
            let mut bytes = Vec::new();
            while let Some(frame) = body.frame().await {
                let data = frame?.into_data().unwrap_or_default();
                if data.len() > bytes_max - bytes.len() {
                    return Err(Error::too_large(bytes_max));
                }
                bytes.extend_from_slice(&data);
            }
            Ok(Response::from_parts(head, bytes.into()))
        };
        let response = timeout(self.timeout, exchange).await;
        response.map_err(|_| Error::timeout(self.timeout))?
    }

    /// Sends a request and returns when the response's headers have arrived. The caller must limit
    /// the time and memory for reading the body.
    pub async fn stream(
        &self,
        mut request: Request<Body<io::Error>>,
    ) -> Result<Response<Body<Error>>, Error> {
        add_default_headers(&mut request);
        if let Some(authorization) = self.proxies.authorization(request.uri()) {
            let headers = request.headers_mut();
            headers.insert(PROXY_AUTHORIZATION, authorization);
        }
        let response = timeout(self.timeout, self.pool.request(request)).await;
        let response = response.map_err(|_| Error::timeout(self.timeout))?;
        let response = response.map_err(Error::of_request)?;
        Ok(response.map(|body| body.map_err(Error::of_body).boxed()))
    }
}

/// Adds what common clients send, and firewalls therefore expect.
fn add_default_headers(request: &mut Request<Body<io::Error>>) {
    // hyper omits the length of an empty body, to which some servers answer 411.
    let needs_length = [Method::POST, Method::PUT, Method::PATCH].contains(request.method())
        && request.body().is_end_stream();
    let length = needs_length.then_some((CONTENT_LENGTH, "0"));
    let headers = request.headers_mut();
    for (name, value) in [(USER_AGENT, PRODUCT), (ACCEPT, "*/*")]
        .into_iter()
        .chain(length)
    {
        headers
            .entry(name)
            .or_insert(HeaderValue::from_static(value));
    }
}
