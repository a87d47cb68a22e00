//! The reader of the log archive: passes on the applied batches of one partition's log.
//!
//! Restores, standbys, exporters and searches in the past differ only in its [`Start`], [`End`] and
//! [`OnGap`]. If a segment is damaged or gone, it tries others with the same entries, since two
//! leaders may have stored them.
//!
//! **Invariant**: each batch is passed on once and in order, also if a call fails or is dropped.

use std::collections::VecDeque;

use bytes::Bytes;
use futures::{StreamExt, stream};
use skep_protocol::{CutId, DecodeError, Index, LogEntry, Position};

use crate::journal::listing::list_next;
use crate::journal::mark::Mark;
use crate::journal::names::{JournalName, SegmentName, cover};
use crate::journal::place::{Effect, LogPlace};
use crate::journal::recent::Segments;
use crate::journal::segment::Segment;
use crate::limits::SEGMENT_READS;
use crate::restore_error::RestoreError;

/// Where to begin, with what is known of the entries before.
#[derive(Clone, Copy)]
pub(crate) enum Start {
    Place(LogPlace),
    Mark(Mark),
    Index(Index),
}

impl Start {
    fn index(&self) -> Index {
        match self {
            Start::Place(place) => place.next,
            Start::Mark(mark) => Index(mark.index),
            Start::Index(index) => *index,
        }
    }

    fn is_at(&self, found: &LogPlace) -> bool {
        match self {
            Start::Place(place) => place.is_same(found),
            Start::Mark(mark) => {
                (mark.epoch, mark.position) == (found.epoch.0, found.position.0)
                    && mark.time.is_none_or(|time| time == found.time)
            }
            Start::Index(_) => true,
        }
    }
}

/// Where to stop.
#[derive(Clone, Copy)]
pub(crate) enum End {
    /// Nowhere: later calls read what is archived meanwhile.
    Open,
    /// At the first cut with at least this id.
    Cut(CutId),
    /// After the last batch that has no later record.
    Position(Position),
}

/// What to do about entries that are missing, damaged or of another log.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnGap {
    Stop,
    /// The caller sees the positions jump.
    Skip,
}

/// Why a call has returned.
pub(crate) enum Outcome {
    /// There may be more to read.
    More,
    /// The [`End`] is reached.
    Reached,
    /// Nothing more is archived.
    Exhausted,
    /// The next entry cannot be read, for this reason.
    Gap(String),
    /// The visitor has failed, for this reason.
    Rejected(String),
}

/// A place that a reader has reached.
#[derive(Clone, Copy)]
pub(crate) struct Progress {
    pub(crate) place: LogPlace,
    /// The same in the form that is saved.
    pub(crate) mark: Mark,
}

/// Receives each batch as an encoded log entry, with the place after it.
pub(crate) type Visitor<'a> = dyn FnMut(Bytes, &Progress) -> Result<(), String> + Send + 'a;

pub(crate) struct Reader {
    journal: JournalName,
    next: Start,
    end: End,
    on_gap: OnGap,
    /// The segments that a planner has listed.
    planned: Option<Vec<SegmentName>>,
    queue: VecDeque<SegmentName>,
    unreadable: Vec<(SegmentName, String)>,
    progress: Option<Progress>,
    has_skipped_damage: bool,
}

impl Reader {
    pub(crate) fn new(journal: JournalName, start: Start, end: End, on_gap: OnGap) -> Reader {
        Reader {
            journal,
            next: start,
            end,
            on_gap,
            planned: None,
            queue: VecDeque::new(),
            unreadable: Vec::new(),
            progress: None,
            has_skipped_damage: false,
        }
    }

    /// Uses only these segments, and lists none.
    pub(crate) fn within(self, names: &[SegmentName]) -> Reader {
        Reader {
            planned: Some(names.to_vec()),
            ..self
        }
    }

    /// The place after the last entry that it has read.
    pub(crate) fn progress(&self) -> Option<Progress> {
        self.progress
    }

    /// Whether it has left out entries that only damaged segments have.
    pub(crate) fn has_skipped_damage(&self) -> bool {
        self.has_skipped_damage
    }

    /// Names the next entry as missing.
    pub(crate) fn missing(&self) -> String {
        format!(
            "entry {} is not stored in {}",
            self.next.index(),
            self.journal.directory()
        )
    }

    /// Reads at most `limit` segments, several at a time.
    pub(crate) async fn read(
        &mut self,
        source: Segments<'_>,
        limit: usize,
        visit: &mut Visitor<'_>,
    ) -> Result<Outcome, RestoreError> {
        if self.queue.is_empty()
            && let Some(outcome) = self.refill(source).await?
        {
            return Ok(outcome);
        }
        let journal = &self.journal.clone();
        let names = Vec::from_iter(self.queue.iter().copied().take(limit));
        let reads = stream::iter(names).map(|name| async move {
            let read = source
                .recent
                .read(source.store, journal, name, source.retry);
            (name, read.await)
        });
        let mut reads = std::pin::pin!(reads.buffered(SEGMENT_READS));
        while let Some((name, read)) = reads.next().await {
            let followed = read?.and_then(|segment| {
                self.follow(&segment, visit)
                    .map_err(|error| error.to_string())
            });
            match followed {
                Ok(Outcome::More) => drop(self.queue.pop_front()),
                Ok(outcome) => return Ok(outcome),
                Err(reason) => {
                    self.unreadable.push((name, reason));
                    self.queue.clear();
                    break;
                }
            }
        }
        Ok(Outcome::More)
    }

    /// Queues the next segments, or returns why there are none.
    async fn refill(&mut self, source: Segments<'_>) -> Result<Option<Outcome>, RestoreError> {
        let mut from = self.next.index().0;
        let mut names = match &self.planned {
            Some(names) => names.clone(),
            None => list_next(source.store, &self.journal, from, source.retry).await?,
        };
        names.retain(|name| name.last >= from);
        let Some(last) = names.iter().map(|name| name.last).max() else {
            return Ok(Some(Outcome::Exhausted));
        };
        self.unreadable.retain(|(name, _)| name.last >= from);
        names.retain(|name| self.unreadable.iter().all(|(other, _)| other != name));
        if self.on_gap == OnGap::Skip {
            let Some(first) = names.first().map(|name| name.first).or(last.checked_add(1)) else {
                return Ok(Some(Outcome::Exhausted));
            };
            self.has_skipped_damage |= first > from && !self.unreadable.is_empty();
            from = from.max(first);
            self.next = Start::Index(Index(from));
        }
        self.queue = cover(&names, from).into();
        let reason = || match self.unreadable.first() {
            Some((name, reason)) => format!("{}: {reason}", name.path(&self.journal)),
            None => self.missing(),
        };
        Ok((self.queue.is_empty() && self.on_gap == OnGap::Stop).then(|| Outcome::Gap(reason())))
    }

    fn follow(
        &mut self,
        segment: &Segment,
        visit: &mut Visitor<'_>,
    ) -> Result<Outcome, DecodeError> {
        #[cfg(feature = "testkit")]
        if crate::journal::testkit::overlaps_are_read_again() {
            self.next = Start::Place(segment.begin);
        }
        let (mut walk, from) = (segment.walk(), self.next.index());
        walk.pass_until(from)?;
        if self.on_gap == OnGap::Stop && !self.next.is_at(&walk.place) {
            return Err(DecodeError::invalid(
                "segment",
                "it does not follow the entries before it",
            ));
        }
        let (cut, last) = match self.end {
            End::Open => (None, Position(i64::MAX)),
            End::Cut(id) => {
                let found = segment
                    .cuts
                    .iter()
                    .find(|cut| cut.index >= from && cut.id >= id);
                (found.map(|cut| cut.index), Position(i64::MAX))
            }
            End::Position(last) => (None, last),
        };
        while cut != Some(walk.place.next) && walk.place.position < last {
            let Some((entry, effect)) = walk.pass()? else {
                return match walk.place.next > segment.last {
                    true => Ok(Outcome::More),
                    false => Err(DecodeError::invalid("segment", "it lacks its last entries")),
                };
            };
            let place = walk.place;
            if place.position > last {
                break;
            }
            let mark = Mark::of((self.journal.life, segment.begin.next.0), &place);
            let progress = Progress { place, mark };
            if effect == Effect::Batch
                && let Err(reason) = visit(LogEntry::pack(entry.bytes())?, &progress)
            {
                return Ok(Outcome::Rejected(reason));
            }
            (self.next, self.progress) = (Start::Place(place), Some(progress));
        }
        Ok(Outcome::Reached)
    }
}
