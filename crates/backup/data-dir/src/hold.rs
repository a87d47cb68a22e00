//! The lock on a data directory. It is on the directory itself, so that it exists as long as its
//! holder lives, whatever is deleted from the directory. Some file systems, such as NFS, can only
//! lock files; there only the broker's file is locked, and the broker notices if that file is
//! deleted.

use std::fs::{File, TryLockError};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

/// The file that a running broker locks; earlier releases lock only this file.
pub const BROKER_LOCK: &str = "broker.lock";

/// How long to wait until a broker that is being killed releases the directory.
pub(crate) const LOCK_TIMEOUT: Duration = Duration::from_secs(3);

/// Pause between two attempts to lock.
const PAUSE: Duration = Duration::from_millis(20);

/// A data directory that this process has locked until this is dropped.
#[derive(Debug)]
pub struct Hold {
    _directory: Option<File>,
}

impl Hold {
    /// Locks an existing directory. `None` if another process still holds the lock after
    /// `time_limit`.
    ///
    /// # Errors
    /// If the directory cannot be opened.
    pub fn take(path: &Path, time_limit: Duration) -> io::Result<Option<Hold>> {
        let end = Instant::now() + time_limit;
        loop {
            let directory = File::open(path)?;
            match directory.try_lock() {
                // The previous holder may have deleted the directory at its end.
                Ok(()) if !is_at(&directory, path)? => {}
                Ok(()) => {
                    return Ok(Some(Hold {
                        _directory: Some(directory),
                    }));
                }
                Err(TryLockError::Error(_)) => return Ok(Some(Hold { _directory: None })),
                Err(TryLockError::WouldBlock) if Instant::now() >= end => return Ok(None),
                Err(TryLockError::WouldBlock) => {}
            }
            std::thread::sleep(PAUSE);
        }
    }

    /// Whether a broker or a restore, of this or an earlier release, has locked a directory. False
    /// if this cannot be determined.
    pub fn is_taken(path: &Path) -> bool {
        // A shared lock, so that two processes that check at once do not see each other.
        let is_locked = |path: &Path| {
            let file = File::open(path);
            file.is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
        };
        is_locked(path) || is_locked(&path.join(BROKER_LOCK))
    }
}

/// Locks the file; waits a moment for a process that is about to end.
pub fn lock_within(lock: &File, time_limit: Duration) -> Result<(), TryLockError> {
    let end = Instant::now() + time_limit;
    loop {
        match lock.try_lock() {
            Err(TryLockError::WouldBlock) if Instant::now() < end => std::thread::sleep(PAUSE),
            result => return result,
        }
    }
}

/// Whether an open file is still the one at this path.
///
/// # Errors
/// If this cannot be determined.
pub fn is_at(file: &File, path: &Path) -> io::Result<bool> {
    let ours = file.metadata()?;
    match std::fs::metadata(path) {
        Ok(there) => Ok((there.dev(), there.ino()) == (ours.dev(), ours.ino())),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(e) => Err(e),
    }
}
