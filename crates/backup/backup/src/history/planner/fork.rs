//! Describes the branches of a fork that no operator has decided.

use skep_admin::Branch;

use super::Planner;
use crate::history::plan::Target;
use crate::history::plan::goal::Goal;
use crate::history::record::Recorded;
use crate::history::timeline::{Origin, Timeline};
use crate::journal::RecentSegments;
use crate::journal::moment::shown;
use crate::restore_error::RestoreError;

/// The host, the times and the amount of work of a branch.
pub fn describe_branch(branch: &Branch) -> String {
    let place = branch.place.as_deref().unwrap_or("an unknown host");
    let mut text = format!("timeline {} on {}", branch.timeline, place.escape_debug());
    text.extend((branch.began_ms > 0).then(|| format!(", begun {}", shown(branch.began_ms))));
    match branch.newest_ms {
        Some(newest_ms) => text += &format!(", restorable until {}", shown(newest_ms)),
        None => text += ", without a restore point",
    }
    match (branch.records, branch.total_records) {
        (Some(count), _) => text + &format!(", with {count} stored records since the fork"),
        (None, Some(count)) => text + &format!(", with {count} stored records in all"),
        (None, None) => text,
    }
}

impl Planner<'_> {
    /// The open branches, the current one last; none if there is no fork.
    pub(super) async fn branches(&mut self) -> Result<Vec<Branch>, RestoreError> {
        let history = self.recorded().history.clone();
        let mut all = Vec::from_iter(history.open_branches());
        if all.is_empty() {
            return Ok(Vec::new());
        }
        all.extend(history.current());
        let common = match self.fork_point(&all) {
            Some(point) => self.records_at(&point).await,
            None => Some(0),
        };
        let mut branches = Vec::new();
        for one in all {
            let end = Goal::Before(one.clone(), history.end_of(one).unwrap_or(u64::MAX));
            let tip = self.solve(&|facts| facts.route_to(&end)).await?;
            let records = self.records_at(&end).await;
            branches.push(Branch {
                timeline: one.number,
                place: one.place.clone(),
                began_ms: one.began_ms,
                newest_ms: tip.map(|it| it.time_ms),
                total_records: records,
                records: records
                    .zip(common)
                    .map(|(all, common)| all.saturating_sub(common)),
            });
        }
        Ok(branches)
    }

    /// The newest restore point of the current timeline; 0 if it has none.
    pub async fn newest_ms(&mut self) -> Result<u64, RestoreError> {
        let log = self
            .recorded()
            .history
            .current()
            .map(|it| it.log.clone())
            .unwrap_or_default();
        Ok(self
            .solve(&|facts| facts.tip(&log))
            .await?
            .map_or(0, |tip| tip.time_ms))
    }

    /// Whether a restore point is before an open fork, so that restoring it chooses no branch.
    pub fn precedes_fork(&self, origin: &Origin) -> bool {
        let Recorded { history, bases, .. } = self.recorded();
        let all = Vec::from_iter(history.open_branches().chain(history.current()));
        let Some(Goal::Before(common, fork_ms)) = self.fork_point(&all).filter(|_| all.len() > 1)
        else {
            return false;
        };
        let base_ms = bases.get(origin.backup_id).map_or(0, |it| it.time_ms);
        // A split is dated after the last restore point of the original.
        let is_split = all.iter().any(|it| history.end_of(it).is_some());
        let is_common = origin
            .from
            .iter()
            .all(|log| history.descent(&common).any(|it| it.log == *log));
        is_common && !is_split && origin.cut.unsigned_abs().max(base_ms) < fork_ms
    }

    /// The last state that all these timelines descend from.
    fn fork_point(&self, all: &[&Timeline]) -> Option<Goal> {
        let history = &self.recorded().history;
        let has = |of: &Timeline, log: &str| history.descent(of).any(|it| it.log == log);
        let common = history
            .descent(all.first()?)
            .find(|it| all.iter().all(|of| has(of, &it.log)))?;
        let departures = all.iter().filter_map(|of| {
            let child = history
                .descent(of)
                .take_while(|it| it.log != common.log)
                .last()?;
            self.facts
                .branch_ms(child)
                .or(child.rollback.as_ref().map(|it| it.time_ms))
        });
        Some(Goal::Before(
            common.clone(),
            departures
                .chain(all.iter().filter_map(|it| history.end_of(it)))
                .min()
                .unwrap_or(0),
        ))
    }

    /// The number of records in all partitions. It only informs, so a failure leaves it out.
    async fn records_at(&mut self, point: &Goal) -> Option<u64> {
        let cursor = Box::pin(self.rebase(point, &RecentSegments::default()))
            .await
            .ok()??
            .cursor;
        let positions = cursor
            .marks
            .iter()
            .map(|it| it.position.max(0).unsigned_abs());
        (point.until().admits(cursor.time_ms) && cursor.is_located()).then(|| positions.sum())
    }

    /// Fails if a target names no timeline, although several open branches had begun by then.
    pub(super) async fn check_fork(&mut self, target: Target) -> Result<(), RestoreError> {
        let (history, time_ms) = (self.recorded().history.clone(), target.time_ms());
        if target.timeline.is_some() {
            return Ok(());
        }
        let mut branches = self.branches().await?;
        branches.retain(|branch| {
            let own = history.get(branch.timeline);
            // The two parts of a split log compete only from the split on.
            let is_split = history
                .open_branches()
                .any(|it| Some(&it.log) == own.map(|own| &own.log) && history.end_of(it).is_some());
            let first = own
                .and_then(|it| history.first_of(&it.log))
                .filter(|_| !is_split);
            first.or(own).is_some_and(|it| it.began_ms <= time_ms)
        });
        let candidates = Vec::from_iter(branches.iter().filter_map(|it| {
            let to = shown(it.newest_ms?.min(time_ms));
            Some(format!("--timeline={} --to={to}", it.timeline))
        }));
        // A branch without a restore point may still be the right one, on its own volumes.
        if branches.len() < 2 || candidates.is_empty() {
            return Ok(());
        }
        let all = Vec::from_iter(branches.iter().map(describe_branch)).join("; ");
        let reason = format!("the history has forked, and no branch was chosen: {all}");
        Err(RestoreError::Ambiguous { reason, candidates })
    }
}
