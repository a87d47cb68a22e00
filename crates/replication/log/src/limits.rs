//! Limits of the log, each with its reason.

/// Largest entry, whatever the segment size: room for the largest batch of a partition, even if it
/// does not compress.
pub const ENTRY_BYTES_MAX: usize = 60 << 20;
