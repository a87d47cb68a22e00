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
    /// The time of the last heartbeat that was read.
    pub heartbeat_ms: Option<u64>,
    /// When the cursor or the heartbeat last changed, by this broker's clock.
    pub advanced_ms: Option<u64>,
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
    /// [`Status::complete_ms`], unless that is later than this broker has learned of it. A time
    /// from a clock that was ahead would hide every lag until it has passed.
    pub fn data_until_ms(&self) -> Option<u64> {
        let advanced_ms = self.advanced_ms.unwrap_or(u64::MAX);
        self.complete_ms.map(|time| time.min(advanced_ms))
    }

    /// The age of the state in milliseconds, including the configured delay.
    pub fn lag_ms(&self, now_ms: u64) -> Option<u64> {
        self.data_until_ms().map(|time| now_ms.saturating_sub(time))
    }

    /// Notes that no work follows the cursor up to this time.
    pub(super) fn confirm(&mut self, time_ms: Option<u64>, now_ms: u64) {
        if time_ms.is_some() && std::mem::replace(&mut self.heartbeat_ms, time_ms) != time_ms {
            self.advanced_ms = Some(now_ms);
        }
        self.complete_ms = self.complete_ms.max(time_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_from_a_clock_that_was_ahead_hides_no_lag() {
        let mut status = Status::default();
        status.confirm(Some(9_000), 10_000);
        assert_eq!(status.lag_ms(12_000), Some(3_000));
        // The primary's last heartbeat is an hour ahead, and is read twice.
        status.confirm(Some(3_620_000), 20_000);
        status.confirm(Some(3_620_000), 50_000);
        assert_eq!(status.lag_ms(60_000), Some(40_000));
        // It returns with the true time.
        status.confirm(Some(69_000), 70_000);
        assert_eq!(status.lag_ms(71_000), Some(1_000));
    }
}
