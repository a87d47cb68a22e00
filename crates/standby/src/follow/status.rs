//! What a follower reports.

use skep_backup::BackupId;
use skep_backup::journal::Cursor;

/// What a follower is doing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Phase {
    /// It has not compared its state with the store yet.
    #[default]
    Starting,
    /// It restores a backup: the first one, or beside the state that it serves.
    Loading,
    /// It applies the archive, and knows of more.
    CatchingUp,
    /// It has applied everything that it can and should.
    Following,
    /// Its state has become that of a primary.
    Sealed,
}

/// The comparisons with backups since the broker started.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verifications {
    /// Backups that were equal to the state.
    pub matched: u64,
    /// Backups that differed.
    pub mismatched: u64,
    /// Backups that could not be compared.
    pub skipped: u64,
    /// The last equal backup, and when it was compared, in epoch milliseconds.
    pub last_match: Option<(BackupId, u64)>,
    /// The backup and description of a mismatch that no rebase has repaired yet.
    pub mismatch: Option<(BackupId, String)>,
}

/// The state of a follower.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// What it is doing.
    pub phase: Phase,
    /// The backup that it is loading.
    pub loading: Option<BackupId>,
    /// The restore point of the state; `None` if there is nothing to read.
    pub cursor: Option<Cursor>,
    /// The timeline of the cursor, once the history was read.
    pub timeline: Option<u32>,
    /// The state has all work up to this time: that of the cursor, or of a later heartbeat.
    pub complete_ms: Option<u64>,
    /// When the store last answered.
    pub polled_ms: Option<u64>,
    /// Whether current heartbeats show that nothing follows the cursor.
    pub is_idle: bool,
    /// Whether the heartbeats have ended after a long idle time.
    pub misses_heartbeats: bool,
    /// Why it does not advance, and what to do about it.
    pub problem: Option<String>,
    /// Whether the state lacks the identity that an in-place restore of the primary has kept.
    pub awaits_identity: bool,
    /// The comparisons with backups.
    pub verifications: Verifications,
    /// Backups that were loaded since the broker started.
    pub rebases: u64,
}

impl Status {
    /// The age of the state in milliseconds, including the configured delay.
    pub fn lag_ms(&self, now_ms: u64) -> Option<u64> {
        self.complete_ms.map(|time| now_ms.saturating_sub(time))
    }
}
