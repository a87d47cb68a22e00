//! Copies the log archive after a backup, so that the copy has its later restore points, too.
//!
//! Segments never change, and each is of use if those before it are there. So they are copied in
//! order, and the next copy continues after them.

use std::collections::BTreeSet;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::{BlobErrorKind, BlobRef, list_sorted};

use crate::background;
use crate::error::BackupError;
use crate::format::manifest::PartitionManifest;
use crate::history::History;
use crate::history::legacy::TIMELINES;
use crate::ids::BackupId;
use crate::journal::listing::{NO_END, list_from};
use crate::journal::names::{JournalName, SegmentName, cover};
use crate::journal::segment::Segment;
use crate::limits::TIMELINES_MAX;
use crate::retry::RetryPolicy;

/// The store in which a copy has failed.
pub(super) enum Failed {
    Source(BackupError),
    Target(BackupError),
}

fn source(error: impl Into<BackupError>) -> Failed {
    Failed::Source(error.into())
}

fn target(error: impl Into<BackupError>) -> Failed {
    Failed::Target(error.into())
}

pub(super) struct ArchiveCopy<'a> {
    pub(super) from: &'a BlobRef,
    pub(super) to: &'a BlobRef,
    pub(super) backup: BackupId,
    pub(super) parallelism: usize,
    pub(super) retry: &'a RetryPolicy,
}

impl ArchiveCopy<'_> {
    /// Copies the rest of the backup's log, and the logs that branch from it. Returns the number of
    /// segments and their bytes.
    pub(super) async fn run(
        &self,
        history: &History,
        manifests: &[PartitionManifest],
    ) -> Result<(u64, u64), Failed> {
        let own = manifests
            .iter()
            .filter_map(|manifest| manifest.log.as_ref());
        let mut logs: BTreeSet<&String> = own.map(|log| &log.timeline).collect();
        for timeline in history.all() {
            let Some(origin) = &timeline.origin else {
                continue;
            };
            let is_related = origin.from.as_ref().is_some_and(|from| logs.contains(from));
            if origin.backup_id == self.backup || is_related && origin.backup_id > self.backup {
                logs.insert(&timeline.log);
            }
        }
        let mut sizes = Vec::new();
        for log in logs {
            for manifest in manifests {
                let checkpoint = manifest.log.as_ref().filter(|own| own.timeline == *log);
                let from = checkpoint.map_or(0, |checkpoint| checkpoint.index);
                let all =
                    JournalName::all(&**self.from, log, manifest.identity.partition, self.retry);
                for (later, journal) in all.await.map_err(source)?.iter().enumerate().rev() {
                    // Readers find a later log only if those before it have a segment.
                    sizes.extend(
                        self.journal(journal, if later == 0 { from } else { 0 })
                            .await?,
                    );
                }
            }
        }
        self.legacy_history().await?;
        Ok((sizes.len() as u64, sizes.iter().sum()))
    }

    /// Copies what the other store lacks or has damaged. Returns the size of each segment.
    async fn journal(&self, journal: &JournalName, from: u64) -> Result<Vec<u64>, Failed> {
        let range = (from, NO_END);
        let theirs = list_from(&**self.to, journal, range, self.retry)
            .await
            .map_err(target)?;
        let ours = list_from(&**self.from, journal, range, self.retry)
            .await
            .map_err(source)?;
        let mut intact = ours.names.clone();
        intact.retain(|name| !ours.suspects.contains(name));
        let mut missing = ours.names;
        missing.retain(|name| {
            let is_replaced = ours.suspects.contains(name)
                && cover(&intact, name.first.max(from + 1))
                    .last()
                    .map_or(from, |last| last.last)
                    >= name.last;
            !is_replaced
                && (theirs.names.binary_search(name).is_err() || theirs.suspects.contains(name))
        });
        let copies = stream::iter(missing).map(|name| self.segment(journal, name));
        copies.buffered(self.parallelism).try_collect().await
    }

    async fn segment(&self, journal: &JournalName, name: SegmentName) -> Result<u64, Failed> {
        let (path, partition) = (name.path(journal), journal.partition);
        let bytes = self.get(&path).await?;
        let object = bytes.clone();
        let check = move || Segment::decode(partition, &name, &object).map(drop);
        if let Err(detail) = background::run(check).await.map_err(source)? {
            return Err(Failed::Source(BackupError::Damaged { path, detail }));
        }
        self.put(&path, &bytes).await?;
        Ok(bytes.len() as u64)
    }

    async fn legacy_history(&self) -> Result<(), Failed> {
        let theirs = self
            .retry
            .run(|| list_sorted(&**self.to, TIMELINES, TIMELINES_MAX));
        let theirs = theirs.await.map_err(target)?;
        let ours = self
            .retry
            .run(|| list_sorted(&**self.from, TIMELINES, TIMELINES_MAX));
        for meta in ours.await.map_err(source)? {
            if theirs.iter().all(|there| there.path != meta.path) {
                self.put(&meta.path, &self.get(&meta.path).await?).await?;
            }
        }
        Ok(())
    }

    async fn get(&self, path: &str) -> Result<Bytes, Failed> {
        match self.retry.run(|| self.from.get(path)).await {
            // The backup was deleted, and with it what continues it.
            Err(error) if error.kind() == BlobErrorKind::NotFound => {
                Err(Failed::Source(BackupError::Deleted {
                    backup: self.backup,
                }))
            }
            read => read.map_err(source),
        }
    }

    async fn put(&self, path: &str, bytes: &Bytes) -> Result<(), Failed> {
        let put = self.retry.run(|| self.to.put(path, bytes.clone()));
        put.await.map_err(target)
    }
}
