//! Opens connections: directly or through a proxy, with or without TLS.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use http::header::USER_AGENT;
use http::{HeaderMap, HeaderValue, Uri};
use hyper::rt::{Read, ReadBufCursor, Write};
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector};
use hyper_util::client::proxy::matcher::Intercept;
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tower_service::Service;

use crate::error::{Cause, HandshakeError, ProxyError, causes};
use crate::proxy::{Proxies, ProxyUse, is_https};

/// The `User-Agent`. Firewalls and proxies often refuse requests without one.
pub const PRODUCT: &str = concat!("skep/", env!("CARGO_PKG_VERSION"));

/// Idle time before TCP probes a connection.
const KEEPALIVE: Duration = Duration::from_secs(60);

/// Opens connections for a [`crate::Client`] or a gRPC channel.
#[derive(Clone)]
pub struct Connector {
    tcp: HttpConnector,
    tls: Option<skep_tls::Connector>,
    pub(crate) proxies: Proxies,
}

impl Connector {
    /// Without `tls`, `https` addresses are refused. `timeout` limits each TCP connection attempt.
    pub fn new(tls: Option<skep_tls::Connector>, proxies: Proxies, timeout: Duration) -> Self {
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(timeout));
        tcp.set_keepalive(Some(KEEPALIVE));
        Self { tcp, tls, proxies }
    }

    async fn connect(self, to: Uri) -> Result<Stream, Cause> {
        let tls = match (to.scheme_str(), &self.tls) {
            (Some("http"), _) => None,
            (Some("https"), Some(tls)) => Some(tls),
            (Some("https"), None) => {
                return Err("no certificate authority is trusted; set SSL_CERT_FILE".into());
            }
            _ => return Err("the address must begin with http:// or https://".into()),
        };
        let proxy = self.proxies.select(&to);
        let tcp = match &proxy {
            None => self.direct(&to).await?,
            Some(proxy) if self.proxies.usage == ProxyUse::HttpsFallback => {
                match self.direct(&to).await {
                    Ok(tcp) => tcp,
                    Err(direct) => {
                        let proxied = self.through(proxy, &to).await;
                        proxied.map_err(|error| format!("{}, and {error}", causes(&*direct)))?
                    }
                }
            }
            Some(proxy) => self.through(proxy, &to).await?,
        };
        let stream = match tls {
            None => skep_tls::Connection::Plain(tcp),
            Some(tls) => {
                let host = to.host().unwrap_or_default();
                let address = format!("{host}:{}", to.port_u16().unwrap_or(443));
                tls.connect(&address, tcp).await.map_err(HandshakeError)?
            }
        };
        Ok(Stream {
            stream: TokioIo::new(stream),
            is_forwarded: proxy.is_some() && tls.is_none(),
        })
    }

    async fn direct(&self, to: &Uri) -> Result<TcpStream, Cause> {
        Ok(self.tcp.clone().call(to.clone()).await?.into_inner())
    }

    async fn through(&self, proxy: &Intercept, to: &Uri) -> Result<TcpStream, ProxyError> {
        let address = proxy.uri();
        let failed = |reason: String| ProxyError {
            host: address.host().unwrap_or_default().to_owned(),
            port: address.port_u16().unwrap_or(80),
            variable: if is_https(to) {
                "HTTPS_PROXY"
            } else {
                "HTTP_PROXY"
            },
            reason,
        };
        if address.scheme_str() != Some("http") {
            // TLS to a proxy is not supported, and its password must not be sent without.
            return Err(failed("its address must begin with http://".to_owned()));
        }
        if !is_https(to) {
            return self.direct(address).await.map_err(|e| failed(causes(&*e)));
        }
        let headers = HeaderMap::from_iter([(USER_AGENT, HeaderValue::from_static(PRODUCT))]);
        let mut tunnel = Tunnel::new(address.clone(), self.tcp.clone()).with_headers(headers);
        if let Some(authorization) = proxy.basic_auth() {
            tunnel = tunnel.with_auth(authorization.clone());
        }
        let connected = tunnel.call(to.clone()).await;
        Ok(connected.map_err(|e| failed(causes(&e)))?.into_inner())
    }
}

impl Service<Uri> for Connector {
    type Response = Stream;
    type Error = Cause;
    type Future = Pin<Box<dyn Future<Output = Result<Stream, Cause>> + Send>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Cause>> {
        self.tcp.poll_ready(context).map_err(Into::into)
    }

    fn call(&mut self, to: Uri) -> Self::Future {
        Box::pin(self.clone().connect(to))
    }
}

/// An open connection.
pub struct Stream {
    stream: TokioIo<skep_tls::Connection>,
    /// Whether a proxy forwards its requests, which must then contain the full address.
    is_forwarded: bool,
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        Connected::new().proxy(self.is_forwarded)
    }
}

impl Read for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl Write for Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }
}
