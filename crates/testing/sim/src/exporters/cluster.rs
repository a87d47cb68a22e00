//! The replicas of one partition, each with its exporter and its checkpoint in a directory.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use antidote::Mutex;
use bytes::Bytes;
use skep_exporter::{
    Available, Checkpoint, CommittedLog, Decider, Descent, ExportError, Feed, Filter, Gap, Monitor,
    OtherReplica, OtherReplicas, Phase, Policy, Progress, Publisher, Retained, SinkKind, Source,
    Status, Worker,
};
use skep_protocol::{Index, PartitionId, Position};
use tempfile::TempDir;

use super::past::{Log, Past};
use super::sink::{Sender, Sink, send_rows};

const PARTITION: PartitionId = PartitionId(1);

/// What all clusters of a run share.
pub struct Setup {
    pub kind: SinkKind,
    pub has_store: bool,
    pub has_archive: bool,
    pub has_index: bool,
    pub replicas: usize,
    pub sink: Mutex<Sink>,
    pub now: Mutex<Instant>,
    pub ids: AtomicI64,
}

impl Setup {
    pub fn next_id(&self) -> i64 {
        self.ids.fetch_add(1, Relaxed) + 1
    }
}

/// The part of the log that one replica has. It deletes what is released at once.
#[derive(Clone)]
struct LocalLog {
    past: Arc<Past>,
    first: Arc<AtomicU64>,
}

impl CommittedLog for LocalLog {
    fn first(&self) -> Result<Index, String> {
        Ok(Index(self.first.load(Relaxed)))
    }

    fn end(&self) -> Result<Index, String> {
        Ok(self.past.log.lock().end.next)
    }

    fn read(&mut self, from: Index, to: Index, _: usize) -> Result<Vec<(Index, Bytes)>, String> {
        let (log, has_it) = (self.past.log.lock(), from >= self.first()?);
        let range = (from.0..to.0).take(2).filter(|_| has_it);
        Ok(range
            .map(|at| (Index(at), log.entries[at as usize].clone()))
            .collect())
    }

    fn release(&mut self, index: Index) {
        self.first.fetch_max(index.0, Relaxed);
    }
}

#[derive(Clone)]
struct Peer(LocalLog, Arc<Status>);

impl OtherReplica for Peer {
    fn read(&self, _: &str, from: Index) -> Result<Retained, String> {
        let entries = self.0.clone().read(from, self.0.end()?, 0)?;
        Ok(Retained {
            entries: entries.into_iter().map(|entry| entry.1).collect(),
            durable: self.1.shared(),
            first: Some(self.0.first()?),
        })
    }
}

struct Peers(Arc<Mutex<Vec<Option<Peer>>>>, usize);

impl OtherReplicas for Peers {
    fn all(&self) -> Vec<Arc<dyn OtherReplica>> {
        let all = self.0.lock().clone().into_iter().enumerate();
        let others = all.filter(|one| one.0 != self.1).filter_map(|one| one.1);
        others.map(|peer| Arc::new(peer) as _).collect()
    }
}

struct Volume {
    directory: TempDir,
    id: u64,
    log: LocalLog,
}

enum Export {
    Records(Worker),
    Rows(Decider),
}

struct Process {
    export: Export,
    status: Arc<Status>,
    publisher: Publisher,
    is_open: bool,
}

pub struct Cluster {
    past: Arc<Past>,
    volumes: Vec<Volume>,
    /// Empty while the cluster is stopped.
    processes: Vec<Process>,
    peers: Arc<Mutex<Vec<Option<Peer>>>>,
    pub leader: usize,
    /// The index has all changes after this position.
    complete_after: Position,
    /// Why the last attempt to export has failed.
    pub failure: Option<String>,
    pub unshared_gaps: Vec<Gap>,
}

impl Cluster {
    pub fn new(setup: &Arc<Setup>) -> Cluster {
        let log = Log {
            timeline: setup.next_id().cast_unsigned(),
            ..Log::default()
        };
        let past = Past {
            setup: Arc::clone(setup),
            log: Mutex::new(log),
            store: Arc::default(),
        };
        let mut cluster = Cluster::stopped(past).resume(Descent::Start);
        // An exporter's first attempt precedes the first backup.
        cluster.export(1);
        cluster.share();

        cluster
    }

    fn stopped(past: Past) -> Cluster {
        let (replicas, past) = (past.setup.replicas, Arc::new(past));
        Cluster {
            volumes: (0..replicas).map(|_| new_volume(&past)).collect(),
            processes: Vec::new(),
            peers: Arc::new(Mutex::new(vec![None; replicas])),
            past,
            leader: 0,
            complete_after: Position(0),
            failure: None,
            unshared_gaps: Vec::new(),
        }
    }

    /// Starts all brokers. After a rollback, a cluster with a store begins a timeline.
    pub fn resume(mut self, descent: Descent) -> Cluster {
        let (setup, mut log) = (&self.past.setup, self.past.log.lock());
        if descent == Descent::Undo {
            log.descent = descent;
        } else if descent == Descent::Copy && setup.has_store {
            (log.timeline, log.descent) = (setup.next_id().cast_unsigned(), descent);
        }
        drop(log);
        self.processes = (0..self.volumes.len()).map(|at| self.start(at)).collect();
        self.elect(self.leader);
        self.work(0);
        self
    }

    fn start(&self, replica: usize) -> Process {
        let (volume, past, kind) = (&self.volumes[replica], &self.past, self.past.setup.kind);
        let path = volume.directory.path().join("1.a.exported");
        let begin = past.log.lock().end;
        let export = if kind == SinkKind::Rows {
            let status = Arc::new(Status::of_rows(&path, begin).expect("the directory works"));
            let decider = Decider::new(
                kind,
                PARTITION,
                Arc::clone(&status),
                past.clone(),
                Some(past.clone()),
            );
            (Export::Rows(decider), status)
        } else {
            let log = Box::new(volume.log.clone());
            let source = Source {
                partition: PARTITION,
                log,
                begin,
                position: path,
            };
            let sender = Box::new(Sender::new(&past.setup));
            let worker = Worker::new(source, sender, Filter::default(), Duration::ZERO);
            let mut worker = worker.expect("the directory works");
            worker.set_lineage(past.clone(), Some(past.clone()));
            worker.set_replicas(
                String::new(),
                Arc::new(Peers(Arc::clone(&self.peers), replica)),
            );
            let status = worker.status();
            (Export::Records(worker), status)
        };
        let (export, status) = export;
        status.set_volume(volume.id);
        status.store().expect("the directory works");
        self.peers.lock()[replica] = Some(Peer(volume.log.clone(), Arc::clone(&status)));
        let publisher = Publisher::new(past.clone(), Arc::clone(&status), kind);
        Process {
            export,
            status,
            publisher,
            is_open: false,
        }
    }

    pub fn elect(&mut self, replica: usize) {
        self.past.log.lock().elect(&self.past.setup);
        self.leader = replica;
        for process in &mut self.processes {
            process.is_open = false;
            match &mut process.export {
                Export::Records(worker) => worker.follow(),
                Export::Rows(decider) => decider.follow(),
            }
        }
    }

    /// Lets the exporter take a contested sink.
    pub fn enable(&self) {
        let change = self.past.setup.next_id().cast_unsigned();
        self.processes
            .iter()
            .for_each(|one| one.status.set_change(change));
    }

    /// Kills and starts a broker, perhaps on another machine.
    pub fn restart(&mut self, replica: usize, moves: bool) {
        if moves {
            self.volumes[replica].id = self.past.setup.next_id().cast_unsigned();
        }
        self.processes[replica] = self.start(replica);
        if replica == self.leader {
            self.elect(replica);
        }
    }

    /// Gives a follower an empty disk and a snapshot.
    pub fn replace_disk(&mut self, replica: usize) {
        self.volumes[replica] = new_volume(&self.past);
        let end = std::mem::take(&mut self.past.log.lock().end);
        self.processes[replica] = self.start(replica);
        self.past.log.lock().end = end;
        self.volumes[replica].log.release(end.next);
        self.processes[replica].status.log_begins_after(end);
        self.share();
    }

    /// Commits a batch of so many records.
    pub fn work(&self, records: u64) {
        let mut log = self.past.log.lock();
        if records > 0 {
            log.append(&self.past.setup, records);
        }
        let mut store = self.past.store.lock();
        store.timelines.insert(log.timeline, log.ids());
    }

    /// Releases the log and the index, as for an exporter that is disabled.
    pub fn release_all(&mut self) {
        let end = self.past.log.lock().end;
        self.complete_after = end.position;
        for (volume, process) in self.volumes.iter().zip(&self.processes) {
            let policy = Policy {
                log_bytes: Some(0),
                allows_gaps: true,
                kind: self.past.setup.kind,
            };
            let watched = (Arc::new(Feed::new(end.next)), Arc::clone(&process.status));
            if matches!(process.export, Export::Records(_)) {
                let mut monitor = Monitor::new(
                    Box::new(volume.log.clone()),
                    watched,
                    self.past.clone(),
                    policy,
                );
                monitor.check().expect("nothing fails");
            }
        }
    }

    /// Lets the leader export so many pieces.
    pub fn export(&mut self, pieces: u64) {
        let (rows, end, before) = (self.records(), self.past.log.lock().end, self.gaps());
        let process = &mut self.processes[self.leader];
        let result = match &mut process.export {
            Export::Records(worker) => lead(worker, process.is_open, end.next, pieces),
            Export::Rows(decider) => {
                let available = Available {
                    after: self.complete_after,
                    end: end.position,
                    has_archive: true,
                };
                send_rows(&self.past.setup, decider, &process.status, available, &rows)
            }
        };
        process.is_open = result.is_ok();
        if result.is_ok() {
            // Exported rows expire.
            self.complete_after = end.position;
        }
        self.failure = result.err().map(|error| error.to_string());
        let found = self.gaps().into_iter().filter(|gap| !before.contains(gap));
        self.unshared_gaps.extend(found);
    }

    /// Exchanges the checkpoints between the replicas and with the store.
    pub fn share(&mut self) {
        for from in (0..self.processes.len()).chain([self.leader]) {
            let leads = from == self.leader;
            let process = &mut self.processes[from];
            if leads {
                process.publisher.publish(true).expect("the store works");
            }
            let news = process.status.news(leads).map(|own| own.encode());
            let news = news.and_then(|json| Checkpoint::decode(json.as_bytes()));
            let others = self
                .processes
                .iter_mut()
                .enumerate()
                .filter(|one| one.0 != from);
            for ((_, other), news) in others.zip(news.iter().cycle()) {
                other.status.hear(news, leads);
                match (&mut other.export, leads) {
                    (Export::Records(worker), true) => worker.adopt().expect("the directory works"),
                    (Export::Rows(_), true) => {
                        let heard = other.status.heard().into_iter();
                        heard.for_each(|heard| other.status.acknowledge(heard.1));
                    }
                    (_, false) => {}
                }
                other.status.store().expect("the directory works");
            }
        }
        self.unshared_gaps.clear();
    }

    fn past_with(&self, log: Log, copies_store: bool) -> Past {
        let store = match copies_store {
            true => Arc::new(Mutex::new(self.past.store.lock().clone())),
            false => Arc::clone(&self.past.store),
        };
        Past {
            setup: Arc::clone(&self.past.setup),
            log: Mutex::new(log),
            store,
        }
    }

    /// A stopped cluster on copies of the volumes.
    pub fn copy_volumes(&self, copies_store: bool) -> Cluster {
        let log = self.past.log.lock().clone();
        let mut copy = Cluster::stopped(self.past_with(log, copies_store));
        copy.complete_after = self.complete_after;
        for ((from, process), to) in self
            .volumes
            .iter()
            .zip(&self.processes)
            .zip(&mut copy.volumes)
        {
            process.status.store().expect("the directory works");
            let name = "1.a.checkpoint";
            let copied = std::fs::copy(
                from.directory.path().join(name),
                to.directory.path().join(name),
            );
            copied.expect("the directory works");
            to.log.release(Index(from.log.first.load(Relaxed)));
        }
        copy
    }

    /// A new timeline that lacks the last batches.
    pub fn restore(&self, descent: Descent, lost: usize, copies_store: bool) -> Cluster {
        let mut log = self.past.log.lock().clone();
        log.batches.truncate(log.batches.len().saturating_sub(lost));
        let last = log.batches.last().map(|batch| batch.archived.after);
        log.end = Progress {
            next: Index(0),
            ..last.unwrap_or_default()
        };
        (log.entries, log.descent) = (Vec::new(), descent);
        log.parent = Some(log.timeline);
        log.timeline = self.past.setup.next_id().cast_unsigned();
        let (parent, position) = (log.parent, log.end.position);
        let mut restored = Cluster::stopped(self.past_with(log, copies_store));
        restored.complete_after = self.complete_after.min(position);
        let stored = parent.and_then(|id| restored.past.store.lock().checkpoints.get(&id).cloned());
        for (volume, former) in restored.volumes.iter_mut().zip(&self.volumes) {
            if descent == Descent::InPlace {
                volume.id = former.id;
            }
            // A standby reads the store only when it is promoted.
            if let (Some(stored), Descent::InPlace | Descent::Copy) = (&stored, descent) {
                let path = volume.directory.path().join("1.a.exported");
                stored
                    .checkpoint
                    .restore_to(&path)
                    .expect("the directory works");
            }
        }
        restored.resume(Descent::Start)
    }

    pub fn gaps(&self) -> Vec<Gap> {
        self.processes[self.leader].status.gaps()
    }

    /// The position and the id of all records of the history.
    pub fn records(&self) -> Vec<(Position, i64)> {
        (1..)
            .map(Position)
            .zip(self.past.log.lock().ids())
            .collect()
    }
}

fn new_volume(past: &Arc<Past>) -> Volume {
    // Every change of a checkpoint is synced.
    let directory = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir());
    Volume {
        directory: directory.expect("a temporary directory"),
        id: past.setup.next_id().cast_unsigned(),
        log: LocalLog {
            past: Arc::clone(past),
            first: Arc::default(),
        },
    }
}

/// What the thread of a leader's exporter does, without its waits.
fn lead(worker: &mut Worker, is_open: bool, end: Index, pieces: u64) -> Result<(), ExportError> {
    if !is_open {
        worker.adopt()?;
        worker.open()?;
    }
    worker.flush(Phase::Exporting)?;
    for _ in 0..pieces {
        if !worker.reads_archive() && worker.next() >= end {
            break;
        }
        worker.export_piece(end)?;
        worker.flush(Phase::Exporting)?;
    }
    Ok(())
}
