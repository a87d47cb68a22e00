//! What brokers tell each other before their cluster writes to its backup store:
//! `docs/internals/formats/writers.md`.

use serde::{Deserialize, Serialize};

/// A broker process that may write to a backup store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Writer {
    /// The id of the broker.
    pub node: u32,
    /// A random name that is never stored on its volume, so no copy has it.
    pub run: String,
    /// Its host and data directory.
    pub place: String,
    /// Its process, if the operating system identifies it.
    pub process: Option<WriterProcess>,
}

/// A process, as another one on the same machine can look it up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriterProcess {
    /// The running kernel and the namespace of process ids.
    pub namespace: String,
    /// The process id.
    pub id: u32,
}

/// The progress of a partition after an entry. Within one log, no field ever decreases.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogMark {
    /// The partition.
    pub partition: u32,
    /// The index of the entry.
    pub index: u64,
    /// The leader's epoch.
    pub epoch: u64,
    /// The position of the last record.
    pub position: i64,
    /// The partition's clock, unless it is unknown or clients can set it.
    pub time: Option<i64>,
}

/// What a broker knows about whether its logs continue those in the backup store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LogEvidence {
    /// The key of the cluster's log; empty until it has one.
    pub log: String,
    /// Each partition with the index after its last entry at the start; 0 if it has lost all.
    pub ends: Vec<(u32, u64)>,
    /// The time of the last work before the start, in epoch milliseconds; 0 if it is unknown.
    pub time_ms: u64,
    /// For each partition, the beginning of the first epoch that the broker has led since.
    pub epochs: Vec<LogMark>,
    /// Whether the cluster must begin a timeline before it writes.
    pub has_diverged: bool,
    /// Whether it is nevertheless known to have all work in the store.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_all_work: bool,
    /// Each partition of a recovery, with the index after its last remaining entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recovered_ends: Option<Vec<(u32, u64)>>,
}

/// A broker's relation to the backup store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriterStatus {
    /// The broker.
    pub writer: Writer,
    /// Whether it is a member of the current writer session.
    pub is_member: bool,
    /// Whether it has met a running owner.
    pub is_isolated: bool,
    /// How its logs relate to those in the store.
    pub evidence: LogEvidence,
    /// Its cache of the ownership state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ownership: Option<Ownership>,
    /// While it is not the undisputed owner: the first revision of the session that would be news.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub awaits_revision: Option<u64>,
    /// Whether it has led an undo that the history does not record yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_undone: bool,
}

/// What a cluster remembers of its claim to a backup store. Of two, the later revision counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ownership {
    /// The location of the store.
    pub store: String,
    /// The revision of the writer session at which it was decided.
    pub revision: u64,
    /// The decision.
    pub verdict: Verdict,
}

/// The last lasting decision about a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Verdict {
    /// Its data directories were first used with this store.
    New,
    /// It has met a running owner with another log.
    Rival,
    /// It has met a running owner with the same log.
    Clone,
    /// It has had the writer session.
    Writer,
}

impl Verdict {
    /// Whether only an operator can give the cluster the store.
    pub const fn is_isolated(self) -> bool {
        matches!(self, Verdict::Rival | Verdict::Clone)
    }
}

/// The part of a log in a fork.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum BranchMark {
    /// No operator has chosen between it and the current log.
    Open,
    /// An operator has chosen another log.
    Rejected,
}
