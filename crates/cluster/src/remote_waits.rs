//! Finds the wait for jobs that another node withdraws.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::{Mutex, MutexGuard, PoisonError};

use skep_gateway::Withdrawal;
use skep_protocol::NodeId;
use tokio::sync::oneshot;

type Senders = HashMap<(NodeId, u64), oneshot::Sender<Infallible>>;

/// The waits of other nodes, by sender and id. The transport limits their number.
#[derive(Default)]
pub(crate) struct RemoteWaits(Mutex<Senders>);

impl RemoteWaits {
    fn senders(&self) -> MutexGuard<'_, Senders> {
        // Every change leaves the map consistent.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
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
