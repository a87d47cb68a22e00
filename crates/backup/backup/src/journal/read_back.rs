//! Reads the stored journal back, before somebody needs it.
//!
//! The leader that stores a journal reads its latest segments again while its log still has their
//! entries: damage is then made good ([`Hole`]). Whoever keeps the backups reads all segments later
//! on, in the same parts as the chunks. What is damaged by then is gone, and the journal needs a
//! new backup to go on from. Both mark the segment, from which the planner learns of the gap.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use skep_blob::{BlobError, BlobRef, BlobStore};
use skep_protocol::Index;
use tokio::time::Instant;

use crate::error::BackupError;
use crate::journal::listing::{NO_END, list_from};
use crate::journal::moment::Moment;
use crate::journal::names::{JOURNAL, JournalName, SUSPECT, SegmentName, cover};
use crate::journal::place::LogPlace;
use crate::journal::read::read_journal;
use crate::journal::segment::{self, SegmentDraft, append};
use crate::limits::{SEGMENTS_LISTED_MAX, SEGMENTS_READ_BACK_MAX};
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// A part of a journal that is damaged, between two whole segments.
#[derive(Clone, Debug)]
pub struct Hole {
    journal: JournalName,
    before: LogPlace,
    after: LogPlace,
    /// What is wrong.
    pub reason: String,
}

impl Hole {
    /// The first entry that is needed, and the one after the last.
    pub fn range(&self) -> (Index, Index) {
        (self.before.next, self.after.next)
    }

    /// Stores these entries of the log again. Returns false if they are not the ones that belong
    /// there.
    pub async fn mend(
        &self,
        store: &dyn BlobStore,
        entries: &[(Index, Bytes)],
        retry: &RetryPolicy,
    ) -> Result<bool, BackupError> {
        let partition = self.journal.partition;
        let mut draft = SegmentDraft::after(partition, self.before);
        let mut finished = Vec::new();
        for (index, entry) in entries {
            if draft.is_full() {
                finished.push(draft.finish()?);
                draft = SegmentDraft::after(partition, draft.end());
            }
            if *index != draft.end().next || draft.add(entry).is_err() {
                return Ok(false);
            }
        }
        if draft.is_empty() || !draft.end().is_same(&self.after) {
            return Ok(false);
        }
        finished.push(draft.finish()?);
        for segment in finished {
            append(store, &self.journal, &segment, retry).await?;
        }
        Ok(true)
    }
}

/// What the latest part of a journal is like.
#[derive(Clone, Debug, Default)]
pub struct RecentRead {
    /// What is damaged.
    pub holes: Vec<Hole>,
    /// Where to go on the next time.
    pub next: Index,
    /// Number of names that were listed to find these segments.
    pub listed: usize,
}

/// Reads segments of a journal that have entries from `from` on. A call reads a limited number; the
/// next one goes on.
pub async fn read_recent(
    store: &dyn BlobStore,
    journal: &JournalName,
    from: Index,
    retry: &RetryPolicy,
) -> Result<RecentRead, BackupError> {
    let names = list_from(store, journal, (from.0, NO_END), retry)
        .await?
        .names;
    let listed = names.len();
    let mut read = RecentRead {
        holes: Vec::new(),
        next: from,
        listed,
    };
    let mut before: Option<LogPlace> = None;
    let mut damaged: Option<String> = None;
    for name in names.into_iter().take(SEGMENTS_READ_BACK_MAX) {
        let whole = segment::read(store, journal, name, retry).await?;
        let whole = whole.and_then(|segment| {
            let mut walk = segment.walk();
            let end = Index(segment.last.0 + 1);
            walk.pass_until(end).map_err(|error| error.to_string())?;
            Ok((segment.begin, walk.place))
        });
        match whole {
            Err(reason) => {
                mark(store, &name.path(journal)).await?;
                damaged.get_or_insert(format!("{}: {reason}", name.path(journal)));
            }
            Ok((begin, end)) => {
                // Two leaders may have stored the same entries. A gap without damage is meant to be
                // one.
                if let (Some(reason), Some(before)) = (damaged.take(), before)
                    && begin.next > before.next
                {
                    read.holes.push(Hole {
                        journal: journal.clone(),
                        before,
                        after: begin,
                        reason,
                    });
                }
                read.next = Index(name.last).max(read.next);
                before = before
                    .filter(|before| before.next >= end.next)
                    .or(Some(end));
            }
        }
    }
    Ok(read)
}

/// A segment that cannot be read, and whose entries no other one has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedSegment {
    /// The object.
    pub path: String,
    /// What is wrong with it.
    pub reason: String,
}

/// What was found in some parts of all journals.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SegmentsRead {
    /// The bytes of all segments.
    pub bytes: u64,
    /// Those that are damaged.
    pub damaged: Vec<DamagedSegment>,
}

/// Reads these parts of all journals, at most so many bytes in a second.
pub async fn read_segments(
    store: &dyn BlobStore,
    parts: &BTreeSet<usize>,
    bytes_per_second: u64,
    retry: &RetryPolicy,
) -> Result<SegmentsRead, BackupError> {
    let found = retry.run(|| list_parts(store, parts)).await?;
    let (mut read, begin) = (SegmentsRead::default(), Instant::now());
    for (journal, name) in found {
        read.damaged
            .extend(check_segment(store, &journal, name, retry).await?);
        read.bytes += name.bytes;
        let seconds = read.bytes as f64 / bytes_per_second.max(1) as f64;
        tokio::time::sleep_until(begin + Duration::from_secs_f64(seconds)).await;
    }
    Ok(read)
}

/// Reads a segment, and marks it if it is damaged and no other one has its entries.
pub(crate) async fn check_segment(
    store: &dyn BlobStore,
    journal: &JournalName,
    name: SegmentName,
    retry: &RetryPolicy,
) -> Result<Option<DamagedSegment>, BackupError> {
    let path = name.path(journal);
    let Err(reason) = segment::read(store, journal, name, retry).await? else {
        return Ok(None);
    };
    // It may have been trimmed meanwhile.
    let mut names = list_from(store, journal, (name.first, name.cut), retry)
        .await?
        .names;
    let there = names.len();
    names.retain(|one| one.path(journal) != path);
    let reaches = cover(&names, name.first);
    let is_replaced = reaches.last().is_some_and(|last| last.last >= name.last);
    if names.len() == there || is_replaced {
        return Ok(None);
    }
    retry.run(|| mark(store, &path)).await?;
    Ok(Some(DamagedSegment { path, reason }))
}

/// The segments in these parts of all journals.
pub(crate) async fn list_parts(
    store: &dyn BlobStore,
    parts: &BTreeSet<usize>,
) -> Result<Vec<(JournalName, SegmentName)>, BlobError> {
    let mut found = Vec::new();
    let mut listing = store.list(JOURNAL);
    while let Some(meta) = listing.next().await {
        let meta = meta?;
        let part = usize::from(blake3::hash(meta.path.as_bytes()).as_bytes()[0]);
        let directory = meta.path.rsplit_once('/').map(|(directory, _)| directory);
        let journal = directory.and_then(JournalName::of_directory);
        let name = SegmentName::parse(&meta.path, meta.size);
        if let (true, Some(journal), Some(name)) = (parts.contains(&part), journal, name)
            && found.len() < SEGMENTS_LISTED_MAX
        {
            found.push((journal, name));
        }
    }
    Ok(found)
}

/// Marks a segment, so that the planner checks it before it relies on it.
async fn mark(store: &dyn BlobStore, path: &str) -> Result<(), BlobError> {
    store.put(&format!("{path}{SUSPECT}"), Bytes::new()).await
}

/// Reads the archive of a restore point as a restore does, and marks damaged segments if the store
/// allows it.
pub async fn verify_archive(
    store: &BlobRef,
    moment: &Moment,
    retry: &RetryPolicy,
) -> Result<(), RestoreError> {
    let mut verified = Ok(());
    for manifest in moment.manifests() {
        let partition = manifest.identity.partition;
        match read_journal(store, moment, partition, retry, &mut |_| Ok(())).await {
            Ok(_) => continue,
            Err(error @ RestoreError::JournalDamaged { .. }) => verified = verified.and(Err(error)),
            Err(error) => return Err(error),
        }
        let parts: Vec<_> = moment
            .stretches
            .iter()
            .filter_map(|one| one.part(partition))
            .collect();
        for part in parts {
            for name in &part.names {
                if segment::read(&**store, &part.journal, *name, retry)
                    .await?
                    .is_err()
                {
                    // Read permission is enough for a verification.
                    let _ = mark(&**store, &name.path(&part.journal)).await;
                }
            }
        }
    }
    verified
}
