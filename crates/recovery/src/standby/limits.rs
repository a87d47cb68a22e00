//! Limits of a standby's data.

use std::time::Duration;

/// How long to wait until a process that is ending releases the data directory.
pub const LOCK_TIMEOUT: Duration = Duration::from_secs(3);

/// Memory for the batches and writes of one step. Steps are limited by their stored size, so only
/// extremely compressible data gets here. A rebase, which needs no such memory, then takes over.
pub const STEP_BYTES_MAX: usize = 512 << 20;

/// How long a commit waits for the stores to take the previous one. Following stops meanwhile.
pub const WRITE_BACK_TIMEOUT: Duration = Duration::from_secs(30);

/// How often a wait for the disk, or a rebase, checks whether the disk is full.
pub const DISK_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Stack for the evaluation of a read: that of a replica, for which the limits of FEEL are chosen.
pub const STACK_BYTES: usize = 8 << 20;
