//! Timelines and their ancestry. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use serde::{Deserialize, Serialize};
use skep_admin::BranchMark;
pub use skep_admin::Cause;

pub use crate::origin::Origin;
use crate::origin::is_default;

/// A period in which one cluster wrote to the store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timeline {
    /// Its place in the history, from 1.
    pub number: u32,
    /// The timeline whose state it began with.
    #[serde(default, skip_serializing_if = "is_default")]
    pub parent: Option<u32>,
    /// Why it began.
    pub cause: Cause,
    /// The key under which its partitions' logs are archived. After an undo or a take-over, a
    /// timeline continues the log of its parent.
    pub log: String,
    /// When it began, in epoch milliseconds, by the clock of one broker.
    pub began_ms: u64,
    /// The branch point of a restore.
    #[serde(default, skip_serializing_if = "is_default")]
    pub origin: Option<Origin>,
    /// The branch point of a timeline that continues a log: the time of its parent's last restore
    /// point.
    #[serde(default, skip_serializing_if = "is_default")]
    pub resumed_ms: Option<u64>,
    /// The branch point of an older copy of the volumes. It is no restore point, so such a timeline
    /// has no parent, and needs a backup of its own.
    #[serde(default, skip_serializing_if = "is_default")]
    pub rollback: Option<Rollback>,
    /// The incarnation of a restored cluster, in hexadecimal.
    #[serde(default, skip_serializing_if = "is_default")]
    pub incarnation: Option<String>,
    /// The tokens of the brokers that began it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub members: Vec<String>,
    /// Whether it may have backups that name no log, as those of release fd00b61 do.
    #[serde(default, skip_serializing_if = "is_default")]
    pub legacy: bool,
    /// The in-place restore whose kept identity replaces that of the state it began with.
    #[serde(default, skip_serializing_if = "is_default")]
    pub kept_identity: Option<String>,
    /// Whether its promotion brings back what was erased after the restore point.
    #[serde(default, skip_serializing_if = "is_default")]
    pub restores_erased: bool,
    /// The access checks of its brokers, as bits. A standby must not serve reads with fewer.
    #[serde(default, skip_serializing_if = "is_default")]
    pub protection: u8,
    /// The lease that its brokers observe, in milliseconds; 0 for none.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lease_ms: u64,
    /// Its latest attempt at a switchover.
    #[serde(default, skip_serializing_if = "is_default")]
    pub handover: Option<Handover>,
    /// The final cut of a fenced cluster: all work that it acknowledged is archived before it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub closed: Option<i64>,
    /// Whether that cluster has also exported all its records, so its brokers may become standbys.
    #[serde(default, skip_serializing_if = "is_default")]
    pub retired: bool,
    /// The host and data directory of the broker that began it, if that is known.
    #[serde(default, skip_serializing_if = "is_default")]
    pub place: Option<String>,
    /// Its part in a fork.
    #[serde(default, skip_serializing_if = "is_default")]
    pub mark: Option<BranchMark>,
}

/// What an older copy of a data directory had of another log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollback {
    /// The key of that log.
    pub from: String,
    /// By partition: the index after the copy's last entry; 0 if the partition began empty.
    pub ends: BTreeMap<u32, u64>,
    /// The approximate time of the copy; 0 if it is unknown.
    #[serde(default, skip_serializing_if = "is_default")]
    pub time_ms: u64,
    /// Whether it had all that the store has of that log.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_all_work: bool,
}

/// A primary's attempt at a switchover. It is open until it is aborted or another timeline begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    /// Chosen by the only process that may commit it.
    pub attempt: String,
    /// The number of its fence in the partitions.
    pub fence: u64,
    /// Whether it was aborted.
    #[serde(default, skip_serializing_if = "is_default")]
    pub aborted: bool,
}

impl Timeline {
    /// A timeline for [`History::push`], which gives it a number and a parent.
    pub fn new(cause: Cause, log: &str, began_ms: u64) -> Timeline {
        Timeline {
            number: 0,
            parent: None,
            cause,
            log: log.to_owned(),
            began_ms,
            origin: None,
            resumed_ms: None,
            rollback: None,
            incarnation: None,
            members: Vec::new(),
            legacy: false,
            kept_identity: None,
            restores_erased: false,
            protection: 0,
            lease_ms: 0,
            handover: None,
            closed: None,
            retired: false,
            place: None,
            mark: None,
        }
    }

    /// Its continuation after a move. The cluster is the same, with its lease and its identity.
    #[must_use]
    pub fn after_move(&self, began_ms: u64) -> Timeline {
        Timeline {
            cause: Cause::TakeOver,
            began_ms,
            origin: None,
            resumed_ms: None,
            rollback: None,
            mark: None,
            ..self.clone()
        }
    }
}

/// All timelines of a store, in the order in which they began. The last one is current.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct History(Vec<Timeline>);

impl History {
    /// All timelines.
    pub fn all(&self) -> &[Timeline] {
        &self.0
    }

    /// The timeline of the cluster that used the store last.
    pub fn current(&self) -> Option<&Timeline> {
        self.0.last()
    }

    /// The timeline with this number.
    pub fn get(&self, number: u32) -> Option<&Timeline> {
        self.0.get(number.checked_sub(1)? as usize)
    }

    /// The timeline in which a log began.
    pub fn first_of(&self, log: &str) -> Option<&Timeline> {
        self.0.iter().find(|timeline| timeline.log == log)
    }

    /// The last timeline that wrote a log.
    pub fn last_of(&self, log: &str) -> Option<&Timeline> {
        self.0.iter().rfind(|timeline| timeline.log == log)
    }

    /// The same, to change what its cluster records about itself.
    pub fn last_of_mut(&mut self, log: &str) -> Option<&mut Timeline> {
        self.0.iter_mut().rfind(|timeline| timeline.log == log)
    }

    /// The part of a log in a fork.
    pub fn mark_of(&self, log: &str) -> Option<BranchMark> {
        self.last_of(log)?.mark
    }

    /// The timelines that compete with the current one.
    pub fn open_branches(&self) -> impl Iterator<Item = &Timeline> {
        self.0
            .iter()
            .filter(|it| it.mark == Some(BranchMark::Open) && self.current() != Some(it))
    }

    /// Replaces the mark of each timeline.
    pub fn set_marks(&mut self, mark: impl Fn(&Timeline) -> Option<BranchMark>) {
        for one in &mut self.0 {
            one.mark = mark(one);
        }
    }

    /// The timeline that this one continues on other hosts or in other directories, if it is a move.
    pub fn moved_from(&self, timeline: &Timeline) -> Option<&Timeline> {
        let former = self.get(timeline.number.checked_sub(1)?)?;
        let is_move = timeline.cause == Cause::TakeOver
            && timeline.log == former.log
            && timeline.place != former.place;
        is_move.then_some(former)
    }

    /// The timelines of a log that a move has ended, the oldest first.
    pub fn before_moves<'a>(&'a self, log: &'a str) -> impl Iterator<Item = &'a Timeline> {
        let own = self.0.iter().filter(move |one| one.log == log);
        own.filter_map(|one| self.moved_from(one))
    }

    /// Why the cluster with this log became the owner, wherever it has moved since.
    pub fn cause_of(&self, log: &str) -> Option<Cause> {
        let mut own = self.0.iter().filter(|one| one.log == log);
        Some(own.rfind(|one| self.moved_from(one).is_none())?.cause)
    }

    /// The timeline that wrote the part of a log with this time.
    pub fn of(&self, log: &str, time_ms: u64) -> Option<&Timeline> {
        let has_begun = |one: &Timeline| one.resumed_ms.unwrap_or(one.began_ms) < time_ms;
        let found = self.0.iter().rfind(|one| one.log == log && has_begun(one));
        found.or_else(|| self.first_of(log))
    }

    /// The time of a timeline's last restore point, if a later timeline continues its log.
    pub(crate) fn end_of(&self, timeline: &Timeline) -> Option<u64> {
        let mut later = self.0.iter().skip(timeline.number as usize);
        let next = later.find(|one| one.log == timeline.log)?;
        Some(next.resumed_ms.unwrap_or(next.began_ms))
    }

    /// The same, unless it is inferred from a clock that was set back in between.
    pub(crate) fn plausible_end_of(&self, timeline: &Timeline) -> Option<u64> {
        let end = self.end_of(timeline)?;
        let is_recorded = self.0.iter().any(|one| one.resumed_ms == Some(end));
        (is_recorded || end >= timeline.began_ms).then_some(end)
    }

    /// Appends a timeline, which becomes current.
    pub fn push(&mut self, mut timeline: Timeline) {
        let restored = timeline.origin.as_ref().and_then(|origin| {
            let from = origin.from.as_deref()?;
            match u64::try_from(origin.cut) {
                Ok(0) | Err(_) => self.last_of(from),
                Ok(cut) => self.of(from, cut),
            }
        });
        let parent = self.last_of(&timeline.log).or(restored);
        timeline.parent = parent.map(|parent| parent.number);
        timeline.number = self.0.len() as u32 + 1;
        self.0.push(timeline);
    }

    /// A copy in which a rollback has a parent too. It is for comparing records, not for restores.
    #[must_use]
    pub fn across_rollbacks(&self) -> History {
        let mut linked = History::default();
        for mut timeline in self.0.iter().cloned() {
            let source = timeline
                .rollback
                .as_ref()
                .and_then(|it| linked.last_of(&it.from));
            timeline.parent = timeline.parent.or(source.map(|it| it.number));
            linked.0.push(timeline);
        }
        linked
    }

    /// Whether numbers and parents are in order, which every walk through the history relies on.
    pub(crate) fn is_ordered(&self) -> bool {
        (1..).zip(&self.0).all(|(number, timeline)| {
            let is_earlier = |parent| (1..number).contains(&parent);
            timeline.number == number && timeline.parent.is_none_or(is_earlier)
        })
    }

    /// A timeline, its parent, and so on.
    pub fn ancestry<'a>(&'a self, of: &'a Timeline) -> impl Iterator<Item = &'a Timeline> {
        successors(Some(of), |timeline| self.get(timeline.parent?))
    }

    /// The timeline whose data another one began with: its parent, or the one that was rolled back,
    /// unless a partition has lost everything.
    pub fn source(&self, of: &Timeline) -> Option<&Timeline> {
        let Some(rollback) = &of.rollback else {
            return self.get(of.parent?);
        };
        let mut all = self.0.iter();
        all.rfind(|one| one.log == rollback.from && one.number < of.number)
            .filter(|_| rollback.ends.values().all(|end| *end > 0))
    }

    /// Like [`History::ancestry`], but also across rollbacks.
    pub fn descent<'a>(&'a self, of: &'a Timeline) -> impl Iterator<Item = &'a Timeline> {
        successors(Some(of), |timeline| self.source(timeline))
    }

    /// The timelines in which a time is looked up, the latest first: all but those that were undone.
    /// Ancestors of the current timeline are always among them, also across rollbacks.
    pub(crate) fn succession(&self) -> Vec<&Timeline> {
        let Some(current) = self.current() else {
            return Vec::new();
        };
        let predecessors = successors(Some(current), |timeline| {
            let parent = timeline.parent.and_then(|parent| self.get(parent));
            let resumed = parent.filter(|parent| parent.log == timeline.log);
            resumed.or_else(|| self.get(timeline.number - 1))
        });
        let all = predecessors.chain(self.descent(current));
        let numbers: BTreeSet<u32> = all.map(|timeline| timeline.number).collect();
        let latest_first = numbers.into_iter().rev();
        latest_first.filter_map(|number| self.get(number)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_is_told_from_the_return_of_a_displaced_cluster() {
        let mut history = History::default();
        for (cause, log, place) in [
            (Cause::Start, "a", "old"),
            (Cause::Restore, "b", "test"),
            (Cause::TakeOver, "b", "moved"),
            (Cause::TakeOver, "a", "old"),
        ] {
            history.push(Timeline {
                place: Some(place.to_owned()),
                ..Timeline::new(cause, log, 0)
            });
        }
        let ended = |log| Vec::from_iter(history.before_moves(log).map(|it| it.number));
        assert_eq!((ended("a"), ended("b")), (vec![], vec![2]));
        assert_eq!(history.cause_of("a"), Some(Cause::TakeOver));
        assert_eq!(history.cause_of("b"), Some(Cause::Restore));
    }

    #[test]
    fn a_time_is_looked_up_in_the_source_of_a_rollback() {
        let mut history = History::default();
        for (cause, log) in [
            (Cause::Start, "a"),
            (Cause::Restore, "b"),
            (Cause::Undo, "a"),
            (Cause::Undo, "b"),
        ] {
            history.push(Timeline::new(cause, log, 0));
        }
        let numbers =
            |history: &History| Vec::from_iter(history.succession().iter().map(|one| one.number));
        assert_eq!(numbers(&history), [4, 2, 1]);
        let rollback = Rollback {
            from: "a".to_owned(),
            ends: [(1, 9)].into(),
            time_ms: 0,
            has_all_work: false,
        };
        history.push(Timeline {
            rollback: Some(rollback),
            ..Timeline::new(Cause::TakeOver, "c", 0)
        });
        assert_eq!(numbers(&history), [5, 4, 3, 2, 1]);
    }
}
