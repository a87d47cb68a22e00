//! `fence.json`: the highest fence that a broker knows, which its partitions cannot record without
//! a quorum (docs/internals/formats/fence.md).

use std::path::Path;

use serde::{Deserialize, Serialize};
use skep_backup::RestoreError;
use skep_backup::document::{self, Format};

use crate::FENCE_FILE;
use crate::target::{read_optional, write_synced};

const FORMAT: Format = Format {
    name: "skep-fence",
    version: 1,
};

/// The content of the file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FenceRecord {
    /// The fence's number; 0 for none.
    pub revision: u64,
    /// Whether it was lifted.
    pub is_lifted: bool,
}

impl FenceRecord {
    /// Reads the file; the default if there is none.
    pub fn read(directory: &Path) -> Result<FenceRecord, RestoreError> {
        let path = directory.join(FENCE_FILE);
        let Some(bytes) = read_optional(&path)? else {
            return Ok(FenceRecord::default());
        };
        document::decode(FORMAT, &bytes).map_err(|error| RestoreError::FenceDamaged {
            path,
            detail: error.to_string(),
        })
    }

    /// Writes the file durably.
    pub fn write(&self, directory: &Path) -> Result<(), RestoreError> {
        write_synced(&directory.join(FENCE_FILE), &document::encode(FORMAT, self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fence_of_version_1_is_read_and_damage_is_an_error() {
        let golden = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../testdata/golden/fence-v1.json"
        );
        let record = FenceRecord {
            revision: 7,
            is_lifted: false,
        };
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(golden, document::encode(FORMAT, &record)).unwrap();
        }
        let (text, directory) = (
            std::fs::read_to_string(golden).unwrap(),
            tempfile::tempdir().unwrap(),
        );
        let read = |text: &str| {
            std::fs::write(directory.path().join(FENCE_FILE), text).unwrap();
            FenceRecord::read(directory.path()).ok()
        };
        assert_eq!(read(&text), Some(record));
        assert_eq!(read(&text.replace("false", "true")), None);
    }
}
