//! A standby cluster: a restore that keeps following the log archive, and can take over.
//!
//! `follow` decides what to apply and when, and `sites` changes the roles of sites. Both do all I/O
//! through the blob store, their traits, the clock and `tokio::time`, so that simulations run the
//! real code. The other modules keep the data (`docs/internals/formats/standby-data.md`).
//!
//! **Invariants**
//! - The states of all partitions are at one cut: for readers, after an error, and after a crash.
//! - The data is disposable: what cannot be continued is replaced by a rebase.
//! - An empty directory stays empty until there is something to load.
//!
//! **Absent on purpose**: ports and other brokers, which the crate `broker` connects.

mod advance;
mod commit;
mod data;
mod errors;
mod facts;
pub mod follow;
mod generation;
mod growth;
mod identity;
pub mod index;
mod limits;
mod newest_identity;
mod open;
mod reads;
mod rebase;
mod role;
mod seal;
pub mod sites;
#[cfg(test)]
mod tests;

pub use data::StandbyData;
pub use role::{Adoption, Role, adopt, settle};
