//! Limits of the exporter.

/// Requests after which the position is stored, so that a slow sink does not delay it.
pub const REQUESTS_PER_FLUSH: usize = 128;

/// Acknowledged batches that are remembered until the next flush. Forgotten ones are repeated.
pub const ACKNOWLEDGED_MAX: usize = 16_384;

/// Sizes of a field in a reduced record, in the order in which they are tried.
pub const FIELD_BYTES: [usize; 2] = [4096, 256];
