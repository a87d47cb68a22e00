//! Errors of opening a store, and conversion of the engine's errors.

use std::any::Any;
use std::io;
use std::path::{Path, PathBuf};

use skep_state::StateError;
use thiserror::Error;

/// Why a store cannot be opened.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum StoreError {
    /// The disk has failed, or its data is damaged.
    #[error(transparent)]
    State(#[from] StateError),
    /// A newer release has written the store.
    #[error(
        "the store in {directory} has format {found}, this release reads up to {known}; \
         start it with the release that wrote it, or a newer one"
    )]
    Newer {
        /// The store's directory.
        directory: PathBuf,
        /// Format of the store.
        found: String,
        /// Newest supported format.
        known: String,
    },
    /// The store is already open, in this or another process.
    #[error(
        "the store in {directory} is in use; stop the other process, or close the partition first"
    )]
    InUse {
        /// The store's directory.
        directory: PathBuf,
    },
}

pub(crate) fn io(action: impl Into<String>, error: &io::Error) -> StateError {
    StateError::Io {
        action: action.into(),
        reason: error.to_string(),
    }
}

/// The error for a damaged file, or a damaged store.
pub(crate) fn corrupt(file: &Path, reason: impl Into<String>) -> StateError {
    corrupt_place(file.display().to_string(), reason.into())
}

/// The error for a file that is damaged at this offset.
pub(crate) fn corrupt_at(file: &Path, offset: u64, reason: impl Into<String>) -> StateError {
    let place = format!("{} at offset {offset}", file.display());
    corrupt_place(place, reason.into())
}

fn corrupt_place(place: String, reason: String) -> StateError {
    StateError::Corrupt {
        place,
        reason,
        mend: "Other partitions continue. Check the disk, move the data directory aside (it may have work that no backup has) and restore a backup: skep restore"
            .to_owned(),
    }
}

/// Why a file cannot be read.
pub(crate) enum Unreadable {
    /// The system reported an error.
    Io(io::Error),
    /// The file is damaged.
    Damaged { offset: u64, reason: String },
}

impl Unreadable {
    pub(crate) fn damaged(offset: u64, reason: &str) -> Unreadable {
        let reason = reason.to_owned();
        Unreadable::Damaged { offset, reason }
    }

    pub(crate) fn of(self, path: &Path) -> StateError {
        match self {
            Unreadable::Damaged { offset, reason } => corrupt_at(path, offset, reason),
            Unreadable::Io(error) if means_damage(&error) => corrupt(path, error.to_string()),
            Unreadable::Io(error) => io(format!("read {}", path.display()), &error),
        }
    }
}

impl From<io::Error> for Unreadable {
    fn from(error: io::Error) -> Unreadable {
        Unreadable::Io(error)
    }
}

/// Whether an I/O error indicates a damaged file, and not a problem of the disk.
fn means_damage(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::UnexpectedEof | io::ErrorKind::NotFound | io::ErrorKind::InvalidData
    )
}

/// A failure inside the engine.
pub(crate) enum Failure {
    /// The system reported an error.
    Io(io::Error),
    /// Data on disk is damaged.
    Damage(String),
}

impl From<lsm_tree::Error> for Failure {
    fn from(error: lsm_tree::Error) -> Failure {
        match error {
            lsm_tree::Error::Io(error) if !means_damage(&error) => Failure::Io(error),
            lsm_tree::Error::ChecksumMismatch { .. } => {
                Failure::Damage("checksum does not match".to_owned())
            }
            other => Failure::Damage(other.to_string()),
        }
    }
}

impl Failure {
    /// The engine has panicked instead of returning an error.
    pub(crate) fn from_panic(payload: &(dyn Any + Send)) -> Failure {
        let text = payload
            .downcast_ref::<String>()
            .map(String::as_str)
            .or_else(|| payload.downcast_ref::<&str>().copied())
            .unwrap_or("no reason given");
        Failure::Damage(format!("the store cannot continue: {text}"))
    }
}
