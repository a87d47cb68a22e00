//! Finds and reads the work of earlier timelines that a log does not descend from.

use bytes::Bytes;
use skep_protocol::Position;

use super::{Ancestry, Cause, Recorded, Timeline};
use crate::format::manifest::PartitionManifest;
use crate::ids::{BackupId, PartitionId};
use crate::inventory::status::{BackupState, BackupStatus};
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// The records of another log after a position, of one partition.
pub struct Abandoned {
    /// The archive, as seen from that log.
    pub archive: Ancestry,
    /// The number of the last timeline that wrote it.
    pub timeline: u32,
    /// No record up to this position is abandoned.
    pub after: Position,
}

/// How far [`Abandoned::read`] got.
pub struct Extent {
    /// The last position.
    pub end: Position,
    /// The position before the first records that are absent or damaged.
    pub gap: Option<Position>,
}

/// The backups of an [`Abandoned`] log.
pub struct Backups {
    /// Each with its position, the newest first.
    pub all: Vec<(Position, BackupId)>,
    /// Whether there was a later one, whose manifest cannot be read.
    pub lacks_newest: bool,
}

impl Recorded {
    /// The position of a partition in a backup, if the status has it.
    fn checkpoint(&self, id: BackupId, partition: PartitionId) -> Option<Position> {
        let status = self.backups.iter().find(|it| it.backup_id == id)?;
        let part = status.details.iter().find(|it| it.partition == partition)?;
        Some(Position(part.checkpoint_position?.cast_signed()))
    }

    /// Whether a log has a completed backup.
    pub fn has_backup_of(&self, log: &str) -> bool {
        let mut bases = self.bases.all.iter();
        bases.any(|base| base.log.as_deref() == Some(log))
    }

    /// The damaged backups that follow the newest usable one of a log, the oldest first. Where a
    /// manifest does not name the log, that of the backup before it counts.
    pub fn damaged_at_end_of(&self, log: &str) -> Vec<BackupId> {
        let (mut current, mut found) = (None, Vec::new());
        for status in &self.backups {
            let base = self.bases.get(status.backup_id);
            current = base.and_then(|it| it.log.as_deref()).or(current);
            if current == Some(log) && (base.is_some() || status.was_completed) {
                match base.is_none_or(|it| it.damaged) {
                    true => found.push(status.backup_id),
                    false => found.clear(),
                }
            }
        }
        found
    }

    /// The completed backups of a partition in a log, with their positions.
    pub fn backups_of(
        &self,
        log: &str,
        partition: PartitionId,
    ) -> impl Iterator<Item = (Position, BackupId)> {
        let is_base = move |id| {
            let mut bases = self.bases.all.iter();
            bases.any(|base| base.id == id && !base.damaged && base.log.as_deref() == Some(log))
        };
        let completed = (self.backups.iter())
            .filter(move |one| one.state == BackupState::Completed && is_base(one.backup_id));
        completed.filter_map(move |one| {
            let part = one.details.iter().find(|it| it.partition == partition)?;
            let position = Position(part.checkpoint_position?.cast_signed());
            Some((position, one.backup_id))
        })
    }
}

impl Ancestry {
    /// The earlier logs of the same cluster, the newest first.
    pub fn predecessors(&self) -> Vec<&Timeline> {
        self.earlier(|own, other, root| root == own && !self.is_forked(other))
    }

    /// The logs of the same cluster that a choice has rejected, although an ancestor of this one had
    /// replaced them. A choice rejects all other logs, also those that were never part of the fork.
    pub fn rejected_predecessors(&self) -> Vec<&Timeline> {
        let ancestors = self.chain(&self.log).into_iter().skip(1);
        let mut restored = ancestors.filter(|one| one.origin.is_some());
        let before = restored.next().map_or(0, |one| one.number);
        self.earlier(|own, other, root| {
            root == own && self.is_forked(other) && other.number < before
        })
    }

    /// Whether it is on the open or rejected side of a fork. That may be a test copy, whose deletions
    /// must not reach production.
    fn is_forked(&self, one: &Timeline) -> bool {
        // An empty start marks the log before it, which was production until then.
        let next = self.history.get(one.number + 1);
        one.mark.is_some() && next.is_none_or(|next| next.cause != Cause::EmptyStart)
    }

    /// The logs of other clusters that have run in place of this one, where either has started empty.
    pub fn substitutes(&self) -> Vec<&Timeline> {
        self.earlier(|own, other, root| {
            let later = if root.number > own.number { root } else { own };
            root != own
                && other.number > own.number
                && later.cause == Cause::EmptyStart
                && !self.is_forked(other)
        })
    }

    /// The earlier logs that `is_related` accepts, given the root of this one, their last timeline and
    /// its root.
    fn earlier(
        &self,
        is_related: impl Fn(&Timeline, &Timeline, &Timeline) -> bool,
    ) -> Vec<&Timeline> {
        let history = &self.history;
        let Some(own) = history.last_of(&self.log) else {
            return Vec::new();
        };
        let root = |of| history.descent(of).last().unwrap_or(of);
        let earlier = history.all().iter().rev().filter(|one| {
            one.number < own.number
                && history.last_of(&one.log) == Some(one)
                && is_related(root(own), one, root(one))
        });
        earlier.collect()
    }

    /// The least number of partitions with which this log, or an ancestor, was restored after another
    /// log had ended.
    pub fn fewest_partitions_after(&self, other: &Timeline) -> Option<u32> {
        let later = self.chain(&self.log).into_iter();
        let later = later.filter(|first| first.number > other.number);
        let counts = later.filter_map(|first| Some(first.origin.as_ref()?.partition_count));
        counts.filter(|count| *count > 0).min()
    }

    /// The backups up to a position that this log descends from, the newest first.
    pub async fn backups_until(
        &self,
        recorded: &Recorded,
        until: Position,
    ) -> Result<Vec<(Position, BackupId)>, RestoreError> {
        let mut found = Vec::new();
        for first in self.chain(&self.log) {
            let shared = self.agreement(&first.log).await?.min(Some(until));
            let backups = recorded.backups_of(&first.log, self.partition);
            found.extend(backups.filter(|(position, _)| Some(*position) <= shared));
        }
        found.sort_by(|one, other| other.cmp(one));
        Ok(found)
    }

    /// The partition's position in a backup that was completed, also if only the manifest of the
    /// whole backup is damaged.
    pub async fn position_in(&self, of: &BackupStatus) -> Result<Option<Position>, RestoreError> {
        let position = if of.state == BackupState::Completed {
            let own = of.details.iter().find(|it| it.partition == self.partition);
            own.and_then(|it| it.checkpoint_position)
        } else if of.was_completed {
            let manifest = self.manifest(of.backup_id).await?;
            manifest.map(|it| it.identity.checkpoint_position)
        } else {
            None
        };
        Ok(position.map(|position| Position(position.cast_signed())))
    }

    /// The partition's manifest in a backup; `None` if it is absent or unreadable.
    pub async fn manifest(&self, id: BackupId) -> Result<Option<PartitionManifest>, RestoreError> {
        let retry = &RetryPolicy::default();
        match PartitionManifest::read(&*self.store, id, self.partition, retry).await {
            Err(error) if error.is_of_one_document() => Ok(None),
            read => Ok(read?.map(|(manifest, _)| manifest)),
        }
    }

    fn seen_from(&self, log: &str) -> Ancestry {
        Ancestry {
            store: self.store.clone(),
            history: self.history.across_rollbacks(),
            log: log.to_owned(),
            partition: self.partition,
        }
    }

    /// All of another log.
    pub async fn whole(&self, other: &Timeline) -> Result<Abandoned, RestoreError> {
        self.after(other, Position(0)).await
    }

    async fn after(&self, other: &Timeline, after: Position) -> Result<Abandoned, RestoreError> {
        let archive = self.seen_from(&other.log);
        Ok(Abandoned {
            after: match after {
                Position(0) => archive.beginning().await?,
                after => after,
            },
            archive,
            timeline: other.number,
        })
    }

    /// The part of a predecessor's log that this one may lack; `None` if the store no longer shows
    /// where that begins.
    pub async fn abandoned(&self, other: &Timeline) -> Result<Option<Abandoned>, RestoreError> {
        let own = self.seen_from(&self.log);
        let mut after = own.agreement(&other.log).await?;
        let (ours, theirs) = (own.chain(&own.log), own.chain(&other.log));
        let is_common = |one: &&&Timeline| ours.contains(one) && theirs.contains(one);
        let mut diverged = ours.iter().chain(&theirs).filter(|one| !is_common(one));
        if after.is_none() && diverged.any(|one| one.rollback.is_some()) {
            // Only the log archive shows at which position volumes were copied.
            return self.whole(other).await.map(Some);
        }
        // Retention may have removed the branch points on the other side.
        if after.is_none()
            && let Some(common) = ours.iter().find(is_common)
        {
            after = own.agreement(&common.log).await?;
        }
        match after {
            Some(after) => self.after(other, after).await.map(Some),
            None => Ok(None),
        }
    }
}

impl Abandoned {
    /// The backups of the abandoned part. Reading from the newest needs the least of the archive,
    /// which retention may have trimmed. A damaged one counts, since the needed chunks may be intact.
    pub async fn backups(&self, recorded: &Recorded) -> Result<Backups, RestoreError> {
        let (log, partition) = (&self.archive.log, self.archive.partition);
        let mut all = Vec::from_iter(recorded.backups_of(log, partition));
        let mut lacks_newest = false;
        for id in recorded.damaged_at_end_of(log) {
            let Some(manifest) = self.archive.manifest(id).await? else {
                lacks_newest = recorded
                    .checkpoint(id, partition)
                    .is_none_or(|position| position > self.after);
                continue;
            };
            if manifest.log.is_some_and(|it| it.timeline == *log) {
                let position = manifest.identity.checkpoint_position.cast_signed();
                all.push((Position(position), id));
                lacks_newest = false;
            }
        }
        all.retain(|(position, _)| *position > self.after);
        all.sort_by(|one, other| other.cmp(one));
        Ok(Backups { all, lacks_newest })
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
            end,
            gap: reader.gap(),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use skep_admin::BranchMark;
    use skep_blob::MemoryBlobStore;

    use super::*;
    use crate::history::{History, Origin};

    #[test]
    fn a_choice_spares_the_logs_that_an_ancestor_has_replaced() {
        let mut history = History::default();
        history.push(Timeline::new(Cause::Start, "first", 0));
        for (log, from) in [("second", "first"), ("third", "first"), ("chosen", "third")] {
            let origin = Origin {
                backup_id: BackupId::new(1),
                cut: 0,
                from: Some(from.to_owned()),
                partition_count: 1,
            };
            history.push(Timeline {
                origin: Some(origin),
                ..Timeline::new(Cause::Restore, log, 0)
            });
        }
        history.set_marks(|one| (one.log != "chosen").then_some(BranchMark::Rejected));
        let ancestry = Ancestry {
            store: Arc::new(MemoryBlobStore::new()),
            history,
            log: "chosen".to_owned(),
            partition: PartitionId(1),
        };
        assert!(ancestry.predecessors().is_empty());
        let spared = ancestry.rejected_predecessors().into_iter();
        assert_eq!(
            Vec::from_iter(spared.map(|it| &it.log)),
            ["second", "first"]
        );
    }
}
