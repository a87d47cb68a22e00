//! The control file of a data directory: `docs/internals/formats/control.md`.
//!
//! # Invariants
//! - Every write leaves the current layout: a directory with an older one is converted first.
//! - Writers hold [`lock`], so that updates of different sections do not overwrite each other.
//!   Readers need no lock.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::UNIX_EPOCH;

use serde::{Deserialize, Serialize};
use skep_backup::document::{self, DocumentError, Format};
use skep_backup::{RestoreError, StoreOwner};
use skep_config::Layout;
use skep_record::Switches;

use crate::files::{CONTROL_LOCK, disk, fill_reserve, read_optional, write_synced};
use crate::sections::{Reset, Sections, Step};
use crate::{BROKER_LOCK, barrier, migrations};

pub(crate) const CONTROL: &str = "control.json";

const FORMAT: Format = Format {
    name: "skep-control",
    version: 1,
};

/// The content of the control file. A missing file is the default.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Control {
    /// The number of the generation at the root. A standby's record names its own.
    pub generation: u64,
    /// The [`fingerprint`] of the files that are known to be up to date.
    pub fingerprint: Option<String>,
    /// Whether the file has the sections for good. It is always written so; otherwise release 0.3.0
    /// would move them to separate files.
    is_consolidated: bool,
    /// Whether the directory belongs to a drill, in all its generations.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_drill: bool,
    /// `None` only in the file of an earlier release; never after [`Control::read`].
    sections: Option<Sections>,
    /// The empty generation that the next start begins.
    pub reset: Option<Reset>,
    /// The remaining phases of a committed replacement.
    pub pending: Vec<Vec<Step>>,
    /// The switches of the cluster record, which outlive all generations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub switches: Option<Switches>,
    /// The layout, if it is not the configured one. It outlives all generations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub layout: Option<Layout>,
    /// The system time after its last unconfirmed leap. It outlives all generations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_leapt_at_ms: Option<u64>,
}

/// Selects a section.
type Field<T> = fn(&mut Sections) -> &mut Option<T>;

impl Sections {
    /// Reads all sections of a directory.
    pub fn read(directory: &Path) -> Result<Sections, RestoreError> {
        Ok(Control::read(directory)?.sections.unwrap_or_default())
    }
}

impl Control {
    /// Reads a directory of any layout, and changes nothing.
    pub fn read(directory: &Path) -> Result<Control, RestoreError> {
        let mut control = Control::read_file(directory)?;
        if control.sections.is_none() {
            let separate = migrations::read_sections(directory);
            // A conversion may have deleted these files meanwhile.
            control = Control::read_file(directory)?;
            if control.sections.is_none() {
                control.sections = Some(separate?);
            }
        }
        Ok(control)
    }

    fn read_file(directory: &Path) -> Result<Control, RestoreError> {
        let path = directory.join(CONTROL);
        let Some(bytes) = read_optional(&path)? else {
            return Ok(Control::default());
        };
        document::decode(FORMAT, &bytes).map_err(|error| match error {
            DocumentError::Damaged(detail) => RestoreError::ControlDamaged { path, detail },
            DocumentError::TooNew { .. } => {
                let reason = format!("{error}. Use the newer version of Skep that wrote it");
                disk("read", &path)(io::Error::other(reason))
            }
        })
    }

    /// Like [`Control::read`], but converts an older layout. The caller holds [`lock`].
    pub fn open(directory: &Path) -> Result<Control, RestoreError> {
        let mut control = Control::read(directory)?;
        if control.needs_conversion(directory) {
            let sections = control.sections().clone();
            migrations::convert(directory, &sections, || control.write(directory))?;
        }
        Ok(control)
    }

    /// Whether the directory from which this was read has an older layout, or lacks its barrier.
    pub fn needs_conversion(&self, directory: &Path) -> bool {
        let is_current = self.is_consolidated && barrier::exists(directory);
        migrations::has_separate_files(directory) || !is_current && directory.join(CONTROL).exists()
    }

    pub fn sections(&mut self) -> &mut Sections {
        self.sections.get_or_insert_default()
    }

    pub fn write(&mut self, directory: &Path) -> Result<(), RestoreError> {
        self.is_consolidated = true;
        let role = self.sections().role.clone();
        write_synced(&directory.join(CONTROL), &document::encode(FORMAT, self))?;
        barrier::write(directory, role.as_ref())
    }

    /// Whether a replacement is decided, but not complete.
    pub fn is_changing(&self) -> bool {
        self.reset.is_some() || !self.pending.is_empty()
    }
}

/// Excludes other writers until the result is dropped. A directory that has neither a control file
/// nor a running primary needs no lock, and stays free of the file.
pub(crate) fn lock(directory: &Path) -> Result<Option<File>, RestoreError> {
    let (path, is_needed) = (
        directory.join(CONTROL_LOCK),
        directory.join(CONTROL).exists(),
    );
    let mut options = File::options();
    match options.append(true).create(is_needed).open(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        file => file
            .and_then(|file| file.lock().map(|()| Some(file)))
            .map_err(disk("lock", &path)),
    }
}

/// Changes the control file durably, unless `change` leaves it as it is.
pub(crate) fn update(
    directory: &Path,
    change: impl FnOnce(&mut Control),
) -> Result<(), RestoreError> {
    let _lock = lock(directory)?;
    let before = Control::open(directory)?;
    let mut control = before.clone();
    change(&mut control);
    match control == before {
        true => Ok(()),
        false => control.write(directory),
    }
}

/// Reads one section.
pub(crate) fn read<T>(directory: &Path, field: Field<T>) -> Result<Option<T>, RestoreError> {
    Ok(field(&mut Sections::read(directory)?).take())
}

/// Replaces or removes one section durably.
pub(crate) fn write<T>(
    directory: &Path,
    field: Field<T>,
    value: Option<T>,
) -> Result<(), RestoreError> {
    update(directory, |control| *field(control.sections()) = value)
}

/// The broker's copy of the owner of its backup store; `None` if it has none that can be read.
pub fn read_store_owner(directory: &Path) -> Option<StoreOwner> {
    read(directory, |all| &mut all.store_owner).ok()?
}

/// Replaces that copy durably.
pub fn write_store_owner(directory: &Path, owner: &StoreOwner) -> Result<(), RestoreError> {
    write(directory, |all| &mut all.store_owner, Some(owner.clone()))
}

/// The switches in effect.
pub fn read_switches(directory: &Path) -> Result<Switches, RestoreError> {
    Ok(Control::read(directory)?.switches.unwrap_or_default())
}

/// Replaces them durably.
pub fn write_switches(directory: &Path, switches: Switches) -> Result<(), RestoreError> {
    let switches = Some(switches).filter(|it| *it != Switches::default());
    update(directory, |control| control.switches = switches)
}

/// The stored layout; `None` if the configuration describes the cluster.
pub fn read_layout(directory: &Path) -> Result<Option<Layout>, RestoreError> {
    match directory.is_dir() {
        true => Ok(Control::read(directory)?.layout),
        false => Ok(None),
    }
}

/// Replaces or removes it durably.
pub fn write_layout(directory: &Path, layout: Option<&Layout>) -> Result<(), RestoreError> {
    update(directory, |control| control.layout = layout.cloned())
}

/// The system time after its last leap that no other broker has confirmed.
pub fn read_clock_leap(directory: &Path) -> Result<Option<u64>, RestoreError> {
    Ok(Control::read(directory)?.clock_leapt_at_ms)
}

/// Replaces that time durably.
pub fn write_clock_leap(directory: &Path, at_ms: u64) -> Result<(), RestoreError> {
    update(directory, |control| control.clock_leapt_at_ms = Some(at_ms))
}

/// Whether a directory belongs to a drill.
pub fn is_drill_data(directory: &Path) -> Result<bool, RestoreError> {
    Ok(directory.is_dir() && Control::read(directory)?.is_drill)
}

/// Records whether a directory belongs to a drill.
pub fn set_drill_data(directory: &Path, is_drill: bool) -> Result<(), RestoreError> {
    update(directory, |control| control.is_drill = is_drill)
}

/// Differs between a directory in which a broker has run and its file-level copies. Block-level
/// snapshots have the same one. The device number is left out, because it changes between mounts.
pub fn fingerprint(directory: &Path) -> Option<String> {
    let file = fs::metadata(directory.join(BROKER_LOCK)).ok()?;
    let born = file.created().ok();
    let born = born.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    Some(format!(
        "{}-{}",
        file.ino(),
        born.unwrap_or_default().as_nanos()
    ))
}

/// Prepares a directory for a running broker: creates the lock, and records its first fingerprint.
pub(crate) fn record_start(directory: &Path, before: &Control) -> Result<(), RestoreError> {
    let path = directory.join(CONTROL_LOCK);
    let file = File::options().append(true).create(true).open(&path);
    fill_reserve(&file.map_err(disk("create", &path))?);
    match before.fingerprint {
        Some(_) => Ok(()),
        None => record_fingerprint(directory),
    }
}

/// Records that a directory, which may be a copy, has caught up with its cluster.
pub fn record_fingerprint(directory: &Path) -> Result<(), RestoreError> {
    update(directory, |control| {
        control.fingerprint = fingerprint(directory)
    })
}
