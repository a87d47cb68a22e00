//! Verifications and rehearsals of backups.

use serde::{Deserialize, Serialize};

use crate::BackupId;

/// What a check does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Kind {
    /// Reads all objects and compares their checksums.
    Verification,
    /// Restores into a temporary directory and starts a broker there.
    Rehearsal,
}

/// A running or finished check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Check {
    /// The checked backup.
    pub backup_id: BackupId,
    /// What it does.
    pub kind: Kind,
    /// When it began, in epoch milliseconds.
    pub started_ms: u64,
    /// Its findings, or why it failed; `None` while it runs.
    pub outcome: Option<Result<String, String>>,
}
