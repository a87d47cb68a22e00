//! Limits of membership changes and of elections.

use std::time::Duration;

/// A member that lacks at most this many entries receives them within a moment. It may become a
/// voter, or the leader.
pub(crate) const NEARLY_ALL: u64 = 1_000;

/// How often a leader looks whether a member has caught up.
pub(crate) const LOOK_EVERY: Duration = Duration::from_millis(20);

/// Memberships that are kept although their entries are purged. They tell a voter that was removed
/// a moment ago from one that the log has never known. More would not fit into the marks beside the
/// log, from which a damaged member remembers its promises.
pub(crate) const MEMBERSHIPS_KEPT_MIN: usize = 2;

/// How much longer a node that is short of CPU waits for its leader, or for its followers. With the
/// default lease, a former leader still ends within four seconds of an election.
pub(crate) const PATIENCE: Duration = Duration::from_secs(2);
