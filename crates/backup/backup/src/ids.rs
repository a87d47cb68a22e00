//! Ids of backups and partitions. They are separate types because this crate does not depend on the
//! protocol.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Id of a backup, chosen by the client that requests it; equal to the checkpoint id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct BackupId(pub u64);

impl BackupId {
    /// The id of the first base backup of `skep dev`. Users cannot request it.
    pub const INITIAL: BackupId = BackupId(0);
    /// The highest id: requests and checkpoints hold signed 64-bit numbers.
    pub const MAX: BackupId = BackupId(i64::MAX as u64);
}

/// Number of a partition, from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PartitionId(pub u32);

impl fmt::Display for BackupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for PartitionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The partition whose state has the number of partitions.
pub(crate) const COUNTING: PartitionId = PartitionId(1);
