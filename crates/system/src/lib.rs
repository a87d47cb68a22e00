//! Services of the operating system that several crates need: the clock, disk space, durable files
//! and shutdown.

pub mod clock;
pub mod disk;
pub mod durable;
pub mod shutdown;

/// The version of Skep, as shown in backups and in the topology.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
