//! What retention may delete. Pure.
//!
//! **Invariant**: the rules apply only to backups that the current state descends from. Work that
//! it does not contain stays restorable until an operator deletes its backups.

use std::collections::BTreeSet;

use skep_admin::BranchMark;
use skep_protocol::CutId;

use crate::history::bases::BaseBackup;
use crate::history::plan::{Facts, Need};
use crate::history::record::Recorded;
use crate::history::timeline::{Cause, Timeline};
use crate::ids::BackupId;
use crate::inventory::status::{BackupState, BackupStatus};
use crate::testkit::Bug;

/// How long a restore or a move to another place may still turn out to have been a test.
const RETURN_PERIOD_MS: u64 = 7 * 24 * 3_600_000;

/// Returns those of the given backups that no retention rule keeps.
pub(crate) type Rules<'a> = dyn Fn(&[&BackupStatus]) -> Vec<BackupId> + Sync + 'a;

/// The backups that no retention rule keeps.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Expiry {
    /// Those that can be deleted.
    pub superfluous: Vec<BackupId>,
    /// Those that stay, because they lead to work that the current timeline does not contain, or
    /// to a cluster that may return.
    pub foreign: Vec<BackupId>,
}

impl Facts {
    /// Applies retention rules.
    pub(crate) fn expiry(&self, rules: &Rules<'_>) -> Result<Expiry, Need> {
        let Recorded {
            history,
            bases,
            backups,
            ..
        } = &self.recorded;
        let Some(current) = history.current() else {
            return Ok(Expiry::default());
        };
        let mut lineage = bases.lineage(history, current);
        // A purge abandons the work of all earlier backups.
        let purged_at_ms = lineage.iter().find_map(|base| base.purged_at_ms);
        lineage.retain(|base| base.purged_at_ms == purged_at_ms);
        let lineage: BTreeSet<BackupId> = lineage.iter().map(|base| base.id).collect();
        let is_own = |one: &&BackupStatus| {
            one.state != BackupState::Completed
                || lineage.contains(&one.backup_id)
                || Bug::AncestryIgnored.is_planted()
        };
        let is_completed = |one: &&&BackupStatus| one.state == BackupState::Completed;
        let (own, others): (Vec<_>, Vec<_>) = backups.iter().partition(is_own);
        let mut superfluous = rules(&own);
        let mut foreign = rules(&backups.iter().collect::<Vec<_>>());
        foreign.retain(|id| others.iter().any(|other| other.backup_id == *id));
        // An open branch may need any of them, even one without work of its own.
        if history.open_branches().next().is_some() {
            foreign.append(&mut superfluous);
            foreign.sort_unstable();
        }
        if superfluous.is_empty() {
            return Ok(Expiry {
                superfluous,
                foreign,
            });
        }
        // The newest backup may turn out to be unusable.
        let present = self.tip(&current.log)?.map(|tip| tip.base);
        superfluous.retain(|id| Some(*id) != present);
        for timeline in history.all() {
            if let Some(base) = branch_base(&self.recorded, timeline)
                && superfluous.contains(&base.id)
                && self.has_abandoned_work(timeline, current)?
            {
                superfluous.retain(|id| *id != base.id);
                foreign.push(base.id);
            }
        }
        for (_, base, _) in recent_moves(&self.recorded) {
            foreign.extend(superfluous.extract_if(.., |id| *id == base.id));
        }
        for pair in own
            .iter()
            .filter(is_completed)
            .collect::<Vec<_>>()
            .windows(2)
        {
            let earlier = pair[0].backup_id;
            if superfluous.contains(&earlier) && has_gone_back(&self.recorded, pair[0], pair[1]) {
                superfluous.retain(|id| *id != earlier);
                foreign.push(earlier);
            }
        }
        foreign.sort_unstable();
        Ok(Expiry {
            superfluous,
            foreign,
        })
    }

    /// Until the former cluster returns, a test cannot be told from a recovery.
    fn may_be_test(&self, restored: &Timeline, former: &Timeline) -> bool {
        restored.cause == Cause::Restore
            && restored.place != former.place
            && may_return(&self.recorded, former, restored)
    }

    /// Whether one side of a restore's branch point has work that the current timeline lacks.
    fn has_abandoned_work(&self, restored: &Timeline, current: &Timeline) -> Result<bool, Need> {
        let history = &self.recorded.history;
        let is_ancestor = history.ancestry(current).any(|one| one.log == restored.log);
        let left = match is_ancestor {
            true => restored.parent.and_then(|parent| history.get(parent)),
            false => Some(restored),
        };
        let Some(left) = left else {
            return Ok(false);
        };
        // The old primary may still return with work that it has not archived.
        let is_open = history
            .last_of(&left.log)
            .is_some_and(|last| last.closed.is_none());
        if is_ancestor && is_open && (restored.fences() || self.may_be_test(restored, left)) {
            return Ok(true);
        }
        let tip = self.tip(&left.log)?;
        Ok(tip.is_some_and(|tip| !self.descends_from(current, &tip)))
    }
}

/// Whether the cluster of a former timeline may still return, after another one has begun elsewhere.
fn may_return(recorded: &Recorded, former: &Timeline, next: &Timeline) -> bool {
    let end_ms = next.began_ms.saturating_add(RETURN_PERIOD_MS);
    recorded.history.mark_of(&former.log) != Some(BranchMark::Rejected)
        && recorded.bases.all.iter().all(|it| it.time_ms < end_ms)
}

/// The timelines that a move has ended, each with the base and the cut of its last restore point.
/// Until its original returns, a clone that runs while production is down cannot be told from a move.
fn recent_moves(recorded: &Recorded) -> impl Iterator<Item = (&Timeline, &BaseBackup, CutId)> {
    let Recorded { history, bases, .. } = recorded;
    history.all().iter().filter_map(move |moved| {
        let former = history.moved_from(moved);
        let former = former.filter(|former| may_return(recorded, former, moved))?;
        let end_ms = history.end_of(former)?;
        let mut lineage = bases.lineage(history, former).into_iter();
        let base = lineage.find(|base| !base.damaged && base.time_ms <= end_ms)?;
        Some((former, base, CutId(end_ms.cast_signed())))
    })
}

/// Whether a partition went back between two backups of one log without a restore: its loss was
/// accepted, or its volumes were rolled back.
fn has_gone_back(recorded: &Recorded, earlier: &BackupStatus, later: &BackupStatus) -> bool {
    let bases = [earlier, later].map(|one| recorded.bases.get(one.backup_id));
    let [Some(first), Some(second)] = bases else {
        return false;
    };
    let mut parts = earlier.details.iter().zip(&later.details);
    first.log.is_some()
        && first.log == second.log
        && first.time_ms < second.time_ms
        && parts.any(|(before, after)| after.checkpoint_position < before.checkpoint_position)
}

/// The backup that leads to the branch point of a restored timeline: the one that it began with,
/// or an older one if that is deleted or damaged.
fn branch_base<'a>(recorded: &'a Recorded, timeline: &Timeline) -> Option<&'a BaseBackup> {
    let Recorded { history, bases, .. } = recorded;
    let first = bases.get(timeline.origin.as_ref()?.backup_id);
    let is_usable = |base: &&BaseBackup| !base.damaged && base.log_in(history) != timeline.log;
    bases
        .lineage(history, timeline)
        .into_iter()
        .find(is_usable)
        .or(first)
}

/// A part of a log's archive that must stay.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Span {
    pub(crate) log: String,
    /// `None` for the beginning of the log.
    pub(crate) after: Option<BackupId>,
    /// `None` for its end.
    pub(crate) until: Option<CutId>,
}

/// The parts of the archive that lead to the restore points since a time and to abandoned work,
/// and the oldest base of the former. `None` without a base, or while a fork is open.
pub(crate) fn needed_archive(
    recorded: &Recorded,
    since_ms: u64,
) -> Option<(BTreeSet<Span>, &BaseBackup)> {
    let Recorded { history, bases, .. } = recorded;
    let current = history
        .current()
        .filter(|_| history.open_branches().next().is_none())?;
    let lineage = bases.lineage(history, current);
    let is_enough =
        |base: &&&BaseBackup| !base.damaged && base.time_ms.max(base.begun_ms) <= since_ms;
    let oldest = *lineage.iter().find(is_enough).or(lineage.last())?;
    let span = |log: &str, base: &BaseBackup, until| Span {
        log: log.to_owned(),
        after: (base.log.as_deref() == Some(log)).then_some(base.id),
        until,
    };
    let mut spans = BTreeSet::new();
    for timeline in history.ancestry(current) {
        spans.insert(span(&timeline.log, oldest, None));
        if timeline.log == oldest.log_in(history) {
            break;
        }
    }
    for (former, base, end) in recent_moves(recorded) {
        spans.insert(span(&former.log, base, Some(end)));
    }
    // Only the archive has the work between a purge and the backup before it.
    let usable = Vec::from_iter(lineage.iter().filter(|base| !base.damaged));
    for (later, earlier) in usable.iter().zip(usable.iter().skip(1)) {
        if let Some(purged_ms) = later.purged_at_ms
            && later.purged_at_ms != earlier.purged_at_ms
        {
            let until = CutId(purged_ms.cast_signed());
            spans.insert(span(earlier.log_in(history), earlier, Some(until)));
        }
    }
    let lineage: BTreeSet<BackupId> = lineage.iter().map(|base| base.id).collect();
    let mut logs = BTreeSet::new();
    for base in bases.all.iter().filter(|base| !lineage.contains(&base.id)) {
        if logs.insert(base.log_in(history)) {
            spans.insert(span(base.log_in(history), base, None));
        }
    }
    for timeline in history.all() {
        let Some((origin, base)) = timeline
            .origin
            .as_ref()
            .zip(branch_base(recorded, timeline))
        else {
            continue;
        };
        if let Some(from) = &origin.from {
            // The current log grows, so only the way to the branch point stays.
            let until = (*from == current.log).then_some(CutId(origin.cut));
            spans.insert(span(from, base, until));
        }
        if history.ancestry(current).all(|one| one.log != timeline.log) {
            spans.insert(span(&timeline.log, base, None));
        }
    }
    Some((spans, oldest))
}
