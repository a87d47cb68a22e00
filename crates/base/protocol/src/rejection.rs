//! Rejections of commands.

use std::fmt;

/// Type of a rejection, as clients see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum RejectionType {
    /// The command itself is invalid.
    InvalidArgument = 1,
    /// The command's entity does not exist.
    NotFound = 2,
    /// The entity to create exists already.
    AlreadyExists = 3,
    /// The entity is in the wrong state for the command.
    InvalidState = 4,
    /// Processing the command failed unexpectedly.
    ProcessingError = 5,
    /// The records and writes of the command would not fit into one batch.
    ExceededBatchRecordSize = 6,
    /// The caller lacks a permission, or names a tenant that is not its own.
    Forbidden = 7,
    /// A queue is full or partitions are being added, so the client should retry.
    /// Only in answers.
    ResourceExhausted = 8,
}

impl RejectionType {
    /// Name in the record stream and in error texts for clients.
    pub const fn name(self) -> &'static str {
        match self {
            RejectionType::InvalidArgument => "INVALID_ARGUMENT",
            RejectionType::NotFound => "NOT_FOUND",
            RejectionType::AlreadyExists => "ALREADY_EXISTS",
            RejectionType::InvalidState => "INVALID_STATE",
            RejectionType::ProcessingError => "PROCESSING_ERROR",
            RejectionType::ExceededBatchRecordSize => "EXCEEDED_BATCH_RECORD_SIZE",
            RejectionType::Forbidden => "FORBIDDEN",
            RejectionType::ResourceExhausted => "RESOURCE_EXHAUSTED",
        }
    }

    /// The code on disk.
    pub const fn code(self) -> u8 {
        self as u8
    }

    /// The type with this code on disk.
    pub const fn from_code(code: u8) -> Option<RejectionType> {
        Some(match code {
            1 => RejectionType::InvalidArgument,
            2 => RejectionType::NotFound,
            3 => RejectionType::AlreadyExists,
            4 => RejectionType::InvalidState,
            5 => RejectionType::ProcessingError,
            6 => RejectionType::ExceededBatchRecordSize,
            7 => RejectionType::Forbidden,
            8 => RejectionType::ResourceExhausted,
            _ => return None,
        })
    }
}

/// A rejected command. It is always answered, and has no effect on the state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rejection {
    /// Type of the rejection.
    pub rejection_type: RejectionType,
    /// What was expected and what was found.
    pub reason: String,
}

impl Rejection {
    /// Creates a rejection.
    pub fn new(rejection_type: RejectionType, reason: impl Into<String>) -> Rejection {
        Rejection {
            rejection_type,
            reason: reason.into(),
        }
    }

    /// Creates an `INVALID_ARGUMENT` rejection.
    pub fn invalid_argument(reason: impl Into<String>) -> Rejection {
        Rejection::new(RejectionType::InvalidArgument, reason)
    }

    /// Creates a `NOT_FOUND` rejection.
    pub fn not_found(reason: impl Into<String>) -> Rejection {
        Rejection::new(RejectionType::NotFound, reason)
    }

    /// Creates an `INVALID_STATE` rejection.
    pub fn invalid_state(reason: impl Into<String>) -> Rejection {
        Rejection::new(RejectionType::InvalidState, reason)
    }

    /// Creates an `ALREADY_EXISTS` rejection.
    pub fn already_exists(reason: impl Into<String>) -> Rejection {
        Rejection::new(RejectionType::AlreadyExists, reason)
    }
}

impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.rejection_type.name(), self.reason)
    }
}
