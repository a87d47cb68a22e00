//! Starts, stops and deletes the replicas of a broker, so that they match the layout in effect.
//!
//! **Invariants**
//! - A replica that cannot start is marked as failed, and the others continue.
//! - A replica routes as the layout does. One that has started with the configuration's routing, on
//!   an empty volume, restarts if its cluster turns out to have another.
//! - If the data directory belongs to another broker, no replica starts.
//! - Data is deleted only if a change has taken it out of the durable record, and another broker
//!   leads its partition.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::layout::Routing;
use skep_cluster::partition::Partition;
use skep_cluster::roll_call::Verdict;
use skep_data_dir::ownership::Ownership;
use skep_log::GroupId;
use skep_partition::thread::ReplicaThread;
use skep_partition::{Event, Receiver};
use skep_protocol::PartitionId;
use skep_store::PartitionStore;
use tokio::sync::{Mutex, oneshot};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tracing::{error, info, warn};

use super::first_start::{self, RollCall};
use super::parts::Parts;

/// Interval of the rounds while a replica waits to start or to be deleted.
const ROUND_INTERVAL: Duration = Duration::from_millis(200);
/// How long a restart waits for background work on the former store.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(60);

/// Starts a replica, with other voters than its log has if any are given, or marks it as failed.
pub type Start = Box<dyn Fn(Arc<Partition>, Receiver, Option<Vec<u32>>) -> Starting + Send + Sync>;
type Starting = BoxFuture<'static, Option<ReplicaThread>>;

/// The replicas of a broker.
pub struct Supervisor {
    pub(super) parts: Parts,
    start: Start,
    state: Mutex<State>,
}

struct State {
    waiting: BTreeMap<PartitionId, Receiver>,
    /// Each with the routing that it has started with.
    running: BTreeMap<PartitionId, (ReplicaThread, Routing)>,
    roll_call: RollCall,
    is_stopped: bool,
}

impl Supervisor {
    /// Takes over the partitions that the router was made with.
    pub fn new(parts: Parts, receivers: Vec<Receiver>, start: Start) -> Arc<Supervisor> {
        let partitions = parts.router.local.partitions.iter();
        let state = State {
            waiting: partitions.map(|one| one.id).zip(receivers).collect(),
            running: BTreeMap::new(),
            roll_call: RollCall::new(),
            is_stopped: false,
        };
        Arc::new(Supervisor {
            parts,
            start,
            state: Mutex::new(state),
        })
    }

    fn ownership(&self) -> Option<&Arc<Ownership>> {
        self.parts.router.local.role.ownership()
    }

    /// Starts the replicas that need no answer from another broker.
    pub async fn start(&self) {
        let (parts, mut state) = (&self.parts, self.state.lock().await);
        let Some(ownership) = self.ownership() else {
            return state.waiting.clear();
        };
        let (view, max) = (&parts.router.view, parts.config.cluster.max_feature_level);
        view.allow_feature_level(max, ownership.led().is_empty());
        self.place_replicas();
        let may_start = self.may_start();
        for partition in parts.router.local.partitions.iter() {
            partition.is_waiting.store(true, Ordering::Release);
            if may_start && !first_start::is_needed(parts, partition.id) {
                self.start_waiting(&mut state, &partition, None).await;
            }
        }
    }

    fn may_start(&self) -> bool {
        let membership = &self.parts.membership;
        membership.hold().is_none() && membership.knows_layout()
    }

    /// Follows the layout, until the broker stops. A round is never interrupted.
    pub fn spawn(
        self: &Arc<Self>,
        stop: impl Future<Output = ()> + Send + 'static,
    ) -> JoinHandle<()> {
        tokio::spawn(Arc::clone(self).run(stop))
    }

    async fn run(self: Arc<Self>, stop: impl Future<Output = ()>) {
        let (view, cluster) = (&self.parts.router.view, &self.parts.config.cluster);
        let mut stop = std::pin::pin!(stop);
        while self.ownership().is_some() {
            let layout = cluster.layout();
            let is_done = self.round().await;
            let changed = view.until(|| !Arc::ptr_eq(&cluster.layout(), &layout));
            let pause = async {
                match is_done {
                    true => changed.await,
                    false => drop(timeout(ROUND_INTERVAL, changed).await),
                }
            };
            tokio::select! {
                biased;
                () = &mut stop => return,
                () = pause => {}
            }
        }
    }

    /// Returns whether nothing is left to do.
    async fn round(&self) -> bool {
        let (parts, mut state) = (&self.parts, self.state.lock().await);
        let (local, layout) = (&parts.router.local, parts.config.cluster.layout());
        let wanted = layout.partitions_of(parts.config.node_id);
        for partition in local.partitions.iter() {
            if !wanted.contains(&partition.id.0) {
                self.stop_replica(&mut state, &partition).await;
            } else if let Some((_, own)) = state.running.get(&partition.id)
                && (own.message_partitions != layout.routing.message_partitions
                    || own.active_partitions > layout.routing.active_partitions)
            {
                // A growth needs no restart: a replica learns of added partitions from its log.
                info!(
                    partition = partition.id.0,
                    "the replica restarts with the routing of its cluster"
                );
                self.prepare_restart(&mut state, &partition).await;
            }
        }
        for id in wanted.iter().copied().map(PartitionId) {
            if local.partitions.get(id).is_none() {
                state.waiting.insert(id, local.add_partition(id));
            }
        }
        self.place_replicas();
        if self.may_start() {
            self.start_all_waiting(&mut state).await;
        }
        self.delete_former(&wanted).await && state.waiting.is_empty()
    }

    /// Tells the replicas their place in the layout.
    fn place_replicas(&self) {
        let (config, partitions) = (&self.parts.config, &self.parts.router.local.partitions);
        let layout = config.cluster.layout();
        for partition in partitions.iter() {
            let id = partition.id.0;
            let is_active = layout.keeps(config.node_id, id) && id <= layout.partition_count();
            partitions.set_joining(&partition, !is_active);
            let Some(raft) = partition.raft.get() else {
                continue;
            };
            let placed =
                Vec::from_iter(layout.replicas_with_learner(id).into_iter().map(u64::from));
            raft.set_placement(&placed);
            let members = raft.members();
            // A change commits its membership before the layout has it.
            let (voters, is_first) = (members.voters, layout.version == 0 && !members.is_changed);
            if is_first && voters != placed.iter().copied().collect() {
                partitions.stop_all(&format!(
                    "the cluster places partition {id} on the brokers {placed:?}, but this broker has formed it with {voters:?}. Give it the partitioning of the others, and start it with an empty data directory"
                ));
            }
        }
    }

    async fn start_all_waiting(&self, state: &mut State) {
        let (parts, Some(ownership)) = (&self.parts, self.ownership()) else {
            return;
        };
        if state
            .waiting
            .keys()
            .any(|id| first_start::is_needed(parts, *id))
        {
            state.roll_call.repeat(parts).await;
        }
        let all = parts.router.local.partitions.iter();
        for partition in Vec::from_iter(all.filter(|it| state.waiting.contains_key(&it.id))) {
            let id = partition.id;
            match state.roll_call.judge(parts, ownership, id) {
                Verdict::Begin => self.start_waiting(state, &partition, None).await,
                Verdict::Gone(known) => {
                    state.waiting.remove(&id);
                    self.give_up(id, &known);
                }
                Verdict::Wait(reason) => {
                    if parts.router.view.set_problem(id, Some(reason.clone())) {
                        info!(
                            partition = id.0,
                            reason, "the partition is waiting to start"
                        );
                    }
                }
            }
        }
    }

    async fn start_waiting(
        &self,
        state: &mut State,
        partition: &Arc<Partition>,
        forced_voters: Option<Vec<u32>>,
    ) {
        let (parts, id) = (&self.parts, partition.id);
        let receiver = state
            .waiting
            .remove(&id)
            .filter(|_| partition.failure().is_none());
        let Some((receiver, ownership)) = receiver.zip(self.ownership()) else {
            return;
        };
        parts.router.view.set_problem(id, None);
        ownership.write();
        partition.is_waiting.store(false, Ordering::Release);
        let routing = parts.config.cluster.layout().routing;
        let thread = (self.start)(Arc::clone(partition), receiver, forced_voters).await;
        state
            .running
            .extend(thread.map(|thread| (id, (thread, routing))));
        self.place_replicas();
    }

    /// All commands are refused, because the receiver is dropped.
    fn give_up(&self, id: PartitionId, known: &str) {
        let reason = format!(
            "{known}, and this broker, which has the only replica, has no data of it. Put the data directory back as it was (is the right volume mounted?), or restore a backup on all brokers. To accept the loss, create the file {} and start the broker again: the partition starts empty",
            self.parts.data.begins_empty(id.0).display()
        );
        error!(
            partition = id.0,
            reason, "the partition cannot start; the others continue"
        );
        let local = &self.parts.router.local;
        local
            .partitions
            .has_wrong_volume
            .store(true, Ordering::Release);
        local.partitions.set_failed(id, reason);
        local.requests.forget(id);
    }

    /// Stops a replica with all that reads its log or its store. Its data stays.
    async fn stop_replica(&self, state: &mut State, partition: &Partition) {
        let (parts, id) = (self.parts.clone(), partition.id);
        let local = Arc::clone(&parts.router.local);
        partition.inbox.push(Event::Stop);
        state.waiting.remove(&id);
        let thread = state.running.remove(&id).map(|(thread, _)| thread);
        let stopped = tokio::task::spawn_blocking(move || {
            thread.into_iter().for_each(ReplicaThread::join);
            let local = &parts.router.local;
            local.partitions.remove(id);
            parts.transfers.unregister(id);
            parts.exporters.stop_partition(id);
            local.journals.stop_partition(id);
            local.role.indexes().inspect(|all| all.stop_partition(id));
        });
        if let Err(error) = stopped.await {
            error!(partition = id.0, %error, "the replica did not stop cleanly");
        }
        if let Some(raft) = partition.raft.get() {
            raft.shutdown().await;
        }
        local.requests.forget(id);
        local.observations.forget_partition(id);
    }

    /// Deletes the data of replicas that have left. Returns whether none remains.
    async fn delete_former(&self, wanted: &BTreeSet<u32>) -> bool {
        let (parts, node) = (&self.parts, self.parts.config.node_id);
        let layout = parts.config.cluster.layout();
        let former = &parts.data.listed_partitions() - wanted;
        if former.is_empty() || layout.version == 0 || !layout.brokers.contains(&node) {
            return true;
        }
        let record = parts.router.local.role.record().and_then(|it| it.record());
        let is_recorded = record.is_some_and(|it| it.layout() == *layout);
        let mut is_done = true;
        for id in former.into_iter().map(PartitionId) {
            let is_led = parts.router.view.leader(id).is_some();
            let deleted = match is_recorded && is_led && !self.is_open(id) {
                true => self.delete(id).await.map(|()| true),
                false => Ok(false),
            };
            is_done &= deleted.unwrap_or_else(|error| {
                let reason =
                    format!("the former replica of partition {id} cannot be deleted: {error}");
                if parts.router.view.set_problem(id, Some(reason.clone())) {
                    warn!("{reason}");
                }
                false
            });
        }
        is_done
    }

    /// The files in `partitions` go last, because they show that something is left.
    async fn delete(&self, id: PartitionId) -> std::io::Result<()> {
        let (done, was_reset) = oneshot::channel();
        let log = self.parts.log.group(GroupId(id.0));
        log.reset(Box::new(move |result| drop(done.send(result))));
        let was_reset = was_reset.await.map_err(std::io::Error::other)?;
        was_reset.map_err(std::io::Error::other)?;
        let parts = self.parts.clone();
        let deleting = tokio::task::spawn_blocking(move || {
            let indexes = parts.router.local.role.indexes();
            indexes.map_or(Ok(()), |all| all.delete(id))?;
            let ownership = parts.router.local.role.ownership();
            ownership.inspect(|it| it.note_removed(id.0));
            parts
                .data
                .remove_partition(id.0)
                .map_err(std::io::Error::other)
        });
        deleting.await??;
        self.parts.router.view.set_problem(id, None);
        info!(partition = id.0, "deleted the former replica");
        Ok(())
    }

    /// Whether a flush, a scan or a backup still uses the store of a stopped replica.
    fn is_open(&self, id: PartitionId) -> bool {
        PartitionStore::is_open(&self.parts.data.partition(id.0))
    }

    /// Restarts a replica, with these voters instead of those in its log.
    pub(super) async fn force_voters(&self, id: PartitionId, voters: Vec<u32>) {
        let (local, mut state) = (&self.parts.router.local, self.state.lock().await);
        let Some(partition) = local.partitions.get(id).filter(|_| !state.is_stopped) else {
            return;
        };
        self.prepare_restart(&mut state, &partition).await;
        if let Some(partition) = local.partitions.get(id) {
            self.start_waiting(&mut state, &partition, Some(voters))
                .await;
        }
    }

    /// Stops a replica, and lets it wait for its next start.
    async fn prepare_restart(&self, state: &mut State, partition: &Partition) {
        let (local, id) = (&self.parts.router.local, partition.id);
        self.stop_replica(state, partition).await;
        let closed = async {
            while self.is_open(id) {
                sleep(ROUND_INTERVAL / 10).await;
            }
        };
        // If it stays open, the start reports that.
        let _ = timeout(CLOSE_TIMEOUT, closed).await;
        state.waiting.insert(id, local.add_partition(id));
    }

    /// Asks all replicas to stop, and returns their threads.
    pub async fn stop(&self) -> Vec<ReplicaThread> {
        let mut state = self.state.lock().await;
        state.is_stopped = true;
        state.waiting.clear();
        for partition in self.parts.router.local.partitions.iter() {
            partition.inbox.push(Event::Stop);
        }
        std::mem::take(&mut state.running)
            .into_values()
            .map(|(thread, _)| thread)
            .collect()
    }
}
