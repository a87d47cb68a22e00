//! Finds the wait for jobs that another node withdraws, and knows when that node was last heard.

use std::collections::HashMap;
use std::convert::Infallible;
use std::time::{Duration, Instant};

use antidote::{Mutex, MutexGuard};
use skep_dispatch::Withdrawal;
use skep_protocol::NodeId;
use tokio::sync::oneshot;

type Senders = HashMap<(NodeId, u64), oneshot::Sender<Infallible>>;

/// The waits of other nodes, by sender and id. The transport limits their number.
#[derive(Default)]
pub(crate) struct RemoteWaits {
    senders: Mutex<Senders>,
    /// The last request of each connected node.
    heard: Mutex<HashMap<NodeId, Instant>>,
}

impl RemoteWaits {
    fn senders(&self) -> MutexGuard<'_, Senders> {
        self.senders.lock()
    }

    fn heard(&self) -> MutexGuard<'_, HashMap<NodeId, Instant>> {
        self.heard.lock()
    }

    /// Notes that a request of a node has arrived.
    pub fn hear(&self, from: NodeId) {
        self.heard().insert(from, Instant::now());
    }

    /// Forgets a node whose connection has ended.
    pub fn forget(&self, node: NodeId) {
        self.heard().remove(&node);
    }

    /// Whether a request of a node has arrived within this time.
    pub fn was_heard_within(&self, node: NodeId, time: Duration) -> bool {
        self.heard()
            .get(&node)
            .is_some_and(|at| at.elapsed() <= time)
    }

    /// Withdraws all waits of a node.
    pub fn withdraw_all(&self, node: NodeId) {
        self.senders().retain(|(from, _), _| *from != node);
    }

    /// Adds a wait, which stays until it is withdrawn.
    pub fn register(&self, from: NodeId, id: u64) -> Withdrawal {
        let (sender, withdrawal) = oneshot::channel();
        self.senders().insert((from, id), sender);
        withdrawal
    }

    /// Withdraws a wait, unless it has ended.
    pub fn withdraw(&self, from: NodeId, id: u64) {
        self.senders().remove(&(from, id));
    }
}
