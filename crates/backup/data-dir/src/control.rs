//! The control file of a data directory: `docs/internals/formats/control.md`.
//!
//! # Invariants
//! - Each section has one authority: this file if it has sections, otherwise the separate file that
//!   earlier releases use (`released`).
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
use skep_config::{BrokerConfig, Layout};
use skep_protocol::{Feature, FeatureLevel};
use skep_record::Switches;

use crate::BROKER_LOCK;
use crate::files::{CONTROL_LOCK, disk, fill_reserve, read_optional, remove_synced, write_synced};
use crate::marker::Role;
use crate::released::{self, SeparateFile};
use crate::sections::{Reset, Sections, Step};

pub(crate) const CONTROL: &str = "control.json";

const FORMAT: Format = Format {
    name: "skep-control",
    version: 1,
};

/// The content of the control file. A missing file is the default.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Control {
    /// The number of the generation at the root. A standby's record names its own.
    pub generation: u64,
    /// The [`fingerprint`] of the files that are known to be up to date.
    pub fingerprint: Option<String>,
    /// Whether the sections stay here after a replacement, because no rollback is expected.
    pub is_consolidated: bool,
    /// Whether the directory belongs to a drill, in all its generations.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_drill: bool,
    pub sections: Option<Sections>,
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
    /// Reads all sections of a directory that no broker is using.
    pub fn read(directory: &Path) -> Result<Sections, RestoreError> {
        let sections = Control::read(directory)?.sections;
        sections.map_or_else(|| released::read_all(directory), Ok)
    }
}

impl Control {
    pub fn read(directory: &Path) -> Result<Control, RestoreError> {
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

    pub fn write(&self, directory: &Path) -> Result<(), RestoreError> {
        let path = directory.join(CONTROL);
        match *self == Control::default() {
            true => remove_synced(&path),
            false => write_synced(&path, &document::encode(FORMAT, self)),
        }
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

/// Reads one section.
pub(crate) fn read<T: SeparateFile>(
    directory: &Path,
    field: Field<T>,
) -> Result<Option<T>, RestoreError> {
    // In this order, a concurrent consolidation cannot hide the section.
    let separate = released::read(directory);
    match Control::read(directory)?.sections {
        Some(mut sections) => Ok(field(&mut sections).take()),
        None => separate,
    }
}

/// Replaces or removes one section durably.
pub(crate) fn write<T: SeparateFile>(
    directory: &Path,
    field: Field<T>,
    value: Option<T>,
) -> Result<(), RestoreError> {
    let _lock = lock(directory)?;
    let mut control = Control::read(directory)?;
    let Some(sections) = &mut control.sections else {
        return released::write(directory, value.as_ref());
    };
    *field(sections) = value;
    let role = sections.role.clone();
    control.write(directory)?;
    released::write_barrier(directory, role.as_ref())
}

/// Locks out earlier releases, and returns the sections for the control file.
pub(crate) fn import(directory: &Path) -> Result<Sections, RestoreError> {
    let sections = Sections::read(directory)?;
    released::write_barrier(directory, sections.role.as_ref())?;
    Ok(sections)
}

/// Returns a directory without pending changes to the layout that earlier releases open.
pub(crate) fn export(directory: &Path, mut control: Control) -> Result<(), RestoreError> {
    if let Some(sections) = control.sections.take() {
        released::write_barrier(directory, sections.role.as_ref())?;
        released::write_all_but_role(directory, &sections)?;
        control.is_consolidated = false;
        control.write(directory)?;
    }
    released::write(directory, released::read::<Role>(directory)?.as_ref())
}

/// Whether the configuration holds a feature level whose releases do not read the control file.
pub fn is_rollback_expected(config: &BrokerConfig) -> bool {
    let held = config.cluster.max_feature_level.map(FeatureLevel);
    held.is_some_and(|level| !level.supports(Feature::ControlFile))
}

/// Moves all sections into the control file. Earlier releases refuse the directory afterwards.
pub fn consolidate(directory: &Path) -> Result<(), RestoreError> {
    let _lock = lock(directory)?;
    let mut control = Control::read(directory)?;
    if !control.is_consolidated {
        control.sections = Some(import(directory)?);
        control.is_consolidated = true;
        control.write(directory)?;
    }
    released::remove_imported(directory)
}

/// The broker's copy of the owner of its backup store; `None` if it has none that can be read.
pub fn read_store_owner(directory: &Path) -> Option<StoreOwner> {
    read(directory, |all| &mut all.store_owner).ok()?
}

/// Replaces that copy durably.
pub fn write_store_owner(directory: &Path, owner: &StoreOwner) -> Result<(), RestoreError> {
    write(directory, |all| &mut all.store_owner, Some(owner.clone()))
}

/// The switches in effect; `None` before the directory has had a cluster record.
pub fn read_switches(directory: &Path) -> Result<Option<Switches>, RestoreError> {
    Ok(Control::read(directory)?.switches)
}

/// Replaces or removes them durably.
pub fn write_switches(directory: &Path, switches: Option<Switches>) -> Result<(), RestoreError> {
    let _lock = lock(directory)?;
    let mut control = Control::read(directory)?;
    if control.switches == switches {
        return Ok(());
    }
    control.switches = switches;
    control.write(directory)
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
    let _lock = lock(directory)?;
    let mut control = Control::read(directory)?;
    if control.layout.as_ref() == layout {
        return Ok(());
    }
    control.layout = layout.cloned();
    control.write(directory)
}

/// The system time after its last leap that no other broker has confirmed.
pub fn read_clock_leap(directory: &Path) -> Result<Option<u64>, RestoreError> {
    Ok(Control::read(directory)?.clock_leapt_at_ms)
}

/// Replaces that time durably.
pub fn write_clock_leap(directory: &Path, at_ms: u64) -> Result<(), RestoreError> {
    let _lock = lock(directory)?;
    Control {
        clock_leapt_at_ms: Some(at_ms),
        ..Control::read(directory)?
    }
    .write(directory)
}

/// Whether a directory belongs to a drill.
pub fn is_drill_data(directory: &Path) -> Result<bool, RestoreError> {
    Ok(directory.is_dir() && Control::read(directory)?.is_drill)
}

/// Records whether a directory belongs to a drill.
pub fn set_drill_data(directory: &Path, is_drill: bool) -> Result<(), RestoreError> {
    let _lock = lock(directory)?;
    Control {
        is_drill,
        ..Control::read(directory)?
    }
    .write(directory)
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
    let _lock = lock(directory)?;
    let (mut control, fingerprint) = (Control::read(directory)?, fingerprint(directory));
    if control.fingerprint == fingerprint {
        return Ok(());
    }
    control.fingerprint = fingerprint;
    control.write(directory)
}
