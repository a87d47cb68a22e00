//! This node's view of the cluster: its own replicas, and the status messages of the other nodes.
//!
//! **Invariant**: if several replicas of a partition claim to be the leader, only the one with the
//! highest epoch counts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use antidote::{Mutex, MutexGuard, RwLock};
use skep_config::Layout;
use skep_dispatch::{BrokerInfo, Health, JobsAvailable, Leader, PartitionInfo, Role, Topology};
use skep_protocol::node_message::{NodeStatus, ReplicaRole, ReplicaStatus, SiteRole};
use skep_protocol::{Epoch, FeatureLevel, FeatureStatus, NodeId, PartitionId};
use skep_transport::Shape;
use tokio::sync::{Notify, broadcast};
use tracing::warn;

use crate::feature_level::{Reports, refusal};

/// Announcements buffered for a slow receiver.
const ANNOUNCEMENTS: usize = 1024;

/// Zeebe's default port between gateways and brokers: the topology must contain one. Skep does not
/// listen on it.
const COMMAND_PORT: u16 = 26_501;

/// How long a rejected node is remembered; it tries again every second.
const REFUSED_PEERS_KEPT: Duration = Duration::from_secs(10);

/// Number of rejected nodes that are remembered with a reason. It is limited because a rejected
/// node can choose its id freely.
const REFUSED_PEERS_MAX: usize = 64;

/// This node's view of the cluster.
pub struct ClusterView {
    own: NodeId,
    known: Mutex<Known>,
    topology: RwLock<Arc<Topology>>,
    /// Derived from `known`, and read for every command.
    committed_level: AtomicU32,
    target_feature_level: AtomicU32,
    /// Notified of every change.
    pub changed: Notify,
    announcements: broadcast::Sender<JobsAvailable>,
    /// Rejected nodes, with the reason and the time of the last rejection.
    refused_peers: Mutex<BTreeMap<NodeId, (String, Instant)>>,
    /// Why replicas of this node do not work.
    own_problems: Mutex<BTreeMap<PartitionId, String>>,
}

struct Known {
    shape: Shape,
    /// `None` until a gateway has received one; the members are then `0..cluster_size`.
    layout: Option<Layout>,
    /// The status of this node, if it is a broker.
    own: Option<NodeStatus>,
    peers: BTreeMap<NodeId, Peer>,
    features: Reports,
    /// The brokers with a critical condition.
    degraded: BTreeSet<NodeId>,
    /// The level in the cluster record. Without a record, leaders raise the level themselves.
    recorded_level: Option<FeatureLevel>,
    /// A gateway keeps the last one while it has no broker.
    site: SiteRole,
}

/// Another connected node.
#[derive(Default)]
struct Peer {
    /// Its address.
    address: String,
    /// Its last status message.
    status: Option<NodeStatus>,
}

impl ClusterView {
    /// The view of a broker with these partitions. `message_partitions` is `None` if messages are
    /// spread over all of the cluster.
    pub fn of_broker(
        own: NodeId,
        host: String,
        shape: Shape,
        partitions: impl IntoIterator<Item = PartitionId>,
        message_partitions: Option<u32>,
    ) -> ClusterView {
        let status = NodeStatus {
            host,
            port: COMMAND_PORT,
            version: skep_dispatch::GATEWAY_VERSION.to_owned(),
            replicas: partitions.into_iter().map(follower).collect(),
            addresses: Vec::new(),
            exporters: Vec::new(),
            checkpoints: Vec::new(),
            message_partitions: message_partitions.unwrap_or(0),
            site: SiteRole::Primary,
            features: Some(FeatureStatus {
                supported: FeatureLevel::LATEST,
                allowed: FeatureLevel::MINIMUM,
                committed: FeatureLevel::UNRECORDED,
                is_new: false,
            }),
        };
        ClusterView::new(own, shape, Some(status))
    }

    /// The view of a standalone gateway, which learns everything from the brokers.
    pub fn of_gateway(own: NodeId) -> ClusterView {
        ClusterView::new(own, Shape::default(), None)
    }

    fn new(own: NodeId, shape: Shape, status: Option<NodeStatus>) -> ClusterView {
        let view = ClusterView {
            own,
            known: Mutex::new(Known {
                shape,
                layout: None,
                own: status,
                peers: BTreeMap::new(),
                features: Reports::default(),
                degraded: BTreeSet::new(),
                recorded_level: None,
                site: SiteRole::Primary,
            }),
            committed_level: AtomicU32::default(),
            target_feature_level: AtomicU32::default(),
            topology: RwLock::new(Arc::default()),
            changed: Notify::new(),
            announcements: broadcast::Sender::new(ANNOUNCEMENTS),
            refused_peers: Mutex::default(),
            own_problems: Mutex::default(),
        };
        view.change(|_| {});
        view
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock()
    }

    /// Changes the view and updates the topology. The lock is held meanwhile, so that the topology
    /// includes all changes.
    fn change(&self, change: impl FnOnce(&mut Known)) {
        let mut known = self.known();
        change(&mut known);
        self.update_feature_levels(&mut known);
        known.site = known.reported_site().unwrap_or(known.site);
        let new = Arc::new(known.topology(self.own));
        let mut topology = self.topology.write();
        let old = std::mem::replace(&mut *topology, Arc::clone(&new));
        drop(topology);
        drop(known);
        self.announce_new_leaders(&old, &new);
        self.changed.notify_waiters();
    }

    fn update_feature_levels(&self, known: &mut Known) {
        let committed = known.features.committed();
        if let Some(own) = known.own_features() {
            own.committed = own.committed.max(committed);
            let own = *own;
            let before = known.features.0.insert(self.own, own);
            if own.committed > own.allowed && own.allowed < own.supported && before != Some(own) {
                warn!(
                    feature_level = own.committed.0,
                    "zeebe.broker.cluster.maxFeatureLevel is below the cluster's feature level, which cannot be lowered; a rollback needs a backup taken before the level rose"
                );
            }
        }
        let target = known
            .recorded_level
            .unwrap_or_else(|| known.allowed_level());
        let committed = known.features.committed();
        let target = target.max(committed).max(FeatureLevel::MINIMUM);
        // The target comes first: a leader must see it before any command that needs the level.
        self.target_feature_level.store(target.0, Ordering::Release);
        self.committed_level.store(committed.0, Ordering::Release);
    }

    fn committed_level(&self) -> FeatureLevel {
        FeatureLevel(self.committed_level.load(Ordering::Acquire))
    }

    /// The feature level of the cluster. It may be too low until a leader is known, but never below
    /// the minimum, to which a leader raises its partition before it serves.
    pub fn feature_level(&self) -> FeatureLevel {
        self.committed_level().max(FeatureLevel::MINIMUM)
    }

    /// The level to which this broker raises the partitions that it leads.
    pub fn target_feature_level(&self) -> FeatureLevel {
        FeatureLevel(self.target_feature_level.load(Ordering::Acquire))
    }

    /// The level that the record may get.
    pub(crate) fn allowed_level(&self) -> FeatureLevel {
        self.known().allowed_level()
    }

    pub(crate) fn set_recorded_level(&self, level: FeatureLevel) {
        if self.known().recorded_level.replace(level) != Some(level) {
            self.feature_level_applied(level);
        }
    }

    /// Lets the level rise up to `max`, or as far as this program supports. `is_new` says that the
    /// broker knows of no partition that ever had a leader.
    pub fn allow_feature_level(&self, max: Option<u32>, is_new: bool) {
        self.change(|known| {
            if let Some(own) = known.own_features() {
                own.allowed = max.map_or(own.supported, FeatureLevel).min(own.supported);
                own.is_new = is_new;
            }
        });
    }

    /// Called when a replica of this broker has applied a level.
    pub fn feature_level_applied(&self, level: FeatureLevel) {
        self.change(|known| {
            if let Some(own) = known.own_features() {
                own.committed = own.committed.max(level);
            }
        });
    }

    /// Why the sender of a status is too old to be a peer, if it is. A gateway ignores the level of
    /// the cluster, because it may outlive a rollback.
    pub fn incompatibility(&self, node: NodeId, status: &NodeStatus) -> Option<String> {
        let committed = self.known().own_features().map(|it| it.committed);
        refusal(node, status, committed)
    }

    /// Whether consensus may address a broker. With its vote, this one would raise older data for
    /// good, so its status must first show that it allows that.
    pub(crate) fn may_replicate_with(&self, broker: NodeId) -> bool {
        let is_accepted = |peer: &Peer| peer.status.is_some();
        self.committed_level() >= FeatureLevel::MINIMUM
            || self.known().peers.get(&broker).is_some_and(is_accepted)
    }

    /// This node has not received announcements for the existing jobs of a partition with a new or
    /// newly discovered leader on another node. Waiting workers also have to notice a new role.
    fn announce_new_leaders(&self, old: &Topology, new: &Topology) {
        for partition in (1..=new.partition_count()).map(PartitionId) {
            let leader = new.leader(partition);
            let elsewhere = matches!(leader, Some(Leader::Known(node)) if node != self.own);
            if elsewhere && old.leader(partition) != leader || old.site() != new.site() {
                self.announce(JobsAvailable {
                    partition,
                    job_type: None,
                    tenant: Default::default(),
                });
            }
        }
    }

    /// Tells the gateway of this node that jobs are available.
    pub fn announce(&self, jobs: JobsAvailable) {
        // Without a gateway there is no receiver.
        let _ = self.announcements.send(jobs);
    }

    /// Subscribes to the announcements from now on.
    pub fn announcements(&self) -> broadcast::Receiver<JobsAvailable> {
        self.announcements.subscribe()
    }

    /// Updates the status of one of this node's replicas. One that is still joining is listed only
    /// if it leads.
    pub fn set_replica(&self, status: ReplicaStatus) {
        self.edit_replicas(status.partition, |replicas, place| match place {
            Ok(place) => replicas[place] = status,
            Err(place) if status.role == ReplicaRole::Leader => replicas.insert(place, status),
            Err(_) => {}
        });
    }

    pub(crate) fn add_replica(&self, partition: PartitionId) {
        self.edit_replicas(partition, |replicas, place| {
            if let Err(place) = place {
                replicas.insert(place, follower(partition));
            }
        });
    }

    pub(crate) fn remove_replica(&self, partition: PartitionId) {
        self.edit_replicas(partition, |all, _| {
            all.retain(|it| it.partition != partition)
        });
    }

    /// `edit` also gets the place of a partition's replica, or where it belongs.
    fn edit_replicas(
        &self,
        partition: PartitionId,
        edit: impl FnOnce(&mut Vec<ReplicaStatus>, Result<usize, usize>),
    ) {
        self.change(|known| {
            if let Some(NodeStatus { replicas, .. }) = &mut known.own {
                let place = replicas.binary_search_by_key(&partition, |it| it.partition);
                edit(replicas, place);
            }
        });
    }

    /// Sets the members and the routing.
    pub(crate) fn set_layout(&self, layout: &Layout, is_recorded: bool) {
        self.change(|known| {
            let mut layout = layout.clone();
            if skep_partition::is_stale_routing_planted()
                && known.shape.is_recorded
                && self.own.0 > 0
            {
                layout.routing = known
                    .layout
                    .as_ref()
                    .map_or(layout.routing, |it| it.routing);
            }
            known.shape = shape_of(&layout, is_recorded);
            known.layout = Some(layout.clone());
            let spread = layout.routing.message_partitions;
            let primary = known.own.as_mut().filter(|it| it.site != SiteRole::Standby);
            if let Some(own) = primary {
                // An earlier layout may have been that of another cluster.
                own.message_partitions = if spread < layout.partition_count() {
                    spread
                } else {
                    0
                };
            }
        });
    }

    /// The size of the cluster.
    pub fn shape(&self) -> Shape {
        self.known().shape
    }

    /// Why a node was rejected recently, if it was.
    pub(crate) fn refusal_of(&self, node: NodeId) -> Option<String> {
        Some(self.recently_refused().get(&node)?.0.clone())
    }

    pub fn set_degraded(&self, brokers: BTreeSet<NodeId>) {
        if self.known().degraded != brokers {
            self.change(|known| known.degraded = brokers);
        }
    }

    /// Sets the role of this broker's site.
    pub fn set_site(&self, site: SiteRole) {
        if self.topology().site() != site {
            self.change(|known| known.own.iter_mut().for_each(|own| own.site = site));
        }
    }

    /// Sets what a standby learns from the state that it has loaded.
    pub(crate) fn set_followed(&self, level: FeatureLevel, message_partitions: u32) {
        let told = self.known().own.as_ref().map(|own| own.message_partitions);
        if level <= self.committed_level() && told == Some(message_partitions) {
            return;
        }
        self.change(|known| {
            known
                .own
                .iter_mut()
                .for_each(|own| own.message_partitions = message_partitions);
        });
        self.feature_level_applied(level);
    }

    /// Called when a node has connected.
    pub fn connected(&self, node: NodeId, address: String, shape: Shape) {
        self.change(|known| {
            // A new broker may not have the layout yet.
            if known.shape == Shape::default() && (shape.is_recorded || node.0 < shape.cluster_size)
            {
                known.shape = shape;
            }
            let peer = Peer {
                address,
                status: None,
            };
            known.peers.insert(node, peer);
        });
        self.refused_peers().remove(&node);
    }

    fn refused_peers(&self) -> MutexGuard<'_, BTreeMap<NodeId, (String, Instant)>> {
        self.refused_peers.lock()
    }

    /// Called when a node was rejected.
    pub fn refused(&self, node: NodeId, reason: &str) {
        let mut refused_peers = self.recently_refused();
        if refused_peers.len() < REFUSED_PEERS_MAX || refused_peers.contains_key(&node) {
            refused_peers.insert(node, (reason.to_owned(), Instant::now()));
        }
    }

    fn recently_refused(&self) -> MutexGuard<'_, BTreeMap<NodeId, (String, Instant)>> {
        let mut refused_peers = self.refused_peers();
        refused_peers.retain(|_, (_, last)| last.elapsed() < REFUSED_PEERS_KEPT);
        refused_peers
    }

    /// Sets or clears the reason why a replica of this node does not work, if an operator should
    /// know it. Returns whether it has changed.
    pub fn set_problem(&self, partition: PartitionId, reason: Option<String>) -> bool {
        let mut problems = self.own_problems();
        match reason {
            None => problems.remove(&partition).is_some(),
            Some(reason) => problems.insert(partition, reason.clone()) != Some(reason),
        }
    }

    fn own_problems(&self) -> MutexGuard<'_, BTreeMap<PartitionId, String>> {
        self.own_problems.lock()
    }

    /// Why replicas of this node do not work, and why nodes were rejected recently: either they or
    /// this node do not belong to the cluster.
    pub fn problems(&self) -> Vec<String> {
        let mut problems: Vec<String> = self.own_problems().values().cloned().collect();
        // Usually all replicas have the same reason.
        problems.dedup();
        let refused_peers = self.recently_refused();
        problems.extend(refused_peers.values().map(|(reason, _)| reason.clone()));
        problems
    }

    /// Called when a node has disconnected: its last status may be outdated.
    pub fn disconnected(&self, node: NodeId) {
        self.change(|known| {
            known.peers.remove(&node);
        });
    }

    /// Called for each status message of a node.
    pub fn heard(&self, node: NodeId, status: NodeStatus) {
        // Most status messages repeat the previous one.
        let is_news = match self.known().peers.get(&node) {
            Some(peer) => peer.status.as_ref() != Some(&status),
            None => false,
        };
        if is_news {
            self.change(|known| {
                if let Some(peer) = known.peers.get_mut(&node) {
                    known
                        .features
                        .0
                        .extend(status.features.map(|it| (node, it)));
                    peer.status = Some(status);
                }
            });
        }
    }

    /// The status message of this node.
    pub fn own_status(&self) -> Option<NodeStatus> {
        let known = self.known();
        let addresses = known.peers.values().map(|peer| &peer.address);
        let addresses = addresses.filter(|address| !address.is_empty());
        Some(NodeStatus {
            addresses: addresses.cloned().collect(),
            ..known.own.clone()?
        })
    }

    /// The current topology.
    pub fn topology(&self) -> Arc<Topology> {
        self.topology.read().clone()
    }

    /// The leader of a partition, if it is known.
    pub fn leader(&self, partition: PartitionId) -> Option<NodeId> {
        match self.topology().leader(partition) {
            Some(Leader::Known(node)) => Some(node),
            _ => None,
        }
    }

    /// The partitions with a leader.
    pub fn led(&self) -> Vec<u32> {
        let topology = self.topology();
        let all = (1..=topology.partition_count()).map(PartitionId);
        let led = all.filter(|id| matches!(topology.leader(*id), Some(Leader::Known(_))));
        led.map(|id| id.0).collect()
    }

    /// Whether this node leads a partition.
    pub fn leads(&self, partition: PartitionId) -> bool {
        self.leader(partition) == Some(self.own)
    }

    /// Waits until `holds` returns true; checks it after every change.
    pub async fn until(&self, holds: impl Fn() -> bool) {
        loop {
            // Registered before the check, so that no change in between is missed.
            let mut changed = std::pin::pin!(self.changed.notified());
            changed.as_mut().enable();
            if holds() {
                return;
            }
            changed.await;
        }
    }
}

impl Known {
    /// A broker goes by its own role. A gateway goes by the most active broker, since the others
    /// refuse commands themselves.
    fn reported_site(&self) -> Option<SiteRole> {
        let peers = self.peers.values().filter_map(|peer| peer.status.as_ref());
        Some(
            self.own
                .as_ref()
                .or(peers.min_by_key(|peer| peer.site))?
                .site,
        )
    }

    fn members(&self) -> Vec<u32> {
        match &self.layout {
            Some(layout) => layout.brokers.iter().copied().collect(),
            None => (0..self.shape.cluster_size).collect(),
        }
    }

    fn allowed_level(&self) -> FeatureLevel {
        let members = self.members();
        let is_member = |node: &NodeId| members.contains(&node.0);
        let peers = self.peers.iter().filter(|(node, _)| is_member(node));
        let connected = 1 + peers.filter(|(_, peer)| peer.status.is_some()).count();
        let mut reports = Reports(self.features.0.clone());
        reports.0.retain(|node, _| is_member(node));
        reports.allowed(members.len(), connected)
    }

    fn own_features(&mut self) -> Option<&mut FeatureStatus> {
        self.own.as_mut()?.features.as_mut()
    }

    fn topology(&self, own: NodeId) -> Topology {
        let own = self.own.as_ref().map(|status| (own, status));
        let peers = self
            .peers
            .iter()
            .filter_map(|(node, peer)| Some((*node, peer.status.as_ref()?)));
        let mut nodes: Vec<(NodeId, &NodeStatus)> = own.into_iter().chain(peers).collect();
        nodes.sort_by_key(|(node, _)| *node);
        let members = self.members();
        // A removed broker may still claim replicas.
        let has_say = |node: &NodeId| self.layout.is_none() || members.contains(&node.0);
        let claims = Vec::from_iter(nodes.iter().copied().filter(|(node, _)| has_say(node)));
        let leaders = leaders(&claims);
        // A broker without replicas may still have the layout of another cluster.
        let told = claims
            .iter()
            .map(|(_, status)| (!status.replicas.is_empty(), status.message_partitions))
            .max()
            .map(|(_, told)| told);
        let changed = self.layout.as_ref().filter(|it| it.version > 0);
        let routing = changed.map(|it| it.routing).unwrap_or_default();
        let spread = told
            .filter(|it| *it > 0)
            .unwrap_or(routing.message_partitions);
        let brokers = nodes.iter().map(|(node, status)| {
            let mut broker = broker(*node, status, &leaders, self.degraded.contains(node));
            broker.partitions.retain(|it| {
                has_say(node)
                    && (routing.partition_count == 0 || it.partition.0 <= routing.partition_count)
            });
            broker
        });
        Topology::new(
            brokers.collect(),
            self.shape.cluster_size,
            self.shape.partitions,
            self.shape.replication_factor,
        )
        .with_message_partitions(spread)
        .with_active_partitions(routing.active_partitions)
        .with_members(members.clone())
        .with_site(self.site)
    }
}

fn follower(partition: PartitionId) -> ReplicaStatus {
    ReplicaStatus {
        partition,
        role: ReplicaRole::Follower,
        epoch: Epoch(0),
    }
}

/// What a handshake says of a layout.
pub fn shape_of(layout: &Layout, is_recorded: bool) -> Shape {
    Shape {
        cluster_size: layout.size(),
        partitions: layout.partition_count(),
        replication_factor: layout.replication_factor,
        is_recorded,
        is_changed: layout.version > 0,
    }
}

/// The leader of each partition.
fn leaders(nodes: &[(NodeId, &NodeStatus)]) -> BTreeMap<PartitionId, NodeId> {
    let mut leaders: BTreeMap<PartitionId, (Epoch, NodeId)> = BTreeMap::new();
    for (node, status) in nodes {
        for replica in &status.replicas {
            if replica.role == ReplicaRole::Leader {
                let one = (replica.epoch, *node);
                let best = leaders.entry(replica.partition).or_insert(one);
                *best = (*best).max(one);
            }
        }
    }
    leaders
        .into_iter()
        .map(|(partition, (_, node))| (partition, node))
        .collect()
}

fn broker(
    node: NodeId,
    status: &NodeStatus,
    leaders: &BTreeMap<PartitionId, NodeId>,
    is_degraded: bool,
) -> BrokerInfo {
    let partitions = status.replicas.iter().map(|replica| {
        let leader = leaders.get(&replica.partition);
        let (role, health) = match replica.role {
            ReplicaRole::Inactive => (Role::Inactive, Health::Dead),
            _ if leader == Some(&node) => (Role::Leader, Health::Healthy),
            _ if leader.is_some() || status.site == SiteRole::Standby => {
                (Role::Follower, Health::Healthy)
            }
            _ => (Role::Follower, Health::Unhealthy),
        };
        PartitionInfo {
            partition: replica.partition,
            role,
            health: if is_degraded && health == Health::Healthy {
                Health::Unhealthy
            } else {
                health
            },
        }
    });
    BrokerInfo {
        node,
        host: status.host.clone(),
        port: status.port,
        version: status.version.clone(),
        partitions: partitions.collect(),
    }
}

#[cfg(test)]
mod feature_level_tests;

#[cfg(test)]
mod tests;
