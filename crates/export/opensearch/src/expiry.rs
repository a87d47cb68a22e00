//! Tells documents that retention has deleted from those that are lost.
//!
//! The server does not say why an index is gone. Retention, whoever applies it, deletes the oldest
//! indices of a value type, by their date or by their creation. Everything else is a loss.

use crate::census::Presence;
use crate::ledger::{Entry, Run};
use crate::limits::{IDLE_EXPIRY_MS, PARTIAL_EXPIRY_MS};

/// A run, and what the server has of it.
pub(crate) struct Finding {
    pub run: Run,
    pub presence: Presence,
}

impl Finding {
    /// Its first document that still exists.
    fn survivor(&self) -> Option<&Entry> {
        match &self.presence {
            Presence::Nothing => None,
            Presence::Part(part) => Some(&part.first),
            Presence::Complete | Presence::Closed | Presence::Unsearchable => Some(&self.run.first),
        }
    }
}

fn oldest<'a>(findings: impl Iterator<Item = &'a Finding>) -> Option<&'a Entry> {
    let survivors = findings.filter_map(Finding::survivor);
    survivors.min_by_key(|entry| (entry.time, entry.counter))
}

/// What is known about all value types of a partition.
pub(crate) struct Expiry {
    now: i64,
    /// The age at which the exporter's own policy deletes an index.
    policy_age: Option<i64>,
    oldest_survivor: Option<Entry>,
    newest_period: Option<String>,
}

impl Expiry {
    pub fn new<'a>(
        findings: impl Iterator<Item = &'a Finding> + Clone,
        policy_age: Option<i64>,
        now: i64,
    ) -> Expiry {
        let newest = findings.clone().max_by_key(|one| one.run.last.time);
        Expiry {
            now,
            policy_age,
            oldest_survivor: oldest(findings).cloned(),
            newest_period: newest.map(|one| one.run.last.period.clone()),
        }
    }

    fn is_older(&self, time: i64, age: i64) -> bool {
        self.now.saturating_sub(time) >= age
    }

    /// Whether retention explains that a run lacks its beginning, or everything. `all` are the
    /// findings of its value type.
    pub fn explains(&self, finding: &Finding, all: &[Finding]) -> bool {
        if self.is_due(&finding.run, all) {
            return true;
        }
        let Some(start) = oldest(all.iter()) else {
            return self.is_obsolete(all);
        };
        let run = &finding.run;
        let end = finding.survivor().unwrap_or(&run.last);
        let mut survivors = all.iter().filter_map(Finding::survivor);
        !survivors.any(|other| other.counter < run.first.counter && other.time <= end.time)
            && !self.has_left_index(finding, all, start)
            && !all.iter().any(|one| {
                // The oldest index was lost and created again, so those before it were lost too.
                one.run.first.counter < start.counter
                    && one.survivor().unwrap_or(&one.run.last).period == start.period
                    && self.has_left_index(one, all, start)
            })
    }

    /// The policy goes by the creation of an index, so it may delete one that is still written.
    fn is_due(&self, run: &Run, all: &[Finding]) -> bool {
        let firsts = all.iter().map(|one| &one.run.first);
        let of_index = firsts.filter(|first| Some(&*first.period) == run.period());
        let created = of_index.map(|first| first.time).min();
        let created = created.unwrap_or(run.last.time);
        self.policy_age
            .is_some_and(|age| self.is_older(created, age))
    }

    /// Whether the beginning that a run lacks was in an index that exists. Only retention by query
    /// explains that, and only before `start`, the oldest survivor.
    fn has_left_index(&self, finding: &Finding, all: &[Finding], start: &Entry) -> bool {
        let run = &finding.run;
        let Some(first) = finding.survivor() else {
            let mut survivors = all.iter().filter_map(Finding::survivor);
            return survivors.any(|other| other.period == run.last.period);
        };
        let is_trimmed = first == start
            && first.counter <= run.seen
            && self.is_older(first.time, PARTIAL_EXPIRY_MS);
        first.counter > run.first.counter && first.period == run.first.period && !is_trimmed
    }

    /// Whether a value type that has no documents left had only some of the oldest indices. One
    /// that is deleted again after it was repeated has a shorter retention than the others.
    fn is_obsolete(&self, all: &[Finding]) -> bool {
        let runs = all.iter().map(|one| &one.run);
        let Some(Run { last, late, .. }) = runs.max_by_key(|run| run.last.time) else {
            return true;
        };
        let is_idle = self.is_older(last.time, IDLE_EXPIRY_MS);
        self.oldest_survivor.as_ref().map_or(is_idle, |start| {
            (*late || last.time < start.time || last.period == start.period)
                && (is_idle || self.newest_period.as_ref() != Some(&last.period))
        })
    }
}
