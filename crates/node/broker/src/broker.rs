//! Starts and stops a broker.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock, mpsc};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::{join, join3};
use skep_backup::Listings;
use skep_backup_service::scheduler;
use skep_backup_service::scheduler::settings::KeeperSettings;
use skep_backup_service::settings::BackupSettings;
use skep_backup_service::store::{StoreOfBroker, look_after, record_layouts, watch_encryption};
use skep_backup_service::unused_chunks::UnusedChunks;
use skep_blob::BlobRef;
use skep_cluster::drain::coordinator::announce;
use skep_cluster::fence::FenceFile;
use skep_cluster::local_partitions::LocalPartitions;
use skep_cluster::membership::Departure;
use skep_cluster::partition::Partitions;
use skep_cluster::router::Router;
use skep_cluster::{batch_operations, layout};
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_data_dir::DataDir;
use skep_gateway::CallStats;
use skep_governor::{Commands, Governed};
use skep_log::{LogOptions, LogStatus, LogStore, RealFiles};
use skep_management::Api;

use skep_recovery::checks::Checks;
use skep_recovery::drill;
use skep_recovery::facts::Unmerged;
use skep_recovery::identity::Keeper;
use skep_recovery::in_place::InPlace;
use skep_store::{StoreOptions, WriteBack};
use skep_system::clock::now_ms;
use skep_system::shutdown;
use skep_system::shutdown::{every, unless};
use skep_tls::Network;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};
use tracing::{debug, error, info, warn};

use crate::certificates::Certificates;
use crate::cluster::Joining;
use crate::in_place::facts::merge_kept;
use crate::in_place::{self};
use crate::management::ManagedNode;
use crate::management::instances::Restorations;
use crate::management::recovery::{FinalArchiving, archive_the_rest};
use crate::management::service::AdminService;
use crate::management::site::PrimarySite;
use crate::metrics::Metrics;
use crate::protection::ProtectionMonitor;
use crate::replicas::Shared;
use crate::scaling;
use crate::scaling::host::Host;
use crate::scaling::supervisor::Supervisor;
use crate::servers::{exposure, serve_clients, serve_management};
use crate::storage::Storage;
use crate::{BrokerError, Environment, cluster, membership, time_zone};
use crate::{abandoned, disk, global_listeners, monitor};

/// How often unused chunks are collected.
const COLLECT_INTERVAL: Duration = Duration::from_secs(60 * 60);
/// How often the log is checked for a failure.
const LOG_INTERVAL: Duration = Duration::from_millis(500);

/// The addresses that a broker listens on.
#[derive(Debug, Clone, Copy)]
pub struct Listening {
    /// The gateway, if it is enabled.
    pub gateway: Option<SocketAddr>,
    /// The REST API, if it is enabled.
    pub rest: Option<SocketAddr>,
    /// The management API.
    pub management: SocketAddr,
}

/// The servers for clients and operators, which stop before everything else.
pub struct Apis {
    pub stop: watch::Sender<bool>,
    pub servers: Vec<JoinHandle<()>>,
    pub monitor: Arc<ProtectionMonitor>,
}

/// A running broker.
pub struct Broker {
    listening: Listening,
    local: Arc<LocalPartitions>,
    supervisor: Arc<Supervisor>,
    apis: Apis,
    servers: Vec<JoinHandle<()>>,
    stop: watch::Sender<bool>,
    disk_watch: (mpsc::Sender<()>, std::thread::JoinHandle<()>),
    write_back: Arc<WriteBack>,
    exporters: Arc<Exporters>,
    log: LogStore,
    governed: Governed,
    /// Keeps the writer session, until the archive and the exporters have stopped.
    session: JoinSet<()>,
    node: Arc<ManagedNode>,
    /// Also answers requests of other nodes.
    _management: Arc<Api>,
    _data: DataDir,
}

impl Broker {
    /// Starts a broker on the current tokio runtime.
    pub(crate) async fn start(
        config: BrokerConfig,
        environment: &Environment,
        checks: Arc<Checks>,
    ) -> Result<Broker, BrokerError> {
        let network = &environment.network;
        let keeper = keeper_settings(&config)?;
        let storage = Storage::open(&config).await?;
        let exporters = Arc::new(storage.open_exporters(&config)?);
        let log = open_log(&config, &storage.data)?;
        let (store, data, continuity) = storage.check_log(&config, &log).await;
        let governed = govern_by(&log)?;
        let certificates = Arc::new(Certificates::default());
        let metrics = Metrics::new(&certificates);
        let internal = cluster::listen_to_nodes(&config, network.clone()).await?;
        let primary = crate::primary::open(&config, (&data, store.as_ref()), &exporters, &metrics)?;
        let (router, record) = (primary.router, primary.record);
        let identity = in_place::identity::open(&config, &router)?;
        let in_place = in_place::start(&config, &router, &identity, primary.participation);
        let backups = |store| backup_settings(&config, store, &metrics);
        let shared = Shared {
            membership: membership::open(&config, &router, &data, store.as_ref(), &continuity),
            config: Arc::new(config.clone()),
            data: data.clone(),
            continuity,
            time_zone: keeper.zone.clone(),
            log: log.clone(),
            store_options: StoreOptions::default(),
            router: Arc::clone(&router),
            write_back: start_write_back()?,
            backups: store.as_ref().map(backups),
            transfers: primary.transfers,
            fence: open_fence(&config, &router, &data)?,
            exporters: Arc::clone(&exporters),
            exporter_control: crate::exporter_control::open(&config, &record, &router, &exporters),
            record,
        };
        let supervisor = scaling::supervisor(&shared, primary.receivers);
        let (host, requests) = Host::new(&supervisor, internal.is_some(), request_timeout(&config));
        let node = managed(&shared, store, &keeper, &metrics, in_place, host);
        let (management, monitor) = management_api(&config, &node, environment, &checks);
        node.site.check_start().await?;
        supervisor.start().await;
        let disk_watch = start_disk_watch(&config, &data, &log, &router.local)?;
        let (stop, stopped) = watch::channel(false);
        let mut servers = lead_on(&shared, &node, (identity, primary.facts), &stopped);
        let served = (&management, &certificates);
        let joining = Joining::new((&shared, &node.scaling), &monitor, served, &stopped);
        servers.push(joining.start(internal, requests, network.clone())?);
        servers.push(supervisor.spawn(shutdown::requested(stopped.clone())));
        let counted = (Arc::clone(&metrics.calls), &certificates);
        let api = (Api::clone(&management), counted);
        let (listening, apis) = serve(&config, network, api, monitor).await?;
        node.listening_since.get_or_init(tokio::time::Instant::now);
        servers.extend(watch_site(&config, &node, checks, &stopped));
        Ok(Broker {
            listening,
            local: Arc::clone(&shared.router.local),
            supervisor,
            apis,
            servers,
            stop,
            disk_watch,
            write_back: shared.write_back,
            exporters,
            log,
            governed,
            session: keep_session(&node),
            node,
            _management: management,
            _data: data,
        })
    }

    /// The addresses that it listens on.
    pub fn listening(&self) -> Listening {
        self.listening
    }

    /// Its partitions.
    pub(crate) fn partitions(&self) -> &Partitions {
        &self.local.partitions
    }

    /// Waits until every partition has a leader or has failed: from then on clients are served.
    pub async fn settled(&self) {
        self.local.partitions.settled().await;
        self.apis.monitor.cleared().await;
        if let Some(StoreOfBroker { owned, .. }) = &self.node.store {
            owned.await_permit(|_| !owned.holds_commands()).await;
        }
    }

    /// Waits until this broker must stop, because its data does not belong here, it lacks an
    /// access check, or it needs a restart, and returns the reason.
    pub async fn unfit(&self) -> String {
        tokio::select! {
            Departure::Misplaced(reason) = self.node.membership.departure() => reason,
            reason = log_failed(&self.log) => reason,
            reason = self.apis.monitor.refused() => reason,
        }
    }

    /// Waits until the cluster goes back to a backup, or becomes a standby. This broker then has to
    /// stop, and start again: its data directory gets the other content at the start.
    pub async fn switched(&self) {
        tokio::select! {
            () = self.node.in_place.switched() => {}
            () = self.node.site.demoted() => {}
            Departure::Rejoin = self.node.membership.departure() => {}
        }
        self.node.router.nodes.may_restart().await;
    }

    /// Stops in order: the clients are disconnected, the log archive is drained, leaderships are
    /// transferred to other brokers, then the partitions stop after flushing, and finally the log.
    pub async fn stop(self) -> FinalArchiving {
        // What is written now need not give way to anybody.
        drop(self.governed);
        announce(&self.node.router);
        stop_servers(&self.apis.stop, self.apis.servers).await;
        let archiving = archive_the_rest(&self.node).await;
        stop_servers(&self.stop, self.servers).await;
        self.local.hand_over().await;
        let replicas = self.supervisor.stop().await;
        let (disk_stop, disk_thread) = self.disk_watch;
        drop(disk_stop);
        let (write_back, log) = (self.write_back, self.log);
        let (exporters, local) = (self.exporters, Arc::clone(&self.local));
        let indexes = self.local.role.indexes().cloned();
        let joined = tokio::task::spawn_blocking(move || {
            for replica in replicas {
                replica.join();
            }
            if disk_thread.join().is_err() {
                error!("the disk watch panicked");
            }
            exporters.stop();
            local.journals.stop();
            if let Some(indexes) = indexes {
                indexes.stop();
            }
            drop(write_back);
            log.close();
        });
        if let Err(error) = joined.await {
            error!(%error, "the broker did not stop cleanly");
        }
        drop(self.session);
        if let Some(store) = &self.node.store {
            let is_ending = self.node.in_place.switched().now_or_never().is_some();
            store.owned.leave_session(is_ending).await;
        }
        info!("the broker has stopped");
        archiving
    }
}

pub async fn stop_servers(stop: &watch::Sender<bool>, servers: Vec<JoinHandle<()>>) {
    stop.send_replace(true);
    for server in servers {
        if let Err(error) = server.await {
            error!(%error, "a server failed");
        }
    }
}

/// Starts what leaders do beside processing, the exchange of exporter state,
/// and the recovery of the facts that survive a restore.
fn lead_on(
    shared: &Shared,
    node: &Arc<ManagedNode>,
    (keeper, facts): (Arc<Keeper>, Unmerged),
    stopped: &watch::Receiver<bool>,
) -> Vec<JoinHandle<()>> {
    let (config, router) = (&shared.config, &shared.router);
    let managed = Arc::clone(node);
    let archive = Arc::new(move || managed.archive().map_err(|error| error.message()));
    let mut work = vec![batch_operations::start(&router.local, archive, stopped)];
    let scaling = join(
        Arc::clone(&node.scaling).run(),
        layout::follow(
            Arc::clone(&shared.config),
            Arc::clone(router),
            Arc::clone(&shared.exporters),
        ),
    )
    .map(drop);
    work.push(tokio::spawn(unless(
        shutdown::requested(stopped.clone()),
        scaling,
    )));
    let record = Arc::clone(&shared.record).run(shutdown::requested(stopped.clone()));
    work.push(tokio::spawn(record));
    work.push(crate::exporter_control::start(
        &shared.exporter_control,
        stopped,
    ));
    let watching = Arc::clone(&shared.membership).run();
    work.push(tokio::spawn(unless(
        shutdown::requested(stopped.clone()),
        watching,
    )));
    let parts = monitor::BrokerParts {
        config: Arc::clone(config),
        log: shared.log.clone(),
        write_back: Arc::clone(&shared.write_back),
        exporters: Arc::clone(&shared.exporters),
        node: Arc::downgrade(node) as _,
    };
    let observing = monitor::run(Arc::clone(router), Some(parts));
    work.push(tokio::spawn(unless(
        shutdown::requested(stopped.clone()),
        observing,
    )));
    let recording = crate::settings::record(Arc::clone(router), config.settings.clone());
    work.push(tokio::spawn(unless(
        shutdown::requested(stopped.clone()),
        recording,
    )));
    work.push(crate::clock_leap::start(router, config, stopped));
    let listeners = &config.global_listeners;
    work.push(global_listeners::start(listeners, router, stopped));
    work.push(tokio::spawn(unless(
        shutdown::requested(stopped.clone()),
        join3(
            keeper.run(),
            merge_kept(Arc::clone(router), facts),
            abandoned::merge_for_ever(shared, node),
        )
        .map(drop),
    )));
    work
}

fn keep_session(node: &ManagedNode) -> JoinSet<()> {
    let mut task = JoinSet::new();
    if let Some(store) = &node.store {
        let (owned, membership) = (Arc::clone(&store.owned), Arc::clone(&node.membership));
        task.spawn(async move {
            // A hold makes the store read-only, which must precede the first step.
            membership.hold();
            owned.run().await;
        });
    }
    task
}

fn start_write_back() -> Result<Arc<WriteBack>, BrokerError> {
    let started = WriteBack::spawn().map_err(BrokerError::system("start the write-back"));
    started.map(Arc::new)
}

/// Checks what is to happen to the backups by itself.
pub fn keeper_settings(config: &BrokerConfig) -> Result<Arc<KeeperSettings>, BrokerError> {
    let time_zone = time_zone::choose(config.settings.time_zone.as_deref());
    Ok(Arc::new(KeeperSettings::new(&config.backup, time_zone)?))
}

/// Time limit for requests of clients and operators.
pub fn request_timeout(config: &BrokerConfig) -> Duration {
    let clients = config.gateway.as_ref();
    clients.map_or(Duration::from_secs(15), |clients| clients.request_timeout)
}

fn managed(
    shared: &Shared,
    store: Option<StoreOfBroker>,
    keeper: &Arc<KeeperSettings>,
    metrics: &Arc<Metrics>,
    in_place: Arc<InPlace>,
    host: Host,
) -> Arc<ManagedNode> {
    let (config, router) = (&shared.config, &shared.router);
    if let Some(store) = &store {
        crate::store_peers::connect(&store.owned, router, &shared.membership);
    }
    let owned = store.as_ref().map(|store| Arc::clone(&store.owned));
    Arc::new_cyclic(|node| ManagedNode {
        scaling: scaling::open(host, &shared.record, node.clone()),
        partitions: Arc::clone(&router.local.partitions),
        router: Arc::clone(router),
        store,
        unused_chunks: UnusedChunks::new(config.node_id),
        keeper: Arc::clone(keeper),
        backups_enabled: config.backup.enabled,
        is_drill: config.is_drill,
        drill_store: drill::open_store(config),
        metrics: Arc::clone(metrics),
        exporters: Arc::clone(&shared.exporters),
        exporter_control: Arc::clone(&shared.exporter_control),
        record: Arc::clone(&shared.record),
        log: shared.log.clone(),
        data: shared.data.path().to_owned(),
        store_directory: config
            .backup
            .store
            .as_ref()
            .and_then(crate::file_modes::base_path),
        started_at_ms: now_ms(),
        cluster: config.cluster.clone(),
        site: PrimarySite::new(shared, owned, &in_place),
        in_place,
        membership: Arc::clone(&shared.membership),
        restorations: Restorations::new(config, request_timeout(config)),
        listening_since: OnceLock::new(),
    })
}

fn management_api(
    config: &BrokerConfig,
    node: &Arc<ManagedNode>,
    environment: &Environment,
    checks: &Arc<Checks>,
) -> (Arc<Api>, Arc<ProtectionMonitor>) {
    let monitor = ProtectionMonitor::new(&node.router, config.checks, Some(&config.data.directory));
    let exposure = exposure(&config.management);
    let time_limit = request_timeout(config);
    let admin = Arc::new(AdminService::new(node, config, time_limit, checks));
    let loggers = environment.loggers.clone();
    let node = monitor.report_in(node.clone());
    let api = Api::of_broker(node, admin, loggers, &exposure, time_limit);
    (Arc::new(api), monitor)
}

/// Serves operators and clients; certificates can be renewed at any time.
pub async fn serve(
    config: &BrokerConfig,
    network: &Network,
    (api, (calls, certificates)): (Api, (Arc<CallStats>, &Arc<Certificates>)),
    monitor: Arc<ProtectionMonitor>,
) -> Result<(Listening, Apis), BrokerError> {
    let mut apis = Apis {
        stop: watch::Sender::new(false),
        servers: Vec::new(),
        monitor: Arc::clone(&monitor),
    };
    let (stopped, servers) = (&apis.stop.subscribe(), &mut apis.servers);
    let management = serve_management(
        network,
        (&config.management, config.gateway.as_ref()),
        api.clone(),
        &monitor,
        certificates,
        stopped,
        servers,
    )
    .await?;
    let mut listening = Listening {
        gateway: None,
        rest: None,
        management,
    };
    if let Some(clients) = &config.gateway {
        let counted = (calls, &**certificates);
        let (gateway, rest) = serve_clients(
            network,
            (clients, &config.management),
            (&monitor, &api),
            counted,
            stopped,
            servers,
        )
        .await?;
        (listening.gateway, listening.rest) = (Some(gateway), rest);
    }
    let watched = Arc::clone(certificates).watch(stopped.clone());
    servers.push(tokio::spawn(watched));
    Ok((listening, apis))
}

fn open_fence(
    config: &BrokerConfig,
    router: &Router,
    data: &DataDir,
) -> Result<Arc<FenceFile>, BrokerError> {
    if config.is_drill {
        router.local.raise_fence(drill::NO_FENCE);
        router.local.introducer.set_drill();
    }
    let opened = FenceFile::open(&router.local, data.path()).map(Arc::new);
    opened.map_err(|error| BrokerError::DataDirectory(error.to_string()))
}

// Every batch must fit into the log and into a frame, or its partition would propose it for ever.
// Writes after an evaluation's last record are limited separately, hence twice its limit. The
// margins are for incompressible data, and for the entries that are sent before this one.
const _: () = {
    let batch = skep_partition::limits::BATCH_BYTES_MAX + 2 * skep_state::EVALUATION_BYTES_MAX;
    let entry = skep_log::limits::ENTRY_BYTES_MAX;
    assert!(batch + batch / 100 <= entry);
    assert!(entry + (2 << 20) <= skep_transport::limits::PAYLOAD_BYTES_MAX);
};

fn open_log(config: &BrokerConfig, data: &DataDir) -> Result<LogStore, BrokerError> {
    let options = LogOptions {
        segment_bytes: config.data.log_segment_bytes,
        marks: Some(data.log_marks()),
        cache_bytes: LogOptions::default()
            .cache_bytes
            .min(config.memory.replay() / config.local_partitions()),
        ..LogOptions::default()
    };
    let (log, report) = LogStore::open(Arc::new(RealFiles), &data.log(), options)?;
    debug!(
        segments = report.segments,
        batches = report.batches,
        "opened the log"
    );
    if let Some(tail) = report.torn_tail {
        info!(file = %tail.file.display(), offset = tail.offset, "dropped an incomplete write at the end of the log");
    }
    for damage in report.damaged {
        warn!("{damage}");
    }
    Ok(log)
}

/// Lets background work give way to commands that are written to the log. Polls in vain are not.
fn govern_by(log: &LogStore) -> Result<Governed, BrokerError> {
    let log = log.clone();
    let commands = move || {
        let stats = log.stats();
        Commands {
            done: stats.frames,
            are_waiting: stats.is_awaited,
        }
    };
    skep_governor::govern(commands).map_err(BrokerError::system("start the governor"))
}

/// Waits until the log accepts no more entries. The next start determines what has reached the
/// disk.
async fn log_failed(log: &LogStore) -> String {
    loop {
        if let LogStatus::Failed(error) = log.status() {
            return error.to_string();
        }
        tokio::time::sleep(LOG_INTERVAL).await;
    }
}

fn backup_settings(
    config: &BrokerConfig,
    store: &StoreOfBroker,
    metrics: &Metrics,
) -> BackupSettings {
    BackupSettings {
        store: store.blobs.clone(),
        owned: Some(Arc::clone(&store.owned)),
        cluster_id: config.cluster_name.clone(),
        cluster: config.cluster.clone(),
        node_id: config.node_id,
        limits: config.backup.upload,
        upload_from: config.backup.upload_from,
        listings: Listings::default(),
        runtime: Handle::current(),
        metrics: metrics.backups.clone(),
    }
}

fn start_disk_watch(
    config: &BrokerConfig,
    data: &DataDir,
    log: &LogStore,
    local: &Arc<LocalPartitions>,
) -> Result<(mpsc::Sender<()>, std::thread::JoinHandle<()>), BrokerError> {
    let (stop, stopped) = mpsc::channel();
    let (directory, limit) = (data.path().to_owned(), config.data.free_space_bytes);
    let (log, local) = (log.clone(), Arc::clone(local));
    let thread = std::thread::Builder::new()
        .name("disk-watch".to_owned())
        .spawn(move || {
            disk::watch(
                directory,
                limit,
                || matches!(log.status(), LogStatus::Full(_)),
                &local,
                &stopped,
            )
        })
        .map_err(BrokerError::system("start the disk watch"))?;
    Ok((stop, thread))
}

/// Watches for a standby that takes over, and maintains the backup store until one does.
fn watch_site(
    config: &BrokerConfig,
    node: &Arc<ManagedNode>,
    checks: Arc<Checks>,
    stopped: &watch::Receiver<bool>,
) -> Vec<JoinHandle<()>> {
    let (end, ended) = watch::channel(false);
    let maintaining = node
        .store
        .clone()
        .filter(|_| node.site.superseded().now_or_never().is_none())
        .map(|store| maintain_store(store, config, (node, checks), &ended));
    let (node, stopped) = (Arc::clone(node), shutdown::requested(stopped.clone()));
    let watching = tokio::spawn(async move {
        let superseded = node.site.superseded().map(|()| end.send_replace(true));
        unless(stopped, join(node.site.run(), superseded).map(drop)).await;
        end.send_replace(true);
    });
    maintaining
        .into_iter()
        .flatten()
        .chain([watching])
        .collect()
}

/// Checks the backup store, keeps its backups, and deletes unused chunks from it, until `stopped`.
fn maintain_store(
    store: StoreOfBroker,
    config: &BrokerConfig,
    (node, checks): (&Arc<ManagedNode>, Arc<Checks>),
    stopped: &watch::Receiver<bool>,
) -> [JoinHandle<()>; 5] {
    let kept = (&store.blobs, &node.keeper, &node.metrics.kept);
    let [keeping, reading, monitoring] = scheduler::start(node, kept, stopped);

    let collecting = collect_now_and_then(Arc::clone(node), store.blobs.clone(), stopped.clone());
    let allow_unencrypted = config.backup.allow_unencrypted;
    let (membership, keeper) = (Arc::clone(&node.membership), Arc::clone(node));
    let (record, id, configured) = (
        Arc::clone(&node.record),
        config.node_id,
        config.cluster.configured.numbers(),
    );
    let looking = unless(shutdown::requested(stopped.clone()), async move {
        membership.released().await;
        let checking = async {
            look_after(store.clone()).await;
            watch_encryption(store.clone(), allow_unencrypted).await;
        };
        // Backups do not wait for the check, so neither may their layout.
        let layouts = record_layouts(&store, id, configured, || record.layout_to_store());
        let kept = (&store.blobs, &*keeper.keeper, &keeper.metrics.kept);
        futures::join!(checking, layouts, checks.follow_schedule(&*keeper, kept));
    });
    let [looking, collecting] = [tokio::spawn(looking), tokio::spawn(collecting)];
    [keeping, reading, monitoring, looking, collecting]
}

/// Collects unused chunks until the broker stops. A running collection is then abandoned, as in a
/// crash; the next one continues it.
async fn collect_now_and_then(
    node: Arc<ManagedNode>,
    store: BlobRef,
    stopped: watch::Receiver<bool>,
) {
    let collect = || async {
        if node.router.local.node.clock.allows_deletion() {
            node.unused_chunks.collect(store.clone()).await;
        }
    };
    every(COLLECT_INTERVAL, collect, shutdown::requested(stopped)).await;
}
