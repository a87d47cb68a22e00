//! The voters of a cluster, and the recovery of a lost quorum.

use serde::{Deserialize, Serialize};

/// The brokers of a cluster, as one of them sees them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterStatus {
    /// All configured brokers.
    pub members: Vec<MemberStatus>,
    /// What needs an operator's attention.
    pub problems: Vec<String>,
}

/// One broker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberStatus {
    /// Its node id.
    pub broker_id: u32,
    /// Whether it answers.
    pub connected: bool,
    /// The partitions that it keeps.
    pub replicas: Vec<u32>,
    /// Those in which it votes.
    pub votes: Vec<u32>,
    /// Those that it leads.
    pub leads: Vec<u32>,
    /// Whether all of them have a quorum without it.
    pub safe_to_stop: bool,
}

/// The plan or the result of a recovery.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct QuorumRecovery {
    /// Whether nothing was changed.
    pub dry_run: bool,
    /// The partitions without a quorum.
    pub partitions: Vec<LostQuorum>,
    /// What may be lost.
    pub warnings: Vec<String>,
}

/// A partition whose running replicas cannot elect a leader, because some have lost data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LostQuorum {
    /// The partition.
    pub partition_id: u32,
    /// The broker with the best remaining log.
    pub survivor: u32,
    /// The term of its last entry.
    pub last_term: u64,
    /// The index of its last entry.
    pub last_index: u64,
    /// Brokers that have lost data.
    pub lost: Vec<u32>,
    /// Brokers whose replica does not run, and may be intact.
    pub absent: Vec<u32>,
}
