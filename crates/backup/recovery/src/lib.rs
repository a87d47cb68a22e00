//! Rebuilds state from a backup store.

pub mod branches;
pub mod checks;
pub mod diverged;
pub mod drill;
pub mod facts;
pub mod identity;
pub mod in_place;
pub mod instances;
pub mod past;
pub mod planning;
pub mod restore;
pub mod standby;
