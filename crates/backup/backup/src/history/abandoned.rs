//! Finds and reads the work of earlier timelines that a log does not descend from.

use bytes::Bytes;
use skep_protocol::Position;

use super::{Ancestry, Cause, Recorded, Timeline};
use crate::format::manifest::PartitionManifest;
use crate::inventory::status::BackupState;
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// The records of another log after a position, of one partition.
pub struct Abandoned {
    /// The archive, as seen from that log.
    pub archive: Ancestry,
    /// The number of the last timeline that wrote it.
    pub timeline: u32,
    /// The last position that is not abandoned.
    pub after: Position,
}

/// How far [`Abandoned::read`] got.
pub struct Extent {
    /// The last position before the first gap, or the last of all.
    pub end: Position,
    /// Whether records are absent or damaged.
    pub has_gap: bool,
}

impl Recorded {
    /// Whether a log has a completed backup.
    pub fn has_backup_of(&self, log: &str) -> bool {
        let mut bases = self.bases.all.iter();
        bases.any(|base| base.log.as_deref() == Some(log))
    }
}

impl Ancestry {
    /// The earlier logs of the same cluster, the newest first. The side of a fork that nobody has
    /// chosen may be a test copy, whose deletions must not reach production.
    pub fn predecessors(&self) -> Vec<&Timeline> {
        let history = &self.history;
        let Some(own) = history.last_of(&self.log) else {
            return Vec::new();
        };
        let root = |of| history.descent(of).last();
        // An empty start marks the log before it, which was production until then.
        let is_lost = |one: &Timeline| {
            let next = history.get(one.number + 1);
            next.is_some_and(|next| next.cause == Cause::EmptyStart)
        };
        let earlier = history.all().iter().rev().filter(|one| {
            one.number < own.number
                && history.last_of(&one.log) == Some(one)
                && (one.mark.is_none() || is_lost(one))
                && root(one) == root(own)
        });
        earlier.collect()
    }

    /// The part of a predecessor's log that this one lacks; `None` if the store no longer shows where
    /// that begins.
    pub async fn abandoned(&self, other: &Timeline) -> Result<Option<Abandoned>, RestoreError> {
        let view = |log: &str| Ancestry {
            store: self.store.clone(),
            history: self.history.across_rollbacks(),
            log: log.to_owned(),
            partition: self.partition,
        };
        let (own, archive) = (view(&self.log), view(&other.log));
        let mut after = own.agreement(&other.log).await?;
        // Retention may have removed the branch points on the other side.
        let mut all = self.history.all().iter().rev();
        if after.is_none()
            && let Some(common) =
                all.find(|one| own.descends_from(&one.log) && archive.descends_from(&one.log))
        {
            after = own.agreement(&common.log).await?;
        }
        Ok(after.map(|after| Abandoned {
            archive,
            timeline: other.number,
            after,
        }))
    }
}

impl Abandoned {
    /// The newest intact backup of the abandoned part. Reading from there needs the least of the
    /// archive, which retention may have trimmed.
    pub async fn newest_backup(
        &self,
        recorded: &Recorded,
        retry: &RetryPolicy,
    ) -> Result<Option<PartitionManifest>, RestoreError> {
        let Ancestry {
            store,
            log,
            partition,
            ..
        } = &self.archive;
        let is_base = |id| {
            let mut bases = recorded.bases.all.iter();
            bases.any(|base| base.id == id && !base.damaged && base.log.as_ref() == Some(log))
        };
        let completed = (recorded.backups.iter())
            .filter(|one| one.state == BackupState::Completed && is_base(one.backup_id));
        let newest = completed.filter_map(|one| {
            let part = one.details.iter().find(|it| it.partition == *partition)?;
            Some((part.checkpoint_position?.cast_signed(), one.backup_id))
        });
        let Some((_, id)) = newest.max().filter(|newest| newest.0 > self.after.0) else {
            return Ok(None);
        };
        let read = PartitionManifest::read(&**store, id, *partition, retry).await?;
        Ok(read.map(|(manifest, _)| manifest))
    }

    /// Visits the archived batches after a position, also those behind a gap.
    pub async fn read(
        self,
        after: Position,
        mut visit: impl FnMut(&Bytes) -> Result<(), RestoreError>,
    ) -> Result<Extent, RestoreError> {
        let (mut reader, mut end) = (self.archive.read_after(after).await?, after);
        while let Some(read) = reader.read().await? {
            for (entry, place) in read.batches {
                visit(&entry)?;
                end = place.position;
            }
        }
        Ok(Extent {
            end: reader.gap().unwrap_or(end),
            has_gap: reader.gap().is_some(),
        })
    }
}
