//! Decides which backups to delete. Pure: from a list of backups, the rules and a time.
//!
//! **Invariants**
//! - The latest good backup is never deleted, nor one that is being taken.
//! - What is deleted is no longer needed by any rule, and nothing that stays needs it: chunks
//!   belong to all backups that refer to them ([`crate::maintenance::collect`]).
//! - Backups that somebody has taken by hand are neither deleted nor counted, unless the rules say
//!   so: an operator takes one before a risky change, and looks for it weeks later.
//! - Base backups never take the place of scheduled ones, and the default rule deletes only them.
//! - Deciding again after the deletion deletes nothing more.

use std::collections::BTreeSet;
use std::time::Duration;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;

use crate::ids::BackupId;
use crate::inventory::status::{BackupState, BackupStatus};
use crate::limits::FAILED_KEPT;

/// The rules for the backups to keep. One that any rule keeps stays.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RetentionRules {
    /// Those taken within this time, and the last one before it, so that every moment of this time
    /// has a backup before it.
    pub window: Option<Duration>,
    /// This number of the latest ones.
    pub count: usize,
    /// The last one of each of this number of hours that have one.
    pub hourly: usize,
    /// The same for days.
    pub daily: usize,
    /// The same for weeks, from Monday.
    pub weekly: usize,
    /// The same for months.
    pub monthly: usize,
    /// The backups that the rules apply to.
    pub scope: RetentionScope,
    /// Whether there is a schedule. The rules then keep its backups as if there were no base
    /// backups.
    pub has_schedule: bool,
}

/// The backups that retention may delete.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RetentionScope {
    /// Base backups: nobody has chosen a rule.
    Bases,
    /// Scheduled backups too.
    #[default]
    Automatic,
    /// Also those that were taken by hand.
    All,
}

/// What the rules need to know of a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Kept {
    /// Its id; a later backup has a higher one.
    pub id: BackupId,
    /// When it was begun, in milliseconds since 1970.
    pub taken_at_ms: u64,
    /// How it is.
    pub worth: Worth,
    /// Whether the scheduler has taken it; for [`RetentionScope::Bases`], under the default rule.
    pub scheduled: bool,
}

/// What a backup is good for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Worth {
    /// It is being taken.
    Unknown,
    /// It will never be complete.
    Failed,
    /// It is complete, but its last verification has found damage, which may be repaired.
    Damaged,
    /// It can be restored, as far as is known.
    Good,
}

impl Kept {
    /// What the rules need of a status. `None` if nothing says when it was taken.
    pub fn new(status: &BackupStatus, scheduled: bool) -> Option<Self> {
        let damaged = status.verified.is_some_and(|verified| !verified.sound);
        let worth = match status.state {
            BackupState::Completed if damaged => Worth::Damaged,
            BackupState::Completed => Worth::Good,
            BackupState::Failed | BackupState::Incomplete => Worth::Failed,
            BackupState::InProgress | BackupState::DoesNotExist => Worth::Unknown,
        };
        let created = status.details.iter().filter_map(|part| part.created_at_ms);
        Some(Self {
            id: status.backup_id,
            taken_at_ms: created.min()?,
            worth,
            scheduled,
        })
    }
}

impl RetentionRules {
    /// Whether there is any rule. Without one, all backups stay.
    pub fn are_given(&self) -> bool {
        let counts = [
            self.count,
            self.hourly,
            self.daily,
            self.weekly,
            self.monthly,
        ];
        self.window.is_some() || counts.iter().any(|count| *count > 0)
    }

    /// The backups to delete, by ascending id. Hours and days are those of `zone`.
    pub fn superfluous(&self, all: &[Kept], now_ms: u64, zone: &TimeZone) -> Vec<BackupId> {
        let age = order_of_age(all);
        let good = all.iter().filter(|backup| backup.worth == Worth::Good);
        let Some(latest_good) = good.map(&age).max() else {
            return Vec::new();
        };
        if !self.are_given() {
            return Vec::new();
        }
        let mut concerned: Vec<Kept> = all.to_vec();
        concerned.retain(|backup| match self.scope {
            RetentionScope::Bases => backup.id.is_base() && backup.scheduled,
            RetentionScope::Automatic => backup.id.is_base() || backup.scheduled,
            RetentionScope::All => true,
        });
        concerned.sort_by_key(|backup| std::cmp::Reverse(age(backup)));
        let mut kept = BTreeSet::new();
        // A damaged backup never takes the place of a good one. It has a place of its own, because
        // it may be the only one of its time, and be repaired.
        for worth in [Worth::Good, Worth::Damaged] {
            let mut these = concerned.clone();
            these.retain(|backup| backup.worth >= worth);
            kept.extend(self.kept(&these, now_ms, zone));
            if self.has_schedule || self.scope == RetentionScope::All {
                these.retain(|backup| !backup.id.is_base());
                kept.extend(self.kept(&these, now_ms, zone));
            }
        }
        let is_superfluous = |backup: &Kept| match backup.worth {
            Worth::Unknown => false,
            Worth::Failed => {
                let age_ms = now_ms.saturating_sub(backup.taken_at_ms);
                u128::from(age_ms) > FAILED_KEPT.as_millis()
            }
            Worth::Damaged | Worth::Good => !kept.contains(&backup.id),
        };
        let superfluous = concerned
            .iter()
            .filter(|backup| age(backup) < latest_good && is_superfluous(backup));
        let mut superfluous: Vec<BackupId> = superfluous.map(|backup| backup.id).collect();
        superfluous.sort();
        superfluous
    }

    /// What the rules keep of these backups, the latest of which comes first.
    fn kept(&self, all: &[Kept], now_ms: u64, zone: &TimeZone) -> BTreeSet<BackupId> {
        let mut kept: BTreeSet<BackupId> = all.iter().take(self.count).map(|one| one.id).collect();
        if let Some(window) = self.window {
            let window_ms = u64::try_from(window.as_millis()).unwrap_or(u64::MAX);
            let begin = now_ms.saturating_sub(window_ms);
            kept.extend(
                all.iter()
                    .filter(|one| one.taken_at_ms >= begin)
                    .map(|one| one.id),
            );
            let before = all.iter().find(|one| one.taken_at_ms < begin);
            kept.extend(before.map(|one| one.id));
        }
        type PeriodOf = fn(Moment) -> Moment;
        let periods: [(usize, PeriodOf); 4] = [
            (self.hourly, |moment| moment),
            (self.daily, |(date, _)| (date, 0)),
            (self.weekly, |(date, _)| (monday(date), 0)),
            (self.monthly, |(date, _)| (date.first_of_month(), 0)),
        ];
        for (count, period_of) in periods.into_iter().filter(|(count, _)| *count > 0) {
            let mut seen = BTreeSet::new();
            for backup in all {
                let period = period_of(moment(backup.taken_at_ms, zone));
                if seen.insert(period) {
                    kept.insert(backup.id);
                }
                if seen.len() == count {
                    break;
                }
            }
        }
        kept
    }
}

/// A key that sorts backups from the oldest to the newest: their id, except for base backups that
/// followed a deleted id before the ids were reset.
fn order_of_age(all: &[Kept]) -> impl Fn(&Kept) -> (bool, BackupId) {
    let newest = all.iter().max_by_key(|one| (one.taken_at_ms, one.id));
    let of_api = all.iter().filter_map(|one| one.id.of_api());
    let highest = of_api.chain(newest.map(|one| one.id.number)).max();
    move |backup| (Some(backup.id.number) <= highest, backup.id)
}

/// A date, and the number of the hour since 1970. Numbered like this, both hours in which the clock
/// is set back differ.
type Moment = (Date, i64);

fn moment(ms: u64, zone: &TimeZone) -> Moment {
    let at = i64::try_from(ms)
        .ok()
        .and_then(|ms| Timestamp::from_millisecond(ms).ok())
        .unwrap_or(Timestamp::MAX);
    let offset = i64::from(zone.to_offset(at).seconds());
    (
        zone.to_datetime(at).date(),
        (at.as_second() + offset.rem_euclid(3600)).div_euclid(3600),
    )
}

fn monday(date: Date) -> Date {
    let days = i64::from(date.weekday().to_monday_zero_offset());
    date.saturating_sub(jiff::Span::new().days(days))
}

#[cfg(test)]
mod tests;
