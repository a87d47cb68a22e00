//! Exporters to real servers.

mod archived;
mod checkpoints;
pub mod control;
mod epochs;
mod file_recovery;
mod files;
mod gaps;
mod lineage;
mod opensearch;
mod opensearch_sites;
mod postgres_guide;
pub mod pushed;
mod random;
mod rows;
pub mod servers;

pub use control::{export_files, exported_records};
pub use servers::eventually;
use servers::{OpenSearch, Postgres};
