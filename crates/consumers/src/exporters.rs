//! The exporters of this node: starts them with each partition, notifies them of committed entries,
//! and pauses or resumes all of them.

pub mod phase;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use skep_config::{BrokerConfig, ExporterConfig};
use skep_data_dir::{DataDir, lock_within};
use skep_exporter::file::{FileExporter, FileOptions};
use skep_exporter::limits::READ_BYTES;
use skep_exporter::thread::ExporterThread;
use skep_exporter::{
    Feed, Filter, OtherReplica, Phase, Progress, Retained, Source, Status, Worker,
};
use skep_partition::{Bookkeeping, Inspection, LocalPosition, next_after};
use skep_protocol::node_message::ExporterStatus;
use skep_protocol::{Index, PartitionId, Position, TimelineName};
use skep_raft::{Retention, Subscribers, Subscription};
use skep_system::clock::now_ms;
use tracing::info;

use crate::committed_log::Log;
use crate::error::StartError;
use crate::exporters::phase::PhaseFile;

/// How long to wait for the lock of an exporter's directory, which a broker that is being killed
/// may still hold.
const LOCK_TIMEOUT: Duration = Duration::from_secs(3);

/// The version of Zeebe whose form the records have. Consumers choose by it how to read them.
const RECORDS_VERSION: &str = "8.10.0";

/// All exporters of a node.
pub struct Exporters {
    configured: Vec<Configured>,
    phase: Mutex<PhaseFile>,
    running: Mutex<Running>,
    timeline: Arc<Mutex<TimelineName>>,
    /// Whether other nodes have replicas too, so that only the leader's exporters export.
    take_turns: bool,
}

/// The configuration of an exporter, for all partitions.
struct Configured {
    config: ExporterConfig,
    filter: Filter,
    _lock: File,
}

#[derive(Default)]
struct Running {
    feeds: Vec<(PartitionId, Arc<Feed>)>,
    threads: Vec<ExporterThread>,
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
    log: Arc<Subscription>,
}

/// The subscriptions of a partition's exporters, in the order of the configuration.
pub struct Subscribed(Vec<(Arc<Feed>, Arc<Subscription>)>);

impl Seen {
    /// Number of committed log entries that are kept for it.
    pub fn held(&self) -> i64 {
        let end = self.log.end();
        end.0.saturating_sub(self.status.released().0) as i64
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
    ) -> Result<Exporters, StartError> {
        let phase = data.path().join("exporting");
        let phase = PhaseFile::open(&phase)
            .map_err(StartError::system(format!("read {}", phase.display())))?;
        let configured = config.exporters.iter().map(configure);
        Ok(Exporters {
            configured: configured.collect::<Result<_, _>>()?,
            phase: Mutex::new(phase),
            running: Mutex::default(),
            timeline,
            take_turns: config.cluster.replication_factor > 1,
        })
    }

    /// Checks that the configured exporters could start.
    pub fn check(config: &BrokerConfig) -> Result<(), StartError> {
        let configured = config.exporters.iter().map(configure);
        configured.collect::<Result<Vec<_>, _>>().map(drop)
    }

    /// Subscribes every exporter to a partition's committed log.
    pub fn subscribe(&self, partition: PartitionId, subscribers: &mut Subscribers) -> Subscribed {
        let each = self.configured.iter().map(|_| {
            let feed = Arc::new(Feed::new(subscribers.applied_end()));
            feed.set_phase(self.phase());
            feed.set_leads(!self.take_turns);
            self.running().feeds.push((partition, Arc::clone(&feed)));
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
        others: &[Arc<dyn OtherReplica>],
        opened: &Inspection<'_>,
    ) -> Result<(), StartError> {
        let begin = Progress {
            next: next_after(opened.log_id),
            epoch: opened.bookkeeping.epoch(),
            sequence: opened.bookkeeping.sequence(),
            position: opened.bookkeeping.position(),
        };
        for (configured, (feed, log)) in self.configured.iter().zip(subscribed.0) {
            let id = &configured.config.id;
            let source = Source {
                partition,
                log: Box::new(Log(Arc::clone(&log))),
                begin,
                position: data.export_position(partition.0, id),
            };
            let worker = configured.worker(source, Arc::clone(&self.timeline));
            let mut worker = worker.map_err(|source| StartError::Exporter {
                id: id.clone(),
                source,
            })?;
            worker.set_replicas(id.clone(), others.to_vec());
            let status = worker.status();
            info!(
                partition = partition.0,
                exporter = id,
                position = status.acknowledged().0,
                "exporting the records after this position"
            );
            let name = format!("export-{partition}-{id}");
            let thread = ExporterThread::spawn(name, worker, feed)
                .map_err(StartError::system(format!("start the exporter '{id}'")))?;
            let mut running = self.running();
            running.threads.push(thread);
            running.seen.push(Seen {
                id: id.clone(),
                partition,
                status,
                log,
            });
        }
        Ok(())
    }

    /// Stops all exporters after they have exported the committed entries, unless that takes too
    /// long.
    pub fn stop(&self) {
        let (feeds, threads) = {
            let mut running = self.running();
            (
                std::mem::take(&mut running.feeds),
                std::mem::take(&mut running.threads),
            )
        };
        feeds.iter().for_each(|(_, feed)| feed.stop());
        threads.into_iter().for_each(ExporterThread::join);
    }

    /// Notes whether this node leads a partition: only the leader's exporters export.
    pub fn set_leads(&self, partition: PartitionId, leads: bool) {
        if !self.take_turns {
            return;
        }
        for (of, feed) in &self.running().feeds {
            if *of == partition {
                feed.set_leads(leads);
            }
        }
    }

    /// Durable progress of the exporters of these partitions, for other replicas.
    pub fn durable(&self, is_led: impl Fn(PartitionId) -> bool) -> Vec<ExporterStatus> {
        if !self.take_turns {
            return Vec::new();
        }
        let running = self.running();
        let seen = running.seen.iter().filter(|seen| is_led(seen.partition));
        let exported = seen.map(|seen| {
            let durable = seen.status.durable();
            ExporterStatus {
                partition: seen.partition,
                exporter: seen.id.clone(),
                next: durable.next,
                epoch: durable.epoch,
                sequence: durable.sequence,
                position: durable.position,
            }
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
        if !self.configured.iter().any(|one| one.config.id == id) {
            return Ok(Retained::default());
        }
        let not_ready = || std::io::Error::other("the replica is starting or catching up");
        let mut all = self.all().into_iter();
        let seen = all.find(|seen| seen.partition == partition && seen.id == id);
        let Seen { log, status, .. } = seen.ok_or_else(not_ready)?;
        let mut entries = log.read(from, log.end(), READ_BYTES)?;
        if log.first()? > from {
            entries.clear();
        } else if entries.is_empty() {
            return Err(not_ready());
        }
        Ok(Retained {
            entries: entries.into_iter().map(|(_, entry)| entry).collect(),
            durable: Some(status.durable()),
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
            seen.status.log_begins_after(Progress {
                next: next_after(log_id),
                epoch: applied.epoch(),
                sequence: applied.sequence(),
                position: applied.position(),
            });
        }
    }

    /// Notes the progress of another node's exporter.
    pub fn hear(&self, told: &ExporterStatus) {
        let running = self.running();
        let ours = |seen: &&Seen| seen.partition == told.partition && seen.id == told.exporter;
        for seen in running.seen.iter().filter(ours) {
            seen.status.hear(Progress {
                next: told.next,
                epoch: told.epoch,
                sequence: told.sequence,
                position: told.position,
            });
        }
    }

    /// Pauses or resumes exporting; this persists over restarts.
    pub fn set_phase(&self, phase: Phase) -> std::io::Result<()> {
        let mut file = self.phase.lock().unwrap_or_else(PoisonError::into_inner);
        file.set(phase)?;
        for (_, feed) in &self.running().feeds {
            feed.set_phase(phase);
        }
        info!(phase = phase.name(), "exporting");
        Ok(())
    }

    /// Whether exporting is paused.
    pub fn phase(&self) -> Phase {
        self.phase
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .get()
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
            .filter(|seen| seen.partition == partition);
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

fn configure(config: &ExporterConfig) -> Result<Configured, StartError> {
    let refused = |reason: String| StartError::Configuration {
        id: config.id.clone(),
        reason,
    };
    let filter = Filter::of_names(&config.record_types, &config.value_types)
        .map_err(|error| refused(error.to_string()))?;
    let directory = &config.directory;
    let shown = directory.display();
    std::fs::create_dir_all(directory).map_err(|error| {
        refused(format!(
            "the directory {shown} cannot be created: {error}. Choose another with args.directory"
        ))
    })?;
    let path = directory.join("exporter.lock");
    let lock = File::create(&path)
        .map_err(|error| refused(format!("create {}: {error}", path.display())))?;
    lock_within(&lock, LOCK_TIMEOUT).map_err(|error| {
        refused(format!(
            "lock {}: {error}. If another broker writes there, choose another directory with args.directory",
            path.display()
        ))
    })?;
    Ok(Configured {
        config: config.clone(),
        filter,
        _lock: lock,
    })
}

impl Configured {
    fn worker(
        &self,
        source: Source,
        timeline: Arc<Mutex<TimelineName>>,
    ) -> Result<Worker, skep_exporter::ExportError> {
        let exporter = FileExporter::new(FileOptions {
            directory: partition_directory(&self.config.directory, source.partition),
            file_bytes_max: self.config.file_bytes_max,
            files_max: self.config.files_max,
            series: now_ms(),
            broker_version: RECORDS_VERSION,
            timeline,
        });
        Worker::new(
            source,
            Box::new(exporter),
            self.filter.clone(),
            self.config.flush_interval,
        )
    }
}

fn partition_directory(directory: &Path, partition: PartitionId) -> PathBuf {
    directory.join(format!("partition-{partition}"))
}
