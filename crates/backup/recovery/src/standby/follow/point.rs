//! What a promotion or a switchover asks of a follower: to plan a restore point, to check it, to go
//! there, and to seal the state. None of this observes the delay.

use std::time::{Duration, UNIX_EPOCH};

use skep_backup::history::{
    Goal, Next, Origin, Planner, Rebase, Timeline, Wanted, highest_key_floor,
};
use skep_backup::journal::{Cursor, Step, Stride, read_journal, shown};
use skep_backup::{PartitionId, RestoreError, RetryPolicy, verify_state};
use tokio::time::timeout;

use super::follower::{Caller, Change, Follower};
use super::limits::{KEY_CEILING_TIMEOUT, REFRESH_INTERVAL, STALL_AGE_MS};
use super::problems;
use super::status::Phase;

/// A restore point to which a standby can be promoted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Point {
    /// The branch point of the new timeline.
    pub origin: Origin,
    /// The timeline that contains it.
    pub timeline: u32,
    /// Its time, in epoch milliseconds.
    pub time_ms: u64,
    /// Number of partitions that its log has there.
    pub partition_count: u32,
    /// The latest cut that any partition of its log has archived.
    pub newest_ms: u64,
    /// Whether this broker has to load a backup to get there.
    pub needs_rebase: bool,
    /// What the operator should know, in sentences without a full stop.
    pub notes: Vec<String>,
}

/// The changes that lead as close to a goal as the store allows.
#[derive(Default)]
struct Course {
    rebase: Option<Rebase>,
    steps: Vec<Step>,
    end: Option<Cursor>,
    /// Why it ends early.
    obstacle: Option<String>,
}

impl Follower {
    /// The restore point for a promotion. Changes nothing. A time before the state is refused: that
    /// is a restore.
    pub async fn plan(&self, wanted: Wanted) -> Result<Point, RestoreError> {
        let (view, cursor) = (self.view(Duration::ZERO).await?, self.0.data.cursor());
        let mut planner = self.planner(&view, cursor.as_ref())?;
        // The primary may use the other history, and would never see a promotion in this one.
        if let Some(hidden) = view.hidden {
            return Err(RestoreError::Hidden(hidden));
        }
        let time_ms = match wanted {
            Wanted::Newest => u64::MAX,
            Wanted::Before(time) => {
                let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
                u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
            }
        };
        let nothing = |oldest: Option<u64>| RestoreError::NothingBefore {
            wanted: if time_ms == u64::MAX {
                "now".to_owned()
            } else {
                shown(time_ms)
            },
            oldest: oldest.map(shown),
        };
        let goal = planner
            .goal(cursor.as_ref(), time_ms)
            .ok_or_else(|| nothing(None))?;
        let course = self.course(&mut planner, cursor.clone(), &goal).await?;
        let end = course.end.ok_or_else(|| nothing(None))?;
        if end.time_ms > time_ms {
            return Err(nothing(Some(end.time_ms)));
        }
        let history = &view.recorded.history;
        let timeline = history.of(&end.log, end.time_ms);
        let mut notes = Vec::from_iter(course.obstacle);
        if let Some(current) = history
            .current()
            .filter(|current| Some(*current) != timeline)
        {
            let (number, began) = (current.number, shown(current.began_ms));
            notes.push(format!(
                "Timeline {number} began at {began}. None of its work is included"
            ));
        }
        if let (Some(rebase), Some(cursor)) = (&course.rebase, &cursor) {
            let (backup, own) = (rebase.cursor.base, shown(cursor.time_ms));
            notes.push(format!("Backup {backup} has to be loaded first. For the data that the standby has now, use --to={own}"));
        }
        if end
            .kept_identity
            .as_ref()
            .is_some_and(|id| !self.0.data.has_identity_of(id))
        {
            notes.push("The primary was restored in place. Just after a restore, earlier passwords and revoked rights may still be valid".to_owned());
        }
        if self.0.clock.now_ms().saturating_sub(end.time_ms) > STALL_AGE_MS
            && let Some(stalled) = planner.stalled(&end).await?
        {
            notes.push(problems::stalled(&stalled));
        }
        Ok(Point {
            origin: planner.origin(&end).await?,
            timeline: timeline.map_or(0, |one| one.number),
            time_ms: end.time_ms,
            partition_count: end.partition_count,
            newest_ms: planner.newest_after(&end).await?,
            needs_rebase: course.rebase.is_some(),
            notes,
        })
    }

    /// Reads every object between the state and a restore point, for all partitions. Changes nothing.
    pub async fn check(&self, origin: &Origin) -> Result<(), RestoreError> {
        let (view, cursor) = (self.view(REFRESH_INTERVAL).await?, self.0.data.cursor());
        let mut planner = self.planner(&view, cursor.as_ref())?;
        let course = self
            .course(&mut planner, cursor, &Goal::At(origin.clone()))
            .await?;
        if !course.end.is_some_and(|end| end.is_at(origin)) {
            let detail = course
                .obstacle
                .unwrap_or_else(|| "it ends before the restore point".to_owned());
            return Err(RestoreError::JournalDamaged {
                partition: PartitionId(1),
                detail,
            });
        }
        let (store, retry) = (&self.0.store, &RetryPolicy::default());
        if let Some(Rebase { moment, cursor }) = &course.rebase {
            verify_state(&**store, &moment.base.partitions, retry).await?;
            for partition in 1..=cursor.partition_count {
                read_journal(
                    store,
                    moment,
                    PartitionId(partition),
                    retry,
                    &mut |_| Ok(()),
                )
                .await?;
            }
        }
        for step in &course.steps {
            for partition in 1..=step.to.partition_count {
                step.read(store, PartitionId(partition), retry, &mut |_| Ok(()))
                    .await?;
            }
        }
        Ok(())
    }

    async fn course(
        &self,
        planner: &mut Planner<'_>,
        cursor: Option<Cursor>,
        goal: &Goal,
    ) -> Result<Course, RestoreError> {
        let recent = &self.0.recent;
        let mut course = Course {
            end: cursor,
            ..Course::default()
        };
        // A short step finds the damage at which the follower has stopped; a long one reads names.
        let mut stride = Stride::Short;
        loop {
            let next = match &course.end {
                Some(cursor) => Box::pin(planner.next((cursor, goal), stride, recent)).await?,
                None => Next::Diverged,
            };
            let (obstacle, passed) = match next {
                Next::Step(step) => {
                    // The archive of a running primary has no end.
                    let is_last = matches!(goal, Goal::Before(..)) && step.from.log == goal.log() && course.steps.len() > 1;
                    (course.end, stride) = (Some(step.to.clone()), Stride::Whole);
                    course.steps.push(step);
                    if is_last {
                        return Ok(course);
                    }
                    continue;
                }
                Next::Arrived | Next::End => return Ok(course),
                Next::Gap(reason) => (format!("The log archive has later work that cannot be reached: {reason}"), course.end.as_ref()),
                Next::Diverged => ("The primary has continued from another restore point, which is not in the store".to_owned(), None),
            };
            let rebase = Box::pin(planner.rebase(goal, recent))
                .await?
                .filter(|rebase| {
                    course.rebase.is_none()
                        && passed.is_none_or(|at| planner.crosses(rebase, (at, goal)))
                });
            let Some(rebase) = rebase else {
                course.obstacle = Some(obstacle);
                return Ok(course);
            };
            course = Course {
                end: Some(rebase.cursor.clone()),
                rebase: Some(rebase),
                ..Course::default()
            };
        }
    }

    /// Moves the state to a restore point, even during a hold. Returns false if objects are missing
    /// yet.
    pub async fn go_to(&self, origin: &Origin) -> Result<bool, RestoreError> {
        let goal = Goal::At(origin.clone());
        loop {
            let cursor = self.0.data.cursor();
            let is_there = cursor.as_ref().is_some_and(|cursor| cursor.is_at(origin));
            if is_there || self.is_sealed() {
                return Ok(is_there);
            }
            if let Some(cursor) = &cursor {
                // The way within one log does not depend on later revisions.
                let known = self.control().view.clone();
                let view = match known.filter(|_| origin.from.as_ref() == Some(&cursor.log)) {
                    Some(view) => view,
                    None => self.view(REFRESH_INTERVAL).await?,
                };
                let planner = self.planner(&view, Some(cursor))?;
                match Box::pin(planner.next((cursor, &goal), Stride::Normal, &self.0.recent))
                    .await?
                {
                    Next::Step(step) => {
                        match self.apply(Change::Step(&step), Caller::RoleChange).await {
                            // A later backup may lead there.
                            Err(RestoreError::JournalDamaged { .. })
                                if origin.backup_id != cursor.base => {}
                            applied => {
                                applied?;
                                continue;
                            }
                        }
                    }
                    Next::End if origin.backup_id == cursor.base => return Ok(false),
                    _ => {}
                }
            }
            let mut planner = self.planner(&self.view(Duration::ZERO).await?, cursor.as_ref())?;
            let course = self.course(&mut planner, cursor.clone(), &goal).await?;
            let change = match (&course.rebase, course.steps.first()) {
                _ if !course.end.as_ref().is_some_and(|end| end.is_at(origin)) => return Ok(false),
                (Some(rebase), _) => Change::Rebase(rebase, cursor.as_ref()),
                (None, Some(short)) => Change::Step(short),
                (None, None) => return Ok(false),
            };
            self.apply(change, Caller::RoleChange).await?;
        }
    }

    /// The branch point of a timeline that would begin with the state.
    pub async fn origin(&self) -> Result<Option<Origin>, RestoreError> {
        let view = self.view(Duration::ZERO).await?;
        let Some(cursor) = self.0.data.cursor() else {
            return Ok(None);
        };
        self.planner(&view, Some(&cursor))?
            .origin(&cursor)
            .await
            .map(Some)
    }

    /// Goes to the origin of a timeline and seals the state, which needs no store if it is there.
    /// Returns false if objects are missing yet.
    pub async fn seal(&self, timeline: &Timeline) -> Result<bool, RestoreError> {
        let Some(origin) = &timeline.origin else {
            return Err(RestoreError::Internal(format!(
                "timeline {} has no branch point",
                timeline.number
            )));
        };
        if self.is_sealed() || !self.go_to(origin).await? {
            return Ok(self.is_sealed());
        }
        let (known, retry) = (self.control().view.clone(), RetryPolicy::never());
        let floor = timeout(
            KEY_CEILING_TIMEOUT,
            highest_key_floor(&*self.0.store, &retry),
        )
        .await;
        let floor = floor.ok().and_then(Result::ok).unwrap_or(0);
        let ceiling = known.map_or(0, |view| view.key_ceiling).max(floor);
        let _changing = self.0.changing.lock().await;
        if !self.is_sealed()
            && self
                .0
                .data
                .cursor()
                .is_some_and(|cursor| cursor.is_at(origin))
        {
            self.0.data.seal(timeline, ceiling).await?;
            self.set_phase(Phase::Sealed);
        }
        Ok(self.is_sealed())
    }
}
