//! The wall clock, checked against those of the other brokers.
//!
//! Each comparison ties the cluster's time to the monotonic clock. So a system clock that is wrong,
//! or that jumps between two comparisons, is replaced at once.

use std::time::{Duration, Instant};

use antidote::{Mutex, MutexGuard};

use crate::clock::now_ms;

/// Clocks agree up to this difference: far more than NTP leaves, and little for a business process.
pub const TOLERANCE_MS: i64 = 2_000;
/// A leap ahead from which a clock that nobody confirms is not trusted with deletions.
const LEAP_MS: i64 = 7 * 86_400_000;
/// How long that lasts: time for an operator to notice.
const PROBATION_MS: u64 = 86_400_000;

/// How long the comparisons with the other brokers take to show whether they share a step.
const STEP_COMPARED_AFTER: Duration = Duration::from_secs(5);

/// How long a large forward jump has to last. Partitions pause meanwhile.
pub const JUMP_CONFIRMED_AFTER: Duration = Duration::from_secs(30);

/// The clock of a node. By default it has no peers.
#[derive(Debug)]
pub struct ClusterClock {
    origin: Instant,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    is_pending: bool,
    /// The cluster's time at `origin`.
    agreed: Option<i64>,
    /// The system time at `origin`, as of the last look.
    system: i64,
    is_disputed: bool,
    /// The system time just after the last leap.
    leapt_at_ms: Option<u64>,
    /// When the cluster's time last jumped ahead.
    jumped_at: Option<Instant>,
    /// The system time at `origin`, as of the last look for a step.
    before_step: Option<i64>,
    /// When the system clock was last seen to have stepped ahead.
    stepped_at: Option<Instant>,
}

impl Default for ClusterClock {
    fn default() -> ClusterClock {
        let state = State {
            system: now_ms().cast_signed(),
            ..State::default()
        };
        ClusterClock {
            origin: Instant::now(),
            state: Mutex::new(state),
        }
    }
}

impl ClusterClock {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    fn elapsed_ms(&self) -> i64 {
        self.origin.elapsed().as_millis() as i64
    }

    /// The system time at the clock's creation. It changes when the system clock is set.
    pub fn system_origin_ms(&self) -> i64 {
        now_ms().cast_signed() - self.elapsed_ms()
    }

    /// The same for another clock, which showed `time_ms` at that instant.
    pub fn origin_of(&self, time_ms: i64, at: Instant) -> i64 {
        time_ms.saturating_sub((at - self.origin).as_millis() as i64)
    }

    /// Sets whether the first comparison is outstanding.
    pub fn set_pending(&self, is_pending: bool) {
        self.state().is_pending = is_pending;
    }

    /// Whether the first comparison is outstanding.
    pub fn is_pending(&self) -> bool {
        self.state().is_pending
    }

    /// Records a comparison: the cluster's [`ClusterClock::system_origin_ms`], and whether clocks
    /// differ without a majority for any.
    pub fn agree(&self, origin_ms: i64, is_disputed: bool) {
        let mut state = self.state();
        if state
            .agreed
            .is_some_and(|before| origin_ms - before > TOLERANCE_MS)
        {
            state.jumped_at = Some(Instant::now());
        }
        (state.agreed, state.is_disputed, state.is_pending) = (Some(origin_ms), is_disputed, false);
    }

    /// Returns to the system clock, because no broker is left to compare it with.
    pub fn forget_peers(&self) {
        let mut state = self.state();
        (state.agreed, state.is_disputed) = (None, false);
    }

    /// Whether other brokers vouch for the time, and it has not just jumped ahead: clocks with a
    /// common source are wrong together.
    pub fn is_confirmed(&self) -> bool {
        let state = self.state();
        state.agreed.is_some()
            && state
                .jumped_at
                .is_none_or(|at| at.elapsed() >= JUMP_CONFIRMED_AFTER)
    }

    /// Whether the system clock has just stepped ahead. If the other brokers' clocks have too, the
    /// cluster's time is about to follow.
    pub fn may_jump(&self) -> bool {
        self.may_jump_at(self.system_origin_ms())
    }

    fn may_jump_at(&self, system: i64) -> bool {
        let mut state = self.state();
        let before = state.before_step.replace(system);
        if before.is_some_and(|before| system - before > TOLERANCE_MS) {
            state.stepped_at = Some(Instant::now());
        }
        let is_recent =
            |at: Option<Instant>| at.is_some_and(|at| at.elapsed() < STEP_COMPARED_AFTER);
        // The caller may have read the time just before the jump.
        let differs = |agreed| system - agreed > TOLERANCE_MS || is_recent(state.jumped_at);
        is_recent(state.stepped_at) && state.agreed.is_some_and(differs)
    }

    /// How far the system clock is ahead of the cluster's.
    pub fn offset_ms(&self) -> i64 {
        self.state()
            .agreed
            .map_or(0, |agreed| self.system_origin_ms() - agreed)
    }

    /// Whether that is more than the tolerance.
    pub fn is_wrong(&self) -> bool {
        self.offset_ms().abs() > TOLERANCE_MS
    }

    /// The system time, or the cluster's if they differ, in epoch milliseconds.
    pub fn now_ms(&self) -> i64 {
        let system = now_ms().cast_signed();
        let agreed = self.state().agreed.map(|origin| origin + self.elapsed_ms());
        agreed
            .filter(|agreed| (system - agreed).abs() > TOLERANCE_MS)
            .unwrap_or(system)
    }

    /// Notes the last time in the data that a broker starts with.
    pub fn resume_after(&self, last_ms: i64) {
        if last_ms > 0 && now_ms().cast_signed() - last_ms > LEAP_MS {
            self.state().leapt_at_ms = Some(now_ms());
        }
    }

    /// Continues the probation after a leap that an earlier process has seen, unless this one has
    /// seen a leap too.
    pub fn resume_probation(&self, leapt_at_ms: u64) {
        self.state().leapt_at_ms.get_or_insert(leapt_at_ms);
    }

    /// When the time leapt ahead, if that is recent and no other broker confirms it.
    pub fn probation_since_ms(&self) -> Option<u64> {
        let (mut state, system) = (self.state(), self.system_origin_ms());
        if system - std::mem::replace(&mut state.system, system) > LEAP_MS {
            state.leapt_at_ms = Some(now_ms());
        }
        let is_recent = |at_ms: &u64| now_ms().abs_diff(*at_ms) < PROBATION_MS;
        state
            .leapt_at_ms
            .filter(|at_ms| state.agreed.is_none() && is_recent(at_ms))
    }

    /// Whether the time has recently leapt ahead, and no other broker confirms it.
    pub fn is_on_probation(&self) -> bool {
        self.probation_since_ms().is_some()
    }

    /// Whether data may be deleted because of its age by the system clock.
    pub fn allows_deletion(&self) -> bool {
        let is_disputed = self.state().is_disputed;
        !(is_disputed || self.is_pending() || self.is_on_probation() || self.is_wrong())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outlier_shows_the_clusters_time_and_deletes_nothing() {
        let clock = ClusterClock::default();
        assert!(clock.allows_deletion());
        clock.agree(clock.system_origin_ms() - 3_600_000, false);
        assert!(clock.now_ms() < now_ms().cast_signed() - 3_000_000);
        assert!(!clock.allows_deletion());
    }

    #[test]
    fn common_jump_is_not_confirmed_at_once() {
        let clock = ClusterClock::default();
        let origin = clock.system_origin_ms() + 3_600_000;
        clock.agree(origin, false);
        assert!(
            clock.is_confirmed(),
            "the first comparison corrects a wrong boot time"
        );
        clock.agree(origin + 3_600_000, false);
        assert!(!clock.is_confirmed());
    }

    #[test]
    fn own_step_announces_a_jump_until_it_is_undone() {
        let clock = ClusterClock::default();
        let origin = clock.system_origin_ms();
        clock.agree(origin, false);
        let seen = [0, 3_600_000, 0, -3_600_000, 0].map(|step| clock.may_jump_at(origin + step));
        assert_eq!(seen, [false, true, false, false, false]);
    }

    #[test]
    fn leap_of_a_year_needs_a_confirmation() {
        let clock = ClusterClock::default();
        clock.resume_after(clock.now_ms() - 365 * 86_400_000);
        assert!(!clock.allows_deletion());
        clock.agree(clock.system_origin_ms(), false);
        assert!(clock.allows_deletion());
    }

    #[test]
    fn probation_of_an_earlier_process_lasts_a_day() {
        let allowed = [-8, 0, 2].map(|days_ago: i64| {
            let clock = ClusterClock::default();
            clock.resume_probation((clock.now_ms() - days_ago * 86_400_000).cast_unsigned());
            clock.allows_deletion()
        });
        assert_eq!(allowed, [true, false, true]);
    }

    #[test]
    fn last_broker_follows_its_system_clock() {
        let clock = ClusterClock::default();
        clock.agree(clock.system_origin_ms() - 3_600_000, true);
        clock.forget_peers();
        assert!(!clock.is_wrong() && !clock.is_confirmed() && clock.allows_deletion());
    }
}
