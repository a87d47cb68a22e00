//! Why the index cannot do something.

use std::io;
use std::path::{Path, PathBuf};

use thiserror::Error;

/// An error of the index. Only the first two concern the index as a whole.
#[derive(Debug, Error)]
pub enum IndexError {
    /// A file has other content than was written. The index has to replace it, or begin anew.
    #[error("{} is damaged: {what}", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        what: String,
    },
    /// A file or directory cannot be used.
    #[error("{action} {}: {source}", path.display())]
    File {
        /// The action that failed.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The question names what does not exist, or is too large to be answered.
    #[error("{0}")]
    Refused(String),
    /// The question takes longer than it may.
    #[error("The search takes too long. Ask for fewer rows, or filter by a key, an id or a state")]
    TooSlow,
    /// The rows in question are not there yet.
    #[error(
        "The index is being upgraded, and does not have all timers, messages and jobs yet. Try again shortly"
    )]
    Upgrading,
    /// The index is being closed.
    #[error("the index is being closed")]
    Closed,
}

impl IndexError {
    /// Whether a file's content is gone. Other failures, such as too many open files, can pass.
    pub fn is_loss(&self) -> bool {
        const EIO: i32 = 5;
        match self {
            IndexError::File { source, .. } => {
                use io::ErrorKind::{NotFound, UnexpectedEof};
                matches!(source.kind(), NotFound | UnexpectedEof)
                    || source.raw_os_error() == Some(EIO)
            }
            other => matches!(other, IndexError::Damaged { .. }),
        }
    }

    pub(crate) fn file(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> IndexError {
        let path = path.to_owned();
        move |source| IndexError::File {
            action,
            path,
            source,
        }
    }

    pub(crate) fn damaged(path: &Path, what: impl Into<String>) -> IndexError {
        IndexError::Damaged {
            path: path.to_owned(),
            what: what.into(),
        }
    }
}
