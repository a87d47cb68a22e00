//! Accepts connections.

use std::io::{self, IoSlice};
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use axum::http::request::Parts;
use axum::response::Response;
use ipnet::IpNet;
use skep_system::rate::Rate;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};

use crate::connection::Connection;
use crate::handshake_slots::{HANDSHAKE_TURN, HandshakeSlots};
use crate::identity::{Acceptor, Protocol};
use crate::new_connections::NewConnections;
use crate::preface::Preface;
use crate::sockets::Sockets;

/// Timeout for a client to finish the handshake and send its first bytes.
pub const HANDSHAKE_WITHIN: Duration = Duration::from_secs(10);
/// Concurrent connections before that point: each costs about ten KiB, with TLS, and a file
/// descriptor.
const HANDSHAKES_MAX: usize = 512;
/// Pause after a failed accept: most likely there were no file descriptors left, and some may be
/// free again.
const PAUSE: Duration = Duration::from_millis(100);
/// New connections of one address: a burst as large as a host full of clients makes at its start,
/// and a rate that costs next to nothing.
const CONNECTIONS: Rate = Rate::new(CONNECTIONS_PER_SECOND as u32, 1_000);
const CONNECTIONS_PER_SECOND: usize = 100;
/// Keep-alive on a silent connection: idle time before the first probe, interval, and number of
/// probes. A client that disappears, or does not read what it is sent, is dropped after two
/// minutes.
const KEEP_ALIVE: (Duration, Duration, u32) = (Duration::from_secs(60), Duration::from_secs(15), 4);
#[cfg(target_os = "linux")]
const UNANSWERED_MAX: Duration = Duration::from_secs(120);

const _: () = assert!(
    CONNECTIONS_PER_SECOND * (HANDSHAKE_TURN.as_millis() as usize) < HANDSHAKES_MAX * 1_000,
    "one address cannot hold all handshake slots"
);

/// Limits for connections that are not returned to the server yet.
#[derive(Clone, Copy)]
struct Limits {
    within: Duration,
    handshakes_max: usize,
    turn: Duration,
}

const LIMITS: Limits = Limits {
    within: HANDSHAKE_WITHIN,
    handshakes_max: HANDSHAKES_MAX,
    turn: HANDSHAKE_TURN,
};

/// Checks every HTTP/1.1 request of a listener before it is routed.
pub trait RequestFilter: Send + Sync {
    /// The response to a request that is refused; `None` lets it pass.
    /// It may add extensions for the handler.
    fn refusal(&self, head: &mut Parts, from: SocketAddr) -> Option<Response>;
}

/// Accepts connections, with or without TLS, up to a maximum number at a time.
pub struct Listener {
    address: SocketAddr,
    begun: mpsc::Receiver<(Begun, SocketAddr)>,
    accepting: JoinHandle<()>,
    places: Arc<Semaphore>,
    /// Whether a warning was logged that the maximum is reached.
    told: bool,
    proxies: Arc<OnceLock<Vec<IpNet>>>,
    pub(crate) filter: Option<Arc<dyn RequestFilter>>,
}

/// A connection whose client has sent its first bytes.
struct Begun {
    connection: Connection,
    preface: Preface,
}

/// An accepted connection, which counts towards the maximum until it is dropped.
pub struct Accepted {
    begun: Begun,
    pub(crate) place: OwnedSemaphorePermit,
    /// Set whenever bytes are read.
    pub(crate) has_received: Arc<AtomicBool>,
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

impl Listener {
    /// Accepts connections on a bound listener, on the current tokio runtime. While
    /// `connections_max` connections are open, new ones wait.
    pub fn new(
        listener: impl Into<Sockets>,
        protocol: Protocol,
        tls: Option<Acceptor>,
        connections_max: usize,
    ) -> io::Result<Listener> {
        Listener::within(LIMITS, listener, (protocol, tls), connections_max)
    }

    fn within(
        limits: Limits,
        listener: impl Into<Sockets>,
        spoken: (Protocol, Option<Acceptor>),
        connections_max: usize,
    ) -> io::Result<Listener> {
        let listener = listener.into();
        let address = listener.local_addr()?;
        // Only a few connections are ready in advance, since nothing watches them until they are
        // accepted.
        let (ready, begun) = mpsc::channel(1);
        let proxies = Arc::default();
        let accepting = tokio::spawn(accept_all(
            limits,
            listener,
            spoken,
            Arc::clone(&proxies),
            ready,
        ));
        Ok(Listener {
            address,
            begun,
            accepting,
            places: Arc::new(Semaphore::new(connections_max)),
            told: false,
            proxies,
            filter: None,
        })
    }

    /// Has [`serve_http1`](crate::serve_http1) pass every request through a filter.
    pub fn filtered(mut self, filter: Arc<dyn RequestFilter>) -> Listener {
        self.filter = Some(filter);
        self
    }

    /// Exempts reverse proxies from the limit of new connections per address.
    pub fn behind(self, proxies: &[IpNet]) -> Listener {
        self.proxies.get_or_init(|| proxies.to_vec());
        self
    }

    /// Returns the next connection whose client has sent its first bytes, and its address. Failures
    /// of single connections are not reported.
    pub async fn accept(&mut self) -> (Accepted, SocketAddr) {
        let place = self.place().await;
        let Some((begun, from)) = self.begun.recv().await else {
            // The runtime is stopping, so no more connections will come.
            return std::future::pending().await;
        };
        let accepted = Accepted {
            begun,
            place,
            has_received: Arc::default(),
        };
        (accepted, from)
    }

    async fn place(&mut self) -> OwnedSemaphorePermit {
        if let Ok(place) = Arc::clone(&self.places).try_acquire_owned() {
            return place;
        }
        if !self.told {
            self.told = true;
            warn!(
                address = %self.address,
                "the maximum number of connections is open; others wait until one ends"
            );
        }
        let place = Arc::clone(&self.places).acquire_owned().await;
        place.expect("the semaphore is never closed")
    }
}

async fn accept_one(
    listener: &mut Sockets,
    admits: impl Fn(IpAddr) -> bool,
) -> (Connection, SocketAddr) {
    loop {
        match listener.accept().await {
            // Dropped: the connection is closed before it has cost anything.
            Ok((_, from)) if !admits(from.ip()) => {}
            Ok((stream, from)) => {
                if let Connection::Plain(stream) = &stream {
                    // A failure only costs the detection of a lost client.
                    let _ = watch_over(stream);
                }
                return (stream, from);
            }
            Err(error) if is_of_one_connection(&error) => {}
            Err(error) => {
                warn!(%error, "connections cannot be accepted; trying again");
                sleep(PAUSE).await;
            }
        }
    }
}

/// Makes the system detect when the client is gone.
fn watch_over(stream: &TcpStream) -> io::Result<()> {
    let socket = SockRef::from(stream);
    let (after, interval, times) = KEEP_ALIVE;
    let keep_alive = TcpKeepalive::new().with_time(after);
    socket.set_tcp_keepalive(&keep_alive.with_interval(interval).with_retries(times))?;
    // Elsewhere, the system's own retransmission timeout applies.
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(UNANSWERED_MAX))?;
    Ok(())
}

fn is_of_one_connection(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::ConnectionRefused
            | io::ErrorKind::ConnectionAborted
            | io::ErrorKind::ConnectionReset
    )
}

async fn accept_all(
    limits: Limits,
    mut listener: Sockets,
    (protocol, tls): (Protocol, Option<Acceptor>),
    proxies: Arc<OnceLock<Vec<IpNet>>>,
    ready: mpsc::Sender<(Begun, SocketAddr)>,
) {
    let rate = NewConnections::new(CONNECTIONS);
    let admits = |from| {
        rate.allows_behind(
            proxies.get().map_or(&[], Vec::as_slice),
            from,
            Instant::now(),
        )
    };
    let mut slots = HandshakeSlots::new(limits.handshakes_max, limits.turn);
    let mut handshakes = JoinSet::new();
    loop {
        let (stream, from) = accept_one(&mut listener, admits).await;
        let slot = slots.take().await;
        while handshakes.try_join_next().is_some() {}
        let (tls, ready) = (tls.clone(), ready.clone());
        handshakes.spawn(async move {
            let begun = timeout(limits.within, begin(protocol, tls, stream));
            match slot.during(begun).await {
                // The receiver is gone only when the server stops.
                Some((Ok(Ok(begun)), _place)) => drop(ready.send((begun, from)).await),
                Some((Ok(Err(error)), _)) => debug!(%from, %error, "a connection failed during its handshake"),
                Some((Err(_), _)) => debug!(%from, "a connection was closed, because nothing was received on it"),
                None => debug!(%from, "a connection on which nothing was received was closed to make room for others"),
            }
        });
    }
}

async fn begin(protocol: Protocol, tls: Option<Acceptor>, stream: Connection) -> io::Result<Begun> {
    let mut connection = match tls {
        Some(acceptor) => acceptor.accept(stream.into_tcp()?).await?,
        None => stream,
    };
    let preface = Preface::of(&mut connection, protocol).await?;
    Ok(Begun {
        connection,
        preface,
    })
}

impl AsyncRead for Accepted {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.begun.preface.give(buffer) {
            ready!(Pin::new(&mut self.begun.connection).poll_read(context, buffer))?;
        }
        self.has_received.store(true, Ordering::Relaxed);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Accepted {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.begun.connection).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.begun.connection).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.begun.connection.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.begun.connection).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.begun.connection).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests;
