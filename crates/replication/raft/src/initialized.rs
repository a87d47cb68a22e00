//! The initialized marker, which is stored separately from the log: it distinguishes a lost log
//! from a new one.

use std::io;

/// The initialized marker of a member. It is written after the log's first entry or vote is
/// durable, and before the member promises anything. It remains as long as the member's state.
pub trait InitializedMarker: Send + Sync {
    /// Whether the marker exists.
    ///
    /// # Errors
    /// If this cannot be determined.
    fn is_there(&self) -> io::Result<bool>;

    /// Writes the marker durably.
    ///
    /// # Errors
    /// If it may not be durable.
    fn write(&self) -> io::Result<()>;
}
