//! The planner's answers for a standby, which starts from a cursor instead of a backup.

use futures::{StreamExt, TryStreamExt, stream};
use skep_protocol::{FeatureLevel, Index};

use super::Planner;
use crate::history::plan::Route;
use crate::history::plan::goal::{Goal, Heading};
use crate::history::timeline::{Origin, Timeline};
use crate::ids::PartitionId;
use crate::journal::frontier::{Frontier, Halt, Stride};
use crate::journal::listing::list_before;
use crate::journal::mark::Mark;
use crate::journal::moment::Moment;
use crate::journal::recent::Segments;
use crate::journal::survey::Until;
use crate::journal::{Cursor, JournalName, RecentSegments, Step, find_end};
use crate::limits::{MANIFEST_READS, PARTITIONS_MAX};
use crate::restore_error::RestoreError;

/// What follows a cursor on the route to a goal.
#[derive(Debug)]
pub enum Next {
    /// These batches.
    Step(Step),
    /// The cursor is at the goal.
    Arrived,
    /// The store has nothing more yet.
    End,
    /// The store has later work that the archive does not lead to, for this reason. Objects may
    /// still arrive.
    Gap(String),
    /// The state is not on the route, and needs a rebase.
    Diverged,
}

/// A restore that replaces a standby's state.
#[derive(Clone, Debug)]
pub struct Rebase {
    /// What to restore.
    pub moment: Moment,
    /// The cursor afterwards.
    pub cursor: Cursor,
}

impl Planner<'_> {
    /// For a standby, which adds any partitions that its route needs. Others only follow a growth.
    #[must_use]
    pub fn growing(self) -> Self {
        Planner {
            grows: true,
            ..self
        }
    }

    /// The number of partitions that a standby accepts at the end of a route. One with fewer than
    /// the primary has ever had is misconfigured.
    fn partitions_max(&self, route: &Route) -> u32 {
        let base = &self.backups[&route.base].cluster;
        let is_scalable =
            |one: &crate::PartitionSummary| one.identity.state_version >= FeatureLevel::V4.0;
        let may_have_grown =
            route.partitions > base.partition_count || base.partitions.iter().any(is_scalable);
        match may_have_grown && base.message_partitions() <= self.search.partition_count {
            true => PARTITIONS_MAX,
            false => self.search.partition_count,
        }
    }

    /// The goal of a standby that follows up to this time. It is never in a timeline before that of
    /// the cursor, or in one that began with unrelated data. `None` if the history is empty.
    pub fn goal(&self, cursor: Option<&Cursor>, time_ms: u64) -> Option<Goal> {
        let timeline = self.facts.followed(cursor, time_ms)?;
        Some(Goal::Before(timeline.clone(), time_ms))
    }

    fn timeline_at(&self, cursor: &Cursor) -> Option<&Timeline> {
        self.recorded().history.of(&cursor.log, cursor.time_ms)
    }

    /// Finds the next step towards a goal.
    pub async fn next(
        &self,
        (cursor, goal): (&Cursor, &Goal),
        stride: Stride,
        recent: &RecentSegments,
    ) -> Result<Next, RestoreError> {
        let waypoint = match self.facts.heading(cursor, goal) {
            Heading::Arrived => return Ok(Next::Arrived),
            Heading::Diverged => return Ok(Next::Diverged),
            Heading::Towards(waypoint) => waypoint,
        };
        let log = waypoint.log();
        let history = &self.recorded().history;
        let entered = history.first_of(log).filter(|_| log != cursor.log);
        if cursor.cut == 0
            && !cursor.is_located()
            && cursor.log == goal.log()
            && !self.facts.has_base_ahead(cursor, goal)
        {
            return Ok(Next::End);
        }
        // Release 6db3a4c5 gave repetitions of a restore the same log.
        if entered.map_or(cursor.marks.is_empty(), |first| first.legacy) {
            let reason = "the state's position in it is unknown";
            return Ok(Next::Gap(reason.to_owned()));
        }
        let origin = entered.and_then(|first| first.origin.as_ref());
        let found = origin.map_or(0, |origin| origin.partition_count);
        let found = found.max(cursor.partition_count);
        let expected = self.search.partition_count.max(cursor.partition_count);
        if found > expected && !self.grows {
            return Err(RestoreError::PartitionCount { expected, found });
        }
        let until = waypoint.until();
        let frontier = Frontier {
            segments: self.segments(recent),
            cursor,
            log,
            partition_count: found,
            until: self.facts.closing(log, until).unwrap_or(until),
            stride,
        };
        Ok(match frontier.find().await {
            Ok((stretch, marks)) => {
                let floor_ms = if entered.is_some() { 0 } else { cursor.time_ms };
                let mut to = Cursor {
                    log: log.to_owned(),
                    cut: stretch.cut.0,
                    time_ms: floor_ms.max(stretch.cut.0.unsigned_abs()),
                    partition_count: stretch.parts.len() as u32,
                    marks,
                    ..cursor.clone()
                };
                to.kept_identity = self.kept_identity(&to, goal);
                let (from, recent) = (cursor.clone(), recent.clone());
                Next::Step(Step {
                    from,
                    to,
                    initial_count: found,
                    stretch,
                    recent,
                })
            }
            Err(Halt::Beyond) if matches!(until, Until::Cut(_)) => Next::Diverged,
            Err(Halt::Beyond) => Next::Arrived,
            Err(Halt::End) => self.at_end(cursor, &waypoint, goal),
            Err(Halt::Gap(reason)) => Next::Gap(reason),
            Err(Halt::Unreadable(path, reason)) => {
                Next::Gap(format!("{path} cannot be read: {reason}"))
            }
            Err(Halt::Failed(error)) => return Err(error.into()),
        })
    }

    /// The end of an archive is a gap if the store shows that its log continued.
    fn at_end(&self, cursor: &Cursor, waypoint: &Goal, goal: &Goal) -> Next {
        if self.facts.has_base_ahead(cursor, goal) {
            Next::Gap("it ends before the newest backup".to_owned())
        } else if waypoint != goal {
            Next::Gap("it ends before the next timeline begins".to_owned())
        } else {
            Next::End
        }
    }

    /// Plans a restore to a goal, or as close to it as the store allows. If the goal is older than
    /// all backups, this is the oldest one. `None` if objects are missing.
    pub async fn rebase(
        &mut self,
        goal: &Goal,
        recent: &RecentSegments,
    ) -> Result<Option<Rebase>, RestoreError> {
        let mut route = self.solve(&|facts| facts.route_to(goal)).await?;
        if let (None, Goal::Before(timeline, time_ms)) = (&route, goal)
            && *time_ms < u64::MAX
        {
            let history = &self.facts.recorded.history;
            let present = history
                .current()
                .filter(|current| history.ancestry(current).any(|one| one == timeline));
            let timeline = present.unwrap_or(timeline).clone();
            route = self
                .solve(&|facts| facts.first_after(&timeline, *time_ms))
                .await?;
        }
        let Some(route) = route else { return Ok(None) };
        let expected = self.partitions_max(&route);
        let moment = self.moment_within(route, expected)?;
        let marks = match moment.stretches.last() {
            Some(stretch) => match self.segments(recent).marks(stretch).await {
                Ok(marks) => marks,
                Err(Halt::Failed(error)) => return Err(error.into()),
                // The archive is followed from the base as far as it can be read.
                Err(_) => return Ok(Some(self.rebase_at(Moment::of(moment.base), None, goal))),
            },
            None => return Ok(Some(self.rebase_at(moment, None, goal))),
        };
        Ok(Some(self.rebase_at(moment, Some(marks), goal)))
    }

    /// The same rebase without its archive, for one that has turned out to be damaged.
    pub fn base_only(&self, rebase: &Rebase, goal: &Goal) -> Rebase {
        self.rebase_at(Moment::of(rebase.moment.base.clone()), None, goal)
    }

    fn rebase_at(&self, moment: Moment, marks: Option<Vec<Mark>>, goal: &Goal) -> Rebase {
        let (recorded, base) = (self.recorded(), moment.base.cluster.backup_id);
        let inferred = recorded
            .bases
            .get(base)
            .map(|base| base.log_in(&recorded.history));
        let of_base = || {
            moment
                .base
                .partitions
                .iter()
                .map(Mark::of_checkpoint)
                .collect()
        };
        let mut cursor = Cursor {
            log: moment
                .timeline
                .as_deref()
                .or(inferred)
                .unwrap_or_default()
                .to_owned(),
            base,
            cut: moment.cut.unwrap_or_default().0,
            time_ms: moment.time_ms,
            partition_count: moment.partition_count(),
            kept_identity: None,
            marks: marks.or_else(of_base).unwrap_or_default(),
        };
        // At its branch point, a timeline still has the identity of the restored data.
        let own = self.timeline_at(&cursor);
        let timeline = match goal {
            Goal::Before(timeline, _) if own.is_none_or(|own| own.number < timeline.number) => {
                Some(timeline)
            }
            _ => own,
        };
        cursor.kept_identity = timeline.and_then(|one| one.kept_identity.clone());
        Rebase { moment, cursor }
    }

    /// Whether `other` lies after `cursor` on the route to a goal, and not after the goal.
    pub fn is_ahead(&self, other: &Cursor, (cursor, goal): (&Cursor, &Goal)) -> bool {
        goal.until().admits(other.time_ms)
            && self
                .facts
                .is_ahead((&other.log, other.time_ms, other.position()), cursor, goal)
    }

    /// Whether a rebase crosses the gap after a cursor. From an earlier base, it would need the very
    /// segments that are lacking.
    pub fn crosses(&self, rebase: &Rebase, (cursor, goal): (&Cursor, &Goal)) -> bool {
        let is_legacy = |log| {
            self.recorded()
                .history
                .first_of(log)
                .is_some_and(|first| first.legacy)
        };
        let is_unknown = !cursor.is_located()
            || rebase.cursor.log != cursor.log && is_legacy(&rebase.cursor.log);
        let base = self.base_only(rebase, goal).cursor;
        self.is_ahead(
            if is_unknown { &rebase.cursor } else { &base },
            (cursor, goal),
        )
    }

    /// The time of the latest cut that any partition has archived after a cursor, even behind a gap.
    pub async fn newest_after(&self, cursor: &Cursor) -> Result<u64, RestoreError> {
        let mut lists = Vec::new();
        for (journal, mark) in journals(cursor) {
            let (range, retry) = ((mark.index, u64::MAX), &self.search.retry);
            lists.push(async move { list_before(self.store, &journal, range, retry).await });
        }
        let listed: Vec<_> = stream::iter(lists)
            .buffered(MANIFEST_READS)
            .try_collect()
            .await?;
        let names = listed.iter().flat_map(|listed| &listed.names);
        Ok(names.fold(cursor.time_ms, |newest, name| {
            newest.max(name.cut.0.unsigned_abs())
        }))
    }

    /// The partitions whose archives have no cut after a cursor although others have later records,
    /// and the time of those.
    pub async fn stalled(
        &self,
        cursor: &Cursor,
    ) -> Result<Option<(Vec<PartitionId>, u64)>, RestoreError> {
        let mut reads = Vec::new();
        for (journal, mark) in journals(cursor) {
            let (near, retry) = (Index(mark.index), &self.search.retry);
            reads.push(async move {
                find_end(self.store, &journal, near, retry)
                    .await
                    .map(|end| end.map(|end| end.place()))
            });
        }
        let ends: Vec<_> = stream::iter(reads)
            .buffered(MANIFEST_READS)
            .try_collect()
            .await?;
        let reached = if cursor.cut == 0 {
            cursor.time_ms.cast_signed()
        } else {
            cursor.cut
        };
        let (mut stalled, mut later_ms) = (Vec::new(), None);
        for ((id, mark), end) in (1..).zip(&cursor.marks).zip(ends) {
            if end.is_none_or(|end| end.cut.0 <= reached) {
                stalled.push(PartitionId(id));
            } else if let Some(end) = end.filter(|end| end.position.0 > mark.position) {
                later_ms = later_ms.max(Some(end.time.max(0).unsigned_abs()));
            }
        }
        Ok(Some(stalled).filter(|all| !all.is_empty()).zip(later_ms))
    }

    /// Whether a log has a completed backup.
    pub fn has_backup_of(&self, log: &str) -> bool {
        self.recorded().has_backup_of(log)
    }

    /// A partition that has begun another log beside the one that a cursor is in.
    pub async fn forked(&self, cursor: &Cursor) -> Result<Option<PartitionId>, RestoreError> {
        for (journal, mark) in journals(cursor).collect::<Vec<_>>() {
            if mark.segment.is_some() && journal.next().exists(self.store).await? {
                return Ok(Some(journal.partition));
            }
        }
        Ok(None)
    }

    /// The branch point of a timeline that begins at a cursor.
    pub async fn origin(&mut self, cursor: &Cursor) -> Result<Origin, RestoreError> {
        Ok(Origin {
            backup_id: self.solve(&|facts| facts.base_of(cursor)).await?,
            ..cursor.origin(self.search.partition_count.max(cursor.partition_count))
        })
    }

    /// The kept identity after a step. One that a rebase has set for the goal stays until then.
    fn kept_identity(&self, cursor: &Cursor, goal: &Goal) -> Option<String> {
        let timeline = match goal {
            Goal::Before(one, _)
                if one.kept_identity.is_some() && one.kept_identity == cursor.kept_identity =>
            {
                one
            }
            _ => self.timeline_at(cursor)?,
        };
        timeline.kept_identity.clone()
    }

    fn segments<'s>(&'s self, recent: &'s RecentSegments) -> Segments<'s> {
        Segments {
            store: self.store,
            recent,
            retry: &self.search.retry,
        }
    }
}

/// The archive of each partition, with a cursor's place in it.
fn journals(cursor: &Cursor) -> impl Iterator<Item = (JournalName, &Mark)> {
    (1..).zip(&cursor.marks).map(|(partition, mark)| {
        let journal = JournalName {
            life: mark.segment.map_or(0, |(life, _)| life),
            ..JournalName::first(&cursor.log, PartitionId(partition))
        };
        (journal, mark)
    })
}
