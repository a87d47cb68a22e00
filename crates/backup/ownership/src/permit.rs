//! What each state allows.

use crate::facts::{Comparison, Facts, Place, Tenure};

/// A cluster's relation to its backup store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum State {
    /// It is being determined, which needs a quorum or a leadership.
    #[default]
    Waiting,
    /// The cluster has no data, and the store has an earlier one's. It lasts until the empty start
    /// is reported or accepted.
    Empty,
    /// The cluster waits for the answer to a liveness probe.
    Probing,
    /// It has the writer session, and is recording its timeline.
    Claiming,
    /// It has the session and the current timeline.
    Owner,
    /// The store fails.
    Unavailable,
    /// The store belongs to an unrelated cluster.
    Foreign,
    /// The cluster is empty, and lacks brokers of the owner.
    Incomplete,
    /// It has met a running owner.
    Isolated,
    /// An operator has chosen another branch.
    Rejected,
    /// A standby has replaced it.
    Superseded,
}

impl State {
    /// Whether it lasts until something outside the cluster changes.
    pub const fn is_decided(self) -> bool {
        !matches!(
            self,
            State::Waiting | State::Empty | State::Probing | State::Claiming
        )
    }

    /// Whether the cluster waits for an operator's choice.
    pub const fn needs_choice(self) -> bool {
        matches!(self, State::Incomplete | State::Isolated | State::Rejected)
    }

    /// Why it restricts the cluster, and the way out. It names no host, since clients see it.
    pub const fn reason(self) -> &'static str {
        match self {
            State::Waiting | State::Claiming => {
                "This cluster has not claimed its backup store yet. That needs a quorum of its brokers"
            }
            State::Empty => {
                "This cluster is empty, and its backup store has the data of an earlier one: see 'skep status'"
            }
            State::Probing => {
                "This cluster is checking whether it is a copy of one that is running, which takes up to 15 seconds"
            }
            State::Owner => "This cluster owns its backup store",
            State::Unavailable => "The backup store cannot be used: see 'skep backup check-store'",
            State::Foreign => {
                "The backup store belongs to another cluster. Give this one its own basePath"
            }
            State::Incomplete => {
                "This broker has no data, and refuses commands: its cluster has more brokers, which may be running. To rejoin them, set zeebe.broker.cluster.initialContactPoints and restart it with an empty data directory. If they are lost, run 'skep restore cluster'. To continue without the data instead, run 'skep backup choose'"
            }
            State::Isolated => {
                "This cluster is isolated and refuses commands, because another cluster was running with its backup store. For a test, start it with --drill; as a separate cluster, it needs its own basePath. To replace the other one, run 'skep backup choose' here"
            }
            State::Rejected => {
                "This cluster refuses commands, because an operator has given its backup store to another cluster. Stop it, or give it its own basePath. To take the store back, run 'skep backup choose' here"
            }
            State::Superseded => {
                "This site is fenced, because a standby has replaced it. It can only return as a standby: see 'skep standby status'"
            }
        }
    }
}

/// What happens to a client's command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Admission {
    /// It waits for the decision.
    #[default]
    Hold,
    /// It is executed.
    Accept,
    /// It is refused.
    Refuse,
}

/// A use of the store or of the exporters' sinks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Reading for an operator.
    Inspect,
    /// Reading the archive as the cluster's own past.
    Read,
    /// Appending to that archive.
    Archive,
    /// Recording the cluster's own progress: the end of its log, and its exporters' positions.
    Record,
    /// Any other write.
    Write,
    /// Deleting.
    Delete,
    /// Writing to a sink that another cluster may share.
    Export,
}

/// What a broker may do at present.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Permit {
    /// The reason for the rest.
    pub state: State,
    /// What happens to commands.
    pub commands: Admission,
    /// Whether the cluster has met a running owner, and has not had the session since.
    pub is_isolated: bool,
    has_title: bool,
    /// Whether it may still archive what it acknowledged before it lost the store.
    completes_archive: bool,
    /// Whether the store answers, but refuses writes. A full one can still be emptied.
    is_store_full: bool,
}

impl Permit {
    /// The first permit of a broker that was isolated when it stopped.
    pub fn isolated() -> Permit {
        Permit {
            state: State::Isolated,
            commands: Admission::Refuse,
            is_isolated: true,
            ..Permit::default()
        }
    }

    /// The permit after a step.
    #[must_use]
    pub fn after<L: Clone + PartialEq>(self, facts: &Facts<L>, state: State) -> Permit {
        let is_open = matches!(state, State::Waiting | State::Empty | State::Probing);
        let commands = match self.state {
            State::Claiming | State::Owner if is_open => Admission::Hold,
            _ if is_open && self.commands == Admission::Refuse => return self,
            // Each attempt during an outage of the store would pause the clients.
            _ if is_open => self.commands,
            _ if state.needs_choice() || state == State::Superseded => Admission::Refuse,
            _ => Admission::Accept,
        };
        let is_isolated =
            state == State::Isolated || commands == Admission::Refuse && facts.is_isolated();
        let own = facts.history.get(facts.cluster.log.as_ref());
        let is_last_writer = match state {
            State::Superseded => !is_isolated && facts.cluster.tenure != Tenure::Shared,
            _ => {
                state.needs_choice()
                    && (facts.cluster.tenure == Tenure::Exclusive
                        || facts.cluster.tenure == Tenure::Never
                            && facts.cluster.place == Place::Same
                            && facts.cluster.has_leaders)
                    && facts.is_displaced()
                    // A restore would pass over the work of a branch that is not recorded.
                    && own.is_some_and(|it| it.mark.is_some())
            }
        };
        Permit {
            state,
            commands,
            is_isolated,
            has_title: facts.has_title(),
            completes_archive: is_last_writer && facts.cluster.comparison == Comparison::Continuous,
            is_store_full: false,
        }
    }

    /// The permit after a request to the store has failed. An outage neither stops a cluster nor
    /// lifts a restriction.
    #[must_use]
    pub fn after_failure(self, is_transient: bool) -> Permit {
        match self.commands == Admission::Refuse || self.state == State::Foreign {
            true => self,
            false => Permit {
                state: State::Unavailable,
                commands: Admission::Accept,
                is_store_full: !is_transient,
                ..self
            },
        }
    }

    /// The permit between the discovery of a divergence and the next step.
    #[must_use]
    pub fn after_divergence(mut self) -> Permit {
        self.completes_archive = false;
        if matches!(self.state, State::Owner | State::Unavailable) {
            self.state = State::Claiming;
        }
        self
    }

    /// Whether it allows an access.
    pub fn allows(self, access: Access) -> bool {
        match (self.state, access) {
            (State::Owner, _) | (State::Unavailable | State::Foreign, Access::Export) => true,
            (State::Foreign, _) => false,
            (State::Superseded, Access::Read | Access::Record | Access::Export) => {
                !self.is_isolated
            }
            (_, Access::Inspect) => self.has_title || self.commands == Admission::Refuse,
            (_, Access::Read) => self.has_title && self.commands != Admission::Refuse,
            (_, Access::Archive) => self.completes_archive,
            (_, Access::Delete) => self.has_title && self.is_store_full,
            (_, Access::Write | Access::Record | Access::Export) => false,
        }
    }

    /// Whether another cluster with the same data may be the one that clients should use.
    pub fn is_contested(self) -> bool {
        self.state == State::Probing || self.state.needs_choice() || self.is_isolated
    }
}
