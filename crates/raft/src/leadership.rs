//! Notifies the replica of changes of the leadership and of the end of consensus.
//!
//! In openraft, a leader that can reach no other member remains leader, but accepts no proposals.
//! Here it counts as leader only while a quorum has answered within its lease. So an isolated
//! leader gives up what is in flight, and a newly elected one is notified when it can propose. A
//! leader that keeps losing its lease steps down, and ends its term if nobody takes over.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use openraft::async_runtime::WatchReceiver;
use openraft::metrics::{RaftMetrics, RaftServerMetrics};
use openraft::{Instant, Raft, ServerState};
use skep_partition::consensus::{ConsensusEvent, ConsensusEvents};
use tokio::sync::watch;

use crate::startup::ask_for_nobody;
use crate::state_machine::StateMachine;
use crate::stats::RaftStats;
use crate::step_down::{Answers, Bounds, StepDown};
use crate::types::TypeConfig;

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
    leads: Arc<AtomicBool>,
    stats: Arc<RaftStats>,
    seen: watch::Sender<LeaderSeen>,
    group: u32,
    /// `None` for a group with one member.
    bounds: Option<Bounds>,
}

impl Watch {
    pub fn new(
        raft: &Raft<TypeConfig, StateMachine>,
        own: u64,
        events: Arc<dyn ConsensusEvents>,
        (leads, stats): (Arc<AtomicBool>, Arc<RaftStats>),
        seen: watch::Sender<LeaderSeen>,
        group: u32,
        bounds: Option<Bounds>,
    ) -> Self {
        Self {
            raft: raft.clone(),
            own,
            server: raft.server_metrics(),
            all: raft.metrics(),
            events,
            leads,
            stats,
            seen,
            group,
            bounds,
        }
    }

    /// How fast a quorum answers.
    fn answers(&self) -> Answers {
        let Some(bounds) = self.bounds else {
            return Answers::InTime;
        };
        #[cfg(feature = "testkit")]
        if crate::testkit::faults().lease_ignored {
            return Answers::InTime;
        }
        let now = self.all.borrow_watched();
        bounds.judge(now.last_quorum_acked.as_ref().map(|acked| acked.elapsed()))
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
        let mut step_down = self.bounds.map(StepDown::new);
        loop {
            let elected = self.elected();
            let answers = self.answers();
            let now = elected.filter(|_| answers != Answers::Missing);
            if now != leading {
                self.tell(leading, now);
                leading = now;
            }
            if let (Some(term), Some(step_down)) = (elected, &mut step_down) {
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

    /// Transfers the leadership to the member with the most complete log. Even if that member is
    /// not notified, this one sends no more heartbeats, so that another can be elected.
    async fn give_way(&self, term: u64) {
        let best = {
            let now = self.all.borrow_watched();
            let others = now.replication.iter().flatten();
            let others = others.filter(|(node, _)| **node != self.own);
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
        let limit = self.bounds.map(|bounds| bounds.look_every);
        let ended = self.raft.vote(ask_for_nobody(term + 1));
        let _ = tokio::time::timeout(limit.unwrap_or_default(), ended).await;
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
        if self.bounds.is_some() && before.leader != seen.leader {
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
        let Some(bounds) = self.bounds.filter(|_| elected) else {
            return self.server.changed().await.map_err(drop);
        };
        tokio::select! {
            // The fixed order makes simulations repeatable.
            biased;
            changed = self.server.changed() => changed.map_err(drop),
            // Only this shows the first answer of a quorum. Later answers arrive all the time, and
            // only their absence matters.
            changed = self.all.changed(), if !leads => changed.map_err(drop),
            () = tokio::time::sleep(bounds.look_every) => Ok(()),
        }
    }
}
