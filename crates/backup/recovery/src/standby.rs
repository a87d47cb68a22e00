//! The data of a standby broker: a restore that is not sealed yet
//! (`docs/internals/formats/standby-data.md`).
//!
//! **Invariants**
//! - The states of all partitions are at one cut: for readers, after an error, and after a crash.
//! - The data is disposable: what cannot be continued is replaced by a rebase.
//! - An empty directory stays empty until there is something to load.
//!
//! **Absent on purpose**: what to apply and when, which the crate `standby` decides.

mod advance;
mod commit;
mod data;
mod errors;
mod generation;
mod growth;
mod identity;
mod identity_tables;
pub mod index;
mod limits;
mod newest_identity;
mod open;
mod reads;
mod rebase;
mod role;
mod seal;
#[cfg(test)]
mod tests;

pub use data::StandbyData;
pub use role::{Adoption, Role, adopt, settle};
