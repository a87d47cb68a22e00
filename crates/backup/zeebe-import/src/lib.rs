//! Turns the data directories of a paused Zeebe 8.1 to 8.8 into a Skep backup.
//!
//! [`source`] selects a state for each partition and proves that it is current. [`format`] decodes
//! its rows, [`convert`] checks them against their models and writes the engine's tables, and
//! [`output`] sorts and uploads those.
//!
//! **Invariants**
//! - The source is only read.
//! - Every row is converted, refused, named as an orphan, or in a table whose treatment is known.
//!   An unknown table or field is an [`ImportError`].
//! - A call tree is converted completely or not at all.
//! - Nothing reaches the backup store before all partitions are converted.
//!
//! **Absent on purpose**: history, identity, and replay of Zeebe's log.

mod convert;
mod differences;
mod error;
mod format;
mod limits;
mod output;
mod report;
pub mod rocksdb;
mod source;
#[cfg(feature = "testkit")]
pub mod testkit;

use std::path::PathBuf;

pub use error::ImportError;
pub use format::Version;
pub use output::{Converted, Destination};
pub use report::{
    Orphans, PartitionReport, ProcessReport, Proof, Refusal, Report, Subject, TableReport, Totals,
};

/// What to import.
#[derive(Debug, Clone, Default)]
pub struct Request {
    /// Data directories of Zeebe's brokers.
    pub directories: Vec<PathBuf>,
    /// Responses of `GET /actuator/partitions`, each with the name of its file.
    pub statuses: Vec<(PathBuf, String)>,
    /// The number of partitions, which Zeebe stores only from 8.4 on.
    pub partitions: Option<u32>,
    /// Zeebe's version, if its state does not have it.
    pub version: Option<Version>,
    /// Where the converted rows are sorted, in files without a name.
    pub work_directory: PathBuf,
    /// The time for expressions and the backup, in epoch milliseconds.
    pub now_ms: u64,
}

/// The steps of an import, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Verifies logs and checksums; counts partitions.
    Reading,
    /// Checks and converts instances; counts element instances.
    Converting,
    /// Writes the backup; counts bytes.
    Uploading,
}

/// Receives the current step, its progress and its total.
pub type Progress = std::sync::Arc<dyn Fn(Step, u64, u64) + Send + Sync>;

/// Checks and converts the state, without writing a backup. Blocking.
///
/// # Errors
/// If the source as a whole cannot be imported. Single instances are refused in the report instead.
pub fn convert(request: &Request, progress: &Progress) -> Result<Converted, ImportError> {
    let cluster = source::open(request, progress)?;
    convert::cluster(&cluster, request, progress)
}
