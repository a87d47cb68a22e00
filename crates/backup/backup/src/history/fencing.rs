//! Which clusters the history forbids to accept commands: `docs/internals/decisions/standby.md`.
//! Pure.

use std::time::Duration;

use crate::history::timeline::{Cause, History, Timeline};

/// The object that an idle primary keeps overwriting. It is never copied to another store.
pub const HEARTBEAT_PATH: &str = "standby/heartbeat.json";

/// A promoted cluster waits this much longer than a lease, for responses that are on their way.
const LEASE_MARGIN: Duration = Duration::from_millis(500);
/// It also allows for clocks whose rates differ by one part in this many.
const LEASE_DRIFT_DIVISOR: u32 = 50;

impl Timeline {
    /// Whether a standby began it, which ends the work of its predecessors.
    pub const fn fences(&self) -> bool {
        matches!(self.cause, Cause::Promotion | Cause::Switchover)
    }
}

impl History {
    /// The first promotion or switchover that replaced a log, or descends from it. No later entry
    /// reverses this: the cluster can only return as a standby.
    pub fn successor_of(&self, log: &str) -> Option<&Timeline> {
        self.all().iter().find(|one| self.supersedes(one, log))
    }

    fn supersedes(&self, timeline: &Timeline, log: &str) -> bool {
        let replaced = self.get(timeline.number.saturating_sub(1));
        let from = timeline.origin.as_ref().and_then(|one| one.from.as_deref());
        let mut earlier = self.descent(timeline).chain(replaced);
        timeline.fences()
            && timeline.log != log
            && (from == Some(log) || earlier.any(|one| one.log == log))
    }

    /// How long after it first saw a promotion a broker must wait, until every lease on the logs
    /// that it supersedes has expired.
    pub fn lease_to_await(&self, promotion: &Timeline) -> Duration {
        let mut longest = 0;
        for one in self.all().iter().take(promotion.number as usize).rev() {
            let last = self.last_of(&one.log);
            let is_closed = last.is_some_and(|last| last.closed.is_some());
            if one.lease_ms > longest && !is_closed && self.supersedes(promotion, &one.log) {
                longest = one.lease_ms;
            }
            // A promoted cluster that has run has itself waited for all earlier leases.
            if one.cause == Cause::Switchover || one.fences() && is_closed {
                break;
            }
        }
        match Duration::from_millis(longest) {
            Duration::ZERO => Duration::ZERO,
            lease => lease + lease / LEASE_DRIFT_DIVISOR + LEASE_MARGIN,
        }
    }
}
