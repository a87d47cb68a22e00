//! Services of the operating system that several crates need: clocks, disk space, durable files,
//! memory and shutdown. Also back-off, rate limits and histograms of durations.

pub mod backoff;
pub mod busy;
pub mod clock;
pub mod cluster_clock;
pub mod disk;
pub mod durable;
pub mod histogram;
pub mod memory;
pub mod process;
pub mod rate;
pub mod shutdown;

/// The version of Skep, as shown in backups and in the topology.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
