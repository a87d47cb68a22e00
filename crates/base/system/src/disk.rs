//! Disk space.

use std::io;
use std::path::Path;

/// A file system.
#[derive(Debug, Clone, Copy)]
pub struct Space {
    /// Bytes that this process can still write.
    pub free: u64,
    /// Its size in bytes.
    pub total: u64,
}

/// The file system of a directory.
pub fn space(path: &Path) -> io::Result<Space> {
    let stat = rustix::fs::statvfs(path)?;
    Ok(Space {
        free: stat.f_bavail.saturating_mul(stat.f_frsize),
        total: stat.f_blocks.saturating_mul(stat.f_frsize),
    })
}
