//! The simulated world: partitions, nodes, network and clients, with one queue of steps in
//! simulated time.
//!
//! **Invariant**: everything follows from the settings, so that a seed repeats a run step by step.
//!
//! The steps of each part are in its own file, as methods of [`World`].

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use bytes::Bytes;
use skep_partition::{ConsensusEvent, FrozenBackup, LocalPosition, Reading};
use skep_protocol::{CheckpointId, Command, CutId, PartitionId, RequestId};
use skep_state::MemoryStore;

use crate::backups::Backups;
use crate::clients::{self, Clients};
use crate::cluster::Cluster;
use crate::consensus::Group;
use crate::cuts::Moment;
use crate::faults::Fault;
use crate::invariants::answered::History;
use crate::invariants::log_matching::Logs;
use crate::invariants::one_leader::Leaders;
use crate::journals::{Journals, Sending};
use crate::random::Random;
use crate::reference::Reference;
use crate::replicas::Host;
use crate::settings::{Plant, Rates, Settings};
use crate::stores::{KeyStep, Stores};
use crate::violation::Check;

/// Start of the simulated clocks, in epoch milliseconds.
pub const BEGIN_MS: i64 = 1_700_000_000_000;

/// Number of events to print with a violation.
const TRACE_STEPS: usize = 60;

/// A replica's place: partition and node, both counted from 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Place {
    /// The partition.
    pub partition: usize,
    /// The node, which is also the member's number in the partition's group.
    pub node: usize,
}

/// A step of the simulation.
#[derive(Debug)]
pub enum Step {
    /// A replica evaluates waiting commands.
    Run(Place),
    /// A proposal arrives at consensus, with the term in which it was made, and whether it is a
    /// repetition.
    Propose(Place, u64, Bytes, bool),
    /// A member receives more of the log.
    Replicate(Place, u64),
    /// A member has synced its entries up to an index.
    Sync(Place, u64, u64),
    /// A replica receives committed entries.
    Deliver(Place, u64),
    /// A replica receives an event from consensus.
    Notify(Place, u64, ConsensusEvent),
    /// A partition elects a leader, if it has none.
    Elect(usize),
    /// A partition elects a leader, even if it has one.
    Depose(usize),
    /// A layer is written to a replica's store.
    Flush(Place, u64),
    /// An envelope arrives.
    Envelope(PartitionId, Bytes),
    /// A client's command arrives.
    Command(usize, Command, RequestId),
    /// A random fault occurs.
    RandomFault,
    /// A quorum that lacks committed entries starts, see `stale_quorum.rs`.
    StaleQuorum(usize),
    /// A fault around the real consensus ends.
    Mend(Fault),
    /// A leader of an earlier term must have stepped down.
    LeaseOver(Place, u64, u64),
    /// The logs of all members are compared.
    LookAtLogs,
    /// A node starts again.
    Restart(usize),
    /// A client acts.
    Client(clients::Action),
    /// A backup is requested.
    AskForBackup,
    /// The state of a checkpoint is uploaded.
    Upload(Place, u64, FrozenBackup),
    /// A replica is notified of the end of an upload.
    Uploaded(Place, u64, CheckpointId, Result<(), String>),
    /// A leader stores the next part of its journal.
    Journal(Place, u64),
    /// A segment of a journal arrives at the store.
    StoreSegment(Box<Sending>),
    /// Somebody looks for a moment that can be restored.
    LookForMoment,
    /// The operator changes the key of the store.
    ChangeKey(KeyStep),
}

/// A step in the queue.
struct Due {
    at: i64,
    number: u64,
    step: Step,
}

impl PartialEq for Due {
    fn eq(&self, other: &Due) -> bool {
        (self.at, self.number) == (other.at, other.number)
    }
}

impl Eq for Due {}

impl PartialOrd for Due {
    fn partial_cmp(&self, other: &Due) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Due {
    fn cmp(&self, other: &Due) -> std::cmp::Ordering {
        (self.at, self.number).cmp(&(other.at, other.number))
    }
}

/// A partition: its consensus, its replicas, and their expected state.
pub struct Partition {
    /// Its number.
    pub id: PartitionId,
    /// Its consensus.
    pub group: Group,
    /// Its replicas, one per node.
    pub hosts: Vec<Host>,
    /// The expected state.
    pub reference: Reference,
    /// Acknowledged results.
    pub history: History,
    /// What is known about the members' logs, with the real consensus.
    pub logs: Logs,
    /// The leaders so far.
    pub leaders: Leaders,
    /// Whether an election is queued.
    pub electing: bool,
}

/// State of a node.
#[derive(Debug, Clone, Copy, Default)]
pub struct Node {
    /// Whether it is running.
    pub up: bool,
    /// How far its clock is ahead, in milliseconds.
    pub clock_ahead_ms: i64,
    /// It is paused until this time.
    pub paused_until: i64,
    /// Whether it may start here.
    pub start: Start,
}

/// What a node does when it is started.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Start {
    /// It starts.
    #[default]
    Free,
    /// It first finds out whether the cluster has gone back in place, see `lives.rs`.
    Asks,
    /// Nothing: its data is that of another life of the cluster.
    Away,
}

/// Numbers of various events.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// Executed steps.
    pub steps: u64,
    /// Crashes of nodes.
    pub crashes: u64,
    /// Elections.
    pub elections: u64,
    /// Losses of data.
    pub losses: u64,
    /// Nodes that stopped because of a failed sync.
    pub syncs_failed: u64,
    /// Installed snapshots.
    pub installed: u64,
    /// Fenced batches.
    pub fenced: u64,
    /// Complete backups that were read back and compared.
    pub backups: u64,
    /// Cuts at which all partitions were compared.
    pub cuts: u64,
    /// Cuts that fit together with no checkpoint, since some nodes made no cuts.
    pub cuts_unfit: u64,
    /// Stored segments of journals.
    pub segments: u64,
    /// Segments that were deleted because nobody needed them any more.
    pub trimmed: u64,
    /// Moments that were read back and compared.
    pub moments: u64,
    /// Changes of the whole cluster to another life.
    pub in_place: u64,
    /// Uploads that failed because of a fault or a crash.
    pub uploads_failed: u64,
    /// Chunks that uploads reused from an earlier backup without reading them.
    pub chunks_unchanged: u64,
    /// Uploaded chunks, including patches.
    pub chunks_uploaded: u64,
    /// Chunks uploaded as patches.
    pub patches_uploaded: u64,
}

impl std::ops::AddAssign for Counts {
    fn add_assign(&mut self, other: Counts) {
        self.steps += other.steps;
        self.crashes += other.crashes;
        self.elections += other.elections;
        self.losses += other.losses;
        self.syncs_failed += other.syncs_failed;
        self.installed += other.installed;
        self.fenced += other.fenced;
        self.backups += other.backups;
        self.cuts += other.cuts;
        self.cuts_unfit += other.cuts_unfit;
        self.segments += other.segments;
        self.trimmed += other.trimmed;
        self.moments += other.moments;
        self.in_place += other.in_place;
        self.uploads_failed += other.uploads_failed;
        self.chunks_unchanged += other.chunks_unchanged;
        self.chunks_uploaded += other.chunks_uploaded;
        self.patches_uploaded += other.patches_uploaded;
    }
}

/// The whole simulation.
pub struct World {
    /// The settings of the run.
    pub settings: Settings,
    /// The current frequency of faults.
    pub rates: Rates,
    /// The source of all random choices.
    pub random: Random,
    /// Simulated time, in epoch milliseconds.
    pub now: i64,
    /// When this world began.
    pub began: i64,
    /// For how long it was left alone, see [`World::sleep_until`].
    pub slept_ms: i64,
    /// The partitions.
    pub partitions: Vec<Partition>,
    /// The nodes.
    pub nodes: Vec<Node>,
    /// The clients.
    pub clients: Clients,
    /// The real consensus; without it, each partition's consensus is simulated.
    pub cluster: Option<Cluster>,
    /// The blob store and its backups.
    pub backups: Backups,
    /// The continuous backup.
    pub journals: Journals,
    /// The cut that all partitions have to reach; [`CutId::NONE`] if none was chosen.
    pub wanted_cut: CutId,
    /// The states at the last such cut.
    pub moment: Option<Moment>,
    /// Numbers of various events.
    pub counts: Counts,
    /// Nodes that want to start and have to ask first.
    pub starting: Vec<usize>,
    /// Whether a planted bug has made it pointless to continue.
    pub ended: bool,
    queue: BinaryHeap<Reverse<Due>>,
    numbered: u64,
    /// Hash of all events in order.
    pub digest: u64,
    trace: VecDeque<(i64, String)>,
}

impl World {
    /// Creates a world that starts at the time `begin`. The stores of each partition have the state
    /// after the entry `at`.
    pub fn new(
        settings: Settings,
        rates: Rates,
        begin: i64,
        contents: Vec<MemoryStore>,
        at: LocalPosition,
    ) -> Check<World> {
        let mut random = Random::new(settings.seed ^ begin as u64);
        let count = contents.len() as u32;
        let sync_off = settings.plant == Some(Plant::SyncOff);
        let mut partitions = Vec::new();
        for (number, content) in (1..).zip(contents) {
            let id = PartitionId(number);
            let hosts = (0..settings.replicas).map(|_| Host::new(content.copy(), at));
            let mut reference = Reference::new(id, count, content.copy(), at.index)?;
            reference.index.leaves_out = settings.plant == Some(Plant::IndexGap);
            partitions.push(Partition {
                id,
                group: Group::new(settings.replicas, at.index, sync_off),
                hosts: hosts.collect(),
                reference,
                history: History::default(),
                logs: Logs::new(settings.replicas, at),
                leaders: Leaders::default(),
                electing: false,
            });
        }
        let nodes = settings.replicas;
        let plant = settings.plant;
        let cluster = settings
            .cluster
            .map(|real| Cluster::new(real, nodes, begin, &mut random, plant));
        let stores = Stores::new(nodes, settings.is_encrypted, plant);
        let mut world = World {
            cluster,
            journals: Journals::new(&settings, partitions.len(), at),
            digest: 0,
            rates,
            now: begin,
            began: begin,
            slept_ms: 0,
            partitions,
            nodes: vec![Node::default(); settings.replicas],
            clients: Clients::new(random.next()),
            backups: Backups::new(stores, count, settings.plant),
            wanted_cut: CutId::NONE,
            moment: None,
            counts: Counts::default(),
            starting: Vec::new(),
            ended: false,
            queue: BinaryHeap::new(),
            numbered: 0,
            trace: VecDeque::new(),
            random,
            settings,
        };
        for node in 0..world.nodes.len() {
            world.schedule(0, Step::Restart(node));
        }
        for partition in 0..world.partitions.len() {
            world.release_logs(partition);
        }
        world.schedule_look_for_moment();
        world.schedule_key_step(KeyStep::Add);
        world.schedule_random_fault();
        world.watch_logs();
        world.begin_clients();
        Ok(world)
    }

    /// Schedules a step after a delay.
    pub fn schedule(&mut self, after_ms: i64, step: Step) {
        assert!(after_ms >= 0, "nothing happens in the past: {step:?}");
        self.schedule_at(self.now + after_ms, step);
    }

    /// Schedules a step at a time, or now if that has passed.
    pub fn schedule_at(&mut self, at: i64, step: Step) {
        self.numbered += 1;
        let number = self.numbered;
        let at = at.max(self.now);
        self.queue.push(Reverse(Due { at, number, step }));
    }

    /// When the next step is due.
    pub fn next_at(&self) -> Option<i64> {
        self.queue.peek().map(|Reverse(due)| due.at)
    }

    /// Lets time pass in which no node runs here, and nobody does anything.
    pub fn sleep_until(&mut self, now: i64) {
        let passed = (now - self.now).max(0);
        let queue = std::mem::take(&mut self.queue).into_iter();
        let later = queue.map(|Reverse(due)| {
            let at = due.at + passed;
            Reverse(Due { at, ..due })
        });
        self.queue = later.collect();
        self.now += passed;
        self.slept_ms += passed;
    }

    /// Executes the next step. Returns false if there is none.
    pub fn step(&mut self) -> Check<bool> {
        let Some(Reverse(next)) = self.queue.peek() else {
            return Ok(false);
        };
        let next = next.at;
        if self.open_mail(next)? {
            self.counts.steps += 1;
            return Ok(true);
        }
        let Some(Reverse(due)) = self.queue.pop() else {
            return Ok(false);
        };
        self.now = due.at;
        self.backups.stores.set_clock(due.at);
        self.counts.steps += 1;
        self.digest_of(&[due.at as u64, due.number]);
        self.take(due.step)?;
        Ok(true)
    }

    fn take(&mut self, step: Step) -> Check {
        match step {
            Step::Run(place) => self.run_due(place),
            Step::Propose(place, term, entry, repeated) => {
                self.propose(place, term, entry, repeated)
            }
            Step::Replicate(place, life) => self.replicate(place, life),
            Step::Sync(place, life, up_to) => self.sync(place, life, up_to),
            Step::Deliver(place, life) => self.deliver(place, life),
            Step::Notify(place, life, event) => self.notify(place, life, event),
            Step::Elect(partition) => self.elect_if_needed(partition),
            Step::Depose(partition) => self.elect(partition),
            Step::Flush(place, life) => self.flush(place, life),
            Step::Envelope(target, bytes) => self.envelope(target, &bytes),
            Step::Command(partition, command, request) => self.command(partition, command, request),
            Step::RandomFault => self.random_fault(),
            Step::StaleQuorum(first) => self.start_stale_quorum(first),
            Step::Mend(fault) => self.heal_fault(fault),
            Step::LeaseOver(place, life, term) => self.lease_over(place, life, term),
            Step::LookAtLogs => self.look_at_logs(),
            Step::Restart(node) => self.restart(node),
            Step::Client(action) => self.client(action),
            Step::AskForBackup => self.ask_for_backup(),
            Step::Upload(place, life, backup) => self.upload(place, life, &backup),
            Step::Uploaded(place, life, id, result) => self.uploaded(place, life, id, result),
            Step::Journal(place, session) => self.journal(place, session),
            Step::StoreSegment(sending) => self.store_segment(*sending),
            Step::LookForMoment => self.look_for_moment(),
            Step::ChangeKey(step) => self.change_key(step),
        }
    }

    /// Adds numbers to the digest.
    pub fn digest_of(&mut self, numbers: &[u64]) {
        for number in numbers {
            let bytes = number.to_le_bytes();
            self.digest = xxhash_rust::xxh3::xxh3_64_with_seed(&bytes, self.digest);
        }
    }

    /// Records an event, to explain a violation.
    pub fn note(&mut self, text: impl FnOnce() -> String) {
        if self.trace.len() == TRACE_STEPS {
            self.trace.pop_front();
        }
        self.trace.push_back((self.now - BEGIN_MS, text()));
    }

    /// The last recorded events, oldest first.
    pub fn trace(&self) -> Vec<String> {
        let line = |(at, text): &(i64, String)| format!("{at:>10} ms  {text}");
        self.trace.iter().map(line).collect()
    }

    /// A node's clocks.
    pub fn clock(&self, node: usize) -> Reading {
        Reading {
            wall: self.now + self.nodes[node].clock_ahead_ms,
            monotonic: self.now,
        }
    }
}
