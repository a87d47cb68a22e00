//! The data directory that a restore writes into.
//!
//! ```text
//! {data}/restore-in-progress.json   from the beginning of a restore to its end, locked by it
//! {data}/restoring-{id}/            where everything is written first
//! {data}/...                        its entries, installed as generation 0 with the marker
//! ```
//!
//! # Invariants
//! - A restore begins in a missing or empty directory (except for `lost+found`). So while
//!   `restore-in-progress.json` exists, everything in the directory belongs to the restore, and a
//!   failed or interrupted restore is undone by deleting it.
//! - A restore holds the lock on that file while it changes anything: the second of two restores
//!   into one directory is refused, and a running restore is never mistaken for an interrupted one.
//!   Like a running broker, it also locks the directory itself ([`Hold`]), so that no restore can
//!   start under a running broker, even if the directory was emptied.
//! - A restore has succeeded once the directory has its marker. No broker starts there before.
//! - Every file and rename is synced before the step that relies on it.
//!
//! # Incarnation
//! A restored cluster is a new *incarnation*, so that nodes with older data cannot join it. All
//! nodes of a restore must agree on it but cannot communicate during the restore. So it is derived
//! from what all of them read, the backup's id and the checksum of its cluster manifest, and from a
//! *nonce*. Restoring the same backup a second time would give the same incarnation. Only the
//! operator, who has to empty all nodes for this anyway, can distinguish the two restores. To keep
//! a forgotten node of the first one out, the operator can set a nonce (the same on all nodes),
//! which is stored in the marker. The incarnation of a restored moment is derived from its timeline
//! and its cut as well, so that nodes which were restored to different moments refuse each other.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use skep_backup::document::Format;
use skep_backup::{BackupId, RestoreError, RestorePoint, document};

use crate::barrier::MARKER;
use crate::control::{self, CONTROL};
use crate::files::{disk, names, remove_file, remove_synced, sync_dir, sync_tree};
use crate::generation::{Places, Replacement};
use crate::hold::{Hold, is_at};
use crate::marker::{RestoreMarker, Role, StandbyRecord};
use crate::sections::{Sections, Step, Volume};

pub(crate) const IN_PROGRESS: &str = "restore-in-progress.json";
/// Created by the file system itself in its root directory.
pub(crate) const IGNORED: &str = "lost+found";
/// How long to wait until a process that is ending releases the directory.
const HOLD_TIMEOUT: Duration = Duration::from_millis(500);

const IN_PROGRESS_FORMAT: Format = Format {
    name: "skep-restore-in-progress",
    version: 1,
};

#[derive(Debug, Serialize, Deserialize)]
struct InProgress {
    backup_id: BackupId,
}

impl RestoreMarker {
    /// Notes that a broker starts for the first time in the directory that has this marker.
    pub fn note_start(&mut self, directory: &Path, now_ms: u64) -> Result<(), RestoreError> {
        self.started_at_ms = Some(now_ms);
        self.write(directory)
    }

    /// Makes this the marker of a directory's current generation.
    pub fn write(&self, directory: &Path) -> Result<(), RestoreError> {
        control::write(
            directory,
            |all| &mut all.role,
            Some(Role::Restored(self.clone().into())),
        )
    }
}

/// The state of a data directory, as a restore sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DataDirState {
    /// Missing, or without relevant entries.
    Empty,
    /// It contains an interrupted restore, whose files may be deleted.
    Interrupted,
    /// It was restored successfully; a broker may have run on it since.
    Restored(RestoreMarker),
    /// It belongs to a standby broker, or is changing its role.
    Standby(Box<StandbyRecord>),
    /// It contains other files; `entry` is the first one.
    Occupied {
        /// Name of an entry.
        entry: String,
    },
}

/// Determines the state of a data directory without changing it. A broker refuses to start in an
/// `Interrupted` one.
pub fn inspect_data_dir(path: &Path) -> Result<DataDirState, RestoreError> {
    let entries = match fs::read_dir(path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(DataDirState::Empty),
        Err(e) if e.kind() == io::ErrorKind::NotADirectory => {
            return Err(RestoreError::NotADirectory {
                path: path.to_owned(),
            });
        }
        entries => entries.and_then(Iterator::collect::<io::Result<Vec<_>>>),
    };
    let entries = entries.map_err(disk("read data directory", path))?;
    match control::read(path, |all| &mut all.role)? {
        Some(Role::Restored(marker)) => return Ok(DataDirState::Restored(*marker)),
        Some(Role::Standby(record)) => return Ok(DataDirState::Standby(record)),
        None => {}
    }
    // The content of the file does not matter: it may be incomplete.
    if path.join(IN_PROGRESS).exists() {
        return Ok(DataDirState::Interrupted);
    }
    let names = entries
        .iter()
        .map(|entry| entry.file_name().to_string_lossy().into_owned());
    // A standby that was killed while it wrote its first record leaves the temporary file.
    let is_temporary = |name: &str| matches!(name.strip_suffix(".tmp"), Some(CONTROL | MARKER));
    let is_relevant = |name: &String| name != IGNORED && !is_temporary(name);
    let mut names: Vec<String> = names.filter(is_relevant).collect();
    names.sort();
    Ok(match names.into_iter().next() {
        None => DataDirState::Empty,
        Some(entry) => DataDirState::Occupied { entry },
    })
}

/// A data directory during a restore.
#[derive(Debug)]
pub struct RestoreTarget {
    path: PathBuf,
    staging: PathBuf,
    existed: bool,
    /// Released before the file is, because the file distinguishes a restore from a broker.
    hold: Hold,
    /// [`IN_PROGRESS`], locked until this is dropped.
    in_progress: File,
}

impl RestoreTarget {
    /// Begins a restore. `None` if this has already been restored here, so that there is nothing to
    /// do.
    pub fn begin(
        path: &Path,
        point: impl Into<RestorePoint>,
        nonce: &str,
    ) -> Result<Option<Self>, RestoreError> {
        let point = point.into();
        let existed = path.exists();
        let noted = path.join(IN_PROGRESS);
        if !is_to_be_filled(path, point, nonce)? {
            // The last step of that restore may be missing.
            remove_file(&noted)?;
            return Ok(None);
        }
        fs::create_dir_all(path).map_err(disk("create data directory", path))?;
        let (in_progress, interrupted) = lock(path)?;
        // Another restore may have ended meanwhile.
        match is_to_be_filled(path, point, nonce) {
            Ok(true) => {}
            ended => {
                remove_file(&noted)?;
                return ended.map(|_| None);
            }
        }
        let held = Hold::take(path, HOLD_TIMEOUT).map_err(disk("open data directory", path));
        let Some(hold) = held? else {
            if !interrupted {
                remove_file(&noted)?;
            }
            return Err(RestoreError::BrokerRuns {
                path: path.to_owned(),
            });
        };
        let target = Self {
            path: path.to_owned(),
            staging: path.join(format!("restoring-{}", point.backup)),
            existed,
            hold,
            in_progress,
        };
        match target.prepare(point.backup, interrupted) {
            Ok(()) => Ok(Some(target)),
            Err(error) => Err(target.give_up(error)),
        }
    }

    fn prepare(&self, backup: BackupId, interrupted: bool) -> Result<(), RestoreError> {
        if interrupted {
            remove_leftovers(&self.path)?;
        }
        let bytes = document::encode(IN_PROGRESS_FORMAT, &InProgress { backup_id: backup });
        let mut file = &self.in_progress;
        let written = file
            .set_len(0)
            .and_then(|()| file.write_all(&bytes))
            .and_then(|()| file.sync_all());
        written.map_err(disk("write", &self.path.join(IN_PROGRESS)))?;
        sync_dir(&self.path)?;
        fs::create_dir(&self.staging).map_err(disk("create directory", &self.staging))?;
        sync_dir(&self.path)
    }

    /// The directory to write to. Its entries become entries of the data directory.
    pub fn staging(&self) -> &Path {
        &self.staging
    }

    /// Called when everything is written below [`Self::staging`]: moves it into place and writes
    /// the marker. If that fails, the directory is in its previous state.
    pub fn commit(self, marker: &RestoreMarker) -> Result<(), RestoreError> {
        if let Err(error) = self.move_into_place(marker) {
            return Err(self.give_up(error));
        }
        drop(self.hold);
        remove_file(&self.path.join(IN_PROGRESS))?;
        sync_dir(&self.path)
    }

    fn move_into_place(&self, marker: &RestoreMarker) -> Result<(), RestoreError> {
        sync_tree(&self.staging)?;
        let folder = PathBuf::from(self.staging.file_name().unwrap_or_default());
        let mut install = Vec::new();
        for name in names(&self.staging)? {
            install.push(Step::Move(Volume::Data, folder.join(&name), name.into()));
        }
        install.push(Step::Remove(Volume::Data, folder));
        let places = Places {
            data: self.path.clone(),
            index: None,
        };
        places.replace(Replacement {
            generation: 0,
            sections: Sections {
                role: Some(Role::Restored(marker.clone().into())),
                ..Sections::default()
            },
            retire: Vec::new(),
            install,
        })
    }

    /// Returns the directory to its previous state as far as the disk allows; the next run does the
    /// rest.
    fn give_up(self, error: RestoreError) -> RestoreError {
        match self.abort() {
            // The first error is the one to report.
            Ok(()) | Err(_) => error,
        }
    }

    /// Returns the directory to its previous state.
    pub fn abort(self) -> Result<(), RestoreError> {
        remove_leftovers(&self.path)?;
        drop(self.hold);
        remove_file(&self.path.join(IN_PROGRESS))?;
        sync_dir(&self.path)?;
        if self.existed {
            return Ok(());
        }
        match fs::remove_dir(&self.path) {
            // Another restore has begun there.
            Err(e) if e.kind() == io::ErrorKind::DirectoryNotEmpty => Ok(()),
            removed => removed.map_err(disk("remove data directory", &self.path)),
        }
    }
}

/// Whether a restore of this with this nonce has anything to do.
///
/// # Errors
/// If a restore must not run in this directory.
pub fn is_to_be_filled(
    path: &Path,
    point: impl Into<RestorePoint>,
    nonce: &str,
) -> Result<bool, RestoreError> {
    let wanted = point.into();
    match inspect_data_dir(path)? {
        DataDirState::Restored(marker) if wanted == marker.point() && marker.nonce == nonce => {
            Ok(false)
        }
        DataDirState::Restored(marker) if wanted == marker.point() => {
            Err(RestoreError::RestoredOtherwise {
                path: path.to_owned(),
                point: wanted,
            })
        }
        DataDirState::Restored(marker) => Err(RestoreError::RestoredFromAnother {
            path: path.to_owned(),
            found: marker.point(),
            wanted,
        }),
        DataDirState::Occupied { entry } => Err(RestoreError::DirectoryNotEmpty {
            path: path.to_owned(),
            entry,
            broker_runs: Hold::is_taken(path),
        }),
        DataDirState::Standby(_) => Err(RestoreError::StandbyData {
            path: path.to_owned(),
        }),
        DataDirState::Interrupted | DataDirState::Empty => Ok(true),
    }
}

/// Locks the file that marks a restore in progress, and creates it if it is missing; true if it
/// existed.
fn lock(path: &Path) -> Result<(File, bool), RestoreError> {
    let noted = path.join(IN_PROGRESS);
    loop {
        let created = File::options().write(true).create_new(true).open(&noted);
        let (file, interrupted) = match created {
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {
                match File::options().write(true).open(&noted) {
                    // The restore that it belonged to has just ended.
                    Err(e) if e.kind() == io::ErrorKind::NotFound => continue,
                    opened => (opened.map_err(disk("open", &noted))?, true),
                }
            }
            created => (created.map_err(disk("create", &noted))?, false),
        };
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(RestoreError::AtWork {
                    path: path.to_owned(),
                });
            }
            Err(TryLockError::Error(e)) => return Err(disk("lock", &noted)(e)),
        }
        // A restore that has ended since the file was opened has deleted it, and the next restore
        // locks a new file.
        if is_at(&file, &noted).map_err(disk("look at", &noted))? {
            return Ok((file, interrupted));
        }
    }
}

/// Deletes everything that a restore has written except that file. The files that say that the rest
/// is complete are deleted first.
fn remove_leftovers(path: &Path) -> Result<(), RestoreError> {
    remove_synced(&path.join(MARKER))?;
    remove_synced(&path.join(CONTROL))?;
    let mut rest = names(path)?;
    rest.retain(|name| name != IGNORED && name != IN_PROGRESS);
    rest.iter()
        .try_for_each(|name| remove_synced(&path.join(name)))
}
