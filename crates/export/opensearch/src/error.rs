//! Why the exporter cannot start or continue.

use skep_http_client::ErrorKind;

/// A failure. No text contains credentials.
#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    /// An argument cannot be used.
    #[error("{argument}: {reason}")]
    Argument {
        /// Its name.
        argument: &'static str,
        /// What is wrong with it.
        reason: String,
    },
    /// The exporter's runtime cannot be created.
    #[error("start the HTTP client: {0}")]
    Runtime(std::io::Error),
    /// No server has answered.
    #[error("{1}")]
    Unreachable(ErrorKind, String),
    /// The server has refused a request, or its answer is not understood.
    #[error("{0}")]
    Refused(String),
    /// The position document is not the one that was read last.
    #[error(
        "another broker has changed the exporter's position, or it was deleted; the exporter reads it again"
    )]
    Conflict,
    /// A verification has not found all documents.
    #[error(
        "the server lacks records after position {0} that it had stored, for example after a restore of a snapshot; the exporter repeats them from the log archive, or reports a gap"
    )]
    Lost(i64),
    /// The indices belong to another cluster.
    #[error(
        "the indices belong to the cluster '{owner}'. Choose another index.prefix, or delete the index {index} if that cluster no longer exports"
    )]
    OtherCluster {
        /// Name of that cluster.
        owner: String,
        /// The index of the positions.
        index: String,
    },
    /// The position document cannot be read.
    #[error(
        "the position document {0} is damaged or was written by a newer version. Start that version, or delete the document"
    )]
    Position(String),
}

pub(crate) type Result<T> = std::result::Result<T, SearchError>;
