//! Errors of reading and writing the state.

use thiserror::Error;

/// The storage below the state has failed. This stops the replica; a command never causes it.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum StateError {
    /// The system reported an I/O error.
    #[error("{action}: {reason}")]
    Io {
        /// The failed action, with the file.
        action: String,
        /// The system's error.
        reason: String,
    },
    /// Stored bytes are damaged.
    #[error("{place} is corrupt: {reason}. {mend}")]
    Corrupt {
        /// File and offset, or the key.
        place: String,
        /// What is wrong.
        reason: String,
        /// What an operator can do about it.
        mend: String,
    },
}
