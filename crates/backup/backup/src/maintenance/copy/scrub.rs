//! Reads a copy back, since no broker scrubs the other store, and repairs it from the source.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::BlobErrorKind;

use super::journal::ArchiveCopy;
use super::{Copy, CopyError, CopyReport, Needed};
use crate::chunk::StoredObject;
use crate::error::BackupError;
use crate::format::layout::CHUNKS;
use crate::inventory::fetch::{DamageKind, FetchError, fetch_checked};
use crate::inventory::listing::list_names;
use crate::inventory::status::{all_backups, read_backup, verified};
use crate::journal::names::{JournalName, SUSPECT, SegmentName};
use crate::journal::read_back::{check_segment, list_parts};
use crate::limits::CHUNK_OBJECTS_MAX;
use crate::maintenance::damage::{Finding, record_finding};
use crate::maintenance::read_back::PARTS;

impl Copy<'_> {
    /// Checks what earlier copies have left there: the backup's chunks, and the whole log archive.
    pub(super) async fn scrub(
        &self,
        archive: &ArchiveCopy<'_>,
        report: &mut CopyReport,
    ) -> Result<(), CopyError> {
        let (to, retry) = (self.to.as_ref(), &self.options.retry);
        if !self.needs_scrub().await? {
            return Ok(());
        }
        let parts = BTreeSet::from_iter(0..PARTS);
        let segments = retry.run(|| list_parts(to, &parts)).await;
        let segments = segments.map_err(CopyError::target)?;
        if report.there == 0 && segments.is_empty() {
            return Ok(());
        }
        let checks = stream::iter(segments).map(|one| self.scrub_segment(archive, one));
        let checks = checks.buffer_unordered(self.options.parallelism);
        let mut results: Vec<Checked> = checks.try_collect().await?;
        let of_chunks = self.scrub_chunks().await?;
        if !of_chunks.contains(&Checked::Archived) {
            let (finding, now_ms) = (Finding::Complete(&[]), self.options.now_ms);
            let recorded = record_finding(to, self.backup, finding, now_ms, retry).await;
            recorded.map_err(CopyError::Target)?;
        }
        results.extend(of_chunks);
        let count = |wanted| results.iter().filter(|it| **it == wanted).count() as u64;
        report.repaired = count(Checked::Repaired);
        report.gaps += count(Checked::Lost);
        Ok(())
    }

    async fn scrub_segment(
        &self,
        archive: &ArchiveCopy<'_>,
        (journal, name): (JournalName, SegmentName),
    ) -> Result<Checked, CopyError> {
        let (to, retry) = (self.to.as_ref(), &self.options.retry);
        let damaged = match check_segment(to, &journal, name, retry).await {
            Ok(None) => return Ok(Checked::Sound),
            Ok(Some(damaged)) => damaged,
            Err(BackupError::Store(error)) if error.kind() == BlobErrorKind::Archived => {
                return Ok(Checked::Archived);
            }
            Err(error) => return Err(CopyError::Target(error)),
        };
        match archive.segment(&journal, name).await {
            Err(CopyError::Source(BackupError::Damaged { .. } | BackupError::Deleted { .. })) => {
                return Ok(Checked::Lost);
            }
            copied => copied?,
        };
        // A mark that cannot be deleted only makes readers check the segment first.
        let _ = to.delete(&[format!("{}{SUSPECT}", damaged.path)]).await;
        Ok(Checked::Repaired)
    }

    /// The objects that the backup needs in the other store.
    async fn needed_there(&self) -> Result<Needed, CopyError> {
        let (to, retry) = (self.to.as_ref(), &self.options.retry);
        // After a repair of the source, its manifests name other objects.
        let read = read_backup(to, self.backup, retry).await;
        let (_, manifests) = read.map_err(CopyError::Target)?;
        let chunks = manifests.iter().flat_map(|it| it.all_chunks());
        let objects = chunks.flat_map(|chunk| chunk.objects());
        Ok(objects.map(|object| (object.name(), object)).collect())
    }

    /// Whether a listing shows that one of them is gone or empty.
    async fn lacks_chunks(&self) -> Result<bool, CopyError> {
        let (to, retry) = (self.to.as_ref(), &self.options.retry);
        let names = list_names(to, CHUNKS, CHUNK_OBJECTS_MAX, retry).await;
        let names = names.map_err(CopyError::target)?;
        let is_lost = |name| names.get(name).is_none_or(|one| one.size == 0);
        Ok(self.needed_there().await?.keys().any(is_lost))
    }

    async fn scrub_chunks(&self) -> Result<Vec<Checked>, CopyError> {
        let objects = self.needed_there().await?;
        let checks = stream::iter(objects.into_values()).map(|object| self.scrub_object(object));
        let checks = checks.buffer_unordered(self.options.parallelism);
        checks.try_collect().await
    }

    /// Unless the last verification is recent and sound, and no chunk is gone. What it has not read
    /// was written after it.
    async fn needs_scrub(&self) -> Result<bool, CopyError> {
        let Some(period) = self.options.verify_within else {
            return Ok(false);
        };
        let all = all_backups(self.to.as_ref(), &self.options.retry).await;
        let all = all.map_err(CopyError::Target)?;
        let records = all.values().filter_map(|objects| verified(objects));
        let is_due = records.max_by_key(|it| it.at_ms).is_none_or(|last| {
            let age = Duration::from_millis(self.options.now_ms.abs_diff(last.at_ms));
            last.has_damage() || age > period
        });
        Ok(is_due || self.lacks_chunks().await?)
    }

    async fn scrub_object(&self, object: StoredObject) -> Result<Checked, CopyError> {
        match fetch_checked(self.to, object.clone(), &self.options.retry).await {
            Ok(_) => Ok(Checked::Sound),
            Err(FetchError::Damage {
                kind: DamageKind::Archived,
                ..
            }) => Ok(Checked::Archived),
            Err(FetchError::Damage { .. }) => self.object(&object).await.map(|_| Checked::Repaired),
            Err(FetchError::Other(error)) => Err(CopyError::Target(error)),
        }
    }
}

#[derive(PartialEq, Eq)]
enum Checked {
    Sound,
    Repaired,
    /// A damaged segment that the source no longer has intact. Its mark shows the gap to restores.
    Lost,
    /// A lifecycle rule has moved it to where it cannot be read. Storing it again would undo that.
    Archived,
}
