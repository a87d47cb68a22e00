//! Reads the log archive of one partition from a backup to the last stored entry.
//!
//! It continues past cuts and later backups, so its states are not consistent with those of other
//! partitions. At the end, it can be polled for newly archived entries.

use std::collections::VecDeque;

use bytes::Bytes;
use futures::future::try_join_all;
use skep_blob::BlobStore;
use skep_protocol::{CutId, DecodeError, Index, LogEntry};

use crate::format::manifest::PartitionManifest;
use crate::journal::listing::list_next;
use crate::journal::moment::Moment;
use crate::journal::names::{JournalName, SegmentName, cover};
use crate::journal::place::{Effect, LogPlace};
use crate::journal::segment::{self, Segment};
use crate::limits::SEGMENT_READS;
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// The result of advancing a [`JournalCursor`].
#[derive(Debug)]
pub enum NextBatches {
    /// The next applied batches, as encoded log entries.
    Batches(Vec<Bytes>),
    /// Nothing more is stored yet.
    End,
    /// The next entry is missing or damaged, for this reason.
    Gap(String),
}

/// The archive of one timeline.
struct Leg {
    journal: JournalName,
    place: LogPlace,
    /// Where the next timeline branches off.
    branch: Option<CutId>,
    listed: VecDeque<SegmentName>,
    fetched: VecDeque<(SegmentName, Result<Segment, String>)>,
    damaged: Vec<SegmentName>,
}

/// A position in the log archive of a partition.
pub struct JournalCursor<'a> {
    store: &'a dyn BlobStore,
    manifest: &'a PartitionManifest,
    retry: RetryPolicy,
    legs: VecDeque<Leg>,
}

impl<'a> JournalCursor<'a> {
    /// Starts at a backup. It follows the timelines of `moment`, which must have this base.
    pub fn new(
        store: &'a dyn BlobStore,
        manifest: &'a PartitionManifest,
        moment: Option<&Moment>,
        retry: RetryPolicy,
    ) -> Self {
        let stretches = moment.iter().flat_map(|moment| &moment.stretches);
        let legs = stretches.filter_map(|stretch| {
            let part = stretch.part(manifest.identity.partition)?;
            Some(Leg::new(
                part.journal.clone(),
                part.start,
                Some(stretch.cut),
            ))
        });
        let mut legs: VecDeque<Leg> = legs.collect();
        if let Some(last) = legs.back_mut() {
            last.branch = None;
        }
        JournalCursor {
            store,
            manifest,
            retry,
            legs,
        }
    }

    /// Reads the next segment.
    pub async fn advance(&mut self) -> Result<NextBatches, RestoreError> {
        if self.legs.is_empty() {
            let found = self.locate().await?;
            self.legs.extend(found);
        }
        let Some(leg) = self.legs.front_mut() else {
            return Ok(NextBatches::End);
        };
        loop {
            let from = leg.place.next;
            if leg.fetched.is_empty() && leg.listed.is_empty() {
                let mut names = list_next(self.store, &leg.journal, from.0, &self.retry).await?;
                if names.is_empty() && leg.branch.is_none() {
                    return Ok(NextBatches::End);
                }
                names.retain(|name| !leg.damaged.contains(name));
                leg.listed = cover(&names, from.0).into();
            }
            if leg.fetched.is_empty() {
                let count = leg.listed.len().min(SEGMENT_READS);
                let names: Vec<_> = leg.listed.drain(..count).collect();
                let reads = names
                    .iter()
                    .map(|name| segment::read(self.store, &leg.journal, *name, &self.retry));
                let segments = try_join_all(reads).await?;
                leg.fetched = names.into_iter().zip(segments).collect();
            }
            let Some((name, segment)) = leg.fetched.pop_front() else {
                let directory = leg.journal.directory();
                return Ok(NextBatches::Gap(format!(
                    "entry {from} of {directory} is missing or damaged"
                )));
            };
            if let Ok(Ok((batches, has_branched))) = segment.map(|segment| leg.follow(&segment)) {
                if has_branched {
                    self.legs.pop_front();
                }
                return Ok(NextBatches::Batches(batches));
            }
            // Another leader may have stored the same entries.
            leg.damaged.push(name);
            leg.listed.clear();
            leg.fetched.clear();
        }
    }

    /// Finds the archive that continues the backup.
    async fn locate(&self) -> Result<Option<Leg>, RestoreError> {
        let (store, retry, identity) = (self.store, &self.retry, &self.manifest.identity);
        let Some(log) = &self.manifest.log else {
            return Ok(None);
        };
        let from = log.index + 1;
        for journal in JournalName::all(store, &log.timeline, identity.partition, retry).await? {
            let names = list_next(store, &journal, from, retry).await?;
            for name in names.into_iter().take_while(|name| name.first <= from) {
                let Ok(segment) = segment::read(store, &journal, name, retry).await? else {
                    continue;
                };
                let mut walk = segment.walk();
                let time = self.manifest.checkpoint_time_ms;
                if walk.pass_until(Index(from)).is_ok()
                    && walk.place.epoch.0 == identity.epoch
                    && walk.place.position.0 as u64 == identity.checkpoint_position
                    && time.is_none_or(|time| time == walk.place.time.max(0) as u64)
                {
                    return Ok(Some(Leg::new(journal, walk.place, None)));
                }
            }
        }
        Ok(None)
    }
}

impl Leg {
    fn new(journal: JournalName, place: LogPlace, branch: Option<CutId>) -> Leg {
        Leg {
            journal,
            place,
            branch,
            listed: VecDeque::new(),
            fetched: VecDeque::new(),
            damaged: Vec::new(),
        }
    }

    /// Returns the segment's batches after the current place, and whether they reach the branch point.
    fn follow(&mut self, segment: &Segment) -> Result<(Vec<Bytes>, bool), DecodeError> {
        let mut walk = segment.walk();
        walk.pass_until(self.place.next)?;
        if !walk.place.is_same(&self.place) {
            return Err(DecodeError::invalid("journal", "a segment of another log"));
        }
        let mut cuts = segment
            .cuts
            .iter()
            .filter(|cut| cut.index >= self.place.next);
        let end = self
            .branch
            .and_then(|branch| cuts.find(|cut| cut.id >= branch));
        let mut batches = Vec::new();
        while end.is_none_or(|end| end.index != walk.place.next)
            && let Some((entry, effect)) = walk.pass()?
        {
            if effect == Effect::Batch {
                batches.push(LogEntry::pack(entry.bytes())?);
            }
        }
        self.place = walk.place;
        Ok((batches, end.is_some()))
    }
}
