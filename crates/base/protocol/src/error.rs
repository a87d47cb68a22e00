//! Why bytes could not be decoded.

use thiserror::Error;

/// Bytes that do not match their format. This is always a sign of damage or of a newer writer,
/// never of wrong user input.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The bytes end in the middle of a value.
    #[error("decode {what}: the bytes end too early")]
    Truncated {
        /// What was being decoded.
        what: &'static str,
    },
    /// A code that this release does not know.
    #[error("decode {what}: {code} is unknown to this version")]
    Unknown {
        /// What was being decoded.
        what: &'static str,
        /// The code that was found.
        code: u64,
    },
    /// The bytes break a rule of the format.
    #[error("decode {what}: {reason}")]
    Invalid {
        /// What was being decoded.
        what: &'static str,
        /// The broken rule.
        reason: String,
    },
}

impl DecodeError {
    /// Creates the error for a broken rule.
    pub fn invalid(what: &'static str, reason: impl ToString) -> DecodeError {
        DecodeError::Invalid {
            what,
            reason: reason.to_string(),
        }
    }
}
