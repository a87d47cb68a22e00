//! Events that consensus sends to the simulated world, in order.

use std::collections::VecDeque;

use antidote::{Mutex, MutexGuard};
use skep_partition::{ConsensusEvent, Event, LocalPosition};
use skep_raft::RaftNode;
use skep_state::MemoryStore;
use tokio::sync::Notify;

use crate::violation::Violation;
use crate::world::Place;

/// An event; each belongs to one run of its node.
pub enum Mail {
    /// A member sends an event to its replica.
    Told(Place, u64, ConsensusEvent),
    /// Consensus asks a replica for something.
    Asked(Place, u64, Event),
    /// A snapshot was installed in a replica's store. With a planted bug, this also has the store's
    /// state after a crash.
    Installed(Place, u64, LocalPosition, Option<MemoryStore>),
    /// A member has started.
    Opened(Place, u64, RaftNode),
    /// A member could not start, for this reason.
    NotOpened(Place, u64, String),
    /// A node that has just sent an answer has to crash now.
    Crash(usize, u64),
    /// An invariant is violated.
    Found(Violation),
}

/// The queue of events.
#[derive(Default)]
pub struct Mailbox {
    waiting: Mutex<VecDeque<Mail>>,
    filled: Notify,
}

impl Mailbox {
    fn waiting(&self) -> MutexGuard<'_, VecDeque<Mail>> {
        self.waiting.lock()
    }

    /// Adds an event.
    pub fn put(&self, mail: Mail) {
        self.waiting().push_back(mail);
        self.filled.notify_one();
    }

    /// Takes all events.
    pub fn take(&self) -> Vec<Mail> {
        self.waiting().drain(..).collect()
    }

    /// Waits until there is an event.
    pub async fn filled(&self) {
        while self.waiting().is_empty() {
            self.filled.notified().await;
        }
    }
}
