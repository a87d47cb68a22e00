//! A node's transport: all its connections.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use antidote::Mutex;
use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use skep_protocol::NodeId;
use skep_tls::{HANDSHAKE_TURN, HandshakeSlots, Network, NewConnections, Sockets};
use tokio::task::JoinSet;
use tracing::{debug, info, warn};

use crate::connection::Connection;
use crate::dial::{Addresses, keep_connected, within};
use crate::frame::Channel;
use crate::handshake::{self, Refusal};
use crate::hello::Shape;
use crate::hello::{HelloError, INQUIRY_INCARNATION, Identity, Mismatch};
use crate::lanes;
use crate::limits::{
    HANDSHAKE_TIMEOUT, HANDSHAKES_MAX, NEW_CONNECTIONS, REDIAL_MIN, REFUSALS_SAID_MAX,
};
use crate::peers::{Peers, Presence};
use crate::{ClusterSecret, RequestError, Security, SendError};

/// Handles what other nodes send. It is called in the order of arrival on each connection. It must
/// not block, and must not call the transport from [`Handler::connected`] and
/// [`Handler::disconnected`].
pub trait Handler: Send + Sync + 'static {
    /// A node has connected; nothing has arrived from it yet.
    fn connected(&self, peer: &Identity);

    /// A node has disconnected, or is about to get a new connection. Messages sent to it may or may
    /// not have arrived.
    fn disconnected(&self, peer: NodeId);

    /// A node was refused because it has another cluster name, restore or configuration. It tries
    /// again about every second.
    fn refused(&self, _peer: &Identity, _reason: &str) {}

    /// Sent to each broker that has dialled this one and is refused for its data or its role.
    fn introduction(&self) -> Bytes {
        Bytes::new()
    }

    /// Such a refusal has ended a dial of this node. An earlier release's `introduction` is empty.
    fn introduced(&self, _peer: &Identity, _reason: &str, _introduction: Bytes) {}

    /// Sent to each node that has dialled this one and is accepted, before anything else: up to
    /// 2,000 bytes.
    fn handshake_payload(&self) -> Bytes {
        Bytes::new()
    }

    /// Whether to accept the node that this one has dialled, after reading its `payload`, which is
    /// empty if the node runs an earlier release.
    ///
    /// # Errors
    /// The reason for refusing it.
    fn admits(&self, _peer: &Identity, _payload: Bytes) -> Result<(), String> {
        Ok(())
    }

    /// Whether large payloads on a channel should be compressed, if the peer can read that.
    fn compresses(&self, _channel: Channel) -> bool {
        false
    }

    /// How many further connections to each node this one can use.
    fn lanes(&self) -> u8 {
        0
    }

    /// A message that needs no answer.
    fn message(&self, from: NodeId, channel: Channel, payload: Bytes);

    /// A request. Everything that the future does before it first waits is done in order of
    /// arrival. An error is the reason for refusing the request.
    fn request(
        &self,
        from: NodeId,
        channel: Channel,
        payload: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>>;
}

/// The stream of a connection, with or without TLS.
pub(crate) type Stream = skep_tls::Connection;

pub(crate) struct Shared {
    pub network: Network,
    pub own: Identity,
    /// Replaces that of `own`.
    pub shape: Mutex<Shape>,
    /// The contact points whose first dial has not ended.
    pub untried_contacts: AtomicUsize,
    /// The nodes that were found at contact points.
    pub contacted: Mutex<BTreeSet<NodeId>>,
    pub security: Security,
    pub peers: Peers,
    pub addresses: Addresses,
    pub handler: Arc<dyn Handler>,
}

impl Shared {
    /// This node's identity at present.
    pub fn identity(&self) -> Identity {
        Identity {
            shape: *self.shape.lock(),
            ..self.own.clone()
        }
    }

    pub fn secret(&self) -> Option<&ClusterSecret> {
        self.security.secret.as_ref()
    }

    pub fn tell_refused(&self, refusal: &Refusal) {
        match refusal {
            Refusal::Mismatch(Mismatch::Itself | Mismatch::Drill, _) => {}
            Refusal::Mismatch(_, peer) if peer.incarnation == INQUIRY_INCARNATION => {}
            Refusal::Mismatch(mismatch, peer) => self.handler.refused(peer, &mismatch.to_string()),
            _ => {}
        }
    }
}

/// All connections of a node. They end when the last reference is dropped.
pub struct Transport {
    shared: Arc<Shared>,
    tasks: Mutex<JoinSet<()>>,
}

impl Transport {
    /// Starts to listen (if `listener` is given) and to dial the contacts, on the current tokio
    /// runtime.
    ///
    /// # Errors
    /// If the cluster's name or the node's address is too long.
    pub fn start(
        network: Network,
        own: Identity,
        security: Security,
        listener: Option<Sockets>,
        contacts: &[String],
        handler: Arc<dyn Handler>,
    ) -> std::io::Result<Transport> {
        if !own.fits() {
            return Err(std::io::Error::other(
                "the cluster's name and the node's address may have 255 bytes each",
            ));
        }
        let shared = Arc::new(Shared {
            network,
            peers: Peers::new(own.node, Arc::clone(&handler)),
            shape: Mutex::new(own.shape),
            untried_contacts: AtomicUsize::new(0),
            contacted: Mutex::default(),
            own,
            security,
            addresses: Addresses::default(),
            handler,
        });
        let transport = Transport {
            tasks: Mutex::default(),
            shared,
        };
        if let Some(listener) = listener {
            let rate = NewConnections::new(NEW_CONNECTIONS);
            let allows = move |from: IpAddr| rate.allows(from, Instant::now());
            let slots = HandshakeSlots::new(HANDSHAKES_MAX, HANDSHAKE_TURN);
            transport.spawn(listen(
                Arc::clone(&transport.shared),
                listener,
                allows,
                slots,
            ));
        }
        let shared = &transport.shared;
        for contact in contacts.iter().filter(|one| shared.addresses.learn(one)) {
            shared.untried_contacts.fetch_add(1, Ordering::Relaxed);
            transport.spawn(keep_connected(Arc::clone(shared), contact.clone(), true));
        }
        Ok(transport)
    }

    fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let mut tasks = self.tasks.lock();
        tasks.spawn(task);
    }

    /// Adds an address to dial, if it is new.
    pub fn learn(&self, address: &str) {
        if address != self.shared.own.address && self.shared.addresses.learn(address) {
            self.spawn(keep_connected(
                Arc::clone(&self.shared),
                address.to_owned(),
                false,
            ));
        }
    }

    /// Sets the shape for future handshakes.
    pub fn set_shape(&self, shape: Shape) {
        *self.shared.shape.lock() = shape;
    }

    /// Whether each contact point has been connected, or has failed once.
    pub fn has_tried_contacts(&self) -> bool {
        self.shared.untried_contacts.load(Ordering::Relaxed) == 0
    }

    /// The nodes that were found at contact points, which may include this one.
    pub fn contacted(&self) -> BTreeSet<NodeId> {
        self.shared.contacted.lock().clone()
    }

    /// Whether this broker has met its twin, and joins nobody.
    pub fn has_withdrawn(&self) -> bool {
        self.shared.peers.presence() == Presence::Withdrawn
    }

    /// The connected nodes.
    pub fn connected(&self) -> Vec<NodeId> {
        self.shared.peers.nodes()
    }

    /// The brokers whose connection keeps breaking, whether or not there is one at present.
    pub fn unstable(&self) -> Vec<NodeId> {
        let now = std::time::Instant::now();
        self.shared.peers.breaks().unstable(now)
    }

    /// Closes the connection to a node, which may connect again.
    pub fn disconnect(&self, node: NodeId) {
        if let Some(connection) = self.shared.peers.get(node) {
            connection.close();
        }
    }

    /// Disconnects a broker and refuses it until it restarts. Both sides log the reason.
    pub fn expel(&self, broker: NodeId, reason: String) {
        self.shared.peers.expel(broker, reason);
    }

    /// Sends a message that needs no answer; never waits.
    pub fn tell(&self, node: NodeId, channel: Channel, payload: Bytes) -> Result<(), SendError> {
        match self.shared.peers.get(node) {
            Some(connection) => connection.tell(channel, payload),
            None => Err(SendError::NotConnected(node)),
        }
    }

    /// Sends a request. It is queued during this call, or written if the connection is idle and
    /// the caller is no tokio task. The future waits for the answer.
    pub fn request(
        &self,
        node: NodeId,
        channel: Channel,
        payload: Bytes,
        time_limit: Duration,
    ) -> BoxFuture<'static, Result<Bytes, RequestError>> {
        match self.shared.peers.get(node) {
            Some(connection) => connection.request(channel, payload, time_limit),
            None => async move { Err(SendError::NotConnected(node).into()) }.boxed(),
        }
    }

    /// Like [`Transport::request`], on one of the further connections to the node if there are any.
    /// Requests with the same key keep their order, except just after the nodes have connected.
    pub fn request_in_lane(
        &self,
        (node, key): (NodeId, u32),
        channel: Channel,
        payload: Bytes,
        time_limit: Duration,
    ) -> BoxFuture<'static, Result<Bytes, RequestError>> {
        let Some(first) = self.shared.peers.get(node) else {
            return async move { Err(SendError::NotConnected(node).into()) }.boxed();
        };
        let connection = first.lanes.of(key).unwrap_or(&first);
        connection.request(channel, payload, time_limit)
    }
}

impl Drop for Transport {
    fn drop(&mut self) {
        for node in self.connected() {
            self.disconnect(node);
        }
    }
}

/// Accepts connections from addresses that have not used up their rate.
async fn listen(
    shared: Arc<Shared>,
    mut listener: Sockets,
    allows: impl Fn(IpAddr) -> bool + Send,
    mut slots: HandshakeSlots,
) {
    let mut conversations = JoinSet::new();
    let refusals = Arc::new(Said::default());
    loop {
        let (stream, from) = match listener.accept().await {
            Ok((_, from)) if !allows(from.ip()) || shared.peers.presence() != Presence::Member => {
                continue;
            }
            Ok(accepted) => accepted,
            Err(error) => {
                // Most likely there are no more file descriptors.
                warn!(%error, "a connection from another node could not be accepted");
                tokio::time::sleep(REDIAL_MIN).await;
                continue;
            }
        };
        let slot = slots.take().await;
        while conversations.try_join_next().is_some() {}
        let (shared, refusals) = (Arc::clone(&shared), Arc::clone(&refusals));
        conversations.spawn(async move {
            let Some((accepted, slot)) = slot.during(accept(&shared, stream)).await else {
                debug!(from = %from.ip(), "a connection on which nothing was received was closed to make room for others");
                return;
            };
            drop(slot);
            if let Err(refusal) = &accepted {
                shared.tell_refused(refusal);
            }
            match accepted {
                Ok((stream, lane)) if lane.number > 0 => {
                    if let Some(first) = shared.peers.first_of(&lane) {
                        lanes::run(&shared, &first, stream, lane).await;
                    }
                }
                Ok((stream, connection)) => converse(&shared, stream, connection.into(), None).await,
                Err(Refusal::Connected(_) | Refusal::Mismatch(Mismatch::Itself, _)) => {}
                Err(Refusal::Mismatch(_, peer)) if peer.incarnation == INQUIRY_INCARNATION => {}
                Err(Refusal::Io(error)) => debug!(%error, "a connection failed during its handshake"),
                // Refused peers keep trying, so each reason is logged once.
                Err(refusal) if refusals.is_new(from.ip(), &refusal) => {
                    warn!(from = %from.ip(), reason = %refusal, "refused a connection")
                }
                Err(_) => {}
            }
        });
    }
}

async fn accept(shared: &Shared, stream: Stream) -> Result<(Stream, Connection), Refusal> {
    let attempt = async {
        let mut stream = shared.security.accepted(stream).await?;
        let payload = shared.handler.handshake_payload();
        let (own, secret) = (shared.identity(), shared.secret());
        match handshake::accept(&mut stream, &own, secret, &shared.peers, &payload).await {
            Ok(connection) => Ok((stream, connection)),
            Err(refusal) => {
                if refusal.is_introduced() {
                    // An earlier release has gone by now.
                    let _ = handshake::put(&mut stream, &shared.handler.introduction()).await;
                }
                if let (Refusal::Hello(HelloError::Tls), Stream::Plain(stream)) = (&refusal, stream)
                {
                    skep_tls::no_tls(stream).await;
                }
                Err(refusal)
            }
        }
    };
    within(HANDSHAKE_TIMEOUT, attempt).await
}

/// Runs a connection until it ends.
pub(crate) async fn converse(
    shared: &Shared,
    stream: Stream,
    connection: Arc<Connection>,
    attempt: Option<FirstDial<'_>>,
) {
    if !shared.peers.begin(&connection) {
        return;
    }
    drop(attempt);
    let (node, address) = (connection.peer.node.0, connection.peer.address.as_str());
    info!(node, address, "connected");
    let _end = End(shared, &connection);
    let ended = connection.run_on(stream, &shared.handler).await;
    info!(node, reason = %ended, "disconnected");
}

/// Counts a contact point as tried when it is dropped.
pub(crate) struct FirstDial<'a>(pub &'a Shared);

impl Drop for FirstDial<'_> {
    fn drop(&mut self) {
        self.0.untried_contacts.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Reasons that have been logged.
#[derive(Default)]
struct Said(Mutex<BTreeSet<String>>);

impl Said {
    fn is_new(&self, from: IpAddr, refusal: &Refusal) -> bool {
        let mut said = self.0.lock();
        said.len() < REFUSALS_SAID_MAX && said.insert(format!("{from} {refusal}"))
    }
}

/// Removes a connection from the peers even if its task is aborted.
struct End<'a>(&'a Shared, &'a Arc<Connection>);

impl Drop for End<'_> {
    fn drop(&mut self) {
        self.1.close();
        self.0.peers.end(self.1);
    }
}

#[cfg(test)]
mod tests {
    use skep_system::rate::Rate;
    use tokio::io::AsyncReadExt;
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::hello::{GATEWAY_MIN, Shape};
    use crate::limits::{PEERS_MAX, REDIAL_MAX};
    use crate::testkit::Nothing;

    fn shared() -> Arc<Shared> {
        let own = Identity {
            node: NodeId(0),
            life: 1,
            cluster: "bees".to_owned(),
            incarnation: [0; 16],
            shape: Shape::default(),
            address: String::new(),
        };
        let handler = Arc::new(Nothing);
        Arc::new(Shared {
            network: Network::Tcp,
            peers: Peers::new(own.node, handler.clone()),
            shape: Mutex::new(own.shape),
            untried_contacts: AtomicUsize::new(0),
            contacted: Mutex::default(),
            own,
            security: Security::default(),
            addresses: Addresses::default(),
            handler,
        })
    }

    fn slots() -> HandshakeSlots {
        HandshakeSlots::new(HANDSHAKES_MAX, HANDSHAKE_TURN)
    }

    /// Completes a handshake as this gateway, and returns the connection if the node answers.
    async fn dialled(to: std::net::SocketAddr, gateway: u32) -> Option<TcpStream> {
        let mut stream = TcpStream::connect(to).await.expect("it listens");
        let own = Identity {
            node: NodeId(GATEWAY_MIN.0 + gateway),
            ..shared().own.clone()
        };
        match handshake::dial(&mut stream, (&own, 0), None).await {
            Ok(_) => Some(stream),
            Err(Refusal::Io(_)) => None,
            Err(refusal) => panic!("{refusal}"),
        }
    }

    #[tokio::test]
    async fn rate_limit_closes_only_new_connections_of_its_address() {
        let address = |last: u8| IpAddr::from([10, 0, 0, last]);
        // Address and time of the next connection.
        let next = Arc::new(Mutex::new((address(1), Instant::now())));
        let seen = Arc::clone(&next);
        let rate = NewConnections::new(Rate::new(1, 3));
        let allows = move |_: IpAddr| {
            let (from, now) = *seen.lock();
            rate.allows(from, now)
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let to = listener.local_addr().expect("an address");
        let listening = tokio::spawn(listen(shared(), listener.into(), allows, slots()));
        let mut first = dialled(to, 1).await.expect("the first is allowed");
        for gateway in 2..4 {
            assert!(dialled(to, gateway).await.is_some());
        }
        assert!(dialled(to, 4).await.is_none());
        next.lock().0 = address(2);
        assert!(dialled(to, 5).await.is_some());
        next.lock().0 = address(1);
        assert!(dialled(to, 4).await.is_none());
        next.lock().1 += Duration::from_secs(2);
        assert!(dialled(to, 4).await.is_some());
        // It receives keep-alives.
        assert!(first.read_u8().await.is_ok());
        listening.abort();
    }

    #[tokio::test]
    async fn silent_connections_do_not_block_others() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let to = listener.local_addr().expect("an address");
        // Each silent connection alone would keep its slot for seconds.
        let slots = HandshakeSlots::new(2, Duration::from_millis(1));
        let listening = tokio::spawn(listen(shared(), listener.into(), |_| true, slots));
        let mut silent = Vec::new();
        for _ in 0..200 {
            silent.push(TcpStream::connect(to).await.expect("it listens"));
        }
        let dialled = tokio::time::timeout(Duration::from_secs(60), dialled(to, 1)).await;
        assert!(matches!(dialled, Ok(Some(_))));
        listening.abort();
    }

    #[test]
    fn connection_rate_limit_allows_all_nodes_behind_one_address() {
        let rate = NewConnections::new(NEW_CONNECTIONS);
        let from = IpAddr::from([10, 0, 0, 1]);
        let begun = Instant::now();
        // All nodes start at the same time, and are refused every time.
        let mut dials: Vec<(Duration, Duration)> = vec![(Duration::ZERO, REDIAL_MIN); PEERS_MAX];
        for _ in 0..200 * PEERS_MAX {
            let first = dials.iter_mut().min_by_key(|(at, _)| *at);
            let (at, pause) = first.expect("there are nodes");
            assert!(rate.allows(from, begun + *at), "after {at:?}");
            *pause = (*pause * 2).min(REDIAL_MAX);
            *at += *pause;
        }
        // One of them is accepted later, and loses the connection again and again.
        let later = begun + Duration::from_secs(600);
        assert!((0..2_000).all(|number| rate.allows(from, later + REDIAL_MIN * number)));
    }
}
