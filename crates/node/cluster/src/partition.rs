//! The partitions of this node, as other modules see them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use antidote::Mutex;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use skep_partition::{Event, Inbox, Inspection, Role};
use skep_protocol::node_message::{ReplicaRole, ReplicaStatus};
use skep_protocol::{Epoch, PartitionId};
use skep_raft::RaftHandle;
use skep_store::PartitionStore;
use skep_system::shutdown::unless;
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::Instant;
use tracing::error;

use crate::backups::parts::BackupParts;
use crate::metrics::counters::Counters;
use crate::topology::ClusterView;

/// The replica of a partition on this node.
pub struct Partition {
    /// The partition's id.
    pub id: PartitionId,
    /// Receives the partition's events.
    pub inbox: Inbox,
    /// The member of the partition's consensus, once it has started.
    pub raft: OnceLock<RaftHandle>,
    /// The replica's backup tasks; set once it has started, if backups are possible.
    pub backups: OnceLock<Arc<BackupParts>>,
    /// The replica's store, once it has started.
    pub store: OnceLock<Weak<PartitionStore>>,
    leads: AtomicBool,
    /// Whether the replica waits to start, so that nothing reads its inbox.
    pub is_waiting: AtomicBool,
    is_joining: AtomicBool,
    is_removed: watch::Sender<bool>,
    failure: Mutex<Option<String>>,
    /// The latest checkpoint, for metrics; -1 before the first one.
    pub checkpoint_id: AtomicI64,
    /// Position of the latest checkpoint.
    pub checkpoint_position: AtomicI64,
    /// Milliseconds from the last election until commands were processed; -1 if the replica was
    /// never elected.
    pub transition_ms: AtomicI64,
    /// Counters since this node started, for metrics.
    pub counters: Counters,
    /// Notified when the leader may have batch operations that need their items.
    pub batch_operations: Notify,
}

impl Partition {
    /// A replica that is not the leader yet.
    pub fn new(id: PartitionId, inbox: Inbox) -> Partition {
        Partition {
            id,
            inbox,
            raft: OnceLock::new(),
            backups: OnceLock::new(),
            store: OnceLock::new(),
            leads: AtomicBool::new(false),
            is_waiting: AtomicBool::new(false),
            is_joining: AtomicBool::new(false),
            is_removed: watch::Sender::new(false),
            failure: Mutex::new(None),
            checkpoint_id: AtomicI64::new(-1),
            checkpoint_position: AtomicI64::new(-1),
            transition_ms: AtomicI64::new(-1),
            counters: Counters::default(),
            batch_operations: Notify::new(),
        }
    }

    /// Whether the replica has not started, or has not caught up since it lost its data or joined.
    pub(crate) fn is_incomplete(&self) -> bool {
        self.raft.get().is_none_or(|raft| {
            let last = raft.standing().last;
            let is_restored = last.term == 0 && last.index > 0;
            raft.is_non_voting() && !is_restored
        })
    }

    /// How far the replica has applied its log.
    pub fn applied(&self) -> skep_consumers::index::Applied<'_> {
        skep_consumers::index::Applied {
            id: self.id,
            position: &self.counters.position,
        }
    }

    pub fn store(&self) -> Option<Arc<PartitionStore>> {
        self.store.get()?.upgrade()
    }

    /// Whether it is a learner, or its partition is being bootstrapped. Nothing depends on it yet.
    pub fn is_joining(&self) -> bool {
        self.is_joining.load(Ordering::Acquire)
    }

    /// Whether the replica processes commands.
    pub fn leads(&self) -> bool {
        self.leads.load(Ordering::Acquire)
    }

    /// Whether consensus agrees. A replica whose thread waits for a stalled disk cannot notice that
    /// another one leads.
    pub(crate) fn leads_consensus(&self) -> bool {
        self.leads() && self.raft.get().is_none_or(|raft| raft.is_leader())
    }

    /// Why the replica has failed, if it has.
    pub fn failure(&self) -> Option<String> {
        self.failure.lock().clone()
    }

    /// Runs `look` on the replica between two of its batches.
    pub async fn inspect<T: Send + 'static>(
        &self,
        look: impl FnOnce(&Inspection<'_>) -> T + Send + 'static,
    ) -> Option<T> {
        if self.is_waiting.load(Ordering::Acquire) {
            return None;
        }
        let (sender, answer) = oneshot::channel();
        self.inbox.push(Event::Inspect(Box::new(move |inspection| {
            // The receiver may have gone.
            let _ = sender.send(look(inspection));
        })));
        answer.await.ok()
    }
}

/// All partitions of this node.
pub struct Partitions {
    pub(crate) view: Arc<ClusterView>,
    /// Ordered by partition id.
    all: watch::Sender<Arc<[Arc<Partition>]>>,
    created: Instant,
    /// When replicas were last removed.
    removed: Mutex<BTreeMap<PartitionId, Instant>>,
    /// Whether replicas have failed because the volume is lost or foreign, which no restart repairs.
    pub has_wrong_volume: AtomicBool,
}

impl Partitions {
    /// The partitions of a node, ordered by id.
    pub fn new(view: Arc<ClusterView>, all: Vec<Partition>) -> Partitions {
        assert!(all.is_sorted_by_key(|partition| partition.id));
        let all = watch::Sender::new(all.into_iter().map(Arc::new).collect());
        Partitions {
            view,
            all,
            created: Instant::now(),
            removed: Mutex::default(),
            has_wrong_volume: AtomicBool::new(false),
        }
    }

    /// For how long no replica of a partition has run here, given that none runs now.
    pub fn absent_for(&self, id: PartitionId) -> Duration {
        let removed = self.removed.lock();
        removed.get(&id).unwrap_or(&self.created).elapsed()
    }

    /// The partition with this id.
    pub fn get(&self, id: PartitionId) -> Option<Arc<Partition>> {
        let all = self.all.borrow();
        let index = all.binary_search_by_key(&id, |partition| partition.id);
        index.ok().map(|index| Arc::clone(&all[index]))
    }

    /// The partitions that this node has now.
    pub fn iter(&self) -> std::vec::IntoIter<Arc<Partition>> {
        self.all.borrow().to_vec().into_iter()
    }

    /// Number of partitions of the cluster.
    pub fn count(&self) -> u32 {
        self.view.topology().partition_count()
    }

    /// Adds a replica that waits to start, and is not in the topology yet.
    pub(crate) fn insert(&self, partition: Partition) {
        partition.is_waiting.store(true, Ordering::Release);
        partition.is_joining.store(true, Ordering::Release);
        self.all.send_modify(|all| {
            let mut new = all.to_vec();
            let place = new.binary_search_by_key(&partition.id, |one| one.id);
            new.insert(
                place.expect_err("a node has one replica of a partition"),
                partition.into(),
            );
            *all = new.into();
        });
    }

    /// Removes a replica that has stopped.
    pub fn remove(&self, id: PartitionId) {
        if let Some(partition) = self.get(id) {
            partition.leads.store(false, Ordering::Release);
            partition.is_removed.send_replace(true);
        }
        self.all
            .send_modify(|all| *all = all.iter().filter(|one| one.id != id).cloned().collect());
        self.view.set_problem(id, None);
        self.view.remove_replica(id);
        let mut removed = self.removed.lock();
        removed.insert(id, Instant::now());
    }

    /// The topology lists a replica only when it has joined, so that no search reaches a learner.
    pub fn set_joining(&self, partition: &Partition, is_joining: bool) {
        if partition.is_joining.swap(is_joining, Ordering::AcqRel) == is_joining {
            return;
        }
        match is_joining {
            true if !partition.leads() => self.view.remove_replica(partition.id),
            true => {}
            false => self.view.add_replica(partition.id),
        }
    }

    /// Runs a task for each replica, present or future, until that is removed. Never ends.
    pub async fn for_each<F: Future<Output = ()>>(&self, task: impl Fn(Arc<Partition>) -> F) {
        let (mut all, mut tasks) = (self.all.subscribe(), FuturesUnordered::new());
        let mut known: Arc<[Arc<Partition>]> = Arc::default();
        loop {
            let current = Arc::clone(&all.borrow_and_update());
            for new in current
                .iter()
                .filter(|it| !known.iter().any(|old| Arc::ptr_eq(old, it)))
            {
                let mut is_removed = new.is_removed.subscribe();
                let removed = async move { drop(is_removed.wait_for(|is| *is).await) };
                tasks.push(unless(removed, task(Arc::clone(new))));
            }
            known = current;
            tokio::select! {
                biased;
                Some(_) = tasks.next() => {}
                _ = all.changed() => {}
            }
        }
    }

    /// Called when a replica has changed its role.
    pub fn set_role(&self, id: PartitionId, role: Role, epoch: Epoch) {
        if let Some(partition) = self.get(id) {
            let leads = role == Role::Leader;
            partition.leads.store(leads, Ordering::Release);
            let role = match role {
                Role::Leader => ReplicaRole::Leader,
                Role::Follower => ReplicaRole::Follower,
            };
            self.announce(id, role, epoch);
        }
    }

    /// Marks a replica as failed. Only the first reason is kept, because it is the cause.
    pub fn set_failed(&self, id: PartitionId, reason: String) {
        if let Some(partition) = self.get(id) {
            let mut failure = partition.failure.lock();
            let reason = failure.get_or_insert(reason).clone();
            drop(failure);
            self.view.set_problem(id, Some(reason));
            partition.leads.store(false, Ordering::Release);
            self.announce(id, ReplicaRole::Inactive, Epoch(0));
        }
    }

    /// Stops all replicas for the same reason.
    pub fn stop_all(&self, reason: &str) {
        if self.iter().any(|one| one.failure().is_none()) {
            error!("{reason}");
        }
        for partition in self.iter() {
            self.set_failed(partition.id, reason.to_owned());
            partition.inbox.push(Event::Stop);
        }
    }

    fn announce(&self, partition: PartitionId, role: ReplicaRole, epoch: Epoch) {
        self.view.set_replica(ReplicaStatus {
            partition,
            role,
            epoch,
        });
    }

    /// Whether a replica has failed, leads, or follows a leader.
    pub fn is_settled(&self, partition: &Partition) -> bool {
        // Requests are routed by the view, which learns of a new leader after the replica does.
        partition.is_joining() || partition.failure().is_some() || self.is_led(partition.id)
    }

    /// Whether a replica leads, or follows a leader and could replace it. A rolling update stops the
    /// next broker then. A later lag does not count: it would take clients away under load.
    pub fn is_ready(&self, partition: &Partition) -> bool {
        let votes = |raft: &RaftHandle| !raft.is_non_voting() && raft.has_caught_up();
        partition.is_joining()
            || partition.failure().is_none()
                && self.is_settled(partition)
                && partition.raft.get().is_some_and(votes)
    }

    /// Whether the leader of a partition is known.
    pub fn is_led(&self, partition: PartitionId) -> bool {
        self.view.leader(partition).is_some()
    }

    /// Waits until each replica has its role or has failed.
    pub async fn settled(&self) {
        let all_are = || self.iter().all(|partition| self.is_settled(&partition));
        self.view.until(all_are).await;
    }
}

#[cfg(test)]
mod tests {
    use skep_partition::FlowControl;
    use skep_protocol::NodeId;
    use skep_transport::Shape;

    use super::*;

    #[test]
    fn leader_is_settled_only_once_requests_reach_it() {
        let id = PartitionId(1);
        let shape = Shape {
            cluster_size: 1,
            partitions: 1,
            replication_factor: 1,
            is_recorded: false,
            is_changed: false,
        };
        let view = ClusterView::of_broker(NodeId(0), String::new(), shape, [id], None);
        let (inbox, _receiver) = skep_partition::inbox(FlowControl::default());
        let partitions = Partitions::new(Arc::new(view), vec![Partition::new(id, inbox)]);
        let partition = &partitions.get(id).unwrap();
        // The first half of `set_role`.
        partition.leads.store(true, Ordering::Release);
        assert!(!partitions.is_settled(partition));
        partitions.set_role(id, Role::Leader, Epoch(1));
        assert!(partitions.is_settled(partition));
    }
}
