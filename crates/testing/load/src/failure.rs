//! Errors of a measurement.

use std::io;

/// Why a measurement failed.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// An I/O operation failed.
    #[error("{what}: {error}")]
    Io {
        /// The operation.
        what: String,
        /// The system's error.
        error: io::Error,
    },
    /// A call was refused.
    #[error("{call}: {status}")]
    Call {
        /// The call.
        call: &'static str,
        /// The gateway's answer.
        status: Box<tonic::Status>,
    },
    /// The measured program did not behave as expected.
    #[error("{0}")]
    Program(String),
}

impl Failure {
    /// Creates the error of an I/O operation.
    pub fn io(what: impl Into<String>, error: io::Error) -> Failure {
        Failure::Io {
            what: what.into(),
            error,
        }
    }

    /// Creates the error of a refused call.
    pub fn call(call: &'static str) -> impl FnOnce(tonic::Status) -> Failure {
        move |status| Failure::Call {
            call,
            status: Box::new(status),
        }
    }
}
