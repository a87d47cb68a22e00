//! Why exporters cannot start.

use skep_exporter::ExportError;
use thiserror::Error;

/// Why an exporter cannot start.
#[derive(Debug, Error)]
pub enum StartError {
    /// An exporter's configuration cannot be used.
    #[error("the exporter '{id}' (zeebe.broker.exporters.{id}): {reason}")]
    Configuration {
        /// Id of the exporter.
        id: String,
        /// The reason, and what to change.
        reason: String,
    },
    /// An argument is invalid.
    #[error("the exporter '{id}' (zeebe.broker.exporters.{id}): {source}")]
    Argument {
        /// Id of the exporter.
        id: String,
        /// The argument, and what to change.
        source: skep_push::ArgumentError,
    },
    /// An exporter cannot start.
    #[error("start the exporter '{id}': {source}")]
    Exporter {
        /// Id of the exporter.
        id: String,
        /// The reason.
        source: ExportError,
    },
    /// Another operation of the system has failed.
    #[error("{action}: {source}")]
    System {
        /// The operation.
        action: String,
        /// The system's error.
        source: std::io::Error,
    },
}

impl StartError {
    pub(crate) fn system(action: impl Into<String>) -> impl FnOnce(std::io::Error) -> Self {
        let action = action.into();
        |source| Self::System { action, source }
    }
}
