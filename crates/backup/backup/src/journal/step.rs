//! The position of a standby in the log archive, and a step from one position to the next.

use serde::{Deserialize, Serialize};
use skep_blob::BlobRef;

use crate::ids::{BackupId, PartitionId};
use crate::journal::mark::Mark;
use crate::journal::moment::Stretch;
use crate::journal::place::LogPlace;
use crate::journal::read::{Emit, Reached, read_stretch};
use crate::journal::recent::RecentSegments;
use crate::origin::Origin;
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// A restore point from which the archive can be followed without its base backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    /// The log that contains it.
    pub log: String,
    /// The backup that was loaded. It may have been deleted since.
    pub base: BackupId,
    /// The cut; 0 for the backup itself.
    pub cut: i64,
    /// Its time, in epoch milliseconds.
    pub time_ms: u64,
    /// Number of partitions that partition 1 counts there.
    pub partition_count: u32,
    /// The in-place restore whose kept identity the state must have before its identity is used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_identity: Option<String>,
    /// Where each partition's log continues. Empty if that is unknown.
    #[serde(default)]
    pub(crate) marks: Vec<Mark>,
}

impl Cursor {
    /// The cursor of a former primary with `partition_count` partitions whose state is exactly at
    /// a branch point. It can only continue into the timeline that begins there.
    pub fn at_branch(origin: &Origin, partition_count: u32) -> Cursor {
        Cursor {
            log: origin.from.clone().unwrap_or_default(),
            base: origin.backup_id,
            cut: origin.cut,
            time_ms: origin.cut.unsigned_abs(),
            partition_count,
            kept_identity: None,
            marks: Vec::new(),
        }
    }

    /// The index of the next entry in a partition's log, if it is known.
    pub fn next_index(&self, partition: PartitionId) -> Option<u64> {
        Some(self.marks.get(partition.0.checked_sub(1)? as usize)?.index)
    }

    /// The position of the last record of partition 1, if it is known.
    pub(crate) fn position(&self) -> Option<i64> {
        self.marks.first().map(|mark| mark.position)
    }

    /// Whether its place in the archive of its log is known.
    pub fn is_located(&self) -> bool {
        !self.marks.is_empty()
    }

    /// Whether it is exactly this restore point.
    pub fn is_at(&self, origin: &Origin) -> bool {
        origin.from.as_ref() == Some(&self.log)
            && origin.cut == self.cut
            && (self.cut != 0 || origin.backup_id == self.base)
    }

    /// The branch point of a cluster with this many partitions that begins here. The planner may
    /// know a newer base backup for it.
    pub fn origin(&self, partition_count: u32) -> Origin {
        Origin {
            backup_id: self.base,
            cut: self.cut,
            from: Some(self.log.clone()),
            partition_count,
        }
    }
}

/// The batches of one log between two cursors.
///
/// If the logs of the cursors differ, `from` is the branch point and the batches are the first ones
/// of the new log.
#[derive(Clone, Debug)]
pub struct Step {
    /// Where it begins.
    pub from: Cursor,
    /// Where it ends.
    pub to: Cursor,
    /// The number of partitions before its first batch. It exceeds that of `from` if the new log
    /// began with added partitions. Further partitions of `to` begin empty, within the step.
    pub initial_count: u32,
    pub(crate) stretch: Stretch,
    pub(crate) recent: RecentSegments,
}

impl Step {
    /// The place before a partition's first batch. The state must have its position.
    pub fn start(&self, partition: PartitionId) -> Option<LogPlace> {
        self.stretch.part(partition).map(|part| part.start)
    }

    /// Passes on the batches of a partition, like [`crate::journal::read_journal`]. There may be
    /// none.
    pub async fn read(
        &self,
        store: &BlobRef,
        partition: PartitionId,
        retry: &RetryPolicy,
        emit: &mut Emit<'_>,
    ) -> Result<Reached, RestoreError> {
        read_stretch(store, (&self.stretch, &self.recent), partition, retry, emit).await
    }
}
