//! This broker as the admin service, backup operations and health probes use it.

mod dropped_work;
pub mod instances;
mod keeping;
pub mod recovery;
mod report;
pub mod service;
pub mod site;
mod verdict;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use futures::future::{BoxFuture, join_all};
use skep_admin::RequestError;
use skep_admin::conditions::{Condition, Kind};
use skep_backup::{
    BackupError, BackupId, BackupStatus, RetryPolicy, delete_backup, first_unreserved,
    forget_scheduled, list_scheduled, read_status,
};
use skep_backup_service::operations::{
    BackupNode, CheckpointAnswer, KnownBackup, LatestCheckpoint,
};
use skep_backup_service::scheduler::settings::KeeperSettings;
use skep_backup_service::store::StoreOfBroker;
use skep_backup_service::unused_chunks::UnusedChunks;
use skep_blob::BlobRef;
use skep_cluster::exporters::ExporterControl;
use skep_cluster::membership::Membership;
use skep_cluster::partition::Partitions;
use skep_cluster::record::RecordService;
use skep_cluster::router;
use skep_cluster::router::Router;
use skep_cluster::scaling::Scaling;
use skep_config::ClusterConfig;
use skep_consumers::exporters::Exporters;
use skep_dispatch::{BrokerError, Brokers as _};
use skep_log::LogStore;
use skep_management::{Health, Node};
use skep_ownership::State;
use skep_protocol::node_message::{NodeAnswer, NodeRequest};
use skep_protocol::{
    CheckpointId, CheckpointIntent, Command, Intent, Key, PartitionId, RecordValue, values,
};
use skep_recovery::drill;
use skep_recovery::in_place::InPlace;
use skep_system::clock::now_ms;
use tokio::time::{Instant, timeout};
use tracing::info;

use crate::metrics::Metrics;

/// How long the deletion of a backup waits until its space is free.
const ROOM_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(5);

/// How long to wait for a leader: longer than an election takes.
const LEADER_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(5);

/// Pause before a partition without a leader is asked again.
const LEADER_PAUSE: std::time::Duration = std::time::Duration::from_millis(10);

/// How long the startup probe waits for leaders. Scripts expect them, but a restart brings no quorum.
const ELECTION_WAIT: std::time::Duration = std::time::Duration::from_secs(10);

/// Implements the management API for this node.
pub struct ManagedNode {
    /// The partitions of this node.
    pub partitions: Arc<Partitions>,
    /// The router to the partitions' leaders.
    pub router: Arc<Router>,
    /// The backup store.
    pub store: Option<StoreOfBroker>,
    /// Deletes what no backup needs from it.
    pub unused_chunks: UnusedChunks,
    /// What happens to the backups by itself.
    pub keeper: Arc<KeeperSettings>,
    /// Whether backups are enabled.
    pub backups_enabled: bool,
    /// Whether this broker is a drill.
    pub is_drill: bool,
    /// What a drill has in place of `store`; it is read-only.
    pub drill_store: Option<BlobRef>,
    /// Metrics.
    pub metrics: Arc<Metrics>,
    /// The exporters.
    pub exporters: Arc<Exporters>,
    /// Disables, enables and replays them.
    pub exporter_control: Arc<ExporterControl>,
    /// The cluster record.
    pub record: Arc<RecordService>,
    /// The node's log.
    pub log: LogStore,
    /// The path of the data directory.
    pub data: PathBuf,
    /// The directory of a backup store in the file system.
    pub store_directory: Option<PathBuf>,
    /// When the broker was started, in epoch milliseconds.
    pub started_at_ms: u64,
    /// The cluster's configuration.
    pub cluster: ClusterConfig,
    /// Takes part when the cluster goes back to a backup while it runs.
    pub in_place: Arc<InPlace>,
    /// Finds out whether a standby takes over.
    pub site: site::PrimarySite,
    /// What the brokers know of each other's data.
    pub membership: Arc<Membership>,
    /// Changes the layout.
    pub scaling: Arc<Scaling>,
    /// Restores individual instances.
    pub restorations: instances::Restorations,
    /// When the ports for clients were bound, which happens after the management port.
    pub listening_since: OnceLock<Instant>,
}

impl ManagedNode {
    fn store(&self) -> Result<&BlobRef, RequestError> {
        match &self.drill_store {
            Some(store) => Ok(store),
            None => self.store_of_broker().map(|store| &store.blobs),
        }
    }

    fn store_of_broker(&self) -> Result<&StoreOfBroker, RequestError> {
        match &self.store {
            _ if self.is_drill => Err(RequestError::Conflict(drill::REFUSAL.to_owned())),
            _ if !self.backups_enabled => Err(RequestError::Disabled),
            None => Err(RequestError::NoStore),
            Some(store) => Ok(store),
        }
    }

    /// Sends a request to the leader of a partition. Repeats it for a while if there is no leader:
    /// usually a new one is elected within seconds.
    async fn with_leader<T, F: Future<Output = Result<T, BrokerError>>>(
        &self,
        partition: u32,
        attempt: impl Fn() -> F,
        is_repeated: impl Fn(&BrokerError) -> bool,
    ) -> Result<T, RequestError> {
        self.store_of_broker()?;
        let here = self.partitions.get(PartitionId(partition));
        let failed = || here.as_ref().is_some_and(|here| here.failure().is_some());
        let deadline = Instant::now() + LEADER_TIMEOUT;
        loop {
            match attempt().await {
                Ok(done) => return Ok(done),
                Err(error) if !is_repeated(&error) => return Err(refused(partition, &error)),
                Err(_) if failed() && !self.partitions.is_led(PartitionId(partition)) => {
                    return Err(stopped(partition));
                }
                Err(error) if Instant::now() >= deadline => {
                    return Err(refused(partition, &error));
                }
                Err(_) => tokio::time::sleep(LEADER_PAUSE).await,
            }
        }
    }

    async fn checkpoint(
        &self,
        partition: u32,
        intent: CheckpointIntent,
        id: CheckpointId,
        generation: u64,
    ) -> Result<CheckpointAnswer, RequestError> {
        let value = values::Checkpoint {
            generation,
            ..values::Checkpoint::of(id)
        };
        let command = Command::new(Key::NONE, intent, value);
        let execute = || self.router.execute(PartitionId(partition), &command);
        match self.with_leader(partition, execute, has_no_leader).await? {
            Ok(event) => Ok(answer(&event)),
            Err(rejection) => Err(RequestError::Failed(rejection.to_string())),
        }
    }

    async fn latest(&self, partition: u32) -> Result<LatestCheckpoint, RequestError> {
        let id = PartitionId(partition);
        let ask = || async move {
            match self
                .router
                .ask(id, NodeRequest::LatestCheckpoint(id))
                .await?
            {
                NodeAnswer::LatestCheckpoint(id, generation) => Ok(LatestCheckpoint {
                    generation,
                    id: BackupId::of_checkpoint(id),
                }),
                answer => Err(router::unanswered_question(id, answer)),
            }
        };
        self.with_leader(partition, ask, is_leader_away).await
    }

    /// Whether a broker may still need any backup for its history.
    fn restores_history(&self) -> bool {
        let codes = [Kind::HistoryRestoring.code(), Kind::HistoryMissing.code()];
        self.router
            .conditions()
            .iter()
            .any(|(_, it)| codes.contains(&&*it.code))
    }

    /// Deletes a backup, and frees its space if that is possible at once.
    async fn delete_backup(&self, id: BackupId) -> Result<(), RequestError> {
        if self.restores_history() {
            let text = "no backup is deleted while history is being restored from the store. 'skep status' shows how far that is, and what to do if it fails";
            return Err(RequestError::Conflict(text.to_owned()));
        }
        let store = &self.store_of_broker()?.blobs;
        delete_backup(&**store, id, &RetryPolicy::default())
            .await
            .map_err(|error| failed(&error))?;
        let failed = self.failed_backups().await;
        let freed = tokio::spawn(self.unused_chunks.clone().make_room(store.clone(), failed));
        // If it takes longer, it continues in the background.
        let _ = timeout(ROOM_TIMEOUT, freed).await;
        Ok(())
    }

    /// The backups that a partition has recorded as failed.
    async fn failed_backups(&self) -> BTreeSet<BackupId> {
        let all = join_all((1..=self.partitions.count()).map(|partition| self.known(partition)));
        let known = all.await.into_iter().flatten().flatten();
        let failed = known.filter(|backup| backup.failure.is_some());
        failed.map(|backup| backup.id).collect()
    }

    /// The backups known to the leader or, without one, to a replica on this node. Does not wait
    /// for a leader, because the request is about the current state.
    async fn known(&self, partition: u32) -> Result<Vec<KnownBackup>, RequestError> {
        self.store()?;
        let id = PartitionId(partition);
        let asked = self.router.ask(id, NodeRequest::KnownBackups(id)).await;
        let known = match asked.map_err(|error| refused(partition, &error))? {
            NodeAnswer::KnownBackups(known) => known,
            other => {
                let error = router::unanswered_question(id, other);
                return Err(refused(partition, &error));
            }
        };
        let known = known.into_iter().map(|backup| KnownBackup {
            id: backup.id.into(),
            created_at_ms: backup.created_at.max(0) as u64,
            position: backup.position.0.max(0) as u64,
            failure: backup.failure,
        });
        Ok(known.collect())
    }
}

fn answer(event: &Command) -> CheckpointAnswer {
    let RecordValue::Checkpoint(value) = &event.value else {
        panic!("a checkpoint command is answered by a checkpoint event")
    };
    let created = event.intent == Intent::Checkpoint(CheckpointIntent::Created);
    CheckpointAnswer {
        created,
        latest: value.id().into(),
    }
}

fn has_no_leader(error: &BrokerError) -> bool {
    matches!(
        error,
        BrokerError::PartitionLeaderMismatch { .. } | BrokerError::Unavailable { .. }
    )
}

/// There is no leader, or it disappeared before it answered a read request.
fn is_leader_away(error: &BrokerError) -> bool {
    has_no_leader(error) || matches!(error, BrokerError::ConnectionLost { .. })
}

fn refused(partition: u32, error: &BrokerError) -> RequestError {
    match error {
        _ if has_no_leader(error) => RequestError::NoLeader(format!(
            "Partition {partition} has no leader at present. If that lasts, too few of the brokers that keep it are running and connected"
        )),
        BrokerError::ResourceExhausted { message } => {
            RequestError::Exhausted(format!("Partition {partition}: {message}"))
        }
        BrokerError::NotActive { message } => RequestError::Unavailable(message.clone()),
        BrokerError::ConnectionLost { message } => RequestError::Lost(message.clone()),
        BrokerError::Timeout => RequestError::timed_out(&error.to_string()),
        _ => RequestError::Failed(error.to_string()),
    }
}

fn failed(error: &BackupError) -> RequestError {
    RequestError::Failed(error.to_string())
}

fn stopped(partition: u32) -> RequestError {
    RequestError::NoLeader(format!(
        "Partition {partition} has stopped; /actuator/partitions says why"
    ))
}

impl BackupNode for ManagedNode {
    fn partition_count(&self) -> u32 {
        self.partitions.count()
    }

    fn create_checkpoint(
        &self,
        partition: u32,
        id: BackupId,
        generation: u64,
    ) -> BoxFuture<'_, Result<CheckpointAnswer, RequestError>> {
        let id = CheckpointId::from(id);
        Box::pin(self.checkpoint(partition, CheckpointIntent::Create, id, generation))
    }

    fn begin_generation(
        &self,
        partition: u32,
        generation: u64,
    ) -> BoxFuture<'_, Result<(), RequestError>> {
        let intent = CheckpointIntent::ClearState;
        let cleared = self.checkpoint(partition, intent, CheckpointId::NONE, generation);
        Box::pin(async move {
            cleared.await?;
            info!(partition, generation, "the backup state was reset");
            Ok(())
        })
    }

    fn first_unreserved(
        &self,
        from: BackupId,
    ) -> BoxFuture<'_, Result<Option<BackupId>, RequestError>> {
        Box::pin(async move {
            let found = first_unreserved(&**self.store()?, from, &RetryPolicy::default()).await;
            found.map_err(|error| failed(&error))
        })
    }

    fn forget_scheduled_above(&self, id: BackupId) -> BoxFuture<'_, Result<(), RequestError>> {
        Box::pin(async move {
            let (store, retry) = (&**self.store()?, RetryPolicy::default());
            if !store.deletes() {
                return Ok(());
            }
            let records = list_scheduled(store, &retry).await;
            let mut records = records.map_err(|error| failed(&error))?;
            records.retain(|record| record.backup_id > id && !record.backup_id.is_base());
            let forgotten = forget_scheduled(store, &records, &retry).await;
            forgotten.map_err(|error| failed(&error))
        })
    }

    fn latest_checkpoint(
        &self,
        partition: u32,
    ) -> BoxFuture<'_, Result<LatestCheckpoint, RequestError>> {
        Box::pin(self.latest(partition))
    }

    fn known_backups(
        &self,
        partition: u32,
    ) -> BoxFuture<'_, Result<Vec<KnownBackup>, RequestError>> {
        Box::pin(self.known(partition))
    }

    fn stored_backup(&self, id: BackupId) -> BoxFuture<'_, Result<BackupStatus, RequestError>> {
        Box::pin(async move {
            let store = self.store()?;
            read_status(
                &**store,
                id,
                self.partitions.count(),
                now_ms(),
                &RetryPolicy::never(),
            )
            .await
            .map_err(|error| failed(&error))
        })
    }

    fn stored_backups<'a>(
        &'a self,
        prefix: &'a str,
    ) -> BoxFuture<'a, Result<Vec<BackupStatus>, RequestError>> {
        Box::pin(async move {
            let (store, partitions) = (self.store()?, self.partitions.count());
            let retry = RetryPolicy::never();
            let listed = BackupStatus::list(prefix, &**store, partitions, now_ms(), &retry);
            let (backups, read) = listed.await.map_err(|error| failed(&error))?;
            let store = store.clone();
            // The response does not wait for this.
            tokio::spawn(async move { read.note(&*store).await });
            Ok(backups)
        })
    }
}

/// The condition of a cluster that refuses commands until an operator chooses.
fn isolation(state: State, has_fork: bool) -> Option<Condition> {
    let cause = "Commands are refused, because the backup store belongs to another cluster";
    let condition = state
        .needs_choice()
        .then(|| Kind::Isolated.because(cause))?;
    Some(match state {
        _ if has_fork => condition.run("skep backup choose"),
        State::Incomplete => condition.run("skep restore cluster"),
        // Without a branch of its own, it is probably a copy, which must not replace production.
        _ => condition,
    })
}

impl Node for ManagedNode {
    fn health(&self) -> Health {
        let partitions = &self.partitions;
        let mut all = partitions.iter();
        let is_listening = self.listening_since.get().is_some();
        let waits = self.membership.awaits_decision();
        let has_failed = all.len() > 0 && all.all(|one| one.failure().is_some());
        // A restart would abort the restore that it needs.
        let needs_volume = has_failed && partitions.has_wrong_volume.load(Ordering::Acquire);
        Health {
            // A startup probe must not end a broker that waits for an operator.
            started: is_listening
                && !needs_volume
                && (waits || partitions.iter().all(|one| partitions.is_settled(&one))),
            is_past_elections: (self.listening_since.get())
                .is_some_and(|it| it.elapsed() >= ELECTION_WAIT),
            // A spare broker serves clients if it reaches its cluster.
            ready: is_listening
                && !waits
                && !self.site.holds_commands()
                && partitions.iter().all(|one| partitions.is_ready(&one))
                && (self.membership.is_member() || !self.router.nodes.brokers().is_empty()),
            alive: !has_failed || needs_volume,
        }
    }

    fn is_active(&self) -> bool {
        self.listening_since.get().is_some()
            && self.site.is_active()
            && !self.membership.awaits_decision()
    }

    fn conditions(&self) -> Vec<Condition> {
        let refusal = self.router.local.fence.refusal();
        let store = self.store.as_ref();
        let ownership = store.and_then(|store| store.owned.problem());
        let limitation = store.and_then(|store| store.health.limitation());
        let state = store.map(|it| it.owned.permit().state);
        let is_isolated = state.is_some_and(State::needs_choice);
        let has_fork = store.is_some_and(|it| it.owned.fork().is_some());
        // A fenced site has no new work.
        let has_stopped = refusal.is_none()
            && (is_isolated
                || state == Some(State::Foreign)
                || state.is_some() && self.metrics.kept.have_backups_stopped());
        let store = store.and_then(|store| store.health.problem());
        let store = store.or_else(|| self.metrics.kept.obstacle());
        let store = store.or_else(|| self.metrics.kept.recovery()?.problem);
        let loss = self
            .partitions
            .iter()
            .find_map(|one| one.counters.metrics.get()?.loss_problem(one.id, now_ms()));
        [
            self.membership.conditions(),
            Kind::Backup.each(ownership.into_iter().chain(store.filter(|_| !is_isolated))),
            Vec::from_iter(state.and_then(|state| isolation(state, has_fork))),
            Kind::Fork
                .each(has_fork.then(|| "The history in the backup store has forked".to_owned())),
            Kind::BackupsStopped.each(has_stopped.then(|| {
                "Backups have stopped: new work does not reach the backup store".to_owned()
            })),
            Kind::NoConditionalWrites.each(limitation),
            Kind::Site.each(
                refusal
                    .into_iter()
                    .flat_map(|_| self.site.status().problems),
            ),
            Kind::Site.each(self.is_drill.then(|| drill::NOTICE.to_owned())),
            Kind::Membership.each(self.router.view.problems()),
            Kind::Membership.each(self.record.problem().into_iter().chain(loss)),
            self.scaling.conditions(),
            self.router.local.observations.conditions(),
        ]
        .concat()
    }

    fn stop_obstacles(&self) -> Vec<String> {
        self.membership.stop_obstacles()
    }

    fn job_streams(&self) -> Vec<serde_json::Value> {
        self.metrics
            .calls
            .streams
            .list(&self.router.own.0.to_string())
    }

    fn metrics(&self) -> String {
        self.metrics
            .render(&self.router, &self.log.stats(), &self.exporters)
    }
}
