//! Which `sequence` numbers a partition has stored, as runs of counters for each value type.
//!
//! **Invariant**: the runs of a value type are in order and do not overlap, and their number is
//! limited, however old the sink is.
//!
//! **Absent on purpose**: requests, which `census` sends.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::limits::{RECENT_RUNS, RUNS_MAX};

/// The runs, by the name of their value type.
pub(crate) type Ledger = BTreeMap<String, Vec<Run>>;

/// A stored document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub counter: i64,
    pub position: i64,
    pub time: i64,
    /// The name of its index after the value type: version and date.
    pub period: String,
}

/// Documents in a range of counters. No position or time is outside those of `first` and `last`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Run {
    pub first: Entry,
    pub last: Entry,
    pub count: i64,
    /// The last counter that a verification has found.
    pub seen: i64,
    /// Whether positions rise with the counters.
    pub ordered: bool,
    /// Whether it was written after later records, by a replay or a catch-up.
    pub late: bool,
}

impl Run {
    pub fn of(entry: Entry, late: bool) -> Run {
        Run {
            first: entry.clone(),
            last: entry,
            count: 1,
            seen: 0,
            ordered: true,
            late,
        }
    }

    /// Whether every counter in the range has a document.
    pub fn is_dense(&self) -> bool {
        self.count > self.last.counter - self.first.counter
    }

    /// Its period, if it has only one.
    pub fn period(&self) -> Option<&str> {
        (self.first.period == self.last.period).then_some(&self.last.period)
    }

    /// The part between two of its documents.
    pub fn part(&self, mut first: Entry, mut last: Entry, count: i64) -> Run {
        if !self.ordered {
            (first.position, last.position) = (self.first.position, self.last.position);
        }
        Run {
            first,
            last,
            count,
            ..*self
        }
    }

    /// Whether both together still tell which record is the first missing one.
    fn is_continued_by(&self, next: &Run) -> bool {
        self.last.counter + 1 == next.first.counter
            && self.last.position < next.first.position
            && self.late == next.late
            && [self, next].iter().all(|run| run.ordered && run.is_dense())
    }

    fn append(&mut self, next: Run) {
        self.ordered &= next.ordered && self.last.position < next.first.position;
        self.late &= next.late;
        self.count += next.count;
        self.seen = self.seen.max(next.seen);
        self.first.position = self.first.position.min(next.first.position);
        self.first.time = self.first.time.min(next.first.time);
        self.last = Entry {
            position: self.last.position.max(next.last.position),
            time: self.last.time.max(next.last.time),
            ..next.last
        };
    }
}

/// Adds a document, unless a run covers it.
pub(crate) fn add(runs: &mut Vec<Run>, new: Run) {
    let at = runs.partition_point(|run| run.first.counter <= new.first.counter);
    match runs[..at].last_mut() {
        Some(run) if run.last.counter >= new.first.counter => {}
        Some(run) if run.period() == new.period() && run.is_continued_by(&new) => run.append(new),
        _ => {
            runs.insert(at, new);
            limit(runs);
        }
    }
}

/// Joins old runs. The recent ones stay apart, so that each is counted in a single index.
pub(crate) fn compact(runs: &mut Vec<Run>) {
    for at in (1..runs.len().saturating_sub(RECENT_RUNS)).rev() {
        if runs[at - 1].is_continued_by(&runs[at]) {
            join(runs, at);
        }
    }
    limit(runs);
}

/// A loss in runs that did not fit together is still found, but dated too early.
fn limit(runs: &mut Vec<Run>) {
    while runs.len() > RUNS_MAX {
        let fits = |at: &usize| {
            let (run, next) = (&runs[at - 1], &runs[*at]);
            run.is_continued_by(next) || run.first.period == next.last.period
        };
        let at = (1..runs.len()).find(fits).unwrap_or(1);
        join(runs, at);
    }
}

fn join(runs: &mut Vec<Run>, at: usize) {
    let next = runs.remove(at);
    runs[at - 1].append(next);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn document(counter: i64, position: i64) -> Run {
        let entry = Entry {
            counter,
            position,
            time: position,
            period: (position / 10).to_string(),
        };
        Run::of(entry, false)
    }

    #[test]
    fn ten_years_of_daily_indices_need_a_few_runs() {
        let mut runs = Vec::new();
        for counter in 1..=36_500 {
            add(&mut runs, document(counter, counter));
            compact(&mut runs);
        }
        assert_eq!(runs.len(), RECENT_RUNS + 1);
        assert!(runs.iter().all(|run| run.ordered && run.is_dense()));
    }

    #[test]
    fn irregular_documents_are_counted_once_within_the_limit() {
        let mut runs = Vec::new();
        for counter in (1..1_000).flat_map(|n| [n * 2, n * 2]) {
            add(&mut runs, document(counter, counter * 37 % 500));
        }
        assert_eq!(runs.len(), RUNS_MAX);
        assert_eq!(runs.iter().map(|run| run.count).sum::<i64>(), 999);
        assert_eq!(runs.iter().map(|run| run.first.position).min(), Some(0));
    }
}
