//! Runs the consumers of the partitions' committed logs: exporters and search indexes.
//!
//! **Invariant**: a partition never waits for a consumer.

pub mod committed_log;
mod error;
pub mod exporters;
pub mod index;
mod log_share;
pub mod rows;
pub mod temporary;
#[cfg(test)]
mod tests;

pub use error::StartError;
