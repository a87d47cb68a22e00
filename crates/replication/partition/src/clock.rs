//! A replica's clock: the wall clock, checked against a monotonic clock that nobody can set.
//!
//! **Invariants**
//! - It goes back only if it is reset, and never stands still while time passes.
//! - It follows a forward jump of the wall clock only once the jump has lasted, so that a clock
//!   that is wrong for a moment fires no timers. Until then it is in doubt, and nothing is dated.
//! - While it is ahead of the wall clock (which was set back, or differs from the last leader's),
//!   it runs at half speed until the wall clock has caught up. After a step back, that begins only
//!   once the step has lasted as long as it was large: if it is undone, no time must be missing.

use skep_system::cluster_clock::JUMP_CONFIRMED_AFTER;
use tracing::warn;

/// Largest step of the wall clock between two readings that is trusted at once, in milliseconds:
/// clocks are corrected in small steps all the time.
const STEP_MS_MAX: i64 = 1_000;

const CONFIRMED_AFTER_MS: i64 = JUMP_CONFIRMED_AFTER.as_millis() as i64;

/// One reading of a node's clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reading {
    /// The wall clock, in epoch milliseconds.
    pub wall: i64,
    /// The monotonic clock, in milliseconds since an arbitrary moment.
    pub monotonic: i64,
}

#[derive(Debug, Default)]
pub(crate) struct Clock {
    last: Option<Last>,
    /// The wall clock at the last reading.
    wall: i64,
}

#[derive(Debug)]
struct Last {
    time: i64,
    monotonic: i64,
    /// When the wall clock was first seen to have jumped ahead, unless it has returned.
    jumped_at: Option<i64>,
    /// When that jump is followed: a small one need not last longer than it is large.
    confirmed_at: i64,
    /// Until when it keeps its full speed after the wall clock was set back.
    slows_at: i64,
    /// Whether a warning was logged that this clock is far ahead of the wall clock.
    is_ahead: bool,
    /// The odd millisecond left over at half speed.
    left_over: i64,
}

impl Clock {
    /// Returns the time at a reading.
    pub fn read(&mut self, reading: Reading) -> i64 {
        let before = std::mem::replace(&mut self.wall, reading.wall);
        let Some(last) = &mut self.last else {
            self.last = Some(Last {
                time: reading.wall,
                monotonic: reading.monotonic,
                jumped_at: None,
                confirmed_at: 0,
                slows_at: i64::MIN,
                is_ahead: false,
                left_over: 0,
            });
            return reading.wall;
        };
        let passed = (reading.monotonic - last.monotonic).max(0);
        last.monotonic += passed;
        let ahead = reading.wall - (last.time + passed);
        if reading.wall - (before + passed) < -STEP_MS_MAX && ahead < 0 {
            last.slows_at = last.monotonic - ahead;
        }
        if ahead > STEP_MS_MAX {
            last.doubt(passed, reading.wall, ahead);
        } else {
            last.follow(passed, reading.wall, ahead);
        }
        last.time
    }

    /// Returns to the wall clock. A jump ahead is followed at once only if it `is_confirmed`.
    pub fn reset(&mut self, is_confirmed: bool) -> i64 {
        let Some(last) = &mut self.last else {
            return self.wall;
        };
        if is_confirmed || self.wall < last.time {
            (last.time, last.jumped_at) = (self.wall, None);
        }
        last.time
    }

    /// Moves the clock forward to a time that the partition has already reached.
    pub fn not_before(&mut self, time: i64) {
        if let Some(last) = &mut self.last {
            last.time = last.time.max(time);
        }
    }

    /// Milliseconds after which the clock has to be read even if nothing happens.
    pub fn read_again_in(&self) -> Option<i64> {
        let last = self.last.as_ref()?;
        last.jumped_at?;
        Some((last.confirmed_at - last.monotonic).max(0))
    }

    /// Whether the wall clock has jumped ahead, and has neither returned nor been followed.
    pub fn is_in_doubt(&self) -> bool {
        self.last.as_ref().is_some_and(|it| it.jumped_at.is_some())
    }
}

impl Last {
    fn doubt(&mut self, passed: i64, wall: i64, ahead: i64) {
        let jumped_at = *self.jumped_at.get_or_insert_with(|| {
            warn!(
                ahead_ms = ahead,
                "the system clock has jumped ahead; the partition pauses for at most {CONFIRMED_AFTER_MS} ms, and follows it if it is still ahead then"
            );
            self.monotonic
        });
        self.time += passed;
        self.confirmed_at = jumped_at + ahead.min(CONFIRMED_AFTER_MS);
        if self.monotonic >= self.confirmed_at {
            warn!(
                ahead_ms = ahead,
                "the partition now follows the system clock that jumped ahead"
            );
            self.time = wall;
            self.jumped_at = None;
        }
    }

    fn follow(&mut self, passed: i64, wall: i64, ahead: i64) {
        self.jumped_at = None;
        let is_ahead = ahead < -STEP_MS_MAX;
        if is_ahead && !self.is_ahead {
            warn!(
                ahead_ms = -ahead,
                "the partition's clock is ahead of the system clock; if that lasts, it runs at half speed until the system clock has caught up"
            );
        }
        self.is_ahead = is_ahead;
        let slowed = self
            .monotonic
            .saturating_sub(self.slows_at)
            .clamp(0, passed);
        let doubled = 2 * passed - slowed + self.left_over;
        self.left_over = doubled % 2;
        self.time = wall.max(self.time + doubled / 2);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEGIN: i64 = 1_700_000_000_000;

    /// A node's clocks, and the replica clock that follows them.
    struct Node {
        clock: Clock,
        monotonic: i64,
        set_by: i64,
    }

    impl Node {
        fn new() -> Node {
            let mut node = Node {
                clock: Clock::default(),
                monotonic: 77,
                set_by: 0,
            };
            assert_eq!(node.time_after(0), 0);
            node
        }

        /// Lets time pass, and returns the time since the beginning.
        fn time_after(&mut self, passed: i64) -> i64 {
            self.monotonic += passed;
            let reading = Reading {
                wall: BEGIN + self.monotonic - 77 + self.set_by,
                monotonic: self.monotonic,
            };
            self.clock.read(reading) - BEGIN
        }
    }

    #[test]
    fn small_corrections_are_followed() {
        let mut node = Node::new();
        node.set_by = 1_000;
        assert_eq!(node.time_after(10), 1_010);
        node.set_by = 0;
        assert_eq!(node.time_after(1), 1_010, "half a millisecond");
        assert_eq!(node.time_after(1), 1_011, "never back");
        assert_eq!(node.time_after(2_000), 2_012);
    }

    #[test]
    fn a_jump_ahead_that_does_not_last_is_never_seen() {
        let mut node = Node::new();
        node.set_by = 3_600_000;
        assert_eq!(node.time_after(10), 10);
        assert_eq!(
            node.time_after(CONFIRMED_AFTER_MS - 1),
            CONFIRMED_AFTER_MS + 9
        );
        node.set_by = 0;
        assert_eq!(node.time_after(5), CONFIRMED_AFTER_MS + 14);
        node.set_by = 3_600_000;
        assert_eq!(node.time_after(1), CONFIRMED_AFTER_MS + 15, "another one");
        assert_eq!(node.clock.read_again_in(), Some(CONFIRMED_AFTER_MS));
    }

    #[test]
    fn a_jump_ahead_that_lasts_is_followed() {
        let mut node = Node::new();
        node.set_by = 3_600_000;
        node.time_after(0);
        assert_eq!(node.clock.read_again_in(), Some(CONFIRMED_AFTER_MS));
        let time = node.time_after(CONFIRMED_AFTER_MS);
        assert_eq!(time, 3_600_000 + CONFIRMED_AFTER_MS);
        assert_eq!(node.clock.read_again_in(), None);
    }

    #[test]
    fn a_small_jump_is_doubted_only_for_its_length() {
        let mut node = Node::new();
        node.set_by = 3_000;
        assert_eq!((node.time_after(0), node.time_after(2_999)), (0, 2_999));
        assert!(node.clock.is_in_doubt());
        assert_eq!(node.time_after(1), 6_000);
        assert!(!node.clock.is_in_doubt());
    }

    #[test]
    fn clock_set_back_slows_time_until_the_wall_clock_catches_up() {
        let mut node = Node::new();
        assert_eq!(node.time_after(60_000), 60_000);
        node.set_by = -20_000;
        assert_eq!(node.time_after(0), 60_000);
        assert_eq!(node.time_after(20_000), 80_000, "it may be undone");
        assert_eq!(node.time_after(20_000), 90_000);
        // However often the clock is read, no time is lost.
        for _ in 0..20_000 {
            node.time_after(1);
        }
        assert_eq!(node.time_after(0), 100_000);
        assert_eq!(node.time_after(10_000), 110_000);
    }

    #[test]
    fn a_partition_that_is_ahead_goes_on_from_there() {
        let mut node = Node::new();
        node.clock.not_before(BEGIN + 10_000);
        assert_eq!(node.time_after(1_000), 10_500);
        assert_eq!(node.time_after(30_000), 31_000);
    }
}
