//! Notifies the replica of changes of the leadership and of the end of consensus.
//!
//! In openraft, a leader that can reach no other member remains leader, but accepts no proposals.
//! Here it counts as leader only while a quorum has answered within its lease. So an isolated
//! leader gives up what is in flight, and a newly elected one is notified when it can propose. A
//! leader that keeps losing its lease steps down, and ends its term if nobody takes over.
//!
//! The only voter needs no lease, and a member that is alone needs no timers either.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use openraft::metrics::{RaftMetrics, RaftServerMetrics};
use openraft::{Instant, Raft, ServerState};
use skep_partition::consensus::{ConsensusEvent, ConsensusEvents};
use tokio::sync::watch;

use crate::compaction::Kept;
use crate::handle::RaftHandle;
use crate::limits::PATIENCE;
use crate::memberships::{is_only_member, is_only_voter};
use crate::peers::RaftPeers;
use crate::startup::ask_for_nobody;
use crate::state_machine::StateMachine;
use crate::stats::RaftStats;
use crate::step_down::{Answers, Bounds, StepDown};
use crate::types::{LogId, TypeConfig};

type Watched<T> = openraft::type_config::alias::WatchReceiverOf<TypeConfig, T>;

/// The leader as a member knows it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LeaderSeen {
    /// The latest known term.
    pub term: u64,
    /// The leader of that term, if there is one.
    pub leader: Option<u64>,
}

/// Monitors one member.
pub(crate) struct Watch {
    raft: Raft<TypeConfig, StateMachine>,
    own: u64,
    server: Watched<RaftServerMetrics<TypeConfig>>,
    all: Watched<RaftMetrics<TypeConfig>>,
    events: Arc<dyn ConsensusEvents>,
    peers: Arc<dyn RaftPeers>,
    leads: Arc<AtomicBool>,
    stats: Arc<RaftStats>,
    seen: watch::Sender<LeaderSeen>,
    group: u32,
    kept: Arc<Kept>,
    bounds: Bounds,
    /// The id of the membership that was last seen.
    membership: Option<LogId>,
    /// Whether the group has neither another voter nor a learner.
    is_alone: bool,
    /// Whether the timer of heartbeats runs, once this watch has set it.
    ticks: Option<bool>,
}

impl Watch {
    pub fn new(
        member: &RaftHandle,
        events: Arc<dyn ConsensusEvents>,
        seen: watch::Sender<LeaderSeen>,
        bounds: Bounds,
    ) -> Self {
        Self {
            raft: member.raft.clone(),
            own: member.node_id,
            server: member.raft.server_metrics(),
            all: member.raft.metrics(),
            events,
            peers: Arc::clone(&member.peers),
            leads: Arc::clone(&member.leads),
            stats: Arc::clone(&member.stats),
            seen,
            group: member.group,
            kept: Arc::clone(&member.kept),
            bounds,
            membership: None,
            is_alone: member.roster.is_alone(),
            ticks: None,
        }
    }

    /// Adapts statistics, retention and timers to the membership.
    fn follow_membership(&mut self, is_elected: bool) {
        let latest = Arc::clone(&self.server.borrow_watched().membership_config);
        if latest.log_id().is_some() && *latest.log_id() != self.membership {
            self.membership = *latest.log_id();
            let membership = latest.membership();
            self.stats.set_members(
                membership
                    .voter_ids()
                    .chain(membership.non_write_voter_ids()),
            );
            if is_only_member(membership, self.own) != self.is_alone {
                self.is_alone = !self.is_alone;
                // A follower may be replaying an old membership, and its leader says what to keep.
                self.kept.set_alone(self.is_alone && is_elected);
            }
        }
        // Only on a change: the switch wakes openraft, whose new metrics wake this watch.
        let ticks = !(self.is_alone && is_elected);
        if self.ticks.replace(ticks) != Some(ticks) {
            self.raft.runtime_config().tick(ticks);
        }
    }

    /// The part of a quorum's silence that may be this node's own fault.
    fn patience(&self) -> Duration {
        let membership = Arc::clone(&self.server.borrow_watched().membership_config);
        let voters = Vec::from_iter(membership.voter_ids());
        let excused = voters.iter().filter(|it| self.peers.is_patient_with(**it));
        match excused.count() >= (voters.len() / 2).max(1) {
            true => PATIENCE,
            false => Duration::ZERO,
        }
    }

    /// How fast a quorum answers.
    fn answers(&self, patience: Duration) -> Answers {
        if self.is_alone {
            return Answers::InTime;
        }
        #[cfg(feature = "testkit")]
        if crate::testkit::faults().lease_ignored {
            return Answers::InTime;
        }
        let now = self.all.borrow_watched();
        // From the same metrics as the answers, or a change could look like a lapse.
        if is_only_voter(now.membership_config.membership(), self.own) {
            return Answers::InTime;
        }
        let age = now.last_quorum_acked.as_ref().map(|acked| acked.elapsed());
        self.bounds
            .judge(age.map(|age| age.saturating_sub(patience)))
    }

    fn tell(&self, before: Option<u64>, now: Option<u64>) {
        self.leads.store(now.is_some(), Ordering::Release);
        if let Some(term) = before {
            self.events.send(ConsensusEvent::LostLeadership { term });
        }
        if let Some(term) = now {
            self.stats.leads();
            self.events.send(ConsensusEvent::BecameLeader { term });
        }
    }

    /// Runs until the member ends.
    pub async fn run(mut self) {
        let mut leading: Option<u64> = None;
        let mut step_down = StepDown::new(self.bounds);
        loop {
            let elected = self.elected();
            self.follow_membership(elected.is_some());
            step_down.patience = self.patience();
            let answers = self.answers(step_down.patience);
            let now = elected.filter(|_| answers != Answers::Missing);
            if now != leading {
                self.tell(leading, now);
                leading = now;
            }
            if let Some(term) = elected {
                let now = tokio::time::Instant::now();
                if step_down.must_step_down(term, answers, now) {
                    self.give_way(term).await;
                } else if step_down.must_end_term(now) {
                    self.end_term(term).await;
                }
            }
            if self.wait(elected.is_some(), now.is_some()).await.is_err() {
                break;
            }
        }
        if leading.is_some() {
            self.tell(leading, None);
        }
        let ended = self.all.borrow_watched().running_state.clone();
        match ended {
            Err(openraft::errors::Fatal::Stopped) => {}
            Err(error) => {
                let message =
                    format!("consensus cannot continue: {error}; check the log's disk and restart");
                self.events.send(ConsensusEvent::Failed { message });
            }
            // The task has panicked without reporting a reason.
            Ok(()) => {
                let message =
                    "consensus cannot continue: an internal check failed; restart the broker"
                        .to_owned();
                self.events.send(ConsensusEvent::Failed { message });
            }
        }
    }

    /// Transfers the leadership to the voter with the most complete log. Even if that voter is
    /// not notified, this one sends no more heartbeats, so that another can be elected.
    async fn give_way(&self, term: u64) {
        let best = {
            let now = self.all.borrow_watched();
            let others = now.replication.iter().flatten();
            let is_voter = |node: u64| now.membership_config.voter_ids().any(|it| it == node);
            let others = others.filter(|(node, _)| **node != self.own && is_voter(**node));
            let best = others.max_by_key(|(_, matched)| matched.as_ref().map(|id| id.index));
            best.map(|(node, _)| *node)
        };
        let Some(next) = best else {
            return;
        };
        tracing::info!(
            group = self.group,
            term,
            next,
            "steps down, because followers do not answer steadily"
        );
        // This fails if consensus has ended, which is detected elsewhere.
        let _ = self.raft.trigger().transfer_leader(next).await;
        self.stats.stepped_down();
    }

    /// Makes this member a follower, which can stand for election again. In openraft, it would stay
    /// a silent leader until another is elected, and the others may be unable to win.
    async fn end_term(&self, term: u64) {
        tracing::info!(
            group = self.group,
            term,
            "ends its term without a successor"
        );
        // The answer needs the disk, which may be stalled. A refusal leads to another attempt.
        let ended = self.raft.vote(ask_for_nobody(term + 1));
        let _ = tokio::time::timeout(self.bounds.look_every, ended).await;
    }

    /// The term in which openraft regards this member as the leader.
    fn elected(&mut self) -> Option<u64> {
        let now = self.server.borrow_and_update();
        let seen = LeaderSeen {
            term: now.vote.leader_id.term,
            leader: now.current_leader,
        };
        let elected = (now.state == ServerState::Leader).then_some(seen.term);
        drop(now);
        let before = *self.seen.borrow();
        if before == seen {
            return elected;
        }
        self.seen.send_replace(seen);
        if !self.is_alone && before.leader != seen.leader {
            let (group, term) = (self.group, seen.term);
            match seen.leader {
                Some(leader) => tracing::info!(group, term, leader, "has a leader"),
                None => tracing::info!(group, term, "has no leader"),
            }
        }
        elected
    }

    /// Waits until there may be a change to report. An error means the end of consensus.
    async fn wait(&mut self, elected: bool, leads: bool) -> Result<(), ()> {
        if self.is_alone || !elected {
            return self.server.changed().await.map_err(drop);
        }
        tokio::select! {
            // The fixed order makes simulations repeatable.
            biased;
            changed = self.server.changed() => changed.map_err(drop),
            // Only this shows the first answer of a quorum. Later answers arrive all the time, and
            // only their absence matters.
            changed = self.all.changed(), if !leads => changed.map_err(drop),
            () = tokio::time::sleep(self.bounds.look_every) => Ok(()),
        }
    }
}
