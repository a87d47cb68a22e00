//! The rules for a standby: where it should be, and whether the archive leads there from its
//! cursor. Pure.

use skep_protocol::CutId;

use super::{Facts, Need, Route, Until};
use crate::history::record::Recorded;
use crate::history::timeline::{Cause, Origin, Timeline};
use crate::ids::BackupId;
use crate::journal::step::Cursor;
use crate::testkit::Bug;

/// The restore point at which a standby should be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Goal {
    /// The last one of a timeline at or before a time; `u64::MAX` for its newest.
    Before(Timeline, u64),
    /// Exactly this one.
    At(Origin),
}

impl Goal {
    /// The log that contains it, unless that has no cut yet.
    pub fn log(&self) -> &str {
        match self {
            Goal::Before(timeline, _) => &timeline.log,
            Goal::At(origin) => origin.from.as_deref().unwrap_or_default(),
        }
    }

    pub(crate) fn until(&self) -> Until {
        match self {
            Goal::Before(_, time_ms) => Until::time(*time_ms),
            Goal::At(origin) => Until::Cut(CutId(origin.cut)),
        }
    }
}

/// How a cursor relates to a goal.
#[derive(Debug)]
pub(crate) enum Heading {
    Arrived,
    /// The archive leads on to this point, in the cursor's log or in one that begins at the cursor.
    Towards(Goal),
    /// The state is not on the route.
    Diverged,
}

impl Facts {
    /// Whether a standby at this cursor follows into a timeline. One that began with other data
    /// may be the very accident against which the standby protects.
    fn is_followed(&self, timeline: &Timeline, cursor: Option<&Cursor>) -> bool {
        let history = &self.recorded.history;
        let Some(own) = cursor.and_then(|cursor| history.first_of(&cursor.log)) else {
            return true;
        };
        let root = |of| history.descent(of).last().map_or(0, |root| root.number);
        let (theirs, ours) = (root(timeline), root(own));
        let is_way_back = |one: &Timeline| {
            (one.origin.is_some() || one.cause == Cause::Undo) && one.number > own.number
        };
        theirs == ours
            || theirs < ours && history.ancestry(timeline).any(is_way_back)
            || Bug::EmptyStartFollowed.is_planted()
    }

    /// The latest timeline that a standby follows and that had begun at this time; otherwise the
    /// earliest one. Never one before that of the cursor.
    pub(crate) fn followed(&self, cursor: Option<&Cursor>, time_ms: u64) -> Option<&Timeline> {
        let history = &self.recorded.history;
        let own = cursor.and_then(|cursor| {
            let begins_here =
                |one: &&Timeline| one.origin.as_ref().is_some_and(|at| cursor.is_at(at));
            let successor = history.all().iter().rfind(begins_here);
            let successor = successor.filter(|_| cursor.marks.is_empty());
            successor.or_else(|| history.of(&cursor.log, cursor.time_ms))
        });
        let mut all = history.succession();
        // An undo is delayed like everything else.
        all.extend(own);
        all.sort_by_key(|one| one.number);
        // An empty standby belongs to the present cluster.
        let root = |of| history.ancestry(of).last().map(|root| root.number);
        let present = history.current().and_then(root);
        all.retain(|one| match own {
            Some(own) => self.is_followed(one, cursor) && one.number >= own.number,
            None => root(one) == present,
        });
        let begun = all.iter().rfind(|one| one.began_ms <= time_ms);
        begun.or(all.first()).copied()
    }

    /// A goal, and the branch points before it, the latest first.
    fn waypoints(&self, goal: &Goal) -> Vec<Goal> {
        let history = &self.recorded.history;
        let ancestry = history
            .first_of(goal.log())
            .into_iter()
            .flat_map(|first| history.ancestry(first));
        let first = ancestry.filter(|one| history.first_of(&one.log) == Some(*one));
        let origins = first.filter_map(|one| one.origin.clone()).map(Goal::At);
        std::iter::once(goal.clone()).chain(origins).collect()
    }

    pub(crate) fn heading(&self, cursor: &Cursor, goal: &Goal) -> Heading {
        let mut waypoints = self.waypoints(goal);
        let Some(own) = waypoints.iter().position(|one| one.log() == cursor.log) else {
            return Heading::Diverged;
        };
        let has_passed = match &waypoints[own] {
            Goal::Before(_, time_ms) => {
                let closed = self.closed_at(&cursor.log);
                *time_ms <= cursor.time_ms || closed.is_some_and(|cut| cut.0 <= cursor.cut)
            }
            Goal::At(origin) if cursor.is_at(origin) => true,
            Goal::At(origin) if cursor.cut < origin.cut => false,
            Goal::At(_) if Bug::OvershootKept.is_planted() => true,
            Goal::At(_) => return Heading::Diverged,
        };
        match own
            .checked_sub(usize::from(has_passed))
            .map(|next| waypoints.swap_remove(next))
        {
            None => Heading::Arrived,
            // Only a cut can be reached through the archive.
            Some(Goal::At(origin)) if origin.cut == 0 => Heading::Diverged,
            Some(next) => Heading::Towards(next),
        }
    }

    /// Whether a log's time and position lie after a cursor on the route to a goal.
    pub(crate) fn is_ahead(
        &self,
        (log, time_ms, position): (&str, u64, Option<i64>),
        cursor: &Cursor,
        goal: &Goal,
    ) -> bool {
        if log == cursor.log {
            // A partition's clock stands still after a broker's clock was ahead.
            return time_ms > cursor.time_ms
                || time_ms == cursor.time_ms
                    && cursor.is_located()
                    && position > cursor.position();
        }
        let waypoints = self.waypoints(goal);
        let mut later = waypoints.iter().take_while(|one| one.log() != cursor.log);
        later.any(|one| one.log() == log)
    }

    /// Whether a backup lies between a cursor and a goal.
    pub(crate) fn has_base_ahead(&self, cursor: &Cursor, goal: &Goal) -> bool {
        let Recorded { history, bases, .. } = &self.recorded;
        let lineage = history
            .first_of(goal.log())
            .map(|first| bases.lineage(history, first));
        let mut lineage = lineage.into_iter().flatten();
        let newest = lineage.find(|base| !base.damaged && goal.until().admits(base.time_ms));
        newest.is_some_and(|base| {
            self.is_ahead(
                (
                    base.log_in(history),
                    base.time_ms,
                    Some(base.position.cast_signed()),
                ),
                cursor,
                goal,
            )
        })
    }

    /// The route from a backup to a goal, or to a branch point before it that adds partitions:
    /// only a cursor can go on from there.
    pub(crate) fn route_to(&self, goal: &Goal) -> Result<Option<Route>, Need> {
        for waypoint in self.waypoints(goal) {
            let route = match &waypoint {
                Goal::Before(..) => self.route(goal.log(), goal.until(), None, 0)?,
                Goal::At(origin) => self.at_origin(origin, 0)?,
            };
            let Some(route) = route else { continue };
            let partitions = route.partitions;
            let adds = matches!(&waypoint, Goal::At(origin) if origin.partition_count > partitions);
            return Ok((waypoint == *goal || adds).then_some(route));
        }
        Ok(None)
    }

    /// The oldest usable backup of a timeline that is after this time.
    pub(crate) fn first_after(
        &self,
        timeline: &Timeline,
        time_ms: u64,
    ) -> Result<Option<Route>, Need> {
        let Recorded { history, bases, .. } = &self.recorded;
        for base in bases.lineage(history, timeline).iter().rev() {
            if let Some(route) = self
                .at_base(base.id)?
                .filter(|route| route.time_ms > time_ms)
            {
                return Ok(Some(route));
            }
        }
        Ok(None)
    }

    /// The newest backup that the state at a cursor descends from.
    pub(crate) fn base_of(&self, cursor: &Cursor) -> Result<BackupId, Need> {
        let Recorded { history, bases, .. } = &self.recorded;
        if cursor.cut == 0 || cursor.marks.is_empty() {
            return Ok(cursor.base);
        }
        for base in bases.of(history, &cursor.log, None) {
            if base.position.cast_signed() <= cursor.marks[0].position
                && let Some(checkpoint) = self.checkpoint(base.id)?
                && checkpoint.log.is_some()
                && (checkpoint.indexes.iter().zip(&cursor.marks))
                    .all(|(index, mark)| *index < mark.index)
            {
                return Ok(base.id);
            }
        }
        let origin = history
            .first_of(&cursor.log)
            .and_then(|first| first.origin.as_ref());
        Ok(origin.map_or(cursor.base, |origin| origin.backup_id.max(cursor.base)))
    }
}
