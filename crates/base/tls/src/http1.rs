//! An HTTP/1.1 server on a listener, with a graceful stop.

mod keep_alive;
mod unread;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::Extensions;
use hyper::body::Incoming;
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::sync::watch;
use tokio::task::{JoinError, JoinSet};
use tokio::time::timeout;
use tower_service::Service;
use tracing::{debug, error, warn};

use self::keep_alive::KeepAlive;
use self::unread::WholeBody;
use crate::listener::{Accepted, Listener, RequestFilter};

/// Largest read buffer, and so the largest head of a request. A connection keeps its buffer, which
/// by default grows to 400 KiB with the first large body.
const BUFFER_BYTES_MAX: usize = 64 << 10;

/// Time limits of connections.
#[derive(Clone, Copy)]
struct Timeouts {
    /// For the head of a request, from its first byte: the same as in Zeebe's server.
    head: Duration,
    /// For a connection without a request. It exceeds that of load balancers (Google's has 600 s),
    /// which otherwise send requests on connections that are being closed.
    idle: Duration,
    /// For open requests after the server is told to stop. Otherwise a client could delay the end
    /// of the server, and the rest of a broker's shutdown, for ever.
    end: Duration,
}

const TIMEOUT: Timeouts = Timeouts {
    head: Duration::from_secs(20),
    idle: Duration::from_secs(620),
    end: Duration::from_secs(5),
};

/// Serves until `shutdown` completes, and then until open requests have ended or the grace period
/// is over. The result of `client` for the connection's address is added to the extensions of each
/// request.
pub async fn serve_http1<C: Clone + Send + Sync + 'static>(
    listener: Listener,
    router: Router,
    client: impl Fn(SocketAddr) -> C,
    shutdown: impl Future<Output = ()>,
) {
    serve(TIMEOUT, listener, router, client, shutdown).await;
}

async fn serve<C: Clone + Send + Sync + 'static>(
    timeouts: Timeouts,
    mut listener: Listener,
    router: Router,
    client: impl Fn(SocketAddr) -> C,
    shutdown: impl Future<Output = ()>,
) {
    let (stop, stopped) = watch::channel(false);
    let mut connections = JoinSet::new();
    tokio::pin!(shutdown);
    loop {
        let (connection, from) = tokio::select! {
            () = &mut shutdown => break,
            accepted = listener.accept() => accepted,
        };
        while let Some(ended) = connections.try_join_next() {
            tell(ended);
        }
        let (router, stopped) = (router.clone(), stopped.clone());
        let mut extensions = Extensions::new();
        extensions.insert(client(from));
        spawn(
            &mut connections,
            timeouts,
            (connection, from),
            listener.filter.clone(),
            router,
            extensions,
            stopped,
        );
    }
    drop(listener);
    stop.send_replace(true);
    let ended = timeout(timeouts.end, async {
        while let Some(ended) = connections.join_next().await {
            tell(ended);
        }
    });
    if ended.await.is_err() {
        let open = connections.len();
        warn!(open, grace = ?timeouts.end, "requests were still open when their server stopped");
    }
}

fn tell(ended: Result<(), JoinError>) {
    if let Err(error) = ended {
        error!(%error, "serving a connection failed");
    }
}

/// Neither generic nor `async`, so that the server is compiled once, in this optimised crate.
fn spawn(
    connections: &mut JoinSet<()>,
    timeouts: Timeouts,
    connection: (Accepted, SocketAddr),
    filter: Option<Arc<dyn RequestFilter>>,
    router: Router,
    client: Extensions,
    stopped: watch::Receiver<bool>,
) {
    connections.spawn(converse(
        timeouts, connection, filter, router, client, stopped,
    ));
}

async fn converse(
    timeouts: Timeouts,
    (connection, from): (Accepted, SocketAddr),
    filter: Option<Arc<dyn RequestFilter>>,
    router: Router,
    client: Extensions,
    mut stopped: watch::Receiver<bool>,
) {
    let answer = service_fn(move |mut request: hyper::Request<Incoming>| {
        request.extensions_mut().extend(client.clone());
        let (mut head, body) = request.map(WholeBody::new).into_parts();
        let refusal = filter
            .as_ref()
            .and_then(|filter| filter.refusal(&mut head, from));
        let mut router = router.clone();
        async move {
            match refusal {
                Some(response) => Ok(response),
                None => router.call(hyper::Request::from_parts(head, body)).await,
            }
        }
    });
    let serving = Builder::new()
        .timer(KeepAlive::of(&connection, timeouts.head))
        .header_read_timeout(timeouts.idle)
        .max_buf_size(BUFFER_BYTES_MAX)
        .serve_connection(TokioIo::new(connection), answer);
    tokio::pin!(serving);
    let stopped = async {
        // An error means that the server is gone, and this connection with it.
        let _ = stopped.wait_for(|stopped| *stopped).await;
    };
    let ended = tokio::select! {
        ended = &mut serving => ended,
        () = stopped => {
            serving.as_mut().graceful_shutdown();
            serving.await
        }
    };
    if let Err(error) = ended {
        debug!(%error, "a connection ended");
    }
}

#[cfg(test)]
mod tests;
