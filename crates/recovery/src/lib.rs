//! Rebuilds state from a backup store.

pub mod in_place;
pub mod planning;
pub mod restore;
