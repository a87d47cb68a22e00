//! The end of a stored journal, where the next leader of a partition goes on.

use bytes::Bytes;
use skep_blob::BlobStore;
use skep_protocol::{DecodeError, Index, LogEntry};

use crate::error::BackupError;
use crate::journal::listing::list_before;
use crate::journal::names::JournalName;
use crate::journal::place::LogPlace;
use crate::journal::segment::{self, Segment, StoredForm};
use crate::retry::RetryPolicy;

/// Damaged segments at the end that are looked at. Those behind the last whole one are stored again.
const DAMAGED_MAX: usize = 16;

/// Whether a log is the one that a journal is a copy of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compared {
    /// They have the same entries.
    Same,
    /// They have different ones: the partition has begun another log.
    Different,
    /// The log no longer has any entry that the end of the journal has.
    Unknown,
}

/// The last segment of a partition's journal.
#[derive(Clone, Debug)]
pub struct JournalEnd {
    segment: Segment,
    place: LogPlace,
}

impl JournalEnd {
    /// Index of the first entry that [`JournalEnd::compare`] can tell something about.
    pub fn first(&self) -> Index {
        self.segment.begin.next
    }

    /// The place behind the last entry.
    pub fn place(&self) -> LogPlace {
        self.place
    }

    /// Whether its last cut is marked as the last consistent one, so that a gap must follow.
    pub(crate) fn cuts_end(&self) -> Result<bool, DecodeError> {
        let Some(last) = self.segment.cuts.last() else {
            return Ok(false);
        };
        let mut walk = self.segment.walk();
        walk.pass_until(last.index)?;
        let Some((entry, _)) = walk.pass()? else {
            return Ok(false);
        };
        let cut = LogEntry::cut(&LogEntry::pack(entry.bytes())?)?;
        Ok(cut.is_some_and(|cut| cut.is_last))
    }

    /// Compares the journal with entries of a log, in order.
    pub fn compare(&self, log: &[(Index, Bytes)]) -> Result<Compared, DecodeError> {
        let mut log = log.iter().peekable();
        let mut walk = self.segment.walk();
        let mut compared = Compared::Unknown;
        loop {
            let index = walk.place.next;
            let Some((stored, _)) = walk.pass()? else {
                return Ok(compared);
            };
            while log.next_if(|(at, _)| *at < index).is_some() {}
            let Some((_, entry)) = log.next_if(|(at, _)| *at == index) else {
                continue;
            };
            let form = StoredForm::of(entry)?;
            if form.entry() != stored {
                return Ok(Compared::Different);
            }
            // Entries that consensus writes for itself are empty in every log.
            if !entry.is_empty() {
                compared = Compared::Same;
            }
        }
    }
}

/// Finds the end of a journal, which is expected `near` this index; `None` if it has nothing that
/// can be read.
pub async fn find_end(
    store: &dyn BlobStore,
    journal: &JournalName,
    near: Index,
    retry: &RetryPolicy,
) -> Result<Option<JournalEnd>, BackupError> {
    find_before(store, journal, near, Index(u64::MAX), retry).await
}

/// The same among the segments that begin before `end`.
pub(crate) async fn find_before(
    store: &dyn BlobStore,
    journal: &JournalName,
    near: Index,
    end: Index,
    retry: &RetryPolicy,
) -> Result<Option<JournalEnd>, BackupError> {
    let (mut range, mut damaged) = ((near.0, end.0), 0);
    while damaged < DAMAGED_MAX {
        let mut names = list_before(store, journal, range, retry).await?.names;
        let Some(earliest) = names.first() else { break };
        range = (earliest.first, earliest.first);
        names.sort_unstable_by_key(|name| std::cmp::Reverse((name.last, name.first)));
        for name in names.into_iter().take(DAMAGED_MAX) {
            if let Ok(segment) = segment::read(store, journal, name, retry).await? {
                let mut walk = segment.walk();
                if walk.pass_until(Index(u64::MAX)).is_ok() {
                    let place = walk.place;
                    return Ok(Some(JournalEnd { segment, place }));
                }
            }
            damaged += 1;
        }
    }
    Ok(None)
}
