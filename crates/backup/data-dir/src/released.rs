//! Migration from and to the layout of feature level 3, which has a separate file for each section
//! of the control file.
//!
//! **Invariant**: while the control file has sections, `restore-marker.json` is a *barrier*, which
//! no earlier release can read. So such a release opens the current generation, or nothing.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use skep_backup::document::{self, DocumentError, Format};
use skep_backup::{RestoreError, StoreOwner};

use crate::files::{read_optional, remove_file, remove_synced, write_synced};
use crate::marker::Role;
use crate::sections::Sections;
use crate::{Activation, FenceRecord, Owner, Switch};

pub(crate) const MARKER: &str = "restore-marker.json";

/// Version 2 says that messages are not spread over all partitions.
const MARKER_FORMAT: Format = Format {
    name: "skep-restore-marker",
    version: 2,
};
const STANDBY_FORMAT: Format = Format {
    name: "skep-standby-data",
    version: 1,
};
/// Earlier releases print this name when they refuse the directory.
const BARRIER_FORMAT: Format = Format {
    name: "data directory of a newer version of Skep",
    version: 1,
};

/// A section as a file of its own.
pub(crate) trait SeparateFile: Sized {
    const NAME: &str;

    fn to_bytes(&self) -> Bytes;

    fn parse(bytes: &[u8], path: PathBuf) -> Result<Option<Self>, RestoreError>;
}

macro_rules! separate_files {
    ($($section:ty: $name:literal, $format:literal, $damaged:ident;)*) => {$(
        impl SeparateFile for $section {
            const NAME: &str = $name;

            fn to_bytes(&self) -> Bytes {
                document::encode(Format { name: $format, version: 1 }, self)
            }

            fn parse(bytes: &[u8], path: PathBuf) -> Result<Option<Self>, RestoreError> {
                document::decode(Format { name: $format, version: 1 }, bytes)
                    .map_err(|error| RestoreError::$damaged { path, detail: error.to_string() })
            }
        }
    )*};
}

separate_files! {
    Owner: "owner.json", "skep-data-owner", OwnerDamaged;
    Activation: "activation.json", "skep-activation", OwnerDamaged;
    FenceRecord: "fence.json", "skep-fence", FenceDamaged;
    Switch: "in-place-restore.json", "skep-in-place-restore", MarkerDamaged;
}

impl SeparateFile for StoreOwner {
    const NAME: &str = "backup-store.json";

    fn to_bytes(&self) -> Bytes {
        self.encode()
    }

    /// A broker without a readable key asks the store and the other brokers.
    fn parse(bytes: &[u8], _: PathBuf) -> Result<Option<Self>, RestoreError> {
        Ok(StoreOwner::decode(bytes))
    }
}

impl SeparateFile for Role {
    const NAME: &str = MARKER;

    fn to_bytes(&self) -> Bytes {
        match self {
            // Readers of version 1 would look for messages on all partitions.
            Role::Restored(marker) => document::encode(
                MARKER_FORMAT.or_1(marker.message_partitions.is_none()),
                marker,
            ),
            Role::Standby(record) => document::encode(STANDBY_FORMAT, record),
        }
    }

    fn parse(bytes: &[u8], path: PathBuf) -> Result<Option<Self>, RestoreError> {
        if let Ok(role) = document::decode(BARRIER_FORMAT, bytes) {
            return Ok(role);
        }
        let role = match document::decode(STANDBY_FORMAT, bytes) {
            Err(DocumentError::Damaged(_)) => {
                document::decode(MARKER_FORMAT, bytes).map(Role::Restored)
            }
            record => record.map(Role::Standby),
        };
        role.map(Some).map_err(|error| RestoreError::MarkerDamaged {
            path,
            detail: error.to_string(),
        })
    }
}

pub(crate) fn read<T: SeparateFile>(directory: &Path) -> Result<Option<T>, RestoreError> {
    let path = directory.join(T::NAME);
    read_optional(&path)?.map_or(Ok(None), |bytes| T::parse(&bytes, path))
}

pub(crate) fn write<T: SeparateFile>(
    directory: &Path,
    section: Option<&T>,
) -> Result<(), RestoreError> {
    let path = directory.join(T::NAME);
    match section {
        Some(section) => write_synced(&path, &section.to_bytes()),
        None => remove_synced(&path),
    }
}

pub(crate) fn read_all(directory: &Path) -> Result<Sections, RestoreError> {
    Ok(Sections {
        role: read(directory)?,
        owner: read(directory)?,
        store_owner: read(directory)?,
        activation: read(directory)?,
        fence: read(directory)?,
        switch: read(directory)?,
    })
}

/// Writes the barrier, unless it is up to date. It has a copy of the role, so that it still serves
/// as a marker when it is copied to another broker, or when the control file is lost.
pub(crate) fn write_barrier(directory: &Path, role: Option<&Role>) -> Result<(), RestoreError> {
    let (path, bytes) = (
        directory.join(MARKER),
        document::encode(BARRIER_FORMAT, &role),
    );
    match read_optional(&path)? {
        Some(found) if found == bytes => Ok(()),
        _ => write_synced(&path, &bytes),
    }
}

pub(crate) fn has_barrier(directory: &Path) -> bool {
    let bytes = std::fs::read(directory.join(MARKER));
    bytes.is_ok_and(|bytes| document::decode::<Option<Role>>(BARRIER_FORMAT, &bytes).is_ok())
}

/// Deletes the files that the control file has superseded.
pub(crate) fn remove_imported(directory: &Path) -> Result<(), RestoreError> {
    let names = [
        Owner::NAME,
        StoreOwner::NAME,
        Activation::NAME,
        FenceRecord::NAME,
        Switch::NAME,
    ];
    names
        .iter()
        .try_for_each(|name| remove_file(&directory.join(name)))
}

/// Completes the folder of a retired generation, so that it is a data directory of its own. An
/// earlier release that was interrupted may have moved some of the files there already.
pub(crate) fn describe(folder: &Path, sections: &Sections) -> Result<(), RestoreError> {
    let (moved, mut all) = (read_all(folder)?, sections.clone());
    all.owner = all.owner.or(moved.owner);
    all.store_owner = all.store_owner.or(moved.store_owner);
    all.fence = all.fence.or(moved.fence);
    write_all_but_role(folder, &all)?;
    write(folder, all.role.or(moved.role).as_ref())
}

pub(crate) fn write_all_but_role(
    directory: &Path,
    sections: &Sections,
) -> Result<(), RestoreError> {
    write(directory, sections.owner.as_ref())?;
    write(directory, sections.store_owner.as_ref())?;
    write(directory, sections.activation.as_ref())?;
    write(directory, sections.fence.as_ref())?;
    write(directory, sections.switch.as_ref())
}
