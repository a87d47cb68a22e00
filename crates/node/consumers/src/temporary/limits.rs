//! Limits of temporary indexes.

use std::time::Duration;

/// Records after which rows are sent, so that they can expire from the temporary index.
pub const WINDOW_RECORDS: i64 = 4_000_000;
/// Work between two rounds of the live export.
pub const SLICE: Duration = Duration::from_millis(250);
/// Pause while a download or the archiver is awaited.
pub const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// After this time, waiting for the archiver is shown as a failure.
pub const ARCHIVER_PATIENCE: Duration = Duration::from_secs(120);
/// Room for a window and for merges: beyond the index's size limit, and before the disk's.
pub const SPARE_BYTES: u64 = 512 << 20;
/// Backups tried on each side of a position. Each costs a download.
pub const BASES_TRIED: usize = 3;
/// Deletions that a replay remembers, in about 75 MB.
pub const DELETIONS: usize = 7_000_000;
