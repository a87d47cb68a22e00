//! Connects to the other nodes: dials every known address until a node answers, and again when its
//! connection has ended.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use bytes::Bytes;
use skep_protocol::NodeId;
use skep_system::backoff::Backoff;
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};

use crate::connection::Connection;
use crate::handshake::{self, Refusal};
use crate::hello::{INQUIRY_INCARNATION, Identity, Mismatch};
use crate::lanes;
use crate::limits::{ADDRESSES_MAX, HANDSHAKE_TIMEOUT, REDIAL_MAX, REDIAL_MIN};
use crate::node::{FirstDial, Shared, Stream, converse};
use crate::peers::Presence;

/// Addresses to dial.
#[derive(Default)]
pub(crate) struct Addresses(Mutex<BTreeSet<String>>);

impl Addresses {
    /// Adds an address. Returns whether it is new and has to be dialled.
    pub fn learn(&self, address: &str) -> bool {
        let mut known = self.0.lock();
        known.len() < ADDRESSES_MAX && known.insert(address.to_owned())
    }
}

/// Keeps a connection to one address open, as long as the transport lives. `is_contact` says that
/// the address is configured, and that the node is starting.
pub(crate) async fn keep_connected(shared: Arc<Shared>, address: String, mut is_contact: bool) {
    let mut backoff = Backoff::new(REDIAL_MIN, REDIAL_MAX);
    let mut complaint = None;
    let mut attempt = is_contact.then(|| FirstDial(&shared));
    // Whether this address has made the node wait.
    let mut is_awaited = false;
    // The node behind the address, once it is known.
    let mut node: Option<NodeId> = None;
    let is_configured = is_contact;
    let found = |node: NodeId| {
        let mut contacted = shared.contacted.lock();
        contacted.extend(is_configured.then_some(node));
    };
    loop {
        // Do not dial a node that has connected to this one: a new connection would replace the one
        // in use.
        if let Some(node) = node.or_else(|| shared.peers.at(&address)) {
            attempt = None;
            found(node);
            shared.peers.disconnected(node).await;
        }
        match shared.peers.presence() {
            Presence::Withdrawn => return,
            Presence::Waiting if !is_awaited && !is_contact => {
                sleep(REDIAL_MIN).await;
                continue;
            }
            Presence::Member | Presence::Waiting => {}
        }
        let dialled = dial(&shared, &address).await;
        // A timeout does not show that no broker is there.
        let is_slow = matches!(dialled, Err(Refusal::Slow));
        if is_contact && matches!(dialled, Err(Refusal::Mismatch(Mismatch::Taken(_), _))) {
            is_awaited = true;
            shared.peers.set_presence(Presence::Waiting);
        } else if dialled.is_ok() && std::mem::take(&mut is_awaited) {
            shared.peers.set_presence(Presence::Member);
        }
        match dialled {
            Err(Refusal::Mismatch(_, peer))
                if is_contact && shared.identity().is_twin_of(&peer) =>
            {
                return withdraw(&shared, &address, peer).await;
            }
            // It was dialled only because a cloned machine advertises the original's address.
            Err(_) if address == shared.own.address => return found(shared.own.node),
            Ok((stream, connection)) => {
                backoff.reset();
                complaint = None;
                node = Some(connection.peer.node);
                found(connection.peer.node);
                let first = Arc::new(connection);
                tokio::select! {
                    biased;
                    () = converse(&shared, stream, Arc::clone(&first), attempt.take()) => {}
                    () = lanes::keep(&shared, &address, &first) => {}
                }
            }
            Err(Refusal::Mismatch(Mismatch::Itself, _)) => return found(shared.own.node),
            Err(Refusal::Connected(peer)) => {
                backoff.reset();
                complaint = None;
                node = Some(peer.node);
            }
            Err(refusal) => {
                shared.tell_refused(&refusal);
                complain(&address, &refusal, &mut complaint);
                backoff.advance();
            }
        }
        (is_contact, attempt) = (false, attempt.filter(|_| is_slow));
        sleep(backoff.pause()).await;
    }
}

/// Leaves the cluster to the twin. An exit would not do: a restart could find the twin stopped for
/// a moment, and take its place.
async fn withdraw(shared: &Shared, address: &str, twin: Identity) {
    shared.peers.set_presence(Presence::Withdrawn);
    let refusal = Refusal::Mismatch(Mismatch::Duplicate(twin.node), twin);
    complain(address, &refusal, &mut None);
    loop {
        shared.tell_refused(&refusal);
        sleep(REDIAL_MAX).await;
    }
}

/// Logs each problem with an address once.
fn complain(address: &str, refusal: &Refusal, said: &mut Option<String>) {
    let text = refusal.to_string();
    if said.as_ref() == Some(&text) {
        return;
    }
    match refusal {
        // The node has not started yet, or has stopped.
        Refusal::Io(_) | Refusal::Slow => {
            debug!(address, reason = text, "cannot reach this address")
        }
        _ => warn!(
            address,
            reason = text,
            "cannot connect to the node at this address"
        ),
    }
    *said = Some(text);
}

pub(crate) async fn connect(shared: &Shared, address: &str) -> Result<Stream, Refusal> {
    let stream = shared.network.connect(address).await?;
    shared.security.dialled(address, stream).await
}

/// Gets the introduction of a broker that would accept this one.
async fn inquire(shared: &Shared, address: &str) -> Option<Bytes> {
    let mut stream = connect(shared, address).await.ok()?;
    let own = Identity {
        incarnation: INQUIRY_INCARNATION,
        ..shared.identity()
    };
    handshake::dial(&mut stream, (&own, 0), shared.secret())
        .await
        .err()?;
    handshake::introduction(&mut stream).await
}

async fn dial(shared: &Shared, address: &str) -> Result<(Stream, Connection), Refusal> {
    let attempt = async {
        let mut stream = connect(shared, address).await?;
        let own = shared.identity();
        let dialled = handshake::dial(&mut stream, (&own, 0), shared.secret()).await;
        if let Err(refusal @ Refusal::Mismatch(reason, peer)) = &dialled
            && refusal.is_introduced()
        {
            let introduction = handshake::introduction(&mut stream)
                .await
                .unwrap_or_default();
            shared
                .handler
                .introduced(peer, &reason.to_string(), introduction);
        }
        let (peer, payload) = dialled?;
        if let Some(reason) = shared.peers.expulsion(&peer) {
            return Err(Refusal::Expelled(reason));
        }
        if let Err(reason) = shared.handler.admits(&peer, payload) {
            drop(stream);
            let introduction = inquire(shared, address).await.unwrap_or_default();
            shared.handler.introduced(&peer, &reason, introduction);
            return Err(Refusal::Mismatch(Mismatch::Data(reason), peer));
        }
        Ok((stream, Connection::new(peer, shared.own.node)))
    };
    within(HANDSHAKE_TIMEOUT, attempt).await
}

/// Limits the duration of a handshake.
pub(crate) async fn within<T>(
    time_limit: Duration,
    attempt: impl Future<Output = Result<T, Refusal>>,
) -> Result<T, Refusal> {
    timeout(time_limit, attempt)
        .await
        .unwrap_or(Err(Refusal::Slow))
}
