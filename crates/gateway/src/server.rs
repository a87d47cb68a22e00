//! The gRPC server: services, transport settings, start and stop.

use std::convert::Infallible;
use std::future::{Future, Ready, ready};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::future::Either;
use skep_auth::{Authenticator, Denied};
use skep_tls::Listener;
use thiserror::Error;
use tokio::time::timeout;
use tonic::body::Body;
use tonic::codec::CompressionEncoding;
use tonic::codegen::http::header::AUTHORIZATION;
use tonic::codegen::http::{HeaderValue, Request, Response};
use tonic::codegen::{BoxFuture, Service};
use tonic::server::NamedService;
use tonic::transport::Server;
use tonic::{Code, Status};
use tracing::{info, warn};

use crate::brokers::Brokers;
use crate::call_stats::{Begun, CallStats};
use crate::commands::Gateway;
use crate::config::GatewayConfig;
use crate::health::HealthCalls;
use crate::incoming::{self, Client};
use crate::limits::{
    CONNECTION_WINDOW_BYTES, KEEP_ALIVE_INTERVAL, KEEP_ALIVE_TIMEOUT, METADATA_BYTES_MAX,
    METADATA_BYTES_READ_MAX, PENDING_RESETS_MAX, SHUTDOWN_GRACE, STREAM_WINDOW_BYTES,
    STREAMS_PER_CONNECTION_MAX,
};
use crate::proto::gateway_server::GatewayServer;
use crate::proto::health::health_server::HealthServer;
use crate::rpc::Calls;

/// Why the gateway stopped serving.
#[derive(Debug, Error)]
pub enum ServeError {
    /// The transport failed as a whole.
    #[error("serve the gateway's interface")]
    Transport(#[from] tonic::transport::Error),
}

/// Serves clients until `shutdown` completes, and then until open calls have ended or the grace
/// period is over.
pub async fn serve(
    listener: Listener,
    config: GatewayConfig,
    brokers: Arc<dyn Brokers>,
    shutdown: impl Future<Output = ()> + Send,
) -> Result<(), ServeError> {
    boxed_server(listener, config, brokers, Box::pin(shutdown)).await
}

/// Neither generic nor `async`, so that the server is compiled once, in this optimised crate.
fn boxed_server(
    listener: Listener,
    config: GatewayConfig,
    brokers: Arc<dyn Brokers>,
    shutdown: futures::future::BoxFuture<'_, ()>,
) -> futures::future::BoxFuture<'_, Result<(), ServeError>> {
    Box::pin(run(listener, config, brokers, shutdown))
}

async fn run(
    listener: Listener,
    config: GatewayConfig,
    brokers: Arc<dyn Brokers>,
    shutdown: impl Future<Output = ()>,
) -> Result<(), ServeError> {
    let (gateway, mut out_of_use) = Gateway::new(config, brokers);
    let stop = gateway.stop.clone();
    let mut until = stop.subscribe();
    let services = Services::new(gateway);
    let serving = builder().serve_with_incoming_shutdown(
        services,
        incoming::connections(listener),
        async move {
            // An error means that `serve` was dropped, which stops everything anyway.
            let _ = until.wait_for(|stopped| *stopped).await;
        },
    );
    tokio::pin!(serving);
    tokio::select! {
        result = &mut serving => return Ok(result?),
        () = shutdown => {}
    }
    info!("the gateway stops");
    stop.send_replace(true);
    let ended = timeout(SHUTDOWN_GRACE, async {
        let served = serving.await;
        // `None` once the last call and the last poll have ended.
        out_of_use.recv().await;
        served
    });
    match ended.await {
        Ok(served) => Ok(served?),
        Err(_) => {
            warn!(grace = ?SHUTDOWN_GRACE, "calls were still open when the gateway stopped");
            Ok(())
        }
    }
}

/// The transport settings of every gateway. Only HTTP/2 with prior knowledge.
fn builder() -> Server {
    // No general timeout for calls: polls and results may take as long as their clients wish.
    Server::builder()
        .max_concurrent_streams(STREAMS_PER_CONNECTION_MAX)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .http2_keepalive_interval(Some(KEEP_ALIVE_INTERVAL))
        .http2_keepalive_timeout(Some(KEEP_ALIVE_TIMEOUT))
        .http2_max_pending_accept_reset_streams(Some(PENDING_RESETS_MAX))
        .http2_max_header_list_size(METADATA_BYTES_READ_MAX)
}

type Call = BoxFuture<Response<Body>, Infallible>;
type Answered = Result<Response<Body>, Infallible>;

/// A call in progress, to be counted when it is answered.
struct Counted {
    call: Call,
    /// `None` for calls that are not counted.
    counted: Option<(Begun, Arc<CallStats>)>,
}

impl Future for Counted {
    type Output = Answered;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Answered> {
        let answered = futures::ready!(self.call.as_mut().poll(context));
        let (code, answered) = too_large_is_resource_exhausted(answered);
        if let Some((begun, calls)) = self.counted.take() {
            calls.end(begun, code);
        }
        Poll::Ready(answered)
    }
}

/// The available services. Every authority and user agent may call them.
#[derive(Clone)]
struct Services {
    gateway: GatewayServer<Calls>,
    health: HealthServer<HealthCalls>,
    authenticator: Option<Arc<Authenticator>>,
    calls: Arc<CallStats>,
}

impl Services {
    fn new(gateway: Arc<Gateway>) -> Services {
        let stopped = gateway.stop.subscribe();
        let bytes_max = gateway.config.max_message_size;
        Services {
            authenticator: gateway.config.authenticator.clone(),
            calls: Arc::clone(&gateway.config.calls),
            gateway: GatewayServer::new(Calls(gateway))
                .max_decoding_message_size(bytes_max)
                .accept_compressed(CompressionEncoding::Gzip),
            health: HealthServer::new(HealthCalls::new(stopped)),
        }
    }
}

impl Services {
    /// The status for a client without valid credentials. The health service needs none.
    fn denied(&self, request: &Request<Body>) -> Option<Status> {
        let header = request.headers().get(AUTHORIZATION);
        let authenticator = self.authenticator.as_ref()?;
        let client = request.extensions().get();
        let Client(peer) = client.expect("each call has its connection's");
        let checked = authenticator.check(header.map(HeaderValue::as_bytes), peer);
        let denied = checked.err()?;
        Some(match denied {
            Denied::TooOften => Status::resource_exhausted(denied.to_string()),
            Denied::NoKeys => Status::unavailable(denied.to_string()),
            _ => Status::unauthenticated(denied.to_string()),
        })
    }
}

impl Service<Request<Body>> for Services {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Either<Counted, Ready<Answered>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let mut counted = None;
        let too_much = too_much_metadata(&request);
        let call = match service_of(request.uri().path()) {
            GatewayServer::<Calls>::NAME => {
                let begun = CallStats::begin(request.uri().path());
                if let Some(status) = too_much.or_else(|| self.denied(&request)) {
                    self.calls.end(begun, status.code());
                    return Either::Right(ready(Ok(status.into_http())));
                }
                counted = Some((begun, Arc::clone(&self.calls)));
                self.gateway.call(request)
            }
            _ if let Some(status) = too_much => {
                return Either::Right(ready(Ok(status.into_http())));
            }
            HealthServer::<HealthCalls>::NAME => self.health.call(request),
            _ => {
                let status = Status::unimplemented("The gateway has no such service");
                return Either::Right(ready(Ok(status.into_http())));
            }
        };
        Either::Left(Counted { call, counted })
    }
}

/// The status for a call with too much metadata.
fn too_much_metadata(request: &Request<Body>) -> Option<Status> {
    let headers = request.headers().iter();
    let bytes: usize = headers
        .map(|(name, value)| name.as_str().len() + value.len() + 32)
        .sum();
    (bytes > METADATA_BYTES_MAX).then(|| {
        Status::resource_exhausted(format!(
            "Expected at most {METADATA_BYTES_MAX} bytes of metadata, but the call has {bytes}"
        ))
    })
}

/// The service in a path of the form `/<service>/<call>`.
fn service_of(path: &str) -> &str {
    path.strip_prefix('/')
        .and_then(|path| path.split_once('/'))
        .map_or("", |(service, _)| service)
}

/// For requests beyond the message size, the transport answers `OUT_OF_RANGE`; other gRPC servers
/// answer `RESOURCE_EXHAUSTED`, which clients know. None of our own calls answers `OUT_OF_RANGE`.
fn too_large_is_resource_exhausted(response: Answered) -> (Code, Answered) {
    let Ok(mut response) = response;
    // A successful or streaming call has its status in the trailers, or none yet.
    let mut code = Code::Ok;
    if let Some(header) = response.headers_mut().get_mut(Status::GRPC_STATUS) {
        code = Code::from_bytes(header.as_bytes());
        if code == Code::OutOfRange {
            code = Code::ResourceExhausted;
            *header = HeaderValue::from(code as i32);
        }
    }
    (code, Ok(response))
}
