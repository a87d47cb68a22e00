//! A broker's replica of the record: its state, its disk, and its responses.

mod exchange;
mod proposer;
mod switching;

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::future::BoxFuture;
use tokio::sync::{Mutex, watch};
use tokio::time::timeout;

pub use self::proposer::ChangeError;
use crate::limits::STORE_TIMEOUT;
use crate::state::{Durable, Identity, State};
use crate::{ClusterRecord, RecordStatus, Request, Response, Switches};

/// The broker, as its register needs it.
pub trait Host: Send + Sync + 'static {
    /// Sends a request; `None` if there is no response.
    fn send(&self, node: u32, request: Request) -> BoxFuture<'_, Option<Response>>;

    /// Writes the state, and returns whether it is durable. Calls never overlap.
    fn store(&self, state: Durable) -> BoxFuture<'_, bool>;

    /// Puts switches into effect. Unless `is_current`, they may have changed while the broker was
    /// down. It must neither block nor call the register.
    fn apply(&self, switches: &Switches, is_current: bool);
}

/// A broker's replica of the record.
pub struct Register {
    host: Arc<dyn Host>,
    state: watch::Sender<State>,
    /// Held during a write. The value is whether writes are still allowed.
    disk: Arc<Mutex<bool>>,
    /// Held during a change, so that a broker does not compete with itself.
    proposing: Mutex<()>,
    random: AtomicU64,
}

impl Register {
    /// Applies the stored switches. `seed` must be random.
    pub fn new(own: Identity, stored: Durable, host: Arc<dyn Host>, seed: u64) -> Register {
        let mut state = State {
            own,
            durable: stored.clone(),
            stored,
            revision: 1,
            peers: BTreeMap::new(),
            is_current: false,
        };
        state.merge(&state.summary());
        state.is_current = state.has_read_quorum();
        host.apply(&state.durable.switches, state.is_current);
        Register {
            host,
            state: watch::Sender::new(state),
            disk: Arc::new(Mutex::new(true)),
            proposing: Mutex::default(),
            random: AtomicU64::new(seed),
        }
    }

    /// The latest version that this broker knows.
    pub fn record(&self) -> Option<ClusterRecord> {
        self.state.borrow().record().cloned()
    }

    /// The same, for operators.
    pub fn status(&self) -> Option<RecordStatus> {
        let state = self.state.borrow();
        let (record, switches) = (state.record()?, &state.durable.switches);
        Some(RecordStatus {
            node_id: state.own.node,
            has_quorum: state.has_quorum(),
            record: record.clone(),
            pending_switches: (*switches != record.switches).then(|| switches.clone()),
        })
    }

    /// Whether this broker reaches enough voters for a change.
    pub fn has_quorum(&self) -> bool {
        self.state.borrow().has_quorum()
    }

    /// Completes at the first change of this broker's state or peers after the call.
    pub fn changed(&self) -> impl Future<Output = ()> + use<> {
        let mut state = self.state.subscribe();
        async move { drop(state.changed().await) }
    }

    /// Answers another broker.
    pub async fn answer(&self, request: Request) -> Response {
        let Request { sender, step } = request;
        let mut vote = None;
        self.update(|state| {
            state.merge(&sender);
            vote = step.and_then(|step| state.vote(sender.record.as_ref(), step));
        });
        let sender = self.state.borrow().summary();
        let is_stored = match vote {
            Some(_) => self.store().await,
            None => timeout(STORE_TIMEOUT, self.store()).await == Ok(true),
        };
        Response {
            sender,
            is_stored,
            vote: vote.filter(|_| is_stored),
        }
    }

    /// Writes for the last time. Afterwards the directory may get other content.
    pub async fn close(&self) {
        self.store().await;
        *self.disk.lock().await = false;
    }

    fn update(&self, change: impl FnOnce(&mut State)) {
        self.state.send_modify(|state| {
            let (position, was_current) = (state.durable.acceptor.position(), state.is_current);
            let switches = state.durable.switches.clone();
            change(state);
            state.is_current = state.is_current || state.has_read_quorum();
            let has_switched = switches != state.durable.switches;
            if has_switched || position != state.durable.acceptor.position() {
                state.revision += 1;
            }
            if has_switched || was_current != state.is_current {
                self.host.apply(&state.durable.switches, state.is_current);
            }
        });
    }

    async fn until(&self, holds: impl FnMut(&State) -> bool) {
        // The sender is part of `self`, so this cannot fail.
        let _ = self.state.subscribe().wait_for(holds).await;
    }

    /// Writes the state if it has changed, and returns whether it is durable.
    pub async fn store(&self) -> bool {
        let is_open = Arc::clone(&self.disk).lock_owned().await;
        let durable = self.state.borrow().durable.clone();
        if durable == self.state.borrow().stored {
            return true;
        }
        let (host, state) = (Arc::clone(&self.host), self.state.clone());
        // A task keeps the lock even if the caller is cancelled, so writes stay in order.
        let writing = tokio::spawn(async move {
            let is_stored = *is_open && host.store(durable.clone()).await;
            if is_stored {
                state.send_modify(|state| state.stored = durable);
            }
            drop(is_open);
            is_stored
        });
        writing.await.unwrap_or(false)
    }

    fn random(&self) -> u64 {
        let next = self.random.fetch_add(1, Ordering::Relaxed);
        BuildHasherDefault::<DefaultHasher>::new().hash_one(next)
    }
}
