//! Reads a partition's archive by record position, along the ancestry of a log.
//!
//! Unlike a restore, it needs no base backup and continues after a gap: the caller sees the
//! positions jump.

use std::iter::successors;

use bytes::Bytes;
use skep_blob::BlobRef;
use skep_protocol::{CutId, Index, Position};

use crate::error::BackupError;
use crate::format::manifest::PartitionManifest;
use crate::history::timeline::{History, Origin, Rollback, Timeline};
use crate::ids::{COUNTING, PartitionId};
use crate::journal::growth::{Growth, growths};
use crate::journal::listing::{list_from, list_next, list_page};
use crate::journal::names::{JournalName, cover};
use crate::journal::place::LogPlace;
use crate::journal::reader::{End, OnGap, Outcome, Progress, Reader, Start};
use crate::journal::recent::Segments;
use crate::journal::segment::{self, Segment};
use crate::journal::survey::FIRST_OF_RESTORED;
use crate::journal::{JournalEnd, RecentSegments, find_end};
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// The archive of one partition, as seen from one log.
pub struct Ancestry {
    /// The backup store.
    pub store: BlobRef,
    /// Its timelines.
    pub history: History,
    /// The key of the log.
    pub log: String,
    /// The partition.
    pub partition: PartitionId,
}

/// The part of the ancestry that one log has written.
struct Leg {
    number: u32,
    journal: JournalName,
    until: Position,
}

/// Consecutive applied batches of one log.
pub struct LogBatches {
    /// The key of the log.
    pub log: String,
    /// The number of the timeline in which it began.
    pub number: u32,
    /// The encoded entries, each with the place after it.
    pub batches: Vec<(Bytes, LogPlace)>,
}

/// A position in the ancestry. It holds one segment in memory at a time.
pub struct AncestryReader {
    ancestry: Ancestry,
    /// The newest first.
    legs: Vec<Leg>,
    after: Position,
    /// Of the oldest leg, once its start is found.
    reader: Option<Reader>,
    /// The position before the first records that the archive lacks.
    gap: Option<Position>,
}

impl Ancestry {
    /// The first timeline of a log and of each log that it descends from.
    pub(super) fn chain(&self, log: &str) -> Vec<&Timeline> {
        let history = &self.history;
        let parent = |first: &&Timeline| history.first_of(&history.get(first.parent?)?.log);
        successors(history.first_of(log), parent).collect()
    }

    /// Whether this log descends from another.
    pub fn descends_from(&self, other: &str) -> bool {
        self.chain(&self.log).iter().any(|one| one.log == other)
    }

    /// The position up to which another log has the same records, if that is known.
    pub async fn agreement(&self, other: &str) -> Result<Option<Position>, RestoreError> {
        let (ours, theirs) = (self.chain(&self.log), self.chain(other));
        let Some(common) = ours.iter().find(|one| theirs.contains(one)) else {
            return Ok(None);
        };
        let mut agreed = Some(Position(i64::MAX));
        for first in ours.iter().chain(&theirs) {
            if first.number > common.number {
                agreed = agreed.min(self.branch_point(first).await?);
            }
        }
        Ok(agreed)
    }

    /// The position of the last record that a log has inherited.
    async fn branch_point(&self, first: &Timeline) -> Result<Option<Position>, RestoreError> {
        let (store, retry) = (&*self.store, &RetryPolicy::never());
        if let Some(rollback) = &first.rollback {
            return self.end_of_copy(rollback).await;
        }
        let Some(origin) = &first.origin else {
            return Ok(None);
        };
        if self.is_absent_at(origin).await? {
            // A partition with its number that the parent has added later is another one.
            return Ok(Some(Position(0)));
        }
        if let Some(own) = self.probe(&self.journal(&first.log).await?, 0).await?
            && own.begin.next <= FIRST_OF_RESTORED
        {
            return Ok(Some(own.begin.position));
        }
        let base =
            match PartitionManifest::read(store, origin.backup_id, self.partition, retry).await {
                Err(BackupError::Damaged { .. }) => None,
                read => read?.map(|(manifest, _)| manifest),
            };
        let Some(parent) = origin.from.as_ref().filter(|_| origin.cut != 0) else {
            return Ok(base.map(|base| Position(base.identity.checkpoint_position.cast_signed())));
        };
        let journal = self.journal(parent).await?;
        let start = base
            .and_then(|base| base.log)
            .filter(|log| log.timeline == *parent);
        let mut from = start.map_or(0, |log| log.index);
        loop {
            let names = list_next(store, &journal, from, retry).await?;
            if let Some(name) = names.iter().find(|name| name.cut.0 >= origin.cut) {
                // After trimming or a gap, a later cut would be mistaken for the branch point.
                let is_reached = cover(&names, from)
                    .last()
                    .is_some_and(|last| last.last >= name.last);
                let read = segment::read(store, &journal, *name, retry).await?;
                return Ok(read.ok().and_then(|segment| {
                    let cut = segment.cuts.iter().find(|cut| cut.id.0 >= origin.cut)?;
                    let mut walk = segment.walk();
                    walk.pass_until(cut.index).ok()?;
                    (is_reached || cut.id.0 == origin.cut).then_some(walk.place.position)
                }));
            }
            let Some(last) = names.last() else {
                return Ok(None);
            };
            from = last.last.saturating_add(1);
        }
    }

    /// The position before the partition's first record. It is not 0 if a restore has added the
    /// partition, which then continues the positions of partition 1.
    pub async fn beginning(&self) -> Result<Position, RestoreError> {
        if let Some(leg) = self.legs(Position(0)).await?.last()
            && let Some(Timeline {
                origin: Some(origin),
                ..
            }) = self.history.get(leg.number)
            && self.is_absent_at(origin).await?
            && let Some(first) = self.probe(&leg.journal, 0).await?
            && first.begin.next <= FIRST_OF_RESTORED
        {
            return Ok(first.begin.position);
        }
        Ok(Position(0))
    }

    /// Whether the store shows that partition 1 does not count the partition at a branch point.
    async fn is_absent_at(&self, origin: &Origin) -> Result<bool, RestoreError> {
        let (store, retry) = (&*self.store, &RetryPolicy::never());
        if self.partition == COUNTING {
            return Ok(false);
        }
        let base = match PartitionManifest::read(store, origin.backup_id, COUNTING, retry).await {
            Ok(Some((base, _))) => base,
            Ok(None) | Err(BackupError::Damaged { .. }) => return Ok(false),
            Err(error) => return Err(error.into()),
        };
        let lacks = |count| self.partition.0 > count;
        let Some(parent) = origin.from.as_ref().filter(|_| origin.cut != 0) else {
            return Ok(lacks(base.identity.partition_count));
        };
        let first = self.history.first_of(parent);
        let restored = first.and_then(|first| first.origin.as_ref());
        let count = restored.map_or(0, |origin| origin.partition_count);
        let count = count.max(base.identity.partition_count);
        if !lacks(count) {
            return Ok(false);
        }
        let checkpoint = base.log.filter(|log| log.timeline == *parent);
        let from = checkpoint.map_or(FIRST_OF_RESTORED.0, |log| log.index + 1);
        let (journal, cut) = (JournalName::first(parent, COUNTING), CutId(origin.cut));
        let listed = list_from(store, &journal, (from, cut), retry).await?;
        let names = cover(&listed.names, from);
        let adds = |one: &Growth| one.after < cut && one.added.contains(&self.partition.0);
        let is_reached = names.iter().any(|name| name.cut >= cut);
        Ok(is_reached && !growths(&names, count).iter().any(adds))
    }

    /// The last archived position that an older copy of a data directory had.
    async fn end_of_copy(&self, rollback: &Rollback) -> Result<Option<Position>, RestoreError> {
        let Some(end) = rollback.ends.get(&self.partition.0).copied().map(Index) else {
            return Ok(None);
        };
        let journal = self.journal(&rollback.from).await?;
        // The copy may be of any of the logs that were archived under this key.
        if journal.life > 0 {
            return Ok(None);
        }
        let found = self.seek(&journal, |place| place.next <= end).await?;
        Ok(found.and_then(|segment| {
            let mut walk = segment.walk();
            walk.pass_until(end).ok().map(|()| walk.place.position)
        }))
    }

    async fn journal(&self, log: &str) -> Result<JournalName, RestoreError> {
        let all =
            JournalName::all(&*self.store, log, self.partition, &RetryPolicy::never()).await?;
        let latest = all.into_iter().next();
        Ok(latest.unwrap_or_else(|| JournalName::first(log, self.partition)))
    }

    /// The logs that have written the records after a position, the newest first.
    async fn legs(&self, after: Position) -> Result<Vec<Leg>, RestoreError> {
        let (mut legs, mut until) = (Vec::new(), Position(i64::MAX));
        let before = |first: &&Timeline| {
            let log = match &first.rollback {
                Some(rollback) => &rollback.from,
                None => &self.history.get(first.parent?)?.log,
            };
            self.history
                .first_of(log)
                .filter(|one| one.number < first.number)
        };
        let all = Vec::from_iter(successors(self.history.first_of(&self.log), before));
        for first in all {
            legs.push(Leg {
                number: first.number,
                journal: self.journal(&first.log).await?,
                until,
            });
            match self.branch_point(first).await? {
                Some(branch) if branch > after => until = until.min(branch),
                _ => break,
            }
        }
        Ok(legs)
    }

    /// The first readable segment that begins at or after an index.
    async fn probe(
        &self,
        journal: &JournalName,
        from: u64,
    ) -> Result<Option<Segment>, RestoreError> {
        let (store, retry) = (&*self.store, &RetryPolicy::never());
        for name in list_page(store, journal, from, retry).await? {
            if let Ok(segment) = segment::read(store, journal, name, retry).await? {
                return Ok(Some(segment));
            }
        }
        Ok(None)
    }

    /// The last segment whose beginning `is_before`, by an exponential and then a binary search.
    async fn seek(
        &self,
        journal: &JournalName,
        is_before: impl Fn(&LogPlace) -> bool,
    ) -> Result<Option<Segment>, RestoreError> {
        let (mut found, mut low, mut high) = (None, 0_u64, u64::MAX);
        while low < high {
            let middle = low.midpoint(high).min(low.saturating_mul(4));
            match self.probe(journal, middle).await? {
                Some(segment) if is_before(&segment.begin) => {
                    low = segment.last.0.saturating_add(1);
                    found = Some(segment);
                }
                _ => high = middle,
            }
        }
        // The search passes over a segment of another leader that begins within this one.
        let (store, retry) = (&*self.store, &RetryPolicy::never());
        for name in cover(&list_next(store, journal, low, retry).await?, low) {
            match segment::read(store, journal, name, retry).await? {
                Ok(segment) if is_before(&segment.begin) => found = Some(segment),
                _ => break,
            }
        }
        Ok(found)
    }

    /// The position before the first archived batch at or after a time; `None` for an empty archive.
    pub async fn position_before(&self, time: i64) -> Result<Option<Position>, RestoreError> {
        let mut oldest = None;
        for leg in self.legs(Position(0)).await? {
            if let Some(segment) = self.seek(&leg.journal, |place| place.time < time).await? {
                let (mut walk, mut before) = (segment.walk(), segment.begin.position);
                while matches!(walk.pass(), Ok(Some(_))) && walk.place.time < time {
                    before = walk.place.position;
                }
                return Ok(Some(before.min(leg.until)));
            }
            let first = self.probe(&leg.journal, 0).await?;
            oldest = first
                .map(|first| first.begin.position.min(leg.until))
                .or(oldest);
        }
        Ok(oldest)
    }

    /// An index before which every entry of this log from `from` on is archived.
    pub async fn archived_until(&self, from: Index) -> Result<Index, RestoreError> {
        let journal = self.journal(&self.log).await?;
        let names = list_next(&*self.store, &journal, from.0, &RetryPolicy::never()).await?;
        Ok(cover(&names, from.0)
            .last()
            .map_or(from, |name| Index(name.last + 1)))
    }

    /// The end of this log's archive, which is expected near an index.
    pub async fn end(&self, near: Index) -> Result<Option<JournalEnd>, RestoreError> {
        let journal = self.journal(&self.log).await?;
        Ok(find_end(&*self.store, &journal, near, &RetryPolicy::never()).await?)
    }

    /// Starts to read the batches after a position.
    pub async fn read_after(self, after: Position) -> Result<AncestryReader, RestoreError> {
        Ok(AncestryReader {
            legs: self.legs(after).await?,
            ancestry: self,
            after,
            reader: None,
            gap: None,
        })
    }
}

impl AncestryReader {
    /// The position after which records were first left out, because they are absent or damaged.
    pub fn gap(&self) -> Option<Position> {
        self.gap
    }

    /// The batches of the next segment; `None` if nothing more is archived yet.
    pub async fn read(&mut self) -> Result<Option<LogBatches>, RestoreError> {
        let source = Segments {
            store: &*self.ancestry.store,
            recent: &RecentSegments::default(),
            retry: &RetryPolicy::never(),
        };
        while let Some(leg) = self.legs.last() {
            let reader = if let Some(reader) = &mut self.reader {
                reader
            } else {
                let after = self.after;
                let found = self
                    .ancestry
                    .seek(&leg.journal, |place| place.position <= after);
                let start =
                    Start::Index(found.await?.map_or(Index(0), |segment| segment.begin.next));
                self.reader.insert(Reader::new(
                    leg.journal.clone(),
                    start,
                    End::Position(leg.until),
                    OnGap::Skip,
                ))
            };
            let mut read = LogBatches {
                log: leg.journal.timeline.clone(),
                number: leg.number,
                batches: Vec::new(),
            };
            let mut visit = |entry: Bytes, after: &Progress| {
                if after.place.position > self.after {
                    let header = skep_protocol::LogEntry::decode_header(&entry)
                        .ok()
                        .flatten();
                    if header.is_none_or(|header| header.first_position > self.after.next()) {
                        self.gap.get_or_insert(self.after);
                    }
                    self.after = after.place.position;
                    read.batches.push((entry, after.place));
                }
                Ok(())
            };
            match reader.read(source, 1, &mut visit).await? {
                Outcome::More => {}
                _ if self.legs.len() == 1 => {
                    // No later record shows that the last segments were left out.
                    if reader.has_skipped_damage() {
                        self.gap.get_or_insert(self.after);
                    }
                    break;
                }
                _ => {
                    self.legs.pop();
                    self.reader = None;
                }
            }
            if !read.batches.is_empty() {
                return Ok(Some(read));
            }
        }
        Ok(None)
    }
}
