//! Why a replica stops.

use skep_protocol::DecodeError;
use skep_state::StateError;
use thiserror::Error;

/// A replica never continues in a state that it does not understand: each of these errors stops it.
#[derive(Debug, Clone, PartialEq, Error)]
pub enum ReplicaError {
    /// The state cannot be read or written.
    #[error(transparent)]
    State(#[from] StateError),
    /// A committed log entry cannot be read.
    #[error(
        "log entry {index}: {source}. The entry passed its checksum, so a newer version wrote it: start that version"
    )]
    Entry {
        /// Raft index of the entry.
        index: u64,
        /// The decoding error.
        source: DecodeError,
    },
    /// Consensus has failed.
    #[error("{0}")]
    Consensus(String),
    /// An invariant is broken: our code is wrong, or the disk returned wrong data.
    #[error(
        "an invariant is broken: {0}. Keep the data directory for the developers, and restore the partition from a backup"
    )]
    Invariant(String),
    /// The state was written by a newer version.
    #[error(
        "the partition's state has version {found}, this version knows up to {known}: start the newer version"
    )]
    StateVersion {
        /// The version of the state.
        found: u32,
        /// The highest version that this release supports.
        known: u32,
    },
}
