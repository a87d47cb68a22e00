//! Starts a replica: its store, consensus, exporters and thread.

mod initialized_file;

use std::path::Path;
use std::sync::Arc;

use skep_backup_service::settings::BackupSettings;
use skep_backup_service::store::Continuity;
use skep_cluster::backups::PartitionBackups;
use skep_cluster::backups::parts::BackupParts;
use skep_cluster::catch_up::Transfers;
use skep_cluster::catch_up::index::FromOthers;
use skep_cluster::catch_up::log::RemoteLogs;
use skep_cluster::catch_up::others::Others;
use skep_cluster::catch_up::stored::StoredReplica;
use skep_cluster::exporters::ExporterControl;
use skep_cluster::fence::FenceFile;
use skep_cluster::layout::budget_shares;
use skep_cluster::membership::Membership;
use skep_cluster::partition::Partition;
use skep_cluster::peers::Members;
use skep_cluster::record::RecordService;
use skep_cluster::router::Router;
use skep_config::{BrokerConfig, ContinuousConfig};
use skep_consumers::exporters::Exporters;
use skep_consumers::temporary::repair::archived_index;
use skep_data_dir::DataDir;
use skep_data_dir::ownership::Ownership;
use skep_engine::{Rules, TimeZone};
use skep_exporter::OtherReplicas;
use skep_index::given::OtherIndexes;
use skep_log::{GroupId, GroupLog, LogError, LogStore};
use skep_partition::consensus::ConsensusEvents;
use skep_partition::limits::ReplicaLimits;
use skep_partition::thread::ReplicaThread;
use skep_partition::{
    BoxedReplica, CrashMarkerFile, FrozenContent, LocalPosition, Receiver, ReplicaConfig,
    ReplicaError, next_after,
};
use skep_protocol::{NodeId, PartitionId};
use skep_raft::{RaftHandle, RaftNode, RaftOptions, RaftPeers, Subscribers};
use skep_state::{StateError, Store};
use skep_store::{Compact, PartitionStore, StoreError, StoreOptions, WriteBack};
use skep_system::clock::{now_ms, process_nonce};
use tokio::sync::oneshot;
use tracing::{error, warn};

use crate::effects::NodeEffects;
use crate::error::PartitionError;

/// What all partitions need to start.
#[derive(Clone)]
pub struct Shared {
    /// The configuration.
    pub config: Arc<BrokerConfig>,
    /// The data directory.
    pub data: DataDir,
    /// Decides when keys jump and a timeline begins.
    pub continuity: Arc<Continuity>,
    /// The time zone for timers and expressions.
    pub time_zone: TimeZone,
    /// The log.
    pub log: LogStore,
    /// The options for the partitions' stores.
    pub store_options: StoreOptions,
    /// The router to all partitions and other nodes.
    pub router: Arc<Router>,
    /// The threads that flush the partitions' changes.
    pub write_back: Arc<WriteBack>,
    /// The settings for backups.
    pub backups: Option<BackupSettings>,
    /// Transfers of content between brokers.
    pub transfers: Arc<Transfers>,
    /// What the brokers know of each other's data.
    pub membership: Arc<Membership>,
    /// The recorded fence.
    pub fence: Arc<FenceFile>,
    /// The exporters.
    pub exporters: Arc<Exporters>,
    /// Disables, enables and replays them.
    pub exporter_control: Arc<ExporterControl>,
    /// The cluster record.
    pub record: Arc<RecordService>,
}

/// Starts a replica, or marks it as failed.
pub async fn start(
    shared: &Shared,
    ownership: &Ownership,
    partition: &Partition,
    receiver: Receiver,
    forced_voters: Option<Vec<u32>>,
) -> Option<ReplicaThread> {
    let partitions = &shared.router.local.partitions;
    let aside = shared.data.damaged(partition.id.0);
    let was_damaged = aside.exists();
    match start_replica(shared, ownership, partition, receiver, forced_voters).await {
        Ok(replica) => {
            let votes = |raft: &RaftHandle| !raft.is_non_voting();
            if was_damaged && partition.raft.get().is_some_and(votes) {
                // The other replicas have provided the lost content.
                tokio::task::spawn_blocking(move || std::fs::remove_dir_all(aside));
            }
            ownership.note_begun([partition.id.0]);
            let accepted = shared.data.begins_empty(partition.id.0);
            // This applies only once: from now on there is content to lose.
            if accepted.exists()
                && let Err(error) = std::fs::remove_file(&accepted)
            {
                warn!(%error, file = %accepted.display(), "this file could not be removed. Remove it, because it lets the partition start empty");
            }
            Some(replica)
        }
        Err(error) => {
            let reason = error.to_string();
            error!(
                partition = partition.id.0,
                reason, "the partition cannot start; the others continue"
            );
            partitions.set_failed(partition.id, reason);
            // The inbox is closed; requests that are already in it will not be answered.
            shared.router.local.requests.forget(partition.id);
            None
        }
    }
}

async fn start_replica(
    shared: &Shared,
    ownership: &Ownership,
    partition: &Partition,
    receiver: Receiver,
    forced_voters: Option<Vec<u32>>,
) -> Result<ReplicaThread, PartitionError> {
    let id = partition.id;
    let (store, applied) = open_store(shared, ownership, id).await?;
    let (exporters, indexes) = (&shared.exporters, shared.router.local.role.indexes());
    let mut subscribers = Subscribers::new(Box::new(partition.inbox.clone()), next_after(applied));
    let subscribed = exporters.subscribe(id, &mut subscribers);
    if let Some(indexes) = indexes {
        indexes.subscribe(id, &shared.data, &mut subscribers);
    }
    let pins = indexes.and_then(|indexes| indexes.pins(id));
    let (journals, journal) = (&shared.router.local.journals, journal_of(shared));
    if journal.is_some() {
        journals.subscribe(&shared.config, id, &shared.data, &mut subscribers);
    }
    let subscribers = Arc::new(subscribers);
    let options = RaftOptions {
        forced_voters: forced_voters.map(|all| all.into_iter().map(u64::from).collect()),
        ..raft_options(shared, ownership, id, applied)
    };
    let mut raft = open_raft(shared, id, options, subscribers.clone()).await?;
    subscribers.attach(&mut raft);
    if partition.raft.set(raft.handle()).is_err() {
        unreachable!("a replica is started once");
    }
    partition.store.get_or_init(|| Arc::downgrade(&store));
    let stored = StoredReplica {
        inbox: partition.inbox.clone(),
        store: Arc::downgrade(&store),
        chunks: shared.data.chunks(id.0),
    };
    shared.transfers.register(id, Arc::new(stored), pins);
    shared.transfers.serve_log_of(exporters);
    let backups = shared.backups.clone();
    let effects = NodeEffects {
        partition: id,
        router: Arc::clone(&shared.router),
        write_back: Arc::clone(&shared.write_back),
        store: Arc::clone(&store) as Arc<dyn Compact>,
        backups: backups.map(|settings| take_part_in_backups(shared, partition, settings)),
        runtime: tokio::runtime::Handle::current(),
        elected: None,
        continuity: Arc::clone(&shared.continuity),
        exporters: Arc::clone(exporters),
    };
    let mut replica = BoxedReplica::open(
        replica_config(shared, id),
        store,
        Box::new(raft),
        Box::new(effects),
    )?;
    connect_to_node(shared, partition, &mut replica)?;
    let others = other_logs(shared, id);
    exporters.start(id, &shared.data, subscribed, &others, &replica.inspect())?;
    if let Some(settings) = journal {
        journals.start(id, settings, partition.inbox.clone(), &replica.inspect());
    }
    if let Some(indexes) = indexes {
        let inbox = partition.inbox.clone();
        let archive = archived_index(&shared.config, id, (exporters, indexes));
        let own = (inbox, first_state_if_added(shared, id, &mut replica));
        indexes.start(id, &shared.data, own, other_indexes(shared, id), archive);
        skep_consumers::rows::start(&shared.config, id, exporters, indexes)?;
    }
    let ended = Box::new(note_end(shared, id));
    ReplicaThread::spawn(format!("partition-{id}"), replica, receiver, ended).map_err(
        PartitionError::system(format!("start the thread of partition {id}")),
    )
}

/// Freezes a partition that a restore has added before it runs: its index may start later.
fn first_state_if_added(
    shared: &Shared,
    id: PartitionId,
    replica: &mut BoxedReplica,
) -> Option<FrozenContent> {
    let spread = shared.data.restored()?.message_partitions?;
    let is_new = id.0 > spread && replica.inspect().log_id == LocalPosition::RESTORED;
    // After an error, the index asks for the state itself.
    is_new.then(|| replica.freeze_content().ok())?
}

fn connect_to_node(
    shared: &Shared,
    partition: &Partition,
    replica: &mut BoxedReplica,
) -> Result<(), PartitionError> {
    let (id, local) = (partition.id, &shared.router.local);
    let path = shared.data.note(id.0);
    let marker = CrashMarkerFile::open(&path)
        .map_err(PartitionError::system(format!("open {}", path.display())))?;
    if !shared.config.controls_clock {
        local.node.clock.resume_after(replica.inspect().time);
    }
    // A replica starts only once.
    let _ = partition.counters.job_types.set(replica.job_types());
    let _ = partition.counters.metrics.set(replica.metrics());
    replica.set_crash_marker(Box::new(marker));
    replica.set_job_waiters(Arc::clone(&local.job_waiters));
    Ok(())
}

/// Whether another broker has a voter of the partition.
fn has_other_voters(shared: &Shared, id: PartitionId) -> bool {
    shared.config.cluster.replicas(id.0) != [shared.config.node_id]
}

fn replica_config(shared: &Shared, id: PartitionId) -> ReplicaConfig {
    let routing = shared.config.cluster.layout().routing;
    let (memory, here) = (
        shared.config.memory,
        budget_shares(&shared.config, &shared.router),
    );
    skep_engine::limit_pattern_cache(memory.patterns());
    let continuous = journal_of(shared).map(|(continuous, _)| continuous);
    ReplicaConfig {
        partition: id,
        partition_count: routing.active_partitions,
        message_partitions: routing.message_partitions,
        node: NodeId(shared.config.node_id),
        seed: process_nonce() ^ u64::from(id.0),
        time_zone: shared.time_zone.clone(),
        cuts: continuous.map(|continuous| continuous.cut_interval),
        key_floor: floor_after_loss(shared, id),
        limits: ReplicaLimits {
            write_buffer_bytes: memory.write_buffers() / here,
            model_bytes: memory.models() / here,
            steps_without_wait: shared.config.steps_without_wait_max,
        },
        controls_clock: shared.config.controls_clock,
        rules: Rules {
            variables_in_job_completed: shared.config.variables_in_job_completed,
            expression_steps_max: shared.config.expression_steps_max,
            expression_bytes_max: memory.expression(here),
            sampler: shared.config.sampler(),
            keys_above: shared.config.data.keys_above,
            ..Rules::default().with(&shared.config.settings)
        },
        has_unique_business_ids: shared.config.settings.has_unique_business_ids == Some(true),
    }
}

/// Notes why a replica has ended.
fn note_end(
    shared: &Shared,
    id: PartitionId,
) -> impl FnOnce(Result<(), ReplicaError>) + Send + use<> {
    let shared = shared.clone();
    move |result| {
        let (local, has_others) = (&shared.router.local, has_other_voters(&shared, id));
        if let Err(error) = result {
            if has_others && matches!(error, ReplicaError::State(StateError::Corrupt { .. })) {
                warn!(
                    partition = id.0,
                    "start this broker again: it gets a new store from the other replicas"
                );
            }
            local.partitions.set_failed(id, error.to_string());
        }
        // Pending requests will not be answered.
        local.requests.forget(id);
    }
}

/// The settings of the partitions' journals, if the continuous backup is on.
fn journal_of(shared: &Shared) -> Option<(ContinuousConfig, BackupSettings)> {
    shared.config.backup.continuous.zip(shared.backups.clone())
}

fn others(shared: &Shared, partition: PartitionId) -> Others {
    let nodes = Arc::clone(&shared.router.nodes);
    Others {
        partition,
        own: NodeId(shared.config.node_id),
        cluster: shared.config.cluster.clone(),
        connect: Arc::new(move |node| nodes.content_of(node)),
    }
}

/// The logs of the partition's other replicas.
fn other_logs(shared: &Shared, partition: PartitionId) -> Arc<dyn OtherReplicas> {
    Arc::new(RemoteLogs {
        others: others(shared, partition),
        runtime: tokio::runtime::Handle::current(),
    })
}

/// The indexes of the partition's other replicas.
fn other_indexes(shared: &Shared, partition: PartitionId) -> Arc<dyn OtherIndexes> {
    let transfers = Arc::clone(&shared.transfers);
    Arc::new(FromOthers::new(transfers, others(shared, partition)))
}

fn take_part_in_backups(
    shared: &Shared,
    partition: &Partition,
    settings: BackupSettings,
) -> PartitionBackups {
    let indexes = shared.router.local.role.indexes();
    let indexes = indexes.filter(|indexes| indexes.are_backed_up());
    let pins = indexes.and_then(|indexes| indexes.pins(partition.id));
    let parts = Arc::new(BackupParts::new(settings.clone(), pins));
    if partition.backups.set(Arc::clone(&parts)).is_err() {
        unreachable!("a replica is started once");
    }
    PartitionBackups::new(settings, Arc::clone(&shared.router), parts)
}

/// Opens a partition's store. Also returns the last log entry that it contains.
async fn open_store(
    shared: &Shared,
    ownership: &Ownership,
    id: PartitionId,
) -> Result<(Arc<PartitionStore>, LocalPosition), PartitionError> {
    let has_others = has_other_voters(shared, id);
    let (data, options) = (shared.data.clone(), shared.store_options.clone());
    let opening = move || match has_others {
        false => Ok(PartitionStore::open(&data.partition(id.0), &options)?),
        true => open_or_set_aside(&data, id, &options),
    };
    let store = tokio::task::spawn_blocking(opening).await??;
    let applied = match store.meta().map_err(StoreError::from)? {
        Some(meta) => LocalPosition::read(&meta).map_err(StoreError::from)?,
        None => LocalPosition::default(),
    };
    if !has_others {
        let has_begun = ownership.has_begun(id.0) || shared.data.begun(id.0).exists();
        check_whole(shared, id, &applied, has_begun).await?;
    }
    Ok((Arc::new(store), applied))
}

/// Opens the store of a partition with replicas on other brokers. A damaged store is replaced by an
/// empty one, which receives the content of the others; the damaged one is kept until then.
fn open_or_set_aside(
    data: &DataDir,
    id: PartitionId,
    options: &StoreOptions,
) -> Result<PartitionStore, PartitionError> {
    let directory = data.partition(id.0);
    // Some damage is only found by reading.
    let opened = PartitionStore::open(&directory, options).and_then(|store| {
        store.meta()?;
        Ok(store)
    });
    let damage = match opened {
        Err(StoreError::State(error @ StateError::Corrupt { .. })) => error,
        opened => return Ok(opened?),
    };
    let aside = data.damaged(id.0);
    warn!(
        partition = id.0, %damage, kept = %aside.display(),
        "the partition's store is damaged; the broker gets a new one from the other replicas"
    );
    let set_aside = || {
        if aside.exists() {
            std::fs::remove_dir_all(&aside)?;
        }
        std::fs::rename(&directory, &aside)
    };
    set_aside().map_err(PartitionError::system(format!(
        "{damage}; move it to {}",
        aside.display()
    )))?;
    Ok(PartitionStore::open(&directory, options)?)
}

/// Checks that the store and log of a partition without other replicas contain everything that was
/// acknowledged, or that the operator has accepted the loss.
async fn check_whole(
    shared: &Shared,
    id: PartitionId,
    applied: &LocalPosition,
    has_begun: bool,
) -> Result<(), PartitionError> {
    let log = shared.log.group(GroupId(id.0));
    let has_nothing = *applied == LocalPosition::default();
    let needed = if has_nothing { 0 } else { applied.index + 1 };
    let (store, accepted) = (shared.data.partition(id.0), shared.data.begins_empty(id.0));
    let Some(lost) = what_is_lost(&log, needed, has_begun, &store)? else {
        return Ok(());
    };
    if !has_nothing || !accepted.exists() {
        return Err(PartitionError::Lost {
            partition: id,
            lost,
            store,
            accepted,
        });
    }
    warn!(
        partition = id.0,
        lost, "the partition starts empty, because its loss was accepted"
    );
    let (done, dropped) = oneshot::channel();
    log.reset(Box::new(move |result| drop(done.send(result))));
    dropped.await.map_err(|_| PartitionError::LogStopped)??;
    let begun = shared.data.begun(id.0);
    if begun.exists() {
        std::fs::remove_file(&begun).map_err(PartitionError::system(format!(
            "remove {}",
            begun.display()
        )))?;
    }
    Ok(())
}

/// What is missing in a partition's log, or in its store before the entry `needed`.
fn what_is_lost(
    log: &GroupLog,
    needed: u64,
    has_begun: bool,
    store: &Path,
) -> Result<Option<String>, LogError> {
    if let Some(damage) = log.damage() {
        return Ok(Some(damage.to_string()));
    }
    let (first, next) = (log.first_index()?, log.next_index()?);
    let directory = store.display();
    Ok(if next > 0 && first > needed {
        Some(format!(
            "{directory} is missing or an older copy: the log starts after the end of it"
        ))
    } else if next == 0 && needed == 0 && has_begun {
        Some(format!("the log is gone, and so is {directory}"))
    } else {
        None
    })
}

fn raft_options(
    shared: &Shared,
    ownership: &Ownership,
    id: PartitionId,
    applied: LocalPosition,
) -> RaftOptions {
    let members = shared.config.cluster.replicas(id.0);
    let members = members.iter().map(|node| u64::from(*node)).collect();
    let elections = &shared.config.cluster.elections;
    let log = shared.backups.as_ref().and_then(BackupSettings::key);
    let is_promoted = shared
        .data
        .restored()
        .is_some_and(|marker| Some(&marker.nonce) == log.as_ref());
    RaftOptions {
        applied: (applied != LocalPosition::default())
            .then_some((applied.raft_index(), applied.term)),
        has_history: ownership.led().contains(&id.0) && !shared.data.begins_empty(id.0).exists(),
        kept_entries_max: shared.config.cluster.kept_entries_max,
        heartbeat: elections.heartbeat,
        election_timeout: elections.timeout,
        // Clients wait for a promotion, and no platform repeats one.
        grace: match is_promoted && applied == LocalPosition::RESTORED {
            true => elections.heartbeat,
            false => elections.timeout * 3,
        },
        caution: elections.timeout * 8,
        is_copy: shared.data.is_copy(),
        may_force_empty: id.0 > shared.config.partitions_count(),
        absent_for: shared.router.local.partitions.absent_for(id),
        first_term: now_ms(),
        backlog_bytes_max: (shared.config.memory.replay()
            / budget_shares(&shared.config, &shared.router)) as u64,
        ..RaftOptions::new(u64::from(shared.config.node_id), members)
    }
}

/// Starts this node's member of a partition's consensus.
async fn open_raft(
    shared: &Shared,
    id: PartitionId,
    options: RaftOptions,
    events: Arc<dyn ConsensusEvents>,
) -> Result<RaftNode, PartitionError> {
    let group = shared.log.group(GroupId(id.0));
    let peers: Arc<dyn RaftPeers> = Arc::new(Members {
        nodes: Arc::clone(&shared.router.nodes),
        view: Arc::clone(&shared.router.view),
        transfers: Arc::clone(&shared.transfers),
    });
    let begun = initialized_file::InitializedFile(shared.data.begun(id.0));
    Ok(RaftNode::open(options, group, &begun, events, peers).await?)
}

/// The other partitions still know keys of one whose loss was accepted.
fn floor_after_loss(shared: &Shared, id: PartitionId) -> u64 {
    use skep_engine::limits::KEYS_SKIPPED_AFTER_LOSS as SKIPPED;
    match shared.data.begins_empty(id.0).exists() {
        true => shared.config.data.keys_above + SKIPPED + process_nonce() % SKIPPED,
        false => 0,
    }
}
