//! What the standby broker that runs a promotion or a switchover asks of the brokers of its site.

use serde::{Deserialize, Serialize};

use crate::BackupId;

/// A restore point.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Point {
    /// The key of the log that contains it.
    pub log: String,
    /// The base backup.
    pub backup_id: BackupId,
    /// The cut; 0 for the backup itself.
    pub cut: i64,
    /// Its time, in epoch milliseconds.
    pub time_ms: u64,
    /// The least number of partitions of a cluster that begins here; 0 if it is unknown.
    #[serde(default)]
    pub partition_count: u32,
}

/// A request to one broker. Each may be repeated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Step {
    /// Changes nothing.
    Report,
    /// Pauses following for a few seconds.
    Hold,
    /// Moves to this point and holds there. The report may come before the broker has arrived.
    Reach(Point),
    /// Ends a hold, and reads the history at once.
    Release,
    /// Becomes a primary without the store, if the broker is at this point and among the members.
    Seal {
        /// The branch point.
        point: Point,
        /// The key of the new log.
        log: String,
        /// The tokens of the brokers that take part.
        members: Vec<String>,
        /// Whether the newest identity replaces that of the point.
        keeps_identity: bool,
    },
}

/// The state of a standby broker after a step.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// Identifies its data.
    pub token: String,
    /// Where its data is; `None` until it is loaded.
    pub point: Option<Point>,
    /// A failed verification that has not been repaired.
    pub mismatch: Option<String>,
    /// Whether its state cannot be sealed without the store.
    pub needs_store: bool,
    /// The partitions whose history it lacks without the operator's consent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing_history: Vec<u32>,
    /// Why it makes no progress.
    pub problem: Option<String>,
}
