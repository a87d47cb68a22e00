//! A group whose members come and go, on one thread with paused time, so that a seed repeats a run.
//! It also plays the cluster record, the replicas' stores and a client.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use skep_log::testkit::{MemFiles, Random};
use skep_log::{Drive, GroupId, LogOptions, LogStore};
use skep_partition::consensus::{Consensus, ConsensusEvent, ConsensusEvents};
use skep_protocol::Index;
use skep_raft::testkit::{self, Faults, MemoryNote};
use skep_raft::{RaftError, RaftHandle, RaftNode, RaftOptions, Reconfiguration};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::support::{Net, Sink, proposal};

const STEP: Duration = Duration::from_millis(50);
/// Simulated time in which anything that can happen has happened.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs a scenario on a group whose only voter is node 0.
pub fn simulate<T>(seed: u64, faults: Faults, scenario: impl AsyncFnOnce(&mut Group) -> T) -> T {
    testkit::simulate(seed, 8, faults);
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let mut group = Group::new(seed);
        group.open(0).await;
        group.commits().await;
        let result = scenario(&mut group).await;
        group.observe();
        result
    })
}

struct Running {
    raft: RaftNode,
    log: LogStore,
    writer: JoinHandle<()>,
    sink: Arc<Sink>,
    /// The events that were looked at.
    seen: usize,
}

/// What survives a crash.
#[derive(Default)]
struct Volume {
    files: MemFiles,
    note: Arc<MemoryNote>,
    applied: Option<(Index, u64)>,
}

pub struct Group {
    pub seed: u64,
    pub net: Arc<Net>,
    pub random: Random,
    /// The record's voters, and the learners that it names.
    pub voters: Vec<u64>,
    pub joining: Vec<u64>,
    /// Whether logs are compacted, so that new members need a snapshot.
    pub compacts: bool,
    pub is_loaded: bool,
    pub snapshots: usize,
    pub lost_leaderships: usize,
    volumes: BTreeMap<u64, Volume>,
    running: BTreeMap<u64, Running>,
    /// Term and bytes of each entry that any member has committed.
    committed: BTreeMap<u64, (u64, Bytes)>,
    leaders: BTreeMap<u64, u64>,
    proposed: u64,
    begun: Instant,
}

/// Syncs take a millisecond or two.
async fn write(log: LogStore, work: Arc<Notify>) {
    loop {
        work.notified().await;
        sleep(Duration::from_millis(1)).await;
        while log.drive() {}
    }
}

impl Group {
    fn new(seed: u64) -> Group {
        Group {
            seed,
            net: Net::new(seed),
            random: Random::new(seed),
            voters: vec![0],
            joining: Vec::new(),
            compacts: false,
            is_loaded: true,
            snapshots: 0,
            lost_leaderships: 0,
            volumes: BTreeMap::new(),
            running: BTreeMap::new(),
            committed: BTreeMap::new(),
            leaders: BTreeMap::new(),
            proposed: 0,
            begun: Instant::now(),
        }
    }

    pub async fn open(&mut self, node: u64) {
        self.try_open(node, None).await.unwrap();
    }

    pub async fn try_open(&mut self, node: u64, forced: Option<&[u64]>) -> Result<(), RaftError> {
        let volume = self.volumes.entry(node).or_default();
        let log_options = LogOptions {
            segment_bytes: 64 << 10,
            drive: Drive::Caller,
            salt: 7,
            ..LogOptions::default()
        };
        let files = Arc::new(volume.files.clone());
        let (log, _) = LogStore::open(files, Path::new("/log"), log_options).unwrap();
        let work = Arc::new(Notify::new());
        let writer = tokio::spawn(write(log.clone(), Arc::clone(&work)));
        log.tell_of_work(move || work.notify_one());
        let options = RaftOptions {
            applied: volume.applied,
            forced_voters: forced.map(<[u64]>::to_vec),
            kept_entries_max: 20,
            first_term: 1_000 + self.begun.elapsed().as_millis() as u64,
            ..RaftOptions::new(node, self.voters.clone())
        };
        let sink = Arc::new(Sink::default());
        if let Some((index, term)) = volume.applied {
            sink.send(ConsensusEvent::Replaced { index, term });
        }
        let (seen, peers) = (sink.count(|_| true), self.net.connect(node, &sink));
        let group = log.group(GroupId(1));
        let opened = RaftNode::open(options, group, &*volume.note, sink.clone(), peers).await;
        let raft = opened.inspect_err(|_| {
            writer.abort();
            log.abandon();
        })?;
        self.net.handles.lock().unwrap().insert(node, raft.handle());
        let running = Running {
            raft,
            log,
            writer,
            sink,
            seen,
        };
        self.running.insert(node, running);
        self.publish();
        Ok(())
    }

    /// Tells all members what the record says.
    pub fn publish(&self) {
        let placement = [&self.voters[..], &self.joining].concat();
        for member in self.running.values() {
            member.raft.handle().set_placement(&placement);
        }
    }

    /// Cuts the power, if the member runs.
    pub fn crash(&mut self, node: u64) {
        self.observe();
        self.net.handles.lock().unwrap().remove(&node);
        if let Some(member) = self.running.remove(&node) {
            self.volumes[&node].files.crash(&mut self.random);
            member.writer.abort();
            member.log.abandon();
        }
    }

    pub async fn restart(&mut self, node: u64) {
        self.crash(node);
        self.open(node).await;
    }

    pub fn lose_volume(&mut self, node: u64) {
        self.crash(node);
        self.volumes.remove(&node);
    }

    /// Deletes the log, and keeps the replica's store.
    pub fn lose_log(&mut self, node: u64) {
        self.crash(node);
        self.volumes.get_mut(&node).unwrap().files = MemFiles::new();
    }

    pub fn handle(&self, node: u64) -> RaftHandle {
        self.running[&node].raft.handle()
    }

    pub fn nodes(&self) -> Vec<u64> {
        self.running.keys().copied().collect()
    }

    pub fn leader(&self) -> Option<u64> {
        let leaders = self.running.iter().filter(|(_, it)| it.raft.is_leader());
        let latest = leaders.max_by_key(|(_, it)| it.raft.metrics().term);
        latest.map(|(node, _)| *node)
    }

    /// Checks that no term has two leaders and no index two entries, and lets the stores follow.
    fn observe(&mut self) {
        let seed = self.seed;
        for (node, member) in &mut self.running {
            let applied = &mut self.volumes.get_mut(node).unwrap().applied;
            for event in member.sink.after(member.seen) {
                member.seen += 1;
                match event {
                    ConsensusEvent::BecameLeader { term } => {
                        let first = *self.leaders.entry(term).or_insert(*node);
                        assert_eq!(first, *node, "seed {seed}: leaders of term {term}");
                    }
                    ConsensusEvent::Committed { index, term, entry } => {
                        let entry = (term, entry);
                        let first = self.committed.entry(index.0).or_insert(entry.clone());
                        assert_eq!(*first, entry, "seed {seed}: entry {index} at {node}");
                        if self.compacts {
                            *applied = Some((index, term));
                        }
                    }
                    ConsensusEvent::Replaced { index, term } => {
                        self.snapshots += 1;
                        *applied = Some((index, term));
                    }
                    ConsensusEvent::LostLeadership { .. } => self.lost_leaderships += 1,
                    ConsensusEvent::Failed { message } => panic!("seed {seed}: {node}: {message}"),
                    _ => {}
                }
            }
            assert!(!member.raft.handle().has_diverged(), "seed {seed}: {node}");
            if let Some((index, _)) = applied.filter(|_| self.compacts) {
                member.raft.state_durable(index);
            }
        }
    }

    /// Lets a moment pass, in which each leader gets a proposal.
    pub async fn step(&mut self) {
        for member in self.running.values_mut() {
            if self.is_loaded && member.raft.is_leader() {
                self.proposed += 1;
                member.raft.propose(proposal(self.proposed));
            }
        }
        sleep(STEP).await;
        self.observe();
    }

    pub async fn pass(&mut self, millis: u64) {
        for _ in 0..millis / STEP.as_millis() as u64 {
            self.step().await;
        }
    }

    fn check_time(&self, since: Instant, what: &str) {
        let state = self.running.iter().map(|(node, member)| {
            let it = member.raft.handle();
            let (members, votes) = (it.members(), !it.is_non_voting());
            format!("{node}: votes: {votes}, {members:?}, {:?}\n", it.metrics())
        });
        let (seed, is_in_time) = (self.seed, since.elapsed() < TIMEOUT);
        assert!(
            is_in_time,
            "seed {seed}: {what}\n{}",
            state.collect::<String>()
        );
    }

    pub async fn until(&mut self, what: &str, holds: impl Fn(&Group) -> bool) {
        let since = Instant::now();
        while !holds(self) {
            self.check_time(since, what);
            self.step().await;
        }
    }

    /// The index of the last entry that any member has committed.
    pub fn end(&self) -> u64 {
        self.committed.keys().last().copied().unwrap_or(0)
    }

    /// Waits until all running members have applied an entry that does not exist yet.
    pub async fn commits(&mut self) {
        self.observe();
        let end = Some(Index(self.end() + 1));
        let has_more = |member: &Running| member.raft.metrics().applied > end;
        self.until("commits", |it| it.running.values().all(has_more))
            .await;
    }

    /// One call of `reconfigure` on the leader under load, which is dropped after `steps`.
    pub async fn attempt(
        &mut self,
        voters: &[u64],
        learners: &[u64],
        steps: u64,
    ) -> Option<Reconfiguration> {
        let Some(leader) = self.leader().map(|leader| self.handle(leader)) else {
            self.step().await;
            return None;
        };
        tokio::select! {
            biased;
            outcome = leader.reconfigure(voters, learners) => outcome.ok(),
            () = self.pass(steps * STEP.as_millis() as u64) => None,
        }
    }

    /// Repeats `reconfigure` until it is done, without a change of the record.
    pub async fn reach(&mut self, voters: &[u64], learners: &[u64]) {
        let (since, mut outcome) = (Instant::now(), None);
        while outcome != Some(Reconfiguration::Done) {
            self.check_time(since, &format!("{voters:?}, {learners:?}: {outcome:?}"));
            self.step().await;
            outcome = self.attempt(voters, learners, 40).await;
        }
        let members = self.handle(self.leader().unwrap()).members();
        assert_eq!(members.voters, voters.iter().copied().collect());
        assert_eq!(members.learners, learners.iter().copied().collect());
        assert!(members.is_settled);
    }

    /// Starts the nodes that the record does not name yet.
    pub async fn admit(&mut self, nodes: &[u64]) {
        let new = nodes.iter().filter(|node| !self.voters.contains(node));
        self.joining = new.copied().collect();
        for node in self.joining.clone() {
            if !self.running.contains_key(&node) {
                self.open(node).await;
            }
        }
    }

    /// Records new voters, and deletes the other replicas.
    pub fn record(&mut self, voters: &[u64]) {
        (self.voters, self.joining) = (voters.to_vec(), Vec::new());
        let all: Vec<u64> = self.volumes.keys().copied().collect();
        for node in all.into_iter().filter(|node| !voters.contains(node)) {
            self.lose_volume(node);
        }
        self.publish();
    }

    /// A whole change, as the cluster makes it.
    pub async fn change(&mut self, voters: &[u64]) {
        self.admit(voters).await;
        self.reach(voters, &[]).await;
        self.record(voters);
        self.commits().await;
    }
}
