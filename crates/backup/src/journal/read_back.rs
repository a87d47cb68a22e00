//! Reads the stored journal back, before somebody needs it.
//!
//! The leader that stores a journal reads its latest segments again while its log still has their
//! entries: damage is then made good ([`Hole`]). Whoever keeps the backups reads all segments later
//! on, in the same parts as the chunks. What is damaged by then is gone, and the journal needs a
//! new backup to go on from ([`SegmentsRead::needs_base`]).

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use skep_blob::{BlobError, BlobStore};
use skep_protocol::Index;
use tokio::time::Instant;

use crate::error::BackupError;
use crate::ids::{BackupId, PartitionId};
use crate::inventory::status::read_backup;
use crate::journal::names::{JOURNAL, JournalName, SegmentName, cover, list_counted, list_from};
use crate::journal::place::LogPlace;
use crate::journal::segment::{self, SegmentDraft, append};
use crate::journal::trim::present_timeline;
use crate::limits::{SEGMENTS_LISTED_MAX, SEGMENTS_READ_BACK_MAX};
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
    let (names, listed) = list_counted(store, journal, from.0, retry).await?;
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
    journal: JournalName,
    last: u64,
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
        let path = name.path(&journal);
        if let Err(reason) = segment::read(store, &journal, name, retry).await? {
            // It may have been trimmed meanwhile.
            let mut names = list_from(store, &journal, name.first, retry).await?;
            let there = names.len();
            names.retain(|one| one.path(&journal) != path);
            let reaches = cover(&names, name.first);
            let is_replaced = reaches.last().is_some_and(|last| last.last >= name.last);
            if names.len() < there && !is_replaced {
                read.damaged.push(DamagedSegment {
                    path,
                    reason,
                    last: name.last,
                    journal,
                });
            }
        }
        read.bytes += name.bytes;
        let seconds = read.bytes as f64 / bytes_per_second.max(1) as f64;
        tokio::time::sleep_until(begin + Duration::from_secs_f64(seconds)).await;
    }
    Ok(read)
}

async fn list_parts(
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

impl SegmentsRead {
    /// Whether the present cluster needs something behind its newest backup that is damaged.
    pub async fn needs_base(
        &self,
        store: &dyn BlobStore,
        newest: Option<BackupId>,
        retry: &RetryPolicy,
    ) -> Result<bool, BackupError> {
        let present = present_timeline(store, retry).await?;
        let mut own = self.damaged.clone();
        own.retain(|one| Some(&one.journal.timeline) == present.as_ref());
        if own.is_empty() {
            return Ok(false);
        }
        let manifests = match newest {
            Some(newest) => read_backup(store, newest, retry).await?.1,
            None => Vec::new(),
        };
        // The entries up to this one are in the backup.
        let backed_up = |timeline: &str, partition: PartitionId| {
            let mut manifests = manifests.iter();
            let manifest = manifests.find(|one| one.identity.partition == partition)?;
            let log = manifest.log.as_ref()?;
            (log.timeline == timeline).then_some(log.index)
        };
        Ok(own.iter().any(|one| {
            let index = backed_up(&one.journal.timeline, one.journal.partition);
            index.is_none_or(|index| one.last > index)
        }))
    }
}
