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

pub mod committed;
mod origin;
mod read_back;
mod shown;
mod worker;

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use skep_config::{BrokerConfig, ContinuousConfig};
use skep_partition::{Inbox, Inspection};
use skep_protocol::node_message::ExporterStatus;
use skep_protocol::{Epoch, Index, PartitionId, Position, Sequence};
use skep_raft::LogReader;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tracing::{error, warn};

use crate::archive::committed::Committed;
use crate::archive::read_back::ReadBack;
use crate::archive::worker::{Thread, Worker};
use crate::settings::BackupSettings;

pub use shown::Shown;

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

/// The journals of a node's partitions.
pub struct Journals {
    running: Mutex<Vec<Running>>,
    held_bytes_max: OnceLock<u64>,
    in_memory: Arc<Semaphore>,
    origin: OnceLock<JoinHandle<()>>,
}

impl Default for Journals {
    fn default() -> Journals {
        Journals {
            running: Mutex::default(),
            held_bytes_max: OnceLock::new(),
            in_memory: Arc::new(Semaphore::new(SEGMENTS_IN_MEMORY)),
            origin: OnceLock::new(),
        }
    }
}

struct Running {
    partition: PartitionId,
    committed: Arc<Committed>,
    shown: Arc<Shown>,
    thread: Option<Thread>,
    read_back: Option<JoinHandle<()>>,
}

impl Journals {
    /// Starts to note a partition's committed entries.
    pub fn note(
        &self,
        config: &BrokerConfig,
        partition: PartitionId,
        applied: Index,
    ) -> Arc<Committed> {
        let held = *self.held_bytes_max.get_or_init(|| held_bytes_max(config));
        let committed = Arc::new(Committed::new(applied, held));
        self.running().push(Running {
            partition,
            committed: Arc::clone(&committed),
            shown: Arc::default(),
            thread: None,
            read_back: None,
        });
        committed
    }

    /// Starts the journal of a partition. If that fails, the partition goes on without.
    pub fn start(
        &self,
        partition: PartitionId,
        (continuous, settings): (ContinuousConfig, BackupSettings),
        (reader, inbox): (LogReader, Inbox),
        opened: &Inspection<'_>,
    ) {
        let mut running = self.running();
        let Some(one) = running.iter_mut().find(|one| one.partition == partition) else {
            return;
        };
        one.committed.hold(reader.clone());
        let read_back = ReadBack {
            partition,
            settings: settings.clone(),
            committed: Arc::clone(&one.committed),
            log: reader.clone(),
        };
        one.read_back = Some(settings.runtime.spawn(read_back.run()));
        let worker = Worker {
            partition,
            continuous,
            settings,
            reader,
            inbox,
            begin: worker::beginning(opened),
            committed: Arc::clone(&one.committed),
            shown: Arc::clone(&one.shown),
            in_memory: Arc::clone(&self.in_memory),
        };
        match worker.spawn() {
            Ok(thread) => one.thread = Some(thread),
            Err(error) => {
                error!(partition = partition.0, %error, "the journal cannot be stored, because its thread does not start");
            }
        }
    }

    /// Records in the store how this cluster began, if it was restored. That also matters without
    /// journals: what the restore has left behind is not its latest state.
    pub fn record_origin(&self, settings: &BackupSettings, data: &Path) {
        self.origin.get_or_init(|| {
            let recording = origin::record(settings.clone(), data.to_owned());
            settings.runtime.spawn(recording)
        });
    }

    /// Notes whether this node leads a partition: only the leader stores its journal.
    pub fn set_leads(&self, partition: PartitionId, leads: bool) {
        let running = self.running();
        if let Some(one) = running.iter().find(|one| one.partition == partition) {
            one.committed.set_leads(leads);
        }
    }

    /// How far the journals are that this node stores, for other replicas.
    pub fn durable(&self, is_led: impl Fn(PartitionId) -> bool) -> Vec<ExporterStatus> {
        let running = self.running();
        let led = running.iter().filter(|one| is_led(one.partition));
        let told = led.filter(|one| one.committed.released() > Index(0));
        let told = told.map(|one| ExporterStatus {
            partition: one.partition,
            exporter: TOLD_AS.to_owned(),
            next: one.committed.released(),
            epoch: Epoch(0),
            sequence: Sequence(0),
            position: Position(0),
        });
        told.collect()
    }

    /// Notes what a leader has told. Returns whether it is about a journal.
    pub fn hear(&self, told: &ExporterStatus) -> bool {
        if told.exporter != TOLD_AS {
            return false;
        }
        let running = self.running();
        if let Some(one) = running.iter().find(|one| one.partition == told.partition) {
            one.committed.release(told.next);
        }
        true
    }

    /// All journals of the node, with what is committed.
    pub fn all(&self) -> Vec<(PartitionId, Arc<Shown>, Arc<Committed>)> {
        let running = self.running();
        let all = running.iter().map(|one| {
            let (shown, committed) = (Arc::clone(&one.shown), Arc::clone(&one.committed));
            (one.partition, shown, committed)
        });
        all.collect()
    }

    /// Stores what is left and stops, within a limit.
    pub fn stop(&self) {
        if let Some(recording) = self.origin.get() {
            recording.abort();
        }
        let running = std::mem::take(&mut *self.running());
        running.iter().for_each(|one| one.committed.stop());
        let reading = running.iter().filter_map(|one| one.read_back.as_ref());
        reading.for_each(JoinHandle::abort);
        let threads = running.into_iter().filter_map(|one| one.thread);
        threads.for_each(Thread::join);
    }

    fn running(&self) -> MutexGuard<'_, Vec<Running>> {
        // No code that can panic runs under the lock.
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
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
    let distribution = &config.cluster.distribution;
    let here = (1..=config.partitions_count)
        .filter(|partition| distribution.replicas(*partition).contains(&config.node_id));
    let here = here.count().max(1) as u64;
    (disk / PART_OF_DISK / here).clamp(HELD_BYTES_MIN, HELD_BYTES_MAX)
}
