//! The admin service: what operators can ask of a cluster, as typed requests, responses and errors.
//!
//! A broker implements [`Service`]. The REST API, the management API and other nodes call it
//! through [`Admin`], which hides whether the broker is in this process.
//!
//! **Invariants**
//! - Every operation is one row of the table in `operations.rs`.
//! - These types travel between nodes as JSON, and several are response bodies of the management
//!   API. Fields are only added, with a default.
//!
//! **Absent on purpose**: HTTP, the logic of any operation, and dependencies on other Skep crates.

pub mod audit;
mod backup_id;
mod backups;
mod brokers;
pub mod checks;
pub mod conditions;
pub mod diverged;
mod error;
pub mod exporters;
pub mod instances;
pub mod introduction;
pub mod layout;
pub mod members;
mod operations;
pub mod orders;
pub mod pollers;
pub mod record;
mod recovery;
mod restores;
pub mod rewinds;
pub mod scaling;
pub mod standby;
pub mod standby_steps;
pub mod verdict;
mod writers;

pub use backup_id::{BackupId, InvalidBackupId};
pub use backups::*;
pub use brokers::*;
pub use error::{Reply, RequestError};
pub use operations::*;
pub use recovery::*;
pub use restores::*;
pub use writers::*;
