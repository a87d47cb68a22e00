//! The limits of this crate.

/// Connections of the REST port, if open files and memory allow. Each long poll needs one.
pub const REST_CONNECTIONS_MAX: usize = 32_768;
