//! Intervals and time limits of the protocol between the sites.

use std::time::Duration;

/// How often a primary reads the store. It bounds the work that it acknowledges after a promotion.
pub(super) const POLL: Duration = Duration::from_secs(1);
/// The same for both sites during a switchover, while clients wait.
pub(super) const FAST_POLL: Duration = Duration::from_millis(50);
/// The same without the continuous backup, where a standby is unlikely: as often as the store's
/// owner is checked.
pub(super) const SLOW_POLL: Duration = Duration::from_secs(60);
/// The same for a broker that does no work, and so acknowledges nothing.
pub(super) const IDLE_POLL: Duration = Duration::from_secs(5);
/// A lease is renewed at least this often within its duration, so one failed request is harmless.
pub(super) const RENEWALS_PER_LEASE: u32 = 4;
/// How often the history is listed. In a replicated bucket, revisions may be skipped or replaced.
pub(super) const RELIST_INTERVAL: Duration = Duration::from_secs(30);
/// The same for an idle broker. A listing costs as much as twelve reads.
pub(super) const IDLE_RELIST_INTERVAL: Duration = Duration::from_secs(15 * 60);
/// How long an idle primary writes heartbeats although it knows of no standby.
pub(crate) const UNSOLICITED_HEARTBEATS: Duration = Duration::from_secs(10 * 60);
/// A poll that hangs must not delay the next one for long.
pub(super) const POLL_TIMEOUT: Duration = Duration::from_secs(2);
/// Limits reading or changing the history, which takes several requests.
pub(super) const STORE_TIMEOUT: Duration = Duration::from_secs(30);
/// How often a change is repeated after other brokers have changed the history first.
pub(super) const AMEND_ATTEMPTS: u32 = 8;
/// Pause after a failed attempt to close a log, since each one makes a cut.
pub(super) const CLOSE_PAUSE: Duration = Duration::from_secs(3);
/// Pause after the store has refused a heartbeat, as one that forbids overwriting does.
pub(super) const HEARTBEAT_REFUSED_PAUSE: Duration = Duration::from_secs(600);

/// The default time for a switchover. It allows for a few slow requests.
pub(super) const SWITCHOVER_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest time that a standby can ask its primary to pause.
pub(super) const SWITCHOVER_TIMEOUT_MAX: Duration = Duration::from_secs(600);
/// A standby that catches up within this time has little left to apply during the pause.
pub(super) const CAUGHT_UP: Duration = Duration::from_secs(4);
/// A second promotion within this time is more likely a race than a second disaster.
pub(super) const PROMOTION_QUIET_MS: u64 = 60_000;
/// A primary that has written within three default heartbeat intervals is probably running.
pub(super) const ALIVE_MS: u64 = 30_000;

/// A held broker follows again after this time, in case the one that holds it has failed.
pub(super) const HOLD: Duration = Duration::from_secs(10);
/// A broker that takes longer for a step is left out.
pub(super) const STEP_TIMEOUT: Duration = Duration::from_secs(3);
/// A broker reports after this time, even if it is still moving.
pub(super) const STEP_WAIT: Duration = Duration::from_secs(1);
/// How long brokers may fail to read their way to a restore point; objects may be late.
pub(super) const STALL_TIMEOUT: Duration = Duration::from_secs(10);
/// A request is answered after this time, before it times out, while the change continues.
pub(super) const ANSWER_WAIT: Duration = Duration::from_secs(8);

const _: () = assert!(STEP_WAIT.as_millis() < STEP_TIMEOUT.as_millis());
const _: () = assert!(STEP_TIMEOUT.as_millis() < HOLD.as_millis());

/// How often a role change probes the store. One lost answer must not refuse it.
pub(super) const PROBE_ATTEMPTS: u32 = 3;
