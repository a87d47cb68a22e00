//! Why nothing is imported.

use std::io;
use std::path::{Path, PathBuf};

use skep_backup::BackupError;

/// A reason that concerns the whole import.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// The arguments are wrong or insufficient.
    #[error("{0}")]
    Arguments(String),
    /// The source is incomplete, may lag, or has something that Skep does not know.
    #[error("{0}")]
    Refused(String),
    /// A file or row is damaged.
    #[error("{0}. Copy the data directory again, or use that of another replica")]
    Damaged(String),
    /// A file of the source cannot be read.
    #[error("cannot read {}: {source}. Check the path and its permissions", path.display())]
    Read {
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The temporary files cannot be written or read.
    #[error("cannot sort in {}: {source}. Give a directory with free space as --work-dir", path.display())]
    WorkDirectory {
        /// The directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The backup cannot be written.
    #[error("{0}. Repeat the import; if the store has a backup by then, use another base path")]
    Backup(#[from] BackupError),
}

impl ImportError {
    pub(crate) fn reading(path: &Path) -> impl FnOnce(io::Error) -> ImportError {
        move |source| ImportError::Read {
            path: path.to_owned(),
            source,
        }
    }
}

impl From<crate::rocksdb::Error> for ImportError {
    fn from(error: crate::rocksdb::Error) -> ImportError {
        match error {
            crate::rocksdb::Error::Unsupported { .. } => ImportError::Refused(format!(
                "{error}. Remove Zeebe's custom RocksDB options, or let the instances end in Zeebe"
            )),
            _ => ImportError::Damaged(error.to_string()),
        }
    }
}

impl From<skep_state::StateError> for ImportError {
    fn from(error: skep_state::StateError) -> ImportError {
        ImportError::Damaged(error.to_string())
    }
}

pub(crate) type Result<T> = std::result::Result<T, ImportError>;

/// The way out if Zeebe was paused in the middle of some work.
pub(crate) const PAUSE_AGAIN: &str =
    "Resume processing in Zeebe for a few seconds, pause it again, and take new snapshots";
