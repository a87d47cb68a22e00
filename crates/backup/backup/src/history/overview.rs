//! The history as operators see it: timelines, backups, restorable ranges and gaps. Pure.

use std::collections::BTreeSet;

use skep_admin::{
    BackupOverview, GapOverview, Overview, Relation, RestorableRange, TimelineOverview,
};

use crate::history::plan::{Facts, Leg, Need, Route};
use crate::history::record::Recorded;
use crate::history::timeline::Timeline;
use crate::ids::BackupId;
use crate::journal::survey::Until;
use crate::limits::RANGES_MAX;

impl Facts {
    /// Describes the history, with the ranges since a time; `u64::MAX` for none.
    pub(crate) fn overview(&self, since_ms: u64) -> Result<Overview, Need> {
        let Recorded { history, bases, .. } = &self.recorded;
        let mut overview = Overview {
            examined_since_ms: since_ms,
            ..Overview::default()
        };
        let Some(current) = history.current() else {
            return Ok(overview);
        };
        let relation = |number, is_ancestor| match is_ancestor {
            true if number == current.number => Relation::Current,
            true => Relation::Ancestor,
            false => Relation::Abandoned,
        };
        for timeline in history.all() {
            let is_ancestor = history
                .ancestry(current)
                .any(|one| one.number == timeline.number);
            let copied_ms = timeline.rollback.as_ref().map(|one| one.time_ms);
            overview.timelines.push(TimelineOverview {
                timeline: timeline.number,
                parent: history.source(timeline).map(|source| source.number),
                rolled_back: timeline.rollback.is_some(),
                place: timeline.place.clone(),
                cause: timeline.cause,
                relation: relation(timeline.number, is_ancestor),
                began_ms: Some(timeline.began_ms).filter(|began| *began > 0),
                branch_ms: self.branch_ms(timeline).or(copied_ms.filter(|at| *at > 0)),
                base_backup_id: timeline.origin.as_ref().map(|origin| origin.backup_id),
            });
            let last = history.last_of(&timeline.log).unwrap_or(timeline);
            let ended_ms = history
                .get(last.number + 1)
                .map_or(u64::MAX, |next| next.began_ms);
            if history.first_of(&timeline.log) == Some(timeline) && ended_ms > since_ms {
                self.add_ranges(timeline, since_ms, &mut overview)?;
            }
        }
        let lineage = bases.lineage(history, current);
        let lineage: BTreeSet<BackupId> = lineage.iter().map(|base| base.id).collect();
        for base in &bases.all {
            let timeline = history
                .of(base.log_in(history), base.time_ms)
                .unwrap_or(current)
                .number;
            overview.backups.push(BackupOverview {
                backup_id: base.id,
                timeline,
                time_ms: base.time_ms,
                purged_at_ms: base.purged_at_ms,
                relation: relation(timeline, lineage.contains(&base.id)),
                damaged: base.damaged || matches!(self.checkpoints.get(&base.id), Some(Err(_))),
            });
        }
        overview.latest_backup_id = self.latest().map(|base| base.id);
        Ok(overview)
    }

    /// Follows the log that began in this timeline from base to gap, and from the next base on.
    fn add_ranges(
        &self,
        first: &Timeline,
        since_ms: u64,
        overview: &mut Overview,
    ) -> Result<(), Need> {
        let Recorded { history, bases, .. } = &self.recorded;
        let mut own = bases.of(history, &first.log, None);
        own.retain(|base| !base.damaged);
        let recent = own
            .iter()
            .take_while(|base| base.time_ms > since_ms)
            .count();
        let mut found: Vec<(u64, Route)> = Vec::new();
        if recent > RANGES_MAX {
            overview.examined_since_ms = overview.examined_since_ms.max(own[RANGES_MAX].time_ms);
        } else if recent == own.len() {
            let from_ms = first.began_ms.max(self.branch_ms(first).unwrap_or(0));
            let route = self.after_origin(&first.log, Until::END, 0)?;
            // Retention deletes the beginning of a log that has a backup of its own. Its first
            // range then begins there, as in a log that no restore began.
            let is_trimmed = |route: &Route| {
                let is_own = |leg: &Leg| leg.log == first.log;
                route.examined.as_ref().is_some_and(is_own)
                    && !route.legs.iter().any(is_own)
                    && route.gap.as_ref().is_none_or(|gap| !gap.is_damage)
            };
            let route = route.filter(|route| own.is_empty() || !is_trimmed(route));
            found.extend(route.map(|route| (from_ms, route)));
        }
        for base in own.iter().take(recent.min(RANGES_MAX) + 1).rev() {
            if found
                .last()
                .is_none_or(|(_, route)| route.time_ms < base.time_ms)
                && let Some(route) = self.after_base(base.id, Until::END)?
                && let Some(Ok(checkpoint)) = self.checkpoints.get(&base.id)
            {
                found.push((checkpoint.time_ms, route));
            }
        }
        for (at, (from_ms, route)) in found.iter().enumerate() {
            for timeline in history.all().iter().filter(|one| one.log == first.log) {
                let resumed_ms = timeline.resumed_ms.unwrap_or(0).max(timeline.began_ms);
                let from_ms = match timeline == first {
                    true => *from_ms,
                    false => resumed_ms.max(*from_ms),
                };
                let to_ms = route
                    .time_ms
                    .min(history.end_of(timeline).unwrap_or(u64::MAX));
                if from_ms < to_ms {
                    overview.ranges.push(RestorableRange {
                        timeline: timeline.number,
                        from_ms,
                        to_ms,
                    });
                }
            }
            overview.gaps.extend(route.gap.as_ref().map(|gap| {
                GapOverview {
                    timeline: history
                        .of(&first.log, route.time_ms + 1)
                        .unwrap_or(first)
                        .number,
                    from_ms: route.time_ms,
                    to_ms: found.get(at + 1).map(|(from_ms, _)| *from_ms),
                    reason: format!("partition {}: {}", gap.partition, gap.reason),
                    damaged: gap.is_damage,
                }
            }));
        }
        Ok(())
    }
}
