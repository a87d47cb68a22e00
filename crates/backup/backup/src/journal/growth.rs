//! The partitions that were added while a log was written.
//!
//! **Invariants**
//! - Only the archive of partition 1 says which partitions a cut has. The presence of another
//!   archive says nothing: it begins before its partition is counted, and may arrive late.
//! - The names of the segments suffice, so that a growth costs no request.

use std::ops::RangeInclusive;

use skep_protocol::{CutId, Index};

use crate::chunk::root_hash;
use crate::format::manifest::{PartitionIdentity, PartitionManifest};
use crate::ids::PartitionId;
use crate::journal::names::SegmentName;
use crate::limits::ARCHIVE_LAG_MS_MAX;

/// Index of the first log entry of a partition that begins empty.
pub const FIRST_OF_EMPTY: Index = Index(0);

/// A rise of the number of partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Growth {
    /// The partitions that it adds.
    pub(crate) added: RangeInclusive<u32>,
    /// The last cut without them. All later ones have them.
    pub(crate) after: CutId,
    /// A later cut of partition 1, if there is one.
    followed_by: Option<CutId>,
}

impl Growth {
    /// Whether the added partitions should have an archive by the time of this cut.
    pub(crate) fn is_overdue(&self, newest_ms: u64) -> bool {
        let is_old = |cut: CutId| newest_ms > cut.0.unsigned_abs() + ARCHIVE_LAG_MS_MAX;
        self.followed_by.is_some_and(is_old)
    }
}

/// The growths beyond `count` partitions in consecutive segments of partition 1.
pub(crate) fn growths(cover: &[SegmentName], mut count: u32) -> Vec<Growth> {
    let (mut found, mut after) = (Vec::new(), CutId::NONE);
    for (at, name) in cover.iter().enumerate() {
        after = after.max(name.cut);
        if let Some(to) = name.grows_to.filter(|to| *to > count) {
            let mut later = cover[at..].iter().map(|name| name.cut);
            found.push(Growth {
                added: count + 1..=to,
                after,
                followed_by: later.find(|cut| *cut > after),
            });
            count = to;
        }
    }
    found
}

/// The manifest of the empty state with which an added partition begins, for a route from the
/// backup that has `first`.
pub(crate) fn empty_manifest(first: &PartitionManifest, partition: u32) -> PartitionManifest {
    PartitionManifest {
        identity: PartitionIdentity {
            partition: PartitionId(partition),
            partition_count: partition,
            state_version: 1,
            checkpoint_position: 0,
            epoch: 0,
            snapshot_id: None,
            ..first.identity.clone()
        },
        created_at_ms: first.created_at_ms,
        completed_at_ms: first.completed_at_ms,
        checkpoint_time_ms: Some(0),
        root_hash: root_hash(std::iter::empty()),
        chunks: Vec::new(),
        new_bytes: None,
        index: None,
        log: None,
        purged_at_ms: None,
    }
}
