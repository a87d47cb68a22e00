//! The network between members: requests and answers can be delayed, lost, or blocked in one or
//! both directions.
//!
//! **Invariants**
//! - Requests from one member to another arrive in the order in which they were sent; different
//!   groups can overtake each other.
//! - Messages to an earlier run of a node are lost. Messages that it sent before its end may still
//!   arrive.

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::{Arc, Weak};
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use skep_cluster::catch_up::Transfers;
use skep_log::{GroupId, GroupLog};
use skep_protocol::PartitionId;
use skep_raft::{FetchedContent, Offer, PeerError, RaftHandle, RaftPeers};
use skep_state::MemoryStore;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::content::{self, Cache, Changing};
use super::mail::{Mail, Mailbox};
use super::turns;
use crate::invariants::votes;
use crate::random::Random;
use crate::settings::ClusterRates;
use crate::world::Place;

/// Mean delay of a slow message, in milliseconds.
const SLOW_MS: i64 = 300;

/// Interval of checking whether a pause has ended early.
const LOOK_AGAIN: Duration = Duration::from_millis(500);

/// Code of vote requests, in their second byte: docs/internals/formats/raft-rpc.md.
const ASKS_FOR_VOTE: u8 = 2;

/// State of the link from one node to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// Messages arrive.
    No,
    /// Messages are lost.
    Silent,
    /// Messages are lost, and the sender notices it.
    Known,
}

/// A member that can receive requests.
#[derive(Clone)]
pub struct Member {
    pub handle: RaftHandle,
    pub log: GroupLog,
    /// The replica's store, and the flag that a snapshot is being installed in it.
    pub store: MemoryStore,
    pub changing: Changing,
}

pub(super) struct Endpoint {
    life: u64,
    pub(super) up: bool,
    pub(super) members: BTreeMap<u32, Member>,
    /// Those of its present run, once it has needed them.
    pub(super) transfers: Option<Arc<Transfers>>,
    pub(super) caches: BTreeMap<PartitionId, Arc<Cache>>,
    paused_until: Instant,
}

/// Requests on their way from one member to another.
struct Link {
    packets: mpsc::UnboundedSender<Packet>,
    last_at: Instant,
}

struct Packet {
    from: usize,
    from_life: u64,
    to: usize,
    to_life: u64,
    group: u32,
    request: Bytes,
    at: Instant,
    answer: oneshot::Sender<Result<Bytes, PeerError>>,
}

pub(super) struct State {
    pub(super) random: Random,
    pub(super) rates: ClusterRates,
    pub(super) endpoints: Vec<Endpoint>,
    /// State of each link: from, to.
    pub(super) cuts: Vec<Vec<Cut>>,
    links: BTreeMap<(usize, usize, u32), Link>,
    /// A planted bug: an installed snapshot may be lost in a crash.
    pub(super) installs_unsynced: bool,
}

/// The network between all nodes.
pub struct Network {
    state: Mutex<State>,
    pub(super) mailbox: Arc<Mailbox>,
    this: Weak<Network>,
}

impl State {
    pub(super) fn lag(&mut self) -> Duration {
        let slow = self.random.chance(self.rates.slow_message);
        let mean = if slow { SLOW_MS } else { 1 };
        Duration::from_millis((self.random.wait(mean) - 1) as u64)
    }

    pub(super) fn is_current(&self, node: usize, life: u64) -> bool {
        let endpoint = &self.endpoints[node];
        endpoint.up && endpoint.life == life
    }
}

impl Network {
    /// Creates a network without faults.
    pub fn new(
        nodes: usize,
        rates: ClusterRates,
        seed: u64,
        mailbox: Arc<Mailbox>,
        installs_unsynced: bool,
    ) -> Arc<Network> {
        let now = Instant::now();
        let endpoint = |_| Endpoint {
            life: 0,
            up: false,
            members: BTreeMap::new(),
            transfers: None,
            caches: BTreeMap::new(),
            paused_until: now,
        };
        let state = State {
            random: Random::new(seed),
            rates,
            endpoints: (0..nodes).map(endpoint).collect(),
            cuts: vec![vec![Cut::No; nodes]; nodes],
            links: BTreeMap::new(),
            installs_unsynced,
        };
        Arc::new_cyclic(|this| Network {
            state: Mutex::new(state),
            mailbox,
            this: this.clone(),
        })
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    fn shared(&self) -> Arc<Network> {
        self.this.upgrade().expect("who calls it has it")
    }

    /// Connects a node at its start.
    pub fn up(&self, node: usize, life: u64) {
        let endpoint = &mut self.state().endpoints[node];
        endpoint.life = life;
        endpoint.up = true;
    }

    /// Disconnects a node at its end.
    pub fn down(&self, node: usize) {
        let mut state = self.state();
        state.endpoints[node].up = false;
        state.endpoints[node].members.clear();
        state.endpoints[node].paused_until = Instant::now();
        // Messages to it are lost; messages from it still arrive.
        state.links.retain(|(_, to, _), _| *to != node);
        state.endpoints[node].transfers = None;
        state.endpoints[node].caches.clear();
    }

    /// Registers a node's member, so that it receives requests.
    pub fn register(&self, node: usize, life: u64, group: GroupId, member: Member) {
        let mut state = self.state();
        if state.is_current(node, life) {
            state.endpoints[node].members.insert(group.0, member);
        }
    }

    /// The connection of a node's members to the others.
    pub fn peers(&self, node: usize, life: u64) -> Arc<dyn RaftPeers> {
        Arc::new(Peers {
            network: self.shared(),
            node,
            life,
        })
    }

    /// The pauses of a node.
    pub fn pauses(&self, node: usize) -> Pauses {
        Pauses {
            network: self.shared(),
            node,
        }
    }

    /// See [`super::Cluster::cut`].
    pub fn cut(&self, from: usize, to: usize, cut: Cut) {
        self.state().cuts[from][to] = cut;
    }

    /// See [`super::Cluster::pause`].
    pub fn pause(&self, node: usize, until: Instant) {
        self.state().endpoints[node].paused_until = until;
    }

    /// Ends all faults.
    pub fn lift_faults(&self) {
        let mut state = self.state();
        state.rates = ClusterRates::CALM;
        state
            .cuts
            .iter_mut()
            .flatten()
            .for_each(|cut| *cut = Cut::No);
        for endpoint in &mut state.endpoints {
            endpoint.paused_until = Instant::now();
        }
    }

    /// Queues a request. The answer arrives at the returned receiver, if ever.
    fn send(
        &self,
        from: (usize, u64),
        to: usize,
        group: u32,
        request: Bytes,
    ) -> Result<oneshot::Receiver<Result<Bytes, PeerError>>, PeerError> {
        let (answer, answered) = oneshot::channel();
        let mut state = self.state();
        let (from, from_life) = from;
        if !state.is_current(from, from_life) {
            return Ok(answered);
        }
        if !state.endpoints[to].up || state.cuts[from][to] == Cut::Known {
            return Err(PeerError::NotConnected);
        }
        let lost = state.rates.request_lost;
        if state.random.chance(lost) {
            return Ok(answered);
        }
        let at = Instant::now() + state.lag();
        let to_life = state.endpoints[to].life;
        let network = self.shared();
        let link = state.links.entry((from, to, group)).or_insert_with(|| {
            let (packets, arriving) = mpsc::unbounded_channel();
            tokio::spawn(carry(network, arriving));
            Link {
                packets,
                last_at: at,
            }
        });
        link.last_at = link.last_at.max(at);
        let packet = Packet {
            from,
            from_life,
            to,
            to_life,
            group,
            request,
            at: link.last_at,
            answer,
        };
        drop(link.packets.send(packet));
        Ok(answered)
    }

    /// Delivers a request.
    fn arrive(&self, packet: Packet) {
        let state = self.state();
        let (from, to) = (packet.from, packet.to);
        if !state.is_current(to, packet.to_life) || state.cuts[from][to] != Cut::No {
            return;
        }
        let endpoint = &state.endpoints[to];
        match endpoint.members.get(&packet.group) {
            Some(member) => {
                tokio::spawn(serve(self.shared(), member.clone(), packet));
            }
            None => {
                let refused = PeerError::Refused("it is starting".to_owned());
                drop(packet.answer.send(Err(refused)));
            }
        }
    }

    /// Delay of an answer; `None` if it is lost.
    fn answer_lag(&self, node: usize, life: u64, asked_for_vote: bool) -> Option<Duration> {
        let mut state = self.state();
        if !state.is_current(node, life) {
            return None;
        }
        let rates = state.rates;
        if asked_for_vote && state.random.chance(rates.crash_after_vote) {
            self.mailbox.put(Mail::Crash(node, life));
        }
        let lost = state.random.chance(rates.answer_lost);
        (!lost).then(|| state.lag())
    }

    /// Whether an answer reaches the node, and still the same run of it that sent the request.
    fn answer_arrives(&self, from: usize, to: (usize, u64)) -> bool {
        let state = self.state();
        state.is_current(to.0, to.1) && state.cuts[from][to.0] == Cut::No
    }
}

/// Delivers the requests of one link in order.
async fn carry(network: Arc<Network>, mut arriving: mpsc::UnboundedReceiver<Packet>) {
    while let Some(packet) = arriving.recv().await {
        sleep_until(packet.at).await;
        network.pauses(packet.from).awake().await;
        network.pauses(packet.to).awake().await;
        network.arrive(packet);
    }
}

/// Lets a member answer, and returns the answer to the sender.
async fn serve(network: Arc<Network>, member: Member, packet: Packet) {
    let Packet {
        from,
        from_life,
        to,
        to_life,
        request,
        answer,
        ..
    } = packet;
    let asked_for_vote = request.get(1) == Some(&ASKS_FOR_VOTE);
    let answered = member.handle.answer(from as u64, request).await;
    if asked_for_vote
        && let Ok(answer) = &answered
        && let Err(violation) = votes::check(to, answer, &member.log)
    {
        network.mailbox.put(Mail::Found(violation));
    }
    let answered = answered.map_err(|error| PeerError::Refused(error.to_string()));
    let Some(lag) = network.answer_lag(to, to_life, asked_for_vote) else {
        return;
    };
    sleep(lag).await;
    network.pauses(to).awake().await;
    network.pauses(from).awake().await;
    if network.answer_arrives(to, (from, from_life)) {
        drop(answer.send(answered));
    }
}

/// Tells when a node is paused.
pub struct Pauses {
    network: Arc<Network>,
    node: usize,
}

impl Pauses {
    /// Waits until the node is not paused.
    pub async fn awake(&self) {
        loop {
            let until = self.network.state().endpoints[self.node].paused_until;
            if until <= Instant::now() {
                return;
            }
            // The pause may end early.
            sleep_until(until.min(Instant::now() + LOOK_AGAIN)).await;
        }
    }
}

struct Peers {
    network: Arc<Network>,
    node: usize,
    life: u64,
}

impl RaftPeers for Peers {
    fn call(
        &self,
        group: u32,
        target: u64,
        request: Bytes,
        time_limit: Duration,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let from = (self.node, self.life);
        match self.network.send(from, target as usize, group, request) {
            Err(error) => futures::future::ready(Err(error)).boxed(),
            Ok(answered) => async move {
                let answer = async {
                    match answered.await {
                        Ok(answer) => answer,
                        // The answer is lost, without the sender noticing it.
                        Err(_) => pending().await,
                    }
                };
                let in_time = timeout(time_limit, answer).await;
                in_time.unwrap_or(Err(PeerError::NoAnswer))
            }
            .boxed(),
        }
    }

    fn offer(&self, group: u32) -> BoxFuture<'static, Result<Offer, String>> {
        content::offer(Arc::clone(&self.network), self.place(group), self.life).boxed()
    }

    fn fetch(
        &self,
        group: u32,
        from: u64,
        ticket: Bytes,
    ) -> BoxFuture<'static, Result<Box<dyn FetchedContent>, String>> {
        let (network, place) = (Arc::clone(&self.network), self.place(group));
        content::fetch(network, place, self.life, from as usize, ticket).boxed()
    }

    fn has_commands(&self) -> bool {
        self.network.state().rates.slow_turn > 0
    }

    fn turn(&self, group: u32, _bytes: usize) -> BoxFuture<'static, ()> {
        turns::wait(Arc::clone(&self.network), self.node, group).boxed()
    }
}

impl Peers {
    const fn place(&self, group: u32) -> Place {
        Place {
            partition: group as usize - 1,
            node: self.node,
        }
    }
}
