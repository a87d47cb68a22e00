//! Ids of backups and partitions.

use std::fmt;

use serde::{Deserialize, Serialize};
pub use skep_admin::BackupId;

/// Number of a partition, from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PartitionId(pub u32);

impl fmt::Display for PartitionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The partition whose state has the number of partitions.
pub(crate) const COUNTING: PartitionId = PartitionId(1);
