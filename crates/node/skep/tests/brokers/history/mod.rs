//! Orders: instances that clients create, complete and pay, and a record of all responses. From it
//! follows what a restored backup, or a cluster after faults, must contain.

pub mod client;
pub mod indexed;
pub mod ledger;
pub mod load;
pub mod remains;
pub mod restored;

use std::path::PathBuf;
use std::time::Duration;

use crate::common::repository;

pub const PARTITIONS: u32 = 3;

/// Reached only if a broker has lost something.
pub const TIMEOUT: Duration = Duration::from_secs(120);

/// The BPMN file of the order process.
pub fn process() -> PathBuf {
    repository().join("crates/node/skep/tests/brokers/history/process.bpmn")
}
