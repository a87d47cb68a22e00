//! What a failed request has done, and the statuses that say so.
//!
//! **Invariant**: only [`Outcome::NotExecuted`] has a status that stock clients retry: UNAVAILABLE,
//! RESOURCE_EXHAUSTED, 503 or 429.

use http::StatusCode;
use tonic::metadata::MetadataMap;
use tonic::{Code, Status};

/// What a client may conclude from a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// The request had no effect and never will, so repeating it is safe.
    NotExecuted(Obstacle),
    /// The request may have had an effect, or may still have one.
    Unknown(Doubt),
    /// Repeating the request does not help.
    Final(Fault),
}

/// A temporary reason why a request was not executed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Obstacle {
    /// No partition, site or identity provider can serve it.
    Unavailable,
    /// A queue, the memory budget, the disk or a rate limit has no room for it.
    Exhausted,
    /// Its address has failed to sign in too often.
    SignInLimit,
}

/// Why the effect of a request is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Doubt {
    /// The answer was lost, or only a part of the request is confirmed.
    Interrupted,
    /// No answer arrived in time.
    TimedOut,
}

/// A lasting reason for a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    InvalidArgument,
    NotFound,
    AlreadyExists,
    InvalidState,
    Unauthenticated,
    Forbidden,
    Internal,
}

impl Outcome {
    /// The gRPC code, and the status and title of the REST API.
    #[rustfmt::skip]
    pub const fn statuses(self) -> (Code, StatusCode, &'static str) {
        use {Outcome::{Final, NotExecuted, Unknown}, StatusCode as Http};
        match self {
            NotExecuted(Obstacle::Unavailable) => (Code::Unavailable, Http::SERVICE_UNAVAILABLE, "UNAVAILABLE"),
            NotExecuted(Obstacle::Exhausted) => (Code::ResourceExhausted, Http::SERVICE_UNAVAILABLE, "RESOURCE_EXHAUSTED"),
            NotExecuted(Obstacle::SignInLimit) => (Code::ResourceExhausted, Http::TOO_MANY_REQUESTS, "RESOURCE_EXHAUSTED"),
            Unknown(Doubt::Interrupted) => (Code::Aborted, Http::BAD_GATEWAY, "ABORTED"),
            Unknown(Doubt::TimedOut) => (Code::DeadlineExceeded, Http::GATEWAY_TIMEOUT, "DEADLINE_EXCEEDED"),
            Final(Fault::InvalidArgument) => (Code::InvalidArgument, Http::BAD_REQUEST, "INVALID_ARGUMENT"),
            Final(Fault::NotFound) => (Code::NotFound, Http::NOT_FOUND, "NOT_FOUND"),
            Final(Fault::AlreadyExists) => (Code::AlreadyExists, Http::CONFLICT, "ALREADY_EXISTS"),
            Final(Fault::InvalidState) => (Code::FailedPrecondition, Http::CONFLICT, "INVALID_STATE"),
            Final(Fault::Unauthenticated) => (Code::Unauthenticated, Http::UNAUTHORIZED, "UNAUTHENTICATED"),
            Final(Fault::Forbidden) => (Code::PermissionDenied, Http::FORBIDDEN, "FORBIDDEN"),
            Final(Fault::Internal) => (Code::Internal, Http::INTERNAL_SERVER_ERROR, "INTERNAL"),
        }
    }
}

/// Whether a client repeats a call after DEADLINE_EXCEEDED. Camunda's SDK for Node.js does, and
/// would start another instance. Other clients rely on this code to recognize a timeout.
pub fn retries_timeouts(metadata: &MetadataMap) -> bool {
    let agent = metadata.get("user-agent").and_then(|it| it.to_str().ok());
    agent.is_some_and(|agent| agent.contains("grpc-node"))
}

/// The status for such a client.
pub fn without_timeout(status: Status) -> Status {
    match status.code() {
        Code::DeadlineExceeded => Status::aborted(status.message()),
        _ => status,
    }
}
