//! Connects the other crates: starts and stops a broker and restores its data directory. Contains
//! no logic that could be in another crate.
//!
//! **Invariants**
//! - A data directory is used by one process at a time, and a broker does not start in one that
//!   contains an incomplete restore.
//! - An error in one partition, such as a corrupt file, stops only that partition.
//! - A failing exporter only delays the compaction of the log; without exporters there is no extra
//!   work.
//! - A failing index only lacks what is new; the partition never waits for it.
//! - A single broker opens no port for other nodes; in a larger cluster, each broker has the
//!   partitions that the configuration assigns to it.
//! - A failing backup store never delays processing: uploads run in the background, within a
//!   deadline.

mod backups;
mod batch_operations;
mod blob;
mod broker;
mod catch_up;
mod certificates;
mod clock;
mod cluster;
mod committed_log;
mod data_dir;
mod effects;
mod error;
mod exporters;
mod gateway;
mod global_listeners;
mod in_place;
mod index;
mod journal;
mod keeper;
mod management;
mod metrics;
mod open_files;
mod operations;
mod partition;
mod rehearsal;
mod replicas;
mod restore;
mod servers;
mod shutdown;
mod time_zone;
mod unused_chunks;

pub use blob::{
    Purpose, check_store, check_store_owner, open_blob_store, open_configured_store, open_keys,
    open_store, read_key,
};
pub use broker::{Broker, Listening};
pub use clock::now_ms;
pub use error::{BrokerError, OwnerError};
pub use gateway::Gateway;
pub use in_place::startup::settle as settle_data;
pub use keeper::retention::{Decided, RetentionError, clean_store};
pub use open_files::raise_open_file_limit;
pub use rehearsal::{RehearsalError, Rehearsed, rehearse};
pub use restore::{Outcome, Place, RestoreRequest, Restored, WantedPoint, restore};

/// The version of Skep, as shown in backups and in the topology.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
