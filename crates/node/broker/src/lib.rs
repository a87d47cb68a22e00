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
//! - A single broker opens a port for other nodes only if its settings or a change expect any.
//!   Each broker has the partitions that the layout assigns to it.
//! - A failing backup store never delays processing: uploads run in the background, within a
//!   deadline.

mod abandoned;
mod audit;
mod broker;
mod certificates;
mod clock_leap;
mod cluster;
mod disk;
mod effects;
mod environment;
mod error;
mod exporter_control;
mod file_modes;
mod gateway;
mod global_listeners;
mod in_place;
mod management;
mod membership;
mod metrics;
mod monitor;
mod node;
mod operations;
mod primary;
mod protection;
mod rehearsal;
mod replicas;
mod scaling;
mod servers;
mod settings;
mod standby;
mod storage;
mod store_peers;
pub mod time_zone;

pub use crate::standby::checks::StandbyError;
pub use broker::{Broker, Listening};
pub use environment::Environment;
pub use error::BrokerError;
pub use gateway::Gateway;
pub use management::recovery::FinalArchiving;
pub use node::{Node, NodeExit, SettledData};
pub use rehearsal::{NoLoggers, RehearsalError, rehearse};
pub use skep_consumers::StartError;
pub use skep_consumers::exporters::{RESTARTED, drop_unusable_traces};
pub use skep_recovery::checks::Rehearsed;
pub use skep_system::VERSION;
pub use skep_system::process::{raise_open_file_limit, restrict_umask};
pub use standby::StandbyBroker;
