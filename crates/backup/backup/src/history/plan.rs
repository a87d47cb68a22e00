//! The rules that choose a restore point. Pure: a rule that lacks a fact stops and names it, and
//! the planner fetches it and asks again. So only what a plan depends on is ever read.

pub(super) mod goal;
mod omitted;
mod rejected;

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use skep_admin::BranchMark;
use skep_protocol::CutId;

use crate::history::bases::BaseBackup;
use crate::history::note::Note;
use crate::history::record::Recorded;
use crate::history::timeline::{Cause, Origin, Timeline};
use crate::ids::{BackupId, PartitionId};
use crate::journal::moment::{JournalGap, shown};
use crate::journal::survey::{Start, Survey, Until};
use crate::limits::{ALTERNATIVES_MAX, RESTORES_CHAINED_MAX};
use crate::restore_error::RestoreError;
use crate::testkit::Bug;

/// Which restore point is wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// The latest one.
    Newest,
    /// The latest one at or before this time.
    Before(SystemTime),
}

/// A recovery target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Target {
    /// The time.
    pub wanted: Wanted,
    /// The timeline; by default the one that was current at that time.
    pub timeline: Option<u32>,
}

impl From<Wanted> for Target {
    fn from(wanted: Wanted) -> Target {
        Target {
            wanted,
            timeline: None,
        }
    }
}

impl Target {
    pub(crate) fn time_ms(self) -> u64 {
        let Wanted::Before(time) = self.wanted else {
            return u64::MAX;
        };
        let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
    }
}

/// A part of the archive of one log.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Leg {
    pub(crate) base: BackupId,
    /// The number of partitions at its start.
    pub(crate) partitions: u32,
    pub(crate) log: String,
    pub(crate) start: Start,
    pub(crate) until: Until,
}

/// A fact that has not been read yet.
#[derive(Debug)]
pub(crate) enum Need {
    Manifests(BackupId),
    Archive(Leg),
}

/// What the manifests of a backup say.
#[derive(Clone, Debug)]
pub(crate) struct Checkpoint {
    pub(crate) time_ms: u64,
    pub(crate) partitions: u32,
    /// The log index of each partition's checkpoint.
    pub(crate) indexes: Vec<u64>,
    /// The log that continues it in all partitions.
    pub(crate) log: Option<String>,
}

/// The way from a base backup to a restore point.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    pub(crate) base: BackupId,
    /// The parts of the archive to apply.
    pub(crate) legs: Vec<Leg>,
    /// The part that was examined last, whether or not it led further.
    pub(crate) examined: Option<Leg>,
    pub(crate) cut: Option<CutId>,
    /// The number of partitions at the restore point.
    pub(crate) partitions: u32,
    pub(crate) time_ms: u64,
    /// The latest cut that any partition has archived.
    pub(crate) newest_ms: u64,
    pub(crate) gap: Option<JournalGap>,
}

/// A restore point, with what it leaves out.
#[derive(Debug)]
pub(crate) struct Choice {
    pub(crate) timeline: u32,
    pub(crate) route: Route,
    pub(crate) notes: Vec<Note>,
    /// Why the operator has to decide.
    pub(crate) objection: Option<RestoreError>,
}

/// Why there is no restore point.
#[derive(Debug)]
pub(crate) enum Refusal {
    /// The only base cannot be used.
    Base(BackupId),
    Other(RestoreError),
}

/// Everything that has been read from a store.
#[derive(Debug)]
pub(crate) struct Facts {
    pub(crate) recorded: Recorded,
    /// The error says why the backup cannot be restored.
    pub(crate) checkpoints: BTreeMap<BackupId, Result<Checkpoint, String>>,
    pub(crate) surveys: BTreeMap<Leg, Survey>,
}

impl Facts {
    fn checkpoint(&self, id: BackupId) -> Result<Option<&Checkpoint>, Need> {
        let read = self.checkpoints.get(&id).ok_or(Need::Manifests(id))?;
        Ok(read.as_ref().ok())
    }

    /// A backup itself; `None` if it cannot be used.
    fn at_base(&self, id: BackupId) -> Result<Option<Route>, Need> {
        Ok(self.checkpoint(id)?.map(|checkpoint| Route {
            base: id,
            legs: Vec::new(),
            examined: None,
            cut: None,
            partitions: checkpoint.partitions,
            time_ms: checkpoint.time_ms,
            newest_ms: checkpoint.time_ms,
            gap: None,
        }))
    }

    /// The final cut of a fenced log. Only bookkeeping follows it.
    fn closed_at(&self, log: &str) -> Option<CutId> {
        self.recorded.history.last_of(log)?.closed.map(CutId)
    }

    /// That cut, if a time is not before it.
    pub(crate) fn closing(&self, log: &str, until: Until) -> Option<Until> {
        let is_passed = |cut: &CutId| matches!(until, Until::Time(time) if time >= cut.0);
        self.closed_at(log).filter(is_passed).map(Until::Cut)
    }

    /// Extends a route as far as the archive of a log leads.
    fn follow(
        &self,
        mut route: Route,
        log: &str,
        start: Start,
        until: Until,
    ) -> Result<Route, Need> {
        if let Some(end) = self.closing(log, until) {
            let mut closed = self.follow(route.clone(), log, start, end)?;
            if closed.legs.len() > route.legs.len() {
                (closed.newest_ms, closed.gap) = (closed.time_ms, None);
                return Ok(closed);
            }
        }
        let leg = Leg {
            base: route.base,
            partitions: route.partitions,
            log: log.to_owned(),
            start,
            until,
        };
        let Some(survey) = self.surveys.get(&leg) else {
            return Err(Need::Archive(leg));
        };
        route.gap = survey.gap(route.time_ms, until);
        if let Some(stretch) = &survey.stretch {
            route.cut = Some(stretch.cut);
            route.partitions = stretch.parts.len() as u32;
            // A time before the base, from a clock that was set back, would not select this route.
            route.time_ms = route.time_ms.max(stretch.cut.0.max(0).unsigned_abs());
            route.legs.push(leg.clone());
        }
        route.newest_ms = survey.newest_ms().max(route.time_ms);
        route.examined = Some(leg);
        Ok(route)
    }

    /// The route from a backup through the archive of its own log.
    pub(crate) fn after_base(&self, id: BackupId, until: Until) -> Result<Option<Route>, Need> {
        let Some(route) = self
            .at_base(id)?
            .filter(|route| until.admits(route.time_ms))
        else {
            return Ok(None);
        };
        match self.checkpoint(id)?.and_then(|one| one.log.as_ref()) {
            Some(log) => self.follow(route, log, Start::Checkpoint, until).map(Some),
            None => Ok(Some(route)),
        }
    }

    /// The route through the restore with which a log began.
    pub(crate) fn after_origin(
        &self,
        log: &str,
        until: Until,
        depth: usize,
    ) -> Result<Option<Route>, Need> {
        let first = self.recorded.history.first_of(log);
        let origin = first.and_then(|first| first.origin.as_ref());
        let Some(origin) = origin.filter(|_| depth < RESTORES_CHAINED_MAX) else {
            return Ok(None);
        };
        let Some(mut route) = self.at_origin(origin, depth)? else {
            return Ok(None);
        };
        if origin.partition_count <= route.partitions {
            let start = match first.is_some_and(|first| first.legacy) {
                true => Start::RestoredByLegacy,
                false => Start::Restored,
            };
            return self.follow(route, log, start, until).map(Some);
        }
        route.newest_ms = route.time_ms;
        route.gap = Some(JournalGap {
            partition: PartitionId(route.partitions + 1),
            after_ms: route.time_ms,
            reason: "the restore has added this partition, and no backup has it yet".to_owned(),
            is_damage: false,
        });
        Ok(Some(route))
    }

    pub(crate) fn at_origin(&self, origin: &Origin, depth: usize) -> Result<Option<Route>, Need> {
        let Recorded { history, bases, .. } = &self.recorded;
        let (cut, Some(from)) = (CutId(origin.cut), &origin.from) else {
            return Ok(None);
        };
        if cut != CutId::NONE {
            let route = self.route(from, Until::Cut(cut), Some(origin.backup_id), depth + 1)?;
            return Ok(route.filter(|route| route.cut == Some(cut)));
        }
        match bases.get(origin.backup_id) {
            Some(base) if base.log_in(history) == from => self.at_base(base.id),
            _ => Ok(None),
        }
    }

    /// The route to the last restore point of a log, from its newest usable base up to `last`.
    fn route(
        &self,
        log: &str,
        until: Until,
        last: Option<BackupId>,
        depth: usize,
    ) -> Result<Option<Route>, Need> {
        let Recorded { history, bases, .. } = &self.recorded;
        // During an upgrade, a backup that no archive continues may follow one that it does.
        let mut alone: Option<Route> = None;
        let mut continued = None;
        for base in bases.of(history, log, last) {
            if !until.admits(base.time_ms) || alone.is_some() && base.log.is_none() {
                continue;
            }
            match self.after_base(base.id, until)? {
                Some(route) if route.examined.is_some() => {
                    continued = Some(route);
                    break;
                }
                route => alone = alone.or(route),
            }
        }
        if continued.is_none() {
            continued = self.after_origin(log, until, depth)?;
        }
        Ok(continued
            .into_iter()
            .chain(alone)
            .max_by_key(|route| route.time_ms))
    }

    /// The route to the newest restore point of a log.
    pub(crate) fn tip(&self, log: &str) -> Result<Option<Route>, Need> {
        self.route(log, Until::END, None, 0)
    }

    /// The time of the restore point at which a timeline left its parent.
    pub(crate) fn branch_ms(&self, timeline: &Timeline) -> Option<u64> {
        match &timeline.origin {
            Some(origin) if origin.cut > 0 => Some(origin.cut.unsigned_abs()),
            Some(origin) => Some(self.recorded.bases.get(origin.backup_id)?.time_ms),
            None => timeline.resumed_ms,
        }
    }

    /// The latest timeline that was not undone and had begun at this time. An empty start without a
    /// backup has nothing to restore, so its predecessor counts.
    fn current_at(&self, time_ms: u64) -> Option<&Timeline> {
        let Recorded { history, bases, .. } = &self.recorded;
        if Bug::ClockDecides.is_planted() {
            return history
                .all()
                .iter()
                .filter(|one| one.cause != Cause::Undo)
                .max_by_key(|one| one.began_ms);
        }
        let succession = history.succession();
        let has_begun = |timeline: &&&Timeline| {
            let first = history.first_of(&timeline.log).unwrap_or(timeline);
            let own = bases.of(history, &timeline.log, None);
            let has_backup = own.iter().any(|base| base.time_ms <= time_ms);
            let has_data = first.origin.is_some() || first.rollback.is_some();
            match first.number == timeline.number {
                true => has_backup || has_data && first.began_ms <= time_ms,
                false => timeline.began_ms <= time_ms && (has_backup || has_data),
            }
        };
        succession.iter().find(has_begun).copied()
    }

    /// A cluster that starts during a store outage records its timeline late. Its archive then
    /// shows that it had already succeeded the `recorded` one at this time.
    fn running_at<'a>(
        &'a self,
        recorded: &'a Timeline,
        time_ms: u64,
    ) -> Result<&'a Timeline, Need> {
        let history = &self.recorded.history;
        let mut later = history.succession();
        later.retain(|one| one.number > recorded.number && history.first_of(&one.log) == Some(one));
        let mut running = recorded;
        for next in later.into_iter().rev().take(ALTERNATIVES_MAX) {
            if self.branch_ms(next).is_some_and(|at| at <= time_ms)
                && let Some(route) = self.after_origin(&next.log, Until::time(time_ms), 0)?
                && route.legs.last().is_some_and(|leg| leg.log == next.log)
            {
                running = next;
            }
        }
        Ok(running)
    }

    /// The backup that `latest` stands for.
    pub(crate) fn latest(&self) -> Option<&BaseBackup> {
        let Recorded { history, bases, .. } = &self.recorded;
        if Bug::LatestById.is_planted() {
            return bases.all.last();
        }
        // A cluster that brought its own data has nothing in common with its predecessor's backups.
        let current = history.current()?;
        let first = history.first_of(&current.log).unwrap_or(current);
        let is_foreign = first.cause == Cause::TakeOver && first.origin.is_none() && !first.legacy;
        let timeline = match is_foreign {
            true => current,
            false => self.current_at(u64::MAX)?,
        };
        bases.lineage(history, timeline).first().copied()
    }

    /// The timeline of a target, and the time up to which its log is applied.
    fn locate(&self, target: Target) -> Result<Option<(&Timeline, u64)>, RestoreError> {
        let (history, time_ms) = (&self.recorded.history, target.time_ms());
        let Some(number) = target.timeline else {
            return Ok(self.current_at(time_ms).map(|timeline| (timeline, time_ms)));
        };
        let named = history.get(number).ok_or(RestoreError::NoTimeline {
            number,
            count: history.all().len(),
        })?;
        // An end before the branch point comes from a wrong clock.
        let end = history.plausible_end_of(named);
        let end = end.filter(|end| Some(*end) >= self.branch_ms(named));
        let time_ms = time_ms.min(end.unwrap_or(u64::MAX));
        let has_branched = |one: &&Timeline| {
            // After a clock was set back, a backup can seem older than its timeline's branch point.
            let own = self.recorded.bases.of(history, &one.log, None);
            self.branch_ms(one).is_none_or(|at| at <= time_ms)
                || one.origin.is_some() && own.iter().any(|base| base.time_ms <= time_ms)
        };
        Ok(history
            .ancestry(named)
            .find(has_branched)
            .map(|timeline| (timeline, time_ms)))
    }

    /// Chooses the restore point for a target.
    pub(crate) fn choose(&self, target: Target) -> Result<Result<Choice, Refusal>, Need> {
        let (timeline, time_ms) = match self.locate(target) {
            Ok(Some((timeline, time_ms))) if target.timeline.is_none() => {
                (self.running_at(timeline, time_ms)?, time_ms)
            }
            Ok(Some(located)) => located,
            Ok(None) => return self.refusal(target, None).map(Err),
            Err(error) => return Ok(Err(Refusal::Other(error))),
        };
        let Some(mut route) = self.route(&timeline.log, Until::time(time_ms), None, 0)? else {
            return self.refusal(target, Some(timeline)).map(Err);
        };
        let objection = self.objection(target, timeline, &route)?;
        let notes = self.passed_over(timeline, &route, time_ms)?;
        route.gap = route
            .gap
            .take()
            .or_else(|| self.lost_archive(&timeline.log, &route, time_ms));
        let tip = self.tip(&timeline.log)?;
        route.newest_ms = route.newest_ms.max(tip.map_or(0, |tip| tip.newest_ms));
        // The timeline and the time together must name exactly this restore point.
        let history = &self.recorded.history;
        let owner = history.of(&timeline.log, route.time_ms).unwrap_or(timeline);
        Ok(Ok(Choice {
            timeline: owner.number.max(timeline.number),
            route,
            notes,
            objection,
        }))
    }

    /// A branch point after the end of a route proves that the archive once led further. Retention
    /// removes only older parts, so this counts only for the newest restore point.
    fn lost_archive(&self, log: &str, route: &Route, time_ms: u64) -> Option<JournalGap> {
        let origins = self
            .recorded
            .history
            .all()
            .iter()
            .filter_map(|one| one.origin.as_ref());
        let mut later = origins
            .filter(|origin| origin.from.as_deref() == Some(log) && origin.backup_id == route.base);
        let cut = later
            .find(|origin| time_ms == u64::MAX && origin.cut.unsigned_abs() > route.time_ms)?
            .cut;
        Some(JournalGap {
            partition: PartitionId(1),
            after_ms: route.time_ms,
            reason: format!(
                "it once reached {}, but segments are missing now",
                shown(cut.unsigned_abs())
            ),
            is_damage: false,
        })
    }

    /// The last timelines of the most recent other logs, with their newest restore points.
    fn alternatives(
        &self,
        log: Option<&str>,
        counts: &dyn Fn(&Timeline) -> bool,
    ) -> Result<Vec<(&Timeline, Option<Route>)>, Need> {
        let history = &self.recorded.history;
        let others = history.all().iter().rev().filter(|one| {
            Some(one.log.as_str()) != log && history.end_of(one).is_none() && counts(one)
        });
        others
            .take(ALTERNATIVES_MAX)
            .map(|one| Ok((one, self.tip(&one.log)?)))
            .collect()
    }

    fn refusal(&self, target: Target, timeline: Option<&Timeline>) -> Result<Refusal, Need> {
        let Recorded { history, bases, .. } = &self.recorded;
        let time_ms = target.time_ms();
        let lineage = timeline.map_or_else(Vec::new, |one| bases.lineage(history, one));
        let is_unusable =
            |base: &&&BaseBackup| matches!(self.checkpoints.get(&base.id), Some(Err(_)));
        if let Some(base) = lineage.iter().find(is_unusable) {
            return Ok(Refusal::Base(base.id));
        }
        let mut candidates = Vec::new();
        for (other, _) in self.alternatives(timeline.map(|one| one.log.as_str()), &|_| true)? {
            let route = self.route(&other.log, Until::time(time_ms), None, 0)?;
            let route = route.filter(|route| route.time_ms <= time_ms);
            candidates.extend(route.map(|route| candidate(other, &route)));
        }
        let wanted = match target.wanted {
            Wanted::Newest => "now".to_owned(),
            Wanted::Before(_) => shown(time_ms),
        };
        if candidates.is_empty() {
            let oldest = bases.all.iter().map(|base| base.begun_ms).min().map(shown);
            return Ok(Refusal::Other(RestoreError::NothingBefore {
                wanted,
                oldest,
            }));
        }
        let number = target
            .timeline
            .or(timeline.or(history.current()).map(|one| one.number));
        let reason = format!(
            "timeline {} has no restore point before {wanted}, because its base backup or a part of the log archive is missing",
            number.unwrap_or(0)
        );
        Ok(Refusal::Other(RestoreError::Ambiguous {
            reason,
            candidates,
        }))
    }

    /// Why a restore must not use this route unless the operator asks for exactly it.
    fn objection(
        &self,
        target: Target,
        timeline: &Timeline,
        route: &Route,
    ) -> Result<Option<RestoreError>, Need> {
        let time_ms = target.time_ms();
        if target.timeline.is_none() {
            let ambiguity = match target.wanted {
                Wanted::Newest => self.after_empty_start(timeline, route)?,
                Wanted::Before(_) => self
                    .overlap(timeline, route, time_ms)?
                    .or_else(|| self.beside_choice(timeline, route)),
            };
            if ambiguity.is_some() {
                return Ok(ambiguity);
            }
        }
        let damage = route
            .gap
            .as_ref()
            .filter(|gap| gap.is_damage && route.time_ms < time_ms);
        Ok(damage.map(|gap| RestoreError::JournalDamaged {
            partition: gap.partition,
            detail: format!("{}; it is whole up to {}", gap.reason, shown(route.time_ms)),
        }))
    }

    /// A cluster that began without data is the newest one, but rarely the one that is missed.
    fn after_empty_start(
        &self,
        timeline: &Timeline,
        route: &Route,
    ) -> Result<Option<RestoreError>, Need> {
        let Recorded { history, bases, .. } = &self.recorded;
        let first = history.first_of(&timeline.log).unwrap_or(timeline);
        if first.cause != Cause::EmptyStart {
            return Ok(None);
        }
        let is_earlier = |one: &Timeline| {
            one.number < first.number
                && one.mark != Some(BranchMark::Rejected)
                && !bases.lineage(history, one).is_empty()
        };
        let earlier = self.alternatives(Some(&timeline.log), &is_earlier)?;
        let earlier = earlier
            .iter()
            .filter_map(|(one, tip)| Some(candidate(one, tip.as_ref()?)));
        let candidates: Vec<String> = earlier.chain([candidate(timeline, route)]).collect();
        let reason = format!(
            "the newest state is one of a cluster that began without data at {} (timeline {}), and the store has backups of the cluster before",
            shown(first.began_ms),
            first.number
        );
        Ok((candidates.len() > 1).then_some(RestoreError::Ambiguous { reason, candidates }))
    }

    /// Two timelines contain the same time if a clock was wrong, or two clusters ran at once.
    fn overlap(
        &self,
        timeline: &Timeline,
        route: &Route,
        time_ms: u64,
    ) -> Result<Option<RestoreError>, Need> {
        let history = &self.recorded.history;
        let is_rival = |one: &&Timeline| {
            let has_ended = history.end_of(one).is_some_and(|end| end < time_ms);
            // A promotion has decided against whatever the old primary did afterwards.
            let mut since = history
                .all()
                .iter()
                .take(timeline.number as usize)
                .skip(one.number as usize);
            let is_fenced = since.any(Timeline::fences);
            let is_rejected = history.mark_of(&one.log) == Some(BranchMark::Rejected)
                && history.mark_of(&timeline.log).is_none()
                && timeline.began_ms >= one.began_ms;
            one.number < timeline.number
                && one.log != timeline.log
                && !has_ended
                && !is_fenced
                && !is_rejected
        };
        // Release 6db3a4c5 recorded no undo, so a log may have rested at this time and resumed later.
        let inferred = history.first_of(&timeline.log).filter(|first| first.legacy);
        let since_ms = inferred.map_or(0, |first| first.began_ms);
        let mut candidates = vec![candidate(timeline, route)];
        for rival in history
            .succession()
            .into_iter()
            .filter(is_rival)
            .take(ALTERNATIVES_MAX)
        {
            if self
                .tip(&rival.log)?
                .is_some_and(|tip| tip.time_ms >= time_ms)
                && let Some(theirs) = self.route(&rival.log, Until::time(time_ms), None, 0)?
                && (since_ms..=time_ms).contains(&theirs.time_ms)
                && (theirs.base, theirs.cut, theirs.legs.len())
                    != (route.base, route.cut, route.legs.len())
            {
                candidates.push(candidate(rival, &theirs));
            }
        }
        let reason = format!(
            "several timelines contain the time {}, because a clock was wrong or two clusters ran at once",
            shown(time_ms)
        );
        Ok((candidates.len() > 1).then_some(RestoreError::Ambiguous { reason, candidates }))
    }

    /// Whether a timeline descends from the restore point at the end of a route.
    pub(crate) fn descends_from(&self, timeline: &Timeline, tip: &Route) -> bool {
        let Recorded { history, bases, .. } = &self.recorded;
        let Some(leg) = tip.legs.last() else {
            return bases
                .lineage(history, timeline)
                .iter()
                .any(|base| base.id == tip.base);
        };
        let mut origins = history
            .ancestry(timeline)
            .filter_map(|one| one.origin.as_ref());
        leg.log == timeline.log
            || origins.any(|origin| {
                tip.cut <= Some(CutId(origin.cut)) && origin.from.as_ref() == Some(&leg.log)
            })
    }
}

/// The arguments of `skep restore` for a restore point.
fn candidate(timeline: &Timeline, route: &Route) -> String {
    format!(
        "--timeline={} --to={}",
        timeline.number,
        shown(route.time_ms)
    )
}
