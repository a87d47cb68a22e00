//! The stores and links on which the real transfer of snapshots runs (`skep_cluster::catch_up`).
//!
//! **Invariants**
//! - A store has either the former state or the new one, at any moment at which its node may crash.
//! - Nothing else is written to a store while a snapshot is being installed ([`Changing`]).

use std::collections::BTreeMap;
use std::future::pending;
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use prost::Message as _;
use skep_backup::{ChunkHash, chunk};
use skep_cluster::catch_up::error::TransferError;
use skep_cluster::catch_up::fetch::{self, Leader};
use skep_cluster::catch_up::replica::{Chunks, Destination, Executor, NewState, Replica};
use skep_cluster::catch_up::{Transfers, serve};
use skep_cluster::metrics::transfers::TransferMetrics;
use skep_partition::{Event, LocalPosition};
use skep_protocol::{NodeId, PartitionId};
use skep_raft::{FetchedContent, Offer};
use skep_state::{KeyRange, MemoryStore, StateError, Store, Visit};
use skep_transport::{RequestError, SendError};
use tokio::time::{sleep, timeout};

use super::mail::Mail;
use super::network::{Cut, Network};
use crate::world::Place;

/// Mean time of an answer about a large snapshot, in milliseconds.
const LARGE_ANSWER_MS: i64 = 2_000;

/// Mean time before and after the installation of a snapshot, in milliseconds.
const INSTALL_MS: i64 = 20;

/// Whether a snapshot is being installed in a store. Clones belong to the same store.
#[derive(Debug, Clone, Default)]
pub struct Changing(Arc<AtomicUsize>);

impl Changing {
    /// Starts an installation, which lasts until the returned value is dropped.
    fn begin(&self) -> Change {
        self.0.fetch_add(1, Ordering::Relaxed);
        Change(self.clone())
    }

    /// Whether nothing else may be written.
    pub fn is_on(&self) -> bool {
        self.0.load(Ordering::Relaxed) > 0
    }
}

/// A snapshot installation in progress.
struct Change(Changing);

impl Drop for Change {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Freezes the state of a node's replica, and offers it.
pub async fn offer(network: Arc<Network>, place: Place, life: u64) -> Result<Offer, String> {
    let (transfers, partition) = network.transfers_of(place, life)?;
    let offered = serve::offer(&transfers, partition).await;
    offered.map_err(|error| error.to_string())
}

/// Fetches the offered snapshot from a node.
pub async fn fetch(
    network: Arc<Network>,
    place: Place,
    life: u64,
    from: usize,
    ticket: Bytes,
) -> Result<Box<dyn FetchedContent>, String> {
    let (transfers, partition) = network.transfers_of(place, life)?;
    let link = Link {
        mean_ms: network.answer_ms(),
        network,
        own: place.node,
        leader: from,
    };
    let from = link.leader_id();
    match fetch::fetch(&transfers, Arc::new(link), partition, from, &ticket).await {
        Ok(fetched) => Ok(Box::new(fetched)),
        Err(error) => Err(error.to_string()),
    }
}

/// A replica during one run of its node.
struct SimulatedReplica {
    network: Weak<Network>,
    place: Place,
    life: u64,
    cache: Arc<Cache>,
}

impl Replica for SimulatedReplica {
    fn send(&self, event: Event) {
        if let Some(network) = self.network.upgrade() {
            let asked = Mail::Asked(self.place, self.life, event);
            network.mailbox.put(asked);
        }
    }

    fn receive(&self) -> Result<Destination, TransferError> {
        let network = self.network.upgrade().ok_or(TransferError::Stopped)?;
        let (store, change) = network.store_of(self.place, self.life)?;
        Ok(Destination {
            own: store.snapshot()?,
            new: Box::new(Received {
                network,
                place: self.place,
                life: self.life,
                store,
                pairs: BTreeMap::new(),
                _change: change,
            }),
            cache: Arc::clone(&self.cache) as Arc<dyn Chunks>,
        })
    }
}

/// Received chunks. A crash loses them.
#[derive(Default)]
pub struct Cache(Mutex<BTreeMap<ChunkHash, Vec<u8>>>);

impl Cache {
    fn chunks(&self) -> MutexGuard<'_, BTreeMap<ChunkHash, Vec<u8>>> {
        self.0.lock()
    }
}

impl Chunks for Cache {
    fn get(&self, hash: ChunkHash) -> Option<Bytes> {
        chunk::decompress(self.chunks().get(&hash)?, hash).ok()
    }

    fn put(&self, hash: ChunkHash, stored: &[u8]) -> io::Result<()> {
        self.chunks().insert(hash, stored.to_vec());
        Ok(())
    }

    fn remove(&self) -> io::Result<()> {
        self.chunks().clear();
        Ok(())
    }
}

/// The pairs of a snapshot before their installation.
struct Received {
    network: Arc<Network>,
    place: Place,
    life: u64,
    store: MemoryStore,
    pairs: BTreeMap<Vec<u8>, Vec<u8>>,
    _change: Change,
}

impl NewState for Received {
    fn put<'a>(
        &mut self,
        _to: Option<&[u8]>,
        pairs: &mut dyn Iterator<Item = (&'a [u8], &'a [u8])>,
    ) -> Result<(), StateError> {
        let pairs = pairs.map(|(key, value)| (key.to_vec(), value.to_vec()));
        self.pairs.extend(pairs);
        Ok(())
    }

    fn prepare(&mut self) -> Result<(), StateError> {
        Ok(())
    }

    fn install(
        self: Box<Self>,
        at: LocalPosition,
    ) -> BoxFuture<'static, Result<(), TransferError>> {
        async move {
            let (network, node) = (&self.network, self.place.node);
            let (before, after, crash) = network.install_fate();
            sleep(before).await;
            network.pauses(node).awake().await;
            if crash == Some(false) {
                network.mailbox.put(Mail::Crash(node, self.life));
                // The node crashes before the end of this wait.
                sleep(before + Duration::from_millis(1)).await;
            }
            self.replace(at)?;
            if crash == Some(true) {
                network.mailbox.put(Mail::Crash(node, self.life));
            }
            sleep(after).await;
            Ok(())
        }
        .boxed()
    }
}

impl Received {
    /// Writes all differences at once, with the snapshot's log id, unless the node has crashed.
    fn replace(&self, at: LocalPosition) -> Result<(), TransferError> {
        let state = self.network.state();
        if !state.is_current(self.place.node, self.life) {
            return Err(TransferError::Stopped);
        }
        let before = state.installs_unsynced.then(|| self.store.copy());
        let new = self.pairs.iter();
        let mut writes: BTreeMap<Vec<u8>, Option<&[u8]>> = new
            .map(|(key, value)| (key.clone(), Some(&value[..])))
            .collect();
        let old = self.store.snapshot()?;
        old.scan(KeyRange::ALL, &mut |key, _| {
            writes.entry(key.to_vec()).or_insert(None);
            Visit::Next
        })?;
        let mut writes = writes.iter().map(|(key, value)| (&key[..], *value));
        self.store.write(&mut writes, &at.encode_to_vec().into())?;
        let installed = Mail::Installed(self.place, self.life, at, before);
        self.network.mailbox.put(installed);
        Ok(())
    }
}

/// The connection to the node that offers a snapshot.
struct Link {
    network: Arc<Network>,
    own: usize,
    leader: usize,
    /// Mean time that the leader needs for an answer.
    mean_ms: i64,
}

impl Leader for Link {
    fn ask(
        &self,
        question: Bytes,
        time_limit: Duration,
    ) -> BoxFuture<'_, Result<Bytes, RequestError>> {
        let answer = timeout(time_limit, self.exchange(question));
        let late = Err(RequestError::Timeout(self.leader_id()));
        answer.map(|answer| answer.unwrap_or(late)).boxed()
    }
}

impl Link {
    const fn leader_id(&self) -> NodeId {
        NodeId(self.leader as u32)
    }

    async fn exchange(&self, question: Bytes) -> Result<Bytes, RequestError> {
        let (there, reading, back) = {
            let mut state = self.network.state();
            let is_known = state.cuts[self.own][self.leader] == Cut::Known;
            if !state.endpoints[self.leader].up || is_known {
                return Err(SendError::NotConnected(self.leader_id()).into());
            }
            let reading = Duration::from_millis(state.random.wait(self.mean_ms) as u64 - 1);
            (state.lag(), reading, state.lag())
        };
        self.carry(there, self.own, self.leader).await;
        sleep(reading).await;
        let transfers = self.network.state().endpoints[self.leader]
            .transfers
            .clone();
        let answer = match transfers {
            Some(transfers) => serve::answer(&transfers, question).await,
            None => Err(TransferError::Expired),
        };
        self.carry(back, self.leader, self.own).await;
        answer.map_err(|error| RequestError::Refused {
            node: self.leader_id(),
            reason: error.to_string(),
        })
    }

    /// Ends when a message arrives, and never if it is lost.
    async fn carry(&self, lag: Duration, from: usize, to: usize) {
        sleep(lag).await;
        self.network.pauses(from).awake().await;
        self.network.pauses(to).awake().await;
        if self.network.is_cut(from, to) {
            pending::<()>().await;
        }
    }
}

impl Network {
    /// The transfers of a node's present run, with this replica registered.
    fn transfers_of(
        self: &Arc<Self>,
        place: Place,
        life: u64,
    ) -> Result<(Arc<Transfers>, PartitionId), String> {
        let mut state = self.state();
        if !state.is_current(place.node, life) {
            return Err(TransferError::Stopped.to_string());
        }
        let partition = PartitionId(super::group_id(place.partition).0);
        let endpoint = &mut state.endpoints[place.node];
        let transfers = endpoint.transfers.get_or_insert_with(|| {
            Arc::new(Transfers::new(TransferMetrics::default(), Executor::Inline))
        });
        let replica = SimulatedReplica {
            network: Arc::downgrade(self),
            place,
            life,
            cache: Arc::clone(endpoint.caches.entry(partition).or_default()),
        };
        transfers.register(partition, Arc::new(replica), None);
        Ok((Arc::clone(transfers), partition))
    }

    fn store_of(&self, place: Place, life: u64) -> Result<(MemoryStore, Change), TransferError> {
        let state = self.state();
        let members = &state.endpoints[place.node].members;
        let member = members.get(&super::group_id(place.partition).0);
        let member = member.filter(|_| state.is_current(place.node, life));
        let member = member.ok_or(TransferError::Stopped)?;
        Ok((member.store.clone(), member.changing.begin()))
    }

    /// The mean time of each answer in a transfer. Simulated states are small, so some transfers
    /// are slowed down to last as long as that of a large one.
    fn answer_ms(&self) -> i64 {
        let mut state = self.state();
        let rate = state.rates.large_content;
        match state.random.chance(rate) {
            true => LARGE_ANSWER_MS,
            false => 2,
        }
    }

    fn is_cut(&self, from: usize, to: usize) -> bool {
        let state = self.state();
        state.cuts[from][to] != Cut::No || !state.endpoints[from].up || !state.endpoints[to].up
    }

    /// How long the installation takes before and after the store changes; and whether the node
    /// crashes before (`false`) or after (`true`) it.
    fn install_fate(&self) -> (Duration, Duration, Option<bool>) {
        let mut state = self.state();
        let rates = state.rates;
        let mut takes = || {
            let slow = state.random.chance(rates.slow_sync);
            let mean = if slow { 10 * INSTALL_MS } else { INSTALL_MS };
            Duration::from_millis(state.random.wait(mean) as u64 - 1)
        };
        let (before, after) = (takes(), takes());
        let crashes = state.random.chance(rates.crash_at_install);
        let crash = crashes.then(|| state.random.chance(500));
        (before, after, crash)
    }
}
