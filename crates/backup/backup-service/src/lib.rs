//! The backup tasks of a running cluster: store ownership, log archiving, the schedule, retention,
//! scrubbing and garbage collection. The formats and algorithms are in `skep_backup`.

pub mod archive;
pub mod content;
mod error;
pub mod metrics;
pub mod operations;
pub mod recoverability;
pub mod scheduler;
pub mod settings;
pub mod store;
pub mod unused_chunks;

pub use error::SetupError;
