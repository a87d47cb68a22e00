//! Copies the journal behind a backup, so that the copy can be restored to later moments, too.
//!
//! Segments never change, and each is of use if those before it are there. So they are copied in
//! order, and the next copy goes on behind them. What was stored before the backup began belongs to
//! earlier ones; as when the journal is trimmed, a day is more than clocks differ.

use std::collections::BTreeSet;
use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::{BlobErrorKind, BlobRef, list_sorted};

use super::{Copy, CopyError, CopyReport, Part};
use crate::background;
use crate::error::BackupError;
use crate::ids::PartitionId;
use crate::journal::JournalName;
use crate::journal::names::SegmentName;
use crate::journal::segment::Segment;
use crate::journal::timelines::{TIMELINES, read_origins};
use crate::limits::{SEGMENTS_LISTED_MAX, TIMELINES_MAX};

const MARGIN: Duration = Duration::from_secs(24 * 60 * 60);

impl Copy<'_> {
    /// Copies the segments behind the backup's checkpoints, those of clusters that were restored
    /// from there, and how these began.
    pub(super) async fn journal(
        &self,
        parts: &[Part],
        report: &mut CopyReport,
    ) -> Result<(), CopyError> {
        for timeline in self.lives(parts).await? {
            for part in parts {
                self.journal_of(part, &timeline, report).await?;
            }
        }
        self.timelines().await
    }

    /// The timelines that go on from the backup: its own, and those of restored clusters, which may
    /// have no backup of their own yet.
    async fn lives(&self, parts: &[Part]) -> Result<BTreeSet<String>, CopyError> {
        let own = parts.iter().filter_map(|part| part.manifest.log.as_ref());
        let mut lives: BTreeSet<String> = own.map(|log| log.timeline.clone()).collect();
        let origins = read_origins(self.from.as_ref(), &self.options.retry).await;
        // The earliest first: a restored cluster may have been restored again.
        for origin in origins.map_err(CopyError::Source)?.into_iter().rev() {
            let from = origin.from.as_ref();
            if origin.backup_id == self.backup || from.is_some_and(|from| lives.contains(from)) {
                lives.insert(origin.timeline);
            }
        }
        Ok(lives)
    }

    /// Copies what the other store lacks of a partition's journal since the backup.
    async fn journal_of(
        &self,
        part: &Part,
        timeline: &str,
        report: &mut CopyReport,
    ) -> Result<(), CopyError> {
        let partition = part.manifest.identity.partition;
        let began = UNIX_EPOCH + Duration::from_millis(part.manifest.created_at_ms);
        let since = began.checked_sub(MARGIN).unwrap_or(UNIX_EPOCH);
        let (from, retry) = (self.from.as_ref(), &self.options.retry);
        let journals = JournalName::all(from, timeline, partition, retry).await;
        for journal in journals.map_err(CopyError::source)?.iter().rev() {
            let list = |store: &BlobRef| {
                let (store, directory) = (store.clone(), journal.directory());
                async move {
                    let list = || list_sorted(&*store, &directory, SEGMENTS_LISTED_MAX);
                    retry.run(list).await
                }
            };
            let there = list(self.to).await.map_err(CopyError::target)?;
            let there: Vec<_> = there.iter().map(|meta| (&meta.path, meta.size)).collect();
            let mut missing = list(self.from).await.map_err(CopyError::source)?;
            missing.retain(|meta| {
                let is_there = there.binary_search(&(&meta.path, meta.size)).is_ok();
                meta.modified >= since && !is_there
            });
            let copies = stream::iter(missing);
            let copies = copies.map(|meta| self.segment(partition, meta.path, meta.size));
            let mut copies = copies.buffered(self.options.parallelism);
            while let Some(bytes) = copies.try_next().await? {
                report.segments += u64::from(bytes > 0);
                report.bytes_copied += bytes;
            }
        }
        Ok(())
    }

    /// Copies one segment; 0 if the object is none of ours.
    async fn segment(
        &self,
        partition: PartitionId,
        path: String,
        size: u64,
    ) -> Result<u64, CopyError> {
        let Some(name) = SegmentName::parse(&path, size) else {
            return Ok(0);
        };
        let bytes = self.get(&path).await?;
        let object = bytes.clone();
        let check = move || Segment::decode(partition, &name, &object).map(drop);
        let checked = background::run(check).await.map_err(CopyError::source)?;
        if let Err(detail) = checked {
            return Err(CopyError::Source(BackupError::Damaged { path, detail }));
        }
        self.put(&path, &bytes).await?;
        Ok(bytes.len() as u64)
    }

    async fn timelines(&self) -> Result<(), CopyError> {
        let list = |store: &BlobRef| {
            let store = store.clone();
            async move {
                let list = || list_sorted(store.as_ref(), TIMELINES, TIMELINES_MAX);
                self.options.retry.run(list).await
            }
        };
        let theirs = list(self.to).await.map_err(CopyError::target)?;
        for meta in list(self.from).await.map_err(CopyError::source)? {
            if theirs.iter().all(|there| there.path != meta.path) {
                let bytes = self.get(&meta.path).await?;
                self.put(&meta.path, &bytes).await?;
            }
        }
        Ok(())
    }

    async fn get(&self, path: &str) -> Result<Bytes, CopyError> {
        let retry = &self.options.retry;
        match retry.run(|| self.from.get(path)).await {
            // The backup was deleted, and with it what continues it.
            Err(error) if error.kind() == BlobErrorKind::NotFound => {
                let backup = self.backup;
                Err(CopyError::Source(BackupError::Deleted { backup }))
            }
            read => read.map_err(CopyError::source),
        }
    }

    pub(super) async fn put(&self, path: &str, bytes: &Bytes) -> Result<(), CopyError> {
        let put = self.options.retry.run(|| self.to.put(path, bytes.clone()));
        put.await.map_err(CopyError::target)
    }
}
