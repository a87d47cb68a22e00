//! `restore-marker.json`, a copy of the role beside the control file.
//!
//! It serves as the marker when it is copied to another broker, or when the control file is lost.
//! Releases without the control file cannot read it, and so do not open the directory.

use std::path::Path;

use skep_backup::RestoreError;
use skep_backup::document::{self, Format};

use crate::files::{read_optional, write_synced};
use crate::marker::Role;

pub(crate) const MARKER: &str = "restore-marker.json";

/// Releases without the control file print this name when they refuse the directory.
pub(crate) const FORMAT: Format = Format {
    name: "data directory of a newer version of Skep",
    version: 1,
};

/// Writes the barrier, unless it is up to date.
pub(crate) fn write(directory: &Path, role: Option<&Role>) -> Result<(), RestoreError> {
    let (path, bytes) = (directory.join(MARKER), document::encode(FORMAT, &role));
    match read_optional(&path)? {
        Some(found) if found == bytes => Ok(()),
        _ => write_synced(&path, &bytes),
    }
}

pub(crate) fn exists(directory: &Path) -> bool {
    let bytes = std::fs::read(directory.join(MARKER));
    bytes.is_ok_and(|bytes| document::decode::<Option<Role>>(FORMAT, &bytes).is_ok())
}
