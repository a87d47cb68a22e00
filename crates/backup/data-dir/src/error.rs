//! Why a data directory cannot be opened.

use std::path::PathBuf;

use skep_backup::RestoreError;
use thiserror::Error;

/// Why a data directory cannot be opened.
#[derive(Debug, Error)]
pub enum OpenError {
    /// The data directory cannot be used.
    #[error("{0}")]
    DataDirectory(String),
    /// The data directory belongs to another broker.
    #[error(transparent)]
    Owner(#[from] OwnerError),
    /// Another operation of the system has failed.
    #[error("{action}: {source}")]
    System {
        /// The operation.
        action: String,
        /// The system's error.
        source: std::io::Error,
    },
}

impl OpenError {
    pub(crate) fn system(action: impl Into<String>) -> impl FnOnce(std::io::Error) -> Self {
        let action = action.into();
        |source| Self::System { action, source }
    }
}

/// Why a data directory cannot be used by this broker.
#[derive(Debug, Error)]
pub enum OwnerError {
    /// Its owner cannot be read.
    #[error(transparent)]
    Unreadable(#[from] RestoreError),
    /// It belongs to another broker, or to a cluster of another shape.
    #[error(
        "the data directory {} {difference}. The broker does not use it. Give each broker its own volume and nodeId, and restore the former numbers in the configuration", directory.display()
    )]
    Differs {
        /// The data directory.
        directory: PathBuf,
        /// What differs from the configuration; continues the sentence.
        difference: String,
    },
}
