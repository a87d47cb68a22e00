//! Why a snapshot is not transferred. The replica keeps its state, and consensus tries again later.

use std::io;
use std::path::PathBuf;

use skep_backup::chunk::ChunkError;
use skep_backup::{BackgroundError, ContentError};
use skep_protocol::PartitionId;
use skep_state::StateError;
use skep_transport::RequestError;
use thiserror::Error;
use tokio::task::JoinError;

/// Why a snapshot is not transferred.
#[derive(Debug, Error)]
pub enum TransferError {
    /// This node has no replica of the partition.
    #[error("partition {0} does not run here")]
    NotHere(PartitionId),
    /// The replica has stopped.
    #[error("the replica has stopped")]
    Stopped,
    /// The replica cannot be replaced by a snapshot.
    #[error("the replica has stopped, or leads")]
    StoppedOrLeads,
    /// The replica is busy for too long.
    #[error("the replica does not answer")]
    Silent,
    /// The store is busy for too long.
    #[error("the replica's store has not finished its writes in time")]
    StoreBusy,
    /// The leader has dropped the snapshot.
    #[error("this snapshot is not offered any more")]
    Expired,
    /// The snapshot does not have the requested chunk.
    #[error("the snapshot has no such chunk")]
    NoSuchChunk,
    /// The leader's list of chunks has gaps or repetitions.
    #[error("the leader's list of chunks is out of order")]
    OutOfOrder,
    /// The transfer ended before the last chunk.
    #[error("the snapshot is not complete")]
    Incomplete,
    /// A chunk is damaged: it is fetched again.
    #[error(transparent)]
    Chunk(#[from] ChunkError),
    /// Fetching a chunk again has not helped.
    #[error("a chunk arrives damaged again and again")]
    Damaged,
    /// A chunk cannot be stored.
    #[error("store a chunk: {0}; free space on the disk")]
    NoSpace(io::Error),
    /// The directory for chunks cannot be created.
    #[error("create {}: {source}", path.display())]
    Disk {
        /// The directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The other broker did not answer, or refused.
    #[error(transparent)]
    Request(#[from] RequestError),
    /// A message of the other broker cannot be read.
    #[error(transparent)]
    Wire(#[from] WireError),
    /// A store cannot be read or written.
    #[error(transparent)]
    State(#[from] StateError),
    /// The frozen state cannot be read.
    #[error(transparent)]
    Content(#[from] ContentError),
    /// The log cannot be read.
    #[error("read the log: {0}")]
    Log(io::Error),
    /// The replica has no index.
    #[error("it has no index")]
    NoIndex,
    /// An index cannot be given or taken.
    #[error("{0}")]
    Index(String),
    /// Work in the background has failed.
    #[error(transparent)]
    Background(#[from] BackgroundError),
    /// Code of the transfer has panicked.
    #[error(transparent)]
    Panicked(#[from] JoinError),
}

/// Why a message about a snapshot cannot be read.
#[derive(Debug, PartialEq, Error)]
pub enum WireError {
    /// A newer release has sent it.
    #[error(
        "a request for a snapshot has version {version} and kind {kind}, which this release does not know; run adjacent releases only"
    )]
    Unknown {
        /// Its version.
        version: u8,
        /// Its kind.
        kind: u8,
    },
    /// It is too short.
    #[error("a request for a snapshot is cut off")]
    CutOff,
    /// A part of it has another length.
    #[error("{0} does not have {1} bytes")]
    Length(&'static str, usize),
    /// It is not a valid message.
    #[error("a message about a snapshot: {0}")]
    Invalid(#[from] prost::DecodeError),
}
