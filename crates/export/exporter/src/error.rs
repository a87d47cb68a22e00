//! Why an exporter cannot continue for now.

use std::io;
use std::path::{Path, PathBuf};

use skep_protocol::{DecodeError, Index};
use thiserror::Error;

/// After each of these errors the exporter tries again, from the last durable record on.
#[derive(Debug, Error)]
pub enum ExportError {
    /// The stored position belongs to another history of the log.
    #[error("log entry {0} does not continue the stored position: the partition was rolled back")]
    Diverged(u64),
    /// A file or directory of the exporter cannot be used.
    #[error("{action} {}: {source}. Fix this; no record is lost meanwhile, unless zeebe.broker.exporting.whenBehind is 'gap'", path.display())]
    File {
        /// The action that failed.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The sink has failed. The text names it, and has no secrets.
    #[error("{0}")]
    Sink(String),
    /// The sink is not, or not yet, this cluster's.
    #[error(transparent)]
    Refused(#[from] crate::Refusal),
    /// The timelines or the log archive cannot be read.
    #[error("read the backup store: {0}")]
    Archive(String),
    /// The log cannot be read.
    #[error("read the log: {0}")]
    Log(String),
    /// The replica was stopped while the exporter waited for its sink.
    #[error("the replica has stopped")]
    Stopped,
    /// A replica that may have a missing entry does not answer.
    #[error(
        "log entry {index} is not in this broker's log and cannot be fetched: {reason}. Exporting resumes when that broker answers"
    )]
    Replica {
        /// Index of the entry.
        index: Index,
        /// Which replica, and why.
        reason: String,
    },
    /// An entry of the log cannot be read.
    #[error(
        "log entry {index}: {source}. The entry passed its checksum, so a newer version wrote it: start that version"
    )]
    Entry {
        /// Index of the entry.
        index: Index,
        /// The decoding error.
        source: DecodeError,
    },
}

impl ExportError {
    pub(crate) fn file(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> ExportError {
        let path = path.to_owned();
        move |source| ExportError::File {
            action,
            path,
            source,
        }
    }
}
