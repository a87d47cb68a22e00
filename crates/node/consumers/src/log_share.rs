//! How much of the log is kept for a consumer that is behind.

use std::path::Path;

/// Bytes of the log that are kept for an index, on a large disk. One that is further behind begins
/// anew with the partition's state, which is then faster.
const HELD_BYTES_MAX: u64 = 1 << 30;
/// The same on a small disk.
const HELD_BYTES_MIN: u64 = 8 << 20;
/// The part of the disk that may be held, so that it does not fill up.
const PART_OF_DISK: u64 = 16;

/// How much of the log a consumer may hold on a disk of this size.
pub fn held_bytes_max(disk_bytes: u64) -> u64 {
    (disk_bytes / PART_OF_DISK).clamp(HELD_BYTES_MIN, HELD_BYTES_MAX)
}

pub fn disk_bytes(directory: &Path) -> std::io::Result<u64> {
    let disk = rustix::fs::statvfs(directory)?;
    Ok(disk.f_blocks.saturating_mul(disk.f_frsize))
}
