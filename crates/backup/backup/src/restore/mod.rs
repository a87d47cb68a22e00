//! Reads a backup, completely or by key.

pub mod check;
pub mod index;
pub mod local;
pub mod look;
pub mod partition;
