//! The exporters of this node: starts them with each partition, notifies them of committed entries,
//! and pauses or resumes all of them.

mod configured;
pub(crate) mod identity;
pub(crate) mod lineage;
mod moves;
mod replication;
mod stored;

use std::collections::{BTreeMap, BTreeSet};

use std::ops::RangeInclusive;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use skep_backup_service::store::OwnedStore;
use skep_config::{BrokerConfig, ClusterConfig, WhenBehind};
use skep_data_dir::DataDir;
use skep_exporter::limits::{FOLLOW, JOIN_TIMEOUT, READ_BYTES, STOP_TIMEOUT};
use skep_exporter::thread::ExporterThread;
use skep_exporter::{
    CheckpointStore, Feed, Lineage, Monitor, OtherReplicas, Phase, Policy, Progress, Publisher,
    Replay, Retained, RowBacklog, SinkKind, Source, Status, Worker,
};
use skep_partition::{Bookkeeping, Inspection, LocalPosition, next_after};

use skep_protocol::{FeatureLevel, Index, PartitionId, Position, TimelineName};
use skep_raft::{Retention, Subscribers, Subscription};
use tokio::runtime::Handle;
use tracing::{info, warn};

use crate::committed_log::Log;
use crate::error::StartError;
use crate::exporters::configured::Configured;
use crate::exporters::identity::Identity;
use crate::exporters::lineage::StoreLineage;
use crate::exporters::stored::StoredCheckpoints;
use crate::log_share::{disk_bytes, held_bytes_max};

pub use configured::{RESTARTED, drop_unusable_traces};

/// All exporters of a node.
pub struct Exporters {
    configured: Vec<Configured>,
    /// Identifies the data directory on this machine.
    volume: u64,
    cluster: ClusterConfig,
    node_id: u32,
    has_index: bool,
    running: Mutex<Running>,
    timeline: Arc<Mutex<TimelineName>>,
    store: Option<Arc<OwnedStore>>,
    identity: Option<Identity>,
    is_restored_elsewhere: bool,
    /// The key of the log from which the data was restored.
    parent: Option<String>,
    /// The partitions that this restore has added.
    added: RangeInclusive<u32>,
    is_continuous: bool,
    is_index_backed_up: bool,
    runtime: Handle,
    /// The configured size of the log that is always kept for an exporter.
    log_bytes: Option<u64>,
    disk_bytes: u64,
    when_behind: WhenBehind,
}

#[derive(Default)]
struct Running {
    /// The cluster's phase, as far as it is known.
    phase: Phase,
    /// The phase of the feeds, which pause while the cluster's may be outdated.
    feed_phase: Phase,
    feeds: Vec<(PartitionId, String, Arc<Feed>)>,
    /// Each with how long a stop waits for it.
    threads: Vec<(PartitionId, ExporterThread, Duration)>,
    /// Each ends when its sender is dropped.
    publishers: Vec<(PartitionId, ExporterThread, Sender<()>)>,
    controls: BTreeMap<String, Control>,
    seen: Vec<Seen>,
}

/// What operators have decided for an exporter.
#[derive(Debug, Clone, Default)]
pub struct Control {
    /// The id of the change that has last enabled or disabled it.
    pub change_id: u64,
    /// Whether it is enabled.
    pub is_enabled: bool,
    /// The replay that is to run.
    pub replay: Option<Replay>,
    /// The partition, id and last position of its acknowledged gaps.
    pub acknowledged_gaps: BTreeSet<(u32, u64, i64)>,
}

impl Control {
    fn apply(&self, seen: &Seen) {
        let gaps = self
            .acknowledged_gaps
            .iter()
            .filter(|gap| gap.0 == seen.partition.0);
        seen.status
            .acknowledge_gaps(gaps.map(|gap| (gap.1, gap.2)).collect());
        seen.status.set_change(self.change_id);
    }
}

/// An exporter of one partition, with its status.
#[derive(Clone)]
pub struct Seen {
    /// The exporter.
    pub id: String,
    /// The partition.
    pub partition: PartitionId,
    /// Its status.
    pub status: Arc<Status>,
    /// What it is to do.
    pub feed: Arc<Feed>,
    /// The partition's timelines and log archive.
    pub lineage: Arc<dyn Lineage>,
    /// The same, with access to the backups.
    pub(crate) store: Arc<StoreLineage>,
    pub(crate) checkpoints: Arc<dyn CheckpointStore>,
    kind: SinkKind,
    log: Arc<Subscription>,
    others: Arc<dyn OtherReplicas>,
}

/// The state of a replica before it applies any entry.
#[derive(Clone, Copy)]
pub(crate) struct Opened {
    pub begin: Progress,
    pub level: FeatureLevel,
}

/// The subscriptions of a partition's exporters, in the order of the configuration.
pub struct Subscribed(Vec<(Arc<Feed>, Arc<Subscription>)>);

impl Seen {
    fn monitor(self, policy: Policy, mut backlog: Option<RowBacklog>, is_index_backed_up: bool) {
        let watched = (Arc::clone(&self.feed), self.status);
        let mut monitor = Monitor::new(Box::new(Log(self.log)), watched, self.lineage, policy);
        let mut was_failing = false;
        while !self.feed.stops_within(FOLLOW) {
            let checked = monitor.check();
            let backlog = backlog.as_mut().filter(|_| self.feed.orders().is_enabled);
            let checked = checked.and(backlog.map_or(Ok(()), |one| one.check(is_index_backed_up)));
            if let (Err(reason), false) = (&checked, was_failing) {
                warn!(
                    partition = self.partition.0,
                    exporter = self.id,
                    reason,
                    "cannot adjust what is kept for an exporter"
                );
            }
            was_failing = checked.is_err();
        }
    }

    /// Number of committed log entries that are kept for it.
    pub fn held(&self) -> i64 {
        let end = self.log.end();
        end.0.saturating_sub(self.log.released().0) as i64
    }
}

/// The combined status of a partition's exporters.
pub struct Together {
    /// Position up to which the output of all is durable; `None` if there are no exporters.
    pub exported: Option<Position>,
    /// Why some of them are stuck, if they are.
    pub failure: Option<String>,
}

impl Exporters {
    /// Checks the configuration, and locks the exporters' directories. Each record gets the
    /// value that `timeline` has when the record is exported.
    pub fn open(
        config: &BrokerConfig,
        data: &DataDir,
        timeline: Arc<Mutex<TimelineName>>,
        store: Option<Arc<OwnedStore>>,
    ) -> Result<Exporters, StartError> {
        let disk_bytes =
            disk_bytes(data.path()).map_err(StartError::system("measure the disk".to_owned()))?;
        let volume = identity::volume(data);
        Ok(Exporters {
            configured: Configured::all(config)?,
            volume: volume.map_err(StartError::system("identify the data directory".to_owned()))?,
            cluster: config.cluster.clone(),
            node_id: config.node_id,
            has_index: config.index.is_some(),
            store,
            identity: Identity::read(config, data),
            is_restored_elsewhere: data.restored().is_some() && !data.keeps_replaced_data(),
            parent: data.restored().and_then(|marker| marker.timeline.clone()),
            added: data.restored().map_or(0..=0, |marker| {
                marker
                    .partition_count
                    .saturating_sub(marker.added_partitions)
                    + 1..=marker.partition_count
            }),
            is_continuous: config.backup.continuous.is_some(),
            is_index_backed_up: config.index.as_ref().is_some_and(|index| index.backup),
            runtime: Handle::current(),
            log_bytes: config.exporting.log_bytes_max,
            disk_bytes,
            when_behind: config.exporting.when_behind,
            running: Mutex::default(),
            timeline,
        })
    }

    /// Checks that the configured exporters could start.
    pub fn check(config: &BrokerConfig) -> Result<(), StartError> {
        Configured::all(config).map(drop)
    }

    /// Subscribes every exporter to a partition's committed log.
    pub fn subscribe(&self, partition: PartitionId, subscribers: &mut Subscribers) -> Subscribed {
        let each = self.configured.iter().map(|Configured { id, .. }| {
            let feed = Arc::new(Feed::new(subscribers.applied_end()));
            feed.set_leads(self.is_alone(partition));
            let mut running = self.running();
            feed.set_phase(running.feed_phase);
            if let Some(control) = running.controls.get(id) {
                feed.control(control.is_enabled, control.replay);
            }
            running
                .feeds
                .push((partition, id.clone(), Arc::clone(&feed)));
            let notified = Arc::clone(&feed);
            let listener = Box::new(move |index, bytes| notified.committed(index, bytes));
            (feed, subscribers.subscribe(Retention::Unlimited, listener))
        });
        Subscribed(each.collect())
    }

    /// Starts a partition's exporters. `opened` is the state of the replica before it applies any
    /// entry.
    pub fn start(
        &self,
        partition: PartitionId,
        data: &DataDir,
        subscribed: Subscribed,
        others: &Arc<dyn OtherReplicas>,
        opened: &Inspection<'_>,
    ) -> Result<(), StartError> {
        let begin = progress(opened.bookkeeping, opened.log_id);
        let level = opened.bookkeeping.feature_level();
        self.start_at(partition, data, subscribed, others, Opened { begin, level })
    }

    pub(crate) fn start_at(
        &self,
        partition: PartitionId,
        data: &DataDir,
        subscribed: Subscribed,
        others: &Arc<dyn OtherReplicas>,
        opened: Opened,
    ) -> Result<(), StartError> {
        let Some((_, log)) = subscribed.0.first() else {
            return Ok(());
        };
        let store = self.lineage(partition, Arc::clone(log));
        for (configured, (feed, log)) in self.configured.iter().zip(subscribed.0) {
            let (id, begin) = (&configured.id, opened.begin);
            let path = data.export_position(partition.0, id);
            let source = Source {
                partition,
                log: Box::new(Log(Arc::clone(&log))),
                begin,
                position: path.clone(),
            };
            let failed = |source| StartError::Exporter {
                id: id.clone(),
                source,
            };
            let worker = configured.worker(source, Arc::clone(&self.timeline));
            let worker = worker.transpose().map_err(failed)?;
            let seen = Seen {
                id: id.clone(),
                partition,
                status: match &worker {
                    Some(worker) => worker.status(),
                    None => Arc::new(Status::of_rows(&path, begin).map_err(failed)?),
                },
                feed,
                lineage: Arc::<StoreLineage>::clone(&store),
                store: Arc::clone(&store),
                checkpoints: Arc::new(StoredCheckpoints {
                    lineage: Arc::clone(&store),
                    exporter: id.clone(),
                    parent: self.parent.clone(),
                }),
                kind: configured.kind(),
                log,
                others: Arc::clone(others),
            };
            self.register(&seen, opened.level);
            self.spawn(seen, worker)
                .map_err(StartError::system(format!("start the exporter '{id}'")))?;
        }
        Ok(())
    }

    /// Lists an exporter, and gives it what this node knows.
    fn register(&self, seen: &Seen, level: FeatureLevel) {
        seen.status.set_volume(self.volume);
        // The level from which such an exporter has left its position in the backup store.
        let stored_from = match seen.kind {
            SinkKind::Stream | SinkKind::Telemetry => FeatureLevel::UNRECORDED,
            SinkKind::Files => FeatureLevel::V3,
            SinkKind::Records | SinkKind::Rows => FeatureLevel::V4,
        };
        if level < stored_from && !seen.store.is_added {
            seen.status.may_predate_restore();
        }
        let mut running = self.running();
        if let Some(control) = running.controls.get(&seen.id) {
            control.apply(seen);
        }
        running.seen.push(seen.clone());
    }

    /// Runs work that ends with the feeds of a partition.
    pub(crate) fn run(
        &self,
        partition: PartitionId,
        name: String,
        work: impl FnOnce() + Send + 'static,
    ) -> std::io::Result<()> {
        let thread = ExporterThread::run(name, work)?;
        self.running()
            .threads
            .push((partition, thread, JOIN_TIMEOUT));
        Ok(())
    }

    /// Whether no other broker has a replica. The exporters then need no leadership, and so go on
    /// while the replica stops or has failed.
    fn is_alone(&self, partition: PartitionId) -> bool {
        self.cluster.layout().replicas_with_learner(partition.0) == [self.node_id]
    }

    fn policy(&self, kind: SinkKind) -> Policy {
        let layout = self.cluster.layout();
        let replicas = u64::from(layout.partition_count()) * u64::from(layout.replication_factor);
        let here = replicas.div_ceil(u64::from(layout.size().max(1))).max(1);
        let share = held_bytes_max(self.disk_bytes / here);
        Policy {
            log_bytes: (kind != SinkKind::Rows).then_some(self.log_bytes.unwrap_or(share)),
            allows_gaps: self.when_behind == WhenBehind::Gap,
            kind,
        }
    }

    /// Starts the threads of an exporter. That of an exporter of rows follows the index's.
    fn spawn(&self, seen: Seen, worker: Option<Worker>) -> std::io::Result<()> {
        let (id, partition, kind) = (seen.id.clone(), seen.partition, seen.kind);
        let checkpoints = (kind != SinkKind::Telemetry).then(|| seen.checkpoints.clone());
        if let Some(store) = checkpoints.clone().filter(|_| self.store.is_some()) {
            let publisher = Publisher::new(store, seen.status.clone(), kind);
            let (feed, (running, stop)) = (Arc::clone(&seen.feed), channel());
            let name = format!("publish-{partition}-{id}");
            let thread = ExporterThread::run(name, move || publisher.run(&feed, &stop))?;
            self.running().publishers.push((partition, thread, running));
        }
        if let Some(mut worker) = worker {
            worker.set_replicas(id.clone(), Arc::clone(&seen.others));
            worker.set_lineage(Arc::clone(&seen.lineage), checkpoints);
            info!(
                partition = partition.0,
                exporter = id,
                position = seen.status.acknowledged().0,
                "exporting the records after this position"
            );
            let name = format!("export-{partition}-{id}");
            let thread = ExporterThread::spawn(name, worker, Arc::clone(&seen.feed))?;
            let patience = match kind.keeps_position() {
                true => JOIN_TIMEOUT,
                false => STOP_TIMEOUT + JOIN_TIMEOUT,
            };
            self.running().threads.push((partition, thread, patience));
        }
        let has_backlog = kind == SinkKind::Rows && seen.lineage.has_archive();
        let backlog =
            has_backlog.then(|| RowBacklog::new(seen.status.clone(), seen.lineage.clone()));
        let (policy, is_index_backed_up) = (self.policy(kind), self.is_index_backed_up);
        let monitor = move || seen.monitor(policy, backlog, is_index_backed_up);
        self.run(partition, format!("lag-{partition}-{id}"), monitor)
    }

    pub(crate) fn lineage(
        &self,
        partition: PartitionId,
        log: Arc<Subscription>,
    ) -> Arc<StoreLineage> {
        Arc::new(StoreLineage {
            partition,
            cluster: self.cluster.clone(),
            index: match self.has_index {
                true => OnceLock::new(),
                false => OnceLock::from(None),
            },
            timeline: Arc::clone(&self.timeline),
            store: self.store.clone(),
            identity: self.identity.clone(),
            is_restored_elsewhere: self.is_restored_elsewhere,
            is_added: self.added.contains(&partition.0),
            is_continuous: self.is_continuous,
            runtime: self.runtime.clone(),
            head: Mutex::default(),
            log,
            is_verified: AtomicBool::new(false),
            other_log: OnceLock::new(),
        })
    }

    /// Controls an exporter on all partitions, also on those that start later. It never waits for the
    /// exporter.
    pub fn control(&self, id: &str, control: Control) {
        let mut running = self.running();
        for seen in running.seen.iter().filter(|seen| seen.id == id) {
            control.apply(seen);
        }
        for (_, _, feed) in running.feeds.iter().filter(|(_, of, _)| of == id) {
            feed.control(control.is_enabled, control.replay);
        }
        running.controls.insert(id.to_owned(), control);
    }

    /// Notes the id in the cluster record.
    pub fn set_cluster_id(&self, id: &str) {
        self.identity.iter().for_each(|own| own.set_cluster(id));
    }

    /// The id under which a cluster that began as a single broker exports rows, if it does. The
    /// cluster records it for brokers that are added.
    pub fn origin(&self) -> Option<u64> {
        let has_rows = self.configured.iter().any(|one| !one.reads_log());
        self.identity.as_ref().filter(|_| has_rows)?.unique()
    }

    /// Takes over the recorded [`Exporters::origin`].
    pub fn set_origin(&self, id: u64) {
        if let Some(identity) = &self.identity {
            identity.set_unique(id);
        }
    }

    /// Notes whether this node leads a partition: only the leader's exporters export.
    pub fn set_leads(&self, partition: PartitionId, leads: bool) {
        let leads = leads || self.is_alone(partition);
        for (of, _, feed) in &self.running().feeds {
            if *of == partition {
                feed.set_leads(leads);
            }
        }
    }

    /// Reads entries for the exporter of another replica, whose own log lacks them. Fails if this
    /// replica cannot tell yet whether it has them.
    pub fn retained(
        &self,
        partition: PartitionId,
        id: &str,
        from: Index,
    ) -> std::io::Result<Retained> {
        if !self.configured.iter().any(|one| one.id == id) {
            return Ok(Retained::default());
        }
        let not_ready = || std::io::Error::other("the replica is starting or catching up");
        let mut all = self.all().into_iter();
        let seen = all.find(|seen| seen.partition == partition && seen.id == id);
        let Seen { log, status, .. } = seen.ok_or_else(not_ready)?;
        let mut entries = log.read(from, log.end(), READ_BYTES)?;
        let first = log.first()?;
        if first > from {
            entries.clear();
        } else if entries.is_empty() {
            return Err(not_ready());
        }
        Ok(Retained {
            entries: entries.into_iter().map(|(_, entry)| entry).collect(),
            durable: status.shared(),
            first: Some(first),
        })
    }

    /// Notes that a snapshot has replaced a replica's state. Its log starts after the snapshot, so
    /// its exporters read earlier entries from other replicas.
    pub fn begin_after(
        &self,
        partition: PartitionId,
        applied: &Bookkeeping,
        log_id: LocalPosition,
    ) {
        let running = self.running();
        for seen in running
            .seen
            .iter()
            .filter(|seen| seen.partition == partition)
        {
            seen.status.log_begins_after(progress(applied, log_id));
        }
    }

    /// Pauses or resumes exporting. Nothing is exported unless the phase `is_current`.
    pub fn set_phase(&self, phase: Phase, is_current: bool) {
        let mut running = self.running();
        if std::mem::replace(&mut running.phase, phase) != phase {
            info!(phase = phase.name(), "exporting");
        }
        running.feed_phase = if is_current { phase } else { Phase::Paused };
        for (_, _, feed) in &running.feeds {
            feed.set_phase(running.feed_phase);
        }
    }

    /// Whether exporting is paused.
    pub fn phase(&self) -> Phase {
        self.running().phase
    }

    /// The timeline that exported records name.
    pub fn timeline(&self) -> TimelineName {
        *self.timeline.lock()
    }

    /// The backup store, if one is configured.
    pub fn store(&self) -> Option<&OwnedStore> {
        self.store.as_deref()
    }

    /// All exporters of all partitions.
    pub fn all(&self) -> Vec<Seen> {
        self.running().seen.clone()
    }

    /// The combined status of a partition's exporters.
    pub fn of(&self, partition: PartitionId) -> Together {
        let running = self.running();
        let seen = running
            .seen
            .iter()
            .filter(|seen| seen.partition == partition)
            .filter(|seen| seen.feed.orders().is_enabled && !seen.status.is_handed_over());
        let failures = seen.clone().filter_map(|seen| {
            let failure = seen.status.failure()?;
            Some(format!("{}: {failure}", seen.id))
        });
        let failure = failures.collect::<Vec<_>>().join("; ");
        Together {
            exported: seen.map(|seen| seen.status.acknowledged()).min(),
            failure: (!failure.is_empty()).then_some(failure),
        }
    }

    /// What will stop an exporter later, unless an operator acts.
    pub fn warning(&self) -> Option<String> {
        self.running()
            .seen
            .iter()
            .find_map(|seen| Some(format!("{}: {}", seen.id, seen.status.warning()?)))
    }

    fn running(&self) -> MutexGuard<'_, Running> {
        self.running.lock()
    }
}

fn progress(applied: &Bookkeeping, log_id: LocalPosition) -> Progress {
    Progress {
        next: next_after(log_id),
        epoch: applied.epoch(),
        sequence: applied.sequence(),
        position: applied.position(),
    }
}
