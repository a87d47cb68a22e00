//! The highest fence that a broker knows, which its partitions cannot record without
//! a quorum (docs/internals/formats/fence.md).

use std::path::Path;

use serde::{Deserialize, Serialize};
use skep_backup::RestoreError;

use crate::control;

/// The fence section of the control file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FenceRecord {
    /// The fence's number; 0 for none.
    pub revision: u64,
    /// Whether it was lifted.
    pub is_lifted: bool,
}

impl FenceRecord {
    /// Reads the section; the default if there is none.
    pub fn read(directory: &Path) -> Result<FenceRecord, RestoreError> {
        Ok(control::read(directory, |all| &mut all.fence)?.unwrap_or_default())
    }

    /// Writes the section durably.
    pub fn write(&self, directory: &Path) -> Result<(), RestoreError> {
        control::write(directory, |all| &mut all.fence, Some(*self))
    }
}
