//! What a restore brings back, and how people and clusters tell it from others.

use std::fmt;

use skep_protocol::CutId;

use crate::ids::BackupId;

/// A backup, or a moment after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RestorePoint {
    /// The backup; for a moment, the one that its journal continues.
    pub backup: BackupId,
    /// The cut of the moment; [`CutId::NONE`] for the backup itself.
    pub cut: CutId,
}

impl From<BackupId> for RestorePoint {
    fn from(backup: BackupId) -> Self {
        let cut = CutId::NONE;
        Self { backup, cut }
    }
}

/// For example `backup 7`, or `the moment 2026-12-18T13:03:06.512Z`.
impl fmt::Display for RestorePoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match jiff::Timestamp::from_millisecond(self.cut.0) {
            _ if self.cut == CutId::NONE => write!(f, "backup {}", self.backup),
            Ok(time) => write!(f, "the moment {time}"),
            Err(_) => write!(f, "the cut {}", self.cut),
        }
    }
}
