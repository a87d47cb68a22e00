//! What a restore tells the operator about the work that it omits.

use std::fmt;

use crate::ids::BackupId;

/// Where the omitted work is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Omission {
    /// In this backup.
    Backup(BackupId),
    /// On this timeline.
    Timeline(u32),
    /// On timelines that were not examined.
    Unexamined,
    /// In the log archive, after the restore point.
    ArchiveTail,
    /// On the other side of a purge.
    Purge,
    /// In the part of the store that has other encryption settings.
    OtherEncryption,
}

/// A remark on a planned restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// Its subject.
    pub omission: Omission,
    /// A sentence without a full stop.
    pub text: String,
}

impl Omission {
    /// A note about it.
    pub fn note(self, text: String) -> Note {
        Note {
            omission: self,
            text,
        }
    }
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
