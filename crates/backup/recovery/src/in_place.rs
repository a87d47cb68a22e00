//! Restores a running cluster in place, or undoes that, by a two-phase commit:
//! `docs/internals/in-place-restore.md`.
//!
//! The broker that receives the request coordinates (`lead`). Every broker participates (`own`): it
//! restores beside its data while it serves, promises to switch, and restarts after the commit.
//!
//! **Invariants**
//! - Served data does not change before every broker has the restored data.
//! - The coordinator's own file is the commit record. A participant that misses the outcome learns
//!   it from the others: only the commit gives a broker the new incarnation.
//! - The previous data is kept until an operator discards it.
//! - The protocol reaches clock, peers and disk only through `host`, so the simulator runs it.

mod content;
mod directory;
mod host;
mod lead;
mod node;
mod own;
mod part;
mod read;
mod startup;

pub use directory::{DataDirectory, places};
pub use host::{Clock, Disk, FromStore, Host, Peers, SystemClock};
pub use node::{InPlace, Options};
pub use part::Participation;
pub(crate) use part::hex;
pub use read::Read;
pub use startup::{ALL_TIMEOUT, await_verdict, settle};
