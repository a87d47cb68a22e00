//! The leader epochs of a log, which show how far two logs agree: `docs/internals/row-export.md`.
//!
//! **Invariant**: one leader writes an epoch, so logs that share a batch of it are equal up to where
//! the epoch ends in either.

use skep_protocol::{BatchHeader, Epoch, Position, Sequence};

use crate::limits::{EPOCHS_MAX, SINK_EPOCHS_MAX};

/// Consecutive batches of one epoch. A reader that began within the epoch lacks its first ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Span {
    epoch: i64,
    first: i64,
    last: i64,
    /// Time of the first batch.
    began: i64,
    /// No batch is later.
    ended: i64,
}

impl Span {
    fn has(&self, position: i64) -> bool {
        (self.first..=self.last).contains(&position)
    }

    fn begins_like(&self, other: &Span) -> bool {
        (self.epoch, self.first, self.began) == (other.epoch, other.first, other.began)
    }

    /// Whether it has a different batch where the other begins.
    fn excludes(&self, other: &Span) -> bool {
        let may_contain = self.epoch == other.epoch
            && self.first < other.first
            && (self.began..=self.ended).contains(&other.began);
        self.has(other.first) && !self.begins_like(other) && !may_contain
    }
}

/// The log entry that begins an epoch. It identifies a leader that has written no records, too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Election {
    /// The epoch.
    pub epoch: Epoch,
    /// The random number of the entry.
    pub nonce: u64,
}

/// The oldest and the latest known epochs of a log that have records, and its latest elections,
/// both in order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Epochs(Vec<Span>, Vec<Election>);

/// What epochs show about the content of a sink.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Agreement {
    /// The log has all of it.
    Contained,
    /// Nothing, since one side does not know its epochs there.
    Undecided,
    /// It goes beyond the log. They agree up to this position, if that is known.
    Ahead(Option<Position>),
    /// It differs from the log, after this position if that is known.
    Diverged(Option<Position>),
    /// The log has never had any of it.
    Foreign,
}

impl Epochs {
    /// Adds a batch that ends at `last`, unless it is known. Returns whether it begins an epoch.
    pub fn note(&mut self, header: &BatchHeader, last: Position) -> bool {
        let (epoch, first) = (header.epoch.0.cast_signed(), header.first_position.0);
        let continues = |span: &Span| {
            (span.epoch, span.last) == (epoch, first - 1) && header.sequence > Sequence(1)
        };
        match self.0.last_mut() {
            _ if last.0 < first => {}
            Some(span) if first <= span.last => {}
            Some(span) if continues(span) => {
                (span.last, span.ended) = (last.0, span.ended.max(header.time));
            }
            _ => {
                self.0.push(Span {
                    epoch,
                    first,
                    last: last.0,
                    began: header.time,
                    ended: header.time,
                });
                self.limit(EPOCHS_MAX);
                return true;
            }
        }
        false
    }

    /// Extends the epoch that ends at `from` by batches whose times are unknown.
    pub fn extend(&mut self, from: Position, to: Position) {
        if let Some(span) = self
            .0
            .last_mut()
            .filter(|span| span.last == from.0 && from < to)
        {
            (span.last, span.ended) = (to.0, i64::MAX);
        }
    }

    /// Adds an election, unless it is known.
    pub fn note_election(&mut self, election: Election) {
        if !self.1.contains(&election) {
            self.1.retain(|one| one.epoch < election.epoch);
            self.1.push(election);
            self.1.drain(..self.1.len().saturating_sub(SINK_EPOCHS_MAX));
        }
    }

    /// The latest election; in a sink, that of its last writer.
    pub fn election(&self) -> Option<Election> {
        self.1.last().copied()
    }

    /// The same epochs with only this election.
    #[must_use]
    pub fn written_by(self, election: Option<Election>) -> Epochs {
        Epochs(self.0, Vec::from_iter(election))
    }

    /// Whether the elections that are known all precede this one.
    pub fn precedes(&self, election: Option<Election>) -> bool {
        let both = self.election().zip(election);
        both.is_some_and(|(ours, theirs)| ours.epoch < theirs.epoch)
    }

    /// Whether another leader has begun that epoch in this log.
    pub(crate) fn contradicts(&self, election: Option<Election>) -> bool {
        election.is_some_and(|theirs| {
            self.1
                .iter()
                .any(|ours| ours.epoch == theirs.epoch && *ours != theirs)
        })
    }

    fn limit(&mut self, count: usize) {
        if self.0.len() > count {
            self.0.drain(1..=self.0.len() - count);
        }
    }

    /// Those up to a position.
    #[must_use]
    pub fn until(&self, position: Position) -> Epochs {
        let spans = self.0.iter().filter(|span| span.first <= position.0);
        Epochs(
            spans
                .map(|span| Span {
                    last: span.last.min(position.0),
                    ..*span
                })
                .collect(),
            self.1.clone(),
        )
    }

    /// What a sink stores next: these epochs, after those of its own that precede them.
    #[must_use]
    pub fn after(&self, stored: &Epochs) -> Epochs {
        let before = self
            .0
            .first()
            .map_or(i64::MAX, |span| span.first.saturating_sub(1));
        let mut all = stored.until(Position(before));
        all.0.extend(&self.0);
        all.limit(SINK_EPOCHS_MAX);
        all.written_by(self.election())
    }

    /// Compares a log that has reached `end` with a sink up to `position`.
    pub(crate) fn compare(&self, end: Position, sink: &Epochs, position: Position) -> Agreement {
        let sink = sink.until(position);
        let pairs = || {
            self.0
                .iter()
                .rev()
                .flat_map(|a| sink.0.iter().map(move |b| (a, b)))
        };
        let common = pairs().find(|(a, b)| a.begins_like(b));
        let agreed = common.map(|(a, b)| Position(a.last.min(b.last)));
        if agreed.unwrap_or(Position(0)) >= position {
            return Agreement::Contained;
        }
        let conflicts = pairs().filter(|(a, b)| a.excludes(b) || b.excludes(a));
        let conflict = conflicts.map(|(a, b)| Position(a.first.max(b.first))).min();
        let first = self.0.first().map_or(end.0 + 1, |span| span.first);
        if first <= 1 && agreed.is_none() && (conflict.is_some() || position > end) {
            Agreement::Foreign
        } else if conflict.is_some() {
            Agreement::Diverged(agreed.filter(|at| Some(at.next()) == conflict))
        } else if position > end {
            Agreement::Ahead(agreed.filter(|at| *at >= end))
        } else if let [oldest, next, ..] = &self.0[..]
            && (oldest.last + 1..next.first).contains(&position.0)
        {
            // The epochs that would show a difference were dropped.
            Agreement::Diverged(None)
        } else {
            Agreement::Undecided
        }
    }

    /// The position up to which both logs are known to be equal.
    pub fn common_prefix(&self, other: &Epochs) -> Option<i64> {
        self.0.iter().rev().find_map(|ours| {
            let theirs = other.0.iter().find(|theirs| theirs.begins_like(ours))?;
            Some(ours.last.min(theirs.last))
        })
    }

    /// Whether this log had the position before the other one began its last epoch.
    pub fn had_before(&self, position: i64, other: &Epochs) -> bool {
        let ours = self.0.iter().rfind(|span| span.first <= position);
        ours.zip(other.0.last())
            .is_some_and(|(ours, theirs)| match ours.ended {
                // The time of its latest batch is unknown.
                i64::MAX => ours.began < theirs.began,
                ended => ended < theirs.began,
            })
    }

    /// The stored form: five numbers for each epoch, and for each election with positions of 0.
    pub fn to_numbers(&self) -> Vec<i64> {
        let numbers = |span: &Span| [span.epoch, span.first, span.last, span.began, span.ended];
        let election =
            |one: &Election| [one.epoch.0.cast_signed(), 0, 0, one.nonce.cast_signed(), 0];
        let spans = self.0.iter().flat_map(numbers);
        spans.chain(self.1.iter().flat_map(election)).collect()
    }

    /// The inverse of [`Epochs::to_numbers`].
    pub fn from_numbers(numbers: &[i64]) -> Epochs {
        let all = numbers
            .as_chunks()
            .0
            .iter()
            .take(EPOCHS_MAX + SINK_EPOCHS_MAX);
        let span = |&[epoch, first, last, began, ended]: &[i64; 5]| Span {
            epoch,
            first,
            last,
            began,
            ended,
        };
        let (elections, spans): (Vec<_>, _) = all.map(span).partition(|span| span.first == 0);
        let election = |span: &Span| Election {
            epoch: Epoch(span.epoch.cast_unsigned()),
            nonce: span.began.cast_unsigned(),
        };
        Epochs(spans, elections.iter().map(election).collect())
    }
}

#[cfg(test)]
mod tests {
    use skep_protocol::CheckpointId;

    use super::Agreement::*;
    use super::*;

    /// Each letter is a batch of one record, and names its leader. The reader misses the first ones.
    fn read(log: &str, missed: usize) -> Epochs {
        let (mut epochs, mut position) = (Epochs::default(), Position(0));
        for (batches, epoch) in log.as_bytes().chunk_by(u8::eq).zip(1..) {
            for (leader, sequence) in batches.iter().zip(1..) {
                position = position.next();
                let header = BatchHeader {
                    epoch: Epoch(epoch),
                    sequence: Sequence(sequence),
                    time: i64::from(*leader) * 100 + position.0,
                    first_position: position,
                    checkpoint: CheckpointId::NONE,
                };
                if position.0 > missed as i64 {
                    epochs.note(&header, position);
                }
            }
        }
        Epochs::from_numbers(&epochs.to_numbers())
    }

    fn compare(ours: &str, sink: &str, missed: (usize, usize)) -> Agreement {
        let end = |log: &str| Position(log.len() as i64);
        let stored = read(sink, missed.1).after(&Epochs::default());
        read(ours, missed.0).compare(end(ours), &stored, end(sink))
    }

    #[test]
    fn the_newest_common_epoch_gives_the_branch_point() {
        let long = "aa".to_owned() + &"cd".repeat(EPOCHS_MAX);
        for (ours, sink, missed, expected) in [
            ("aabbc", "aab", 0, Contained),
            ("aaccc", "aabb", 0, Diverged(Some(Position(2)))),
            ("aac", "aaaa", 0, Diverged(Some(Position(2)))),
            ("aa", "aabb", 0, Ahead(Some(Position(2)))),
            ("xxxxx", "aabb", 0, Foreign),
            ("", "aabb", 0, Foreign),
            ("aa", "aabb", 2, Ahead(None)),
            ("aaccc", "aabb", 2, Diverged(None)),
            ("aaccc", "aabb", 3, Diverged(None)),
            (&long, "aabb", 0, Diverged(None)),
            ("aax", &long, 0, Ahead(None)),
        ] {
            assert_eq!(compare(ours, sink, (missed, 0)), expected, "{ours} {sink}");
        }
    }

    #[test]
    fn readers_of_one_log_never_differ_wherever_they_began() {
        let log = "aaabbbcdd";
        for end in 0..=log.len() {
            for missed in (0..=log.len()).flat_map(|a| (0..=end).map(move |b| (a, b))) {
                let found = compare(log, &log[..end], missed);
                assert!(matches!(found, Contained | Undecided), "{end} {missed:?}");
            }
        }
    }

    #[test]
    fn a_sink_keeps_the_epochs_that_a_new_index_lacks() {
        assert_eq!(read("aabbc", 2).after(&read("aab", 0)), read("aabbc", 0));
    }
}
