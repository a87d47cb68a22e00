//! Keeps a broker's state at the restore point that the planner chooses: `docs/internals/standby.md`.
//!
//! # Invariants
//! - The state is always at a cut of all partitions, or at a backup.
//! - It goes back only if the history says so, never because an object is missing.
//! - Nothing is written to the store.

mod data;
mod follower;
mod idle;
mod limits;
mod member;
mod point;
mod poll;
pub(crate) mod problems;
mod shared_poll;
mod status;
#[cfg(test)]
mod tests;
mod verify;

pub use data::{Data, Verdict};
pub use follower::{Follower, Settings};
pub use point::Point;
pub use problems::open_fork;
pub use skep_backup::journal::{Cursor, Step};
pub use status::{Phase, Status, Verifications};
