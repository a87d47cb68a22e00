//! Keeps erased data that a restore has brought back out of row exports, until it is erased again.

use std::collections::BTreeMap;

use antidote::Mutex;
use skep_protocol::{Index, PartitionId, Position};

use crate::index::shown::Shown;

/// The partitions that repeat erasures, each with the end of its log once it has done so.
#[derive(Default)]
pub(crate) struct Erasing(Mutex<BTreeMap<PartitionId, Option<Index>>>);

impl Erasing {
    pub(super) fn begin(&self, partition: PartitionId) {
        self.0.lock().insert(partition, None);
    }

    pub(super) fn end(&self, partition: PartitionId, log_end: Index) {
        if let Some(end) = self.0.lock().get_mut(&partition) {
            *end = Some(log_end);
        }
    }

    /// Whether the index of a partition may still have erased rows.
    pub fn concerns(&self, partition: PartitionId, shown: &Shown) -> bool {
        let is_indexed = |end| shown.index_at(Position::NONE, end).is_some();
        let end = self.0.lock().get(&partition).copied();
        end.is_some_and(|end| !end.is_some_and(is_indexed))
    }
}
