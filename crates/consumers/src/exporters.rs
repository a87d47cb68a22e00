//! The exporters of this node: starts them with each partition, notifies them of committed entries,
//! and pauses or resumes all of them.

mod configured;
pub(crate) mod identity;
pub(crate) mod lineage;
mod moves;
mod positions;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use skep_backup_service::store::OwnedStore;
use skep_config::{BrokerConfig, ClusterConfig, WhenBehind};
use skep_data_dir::DataDir;
use skep_exporter::limits::{FOLLOW, JOIN_TIMEOUT, READ_BYTES, STOP_TIMEOUT};
use skep_exporter::thread::ExporterThread;
use skep_exporter::{
    Contest, Feed, Lineage, ListedGap, Monitor, OtherReplicas, Phase, Policy, Progress, Publisher,
    Replay, ReplayProgress, Retained, RowBacklog, Source, Status, Worker,
};
use skep_partition::{Bookkeeping, Inspection, LocalPosition, next_after};
use skep_protocol::node_message::ExporterStatus;
use skep_protocol::{Index, PartitionId, Position, TimelineName};
use skep_raft::{Retention, Subscribers, Subscription};
use tokio::runtime::Handle;
use tracing::{info, warn};

use crate::committed_log::Log;
use crate::error::StartError;
use crate::exporters::configured::Configured;
use crate::exporters::identity::Identity;
use crate::exporters::lineage::StoreLineage;
use crate::exporters::positions::Positions;
use crate::log_share::{disk_bytes, held_bytes_max};

pub use configured::RESTARTED;

/// Follows an exporter's id in a node message that has the progress of its replay.
const REPLAY: &str = "/replay";
/// The same for one of its gaps.
const GAP: &str = "/gap";
/// The same for a sink that another cluster was seen to use.
const CONTESTED: &str = "/contested";

/// All exporters of a node.
pub struct Exporters {
    configured: Vec<Configured>,
    contests: BTreeMap<String, Arc<Contest>>,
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
    /// By id: whether it is enabled, and its replay.
    controls: BTreeMap<String, (bool, Option<Replay>)>,
    /// By id: the partition, id and last position of its acknowledged gaps.
    acknowledged: BTreeMap<String, BTreeSet<(u32, u64, i64)>>,
    seen: Vec<Seen>,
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
    pub(crate) contest: Arc<Contest>,
    /// The partition's file for that contest.
    contested: PathBuf,
    log: Arc<Subscription>,
    others: Arc<dyn OtherReplicas>,
}

/// The subscriptions of a partition's exporters, in the order of the configuration.
pub struct Subscribed(Vec<(Arc<Feed>, Arc<Subscription>)>);

impl Seen {
    fn monitor(self, policy: Policy, mut backlog: Option<RowBacklog>, is_index_backed_up: bool) {
        let watched = (Arc::clone(&self.feed), self.status);
        let mut monitor = Monitor::new(Box::new(Log(self.log)), watched, self.lineage, policy);
        let mut was_failing = false;
        while !self.feed.stops_within(FOLLOW) {
            let checked = monitor.check().and(self.contest.save());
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
        let configured = Configured::all(config)?;
        let contest = |one: &Configured| (one.id.clone(), Arc::new(Contest::new(&one.id)));
        Ok(Exporters {
            contests: configured.iter().map(contest).collect(),
            configured,
            cluster: config.cluster.clone(),
            node_id: config.node_id,
            has_index: config.index.is_some(),
            store,
            identity: Identity::read(config, data),
            is_restored_elsewhere: data.restored().is_some() && !data.keeps_replaced_data(),
            parent: data.restored().and_then(|marker| marker.timeline.clone()),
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
            if let Some(&(is_enabled, replay)) = running.controls.get(id) {
                feed.control(is_enabled, replay);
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
        self.start_at(partition, data, subscribed, others, begin)
    }

    pub(crate) fn start_at(
        &self,
        partition: PartitionId,
        data: &DataDir,
        subscribed: Subscribed,
        others: &Arc<dyn OtherReplicas>,
        begin: Progress,
    ) -> Result<(), StartError> {
        let Some((_, log)) = subscribed.0.first() else {
            return Ok(());
        };
        let store = self.lineage(partition, Arc::clone(log));
        let lineage: Arc<dyn Lineage> = Arc::<StoreLineage>::clone(&store);
        for (configured, (feed, log)) in self.configured.iter().zip(subscribed.0) {
            let id = &configured.id;
            let source = Source {
                partition,
                log: Box::new(Log(Arc::clone(&log))),
                begin,
                position: data.export_position(partition.0, id),
            };
            let gaps = source.position.with_extension("gaps");
            let contest = Arc::clone(&self.contests[id]);
            let contested = source.position.with_extension("contested");
            let unread = StartError::system(format!("read {}", contested.display()));
            contest.keep_in(contested.clone()).map_err(unread)?;
            let worker = configured.worker(source, Arc::clone(&self.timeline));
            let failed = |source| StartError::Exporter {
                id: id.clone(),
                source,
            };
            let unstarted = || StartError::system(format!("start the exporter '{id}'"));
            let policy = self.policy(configured, worker.is_some());
            let (mut backlog, is_index_backed_up) = (None, self.is_index_backed_up);
            let status = if let Some(mut worker) = worker.transpose().map_err(failed)? {
                worker.set_replicas(id.clone(), Arc::clone(others));
                worker.set_contest(Arc::clone(&contest));
                worker.set_lineage(Arc::clone(&lineage)).map_err(failed)?;
                let status = worker.status();
                status.keep_gaps_in(gaps);
                self.spawn(&store, configured, worker, &feed)
                    .map_err(unstarted())?;
                status
            } else {
                let position = Position(0);
                let status = Arc::new(Status::new(Progress { position, ..begin }));
                status.inherit(begin.position);
                if lineage.has_archive() {
                    let opened = RowBacklog::open(&gaps, Arc::clone(&status), Arc::clone(&lineage));
                    backlog = Some(opened.map_err(unstarted())?);
                }
                status.keep_gaps_in(gaps);
                status
            };
            let seen = Seen {
                id: id.clone(),
                partition,
                status,
                feed,
                lineage: Arc::clone(&lineage),
                store: Arc::clone(&store),
                contest,
                contested,
                log,
                others: Arc::clone(others),
            };
            self.running().seen.push(seen.clone());
            let monitor = move || seen.monitor(policy, backlog, is_index_backed_up);
            self.run(partition, format!("lag-{partition}-{id}"), monitor)
                .map_err(unstarted())?;
        }
        Ok(())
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

    fn policy(&self, configured: &Configured, reads_log: bool) -> Policy {
        let layout = self.cluster.layout();
        let replicas = u64::from(layout.partition_count()) * u64::from(layout.replication_factor);
        let here = replicas.div_ceil(u64::from(layout.size().max(1))).max(1);
        let share = held_bytes_max(self.disk_bytes / here);
        Policy {
            log_bytes: reads_log.then_some(self.log_bytes.unwrap_or(share)),
            allows_gaps: self.when_behind == WhenBehind::Gap,
            keeps_position: configured.keeps_position(),
        }
    }

    fn spawn(
        &self,
        lineage: &Arc<StoreLineage>,
        configured: &Configured,
        mut worker: Worker,
        feed: &Arc<Feed>,
    ) -> std::io::Result<()> {
        let (id, partition) = (&configured.id, lineage.partition);
        if !configured.keeps_position() {
            let positions = Arc::new(Positions::new(Arc::clone(lineage), id, self.parent.clone()));
            worker.set_positions(Arc::<Positions>::clone(&positions))?;
            if self.store.is_some() {
                let publisher = Publisher::new(positions, Arc::clone(feed), &worker);
                let (name, (running, stop)) = (format!("publish-{partition}-{id}"), channel());
                let thread = ExporterThread::run(name, move || publisher.run(&stop))?;
                self.running().publishers.push((partition, thread, running));
            }
        }
        info!(
            partition = partition.0,
            exporter = id,
            position = worker.status().acknowledged().0,
            "exporting the records after this position"
        );
        let name = format!("export-{partition}-{id}");
        let thread = ExporterThread::spawn(name, worker, Arc::clone(feed))?;
        let patience = match configured.keeps_position() {
            true => JOIN_TIMEOUT,
            false => STOP_TIMEOUT + JOIN_TIMEOUT,
        };
        self.running().threads.push((partition, thread, patience));
        Ok(())
    }

    fn lineage(&self, partition: PartitionId, log: Arc<Subscription>) -> Arc<StoreLineage> {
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
            is_continuous: self.is_continuous,
            runtime: self.runtime.clone(),
            head: Mutex::default(),
            log,
            is_verified: AtomicBool::new(false),
        })
    }

    /// Enables or disables an exporter on all partitions, also on those that start later, and sets
    /// its replay; `None` cancels one. It never waits for the exporter.
    pub fn control(&self, id: &str, is_enabled: bool, replay: Option<Replay>) {
        let mut running = self.running();
        running.controls.insert(id.to_owned(), (is_enabled, replay));
        for (_, _, feed) in running.feeds.iter().filter(|(_, of, _)| of == id) {
            feed.control(is_enabled, replay);
        }
    }

    /// Sets the partition, id and last position of the gaps that operators have acknowledged.
    pub fn acknowledge(&self, id: &str, gaps: BTreeSet<(u32, u64, i64)>) {
        self.running().acknowledged.insert(id.to_owned(), gaps);
    }

    /// An exporter's unacknowledged gaps, and its acknowledged ones.
    pub fn gaps(&self, seen: &Seen) -> (Vec<ListedGap>, Vec<ListedGap>) {
        let running = self.running();
        let acknowledged = running.acknowledged.get(&seen.id);
        seen.status.listed_gaps().into_iter().partition(|one| {
            let key = (seen.partition.0, one.id, one.gap.last.0);
            acknowledged.is_none_or(|all| !all.contains(&key))
        })
    }

    /// Notes the id of the change that has last enabled or disabled an exporter. A new one lets it
    /// take a sink that another cluster was seen to use.
    pub fn set_change(&self, id: &str, change_id: u64) {
        if let Some(contest) = self.contests.get(id) {
            contest.set_change(change_id);
        }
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

    /// Durable progress of the exporters of these partitions, for other replicas. Gaps are sent by
    /// followers too, since the leader may have been down when they occurred.
    pub fn durable(&self, is_led: impl Fn(PartitionId) -> bool) -> Vec<ExporterStatus> {
        let running = self.running();
        let shared = running
            .seen
            .iter()
            .filter(|seen| !self.is_alone(seen.partition));
        let exported = shared.flat_map(|seen| {
            let replay = seen.status.replay().map(|replay| (REPLAY, replay.pack()));
            // An exporter of rows has no position until its sink has answered.
            let is_known = seen.status.has_position() || seen.status.acknowledged() > Position(0);
            let own = seen.status.shared().filter(|_| is_known).map(|at| ("", at));
            let both = own.into_iter().chain(replay);
            let gaps = seen
                .status
                .listed_gaps()
                .into_iter()
                .map(|gap| (GAP, gap.pack()));
            let all = gaps.chain(both.filter(|_| is_led(seen.partition)));
            let all = all.chain(seen.contest.pack().map(|packed| (CONTESTED, packed)));
            all.map(|(suffix, durable)| ExporterStatus {
                partition: seen.partition,
                exporter: format!("{}{suffix}", seen.id),
                next: durable.next,
                epoch: durable.epoch,
                sequence: durable.sequence,
                position: durable.position,
            })
        });
        exported.collect()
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

    /// Notes the progress of another node's exporter.
    pub fn hear(&self, told: &ExporterStatus) {
        let running = self.running();
        let progress = Progress {
            next: told.next,
            epoch: told.epoch,
            sequence: told.sequence,
            position: told.position,
        };
        let contested = told.exporter.strip_suffix(CONTESTED);
        if let Some(contest) = contested.and_then(|id| self.contests.get(id)) {
            contest.hear(progress);
        }
        for seen in running
            .seen
            .iter()
            .filter(|seen| seen.partition == told.partition)
        {
            match told.exporter.strip_prefix(&seen.id) {
                Some("") => seen.status.hear(progress),
                Some(GAP) => seen.status.hear_gap(ListedGap::unpack(progress)),
                Some(REPLAY) => seen.status.set_replay(ReplayProgress::unpack(progress)),
                _ => {}
            }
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
        *self.timeline.lock().unwrap_or_else(PoisonError::into_inner)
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

    fn running(&self) -> MutexGuard<'_, Running> {
        // No code that can panic runs under the lock.
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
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
