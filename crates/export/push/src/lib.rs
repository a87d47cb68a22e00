//! The exporter for sinks that only receive records, such as Kafka and webhooks: it gathers
//! batches, splits those that are too large, and reduces a record that is too large alone.
//!
//! **Invariants**
//! - A flush succeeds only if the sink has acknowledged every selected record, whole or reduced.
//! - The records of a stream are sent in order, one batch at a time.
//! - Memory is bounded by one batch and one record.
//!
//! **Absent on purpose**: positions, retries and recovery, which `skep-exporter` does. The protocols,
//! [`kafka`] and [`webhook`], are behind [`Destination`].

mod batch;
mod destination;
mod exporter;
pub mod kafka;
mod limits;
mod runtime;
pub mod webhook;

pub use batch::{Batch, BatchId};
pub use destination::{ArgumentError, BatchLimits, Destination, PushSink, SendError};
pub use exporter::{Origin, PushExporter};
pub use runtime::Blocking;
