//! Reads the archive of partition 1 to its end, without regard to cuts or other partitions.

use serde::{Deserialize, Serialize};
use skep_blob::BlobStore;
use skep_protocol::{DecodeError, Index, LogEntry};

use crate::history::record::Recorded;
use crate::history::timeline::Timeline;
use crate::ids::PartitionId;
use crate::journal::listing::list_next;
use crate::journal::names::{JournalName, cover};
use crate::journal::place::Effect;
use crate::journal::segment::{self, Segment};
use crate::journal::step::{Cursor, Mark};
use crate::journal::survey::FIRST_OF_RESTORED;
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

const FIRST: PartitionId = PartitionId(1);

type Apply<'a> = dyn FnMut(&[u8]) -> Result<(), DecodeError> + Send + 'a;

/// A place in the log of partition 1.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tail {
    /// The key of the log.
    pub log: String,
    /// `None` at the beginning of the log.
    mark: Option<Mark>,
}

impl Tail {
    /// The place of a cursor in the log that began with this timeline, if it is in that log or at
    /// its branch point.
    pub fn at(cursor: &Cursor, first: &Timeline) -> Option<Tail> {
        let mark = match &first.origin {
            Some(origin) if cursor.is_at(origin) => None,
            _ if cursor.log == first.log => Some(*cursor.marks.first()?),
            _ => return None,
        };
        let log = first.log.clone();
        Some(Tail { log, mark })
    }

    /// The position of the last record before it; `None` at the beginning of the log.
    pub fn position(&self) -> Option<i64> {
        self.mark.map(|mark| mark.position)
    }

    /// Whether the store has a backup of a later place.
    pub fn has_base_ahead(&self, recorded: &Recorded) -> bool {
        recorded.bases.all.iter().any(|base| {
            !base.damaged
                && base.log.as_ref() == Some(&self.log)
                && Some(base.position.cast_signed()) > self.position()
        })
    }

    /// Passes on all later batches. Returns why it has stopped early, if it has. It is always behind
    /// the last batch that was passed on, also if the future is dropped.
    pub async fn read(
        &mut self,
        store: &dyn BlobStore,
        apply: &mut Apply<'_>,
    ) -> Result<Option<String>, RestoreError> {
        let (first, retry) = (JournalName::first(&self.log, FIRST), &RetryPolicy::never());
        let journals = match self.mark.map(|mark| mark.segment) {
            None => vec![first],
            Some(Some((life, _))) => vec![JournalName { life, ..first }],
            Some(None) => JournalName::all(store, &self.log, FIRST, retry).await?,
        };
        let (start, mut obstacle) = (self.next(), None);
        for journal in journals {
            loop {
                let from = self.next();
                let mut names = list_next(store, &journal, from, retry).await?;
                let (last, mut damage) = (names.iter().map(|name| name.last).max(), None);
                // Another leader may have stored the entries of an unreadable segment.
                while let Some(&name) = cover(&names, self.next()).first() {
                    names.retain(|other| *other != name);
                    let read = segment::read(store, &journal, name, retry).await?;
                    let passed = read.and_then(|segment| {
                        self.pass(&segment, (journal.life, name.first), apply)
                            .map_err(|error| error.to_string())
                    });
                    if let Err(reason) = passed {
                        damage = Some(format!("{}: {reason}", name.path(&journal)));
                    }
                }
                if self.next() == from {
                    let missing = format!("entry {from} of {} is missing", journal.directory());
                    obstacle = last.map(|_| damage.unwrap_or(missing));
                    break;
                }
            }
            if self.next() != start {
                break;
            }
        }
        Ok(obstacle)
    }

    fn next(&self) -> u64 {
        self.mark.map_or(FIRST_OF_RESTORED.0, |mark| mark.index)
    }

    fn pass(
        &mut self,
        segment: &Segment,
        name: (u32, u64),
        apply: &mut Apply<'_>,
    ) -> Result<(), DecodeError> {
        let mut walk = segment.walk();
        walk.pass_until(Index(self.next()))?;
        let found = Mark::of(name, &walk.place);
        if self.mark.is_some_and(|mark| {
            (mark.epoch, mark.position) != (found.epoch, found.position)
                || mark.time.is_some() && mark.time != found.time
        }) {
            let reason = "it does not follow the entries before it";
            return Err(DecodeError::invalid("segment", reason));
        }
        while let Some((entry, effect)) = walk.pass()? {
            if effect == Effect::Batch {
                apply(&LogEntry::pack(entry.bytes())?)?;
            }
            self.mark = Some(Mark::of(name, &walk.place));
        }
        Ok(())
    }
}
