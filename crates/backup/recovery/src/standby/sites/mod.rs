//! Decides which site is active: `docs/internals/decisions/standby.md`.
//!
//! [`Watch`] runs on every primary broker and [`Site`] on every standby broker. The backup store is
//! their only link.
//!
//! # Invariants
//! - One conditional write to the history commits a role change. Brokers act on what the history
//!   says, not on who told them, so any of them may be killed at any time.
//! - Only the primary commits a switchover, after all its partitions are fenced and a quorum of the
//!   standby has applied its final cut.
//! - A superseded log never accepts a command again.

mod cluster;
mod handover;
mod heartbeat;
mod limits;
mod local;
mod messages;
mod quorum;
mod revisions;
mod site;
#[cfg(test)]
mod tests;
mod watch;

pub use cluster::{Peers, Primary, SUPERSEDED};
pub use heartbeat::Heartbeat;
pub(crate) use limits::UNSOLICITED_HEARTBEATS;
pub use local::{Local, Planned};
pub use site::{Site, SiteOptions};
pub use watch::{Watch, WatchOptions};
