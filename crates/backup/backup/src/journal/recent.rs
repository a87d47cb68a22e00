//! Caches the segments that a standby has just read: planning a step, applying it and beginning the
//! next one all need the segment with its cut.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use antidote::{Mutex, MutexGuard};
use skep_blob::BlobStore;

use crate::error::BackupError;
use crate::journal::names::{JournalName, SegmentName};
use crate::journal::segment::{self, Segment};
use crate::limits::RECENT_SEGMENT_BYTES_MAX;
use crate::retry::RetryPolicy;

type Entries = VecDeque<(JournalName, SegmentName, Arc<Segment>)>;

/// Segments of one partition that are kept: the first and the last of a step, and one between.
const PER_PARTITION: usize = 3;

/// The source from which segments are read.
#[derive(Clone, Copy)]
pub(crate) struct Segments<'a> {
    pub(crate) store: &'a dyn BlobStore,
    pub(crate) recent: &'a RecentSegments,
    pub(crate) retry: &'a RetryPolicy,
}

/// Decoded segments. Clones share them.
#[derive(Clone, Default)]
pub struct RecentSegments(Arc<Mutex<Entries>>);

impl fmt::Debug for RecentSegments {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RecentSegments")
    }
}

impl RecentSegments {
    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.0.lock()
    }

    /// Like [`segment::read`].
    pub(crate) async fn read(
        &self,
        store: &dyn BlobStore,
        journal: &JournalName,
        name: SegmentName,
        retry: &RetryPolicy,
    ) -> Result<Result<Arc<Segment>, String>, BackupError> {
        let kept = (self.entries().iter())
            .find(|one| (&one.0, one.1) == (journal, name))
            .map(|one| Arc::clone(&one.2));
        match kept {
            Some(segment) => Ok(Ok(segment)),
            None => Ok(segment::read(store, journal, name, retry)
                .await?
                .map(Arc::new)),
        }
    }

    pub(crate) fn keep(&self, journal: &JournalName, name: SegmentName, segment: &Arc<Segment>) {
        let mut entries = self.entries();
        entries.retain(|one| (&one.0, one.1) != (journal, name));
        entries.push_front((journal.clone(), name, Arc::clone(segment)));
        let (mut own, mut bytes) = (0, 0);
        entries.retain(|(other, _, segment)| {
            let is_own = other.partition == journal.partition;
            own += usize::from(is_own);
            if is_own && own > PER_PARTITION {
                return false;
            }
            bytes += segment.raw_bytes();
            bytes <= RECENT_SEGMENT_BYTES_MAX
        });
    }
}
