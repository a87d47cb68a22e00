//! A member of a group, as its partition sees it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use openraft::errors::Fatal;
use openraft::{Config, Raft};
use skep_log::GroupLog;
use skep_partition::consensus::{Consensus, ConsensusEvent, ConsensusEvents, Unproposed};
use skep_protocol::Index;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::backlog::Backlog;
use crate::catch_up::CatchUp;
use crate::codec::ENTRY_OVERHEAD;
use crate::compaction::{KEPT_BYTES_MAX, Kept};
use crate::damaged::open_log;
use crate::force::force_voters;
use crate::handle::{RaftHandle, RaftMetrics};
use crate::initialized::InitializedMarker;
use crate::inline::run_woken;
use crate::leadership::{LeaderSeen, Watch};
use crate::log_store::LogStore;
use crate::memberships::{is_changed, is_only_voter};
use crate::network::Network;
use crate::peers::RaftPeers;
use crate::reader::LogReader;
use crate::refusal::TellRefusal;
use crate::roster::Roster;
use crate::state_machine::{Parts, Progress, StateMachine};
use crate::stats::RaftStats;
use crate::step_down::Bounds;
use crate::types::{LogId, Proposal, TypeConfig, log_id};
use crate::voting_rights::{VotingRights, form};
use crate::{divergence, startup, timing};

/// The log is compacted when this many entries are no longer needed: often enough to keep it small,
/// rarely enough to cost nothing.
const COMPACT_ENTRIES: u64 = 10_000;
const COMPACT_BYTES: u64 = 64 << 20;

#[derive(Debug, Clone)]
pub struct RaftOptions {
    pub node_id: u64,
    /// The voters according to the cluster record, the preferred leader first. They form an empty
    /// log and order the elections; once there is a log, its membership counts. A node that is not
    /// among them joins as a learner.
    pub members: Vec<u64>,
    /// Replaces the voters without a quorum, and makes this member stand for election. It must be
    /// one of them, and have the best log of them: what it lacks is lost.
    pub forced_voters: Option<Vec<u64>>,
    /// Whether a log without entries may be forced, because the group has had nothing to lose.
    pub may_force_empty: bool,
    /// For how long this node has certainly had no member of the group, and so has not voted.
    pub absent_for: Duration,
    /// Index and term of the last entry in the replica's store; later entries are delivered. `None`
    /// for an empty store. If there is no log, term 0 marks content that comes from a restore.
    pub applied: Option<(Index, u64)>,
    pub heartbeat: Duration,
    /// Whether the group is known to have had a leader: it then never starts with an empty log,
    /// whatever its members have lost.
    pub has_history: bool,
    /// How much of the log is kept for members that lack entries: bytes, and entries. A member that
    /// lacks more receives content.
    pub kept_bytes_max: u64,
    /// See [`RaftOptions::kept_bytes_max`].
    pub kept_entries_max: u64,
    /// Time without a message from the leader after which the preferred member starts an election;
    /// the others wait longer, at most twice as long.
    pub election_timeout: Duration,
    /// How long a starting member waits for the remaining members once a quorum has answered.
    pub grace: Duration,
    /// For how long a starting member supports only the longest log among those that answer.
    pub caution: Duration,
    /// Whether the member's files are a copy, and so may be older than its promises.
    pub is_copy: bool,
    /// A group that starts without a leader continues after this term. It should exceed every term
    /// that any copy of the group has used, as the time in milliseconds does.
    pub first_term: u64,
    /// Committed bytes that may wait for the replica.
    pub backlog_bytes_max: u64,
}

impl RaftOptions {
    pub fn new(node_id: u64, members: Vec<u64>) -> Self {
        Self {
            node_id,
            members,
            forced_voters: None,
            may_force_empty: false,
            absent_for: Duration::ZERO,
            applied: None,
            has_history: false,
            kept_bytes_max: KEPT_BYTES_MAX,
            kept_entries_max: u64::MAX,
            heartbeat: Duration::from_millis(150),
            election_timeout: Duration::from_secs(1),
            grace: Duration::from_millis(250),
            caution: Duration::ZERO,
            is_copy: false,
            first_term: 0,
            backlog_bytes_max: u64::MAX,
        }
    }

    /// The members as a set.
    pub(crate) fn voters(&self) -> BTreeSet<u64> {
        self.members.iter().copied().collect()
    }

    /// Whether the record names no voter but this member.
    pub(crate) fn is_only_voter(&self) -> bool {
        self.members == [self.node_id]
    }

    pub(crate) fn applied_id(&self) -> Option<LogId> {
        self.applied.map(|(index, term)| log_id(index.0, term))
    }

    /// The position of this member in the order of preference; a learner comes last.
    fn place(&self) -> Result<usize, RaftError> {
        let (members, node) = (&self.members, self.node_id);
        if members.is_empty() || self.voters().len() != members.len() {
            return Err(RaftError::Options(format!(
                "members are {members:?}; there must be one, and each may be listed only once"
            )));
        }
        if let Some(forced) = self.forced_voters.as_ref().filter(|it| !it.contains(&node)) {
            return Err(RaftError::Options(format!(
                "the forced voters are {forced:?}; node {node} must be one of them"
            )));
        }
        let place = members.iter().position(|member| *member == node);
        Ok(place.unwrap_or(members.len()))
    }

    /// Opens the log, and forms it if it is empty.
    async fn open_store(
        &self,
        log: &GroupLog,
        note: &dyn InitializedMarker,
    ) -> Result<LogStore, String> {
        let text = |error: std::io::Error| error.to_string();
        let may_start_over = !self.is_only_voter() && self.forced_voters.is_none();
        let store = open_log(log, may_start_over).await.map_err(text)?;
        let checked = store.forget_unwritten_memberships(self.applied_id());
        checked.await.map_err(text)?;
        if let Some(forced) = &self.forced_voters {
            let voters = forced.iter().copied().collect();
            force_voters(&store, self, &voters).await.map_err(text)?;
        }
        form(&store, self, note).await?;
        Ok(store)
    }

    /// Whether the member stands for election without asking anybody.
    fn stands_at_once(&self, store: &LogStore) -> bool {
        let is_only_voter = is_only_voter(store.membership().membership(), self.node_id);
        self.forced_voters.is_some() || is_only_voter && !store.is_non_voting()
    }

    /// The only voter has every committed entry. If the record names a voter that its log has never
    /// had, the log is a copy from before the group grew, and must not lead a second history.
    fn check_members(&self, store: &LogStore) -> Result<(), RaftError> {
        let is_known = self.members.iter().all(|voter| store.was_voter(*voter));
        if is_known || self.forced_voters.is_some() || !self.stands_at_once(store) {
            return Ok(());
        }
        let (node, members) = (self.node_id, &self.members);
        Err(RaftError::Options(format!(
            "the log says that node {node} is the only voter, the cluster says that the voters are {members:?}; if the data directory is an old copy, start the broker with an empty one, or else set the cluster's size and the replication factor to those with which it was created"
        )))
    }

    fn voting_rights(&self, store: &LogStore) -> Arc<VotingRights> {
        let elections_last = (self.election_timeout * 3).saturating_sub(self.absent_for);
        VotingRights::new(store.clone(), elections_last, self.has_history)
    }

    fn network(
        &self,
        group: u32,
        store: &LogStore,
        (peers, kept, stats): (&Arc<dyn RaftPeers>, &Arc<Kept>, &Arc<RaftStats>),
    ) -> Network {
        Network {
            group,
            peers: Arc::clone(peers),
            kept: Arc::clone(kept),
            stats: Arc::clone(stats),
            time_limit: self.election_timeout * 2,
            store: store.clone(),
        }
    }

    fn bounds(&self, lease: Duration) -> Bounds {
        Bounds {
            lease,
            // The latest heartbeat may still be unanswered, so the answer to the one before must
            // not count as late.
            late: (self.election_timeout / 4).max(self.heartbeat * 7 / 4),
            look_every: self.heartbeat,
        }
    }

    fn config(&self, group: u32, place: usize, several: bool) -> Result<Config, RaftError> {
        timing::config(group, several, place, self.heartbeat, self.election_timeout)
            .validate()
            .map_err(|error| RaftError::Options(error.to_string()))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RaftError {
    #[error("raft settings: {0}")]
    Options(String),
    #[error("start consensus of group {group}: {message}")]
    Start { group: u32, message: String },
    #[error("stop consensus: {0}")]
    Stop(String),
    #[error("this node does not lead the partition")]
    NotLeader,
    #[error("node {0} did not take over the leadership in time")]
    NotTakenOver(u64),
    #[error("{0}")]
    Refused(String),
}

/// Runs in the background on the runtime on which it was opened. Dropping it stops it without
/// waiting; [`RaftNode::shutdown`] waits.
pub struct RaftNode {
    handle: RaftHandle,
    log: GroupLog,
    store: LogStore,
    /// For each reader, the index before which it has released all entries.
    readers: Vec<Arc<AtomicU64>>,
    events: Arc<dyn ConsensusEvents>,
    progress: Arc<Progress>,
    backlog: Arc<Backlog>,
    /// The index of the last compaction, and the bytes delivered until then.
    compacted: (u64, u64),
    runtime: Handle,
    watcher: Option<JoinHandle<()>>,
    /// Lets the member become a candidate some time after the start, and saves its commit mark.
    waiting: Option<JoinHandle<()>>,
}

impl RaftNode {
    /// Starts the member on the current tokio runtime. Its events are sent to `events`; a group
    /// with a single voter elects it immediately.
    pub fn open(
        options: RaftOptions,
        log: GroupLog,
        note: &dyn InitializedMarker,
        events: Arc<dyn ConsensusEvents>,
        peers: Arc<dyn RaftPeers>,
    ) -> BoxFuture<'_, Result<Self, RaftError>> {
        // Boxed, or each crate that awaits it would compile openraft.
        Box::pin(Self::open_and_start(options, log, note, events, peers))
    }

    async fn open_and_start(
        options: RaftOptions,
        log: GroupLog,
        note: &dyn InitializedMarker,
        events: Arc<dyn ConsensusEvents>,
        peers: Arc<dyn RaftPeers>,
    ) -> Result<Self, RaftError> {
        let place = options.place()?;
        let group = log.id().0;
        let start = |message: String| RaftError::Start { group, message };
        let store = options.open_store(&log, note).await.map_err(start)?;
        options.check_members(&store)?;
        let mut node = Self::start(&options, place, log, store, events, peers).await?;
        node.begin(options, place)
            .await
            .map_err(|error| start(error.to_string()))?;
        Ok(node)
    }

    async fn start(
        options: &RaftOptions,
        place: usize,
        log: GroupLog,
        store: LogStore,
        events: Arc<dyn ConsensusEvents>,
        peers: Arc<dyn RaftPeers>,
    ) -> Result<Self, RaftError> {
        let (group, id, applied) = (log.id().0, options.node_id, options.applied_id());
        let roster = Arc::new(Roster::new(id, &options.members, store.clone()));
        let is_alone = roster.is_alone();
        if !is_alone {
            store.mark_committed(applied);
        }
        let several = !is_alone || is_changed(&store.membership());
        let config = Arc::new(options.config(group, place, several)?);
        let bounds = options.bounds(Duration::from_millis(config.election_timeout_max));
        let progress = Arc::new(Progress::new(applied.as_ref()));
        let most = (options.kept_bytes_max, options.kept_entries_max);
        let kept = Arc::new(Kept::new(is_alone, most));
        let backlog = Arc::new(Backlog::new(options.backlog_bytes_max));
        let machine = StateMachine::new(Parts {
            log: store.clone(),
            events: Arc::clone(&events),
            applied,
            progress: Arc::clone(&progress),
            kept: Arc::clone(&kept),
            backlog: Arc::clone(&backlog),
        });
        let stats = Arc::new(RaftStats::new(options.node_id, &options.members));
        let network = options.network(group, &store, (&peers, &kept, &stats));
        let catch_up = CatchUp::new(group, Arc::clone(&kept), Arc::clone(&peers));
        let hurried = Arc::clone(&catch_up.hurried);
        let raft = Raft::new(id, config, network, store.paced(catch_up), machine).await;
        let raft = raft.map_err(|error| RaftError::Start {
            group,
            message: error.to_string(),
        })?;
        let (seen, seen_by_others) = watch::channel(LeaderSeen::default());
        let handle = RaftHandle {
            raft,
            node_id: id,
            group,
            voting_rights: options.voting_rights(&store),
            incoming: Arc::default(),
            peers,
            roster,
            kept,
            hurried,
            leads: Arc::default(),
            stats,
            seen: seen_by_others,
            first_term: options.first_term,
            is_copy: options.is_copy && !options.stands_at_once(&store) && !store.is_non_voting(),
            lease: bounds.lease,
            late: bounds.late,
        };
        let watch = Watch::new(&handle, Arc::clone(&events), seen, bounds);
        Ok(Self {
            handle,
            log,
            store,
            readers: Vec::new(),
            events,
            progress,
            backlog,
            compacted: (applied.map_or(0, |id| id.index), 0),
            runtime: Handle::current(),
            watcher: Some(tokio::spawn(watch.run())),
            waiting: None,
        })
    }

    /// The only voter elects itself immediately, and a forced one tries to.
    async fn begin(&mut self, options: RaftOptions, place: usize) -> Result<(), Fatal<TypeConfig>> {
        let marking = divergence::save_commit_marks(self.store.clone());
        if options.stands_at_once(&self.store) {
            let member = &self.handle;
            member.voting_rights.end_survey();
            member.raft.trigger().elect(member.has_others()).await?;
            member.raft.runtime_config().elect(true);
            self.waiting = Some(tokio::spawn(marking));
            return Ok(());
        }
        let starting = startup::run(self.handle.clone(), options, place);
        self.waiting = Some(tokio::spawn(
            futures::future::join(starting, marking).map(drop),
        ));
        Ok(())
    }

    /// The interface for the node, which it uses while the replica owns this member.
    pub fn handle(&self) -> RaftHandle {
        self.handle.clone()
    }

    /// Creates a reader of this member's log. From now on, entries are only compacted after it has
    /// released them.
    pub fn reader(&mut self) -> LogReader {
        let (reader, released) = LogReader::new(self.store.clone());
        self.readers.push(released);
        reader
    }

    /// The last entry up to `durable` that may be compacted.
    fn unneeded(&self, durable: Index) -> Option<Index> {
        let released = self.readers.iter().map(|one| one.load(Ordering::Acquire));
        let needed = released.min().unwrap_or(u64::MAX);
        let needed = needed.min(self.handle.kept.unneeded_before());
        Some(Index(needed.checked_sub(1)?.min(durable.0)))
    }

    /// For a leader: records which entries the other members have. They learn it with the next
    /// entries.
    fn note_needs(&self) {
        if self.handle.roster.is_alone() {
            return self.handle.kept.set_alone(true);
        }
        let matched = self.metrics().matched;
        for (member, index) in &matched {
            let next = index.map_or(0, |index| index.0 + 1);
            self.handle.kept.has_up_to(*member, next);
        }
        let next = |index: &Option<Index>| index.map(|index| index.0 + 1);
        let known: Option<Vec<u64>> = matched.iter().map(|(_, index)| next(index)).collect();
        if let Some(least) = known.and_then(|known| known.into_iter().min()) {
            self.handle.kept.set_from(least);
        }
    }

    pub fn is_leader(&self) -> bool {
        self.handle.is_leader()
    }

    pub fn metrics(&self) -> RaftMetrics {
        self.handle.metrics()
    }

    /// Stops and waits until no more entries are delivered.
    pub async fn shutdown(mut self) -> Result<(), RaftError> {
        self.backlog.close();
        self.handle.hurried.close();
        self.handle.incoming.give_up();
        self.store.close();
        if let Some(waiting) = self.waiting.take() {
            waiting.abort();
        }
        let stopped = self.handle.raft.shutdown().await;
        if let Some(watcher) = self.watcher.take()
            && let Err(error) = watcher.await
        {
            tracing::error!("the watcher of consensus ended: {error}");
        }
        stopped.map_err(|error| RaftError::Stop(error.to_string()))
    }

    fn refuse(&self, why: Unproposed, reason: &str) {
        self.events.send(ConsensusEvent::ProposalRefused {
            why,
            reason: reason.to_owned(),
        });
    }
}

impl Drop for RaftNode {
    fn drop(&mut self) {
        self.backlog.close();
        self.handle.hurried.close();
        self.handle.incoming.give_up();
        self.store.close();
        if let Some(waiting) = self.waiting.take() {
            waiting.abort();
        }
        if let Some(watcher) = self.watcher.take() {
            watcher.abort();
            let raft = self.handle.raft.clone();
            drop(self.runtime.spawn(async move { raft.shutdown().await }));
        }
    }
}

impl Consensus for RaftNode {
    fn propose(&mut self, entry: Bytes) {
        if !self.is_leader() {
            return self.refuse(
                Unproposed::NotLeader,
                "this node does not lead the partition",
            );
        }
        if self.log.is_full() {
            return self.refuse(
                Unproposed::DiskFull,
                "there is no space for the log; free space on the log's disk",
            );
        }
        let bytes_max = skep_log::limits::ENTRY_BYTES_MAX - ENTRY_OVERHEAD;
        if entry.len() > bytes_max {
            let bytes = entry.len();
            let reason = format!("{bytes} bytes are too large for the log, {bytes_max} fit");
            return self.refuse(Unproposed::TooMuch, &reason);
        }
        // Raft's queue either accepts the proposal immediately or is full; in that case the future
        // is dropped, and nothing was proposed.
        let refusal = TellRefusal(Arc::clone(&self.events));
        let raft = &self.handle.raft;
        let proposed = raft.client_write_ff(Proposal(entry), Some(refusal));
        match run_woken(|| tokio::task::unconstrained(proposed).now_or_never()) {
            Some(Ok(())) => {}
            Some(Err(error)) => self.refuse(Unproposed::NotLeader, &error.to_string()),
            None => self.refuse(Unproposed::TooMuch, "too many proposals are waiting"),
        }
    }

    fn taken(&mut self, bytes: usize) {
        self.backlog.taken(bytes as u64);
    }

    fn state_durable(&mut self, index: Index) {
        self.compact(index, compact_entries());
    }

    fn release_log(&mut self, index: Index) {
        self.compact(index, 1);
    }
}

impl RaftNode {
    /// Compacts the log up to `index`, if that frees `entries_min` entries or many bytes.
    fn compact(&mut self, index: Index, entries_min: u64) {
        if self.is_leader() {
            self.note_needs();
        }
        let Some(index) = self
            .unneeded(index)
            .filter(|index| index.0 > self.compacted.0)
        else {
            return;
        };
        self.progress.set_durable(index.0);
        let bytes = self.handle.kept.total();
        let (compacted, at_bytes) = self.compacted;
        if index.0 < compacted + entries_min && bytes < at_bytes + COMPACT_BYTES {
            return;
        }
        let triggered = self.handle.raft.trigger();
        // If the queue is full, the next call tries again.
        if let Some(Ok(())) = tokio::task::unconstrained(triggered.snapshot()).now_or_never() {
            self.compacted = (index.0, bytes);
        }
    }
}

/// Number of unneeded entries after which the log is compacted; smaller in a simulation, which is
/// short.
fn compact_entries() -> u64 {
    #[cfg(feature = "testkit")]
    if let Some(entries) = crate::testkit::compact_entries() {
        return entries;
    }
    COMPACT_ENTRIES
}
