//! Connections to the other nodes, and the handling of their messages.

mod consensus;
mod layout;
mod record;
mod reporter;
mod status;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use prost::Message as _;
use skep_admin::layout::BROKERS_MAX;
use skep_consumers::exporters::Exporters;
use skep_data_dir::EmptyStart;
use skep_data_dir::ownership::Ownership;
use skep_dispatch::JobsAvailable;
use skep_partition::Event;
use skep_protocol::node_message::{
    self, ManagementRequest, NodeAnswer, NodeMessage, NodeRequest, NodeStatus,
};
use skep_protocol::{Envelope, NodeId, PartitionId, Tenant};
use skep_transport::{Channel, GATEWAY_MIN, Handler, Identity, RequestError, SendError, Transport};
use tokio::sync::Notify;
use tracing::{debug, warn};

pub use self::consensus::Members;
pub use self::layout::Surveyed;
pub use self::reporter::Reporter;
pub use self::status::tell_status;
use crate::access_checks::{AccessChecks, declared_in};
use crate::announcements::Layouts;
use crate::catch_up::fetch::Leader;
use crate::catch_up::serve;
use crate::catch_up::turns::Turns;
use crate::drain::{participant, wire};
use crate::local_partitions::LocalPartitions;
use crate::record::handshake::{self, PeerIdentities};
use crate::request_kind::RequestKind;
use crate::rights_cache::UNKNOWN_RIGHTS;
use crate::roll_call;
use crate::topology::ClusterView;

/// Messages of the consensus.
const CONSENSUS: Channel = Channel::new(0);
/// Requests to the leader of a partition.
const REQUESTS: Channel = Channel::new(1);
/// Envelopes between partitions.
const ENVELOPES: Channel = Channel::new(2);
/// Status messages and available jobs.
const NEWS: Channel = Channel::new(3);
/// Content of partitions, for replicas that lack too much of the log.
const CONTENT: Channel = Channel::new(4);

/// How often a node sends its status if nothing has changed.
const STATUS_INTERVAL: Duration = Duration::from_secs(1);

/// How long jobs are held for a silent node, beyond two of its round trips.
const PROBE_TIMEOUT: Duration = Duration::from_millis(250);

/// The other nodes. They can only be reached after joining the cluster.
#[derive(Default)]
pub struct Peers {
    /// A single broker may join only when its cluster grows.
    transport: OnceLock<Transport>,
    /// For sending the log to replicas that catch up.
    turns: Turns,
    is_short_of_cpu: AtomicBool,
    pub(crate) layouts: Layouts,
    /// Notified when a node has connected that has not received any status yet.
    greet: Notify,
    identities: PeerIdentities,
    /// The incarnations of this cluster's brokers that were refused.
    refused: Mutex<BTreeMap<NodeId, [u8; 16]>>,
}

impl Peers {
    /// Joins the cluster: from now on other nodes can be reached.
    pub fn join(&self, transport: Transport) {
        if self.transport.set(transport).is_err() {
            unreachable!("a node joins its cluster once");
        }
    }

    /// Sets whether this node keeps waiting for a CPU, so that others only seem to be late.
    pub fn set_short_of_cpu(&self, is_short: bool) {
        if self.is_short_of_cpu.swap(is_short, Ordering::Relaxed) != is_short {
            match is_short {
                true => tracing::info!(
                    "this node is short of CPU, and waits longer before it changes leaders"
                ),
                false => tracing::info!("this node is no longer short of CPU"),
            }
        }
    }

    /// Whether a broker of this cluster was refused because it has data of this incarnation.
    pub fn has_refused(&self, incarnation: [u8; 16]) -> bool {
        self.refused().values().any(|one| *one == incarnation)
    }

    fn refused(&self) -> MutexGuard<'_, BTreeMap<NodeId, [u8; 16]>> {
        self.refused.lock()
    }

    /// Asks a broker what it knows about the cluster's partitions. `None` if it does not answer.
    pub async fn call_roll(&self, node: NodeId) -> Option<roll_call::Answer> {
        let answer = self.ask_member(node, roll_call::question(), roll_call::ASK_TIMEOUT);
        roll_call::Answer::decode(answer.await.ok()?).ok()
    }

    /// Sends a request about a broker as a whole.
    pub(crate) async fn ask_member(
        &self,
        node: NodeId,
        request: Bytes,
        time_limit: Duration,
    ) -> Result<Bytes, RequestError> {
        let transport = self.transport.get().ok_or(SendError::NotConnected(node))?;
        transport.request(node, NEWS, request, time_limit).await
    }

    /// Sends a request about a partition to its presumed leader.
    pub async fn ask(
        &self,
        node: NodeId,
        request: Bytes,
        time_limit: Duration,
    ) -> Result<Bytes, RequestError> {
        match self.transport.get() {
            Some(transport) => transport.request(node, REQUESTS, request, time_limit).await,
            None => Err(SendError::NotConnected(node).into()),
        }
    }

    /// Asks a broker for what a partition has there.
    pub fn content_of(self: &Arc<Peers>, node: NodeId) -> Arc<dyn Leader> {
        let nodes = Arc::clone(self);
        Arc::new(RemoteLeader { nodes, node })
    }

    /// The connected members. A gateway takes every broker for one.
    pub fn brokers(&self) -> Vec<NodeId> {
        let mut brokers = self.connected_brokers();
        brokers.retain(|node| self.layouts.is_member(*node));
        brokers
    }

    /// The brokers whose connection keeps breaking.
    pub fn unstable(&self) -> Vec<NodeId> {
        self.transport
            .get()
            .map(Transport::unstable)
            .unwrap_or_default()
    }

    /// The connected brokers, including those that are no members.
    pub fn connected_brokers(&self) -> Vec<NodeId> {
        let connected = self.transport.get().map(Transport::connected);
        let mut brokers = connected.unwrap_or_default();
        brokers.retain(|node| *node < GATEWAY_MIN);
        brokers
    }

    /// Sends an envelope to the leader of its target partition. If it is lost, the sending
    /// partition repeats it.
    pub fn send(&self, node: NodeId, target: PartitionId, envelope: Envelope) {
        let message = NodeMessage::Envelope { target, envelope };
        self.tell(node, ENVELOPES, message.encode().into());
    }

    /// Withdraws a wait or a command, on the channel of its request so that it cannot overtake it.
    pub(crate) fn withdraw_wait(&self, node: NodeId, id: u64) {
        self.tell(
            node,
            REQUESTS,
            NodeMessage::WithdrawWait(id).encode().into(),
        );
    }

    /// Tells all nodes that jobs are available; a node that misses this also polls from time to
    /// time.
    pub fn announce(&self, partition: PartitionId, job_type: &str, tenant: &Tenant) {
        if self.transport.get().is_none() {
            return;
        }
        let job_type = job_type.to_owned();
        let message = NodeMessage::JobsAvailable {
            partition,
            job_type,
            tenant: tenant.clone(),
        };
        self.tell_all(&message);
    }

    fn tell_all(&self, message: &NodeMessage) {
        let message: Bytes = message.encode().into();
        let connected = self.transport.get().map(Transport::connected);
        for node in connected.unwrap_or_default() {
            self.tell(node, NEWS, message.clone());
        }
    }

    fn tell(&self, node: NodeId, channel: Channel, message: Bytes) {
        if let Some(transport) = self.transport.get()
            && let Err(error) = transport.tell(node, channel, message)
        {
            debug!(%error, "a message was not sent");
        }
    }

    fn learn(&self, addresses: &[String]) {
        if let Some(transport) = self.transport.get() {
            addresses.iter().for_each(|one| transport.learn(one));
        }
    }
}

/// Whether a node answers an empty request in time.
async fn probe(nodes: Weak<Peers>, local: Arc<LocalPartitions>, node: NodeId) -> bool {
    let Some(nodes) = nodes.upgrade() else {
        return false;
    };
    let time_limit = PROBE_TIMEOUT + 2 * local.observations.round_trip(node);
    nodes.ask(node, Bytes::new(), time_limit).await.is_ok()
}

/// A leader on another broker that offers a snapshot.
struct RemoteLeader {
    nodes: Arc<Peers>,
    node: NodeId,
}

impl Leader for RemoteLeader {
    fn ask(
        &self,
        question: Bytes,
        time_limit: Duration,
    ) -> BoxFuture<'_, Result<Bytes, RequestError>> {
        let node = self.node;
        match self.nodes.transport.get() {
            Some(transport) => transport
                .request(node, CONTENT, question, time_limit)
                .boxed(),
            None => async move { Err(SendError::NotConnected(node).into()) }.boxed(),
        }
    }
}

/// Answers a forwarded management request; `None` unless the node is a running broker.
pub type Management =
    Box<dyn Fn(ManagementRequest) -> Option<BoxFuture<'static, NodeAnswer>> + Send + Sync>;

/// The services that answer other nodes in each role. They own the connections, hence the weak
/// references.
pub enum Services {
    /// A standalone gateway has none.
    Gateway,
    /// Those of a standby broker.
    Standby {
        /// Compares the data of the brokers.
        membership: Weak<dyn Reporter>,
    },
    /// Those of a primary broker.
    Primary {
        /// Compares the data of the brokers.
        membership: Weak<dyn Reporter>,
        /// Changes the layout.
        scaling: Weak<dyn Surveyed>,
        /// Its exporters, which do not own the connections.
        exporters: Arc<Exporters>,
    },
}

impl Services {
    /// The exporters of a primary.
    pub const fn exporters(&self) -> Option<&Arc<Exporters>> {
        match self {
            Services::Primary { exporters, .. } => Some(exporters),
            Services::Gateway | Services::Standby { .. } => None,
        }
    }
}

/// Handles the messages of other nodes.
pub struct NodeHandler {
    /// The connections to them. They own this handler, hence the weak reference.
    pub nodes: Weak<Peers>,
    /// The view of the cluster.
    pub view: Arc<ClusterView>,
    /// This node's partitions.
    pub local: Arc<LocalPartitions>,
    /// The services of its role.
    pub services: Services,
    /// This node's management API.
    pub management: Management,
    /// The identity that other nodes receive.
    pub own: Identity,
    /// The access checks of this node and of the others.
    pub checks: Arc<AccessChecks>,
}

impl NodeHandler {
    /// Exchanges access checks with a broker. The request is queued at once, before any command.
    fn declare_checks(&self, transport: &Transport, broker: NodeId) {
        let checks = Arc::clone(&self.checks);
        let answer = transport.request(broker, REQUESTS, checks.declaration(), STATUS_INTERVAL);
        tokio::spawn(async move {
            match answer.await {
                Ok(answer) => checks.record(broker, declared_in(&answer).unwrap_or(0)),
                Err(RequestError::Refused { .. }) => checks.record(broker, 0),
                // It is repeated after the next status.
                Err(_) => {}
            }
        });
    }

    fn take(&self, from: NodeId, message: NodeMessage) {
        match message {
            NodeMessage::Envelope { .. } if !self.is_member(from) => {}
            NodeMessage::Envelope { target, envelope } => {
                if let Some(partition) = self.local.partitions.get(target) {
                    partition.inbox.push(Event::Envelope(envelope));
                }
            }
            NodeMessage::WithdrawWait(id) => {
                self.local.remote_waits.withdraw(from, id);
                self.local.remote_commands.withdraw(from, id);
            }
            NodeMessage::Status(status) => {
                if let Some(nodes) = self.nodes.upgrade() {
                    nodes.learn(&status.addresses);
                    if let Some(reason) = self.view.incompatibility(from, &status) {
                        self.view.refused(from, &reason);
                        if let Some(transport) = nodes.transport.get() {
                            transport.expel(from, reason);
                        }
                        return;
                    }
                    match nodes.transport.get() {
                        Some(transport) => self.declare_checks(transport, from),
                        // A gateway must not route to a broker before it has declared its checks.
                        None if self.own.node >= GATEWAY_MIN => return,
                        None => {}
                    }
                }
                self.local.role.record().inspect(|it| it.identified(from.0));
                if self.is_member(from) {
                    status
                        .exporters
                        .iter()
                        .for_each(|told| self.local.journals.hear(told));
                    self.services.exporters().inspect(|own| own.hear(&status));
                }
                let status = NodeStatus {
                    exporters: Vec::new(),
                    checkpoints: Vec::new(),
                    ..status
                };
                self.view.heard(from, status);
            }
            NodeMessage::JobsAvailable {
                partition,
                job_type,
                tenant,
            } => self.view.announce(JobsAvailable {
                partition,
                job_type: Some(job_type),
                tenant,
            }),
        }
    }

    fn membership(&self) -> Option<Arc<dyn Reporter>> {
        match &self.services {
            Services::Gateway => None,
            Services::Standby { membership } | Services::Primary { membership, .. } => {
                membership.upgrade()
            }
        }
    }

    /// Answers a request about this node as a whole, if it can.
    fn answer_node(
        &self,
        from: NodeId,
        request: &Bytes,
    ) -> Option<BoxFuture<'static, Result<Bytes, String>>> {
        let (kind, body) = RequestKind::decode(request)?;
        let nodes = self.nodes.upgrade()?;
        let ready = |answer| Some(std::future::ready(Ok(answer)).boxed());
        match kind {
            // It travels on the channel of the commands, which it has to precede.
            RequestKind::AccessChecks => None,
            RequestKind::Layout | RequestKind::Survey if from >= GATEWAY_MIN => None,
            RequestKind::Layout => ready(nodes.layouts.answer(&self.view, from, body)?),
            RequestKind::Survey => match &self.services {
                Services::Primary { scaling, .. } => scaling.upgrade()?.answer_survey(body),
                Services::Gateway | Services::Standby { .. } => None,
            },
            RequestKind::Record => Some(self.answer_record(from, request.slice_ref(body))),
            RequestKind::Vitals => ready(self.local.observations.answer(from, body)?),
            RequestKind::MemberReport => self.membership()?.serve(body),
            RequestKind::RollCall => ready(roll_call::answer(
                &self.local.role.primary()?.standing,
                &self.local.partitions,
            )),
            RequestKind::Drain => {
                let (local, request) = (Arc::clone(&self.local), wire::Request::decode(body).ok()?);
                Some(Box::pin(async move {
                    let answer = participant::answer(&local, from, false, &request).await;
                    Ok(answer.encode_to_vec().into())
                }))
            }
        }
    }

    /// Answers what a gateway asks for its clients.
    fn answer_client(
        &self,
        from: NodeId,
        payload: &[u8],
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        self.local.remote_waits.hear(from);
        if payload.is_empty() {
            // A probe.
            return async { Ok(Bytes::new()) }.boxed();
        }
        let request = match self.local.rights.decode(payload) {
            Ok(Some(request)) => request,
            Ok(None) => return async { Ok(UNKNOWN_RIGHTS.clone()) }.boxed(),
            Err(error) => return async move { Err(error.to_string()) }.boxed(),
        };
        if let NodeRequest::Manage(request) = request {
            return self.manage(request);
        }
        let (local, own) = (Arc::clone(&self.local), Arc::clone(&self.local));
        let encode = move |answer| Ok(crate::job_delivery::encode_within_budget(&own, answer));
        if let NodeRequest::AwaitJobs(id, wait) = request {
            let answer = local.serve_wait(
                from,
                id,
                wait,
                probe(self.nodes.clone(), Arc::clone(&self.local), from),
            );
            return answer.map(encode).boxed();
        }
        if let NodeRequest::Submit { id, .. } = request {
            let answer = local.answer_until_withdrawn(from, id, request);
            return answer.map(encode).boxed();
        }
        async move { encode(local.answer(request).await) }.boxed()
    }

    /// Answers a management request that a gateway has forwarded.
    fn manage(&self, request: ManagementRequest) -> BoxFuture<'static, Result<Bytes, String>> {
        let Some(answer) = (self.management)(request) else {
            return async move { Err("the node is not a broker, or is stopping".to_owned()) }
                .boxed();
        };
        answer.map(|answer| Ok(answer.encode().into())).boxed()
    }

    fn answer_raft(
        &self,
        from: NodeId,
        request: &Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        let (partition, payload) = match node_message::decode_raft(request) {
            Ok((partition, payload)) => (partition, request.slice_ref(payload)),
            Err(error) => return async move { Err(error.to_string()) }.boxed(),
        };
        if self.local.leaves() {
            return async move { Err("the node is stopping".to_owned()) }.boxed();
        }
        if !self.is_member(from) {
            return async move { Err(format!("broker {from} is not a member")) }.boxed();
        }
        let replica = self.local.partitions.get(partition);
        let Some(raft) = replica.and_then(|replica| replica.raft.get().cloned()) else {
            return async move { Err(format!("partition {partition} does not run here")) }.boxed();
        };
        async move {
            let answer = raft.answer(u64::from(from.0), payload).await;
            answer.map_err(|error| error.to_string())
        }
        .boxed()
    }
}

impl Handler for NodeHandler {
    fn connected(&self, peer: &Identity) {
        self.view
            .connected(peer.node, peer.address.clone(), peer.shape);
        if let Some(nodes) = self.nodes.upgrade() {
            // It has the same data now. Otherwise, a restore that goes back to what it had before
            // would count as decided.
            nodes.refused().remove(&peer.node);
            nodes.layouts.connected(peer.node);
            if peer.node < GATEWAY_MIN {
                // Only the side that dials checks the other's data, and a single broker that has
                // lost its volume may not know the brokers of its former cluster.
                let may_be_lost = |it: &Arc<Ownership>| it.empty_start() != EmptyStart::Accepted;
                if self.view.topology().members() == [self.own.node.0]
                    && self.local.role.ownership().is_some_and(may_be_lost)
                {
                    nodes.learn(std::slice::from_ref(&peer.address));
                }
                if let Some(register) = self.local.role.record() {
                    register.connected(peer.node.0);
                }
                self.local.gate.broker_connected();
            }
            nodes.greet.notify_one();
        }
    }

    fn handshake_payload(&self) -> Bytes {
        let ownership = self.local.role.ownership();
        ownership.map_or_else(Bytes::new, |ownership| {
            handshake::handshake_payload(ownership)
        })
    }

    fn admits(&self, peer: &Identity, payload: Bytes) -> Result<(), String> {
        let Some((nodes, ownership)) = self.nodes.upgrade().zip(self.local.role.ownership()) else {
            if self.own.node >= skep_transport::GATEWAY_MIN {
                let id = handshake::cluster_id_in(payload);
                self.local.introducer.hear(peer.node, id);
            }
            return Ok(());
        };
        let identities = &nodes.identities;
        let judged = identities.judge(ownership, self.own.node, peer.node, payload);
        let judged = judged.map_err(|error| error.to_string());
        if let Err(reason) = &judged
            && identities.is_foreign(self.view.topology().members())
        {
            let partitions = &self.local.partitions;
            partitions.has_wrong_volume.store(true, Ordering::Release);
            partitions.stop_all(reason);
        }
        judged
    }

    fn disconnected(&self, peer: NodeId) {
        self.membership().inspect(|it| it.forget(peer));
        self.view.disconnected(peer);
        self.nodes
            .upgrade()
            .inspect(|it| it.layouts.disconnected(peer));
        if let Some(register) = self.local.role.record() {
            register.disconnected(peer.0);
        }
        self.checks.forget(peer);
        self.local.remote_waits.forget(peer);
        self.local.remote_commands.withdraw_all(peer);
        self.local.observations.forget(peer);
    }

    fn refused(&self, peer: &Identity, reason: &str) {
        self.view.refused(peer.node, reason);
        let own = &self.own;
        if peer.cluster == own.cluster
            && peer.shape.agrees_with(self.view.shape())
            && peer.node.0 < BROKERS_MAX
            && let Some(nodes) = self.nodes.upgrade()
        {
            nodes.refused().insert(peer.node, peer.incarnation);
            match peer.node == own.node {
                true => self.introduced(peer, reason, Bytes::new()),
                // Only the side that dials gets an introduction.
                false => nodes.learn(std::slice::from_ref(&peer.address)),
            }
        }
    }

    fn introduction(&self) -> Bytes {
        self.membership()
            .map_or_else(Bytes::new, |it| it.introduction())
    }

    fn introduced(&self, peer: &Identity, reason: &str, introduction: Bytes) {
        if let Some(membership) = self.membership() {
            membership.meet(peer, reason, &introduction);
        }
    }

    /// A smaller machine has none, since the partitions share packets only within a connection.
    fn lanes(&self) -> u8 {
        let workers = tokio::runtime::Handle::current().metrics().num_workers();
        match workers >= 8 && self.own.node < GATEWAY_MIN {
            true => u8::try_from(workers / 4).unwrap_or(u8::MAX),
            false => 0,
        }
    }

    /// Commands and jobs carry variables. Log entries and snapshots are compressed already.
    fn compresses(&self, channel: Channel) -> bool {
        channel == REQUESTS || channel == ENVELOPES
    }

    fn message(&self, from: NodeId, _channel: Channel, payload: Bytes) {
        match NodeMessage::decode(&payload) {
            Ok(message) => self.take(from, message),
            Err(error) => {
                warn!(node = from.0, %error, "a message from another node cannot be decoded")
            }
        }
    }

    fn request(
        &self,
        from: NodeId,
        channel: Channel,
        payload: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        if let Some(checks) = declared_in(&payload).filter(|_| channel == REQUESTS) {
            self.checks.record(from, checks);
            return std::future::ready(Ok(self.checks.declaration())).boxed();
        }
        if let Some(reason) = self.checks.refusal_of(from) {
            return async { Err(reason) }.boxed();
        }
        let refuse = |reason: &str| std::future::ready(Err(reason.to_owned())).boxed();
        match channel {
            CONSENSUS => self.answer_raft(from, &payload),
            CONTENT => {
                let Some(primary) = self.local.role.primary() else {
                    return refuse("no snapshot is offered here");
                };
                let transfers = Arc::clone(&primary.transfers);
                Box::pin(async move {
                    let answer = serve::answer(&transfers, payload).await;
                    answer.map_err(|error| error.to_string())
                })
            }
            NEWS => self.answer_node(from, &payload).unwrap_or_else(|| {
                refuse("the node does not know this request, is not a broker, or is stopping")
            }),
            _ => self.answer_client(from, &payload),
        }
    }
}
