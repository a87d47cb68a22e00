//! Reads a backup, completely or by key.

pub mod look;
pub mod partition;
