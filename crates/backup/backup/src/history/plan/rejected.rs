//! Finds restore points with work that a rollback has left behind. Pure.

use skep_admin::BranchMark;

use super::{Facts, Route, candidate};
use crate::history::timeline::{Rollback, Timeline};
use crate::journal::moment::shown;
use crate::restore_error::RestoreError;

impl Facts {
    /// A clone, or work that an operator has rejected, was current at its time, but is rarely meant.
    pub(super) fn beside_choice(&self, timeline: &Timeline, route: &Route) -> Option<RestoreError> {
        let history = &self.recorded.history;
        let mut rollbacks = history
            .descent(history.current()?)
            .filter_map(|it| it.rollback.as_ref());
        let rollback = rollbacks.find(|it| it.from == timeline.log && !it.has_all_work)?;
        let (number, fork_ms) = (timeline.number, rollback.time_ms);
        if timeline.mark? != BranchMark::Rejected && timeline.resumed_ms < Some(fork_ms) {
            return None;
        }
        let mut candidates = vec![candidate(timeline, route)];
        let work = if (1..route.time_ms).contains(&fork_ms) {
            let time = shown(fork_ms);
            candidates.insert(0, format!("--timeline={number} --to={time}"));
            format!("work after {time}")
        } else if self.exceeds(route, rollback) {
            "last work".to_owned()
        } else {
            return None;
        };
        let reason = format!(
            "that time is on timeline {number}, whose {work} the current timeline does not contain"
        );
        Some(RestoreError::Ambiguous { reason, candidates })
    }

    /// Whether a route needs a backup or a whole segment beyond the logs of the copy. The time of the
    /// copy may be unknown or too late, but these indexes are not.
    fn exceeds(&self, route: &Route, rollback: &Rollback) -> bool {
        let base = self.checkpoints.get(&route.base).into_iter().flatten();
        let checkpoints = base
            .filter(|it| it.log.as_ref() == Some(&rollback.from))
            .flat_map(|it| (1..).zip(it.indexes.iter().copied()));
        let legs = route.legs.iter().filter(|leg| leg.log == rollback.from);
        let segments = legs
            .filter_map(|leg| self.surveys.get(leg)?.stretch.as_ref())
            .flat_map(|stretch| {
                stretch.parts.iter().filter_map(|part| {
                    let with_cut = part.names.iter().filter(|name| name.cut >= stretch.cut);
                    Some((
                        part.journal.partition.0,
                        with_cut.map(|name| name.first).min()?,
                    ))
                })
            });
        checkpoints.chain(segments).any(|(partition, index)| {
            rollback
                .ends
                .get(&partition)
                .is_some_and(|end| (1..=index).contains(end))
        })
    }
}
