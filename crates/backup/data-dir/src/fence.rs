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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::released::SeparateFile;

    #[test]
    fn fence_of_version_1_is_read_and_damage_is_an_error() {
        let golden = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../testdata/golden/fence-v1.json"
        );
        let record = FenceRecord {
            revision: 7,
            is_lifted: false,
        };
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(golden, record.to_bytes()).unwrap();
        }
        let (text, directory) = (
            std::fs::read_to_string(golden).unwrap(),
            tempfile::tempdir().unwrap(),
        );
        let read = |text: &str| {
            std::fs::write(directory.path().join(FenceRecord::NAME), text).unwrap();
            FenceRecord::read(directory.path()).ok()
        };
        assert_eq!(read(&text), Some(record));
        assert_eq!(read(&text.replace("false", "true")), None);
    }
}
