//! Names the work in a store that a restore point leaves out. Pure.

use std::time::{Duration, UNIX_EPOCH};

use super::{Facts, Need, Route, Target, Until, Wanted, candidate};
use crate::history::note::{Note, Omission};
use crate::history::record::Recorded;
use crate::history::timeline::Timeline;
use crate::ids::BackupId;
use crate::inventory::status::BackupState;
use crate::journal::moment::shown;
use crate::limits::{ALTERNATIVES_MAX, CLOCK_JUMP_MS};
use crate::testkit::Bug;

impl Facts {
    /// Names the backups and timelines with work that may be newer than a restore point.
    pub(super) fn passed_over(
        &self,
        timeline: &Timeline,
        route: &Route,
        time_ms: u64,
    ) -> Result<Vec<Note>, Need> {
        let Recorded {
            history,
            bases,
            backups,
            ..
        } = &self.recorded;
        let mut notes = Vec::new();
        if Bug::NotesOmitted.is_planted() {
            return Ok(notes);
        }
        let lineage = bases.lineage(history, timeline);
        for base in lineage.iter().take_while(|base| base.id != route.base) {
            if let Some(Err(reason)) = self.checkpoints.get(&base.id) {
                notes.push(Omission::Backup(base.id).note(format!(
                    "Backup {} is newer, but cannot be used: {reason}",
                    base.id
                )));
            } else if base.begun_ms <= time_ms
                && time_ms.saturating_add(CLOCK_JUMP_MS) < base.time_ms
            {
                let (id, dated) = (base.id, shown(base.time_ms));
                notes.push(Omission::Backup(id).note(format!(
                    "Backup {id} was taken before that time, but is dated {dated}, because a broker's clock was ahead"
                )));
            }
        }
        let later = backups
            .iter()
            .rev()
            .take_while(|one| one.backup_id > route.base && time_ms == u64::MAX);
        for backup in later
            .filter(|one| one.state != BackupState::Completed)
            .take(ALTERNATIVES_MAX)
        {
            notes.push(Omission::Backup(backup.backup_id).note(format!(
                "Backup {} is newer, but {}",
                backup.backup_id,
                backup.state.as_str()
            )));
        }
        let newer = || lineage.iter().take_while(|base| base.id != route.base);
        if route.gap.is_some()
            && let Some(next) = newer()
                .filter(|one| !one.damaged && one.time_ms > time_ms)
                .last()
        {
            notes.push(Omission::Backup(next.id).note(format!(
                "The next restore point is backup {}, at {}",
                next.id,
                shown(next.time_ms)
            )));
        }
        let mut purges = newer().filter_map(|base| base.purged_at_ms);
        if let Some(purged_ms) = purges.find(|at| route.time_ms < *at && *at <= time_ms) {
            notes.push(Omission::Purge.note(format!(
                "All data was purged at {}. This restore point is earlier, so it brings the purged data back",
                shown(purged_ms)
            )));
        }
        notes.extend(self.purge_before(route.base)?);
        notes.extend(self.other_timelines(timeline, route)?);
        Ok(notes)
    }

    /// Names the last restore point with data that was purged before backup `id`.
    pub(crate) fn purge_before(&self, id: BackupId) -> Result<Option<Note>, Need> {
        let Recorded { history, bases, .. } = &self.recorded;
        let purge = bases.get(id).and_then(|base| {
            Some((
                base.purged_at_ms?,
                history.of(base.log_in(history), base.time_ms)?,
            ))
        });
        let Some((purged_ms, timeline)) = purge else {
            return Ok(None);
        };
        let lineage = bases.lineage(history, timeline);
        let mut earlier = lineage.iter().skip_while(|one| one.id != id);
        let Some(last) = earlier.find(|one| !one.damaged && one.purged_at_ms != Some(purged_ms))
        else {
            return Ok(None);
        };
        let before = Target {
            wanted: Wanted::Before(UNIX_EPOCH + Duration::from_millis(purged_ms.saturating_sub(1))),
            timeline: Some(timeline.number),
        };
        let mut arguments = format!("--backupId={}", last.id);
        if let Ok(Some((timeline, time_ms))) = self.locate(before)
            && let Some(route) = self.route(&timeline.log, Until::time(time_ms), None, 0)?
            && route.cut.is_some()
            && (last.time_ms..purged_ms).contains(&route.time_ms)
        {
            arguments = candidate(timeline, &route);
        }
        Ok(Some(Omission::Purge.note(format!(
            "All data was purged at {}, before backup {id}. For the data before the purge, use {arguments}",
            shown(purged_ms)
        ))))
    }

    fn other_timelines(&self, timeline: &Timeline, route: &Route) -> Result<Vec<Note>, Need> {
        let Recorded { history, bases, .. } = &self.recorded;
        let mut notes = Vec::new();
        // The timelines since the one that took the base backup.
        let base = bases.get(route.base);
        let since = base.and_then(|base| history.of(base.log_in(history), base.time_ms));
        let since = since.unwrap_or(timeline);
        let since = since.parent.unwrap_or(since.number);
        // The cluster before an empty start may have the only data that matters.
        let root = history.ancestry(timeline).last().unwrap_or(timeline);
        let is_before_root =
            |one: &Timeline| one.number < root.number && !bases.lineage(history, one).is_empty();
        let is_recovered = |one: &Timeline| {
            history
                .descent(timeline)
                .filter_map(|it| it.rollback.as_ref())
                .any(|it| it.has_all_work && it.from == one.log)
                && one.number < timeline.number
        };
        let counts =
            |one: &Timeline| (one.number >= since || is_before_root(one)) && !is_recovered(one);
        let others = self.alternatives(Some(&timeline.log), &counts)?;
        if others.len() == ALTERNATIVES_MAX {
            notes.push(Omission::Unexamined.note(format!(
                "Only the last {ALTERNATIVES_MAX} other timelines were examined for work that is not restored"
            )));
        }
        for (other, tip) in others {
            let number = other.number;
            match tip {
                Some(tip) if tip.gap.is_none() && self.descends_from(timeline, &tip) => {}
                Some(tip) => notes.push(Omission::Timeline(number).note(format!(
                    "Timeline {number} has other work, which is not restored. Its last restore point is {}",
                    candidate(other, &tip)
                ))),
                None if number > timeline.number => notes.push(Omission::Timeline(number).note(format!(
                    "Timeline {number} began later, at {}, but has no restore point",
                    shown(other.began_ms)
                ))),
                None => {}
            }
        }
        Ok(notes)
    }
}
