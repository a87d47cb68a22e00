//! Compares histories by their leader epochs: `docs/internals/row-export.md#epochs`.
//!
//! Timelines would not do, since a rollback of data directories may keep its timeline.

/// The stored epochs of a log that have records.
pub struct Spans(Vec<Span>);

struct Span {
    epoch: i64,
    first: i64,
    last: i64,
    began: i64,
    /// The time of its latest batch; that of its first one if that is unknown.
    ended: i64,
}

impl Spans {
    pub fn from_numbers(numbers: &[i64]) -> Spans {
        let all = numbers.as_chunks().0.iter();
        let spans = all.map(|&[epoch, first, last, began, ended]| Span {
            epoch,
            first,
            last,
            began,
            ended: if ended == i64::MAX { began } else { ended },
        });
        Spans(spans.filter(|span| span.first > 0).collect())
    }

    /// The position up to which both logs are known to be equal.
    pub fn agreement(&self, other: &Spans) -> Option<i64> {
        let start = |span: &Span| [span.epoch, span.first, span.began];
        self.0.iter().rev().find_map(|ours| {
            let theirs = other.0.iter().find(|theirs| start(theirs) == start(ours))?;
            Some(ours.last.min(theirs.last))
        })
    }

    /// Whether this log had the position before the other one began its last epoch.
    pub fn precedes(&self, position: i64, other: &Spans) -> bool {
        let ours = self.0.iter().rfind(|span| span.first <= position);
        ours.zip(other.0.last())
            .is_some_and(|(ours, theirs)| ours.ended < theirs.began)
    }
}
