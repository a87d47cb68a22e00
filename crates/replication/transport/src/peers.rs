//! The connected nodes, with at most one connection each.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use antidote::{Mutex, MutexGuard};
use skep_protocol::NodeId;
use tokio::sync::Notify;

use crate::breaks::Breaks;
use crate::connection::Connection;
use crate::hello::{GATEWAY_MIN, Identity};
use crate::limits::PEERS_MAX;
use crate::node::Handler;

/// Whether this node takes part. Two processes with one node id must not both be in a quorum.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Presence {
    Member,
    /// A contact point is connected to another process with its id, which may be its former self.
    Waiting,
    /// It has met such a process. This is final.
    Withdrawn,
}

pub(crate) struct Peers {
    own: NodeId,
    handler: Arc<dyn Handler>,
    connected: Mutex<BTreeMap<NodeId, Arc<Connection>>>,
    /// The last expelled process of each broker, with the reason.
    expelled: Mutex<BTreeMap<NodeId, (u64, String)>>,
    breaks: Mutex<Breaks>,
    presence: Mutex<Presence>,
    ended: Notify,
}

impl Peers {
    pub fn new(own: NodeId, handler: Arc<dyn Handler>) -> Peers {
        Peers {
            own,
            handler,
            connected: Mutex::default(),
            expelled: Mutex::default(),
            breaks: Mutex::default(),
            presence: Mutex::new(Presence::Member),
            ended: Notify::new(),
        }
    }

    fn connected(&self) -> MutexGuard<'_, BTreeMap<NodeId, Arc<Connection>>> {
        self.connected.lock()
    }

    pub fn breaks(&self) -> MutexGuard<'_, Breaks> {
        self.breaks.lock()
    }

    pub fn get(&self, node: NodeId) -> Option<Arc<Connection>> {
        self.connected().get(&node).cloned()
    }

    /// The connection that has room for this lane.
    pub fn first_of(&self, lane: &Connection) -> Option<Arc<Connection>> {
        self.get(lane.peer.node).filter(|first| {
            (first.peer.life, first.dialled_by) == (lane.peer.life, lane.dialled_by)
                && first.lanes.is_free(lane.number)
        })
    }

    /// Closes the connection to a node, and remembers its process.
    pub fn expel(&self, node: NodeId, reason: String) {
        if let Some(connection) = self.get(node) {
            let mut expelled = self.expelled.lock();
            expelled.insert(node, (connection.peer.life, reason));
            connection.close();
        }
    }

    /// Why this process was expelled, if it was.
    pub fn expulsion(&self, peer: &Identity) -> Option<String> {
        let expelled = self.expelled.lock();
        let (life, reason) = expelled.get(&peer.node)?;
        (*life == peer.life).then(|| reason.clone())
    }

    /// Only a member has connections.
    pub fn set_presence(&self, new: Presence) {
        let connected = self.connected();
        let mut presence = self.presence.lock();
        if *presence != Presence::Withdrawn {
            *presence = new;
        }
        if *presence != Presence::Member {
            connected.values().for_each(|connection| connection.close());
        }
    }

    pub fn presence(&self) -> Presence {
        *self.presence.lock()
    }

    /// Whether a broker at another address is connected under the id of `peer`.
    pub fn is_taken(&self, peer: &Identity) -> bool {
        self.get(peer.node).is_some_and(|old| excludes(&old, peer))
    }

    pub fn nodes(&self) -> Vec<NodeId> {
        self.connected().keys().copied().collect()
    }

    /// The connected node that reports this address as its own.
    pub fn at(&self, address: &str) -> Option<NodeId> {
        let connected = self.connected();
        let mut all = connected.values().filter(|one| !one.is_closed());
        all.find(|one| one.peer.address == address)
            .map(|one| one.peer.node)
    }

    /// Waits until a node is disconnected.
    pub async fn disconnected(&self, node: NodeId) {
        loop {
            // Registered before the check, so that no end in between is missed.
            let mut ended = std::pin::pin!(self.ended.notified());
            ended.as_mut().enable();
            if !self.connected().contains_key(&node) {
                return;
            }
            ended.await;
        }
    }

    /// Whether all places are taken and `node` has none.
    pub fn is_full_for(&self, node: NodeId) -> bool {
        let connected = self.connected();
        connected.len() >= PEERS_MAX && !connected.contains_key(&node)
    }

    /// Whether a new connection is preferred to an existing one of the same node. True if there is
    /// none.
    ///
    /// Both sides must decide alike. If both dialled at the same time, the connection opened by the
    /// node with the lower id stays. If the same node dials again, or has restarted, the new
    /// connection replaces the old one, which must be dead.
    pub fn wants(&self, new: &Connection) -> bool {
        self.connected()
            .get(&new.peer.node)
            .is_none_or(|old| self.is_preferred(new, old))
    }

    fn is_preferred(&self, new: &Connection, old: &Connection) -> bool {
        let lower = self.own.min(new.peer.node);
        old.is_closed()
            || old.peer.life != new.peer.life
            || old.dialled_by == new.dialled_by
            || new.dialled_by == lower
    }

    /// Registers a connection, unless the existing one is preferred.
    pub fn begin(&self, new: &Arc<Connection>) -> bool {
        let node = new.peer.node;
        let mut connected = self.connected();
        if self.presence() != Presence::Member {
            return false;
        }
        let mut is_simultaneous = false;
        if let Some(old) = connected.get(&node) {
            is_simultaneous = old.peer.life == new.peer.life && old.dialled_by != new.dialled_by;
            if excludes(old, &new.peer) || !self.is_preferred(new, old) {
                return false;
            }
            old.close();
            self.handler.disconnected(node);
        }
        if node < GATEWAY_MIN && !is_simultaneous {
            self.breaks().connected(node, new.peer.life, Instant::now());
        }
        connected.insert(node, Arc::clone(new));
        self.handler.connected(&new.peer);
        true
    }

    /// Removes a connection that has ended.
    pub fn end(&self, old: &Arc<Connection>) {
        let node = old.peer.node;
        let mut connected = self.connected();
        if connected
            .get(&node)
            .is_some_and(|one| Arc::ptr_eq(one, old))
        {
            connected.remove(&node);
            self.handler.disconnected(node);
            self.ended.notify_waiters();
        }
    }
}

/// A copy must not replace a running broker. One that has moved waits until its former connection
/// has timed out.
fn excludes(old: &Connection, new: &Identity) -> bool {
    !old.is_closed() && old.peer.life != new.life && old.peer.address != new.address
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hello::Shape;
    use crate::testkit::Nothing;

    #[test]
    fn at_the_connection_limit_only_connected_nodes_may_reconnect() {
        let peers = Peers::new(NodeId(0), Arc::new(Nothing));
        let node = |number: usize| NodeId(GATEWAY_MIN.0 + number as u32);
        for number in 0..PEERS_MAX {
            let peer = Identity {
                node: node(number),
                life: 1,
                cluster: String::new(),
                incarnation: [0; 16],
                shape: Shape::default(),
                address: String::new(),
            };
            assert!(!peers.is_full_for(peer.node));
            let connection = Connection::new(peer.clone(), peer.node);
            assert!(peers.begin(&Arc::new(connection)));
        }
        assert!(peers.is_full_for(node(PEERS_MAX)));
        assert!(!peers.is_full_for(node(0)));
    }
}
