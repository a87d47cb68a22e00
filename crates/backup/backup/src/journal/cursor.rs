//! Reads the log archive of one partition from a backup to the last stored entry.
//!
//! It continues past cuts and later backups, so its states are not consistent with those of other
//! partitions. At the end, it can be polled for newly archived entries.

use bytes::Bytes;
use skep_blob::BlobStore;

use crate::format::manifest::PartitionManifest;
use crate::journal::mark::Mark;
use crate::journal::moment::Moment;
use crate::journal::names::JournalName;
use crate::journal::reader::{End, OnGap, Outcome, Progress, Reader, Start};
use crate::journal::recent::{RecentSegments, Segments};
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

/// A position in the log archive of a partition.
pub struct JournalCursor<'a> {
    store: &'a dyn BlobStore,
    manifest: &'a PartitionManifest,
    retry: RetryPolicy,
    /// One for each timeline, the newest first.
    readers: Vec<Reader>,
    /// Read, but not returned yet.
    batches: Vec<Bytes>,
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
        let mut readers = Vec::new();
        for stretch in stretches.rev() {
            if let Some(part) = stretch.part(manifest.identity.partition) {
                let end = readers.first().map_or(End::Open, |_| End::Cut(stretch.cut));
                readers.push(Reader::new(
                    part.journal.clone(),
                    Start::Place(part.start),
                    end,
                    OnGap::Stop,
                ));
            }
        }
        JournalCursor {
            store,
            manifest,
            retry,
            readers,
            batches: Vec::new(),
        }
    }

    /// Reads the next segments.
    pub async fn advance(&mut self) -> Result<NextBatches, RestoreError> {
        let source = Segments {
            store: self.store,
            recent: &RecentSegments::default(),
            retry: &{ self.retry },
        };
        if self.readers.is_empty() {
            self.locate(source).await?;
        } else if self.batches.is_empty()
            && let [newer @ .., reader] = &mut self.readers[..]
        {
            match reader
                .read(source, SEGMENT_READS, &mut collect(&mut self.batches))
                .await?
            {
                Outcome::More => {}
                Outcome::Reached => drop(self.readers.pop()),
                Outcome::Exhausted if newer.is_empty() => return Ok(NextBatches::End),
                Outcome::Exhausted => return Ok(NextBatches::Gap(reader.missing())),
                Outcome::Gap(reason) | Outcome::Rejected(reason) => {
                    return Ok(NextBatches::Gap(reason));
                }
            }
        }
        Ok(match self.readers.is_empty() {
            true => NextBatches::End,
            false => NextBatches::Batches(std::mem::take(&mut self.batches)),
        })
    }

    /// Finds the archive that continues the backup, and reads its first segment.
    async fn locate(&mut self, source: Segments<'_>) -> Result<(), RestoreError> {
        let Some((log, mark)) = self
            .manifest
            .log
            .as_ref()
            .zip(Mark::of_checkpoint(self.manifest))
        else {
            return Ok(());
        };
        let partition = self.manifest.identity.partition;
        for journal in
            JournalName::all(source.store, &log.timeline, partition, source.retry).await?
        {
            let mut reader = Reader::new(journal, Start::Mark(mark), End::Open, OnGap::Stop);
            while matches!(
                reader
                    .read(source, 1, &mut collect(&mut self.batches))
                    .await?,
                Outcome::More
            ) {
                if reader.progress().is_some() {
                    self.readers.push(reader);
                    return Ok(());
                }
            }
        }
        Ok(())
    }
}

fn collect(batches: &mut Vec<Bytes>) -> impl FnMut(Bytes, &Progress) -> Result<(), String> {
    |entry, _| {
        batches.push(entry);
        Ok(())
    }
}
