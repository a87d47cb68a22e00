//! Copies the log archive after a backup, and between it and the backups that were copied before.
//!
//! Segments never change, and each is of use if those before it are there. Each copy compares
//! the archives from the target's first segment on, so it also fills what earlier ones have left out.

use std::collections::BTreeSet;

use bytes::Bytes;
use futures::{StreamExt, stream};
use skep_blob::{BlobErrorKind, BlobRef, list_sorted};

use super::{CopyError, CopyReport};
use crate::background;
use crate::error::BackupError;
use crate::format::manifest::PartitionManifest;
use crate::history::legacy::TIMELINES;
use crate::history::{History, Recorded};
use crate::ids::{BackupId, PartitionId};
use crate::journal::listing::{NO_END, list_before, list_from, list_page};
use crate::journal::names::{JournalName, SegmentName, cover};
use crate::journal::segment::Segment;
use crate::limits::{PARTITIONS_MAX, TIMELINES_MAX};
use crate::retry::RetryPolicy;

pub(super) struct ArchiveCopy<'a> {
    pub(super) from: &'a BlobRef,
    pub(super) to: &'a BlobRef,
    pub(super) backup: BackupId,
    pub(super) parallelism: usize,
    pub(super) retry: &'a RetryPolicy,
}

/// Adds the logs that branch from these ones at or after a backup.
fn with_descendants<'a>(
    history: &'a History,
    mut logs: BTreeSet<&'a String>,
    backup: BackupId,
) -> BTreeSet<&'a String> {
    for timeline in history.all() {
        let is_restored = timeline.origin.as_ref().is_some_and(|origin| {
            let is_related = origin.from.as_ref().is_some_and(|from| logs.contains(from));
            origin.backup_id == backup || is_related && origin.backup_id > backup
        });
        if is_restored
            || timeline
                .rollback
                .as_ref()
                .is_some_and(|one| logs.contains(&one.from))
        {
            logs.insert(&timeline.log);
        }
    }
    logs
}

/// The first missing index of each gap between these segments.
fn gaps(names: &[SegmentName]) -> Vec<u64> {
    let (mut gaps, mut next) = (Vec::new(), None);
    for name in names {
        gaps.extend(next.filter(|next| *next < name.first));
        next = next.max(Some(name.last.saturating_add(1)));
    }
    gaps
}

impl ArchiveCopy<'_> {
    /// Copies the logs of the target's backups, and the logs that branch from them.
    pub(super) async fn run(
        &self,
        history: &History,
        theirs: &Recorded,
        manifests: &[PartitionManifest],
        report: &mut CopyReport,
    ) -> Result<(), CopyError> {
        let own = manifests
            .iter()
            .filter_map(|one| Some(&one.log.as_ref()?.timeline));
        let own = with_descendants(history, own.collect(), self.backup);
        let others = theirs
            .bases
            .all
            .iter()
            .filter(|base| base.id != self.backup);
        let oldest = others
            .clone()
            .map(|base| base.id)
            .min()
            .unwrap_or(self.backup);
        let continued = with_descendants(
            history,
            others.filter_map(|base| base.log.as_ref()).collect(),
            oldest,
        );
        for log in own.union(&continued) {
            let origin = history
                .first_of(log)
                .and_then(|first| first.origin.as_ref());
            let count = origin.map_or(0, |origin| origin.partition_count as usize);
            let mut count = count.max(manifests.len());
            for at in 0..PARTITIONS_MAX as usize {
                if at >= count {
                    break;
                }
                let checkpoint = manifests.get(at).and_then(|one| one.log.as_ref());
                let checkpoint = checkpoint.filter(|one| one.timeline == **log);
                let all =
                    JournalName::all(&**self.from, log, PartitionId(at as u32 + 1), self.retry);
                for (later, journal) in all
                    .await
                    .map_err(CopyError::source)?
                    .iter()
                    .enumerate()
                    .rev()
                {
                    // Readers find a later log only if those before it have a segment.
                    let required = match own.contains(log) {
                        true => checkpoint.filter(|_| later == 0).map_or(0, |one| one.index),
                        false => u64::MAX,
                    };
                    let first = list_page(&**self.to, journal, 0, self.retry).await;
                    let from = match first.map_err(CopyError::target)?.first() {
                        Some(name) => name.first.min(required),
                        None if continued.contains(log) => 0,
                        None => required,
                    };
                    let grown = self.journal(journal, from, required, report).await?;
                    count = count.max(grown as usize);
                }
            }
        }
        self.legacy_history().await
    }

    /// Copies what the other store lacks or has damaged. Segments before the index `required` are
    /// left out if they are damaged or trimmed: the backup does not depend on them. Returns the
    /// number of partitions after the last growth among them, or 0.
    async fn journal(
        &self,
        journal: &JournalName,
        from: u64,
        required: u64,
        report: &mut CopyReport,
    ) -> Result<u32, CopyError> {
        let ours = list_from(&**self.from, journal, (from, NO_END), self.retry)
            .await
            .map_err(CopyError::source)?;
        let Some(oldest) = ours.names.first().map(|name| name.first) else {
            return Ok(0);
        };
        let grown = ours.names.iter().filter_map(|name| name.grows_to).max();
        let theirs = list_from(
            &**self.to,
            journal,
            (oldest.saturating_sub(1), NO_END),
            self.retry,
        );
        let mut theirs = theirs.await.map_err(CopyError::target)?;
        let mut intact = ours.names.clone();
        intact.retain(|name| !ours.suspects.contains(name));
        let mut missing = ours.names;
        missing.retain(|name| {
            let start = if name.last >= required {
                required
            } else {
                from
            };
            let is_replaced = ours.suspects.contains(name)
                && cover(&intact, name.first.max(start.saturating_add(1)))
                    .last()
                    .map_or(start, |last| last.last)
                    >= name.last;
            !is_replaced
                && (theirs.names.binary_search(name).is_err() || theirs.suspects.contains(name))
        });
        if theirs.names.is_empty() {
            let last = list_before(&**self.to, journal, (oldest, oldest), self.retry).await;
            theirs.names = last.map_err(CopyError::target)?.names;
        }
        let known = gaps(&theirs.names).len();
        // The first one alone: after an interruption, it shows where the copy has begun.
        let rest = missing.split_off(missing.len().min(1));
        for names in [missing, rest] {
            let copies = stream::iter(names)
                .map(|name| async move { (name, self.segment(journal, name).await) });
            let mut copies = std::pin::pin!(copies.buffered(self.parallelism));
            while let Some((name, copied)) = copies.next().await {
                match copied {
                    Err(CopyError::Source(
                        BackupError::Damaged { .. } | BackupError::Deleted { .. },
                    )) if name.last < required => continue,
                    copied => report.bytes_copied += copied?,
                }
                report.segments += 1;
                theirs.names.push(name);
            }
        }
        theirs.names.sort_unstable();
        report.gaps += gaps(&theirs.names).len().saturating_sub(known) as u64;
        report.has_archive = true;
        Ok(grown.unwrap_or(0))
    }

    /// Copies one segment, whose content is checked on the way.
    pub(super) async fn segment(
        &self,
        journal: &JournalName,
        name: SegmentName,
    ) -> Result<u64, CopyError> {
        let (path, partition) = (name.path(journal), journal.partition);
        let bytes = self.get(&path).await?;
        let object = bytes.clone();
        let check = move || Segment::decode(partition, &name, &object).map(drop);
        if let Err(detail) = background::run(check).await.map_err(CopyError::source)? {
            return Err(CopyError::Source(BackupError::Damaged { path, detail }));
        }
        self.put(&path, &bytes).await?;
        Ok(bytes.len() as u64)
    }

    async fn legacy_history(&self) -> Result<(), CopyError> {
        let theirs = self
            .retry
            .run(|| list_sorted(&**self.to, TIMELINES, TIMELINES_MAX));
        let theirs = theirs.await.map_err(CopyError::target)?;
        let ours = self
            .retry
            .run(|| list_sorted(&**self.from, TIMELINES, TIMELINES_MAX));
        for meta in ours.await.map_err(CopyError::source)? {
            if theirs.iter().all(|there| there.path != meta.path) {
                self.put(&meta.path, &self.get(&meta.path).await?).await?;
            }
        }
        Ok(())
    }

    async fn get(&self, path: &str) -> Result<Bytes, CopyError> {
        match self.retry.run(|| self.from.get(path)).await {
            // The backup was deleted, and with it what continues it.
            Err(error) if error.kind() == BlobErrorKind::NotFound => {
                Err(CopyError::Source(BackupError::Deleted {
                    backup: self.backup,
                }))
            }
            Err(error) if error.kind() == BlobErrorKind::Damaged => {
                let (path, detail) = (path.to_owned(), error.to_string());
                Err(CopyError::Source(BackupError::Damaged { path, detail }))
            }
            read => read.map_err(CopyError::source),
        }
    }

    async fn put(&self, path: &str, bytes: &Bytes) -> Result<(), CopyError> {
        let put = self.retry.run(|| self.to.put(path, bytes.clone()));
        put.await.map_err(CopyError::target)
    }
}
