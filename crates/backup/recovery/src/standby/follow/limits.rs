//! The follower's intervals and limits, with their reasons.

use std::time::Duration;

/// Pause after a poll that found nothing. It adds to the lag; each poll is two requests.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Pause while there is a problem, and between reads of the heartbeat and of awaited manifests.
pub(super) const SLOW_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// How often the backups are listed. Only this finds one that no archive leads to, and a restore by
/// a release that writes no history.
pub(super) const REFRESH_INTERVAL: Duration = Duration::from_secs(30);

/// How long missing segments are awaited before a later backup is loaded instead. A backup can be
/// complete an archive interval before the log up to it is.
pub(super) const GAP_TIMEOUT: Duration = Duration::from_secs(15);

/// Longest pause after a failed rebase, each of which may download much.
pub(super) const REBASE_PAUSE_MAX: Duration = Duration::from_secs(60);

/// The same between repairs, whose cause may persist even if they succeed.
pub(super) const REPAIR_PAUSE_MAX: Duration = Duration::from_secs(30 * 60);

/// How long the frozen views of a checkpoint, which hold disk space, wait for its manifests.
pub(super) const MANIFEST_TIMEOUT: Duration = Duration::from_secs(6 * 60 * 60);

/// How long sealing waits for the key floors before it uses the last known ones.
pub(super) const KEY_CEILING_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a standby must be without progress before it looks for a stalled partition, which reads
/// a segment of each. Longer than the default heartbeat interval, so that an idle primary costs nothing.
pub(super) const STALL_INTERVAL: Duration = Duration::from_secs(15);

/// The same for the age of a planned restore point. It keeps those reads out of a switchover's pause.
pub(super) const STALL_AGE_MS: u64 = 6_000;

/// A member that has read the previous timeline this recently is only slower than its peers. After
/// a longer time, its machine may have been resumed from a snapshot.
pub(super) const WITNESS_MS: u64 = 15_000;

/// How long nothing must have been applied before a follower relies on heartbeats. It is twice the
/// default archive interval, so that a busy standby never does.
pub(super) const IDLE_AFTER: Duration = Duration::from_secs(10);

/// The time between heartbeats, unless a longer one was observed, and how late one may be.
pub(super) const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);
pub(super) const HEARTBEAT_GRACE: Duration = Duration::from_secs(4);

/// How often an idle follower asks for the next revision: well within [`WITNESS_MS`].
pub(super) const IDLE_REVISION_INTERVAL: Duration = Duration::from_secs(8);

/// How often it lists the backups and the archive nevertheless.
pub(super) const IDLE_REFRESH_INTERVAL: Duration = Duration::from_secs(15 * 60);

/// How long a broker relies on the polls of another one, which may hang: well within [`WITNESS_MS`].
pub(super) const SHARED_POLL_MAX: Duration = Duration::from_secs(5);
