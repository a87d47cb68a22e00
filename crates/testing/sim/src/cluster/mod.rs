//! The real consensus in the simulation: `skep-raft` on openraft, with the node's log on a
//! simulated disk and a simulated network between members. Everything runs on a single-threaded
//! runtime with simulated time.
//!
//! **Invariants**
//! - Nothing here waits for anything but simulated time and other simulated things, so the seed
//!   determines the order in which tasks run.
//! - The last tasks of a crashed node have no effect on its disk, the network or its replicas.

mod content;
mod disk;
mod mail;
mod network;
mod turns;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use skep_log::{GroupId, GroupLog};
use skep_partition::consensus::{Consensus, ConsensusEvents};
use skep_partition::{ConsensusEvent, LocalPosition};
use skep_protocol::Index;
use skep_raft::testkit::{self, Faults, MemoryNote};
use skep_raft::{RaftHandle, RaftNode, RaftOptions};
use skep_state::MemoryStore;
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

pub use content::Changing;
pub use disk::{DiskFault, LogDamage};
pub use mail::Mail;
pub use network::Cut;

use crate::invariants::store_behind_log;
use crate::panics;
use crate::random::Random;
use crate::settings::{ClusterSettings, Plant};
use crate::violation::{Check, Violation};
use crate::world::Place;

use disk::Disk;
use mail::Mailbox;
use network::{Member, Network};

/// Timeout of a leadership transfer.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(5);

/// How to move the leadership of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Move {
    /// To the member with the most complete log, as before a planned stop.
    HandOver,
    /// To the preferred leader.
    Rebalance,
}

/// The consensus of a node.
struct Node {
    disk: Disk,
    /// Initialized markers, by partition.
    notes: BTreeMap<usize, Arc<MemoryNote>>,
    /// The members of its groups that have started.
    members: BTreeMap<usize, RaftNode>,
    opening: Vec<JoinHandle<()>>,
}

/// All nodes, and the network between them.
pub struct Cluster {
    // Declared before the runtime that they use, so that they are dropped first.
    nodes: Vec<Node>,
    network: Arc<Network>,
    mailbox: Arc<Mailbox>,
    settings: ClusterSettings,
    begin: Instant,
    begin_ms: i64,
    runtime: Runtime,
}

impl Cluster {
    /// Creates nodes that are not running, at the given simulated time.
    pub fn new(
        settings: ClusterSettings,
        nodes: usize,
        begin_ms: i64,
        random: &mut Random,
        plant: Option<Plant>,
    ) -> Cluster {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build();
        let runtime = runtime.expect("a runtime without I/O needs nothing from the system");
        testkit::simulate(
            random.next(),
            settings.compact_entries,
            Faults {
                vote_unsynced: plant == Some(Plant::VoteUnsynced),
                append_unsynced: plant == Some(Plant::AppendUnsynced),
                lease_ignored: plant == Some(Plant::LeaseIgnored),
                non_voting_votes: plant == Some(Plant::NonVotingVotes),
                memory_ignored: plant == Some(Plant::MemoryIgnored),
                standstill_ignored: plant == Some(Plant::StandstillIgnored),
                ..Faults::NONE
            },
        );
        let mailbox = Arc::new(Mailbox::default());
        let (begin, network) = {
            let _context = runtime.enter();
            let seed = random.next();
            let unsynced = plant == Some(Plant::InstallUnsynced);
            let mailbox = Arc::clone(&mailbox);
            let network = Network::new(nodes, settings.rates, seed, mailbox, unsynced);
            (Instant::now(), network)
        };
        let node = |_| Node {
            disk: Disk::new(settings, random.next(), plant),
            notes: BTreeMap::new(),
            members: BTreeMap::new(),
            opening: Vec::new(),
        };
        Cluster {
            nodes: (0..nodes).map(node).collect(),
            network,
            mailbox,
            settings,
            begin,
            begin_ms,
            runtime,
        }
    }

    /// Runs tasks until there is an event or the time is reached. Returns the time and the events.
    pub fn run_until(&mut self, until_ms: i64) -> Check<(i64, Vec<Mail>)> {
        let panicked = panics::count();
        let until = self.instant(until_ms);
        let mailbox = &self.mailbox;
        let now = self.runtime.block_on(async {
            tokio::select! {
                biased;
                () = mailbox.filled() => {}
                () = sleep_until(until) => {}
            }
            Instant::now()
        });
        if panics::count() != panicked {
            return Err(Violation::new("panic", panics::last()));
        }
        let passed = now.duration_since(self.begin).as_millis() as i64;
        Ok((self.begin_ms + passed, self.mailbox.take()))
    }

    fn instant(&self, at_ms: i64) -> Instant {
        self.begin + Duration::from_millis((at_ms - self.begin_ms).max(0) as u64)
    }

    /// Starts a node's consensus with the log on its disk and the states of its replicas' stores.
    pub fn start(&mut self, node: usize, life: u64, stored: Vec<Stored>) -> Check {
        let _context = self.runtime.enter();
        self.network.up(node, life);
        let log = self.nodes[node]
            .disk
            .open(self.network.pauses(node))
            .map_err(|error| {
                Violation::new("disk", format!("the log of node {node} is lost: {error}"))
            })?;
        let count = self.nodes.len() as u64;
        for (partition, stored) in stored.into_iter().enumerate() {
            let applied = stored.applied;
            let place = Place { partition, node };
            let preferred = partition as u64 % count;
            let members = (0..count).map(|member| (preferred + member) % count);
            let options = RaftOptions {
                applied: (applied != LocalPosition::default())
                    .then_some((applied.raft_index(), applied.term)),
                heartbeat: self.settings.heartbeat,
                election_timeout: self.settings.election_timeout,
                kept_entries_max: self.settings.kept_entries,
                ..RaftOptions::new(node as u64, members.collect())
            };
            let group = group_id(partition);
            store_behind_log::check(place, &stored, &log.group(group))?;
            let note = self.nodes[node].notes.entry(partition).or_default();
            let opening = open(
                Start {
                    place,
                    life,
                    group,
                    stored,
                },
                options,
                (log.group(group), Arc::clone(note)),
                Arc::clone(&self.network),
                Arc::clone(&self.mailbox),
            );
            self.nodes[node].opening.push(tokio::spawn(opening));
        }
        Ok(())
    }

    /// Registers a started member, so that its replica can propose.
    pub fn opened(&mut self, place: Place, member: RaftNode) {
        self.nodes[place.node]
            .members
            .insert(place.partition, member);
    }

    /// Whether a member has started.
    pub fn is_open(&self, place: Place) -> bool {
        self.nodes[place.node]
            .members
            .contains_key(&place.partition)
    }

    /// Crashes a node, which loses everything that its disk has not synced.
    pub fn crash(&mut self, node: usize) {
        let _context = self.runtime.enter();
        self.network.down(node);
        let node = &mut self.nodes[node];
        for opening in node.opening.drain(..) {
            opening.abort();
        }
        node.disk.crash();
        // Their tasks end later, without any effect.
        node.members.clear();
    }

    /// Whether a sync of a node's disk has failed since its start.
    pub fn has_failed(&self, node: usize) -> bool {
        self.nodes[node].disk.has_failed()
    }

    /// Removes the log of a node that is down.
    pub fn lose_log(&mut self, node: usize) {
        self.nodes[node].disk.lose();
    }

    /// Damages the log of a node that is down. Returns false, without doing it, if the damage might
    /// not be detected.
    pub fn damage_log(&mut self, node: usize, damage: LogDamage) -> bool {
        self.nodes[node].disk.damage(damage)
    }

    /// Removes the marker files of a node that is down.
    pub fn lose_notes(&mut self, node: usize) {
        self.nodes[node].notes.clear();
    }

    /// Whether a member has voting rights.
    pub fn votes(&self, place: Place) -> bool {
        let members = &self.nodes[place.node].members;
        members
            .get(&place.partition)
            .is_some_and(|member| !member.handle().is_non_voting())
    }

    /// Proposes an entry for a replica.
    pub fn propose(&mut self, place: Place, entry: Bytes) {
        let _context = self.runtime.enter();
        if let Some(member) = self.nodes[place.node].members.get_mut(&place.partition) {
            member.propose(entry);
        }
    }

    /// Reports how many bytes a replica has taken in, and up to which index its store is durable.
    pub fn progressed(&mut self, place: Place, taken: usize, durable: Option<Index>) {
        let _context = self.runtime.enter();
        if let Some(member) = self.nodes[place.node].members.get_mut(&place.partition) {
            if taken > 0 {
                member.taken(taken);
            }
            if let Some(index) = durable {
                member.state_durable(index);
            }
        }
    }

    /// A partition's log on a node, while the node runs.
    pub fn log(&self, place: Place) -> Option<GroupLog> {
        self.nodes[place.node].disk.group(group_id(place.partition))
    }

    /// A description of a member's state.
    pub fn describe(&self, place: Place) -> String {
        let members = &self.nodes[place.node].members;
        let member = members.get(&place.partition);
        member.map_or("down".to_owned(), |member| {
            format!("{:?}", member.metrics())
        })
    }

    /// Moves the leadership of a partition away from the node that has it.
    pub fn move_leadership(&self, place: Place, how: Move) {
        let Some(member) = self.nodes[place.node].members.get(&place.partition) else {
            return;
        };
        let handle: RaftHandle = member.handle();
        // The events of the members will show the result.
        drop(self.runtime.spawn(async move {
            match how {
                Move::HandOver => drop(handle.hand_over(HAND_OVER_TIMEOUT).await),
                Move::Rebalance => drop(handle.rebalance(HAND_OVER_TIMEOUT).await),
            }
        }));
    }

    /// Cuts or repairs the link from one node to another.
    pub fn cut(&self, from: usize, to: usize, cut: Cut) {
        self.network.cut(from, to, cut);
    }

    /// Pauses a node until a time: it neither receives nor sends, and nothing becomes durable.
    pub fn pause(&self, node: usize, until_ms: i64) {
        self.network.pause(node, self.instant(until_ms));
    }

    /// Starts or ends a fault of a disk.
    pub fn disk_fault(&mut self, node: usize, disk_fault: DiskFault) {
        self.nodes[node].disk.disk_fault(disk_fault);
    }

    /// Ends all faults.
    pub fn lift_faults(&mut self) {
        let _context = self.runtime.enter();
        self.network.lift_faults();
        for node in &mut self.nodes {
            node.disk.calm();
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // Members and the network refer to each other; crashing the nodes breaks this cycle.
        for node in 0..self.nodes.len() {
            self.crash(node);
        }
    }
}

fn group_id(partition: usize) -> GroupId {
    GroupId(partition as u32 + 1)
}

/// The state of a replica's store when its node starts.
pub struct Stored {
    /// Log id of the last entry in it.
    pub applied: LocalPosition,
    /// The store.
    pub store: MemoryStore,
    /// Whether a snapshot is being installed, see [`Changing`].
    pub changing: Changing,
    /// Index of the last entry of the latest snapshot, or of the state that the store had when the
    /// log was lost.
    pub installed: Option<u64>,
    /// Whether the state was lost since the node's last start.
    pub lost: bool,
}

/// Identifies a node's start.
struct Start {
    place: Place,
    life: u64,
    group: GroupId,
    stored: Stored,
}

struct Events {
    place: Place,
    life: u64,
    mailbox: Arc<Mailbox>,
}

impl ConsensusEvents for Events {
    fn send(&self, event: ConsensusEvent) {
        self.mailbox.put(Mail::Told(self.place, self.life, event));
    }
}

async fn open(
    start: Start,
    options: RaftOptions,
    (log, note): (GroupLog, Arc<MemoryNote>),
    network: Arc<Network>,
    mailbox: Arc<Mailbox>,
) {
    let Start {
        place,
        life,
        group,
        stored,
    } = start;
    let events = Arc::new(Events {
        place,
        life,
        mailbox: Arc::clone(&mailbox),
    });
    let peers = network.peers(place.node, life);
    let mail = match RaftNode::open(options, log.clone(), &*note, events, peers).await {
        Ok(member) => {
            let reached = Member {
                handle: member.handle(),
                log,
                store: stored.store,
                changing: stored.changing,
            };
            network.register(place.node, life, group, reached);
            Mail::Opened(place, life, member)
        }
        Err(error) => Mail::NotOpened(place, life, error.to_string()),
    };
    mailbox.put(mail);
}
