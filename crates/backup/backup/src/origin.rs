//! The branch point of a timeline, which the history records and a cursor can be at.

use serde::{Deserialize, Serialize};

use crate::ids::BackupId;

/// The restore point at which a log begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The base backup.
    pub backup_id: BackupId,
    /// The cut up to which the archive was applied; 0 for the backup itself.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cut: i64,
    /// The log that contains the restore point, if it is known.
    #[serde(default, skip_serializing_if = "is_default")]
    pub from: Option<String>,
    /// Number of partitions of the restored cluster; 0 if it is unknown.
    #[serde(default, skip_serializing_if = "is_default")]
    pub partition_count: u32,
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
