//! Changes the membership of a running group, one entry at a time.
//!
//! Each step follows from the log and the target alone, so any leader continues where another one
//! has stopped. One voter is added or removed in a single entry, which needs no answer from the one
//! that leaves. Larger changes pass through a joint configuration.
//!
//! Invariants:
//! - A node becomes a voter only as a learner that has caught up and has its voting rights.
//! - The voters change only if those that are reachable and vote are a quorum afterwards.
//! - A leader never removes itself.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use openraft::async_runtime::WatchReceiver;
use openraft::errors::RaftError as CallError;
use openraft::{EntryPayload, Instant as _, Precondition, ServerState};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::handle::RaftHandle;
use crate::limits::{LOOK_EVERY, NEARLY_ALL};
use crate::memberships::{is_changed, is_only_member, nodes_of};
use crate::node::RaftError;
use crate::roster::is_majority;
use crate::survey;
use crate::types::{Membership, StoredMembership, log_id};

/// The members of a group according to one member's log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Members {
    /// Those of both halves, if the configuration is joint.
    pub voters: BTreeSet<u64>,
    /// They receive the log, and count for no quorum.
    pub learners: BTreeSet<u64>,
    /// Whether this membership is committed and not joint.
    pub is_settled: bool,
    /// Whether it has replaced the one with which the member formed its log.
    pub is_changed: bool,
}

/// How far [`RaftHandle::reconfigure`] has come.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reconfiguration {
    /// Exactly this membership is committed, and all learners have caught up.
    Done,
    /// The change waits for a member to get the log and its voting rights.
    CatchingUp {
        /// The member.
        node: u64,
        /// `None` while it does not answer, or has acknowledged nothing.
        entries_behind: Option<u64>,
    },
    /// A step is not committed yet.
    Pending,
    /// This member is to leave, and another one leads now, which must continue.
    HandedOver,
    /// The change would leave the group without a quorum, for this reason.
    Blocked(String),
}

/// Whether a simulator has planted the bug that a new replica votes before it has caught up.
pub fn is_early_vote_planted() -> bool {
    cfg_select! {
        feature = "testkit" => crate::testkit::faults().early_vote,
        _ => false,
    }
}

/// The membership to reach.
struct Target {
    voters: BTreeSet<u64>,
    /// Voters and learners.
    nodes: BTreeSet<u64>,
}

impl Target {
    fn new(voters: &[u64], learners: &[u64]) -> Result<Target, RaftError> {
        let nodes: BTreeSet<u64> = voters.iter().chain(learners).copied().collect();
        if voters.is_empty() || nodes.len() != voters.len() + learners.len() {
            return Err(RaftError::Refused(format!(
                "voters {voters:?} and learners {learners:?} are no membership; name at least one voter, and each node only once"
            )));
        }
        let voters = voters.iter().copied().collect();
        Ok(Target { voters, nodes })
    }
}

/// What the leader knows at one moment.
struct View {
    term: u64,
    current: Arc<StoredMembership>,
    is_committed: bool,
    /// The members that have answered within the lease, including the leader.
    reachable: BTreeMap<u64, Contact>,
}

#[derive(Clone, Copy)]
struct Contact {
    entries_behind: Option<u64>,
    /// The age of its latest answer.
    silence: Duration,
    /// False unless it was asked.
    votes: bool,
}

impl Contact {
    fn is_level(&self) -> bool {
        self.entries_behind
            .is_some_and(|behind| behind <= NEARLY_ALL)
    }

    fn is_ready(&self) -> bool {
        self.votes && self.is_level()
    }
}

impl View {
    fn holds(&self, node: u64, condition: impl Fn(&Contact) -> bool) -> bool {
        self.reachable.get(&node).is_some_and(condition)
    }

    /// Reports the first of these members that is not ready.
    fn awaited<'a>(&self, nodes: impl IntoIterator<Item = &'a u64>) -> Option<Reconfiguration> {
        let mut nodes = nodes.into_iter().copied();
        let node = nodes.find(|node| !self.holds(*node, Contact::is_ready))?;
        let entries_behind = self.reachable.get(&node).and_then(|it| it.entries_behind);
        Some(Reconfiguration::CatchingUp {
            node,
            entries_behind,
        })
    }

    /// Why these cannot be the voters now. An answer older than `fresh` could expire as a lease
    /// right after the change.
    fn obstacle(&self, voters: &BTreeSet<u64>, fresh: Duration) -> Option<Reconfiguration> {
        if is_early_vote_planted() {
            return None;
        }
        let present: BTreeSet<u64> = self.current.voter_ids().collect();
        if let Some(awaited) = self.awaited(voters.difference(&present)) {
            return Some(awaited);
        }
        let votes = |node: u64| self.holds(node, |it| it.votes);
        if !is_majority(voters, votes) {
            let missing: Vec<_> = voters.iter().filter(|node| !votes(**node)).collect();
            return Some(Reconfiguration::Blocked(format!(
                "the voters {voters:?} would have no quorum, because {missing:?} cannot be reached or cannot vote yet; start these brokers and let them catch up, or remove them first"
            )));
        }
        if !is_majority(voters, |node| self.holds(node, Contact::is_ready)) {
            return self.awaited(voters.iter().filter(|node| votes(**node)));
        }
        let is_fresh = |node| self.holds(node, |it| it.silence < fresh);
        (!is_majority(voters, is_fresh)).then_some(Reconfiguration::Pending)
    }
}

enum Step {
    Propose(Membership),
    HandOver(u64),
    Report(Reconfiguration),
}

impl RaftHandle {
    /// Notes the brokers that the cluster record names for this partition: the voters, the
    /// preferred leader first, and then a learner. Their requests are served, like those of the
    /// log's members.
    pub fn set_placement(&self, replicas: &[u64]) {
        self.roster.set_placement(replicas);
    }

    /// The latest membership in this member's log.
    pub fn members(&self) -> Members {
        let latest = self.voting_rights.store.membership();
        let committed = self.raft.metrics().borrow_watched().local_committed;
        let is_committed = !is_changed(&latest) || *latest.log_id() <= committed;
        let membership = latest.membership();
        Members {
            voters: membership.voter_ids().collect(),
            learners: membership.non_write_voter_ids().collect(),
            is_settled: is_committed && membership.get_joint_config().len() == 1,
            is_changed: is_changed(&latest),
        }
    }

    /// On the leader: moves the group towards this membership, for about an election timeout at
    /// most. The caller repeats it, on whichever member leads, until it is done. It may be dropped
    /// at any point.
    ///
    /// # Errors
    /// If this member does not lead, or no longer in the term in which the call began; if the
    /// arguments are no membership; or if no successor has taken over in time.
    pub async fn reconfigure(
        &self,
        voters: &[u64],
        learners: &[u64],
    ) -> Result<Reconfiguration, RaftError> {
        let target = Target::new(voters, learners)?;
        self.boxed_steps(target).await
    }

    /// Boxed, or each crate that awaits it would compile openraft.
    fn boxed_steps(&self, target: Target) -> BoxFuture<'_, Result<Reconfiguration, RaftError>> {
        Box::pin(async move { self.take_steps(&target).await })
    }

    async fn take_steps(&self, target: &Target) -> Result<Reconfiguration, RaftError> {
        let (term, deadline) = (self.metrics().term, Instant::now() + self.lease);
        loop {
            let voting = self.ask_who_votes(&self.view(term, &[])?, target).await;
            let view = self.view(term, &voting)?;
            let outcome = match self.next_step(&view, target) {
                Step::Report(Reconfiguration::Done) => return Ok(Reconfiguration::Done),
                Step::Report(outcome) => outcome,
                Step::HandOver(to) => return self.leave_to(to, term, deadline).await,
                Step::Propose(next) => {
                    match timeout_at(deadline, self.propose(&view, next)).await {
                        Ok(Ok(true)) if Instant::now() < deadline => continue,
                        Ok(Err(error)) => return Err(error),
                        Ok(Ok(_)) | Err(_) => Reconfiguration::Pending,
                    }
                }
            };
            if Instant::now() + LOOK_EVERY >= deadline {
                return Ok(outcome);
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// What this member knows as the leader of `term`, given that `voting` have their rights.
    fn view(&self, term: u64, voting: &[u64]) -> Result<View, RaftError> {
        let watched = self.raft.metrics();
        let now = watched.borrow_watched();
        if !self.is_leader() || now.state != ServerState::Leader || now.current_term != term {
            return Err(RaftError::NotLeader);
        }
        let last = now.last_log_index.unwrap_or(0);
        let answered = now.heartbeat.iter().flatten().filter_map(|(node, at)| {
            let matched = *now.replication.as_ref()?.get(node)?;
            let contact = Contact {
                entries_behind: matched.map(|id| last.saturating_sub(id.index)),
                silence: at.as_ref()?.elapsed(),
                votes: voting.contains(node),
            };
            (contact.silence < self.lease).then_some((*node, contact))
        });
        let mut reachable: BTreeMap<_, _> = answered.collect();
        let own = Contact {
            entries_behind: Some(0),
            silence: Duration::ZERO,
            votes: true,
        };
        reachable.insert(self.node_id, own);
        Ok(View {
            term,
            current: Arc::clone(&now.membership_config),
            is_committed: now.membership_config.log_id()
                == now.committed_membership_config.log_id(),
            reachable,
        })
    }

    /// The reachable members that have their voting rights. Nobody is asked while the answers
    /// cannot matter.
    async fn ask_who_votes(&self, view: &View, target: &Target) -> Vec<u64> {
        let voters: BTreeSet<u64> = view.current.voter_ids().collect();
        let is_at_rest = voters == target.voters && voters == target.nodes;
        if !view.is_committed || is_at_rest && voters.contains(&self.node_id) && !is_joint(view) {
            return Vec::new();
        }
        let others = view.reachable.keys().filter(|node| **node != self.node_id);
        let asked = others.map(|node| async move {
            let account = timeout(self.lease / 2, survey::ask(self, *node)).await;
            account.ok().flatten().filter(|it| it.votes).map(|_| *node)
        });
        join_all(asked).await.into_iter().flatten().collect()
    }

    fn next_step(&self, view: &View, target: &Target) -> Step {
        if !view.is_committed {
            return Step::Report(Reconfiguration::Pending);
        }
        let (own, current) = (self.node_id, view.current.membership());
        let halves = current.get_joint_config();
        let Some(present) = halves.last() else {
            return Step::Report(Reconfiguration::Pending);
        };
        if is_joint(view) {
            let wanted = halves.iter().find(|half| **half == target.voters);
            return self.step_to_voters(view, wanted.unwrap_or(present), target);
        }
        let with_learners = Membership::new_with_defaults(halves.clone(), target.nodes.clone());
        if with_learners != *current {
            // A member that has always been alone resumes its term after a crash. Entries that a
            // learner got before they were durable here would then share their ids with others. So
            // an entry that changes nothing ends this first.
            let resumes_its_term = is_only_member(current, own) && !is_changed(&view.current);
            return Step::Propose(match resumes_its_term {
                true => current.clone(),
                false => with_learners,
            });
        }
        if *present != target.voters || !present.contains(&own) {
            return self.step_to_voters(view, &target.voters, target);
        }
        let awaited = view.awaited(target.nodes.difference(present));
        Step::Report(awaited.unwrap_or(Reconfiguration::Done))
    }

    fn step_to_voters(&self, view: &View, voters: &BTreeSet<u64>, target: &Target) -> Step {
        if let Some(obstacle) = view.obstacle(voters, self.late) {
            return Step::Report(obstacle);
        }
        let present: BTreeSet<u64> = view.current.voter_ids().collect();
        let mut voters = voters.clone();
        if !voters.contains(&self.node_id) && voters.is_subset(&present) {
            let ready = voters
                .iter()
                .filter(|node| view.holds(**node, Contact::is_ready));
            let best = ready.min_by_key(|node| self.roster.place_of(**node));
            return best.map_or(Step::Report(Reconfiguration::Pending), |node| {
                Step::HandOver(*node)
            });
        }
        // A leader that is to leave stays until its successors are voters.
        voters.insert(self.node_id);
        let halves = match is_joint(view) || voters.symmetric_difference(&present).count() <= 1 {
            true => vec![voters],
            false => vec![present, voters],
        };
        let known = nodes_of(view.current.membership());
        let nodes = target.nodes.intersection(&known).copied();
        Step::Propose(Membership::new_with_defaults(halves, nodes))
    }

    /// Appends a membership, unless term or membership have changed since the view. Returns whether
    /// it was committed.
    async fn propose(&self, view: &View, next: Membership) -> Result<bool, RaftError> {
        let unchanged = [
            Precondition::CommittedLeaderId {
                committed_leader_id: *log_id(0, view.term).committed_leader_id(),
            },
            Precondition::LastMembershipLogId {
                last_membership_log_id: *view.current.log_id(),
            },
        ];
        let (group, voters) = (self.group, next.get_joint_config().clone());
        let learners: Vec<u64> = next.non_write_voter_ids().collect();
        let appended = (self.raft).append_membership(next, EntryPayload::Blank, unchanged);
        match appended.await {
            Ok(_) => {
                tracing::info!(group, ?voters, ?learners, "has committed a membership");
                Ok(true)
            }
            // The next view shows the reason.
            Err(CallError::APIError(_)) => Ok(false),
            Err(CallError::Fatal(error)) => Err(RaftError::Stop(error.to_string())),
        }
    }

    /// Hands the leadership over. Proposals are refused until the successor has all entries, so it
    /// first gets those that exist now.
    async fn leave_to(
        &self,
        successor: u64,
        term: u64,
        deadline: Instant,
    ) -> Result<Reconfiguration, RaftError> {
        let (_hurry, last) = (self.hurried.begin(), self.metrics().last_index);
        let has_them = |(node, matched): &(u64, _)| *node == successor && *matched >= last;
        while !self.metrics().matched.iter().any(has_them) {
            if Instant::now() >= deadline {
                return Ok(Reconfiguration::Pending);
            }
            sleep(LOOK_EVERY).await;
        }
        self.view(term, &[])?;
        self.transfer_leadership(successor, self.lease).await?;
        Ok(Reconfiguration::HandedOver)
    }

    /// Appends the present membership again, for a member whose log begins after it.
    pub(crate) async fn restate_membership(&self) -> Result<(), RaftError> {
        let view = self.view(self.metrics().term, &[])?;
        let same = view.current.membership().clone();
        self.propose(&view, same).await.map(drop)
    }
}

fn is_joint(view: &View) -> bool {
    view.current.membership().get_joint_config().len() > 1
}
