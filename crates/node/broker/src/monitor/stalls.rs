//! Tells whether this process is short of CPU, by how late its timers fire.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// A timer that is this late has waited for a CPU.
const LATE: Duration = Duration::from_millis(50);
/// So many within [`PERIOD`] are a shortage, and not one pause of the process.
const STALLS_MIN: usize = 3;
const PERIOD: Duration = Duration::from_mins(1);

/// The times of the latest stalls.
#[derive(Default)]
pub(super) struct Stalls(VecDeque<Instant>);

impl Stalls {
    /// Notes when a timer has fired, and returns whether there is a shortage.
    pub fn observe(&mut self, due: Instant, now: Instant) -> bool {
        if now - due >= LATE {
            self.0.push_front(now);
            self.0.truncate(STALLS_MIN);
        }
        (self.0.get(STALLS_MIN - 1)).is_some_and(|oldest| now - *oldest < PERIOD)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_stalls_are_a_shortage_and_one_pause_is_not() {
        let (mut stalls, mut now) = (Stalls::default(), Instant::now());
        let found = [30_000, 1, 200, 49, 50, 0, 61_000].map(|late| {
            let due = now;
            now += Duration::from_millis(late);
            stalls.observe(due, now)
        });
        assert_eq!(found, [false, false, false, false, true, true, false]);
    }
}
