//! The commit delay: for how long partitions collect commands, so that a backup gets a
//! processor. [`crate::controller`] decides its length. Here it is told to partitions, and the
//! times of commands are told to the governor.
//!
//! Each batch has a fixed cost, and a partition makes one as soon as it can. So commands use up
//! whatever processor time there is, long before the node is at its limit. Fewer and larger batches
//! leave time idle, which commands take back at once whenever they need it.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::limits::COMMAND_TIME_MAX;

/// All delays end at multiples of their length after this, so that one sync serves all partitions.
static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);
static DELAY_NS: AtomicU64 = AtomicU64::new(0);
static COMMANDS: AtomicU64 = AtomicU64::new(0);
static TOOK_NS: AtomicU64 = AtomicU64::new(0);

/// Until when a partition should collect the commands that arrive from now on; `None` if it should
/// take each at once.
pub fn commit_delay_ends(now: Instant) -> Option<Instant> {
    let left = left_of(DELAY_NS.load(Ordering::Relaxed), now - *ORIGIN)?;
    Some(now + left)
}

fn left_of(delay_ns: u64, since_origin: Duration) -> Option<Duration> {
    let passed = (since_origin.as_nanos() as u64).checked_rem(delay_ns)?;
    Some(Duration::from_nanos(delay_ns - passed))
}

/// Tells the governor how long it took until a command was answered, which had to wait for one
/// commit.
pub fn command_took(time: Duration) {
    if time <= COMMAND_TIME_MAX {
        COMMANDS.fetch_add(1, Ordering::Relaxed);
        TOOK_NS.fetch_add(time.as_nanos() as u64, Ordering::Relaxed);
    }
}

/// The commands since the last call, and their time in nanoseconds.
pub(crate) fn take_commands() -> (u64, u64) {
    let take = |sum: &AtomicU64| sum.swap(0, Ordering::Relaxed);
    (take(&COMMANDS), take(&TOOK_NS))
}

/// Sets the delay from now on.
pub(crate) fn set(delay: Duration) {
    DELAY_NS.store(delay.as_nanos() as u64, Ordering::Relaxed);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_end_together_whenever_they_begin() {
        let end = |begin: u64| {
            let begin = Duration::from_nanos(begin);
            left_of(100, begin).map(|left| (begin + left).as_nanos())
        };
        assert_eq!(
            [200, 201, 299, 300].map(end),
            [300, 300, 300, 400].map(Some)
        );
        assert_eq!(left_of(0, Duration::from_secs(1)), None);
    }
}
