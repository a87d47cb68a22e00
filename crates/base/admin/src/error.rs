//! Why an operation failed. Each adapter maps the variants to its own status codes.

use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The result of an operation.
pub type Reply<T> = Result<T, RequestError>;

/// Why a request failed.
#[derive(Debug, Clone, PartialEq, Eq, Error, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RequestError {
    /// Backups are disabled.
    #[error(
        "Backup feature is disabled for this cluster. To use this feature, enable it in the broker configuration and restart the cluster."
    )]
    Disabled,
    /// No backup store is configured.
    #[error(
        "Cannot process backup requests. No backup store is configured. To use this feature, configure backup in broker configuration."
    )]
    NoStore,
    /// The broker's release lacks the operation. Nothing was executed.
    #[error(
        "The broker that was asked is of an earlier release and does not know this request; try again after the upgrade"
    )]
    Unsupported,
    /// The request is malformed.
    #[error("{0}")]
    Invalid(String),
    /// The configuration does not allow the operation.
    #[error("{0}")]
    Forbidden(String),
    /// The request names something that does not exist.
    #[error("{0}")]
    NotFound(String),
    /// The current state of the cluster does not allow the operation.
    #[error("{0}")]
    Conflict(String),
    /// A required broker is unreachable or not ready.
    #[error("{0}")]
    Unavailable(String),
    /// The partition has no leader.
    #[error("{0}")]
    NoLeader(String),
    /// The broker disconnected before it answered: it may have executed the request.
    #[error("{0}")]
    Lost(String),
    /// The partition or broker is overloaded.
    #[error("{0}")]
    Exhausted(String),
    /// The request exceeds the rate limit.
    #[error("{0}")]
    RateLimited(String),
    /// There was no answer in time.
    #[error("{0}")]
    Timeout(String),
    /// The backup store or something else failed.
    #[error("{0}")]
    Failed(String),
    /// The request or its response failed between the caller and the service.
    #[error("{0}")]
    Transport(Box<RequestError>),
}

impl RequestError {
    /// The error text for the operator.
    pub fn message(&self) -> String {
        self.to_string()
    }

    /// A timeout, with the first sentence that Zeebe's clients expect.
    pub fn timed_out(detail: &str) -> RequestError {
        RequestError::Timeout(format!(
            "Request from gateway to broker timed out. {detail}"
        ))
    }

    /// Marks the error as one that the service itself did not report.
    #[must_use]
    pub fn in_transport(self) -> RequestError {
        RequestError::Transport(Box::new(self))
    }
}
