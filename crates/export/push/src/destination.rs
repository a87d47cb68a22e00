//! What the exporter needs of a sink.

use skep_protocol::{Intent, PartitionId, RecordType};
use thiserror::Error;

use crate::Batch;

/// An argument that cannot be used, which prevents the broker from starting.
#[derive(Debug, Error)]
#[error("{argument}: {reason}")]
pub struct ArgumentError {
    /// Its name.
    pub argument: &'static str,
    /// The problem and its remedy, without secrets.
    pub reason: String,
}

/// Why a batch was not acknowledged. The text names the sink and a remedy, and has no secrets.
#[derive(Debug, Error)]
pub enum SendError {
    /// It was refused for its size, so a smaller one may be accepted.
    #[error("{0}")]
    TooLarge(String),
    /// Its connection has ended, and the next attempt gets a new one. The sink may have stored it.
    #[error("{0}")]
    Disconnected(String),
    /// Anything else. The sink may have stored it.
    #[error("{0}")]
    Failed(String),
}

/// The configured size of batches.
#[derive(Debug, Clone, Copy)]
pub struct BatchLimits {
    /// Records in a batch, at least 1.
    pub records: usize,
    /// Bytes of their JSON. A larger record is sent alone.
    pub bytes: usize,
}

/// A configured exporter, for all partitions of a broker.
pub trait PushSink: Send + Sync {
    /// The client of a partition.
    fn destination(&self, partition: PartitionId) -> Box<dyn Destination>;
}

/// The client of one partition for a sink.
pub trait Destination: Send {
    /// The stream, such as a topic, of records with this type and intent; `None` if they are not
    /// exported. Streams are numbered from 0.
    fn stream(&self, record_type: RecordType, intent: Intent) -> Option<usize>;

    /// Whether a record of a stream passes the filters on its content.
    fn selects(&self, _json: &[u8]) -> bool {
        true
    }

    /// The size of batches.
    fn limits(&self) -> BatchLimits;

    /// Replaces all connections, and checks the address and the credentials.
    fn connect(&mut self) -> Result<(), SendError>;

    /// Sends a batch, and waits until the sink has acknowledged it.
    fn send(&mut self, stream: usize, batch: Batch<'_>) -> Result<(), SendError>;
}
