//! The rules.

use skep_admin::{BranchMark, Verdict};

use crate::facts::{
    Comparison, Facts, Liveness, Membership, Place, Presence, Request, Restore, Tenure,
};
use crate::lineage::Lineage;
use crate::permit::State;

/// The result of one step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision<L> {
    /// The cluster's state.
    pub state: State,
    /// What the cluster remembers of it over restarts, if that is decided now.
    pub verdict: Option<Verdict>,
    /// What to do before the next step; `None` if the state lasts until the facts change.
    pub action: Option<Action<L>>,
}

/// A request to the store, or a change of the broker's data directory. Each write to the store is
/// conditional on the revision that was observed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action<L> {
    /// Waits briefly.
    Pause,
    /// Caches the cluster's log.
    Adopt(L),
    /// Reads the ends of its archives.
    Compare,
    /// Notes that another cluster may have written to them.
    Diverge,
    /// Marks the cluster's last timeline as an open branch.
    Contest,
    /// Sends a liveness probe.
    Probe,
    /// Adds the broker to the session.
    Join,
    /// Replaces the session by one of the connected brokers, with the log that they will continue.
    Acquire(Option<L>),
    /// Announces a change of the history in the session.
    Intend,
    /// Writes the next revision of the history, without a new timeline.
    Amend(ForkChange),
    /// Begins a timeline.
    Begin(Beginning, ForkChange),
    /// Updates the session and the owner document.
    Publish,
}

/// The log of a new timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Beginning {
    /// The cluster's first one.
    First,
    /// Its present one.
    Resume,
    /// The current one, on other hosts or in other directories.
    Move,
    /// A new one, in place of its present one.
    Branch,
}

/// What a change of the history does to the other logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ForkChange {
    /// Nothing.
    Keep,
    /// The former owner's becomes an open branch.
    Open,
    /// They are no longer open. A restore may be a test, so their clusters can still return.
    Close,
    /// They are rejected.
    Reject,
}

impl ForkChange {
    /// The new mark of another log.
    pub fn apply(self, mark: Option<BranchMark>, was_current: bool) -> Option<BranchMark> {
        match self {
            ForkChange::Open if was_current => Some(BranchMark::Open),
            ForkChange::Keep | ForkChange::Open => mark,
            ForkChange::Close => mark.filter(|it| *it != BranchMark::Open),
            ForkChange::Reject => Some(BranchMark::Rejected),
        }
    }
}

/// Whether a member answers a liveness probe. `quorum_log` is the sender's log, if it has a quorum.
/// A minority yields to it: they may be parts of one cluster that cannot reach each other.
pub fn answers<L: PartialEq>(has_quorum: bool, log: &L, quorum_log: Option<&L>) -> bool {
    has_quorum || quorum_log != Some(log)
}

/// Decides the state of a cluster, and a broker's next action.
pub fn step<L: Clone + PartialEq>(facts: &Facts<L>) -> Decision<L> {
    let (state, action) = facts.next();
    let is_certain = facts.cluster.presence == Presence::Quorum && facts.cluster.has_all_responses;
    let verdict = match state {
        // The former session is the only evidence of a move until the history has it.
        _ if facts.session.membership == Membership::Own => {
            (!facts.has_unrecorded_move()).then_some(Verdict::Writer)
        }
        // It lasts, or a forgotten copy would take the store at the owner's next restart.
        State::Isolated if is_certain && !facts.is_isolated() => Some(match facts.shares_log() {
            true => Verdict::Clone,
            false => Verdict::Rival,
        }),
        _ => None,
    };
    Decision {
        state,
        verdict,
        action,
    }
}

type Next<L> = (State, Option<Action<L>>);

impl<L: Clone + PartialEq> Facts<L> {
    fn next(&self) -> Next<L> {
        let (membership, cluster) = (self.session.membership, &self.cluster);
        // Once it has a timeline, its own backups cannot be told from those of the earlier cluster.
        if cluster.is_empty_start && (cluster.is_held || !self.is_forced()) {
            return (State::Empty, None);
        }
        if cluster.is_held {
            return (State::Waiting, None);
        }
        if let Some(log) = self.later_log() {
            let state = match membership {
                Membership::Own => self.claiming(),
                Membership::Peer | Membership::Outside => State::Waiting,
            };
            return (state, Some(Action::Adopt(log.clone())));
        }
        let own = self.history.get(self.cluster.log.as_ref());
        match membership {
            _ if own.is_some_and(|it| it.is_superseded) => match self.cluster.comparison {
                // It may complete its archive only if it continues that.
                Comparison::Pending => (State::Waiting, Some(Action::Compare)),
                _ => (State::Superseded, None),
            },
            Membership::Own => self.as_member(),
            Membership::Peer => (self.claiming(), Some(Action::Join)),
            Membership::Outside => self.obstacle().unwrap_or_else(|| self.acquire()),
        }
    }

    /// The cluster's log, if the broker's cache is stale.
    fn later_log(&self) -> Option<&L> {
        let (own, known) = (self.cluster.log.as_ref(), &self.cluster.known_logs);
        let is_member = self.session.membership == Membership::Own && own.is_some();
        let of_session = self.session.log.as_ref().filter(|_| is_member);
        let is_known = |log: &L| known.contains(log) || [own, of_session].contains(&Some(log));
        let latest = Some(&self.history.latest(is_known)?.id);
        // A log from another store has no place in this order.
        let is_comparable = own.is_none()
            || self.history.get(own).is_some()
            || latest == self.history.current.as_ref()
                && self.cluster.request != Some(Request::Promotion);
        latest.filter(|_| latest != own && is_comparable)
    }

    /// What keeps a cluster from acquiring the session.
    fn obstacle(&self) -> Option<Next<L>> {
        let (cluster, own) = (&self.cluster, self.history.get(self.cluster.log.as_ref()));
        let is_minority = cluster.presence == Presence::Minority;
        // An empty broker never displaces its own running cluster.
        if self.is_forced() && !self.is_fragment() {
            return is_minority.then_some((State::Waiting, None));
        }
        if let Some(next) = self.beside_clone().or_else(|| self.before_return()) {
            return Some(next);
        }
        let holder = self.history.get(self.session.log.as_ref());
        Some(match (self.lineage(), self.session.liveness) {
            _ if self.is_isolated() && !self.is_fragment() => (State::Isolated, None),
            (Lineage::Unrelated, _) if own.is_none() => (State::Foreign, None),
            _ if is_minority || self.defers() => (State::Waiting, None),
            (_, liveness)
                if self.is_fragment()
                    && (cluster.request != Some(Request::Choose)
                        || liveness == Liveness::Answered) =>
            {
                (State::Incomplete, None)
            }
            _ if holder.is_some_and(|it| it.is_superseded) && self.has_title() => return None,
            (_, Liveness::Unknown) => (State::Waiting, Some(Action::Probe)),
            (_, Liveness::Awaited) => (State::Probing, Some(Action::Pause)),
            (_, Liveness::Answered) => (State::Isolated, None),
            (_, Liveness::Silent) => return None,
        })
    }

    /// A cluster that returns to its place proves that the move of its log was a clone. It records
    /// the fork before the probe, after which the clone reads the history again.
    fn beside_clone(&self) -> Option<Next<L>> {
        let (session, own) = (&self.session, self.history.get(self.cluster.log.as_ref())?);
        let may_clone_run = self.shares_log() && session.is_elsewhere && session.may_run;
        let is_due = own.has_moved
            && own.mark.is_none()
            && may_clone_run
            && self.has_returned()
            && !self.is_isolated()
            && self.cluster.presence == Presence::Quorum;
        let action = match self.must_branch() {
            true => Action::Contest,
            false => Action::Diverge,
        };
        is_due.then_some((State::Waiting, Some(action)))
    }

    /// A cluster whose log is no longer current records the fork, whether or not it gets the store.
    fn before_return(&self) -> Option<Next<L>> {
        let (cluster, own) = (&self.cluster, self.history.get(self.cluster.log.as_ref())?);
        let has_written = cluster.tenure == Tenure::Exclusive;
        if !self.is_displaced()
            || cluster.request == Some(Request::InPlace)
            || self.is_isolated() && !has_written
        {
            return None;
        }
        let is_rollback = self.must_branch() && cluster.is_in_owners_place;
        Some(match own.mark {
            _ if cluster.comparison == Comparison::Pending => {
                (State::Waiting, Some(Action::Compare))
            }
            _ if !(cluster.has_leaders || has_written || self.must_branch()) => {
                (State::Waiting, None)
            }
            Some(BranchMark::Rejected) if !is_rollback => (State::Rejected, None),
            None if (self.has_returned() || !self.must_branch())
                && cluster.presence == Presence::Quorum =>
            {
                (State::Waiting, Some(Action::Contest))
            }
            _ => return None,
        })
    }

    fn acquire(&self) -> Next<L> {
        let has_twin = self.cluster.tenure == Tenure::Shared
            || self.cluster.verdict == Some(Verdict::Clone)
            || self.cluster.request == Some(Request::Choose)
                && self.session.may_run
                && self.shares_log();
        match has_twin && self.cluster.log.is_some() && !self.must_branch() {
            true => (State::Waiting, Some(Action::Diverge)),
            false => (
                State::Waiting,
                Some(Action::Acquire(
                    self.cluster.log.clone().filter(|_| !self.must_branch()),
                )),
            ),
        }
    }

    /// The history follows the cluster that has the session.
    fn as_member(&self) -> Next<L> {
        let (session, cluster) = (&self.session, &self.cluster);
        let (revision, is_first) = (Some(self.history.revision), cluster.log.is_none());
        let needs_quorum = is_first && self.history.current.is_some() && !self.is_forced();
        let action = match self.change() {
            _ if session.is_probed || self.defers() => None,
            _ if session.former_intent == revision => Some(Action::Amend(ForkChange::Keep)),
            _ if needs_quorum && cluster.presence != Presence::Quorum => None,
            _ if needs_quorum && cluster.awaits_brokers => Some(Action::Pause),
            _ if !is_first && cluster.comparison == Comparison::Pending => Some(Action::Compare),
            Some(_) if session.intent != revision => Some(Action::Intend),
            Some(change) => Some(change),
            None if !session.is_published => Some(Action::Publish),
            None => return (State::Owner, None),
        };
        (self.claiming(), action)
    }

    /// The change of the history that a member needs.
    fn change(&self) -> Option<Action<L>> {
        let (cluster, own) = (&self.cluster, self.history.get(self.cluster.log.as_ref()));
        let is_chosen = matches!(cluster.request, Some(Request::Choose | Request::Accept));
        let (beginning, fork) = match (&cluster.log, cluster.comparison) {
            (None, _) => (
                Beginning::First,
                match cluster.restore {
                    Some(Restore::Informed) => ForkChange::Close,
                    Some(Restore::Outdated) => ForkChange::Open,
                    None => ForkChange::Keep,
                },
            ),
            _ if own.is_none() || self.history.current.is_none() => {
                (Beginning::Resume, ForkChange::Keep)
            }
            (_, Comparison::Recovered) if self.has_title() => (Beginning::Branch, ForkChange::Keep),
            _ if self.must_branch() => (Beginning::Branch, ForkChange::Open),
            _ if self.has_title() && self.has_unrecorded_move() => {
                (Beginning::Move, ForkChange::Keep)
            }
            _ if self.has_title() => {
                let decided = |log| (Some(log) != own).then_some(BranchMark::Rejected);
                let is_due = is_chosen && self.history.logs.iter().any(|it| it.mark != decided(it));
                return is_due.then_some(Action::Amend(ForkChange::Reject));
            }
            _ if cluster.request.is_some() => (Beginning::Resume, ForkChange::Keep),
            _ => (Beginning::Resume, ForkChange::Open),
        };
        let fork = if is_chosen { ForkChange::Reject } else { fork };
        Some(Action::Begin(beginning, fork))
    }

    /// A displaced cluster serves only when a restore would find its log again.
    fn claiming(&self) -> State {
        match self.is_displaced() {
            true => State::Waiting,
            false => State::Claiming,
        }
    }

    fn is_forced(&self) -> bool {
        matches!(
            self.cluster.request,
            Some(Request::Choose | Request::Promotion)
        )
    }

    fn is_fragment(&self) -> bool {
        self.cluster.log.is_none() && self.lineage() == Lineage::Fragment
    }

    fn has_unrecorded_move(&self) -> bool {
        self.cluster.place == Place::Moved && !self.cluster.is_in_owners_place
    }

    /// Whether it is neither a copy nor a rollback of the owner's volumes.
    fn has_returned(&self) -> bool {
        self.cluster.place == Place::Same && !self.cluster.is_in_owners_place
    }

    fn shares_log(&self) -> bool {
        self.cluster.log.is_some() && self.session.log == self.cluster.log
    }

    fn must_branch(&self) -> bool {
        matches!(
            self.cluster.comparison,
            Comparison::Recovered | Comparison::Diverged
        )
    }

    pub(crate) fn is_isolated(&self) -> bool {
        self.cluster.verdict.is_some_and(Verdict::is_isolated)
    }

    /// Whether the history names no other owner.
    pub(crate) fn has_title(&self) -> bool {
        self.history.current.is_none() || self.history.current == self.cluster.log
    }

    pub(crate) fn is_displaced(&self) -> bool {
        !self.has_title() && self.history.get(self.cluster.log.as_ref()).is_some()
    }
}
