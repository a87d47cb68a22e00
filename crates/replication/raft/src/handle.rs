//! The interface of a member for its node: requests of other members, state, and leadership
//! transfer.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use openraft::async_runtime::WatchReceiver;
use openraft::{Instant as _, Raft, ServerState};
use skep_protocol::Index;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::catch_up::Hurried;
use crate::compaction::Kept;
use crate::divergence::contradicts;
use crate::incoming::{self, Incoming, Member};
use crate::leadership::LeaderSeen;
use crate::limits::{LOOK_EVERY, NEARLY_ALL};
use crate::node::RaftError;
use crate::peers::RaftPeers;
use crate::roster::Roster;
use crate::rpc::{self, Account, Append, Appended, AskVote, Request, Taken};
use crate::state_machine::StateMachine;
use crate::stats::RaftStats;
use crate::types::{LogId, TypeConfig, Vote, vote};
use crate::voting_rights::{ProofOf, Unfollowed, VotingRights, is_rollback_ignored};

const IS_NON_VOTING: &str =
    "it started without data, and does not vote until it has caught up with a leader";

const TERMS_UNKNOWN: &str =
    "it started without data, and follows no leader until it knows the terms of most other members";

const HAS_DIVERGED: &str = "it has committed entries that the leader lacks, and keeps them";

/// The current role of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemberRole {
    /// The member has won the election of its term.
    Leader,
    /// The member requests votes.
    Candidate,
    /// The member follows a leader or waits for one.
    Follower,
    /// The member is no voter, or does not know the membership yet.
    Learner,
}

/// Figures for metrics.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RaftMetrics {
    pub term: u64,
    pub leader: Option<u64>,
    pub role: MemberRole,
    pub last_index: Option<Index>,
    pub committed: Option<Index>,
    pub applied: Option<Index>,
    /// Entries up to this one are deleted from the log.
    pub purged: Option<Index>,
    /// For a leader: the last entry that each other member has.
    pub matched: Vec<(u64, Option<Index>)>,
}

/// The result of [`RaftHandle::rebalance`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Rebalanced {
    /// Another member is the leader now.
    Moved,
    /// This member is not the leader, or it is the preferred one.
    NotNeeded,
    /// The preferred member cannot become the leader at the moment, for this reason.
    NotPossible(String),
}

/// Can be cloned and outlives its [`crate::RaftNode`]; all requests fail after that.
#[derive(Clone)]
pub struct RaftHandle {
    pub(crate) raft: Raft<TypeConfig, StateMachine>,
    pub(crate) node_id: u64,
    pub(crate) group: u32,
    pub(crate) roster: Arc<Roster>,
    pub(crate) kept: Arc<Kept>,
    pub(crate) hurried: Arc<Hurried>,
    pub(crate) voting_rights: Arc<VotingRights>,
    pub(crate) incoming: Arc<Incoming>,
    pub(crate) peers: Arc<dyn RaftPeers>,
    pub(crate) leads: Arc<AtomicBool>,
    pub(crate) stats: Arc<RaftStats>,
    pub(crate) seen: watch::Receiver<LeaderSeen>,
    /// A member counts as reachable if it has answered within this time.
    pub(crate) lease: Duration,
    /// An answer of this age is late.
    pub(crate) late: Duration,
    pub(crate) first_term: u64,
    /// Whether it has started as a voter on copied files.
    pub(crate) is_copy: bool,
}

impl RaftHandle {
    /// Answers a request of another member. The futures for one member's requests must first be
    /// polled in the order in which the requests arrived: the part before the first suspension
    /// keeps that order.
    ///
    /// # Errors
    /// A refusal, with a message for the requesting member.
    pub fn answer(&self, from: u64, request: Bytes) -> BoxFuture<'_, Result<Bytes, RaftError>> {
        // Boxed, so that it is compiled in this crate, which is optimised.
        Box::pin(self.check_and_serve(from, request))
    }

    async fn check_and_serve(&self, from: u64, request: Bytes) -> Result<Bytes, RaftError> {
        if !self.roster.knows(from) || from == self.node_id {
            return Err(RaftError::Refused(format!(
                "node {from} is not another member of this partition"
            )));
        }
        if self.has_diverged() {
            return Err(RaftError::Refused(HAS_DIVERGED.to_owned()));
        }
        let request = rpc::decode_request(request);
        let request = request.map_err(|error| RaftError::Refused(error.to_string()))?;
        // Not even tokio's cooperative budget may let a later request overtake this one.
        tokio::task::unconstrained(self.serve(from, request)).await
    }

    async fn serve(&self, from: u64, request: Request) -> Result<Bytes, RaftError> {
        let refused = |error: String| RaftError::Refused(error);
        match request {
            Request::Append {
                append,
                keep_from,
                is_changed,
            } => {
                check_sender(from, &append.vote)?;
                let proof = ProofOf::of(&append, is_changed);
                let appended = self.append(append, keep_from, &proof).await?;
                Ok(rpc::encode_appended(&appended))
            }
            Request::Vote(ask) => {
                self.check_candidate(from, &ask)?;
                let ask = rpc::authorize_transfer(ask, self.voting_rights.store.vote());
                let voted = self.raft.vote(ask).await;
                let voted = voted.map_err(|error| refused(error.to_string()))?;
                Ok(rpc::encode_voted(&voted))
            }
            Request::PreVote(ask) => {
                self.check_candidate(from, &ask)?;
                let voted = self.raft.pre_vote(ask).await;
                let voted = voted.map_err(|error| refused(error.to_string()))?;
                Ok(rpc::encode_voted(&voted))
            }
            Request::Transfer(transfer) => {
                check_sender(from, transfer.from_leader())?;
                if self.voting_rights.is_non_voting() && *transfer.to_node_id() == self.node_id {
                    return Err(refused(IS_NON_VOTING.to_owned()));
                }
                let transferred = self.raft.handle_transfer_leader(transfer).await;
                transferred
                    .map_err(|error| refused(error.to_string()))?
                    .map_err(|error| refused(error.to_string()))?;
                Ok(rpc::encode_transferred())
            }
            Request::Offer(offered) => {
                check_sender(from, &offered.vote)?;
                if let Some(later) = self.later_than(&offered.vote)? {
                    return Ok(rpc::encode_taken(&Taken::HigherVote(later)));
                }
                self.check_history(&offered.vote, [offered.last].into_iter())?;
                let member = Member {
                    group: self.group,
                    raft: &self.raft,
                    membership: incoming::membership_of(&offered, &self.voting_rights.store),
                    peers: &self.peers,
                };
                let taken = self.incoming.take(member, from, offered).await;
                Ok(rpc::encode_taken(&taken))
            }
            Request::Survey => Ok(rpc::encode_account(&self.account())),
            Request::Restate => self
                .restate_membership()
                .await
                .map(|()| rpc::encode_restate()),
            Request::History => {
                let has = self.voting_rights.has_history_with(from);
                let has = has.map_err(|error| refused(error.to_string()))?;
                Ok(rpc::encode_history(has))
            }
        }
    }

    async fn append(
        &self,
        append: Append,
        keep_from: u64,
        proof: &ProofOf,
    ) -> Result<Appended, RaftError> {
        if let Some(later) = self.later_than(&append.vote)? {
            return Ok(Appended::HigherVote(later));
        }
        let ids = append.entries.iter().map(|entry| entry.log_id);
        self.check_history(&append.vote, append.prev_log_id.into_iter().chain(ids))?;
        let committed = append.leader_commit;
        let appended = self.raft.append_entries(append).await;
        let appended = appended
            .map(Appended::from)
            .map_err(|error| RaftError::Refused(error.to_string()))?;
        if appended == Appended::Success {
            self.stats.heard();
            self.voting_rights.hear_leader(committed);
            self.kept.set_from(keep_from);
            if self.voting_rights.may_be_promoted_after(proof) {
                self.voting_rights.promote().await;
            }
        }
        Ok(appended)
    }

    fn account(&self) -> Account {
        let (rights, store) = (&self.voting_rights, &self.voting_rights.store);
        Account {
            vote: store.vote().unwrap_or(vote(0, self.node_id, false)),
            last: store.last().ok().flatten(),
            committed: store.committed(),
            first_term: self.first_term,
            // A learner says so too, when it is fit to become a voter.
            votes: rights.is_surveyed() && !rights.is_non_voting() && !self.has_diverged(),
            is_newly_restored: store.is_newly_restored(),
            is_established: rights.has_followed() || self.stats.has_led(),
            has_leader: self.is_leader() || self.stats.has_heard_within(self.lease),
        }
    }

    /// Leaves the group if the leader's log, which has these ids, belongs to another history.
    fn check_history(
        &self,
        leader: &Vote,
        ids: impl Iterator<Item = LogId>,
    ) -> Result<(), RaftError> {
        if is_rollback_ignored() || !contradicts(&self.voting_rights.store, leader, ids) {
            return Ok(());
        }
        tracing::error!(group = self.group, %leader, "the replica has committed entries that its leader lacks: the other replicas were rolled back or restored");
        self.voting_rights.set_diverged();
        self.raft.runtime_config().elect(false);
        Err(RaftError::Refused(HAS_DIVERGED.to_owned()))
    }

    /// Whether this member has committed entries that its leader lacks, and so has left the group.
    pub fn has_diverged(&self) -> bool {
        self.voting_rights.has_diverged()
    }

    fn check_candidate(&self, from: u64, ask: &AskVote) -> Result<(), RaftError> {
        check_sender(from, &ask.vote)?;
        self.check_may_vote(from, ask.last_log_id)?;
        let rights = &self.voting_rights;
        let is_informed = rights.is_surveyed() || rights.had().is_some();
        let is_complete = is_informed && ask.last_log_id >= rights.required().max(rights.longest());
        // Term 0 only asks for this member's term.
        if is_complete || ask.vote.leader_id.term == 0 || is_rollback_ignored() {
            return Ok(());
        }
        let reason = "the candidate may lack entries that other members know to be committed";
        Err(RaftError::Refused(reason.to_owned()))
    }

    /// The later vote that keeps a non-voting member from following this leader, if there is one.
    fn later_than(&self, leader: &Vote) -> Result<Option<Vote>, RaftError> {
        match self.voting_rights.check_leader(leader) {
            Ok(()) => Ok(None),
            Err(Unfollowed::Outdated(later)) => Ok(Some(later)),
            Err(Unfollowed::TermsUnknown) => Err(RaftError::Refused(TERMS_UNKNOWN.to_owned())),
        }
    }

    fn check_may_vote(&self, candidate: u64, last: Option<LogId>) -> Result<(), RaftError> {
        if self.voting_rights.may_vote_for(last) {
            return Ok(());
        }
        if let Some(had) = self.voting_rights.had() {
            let (group, had) = (self.group, had.index);
            let last = last.map(|last| last.index);
            tracing::warn!(
                group,
                candidate,
                had,
                last,
                "does not vote for a member whose log ends before this one's did when it was damaged"
            );
            return Err(RaftError::Refused(format!(
                "it has lost a part of its log, and votes only for members that have all entries that it had, up to {had}"
            )));
        }
        Err(RaftError::Refused(IS_NON_VOTING.to_owned()))
    }

    /// Whether this member is a learner, or may have forgotten its promises: it then neither votes
    /// nor becomes a candidate until it has caught up with a leader.
    pub fn is_non_voting(&self) -> bool {
        let is_learner = !self.roster.voters().contains(&self.node_id);
        is_learner || self.voting_rights.is_non_voting() || self.has_diverged()
    }

    /// Whether this member has had all committed entries at some time since its start.
    pub fn has_caught_up(&self) -> bool {
        self.voting_rights.has_caught_up() || self.stats.has_led()
    }

    /// Whether there are other members that could lead.
    pub fn has_others(&self) -> bool {
        let is_other = |voter: &u64| *voter != self.node_id;
        // The log of a member that catches up may be at a time when it was alone.
        self.roster.voters().iter().any(is_other) || self.voting_rights.is_non_voting()
    }

    /// Whether this member is the leader and can propose.
    pub fn is_leader(&self) -> bool {
        self.leads.load(Ordering::Acquire)
    }

    /// The leader as this member knows it; the receiver is notified of every change.
    pub fn leader(&self) -> watch::Receiver<LeaderSeen> {
        self.seen.clone()
    }

    /// Ends the member, whose node was dropped, and waits until it writes no more.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        // This fails if consensus has ended already.
        Box::pin(async { drop(self.raft.shutdown().await) })
    }

    /// Counters of sent and received messages.
    pub fn stats(&self) -> &RaftStats {
        &self.stats
    }

    pub fn metrics(&self) -> RaftMetrics {
        let watched = self.raft.metrics();
        let now = watched.borrow_watched();
        let index = |id: &Option<LogId>| id.as_ref().map(|id| Index(id.index));
        let matched = now.replication.iter().flatten();
        let others = matched.filter(|(node, _)| **node != self.node_id);
        RaftMetrics {
            term: now.current_term,
            leader: now.current_leader,
            role: match now.state {
                ServerState::Leader => MemberRole::Leader,
                ServerState::Candidate => MemberRole::Candidate,
                ServerState::Follower => MemberRole::Follower,
                _ => MemberRole::Learner,
            },
            last_index: now.last_log_index.map(Index),
            committed: index(&now.local_committed),
            applied: index(&now.last_applied),
            purged: index(&now.purged),
            matched: others.map(|(node, id)| (*node, index(id))).collect(),
        }
    }

    /// The other voters that have answered recently, each with the last entry that it has.
    fn reachable(&self) -> Vec<(u64, Option<Index>)> {
        let answered: Vec<u64> = {
            let watched = self.raft.metrics();
            let now = watched.borrow_watched();
            let heard = now.heartbeat.iter().flatten();
            let lately =
                heard.filter(|(_, at)| at.as_ref().is_some_and(|at| at.elapsed() < self.lease));
            lately.map(|(node, _)| *node).collect()
        };
        let mut matched = self.metrics().matched;
        let voters = self.roster.voters();
        matched.retain(|(node, _)| answered.contains(node) && voters.contains(node));
        matched
    }

    /// How many entries of this member's log are missing after `matched`.
    fn lacked(&self, matched: Option<Index>) -> u64 {
        let last = self.metrics().last_index.map_or(0, |index| index.0);
        last.saturating_sub(matched.map_or(0, |index| index.0))
    }

    /// Transfers the leadership to a member, and waits until another member leads. Proposals are
    /// refused meanwhile.
    ///
    /// # Errors
    /// If this member is not the leader, or no other member has taken over in time.
    pub async fn transfer_leadership(
        &self,
        to: u64,
        time_limit: Duration,
    ) -> Result<(), RaftError> {
        if !self.is_leader() {
            return Err(RaftError::NotLeader);
        }
        if !self.roster.voters().contains(&to) {
            return Err(RaftError::Refused(format!("node {to} is not a voter")));
        }
        let _hurry = self.hurried.begin();
        let mut seen = self.leader();
        let triggered = self.raft.trigger().transfer_leader(to).await;
        triggered.map_err(|error| RaftError::Refused(error.to_string()))?;
        let own = self.node_id;
        let other = seen.wait_for(|seen| seen.leader.is_some_and(|leader| leader != own));
        match tokio::time::timeout(time_limit, other).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(RaftError::Stop("it has stopped".to_owned())),
            Err(_) => Err(RaftError::NotTakenOver(to)),
        }
    }

    /// Before a planned stop: transfers the leadership to the member with the most entries, if this
    /// one leads.
    ///
    /// # Errors
    /// If no other member can be reached, or none has taken over in time.
    pub async fn hand_over(&self, time_limit: Duration) -> Result<(), RaftError> {
        if !self.is_leader() || !self.has_others() {
            return Ok(());
        }
        let best = self
            .reachable()
            .into_iter()
            .max_by_key(|(_, matched)| *matched);
        match best {
            Some((node, _)) => self.transfer_leadership(node, time_limit).await,
            None => Err(RaftError::Refused(
                "no other member can be reached".to_owned(),
            )),
        }
    }

    /// For a leader: the other voters that can be reached and have nearly all entries.
    pub fn successors(&self) -> Vec<u64> {
        #[cfg(feature = "testkit")]
        if crate::testkit::faults().leader_stays {
            return Vec::new();
        }

        let current = self
            .reachable()
            .into_iter()
            .filter(|(_, matched)| matched.is_some() && self.lacked(*matched) <= NEARLY_ALL);
        current.map(|(node, _)| node).collect()
    }

    /// Transfers the leadership to the preferred member, if it can be reached and has nearly all
    /// entries. If its catch-up gives way to commands, it gets half of the time at full speed first.
    ///
    /// # Errors
    /// As for [`RaftHandle::transfer_leadership`].
    pub async fn rebalance(&self, time_limit: Duration) -> Result<Rebalanced, RaftError> {
        let preferred = self.roster.preferred().unwrap_or(self.node_id);
        if !self.is_leader() || preferred == self.node_id {
            return Ok(Rebalanced::NotNeeded);
        }
        if !self.roster.voters().contains(&preferred) {
            let reason = format!("node {preferred} is not a voter");
            return Ok(Rebalanced::NotPossible(reason));
        }
        let lacks = || {
            let mut reachable = self.reachable().into_iter();
            let found = reachable.find(|(node, _)| *node == preferred);
            found.map(|(_, matched)| self.lacked(matched))
        };
        let (begun, _hurry) = (Instant::now(), self.hurried.begin());
        while self.peers.has_commands()
            && lacks() > Some(NEARLY_ALL)
            && begun.elapsed() < time_limit / 2
        {
            sleep(LOOK_EVERY).await;
        }
        let Some(lacks) = lacks() else {
            let reason = format!("node {preferred} can't be reached");
            return Ok(Rebalanced::NotPossible(reason));
        };
        if lacks > NEARLY_ALL {
            let reason = format!("node {preferred} lacks {lacks} entries of the log");
            return Ok(Rebalanced::NotPossible(reason));
        }
        let left = time_limit.saturating_sub(begun.elapsed());
        self.transfer_leadership(preferred, left).await?;
        Ok(Rebalanced::Moved)
    }
}

/// A member may only send its own votes.
fn check_sender(from: u64, vote: &Vote) -> Result<(), RaftError> {
    match vote.leader_id.voted_for {
        node if node == from => Ok(()),
        node => Err(RaftError::Refused(format!(
            "node {from} speaks for node {node}"
        ))),
    }
}
