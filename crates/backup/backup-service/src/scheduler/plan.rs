//! Decides whether a backup is due. Pure: from what the store and the partitions say, and a time.
//!
//! # Why two keepers do no harm
//! After a change of the leader, two brokers may keep the backups for a moment. Each reads the
//! latest checkpoint ids *first*, then the backups and the records of scheduled ones, and takes the
//! next id after all of them; its record is written before the backup is asked for. If one of them
//! has taken a backup, the other either saw the new id, and then sees the record too, so that
//! nothing is due; or it did not, and asks for the same id, which changes nothing.

use skep_backup::{BackupId, BackupState, BackupStatus, ScheduledBackup};
use skep_bpmn::timer::TimeZone;

use crate::scheduler::schedule::Schedule;

/// Pause after the first failure; doubled after each further one.
const PAUSE_MS: u64 = 60_000;
/// The longest pause: a store that was away for a night is used soon after it is back.
const PAUSE_MS_MAX: u64 = 60 * 60_000;
/// Pause before a running backup is looked at again.
const RUNNING_MS: u64 = 10_000;

/// The latest checkpoints of all partitions; `None` before the first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Latest {
    /// The lowest id.
    pub lowest: Option<u64>,
    /// The highest id.
    pub highest: Option<u64>,
}

/// What was seen, in the order in which it must be read.
#[derive(Debug, Clone, Default)]
pub struct Seen {
    /// The partitions' checkpoints.
    pub latest: Latest,
    /// All backups, by ascending id.
    pub backups: Vec<BackupStatus>,
    /// The records of scheduled backups, by ascending id.
    pub scheduled: Vec<ScheduledBackup>,
}

/// What to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Nothing before this time.
    Wait(u64),
    /// Take a backup with this id.
    Take(BackupId),
    /// Ask the partitions once more for a backup that is recorded already: the keeper before was
    /// interrupted.
    Resume(BackupId),
}

impl Seen {
    /// The state of a scheduled backup. `None` if somebody has deleted it.
    fn state(&self, record: &ScheduledBackup) -> Option<BackupState> {
        let place = self
            .backups
            .binary_search_by_key(&record.backup_id, |status| status.backup_id);
        place.ok().map(|place| self.backups[place].state)
    }

    /// The last backup that can be restored, as far as is known.
    pub fn last_good(&self) -> Option<&BackupStatus> {
        let is_good = |status: &&BackupStatus| {
            let damaged = status.verified.is_some_and(|verified| !verified.sound);
            status.state == BackupState::Completed && !damaged
        };
        self.backups.iter().rev().find(is_good)
    }

    /// How many scheduled backups have failed since the last one that has not.
    pub fn failures(&self) -> u32 {
        let states = self.scheduled.iter().rev().map(|record| self.state(record));
        let ended = states.filter(|state| *state != Some(BackupState::InProgress));
        let failed = ended.take_while(|state| {
            matches!(state, Some(BackupState::Failed | BackupState::Incomplete))
        });
        failed.count() as u32
    }

    /// The highest id of a checkpoint or a backup.
    fn highest(&self) -> u64 {
        let stored = self.backups.last().map_or(0, |status| status.backup_id.0);
        self.latest.highest.unwrap_or(0).max(stored)
    }

    /// Drops the records of deleted backups from before a reset or a restore, which would bring
    /// their ids back. Only the record of the very next id can be ahead of its backup.
    pub fn without_obsolete_records(mut self) -> Seen {
        let next = self.highest().saturating_add(1).min(BackupId::MAX.0);
        self.scheduled.retain(|record| record.backup_id.0 <= next);
        self
    }

    /// Whether there is neither a checkpoint nor a backup.
    pub fn is_empty(&self) -> bool {
        self.latest.highest.is_none() && self.backups.is_empty()
    }

    /// An id above all that exist. It may exceed [`BackupId::MAX`].
    pub fn next_id(&self) -> BackupId {
        let recorded = self.scheduled.last().map_or(0, |record| record.backup_id.0);
        BackupId(self.highest().max(recorded).saturating_add(1))
    }

    /// When the schedule asks for the next backup; in the past if it is due. Whatever was missed is
    /// made up for by one backup.
    pub fn due(&self, schedule: &Schedule, now_ms: u64, zone: &TimeZone) -> u64 {
        let last = match (self.scheduled.last(), self.last_good()) {
            (Some(record), _) => record.asked_at_ms,
            (None, Some(backup)) => taken_at_ms(backup).unwrap_or(now_ms),
            // There is nothing to restore yet.
            (None, None) => return now_ms,
        };
        // A clock that was wrong once must not stop the schedule.
        let last = last.min(now_ms);
        let regular = schedule.next_after(last, zone);
        match self.pause_ms() {
            Some(pause_ms) => regular.min(last + pause_ms),
            None => regular,
        }
    }

    /// The pause after the last backup if that has failed.
    fn pause_ms(&self) -> Option<u64> {
        let failures = self.failures().checked_sub(1)?;
        Some(PAUSE_MS_MAX.min(PAUSE_MS << failures.min(16)))
    }

    /// Whether some partitions were not asked for the latest scheduled backup. One that the store
    /// has and no partition knows is from before a restore.
    fn is_interrupted(&self, id: BackupId, state: Option<BackupState>) -> bool {
        let may_go_on = match state {
            None => self.highest() <= id.0,
            Some(BackupState::InProgress | BackupState::Incomplete) => {
                self.latest.highest == Some(id.0)
            }
            Some(_) => false,
        };
        may_go_on && self.latest.lowest < Some(id.0)
    }

    /// Defers a base backup while the latest backup runs: that may become the base, and a newer one
    /// would make it skip the index.
    pub fn after_running(&self, due_ms: u64, now_ms: u64) -> u64 {
        let is_running = self.backups.last().is_some_and(|last| {
            last.state == BackupState::InProgress && Some(last.backup_id.0) == self.latest.highest
        });
        match is_running {
            true => due_ms.max(now_ms + RUNNING_MS),
            false => due_ms,
        }
    }

    /// What to do now, if a backup is due at `due_ms`.
    pub fn step(&self, due_ms: u64, now_ms: u64) -> Step {
        if let Some(record) = self.scheduled.last() {
            let state = self.state(record);
            if self.is_interrupted(record.backup_id, state) {
                return Step::Resume(record.backup_id);
            }
            // No partition knows an upload that the cluster before a restore has left behind.
            let is_running = state == Some(BackupState::InProgress)
                && self.latest.highest >= Some(record.backup_id.0);
            if due_ms <= now_ms && is_running {
                return Step::Wait(now_ms + RUNNING_MS);
            }
        }
        match due_ms <= now_ms {
            true => Step::Take(self.next_id()),
            false => Step::Wait(due_ms),
        }
    }
}

/// When a backup was begun.
pub fn taken_at_ms(status: &BackupStatus) -> Option<u64> {
    let created = status.details.iter().filter_map(|part| part.created_at_ms);
    created.min()
}
