//! Reads the layout of feature level 3, which has a separate file for each section of the control
//! file. Release 0.3.0 still writes it for a standby that has never led, and for retired
//! generations.
//!
//! **Invariant**: the separate files count only while the control file has no sections. So the write
//! of the control file commits a conversion, and the files are deleted after it.

use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use skep_backup::document::{self, DocumentError, Format};
use skep_backup::{RestoreError, StoreOwner};

use crate::barrier::{self, MARKER};
use crate::files::{read_optional, remove_synced};
use crate::marker::Role;
use crate::sections::Sections;

const OWNER: &str = "owner.json";
const STORE_OWNER: &str = "backup-store.json";
const ACTIVATION: &str = "activation.json";
const FENCE: &str = "fence.json";
const SWITCH: &str = "in-place-restore.json";
/// The barrier takes the place of the sixth.
const SUPERSEDED: [&str; 5] = [OWNER, STORE_OWNER, ACTIVATION, FENCE, SWITCH];

/// Version 2 says that messages are not spread over all partitions.
const MARKER_FORMAT: Format = Format {
    name: "skep-restore-marker",
    version: 2,
};
const STANDBY_FORMAT: Format = Format {
    name: "skep-standby-data",
    version: 1,
};

/// The sections of a directory whose control file is missing, or has none.
pub(crate) fn read_sections(directory: &Path) -> Result<Sections, RestoreError> {
    let owner_damaged = |(path, detail)| RestoreError::OwnerDamaged { path, detail };
    let fence_damaged = |(path, detail)| RestoreError::FenceDamaged { path, detail };
    let marker_damaged = |(path, detail)| RestoreError::MarkerDamaged { path, detail };
    // A broker without a readable key asks the store and the other brokers.
    let store_owner = read_optional(&directory.join(STORE_OWNER))?;
    Ok(Sections {
        role: read_role(directory)?,
        owner: read(directory, OWNER, "skep-data-owner", owner_damaged)?,
        store_owner: store_owner.and_then(|bytes| StoreOwner::decode(&bytes)),
        activation: read(directory, ACTIVATION, "skep-activation", owner_damaged)?,
        fence: read(directory, FENCE, "skep-fence", fence_damaged)?,
        switch: read(directory, SWITCH, "skep-in-place-restore", marker_damaged)?,
    })
}

fn read<T: DeserializeOwned>(
    directory: &Path,
    file: &str,
    name: &'static str,
    damaged: fn((PathBuf, String)) -> RestoreError,
) -> Result<Option<T>, RestoreError> {
    let path = directory.join(file);
    let Some(bytes) = read_optional(&path)? else {
        return Ok(None);
    };
    let section = document::decode(Format { name, version: 1 }, &bytes);
    section.map_err(|error| damaged((path, error.to_string())))
}

fn read_role(directory: &Path) -> Result<Option<Role>, RestoreError> {
    let path = directory.join(MARKER);
    let Some(bytes) = read_optional(&path)? else {
        return Ok(None);
    };
    if let Ok(role) = document::decode(barrier::FORMAT, &bytes) {
        return Ok(role);
    }
    let role = match document::decode(STANDBY_FORMAT, &bytes) {
        Err(DocumentError::Damaged(_)) => {
            document::decode(MARKER_FORMAT, &bytes).map(Role::Restored)
        }
        record => record.map(Role::Standby),
    };
    role.map(Some).map_err(|error| RestoreError::MarkerDamaged {
        path,
        detail: error.to_string(),
    })
}

/// Whether a directory has any separate file.
pub(crate) fn has_separate_files(directory: &Path) -> bool {
    let exists = |name: &&str| directory.join(name).exists();
    SUPERSEDED.iter().any(exists) || exists(&MARKER) && !barrier::exists(directory)
}

/// Replaces the separate files. `commit` writes the control file with these sections.
pub(crate) fn convert(
    directory: &Path,
    sections: &Sections,
    commit: impl FnOnce() -> Result<(), RestoreError>,
) -> Result<(), RestoreError> {
    // First, so that no earlier release opens the directory with outdated files.
    barrier::write(directory, sections.role.as_ref())?;
    commit()?;
    let mut files = SUPERSEDED.iter();
    files.try_for_each(|name| remove_synced(&directory.join(name)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;
    use crate::{FenceRecord, Incarnation, Stage, Switch};

    fn read_file(name: &str, text: &str) -> Result<Sections, RestoreError> {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join(name), text).unwrap();
        read_sections(directory.path())
    }

    #[test]
    fn fence_of_version_1_is_read_and_damage_is_an_error() {
        let golden = include_str!("../../../../testdata/golden/fence-v1.json");
        let record = FenceRecord {
            revision: 7,
            is_lifted: false,
        };
        assert_eq!(read_file(FENCE, golden).unwrap().fence, Some(record));
        assert!(read_file(FENCE, &golden.replace("false", "true")).is_err());
    }

    #[test]
    fn switch_of_version_1_is_read() {
        let golden = include_str!("../../../../testdata/golden/in-place-restore-v1.json");
        let wanted = Switch {
            id: "20261218T140307Z".to_owned(),
            stage: Stage::Placed,
            incarnation: Incarnation(std::array::from_fn(|index| index as u8)),
            decided_by: 2,
            undone: Some("20261218T130000Z".to_owned()),
            takes_store: true,
        };
        assert_eq!(read_file(SWITCH, golden).unwrap().switch, Some(wanted));
    }
}
