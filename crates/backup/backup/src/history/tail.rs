//! Reads the archive of partition 1 to its end, without regard to cuts or other partitions.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use skep_blob::BlobStore;
use skep_protocol::DecodeError;

use crate::history::record::Recorded;
use crate::history::timeline::Timeline;
use crate::ids::PartitionId;
use crate::journal::mark::Mark;
use crate::journal::reader::{End, OnGap, Outcome, Progress, Reader, Start};
use crate::journal::recent::Segments;
use crate::journal::step::Cursor;
use crate::journal::survey::FIRST_OF_RESTORED;
use crate::journal::{JournalName, RecentSegments};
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
        self.read_with(store, apply, OnGap::Stop).await
    }

    /// Passes on the batches behind the gap at which [`Tail::read`] has stopped. That is for a log
    /// that has ended, since otherwise the gap may close.
    pub async fn salvage(
        &mut self,
        store: &dyn BlobStore,
        apply: &mut Apply<'_>,
    ) -> Result<(), RestoreError> {
        self.read_with(store, apply, OnGap::Skip).await.map(drop)
    }

    async fn read_with(
        &mut self,
        store: &dyn BlobStore,
        apply: &mut Apply<'_>,
        on_gap: OnGap,
    ) -> Result<Option<String>, RestoreError> {
        let (first, retry) = (JournalName::first(&self.log, FIRST), &RetryPolicy::never());
        let journals = match self.mark.map(|mark| mark.segment) {
            None => vec![first],
            Some(Some((life, _))) => vec![JournalName { life, ..first }],
            Some(None) => JournalName::all(store, &self.log, FIRST, retry).await?,
        };
        let source = Segments {
            store,
            recent: &RecentSegments::default(),
            retry,
        };
        let start = self
            .mark
            .map_or(Start::Index(FIRST_OF_RESTORED), Start::Mark);
        let mut obstacle = None;
        for journal in journals {
            let mut reader = Reader::new(journal, start, End::Open, on_gap);
            let mut visit = |entry: Bytes, after: &Progress| {
                apply(&entry).map_err(|error| error.to_string())?;
                self.mark = Some(after.mark);
                Ok(())
            };
            obstacle = loop {
                match reader.read(source, usize::MAX, &mut visit).await? {
                    Outcome::More => {}
                    Outcome::Reached | Outcome::Exhausted => break None,
                    Outcome::Gap(reason) | Outcome::Rejected(reason) => break Some(reason),
                }
            };
            if let Some(progress) = reader.progress() {
                self.mark = Some(progress.mark);
                break;
            }
        }
        Ok(obstacle)
    }
}
