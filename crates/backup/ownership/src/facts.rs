//! The input of the decision. `L` identifies a log archive.

use skep_admin::{BranchMark, Verdict};

/// One observation. The session is read first, so the rest is at least as recent.
#[derive(Clone, Debug)]
pub struct Facts<L> {
    /// The writer session in the store.
    pub session: Session<L>,
    /// The history in the store.
    pub history: History<L>,
    /// The broker's cluster.
    pub cluster: Cluster<L>,
}

/// The writer session, as it concerns one broker.
#[derive(Clone, Debug)]
pub struct Session<L> {
    /// The log of its members, if they have one.
    pub log: Option<L>,
    /// Whether the broker or its cluster belongs to it.
    pub membership: Membership,
    /// Whether the store has ever had one.
    pub exists: bool,
    /// Whether no member has the host and data directory of a connected broker.
    pub is_elsewhere: bool,
    /// Whether any member may be running.
    pub may_run: bool,
    /// The result of the broker's liveness probe.
    pub liveness: Liveness,
    /// Whether a liveness probe is unanswered.
    pub is_probed: bool,
    /// The revision of the history that its members may replace.
    pub intent: Option<u32>,
    /// The same for earlier sessions, whose writes may still arrive.
    pub former_intent: Option<u32>,
    /// Whether it and the owner document agree with the history.
    pub is_published: bool,
}

/// A broker's relation to the writer session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Membership {
    /// It is a member.
    Own,
    /// It is connected to a member.
    Peer,
    /// Neither holds.
    Outside,
}

/// The progress of a liveness probe.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Liveness {
    /// None was sent.
    #[default]
    Unknown,
    /// The answer is not due yet.
    Awaited,
    /// A member is running.
    Answered,
    /// The members have ended, or have not answered in time. The latter may be a wrong guess.
    Silent,
}

/// The history of a store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct History<L> {
    /// Rises with each change.
    pub revision: u32,
    /// The logs, in the order in which they began.
    pub logs: Vec<Log<L>>,
    /// The owner's log.
    pub current: Option<L>,
}

/// A log in the history.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Log<L> {
    /// Its key.
    pub id: L,
    /// Its part in a fork.
    pub mark: Option<BranchMark>,
    /// Whether a promotion or a switchover has ended it.
    pub is_superseded: bool,
    /// Whether a cluster has continued it on other hosts or in other directories.
    pub has_moved: bool,
}

impl<L: PartialEq> History<L> {
    /// The last one of these logs to begin. A cluster never returns to an earlier log, so this
    /// overrides a stale cache.
    pub fn latest(&self, is_known: impl Fn(&L) -> bool) -> Option<&Log<L>> {
        self.logs.iter().rfind(|log| is_known(&log.id))
    }

    pub(crate) fn get(&self, id: Option<&L>) -> Option<&Log<L>> {
        self.latest(|log| Some(log) == id)
    }
}

/// What a broker knows of its cluster.
#[derive(Clone, Debug)]
pub struct Cluster<L> {
    /// The log in its data directory.
    pub log: Option<L>,
    /// The logs that the cluster record and the connected brokers name, or have begun.
    pub known_logs: Vec<L>,
    /// The latest verdict in the cluster record and its caches.
    pub verdict: Option<Verdict>,
    /// Whether it has started without data beside an earlier cluster's backups, and has not
    /// recorded that yet.
    pub is_empty_start: bool,
    /// Whether the broker starts no partition for now.
    pub is_held: bool,
    /// The restore that its data comes from.
    pub restore: Option<Restore>,
    /// The most that the other connected brokers know of where the data comes from.
    pub peers: PeerData,
    /// Whether it has the owner's name, or was restored from a backup with that name. Without an
    /// owner: whether the store has no other cluster's backups.
    pub has_owners_name: bool,
    /// Whether no connected broker has run without this store.
    pub is_new: bool,
    /// Whether it has fewer brokers than the owner.
    pub is_smaller: bool,
    /// Whether it runs in Kubernetes, where the pods of different namespaces have the same host
    /// names and paths.
    pub is_pod: bool,
    /// Where its brokers run.
    pub place: Place,
    /// Whether a broker has the owner's host and data directory.
    pub is_in_owners_place: bool,
    /// How much of the cluster it reaches.
    pub presence: Presence,
    /// Whether every connected broker has responded.
    pub has_all_responses: bool,
    /// Whether a broker that is still connecting may be the only one with data.
    pub awaits_brokers: bool,
    /// Whether every partition has a leader, which has compared its log with the store.
    pub has_leaders: bool,
    /// The result of that comparison.
    pub comparison: Comparison,
    /// The process's earlier sessions.
    pub tenure: Tenure,
    /// An operator's request that is not recorded in the history yet.
    pub request: Option<Request>,
}

/// What the operator knew when a cluster was restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Restore {
    /// All work that the restore leaves behind.
    Informed,
    /// The store has got other work since, or has a fork after the restore point.
    Outdated,
}

/// What the other brokers of a cluster know of where its data comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerData {
    /// Nothing.
    Unknown,
    /// One was restored, and knows the branch point.
    Restored,
    /// One has the cluster's log.
    Log,
}

/// The hosts and data directories of a cluster, compared with those of its last writer session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// It has had no session, or none with these brokers.
    Unknown,
    /// At least one broker is where it was.
    Same,
    /// All have moved. Until its original returns, a clone looks the same.
    Moved,
}

/// How much of its cluster a broker reaches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// A minority of the brokers, and it leads no partition.
    Minority,
    /// A minority, but it leads a partition.
    Leading,
    /// A majority.
    Quorum,
}

/// Whether a cluster's logs continue their archives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Comparison {
    /// The ends of the archives have not been read.
    #[default]
    Pending,
    /// Nothing contradicts it.
    Continuous,
    /// The cluster was recovered from replicas that have all archived work.
    Recovered,
    /// The archives may have other work.
    Diverged,
}

/// A process's earlier membership in a writer session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Tenure {
    /// It has had none.
    #[default]
    Never,
    /// Its cluster was the last to write its log.
    Exclusive,
    /// A later session has had the same log.
    Shared,
}

/// What an operator has asked of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Request {
    /// To be the owner, even in place of a running one, and to reject all other branches.
    Choose,
    /// To reject them once it is the owner.
    Accept,
    /// To succeed itself, after an in-place restore or an undo.
    InPlace,
    /// To record a promotion that was made without this history.
    Promotion,
}

impl Request {
    /// What is left of it after the session was acquired. Two clusters that are chosen at the same
    /// time would otherwise keep displacing each other.
    #[must_use]
    pub fn once_acquired(self) -> Request {
        match self {
            Request::Choose => Request::Accept,
            other => other,
        }
    }
}
