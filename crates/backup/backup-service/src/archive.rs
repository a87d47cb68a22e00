//! Stores the committed log of each partition in the backup store, so that every second can be
//! restored. `skep_backup::journal` has the format and the reading side.
//!
//! The leader of a partition stores what was committed after each interval, on a thread of its own.
//! The next leader goes on where the stored journal ends.
//!
//! **Invariants**
//! - Processing never waits for the journal. Every replica keeps its log until it is stored, but not
//!   more than a limit; then the journal has a gap, and later moments need a new backup.
//! - What is stored was committed, so two leaders store the same log.
//! - A gap is visible in the store itself, as missing entries.

mod control;
mod lag;
pub mod log;
mod read_back;
mod shown;
#[cfg(test)]
mod tests;
mod worker;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use antidote::{Mutex, MutexGuard};

pub use skep_admin::ArchiveProgress;
use skep_config::{BrokerConfig, ClusterConfig, ContinuousConfig};
use skep_data_dir::DataDir;
use skep_partition::{Inbox, Inspection};
use skep_protocol::node_message::ExporterStatus;
use skep_protocol::{CutId, Epoch, Index, PartitionId, Position, Sequence};
use skep_raft::{Retention, Subscribers};
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tracing::{error, warn};

use crate::archive::control::Control;
use crate::archive::lag::ESTIMATE_MS_MIN;
pub use crate::archive::lag::{ArchivedCut, Lag};
use crate::archive::log::Log;
use crate::archive::read_back::ReadBack;
use crate::archive::shown::Shown;
use crate::archive::worker::{Thread, Worker};
use crate::settings::BackupSettings;

/// Bytes of the log that are kept for the journal of one partition, on a large disk.
const HELD_BYTES_MAX: u64 = 4 << 30;
/// The same on a small disk.
const HELD_BYTES_MIN: u64 = 64 << 20;
/// The part of the disk that may be kept for all journals of a node.
const PART_OF_DISK: u64 = 8;

/// Segments of all partitions that are in memory at the same time, with up to 20 MB each. More would
/// not be stored sooner after the store was away.
const SEGMENTS_IN_MEMORY: usize = 8;

/// The name under which leaders tell other replicas how far a journal is. No exporter can have it,
/// since names of exporters are names of files.
const TOLD_AS: &str = "/journal";
/// The name under which they report the latest archived cut.
const CUT_TOLD_AS: &str = "/archived-cut";

/// The metrics of one replica's archiver.
#[derive(Debug, Clone)]
pub struct ArchiveStats {
    /// The partition.
    pub partition: PartitionId,
    /// Whether this node leads it.
    pub leads: bool,
    /// On a follower, the lag is an estimate.
    pub progress: ArchiveProgress,
    /// Bytes committed during this leadership that are not archived.
    pub pending_bytes: u64,
    /// Segments that this node has stored.
    pub segments: u64,
    /// Their length.
    pub stored_bytes: u64,
}

/// The journals of a node's partitions.
pub struct Journals {
    running: Mutex<Vec<Running>>,
    in_memory: Arc<Semaphore>,
}

impl Default for Journals {
    fn default() -> Journals {
        Journals {
            running: Mutex::default(),
            in_memory: Arc::new(Semaphore::new(SEGMENTS_IN_MEMORY)),
        }
    }
}

struct Running {
    partition: PartitionId,
    log: Log,
    position: PathBuf,
    cluster: ClusterConfig,
    /// The index before which the leader has reported all entries as archived.
    heard_end: AtomicU64,
    control: Arc<Control>,
    shown: Arc<Shown>,
    thread: Option<Thread>,
    read_back: Option<JoinHandle<()>>,
}

impl Running {
    fn progress(&self) -> ArchiveProgress {
        let partitions = self.cluster.layout().partition_count();
        self.shown.lag().set_partition_count(partitions);
        let lag_ms = self.shown.lag_ms(&self.log);
        ArchiveProgress {
            lag_ms: match self.control.told().leads {
                true => lag_ms,
                // A follower does not know everything that is committed.
                false => lag_ms.max(ESTIMATE_MS_MIN),
            },
            next_index: self.shown.next_index.load(Ordering::Relaxed),
            gaps: self.shown.gaps.load(Ordering::Relaxed),
            failure: self.shown.failure(),
        }
    }

    fn load_position(&self) {
        // A position beyond the log may belong to a log that was reset.
        let end = self.log.0.appended_end().unwrap_or(Index(0));
        match ArchivedCut::load(&self.position) {
            Ok(cut) => self
                .shown
                .lag()
                .set_archived(cut.filter(|cut| cut.index < end)),
            Err(error) => {
                warn!(file = %self.position.display(), %error, "the archive position cannot be read; the archive lag is estimated until a cut is archived");
            }
        }
    }
}

impl Journals {
    /// Subscribes a partition's archive to its committed log.
    pub fn subscribe(
        &self,
        config: &BrokerConfig,
        partition: PartitionId,
        data: &DataDir,
        subscribers: &mut Subscribers,
    ) {
        let held = held_bytes_max(config);
        let control = Arc::<Control>::default();
        let notified = Arc::clone(&control);
        let listener = Box::new(move |_, length| notified.count(length));
        let lag = Lag::new(config.partitions_count(), config.controls_clock);
        self.running().push(Running {
            partition,
            log: Log(subscribers.subscribe(Retention::Bytes(held), listener)),
            position: data.partition(partition.0).with_extension("archived"),
            cluster: config.cluster.clone(),
            heard_end: AtomicU64::new(0),
            control,
            shown: Arc::new(Shown::new(lag)),
            thread: None,
            read_back: None,
        });
    }

    /// Starts the journal of a partition. If that fails, the partition goes on without.
    pub fn start(
        &self,
        partition: PartitionId,
        (continuous, settings): (ContinuousConfig, BackupSettings),
        inbox: Inbox,
        opened: &Inspection<'_>,
    ) {
        let mut running = self.running();
        let Some(one) = running.iter_mut().find(|one| one.partition == partition) else {
            return;
        };
        one.load_position();
        let read_back = ReadBack {
            partition,
            settings: settings.clone(),
            control: Arc::clone(&one.control),
            log: one.log.clone(),
        };
        one.read_back = Some(settings.runtime.spawn(read_back.run()));
        let worker = Worker {
            partition,
            continuous,
            settings,
            log: one.log.clone(),
            position: one.position.clone(),
            inbox,
            begin: worker::beginning(opened),
            opened: worker::place_of(opened).ok(),
            control: Arc::clone(&one.control),
            shown: Arc::clone(&one.shown),
            in_memory: Arc::clone(&self.in_memory),
        };
        match worker.spawn() {
            Ok(thread) => one.thread = Some(thread),
            Err(error) => {
                one.shown.set_failure(Some(error.to_string()));
                error!(partition = partition.0, %error, "the journal cannot be stored, because its thread does not start");
            }
        }
    }

    /// Notes whether this node leads a partition: only the leader stores its journal.
    pub fn set_leads(&self, partition: PartitionId, leads: bool) {
        self.with(partition, |one| {
            one.shown.next_index.store(0, Ordering::Relaxed);
            one.control.set_leads(leads);
        });
    }

    /// Archives what a partition has committed without waiting for the end of the interval.
    pub fn flush(&self, partition: PartitionId) {
        self.with(partition, |one| one.control.flush());
    }

    /// The state of a partition's archive; `None` unless this node leads and archives it.
    pub fn progress(&self, partition: PartitionId) -> Option<ArchiveProgress> {
        self.with(partition, |one| {
            one.control.told().leads.then(|| one.progress())
        })?
    }

    /// The latest cut that a partition's archive is known to have, or [`CutId::NONE`].
    pub fn archived_cut(&self, partition: PartitionId) -> CutId {
        let cut = self.with(partition, |one| one.shown.lag().archived());
        cut.flatten().map_or(CutId::NONE, |cut| cut.id)
    }

    /// How far the journals are that this node stores, for other replicas.
    pub fn durable(&self, is_led: impl Fn(PartitionId) -> bool) -> Vec<ExporterStatus> {
        let mut all = Vec::new();
        for one in self.running().iter().filter(|one| is_led(one.partition)) {
            let status = |name: &str, next, position| ExporterStatus {
                partition: one.partition,
                exporter: name.to_owned(),
                next,
                epoch: Epoch(0),
                sequence: Sequence(0),
                position: Position(position),
            };
            // Only a learner needs the end of the archive.
            let learner = one.cluster.layout().learner;
            let end = match learner.is_some_and(|it| it.partition == one.partition.0) {
                true => one.shown.next_index.load(Ordering::Relaxed),
                false => 0,
            };
            all.push(status(TOLD_AS, one.log.0.released(), end.cast_signed()));
            let archived = one.shown.lag().archived();
            all.extend(archived.map(|cut| status(CUT_TOLD_AS, cut.index, cut.id.0)));
        }
        all
    }

    /// Notes what a leader has reported, if it is about a journal.
    pub fn hear(&self, told: &ExporterStatus) {
        self.with(told.partition, |one| match told.exporter.as_str() {
            TOLD_AS => {
                one.log.0.release(told.next);
                let end = u64::try_from(told.position.0).unwrap_or(0);
                one.heard_end
                    .fetch_max(end.max(told.next.0), Ordering::Relaxed);
            }
            CUT_TOLD_AS => {
                let (id, index) = (CutId(told.position.0), told.next);
                let mut lag = one.shown.lag();
                if lag.archived().is_none_or(|known| known.id < id) {
                    lag.set_archived(Some(ArchivedCut { id, index }));
                }
            }
            _ => {}
        });
    }

    /// Why a learner that has the leader's log must not be promoted yet, asked on its broker: as
    /// leader it could not continue the archive. It does not block.
    pub fn join_obstacle(&self, partition: PartitionId) -> Option<String> {
        let lacks = self.with(partition, |one| {
            // The first entry is one of consensus.
            let end = Index(one.heard_end.load(Ordering::Relaxed).max(1));
            !one.log.0.first().is_ok_and(|first| first <= end)
        })?;
        lacks.then(|| "the log archive has yet to reach the new replica's snapshot. If this lasts, repair the backup store (see 'skep backup check-store'), or cancel the change".to_owned())
    }

    /// The metrics of all replicas of this node.
    pub fn stats(&self) -> Vec<ArchiveStats> {
        let running = self.running();
        let all = running.iter().map(|one| {
            let whole = one.shown.whole_bytes.load(Ordering::Relaxed);
            ArchiveStats {
                partition: one.partition,
                leads: one.control.told().leads,
                progress: one.progress(),
                pending_bytes: one.control.bytes().saturating_sub(whole),
                segments: one.shown.segments.load(Ordering::Relaxed),
                stored_bytes: one.shown.stored_bytes.load(Ordering::Relaxed),
            }
        });
        all.collect()
    }

    fn with<T>(&self, partition: PartitionId, read: impl FnOnce(&Running) -> T) -> Option<T> {
        let running = self.running();
        running
            .iter()
            .find(|one| one.partition == partition)
            .map(read)
    }

    /// Stores what is left and stops, within a limit.
    pub fn stop(&self) {
        self.stop_where(|_| true);
    }

    /// The same for one partition, which may then be subscribed again. It blocks.
    pub fn stop_partition(&self, partition: PartitionId) {
        self.stop_where(|of| of == partition);
    }

    fn stop_where(&self, stops: impl Fn(PartitionId) -> bool) {
        let running = Vec::from_iter(self.running().extract_if(.., |one| stops(one.partition)));
        running.iter().for_each(|one| one.control.stop());
        let reading = running.iter().filter_map(|one| one.read_back.as_ref());
        reading.for_each(JoinHandle::abort);
        let threads = running.into_iter().filter_map(|one| one.thread);
        threads.for_each(Thread::join);
    }

    fn running(&self) -> MutexGuard<'_, Vec<Running>> {
        self.running.lock()
    }
}

/// How much of a partition's log is kept on this node.
fn held_bytes_max(config: &BrokerConfig) -> u64 {
    let directory = &config.data.directory;
    let disk = match rustix::fs::statvfs(directory) {
        Ok(disk) => disk.f_blocks.saturating_mul(disk.f_frsize),
        Err(error) => {
            warn!(directory = %directory.display(), %error, "the size of the disk is unknown; little of the log is kept for the journal");
            0
        }
    };
    let here = config.local_partitions() as u64;
    (disk / PART_OF_DISK / here).clamp(HELD_BYTES_MIN, HELD_BYTES_MAX)
}
