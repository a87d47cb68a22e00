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

/// Pause between two looks for a newer identity. It adds to the time until a revocation applies.
pub(super) const IDENTITY_POLL: Duration = Duration::from_millis(500);

/// The same after a failure, and between two reads of a backup's identity.
pub(super) const IDENTITY_RETRY: Duration = Duration::from_secs(2);

/// How long a promotion waits for the newest identity. Its request has to be answered, too.
pub(super) const IDENTITY_TIMEOUT: Duration = Duration::from_secs(3);

/// How long it then reads the identity behind a gap in the archive.
pub(super) const SALVAGE_TIMEOUT: Duration = Duration::from_secs(20);

/// An identity that was the newest this long ago is kept if the store is slow or fails.
pub(super) const IDENTITY_AGE_MAX: Duration = Duration::from_secs(10);

/// A state whose cut is older may be stalled. By default, a cut is archived within six seconds.
pub(super) const STALL_MS: u64 = 7_000;

/// How long `skep identity recover-admin` lasts on a standby, where nobody can revoke it.
pub(super) const GRANT_MS: u64 = 15 * 60 * 1_000;
