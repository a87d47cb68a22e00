//! Rebuilds state from a backup store.

pub mod restore;
