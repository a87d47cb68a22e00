//! A single token bucket.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// Longest debt of a bucket. Work that cannot be refused may take tokens that are not there;
/// refusable work then has to wait until the debt is paid.
const DEBT_MAX: Duration = Duration::from_secs(10);

/// A rate limit: tokens per second, and the size of a burst.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate {
    /// Nanoseconds until one token is refilled.
    interval: u64,
    /// Capacity of the bucket.
    burst: u64,
}

impl Rate {
    /// Creates a rate; both numbers must be from one to a billion.
    pub const fn new(per_second: u32, burst: u32) -> Rate {
        assert!(per_second > 0 && burst > 0 && per_second <= 1_000_000_000);
        Rate {
            interval: 1_000_000_000 / per_second as u64,
            burst: burst as u64,
        }
    }

    /// Whether a bucket that will be full at `full_at` has a token at `now`.
    pub(crate) const fn has_one(self, full_at: u64, now: u64) -> bool {
        full_at.saturating_sub(now) <= (self.burst - 1) * self.interval
    }

    /// When the bucket will be full after `count` tokens are taken.
    pub(crate) fn take(self, full_at: u64, now: u64, count: u64) -> u64 {
        let latest = now + self.burst * self.interval + DEBT_MAX.as_nanos() as u64;
        let taken = self.interval.saturating_mul(count);
        full_at.max(now).saturating_add(taken).min(latest)
    }
}

/// A token bucket, which is full when created.
#[derive(Debug)]
pub struct Bucket {
    rate: Rate,
    made: Instant,
    /// When the bucket will be full, in nanoseconds since `made`.
    full_at: AtomicU64,
}

impl Bucket {
    /// Creates a full bucket.
    pub fn new(rate: Rate, now: Instant) -> Bucket {
        Bucket {
            rate,
            made: now,
            full_at: AtomicU64::new(0),
        }
    }

    fn nanos(&self, now: Instant) -> u64 {
        now.saturating_duration_since(self.made).as_nanos() as u64
    }

    /// How long it takes until the bucket has a token.
    pub fn wait(&self, now: Instant) -> Duration {
        let missing = (self.full_at.load(Ordering::Relaxed)).saturating_sub(self.nanos(now));
        Duration::from_nanos(missing.saturating_sub((self.rate.burst - 1) * self.rate.interval))
    }

    /// Takes a token, if there is one.
    pub fn take(&self, now: Instant) -> bool {
        let now = self.nanos(now);
        let taken = |full_at| {
            let there = self.rate.has_one(full_at, now);
            there.then(|| self.rate.take(full_at, now, 1))
        };
        let order = Ordering::Relaxed;
        self.full_at.try_update(order, order, taken).is_ok()
    }

    /// Takes `count` tokens, whether or not they are there. Missing ones become a debt of at most
    /// ten seconds.
    pub fn charge(&self, count: u64, now: Instant) {
        let now = self.nanos(now);
        let taken = |full_at| Some(self.rate.take(full_at, now, count));
        let order = Ordering::Relaxed;
        // The update always returns a value, so it cannot fail.
        let _ = self.full_at.try_update(order, order, taken);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn taken(bucket: &Bucket, now: Instant) -> usize {
        (0..1000).take_while(|_| bucket.take(now)).count()
    }

    #[test]
    fn a_full_bucket_has_its_burst_and_fills_at_its_rate_up_to_that() {
        let start = Instant::now();
        let bucket = Bucket::new(Rate::new(10, 5), start);
        assert_eq!(taken(&bucket, start), 5);
        let at = |millis| start + Duration::from_millis(millis);
        assert_eq!(taken(&bucket, at(99)), 0);
        assert_eq!(taken(&bucket, at(100)), 1);
        assert_eq!(taken(&bucket, at(400)), 3);
        assert_eq!(taken(&bucket, at(60_000)), 5);
    }

    #[test]
    fn a_debt_is_paid_before_there_is_one_again() {
        let start = Instant::now();
        let bucket = Bucket::new(Rate::new(10, 5), start);
        bucket.charge(4, start);
        assert!(bucket.wait(start).is_zero());
        bucket.charge(11, start);
        let at = |millis| start + Duration::from_millis(millis);
        assert_eq!(bucket.wait(at(1_099)), Duration::from_millis(1));
        assert!(bucket.wait(at(1_100)).is_zero());
    }

    #[test]
    fn no_debt_lasts_longer_than_its_bound() {
        let start = Instant::now();
        let bucket = Bucket::new(Rate::new(1, 1), start);
        (0..3).for_each(|_| bucket.charge(u64::MAX, start));
        assert!(!bucket.wait(start + DEBT_MAX).is_zero());
        assert!(
            bucket
                .wait(start + DEBT_MAX + Duration::from_secs(1))
                .is_zero()
        );
    }

    #[test]
    fn older_clock_reading_does_not_refill_the_bucket() {
        let start = Instant::now();
        let later = start + Duration::from_secs(1);
        let bucket = Bucket::new(Rate::new(1, 1), start);
        assert!(bucket.take(later));
        assert!(!bucket.take(start) && !bucket.take(later));
    }
}
