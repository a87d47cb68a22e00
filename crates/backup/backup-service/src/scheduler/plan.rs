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

use crate::recoverability::BASE_AGE_MS_MAX;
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
    pub lowest: Option<BackupId>,
    /// The highest id.
    pub highest: Option<BackupId>,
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
    /// Those of base backups that follow an id from before a reset. Only retention needs them.
    pub former_bases: Vec<ScheduledBackup>,
}

/// What to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Nothing before this time.
    Wait(u64),
    /// Take a backup.
    Take,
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

    /// The backups that can be restored, as far as is known, the newest first. Base backups that
    /// follow an id from before a reset are left out.
    fn good(&self) -> impl Iterator<Item = &BackupStatus> {
        let highest = self.highest().number;
        self.backups.iter().rev().filter(move |status| {
            let damaged = status.verified.is_some_and(|verified| !verified.sound);
            status.state == BackupState::Completed && !damaged && status.backup_id.number <= highest
        })
    }

    /// The last backup that can be restored, as far as is known.
    pub fn last_good(&self) -> Option<&BackupStatus> {
        self.good().next()
    }

    /// Whether no base backup is recent. Other backups can be deleted at any time, so the restore
    /// points of the default retention cannot depend on them. A base from before the current
    /// timeline, which began at `began_ms`, does not lead to its restore points.
    pub fn lacks_recent_base(&self, began_ms: u64, now_ms: u64) -> bool {
        let last = self.good().find(|status| status.backup_id.is_base());
        // No backup could follow a beginning that a wrong clock has dated in the future.
        let is_former = |at_ms| at_ms < began_ms && began_ms <= now_ms;
        last.and_then(taken_at_ms)
            .is_none_or(|at_ms| is_former(at_ms) || now_ms.abs_diff(at_ms) > BASE_AGE_MS_MAX)
    }

    /// How many of the scheduler's backups have failed since the last one that has not.
    pub fn failures(&self) -> u32 {
        self.failures_among(self.scheduled.iter())
    }

    fn failures_among<'a>(
        &self,
        records: impl DoubleEndedIterator<Item = &'a ScheduledBackup>,
    ) -> u32 {
        let states = records.rev().map(|record| self.state(record));
        let ended = states.filter(|state| *state != Some(BackupState::InProgress));
        let failed = ended.take_while(|state| {
            matches!(state, Some(BackupState::Failed | BackupState::Incomplete))
        });
        failed.count() as u32
    }

    /// The records of the schedule, without those of base backups.
    fn of_schedule(&self) -> impl DoubleEndedIterator<Item = &ScheduledBackup> {
        self.scheduled.iter().filter(|one| !one.backup_id.is_base())
    }

    /// The highest id of a checkpoint, or of a stored backup of the backup API.
    fn highest(&self) -> BackupId {
        let mut stored = self.backups.iter().map(|status| status.backup_id);
        let stored = stored.rfind(|id| !id.is_base());
        self.latest.highest.max(stored).unwrap_or_default()
    }

    /// Drops the records of deleted backups from before a reset or a restore, which would bring
    /// their ids back. Only the record of the very next id can be ahead of its backup.
    pub fn without_obsolete_records(mut self, takes_api_ids: bool) -> Seen {
        let highest = self.highest().number;
        let next = highest.saturating_add(takes_api_ids.into());
        let is_former = |id: BackupId| id.is_base() && id.number > highest;
        let former = self
            .scheduled
            .extract_if(.., |one| is_former(one.backup_id));
        self.former_bases = former.collect();
        let next = next.min(BackupId::MAX.number);
        self.scheduled.retain(|one| one.backup_id.number <= next);
        self
    }

    /// An id of the backup API above all that exist. It may exceed [`BackupId::MAX`].
    pub fn next_id(&self) -> BackupId {
        let recorded = self.scheduled.last().map(|record| record.backup_id);
        let highest = self.highest().max(recorded.unwrap_or_default());
        BackupId::new(highest.number.saturating_add(1))
    }

    /// The id for a base backup: after all others, and before the next id of the backup API.
    pub fn next_base_id(&self) -> BackupId {
        let highest = self.highest();
        let stored = self.backups.iter().map(|status| status.backup_id);
        let all = stored.chain(self.scheduled.iter().map(|record| record.backup_id));
        let same = all.filter(|id| id.number == highest.number);
        same.fold(highest, BackupId::max).next_base()
    }

    /// When the schedule asks for the next backup; in the past if it is due. Whatever was missed is
    /// made up for by one backup.
    pub fn due(&self, schedule: &Schedule, now_ms: u64, zone: &TimeZone) -> u64 {
        let last_good = self.good().find(|status| !status.backup_id.is_base());
        let last = match (self.of_schedule().next_back(), last_good) {
            (Some(record), _) => record.asked_at_ms,
            (None, Some(backup)) => taken_at_ms(backup).unwrap_or(now_ms),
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

    /// The pause after the last scheduled backup if that has failed.
    fn pause_ms(&self) -> Option<u64> {
        let failures = self.failures_among(self.of_schedule()).checked_sub(1)?;
        Some(PAUSE_MS_MAX.min(PAUSE_MS << failures.min(16)))
    }

    /// Whether some partitions were not asked for the latest scheduled backup. One that the store
    /// has and no partition knows is from before a restore.
    fn is_interrupted(&self, id: BackupId, state: Option<BackupState>) -> bool {
        let may_go_on = match state {
            None => self.highest() <= id,
            Some(BackupState::InProgress | BackupState::Incomplete) => {
                self.latest.highest == Some(id)
            }
            Some(_) => false,
        };
        may_go_on && self.latest.lowest < Some(id)
    }

    /// Defers a base backup while the latest backup runs: that may become the base, and newer ones
    /// would cancel it.
    pub fn after_running(&self, due_ms: u64, now_ms: u64) -> u64 {
        let is_running = self.backups.iter().any(|one| {
            one.state == BackupState::InProgress && Some(one.backup_id) == self.latest.highest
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
                && self.latest.highest >= Some(record.backup_id);
            if due_ms <= now_ms && is_running {
                return Step::Wait(now_ms + RUNNING_MS);
            }
        }
        match due_ms <= now_ms {
            true => Step::Take,
            false => Step::Wait(due_ms),
        }
    }
}

/// When a backup was begun.
pub fn taken_at_ms(status: &BackupStatus) -> Option<u64> {
    let created = status.details.iter().filter_map(|part| part.created_at_ms);
    created.min()
}
