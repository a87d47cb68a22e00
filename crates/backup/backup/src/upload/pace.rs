//! A limit of bytes per second, shared by the uploads of a partition's backup.

use std::num::NonZeroU64;
use std::time::Duration;

use antidote::Mutex;
use tokio::time::Instant;

/// Delays transfers, one after the other, to keep to the given rate. Without a rate there is no
/// delay.
#[derive(Debug)]
pub(crate) struct Pace {
    bytes_per_second: Option<NonZeroU64>,
    /// When all admitted transfers will have been sent at the given rate.
    free_at: Mutex<Instant>,
}

impl Pace {
    pub(crate) fn new(bytes_per_second: Option<NonZeroU64>) -> Self {
        Self {
            bytes_per_second,
            free_at: Mutex::new(Instant::now()),
        }
    }

    /// Waits until a transfer may start. If the future is dropped, its share of the rate is not
    /// returned.
    pub(crate) async fn pass(&self, bytes: u64) {
        let Some(rate) = self.bytes_per_second else {
            return;
        };
        let takes = Duration::from_secs_f64(bytes as f64 / rate.get() as f64);
        let begin = {
            let mut free_at = self.free_at.lock();
            let begin = (*free_at).max(Instant::now());
            *free_at = begin + takes;
            begin
        };
        tokio::time::sleep_until(begin).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn bytes_pass_at_the_given_rate() {
        let pace = Pace::new(NonZeroU64::new(100));
        let start = Instant::now();
        for _ in 0..5 {
            pace.pass(200).await;
        }
        assert_eq!(start.elapsed().as_secs(), 8);
    }

    #[tokio::test(start_paused = true)]
    async fn without_a_rate_nothing_waits() {
        let start = Instant::now();
        Pace::new(None).pass(u64::MAX).await;
        assert!(start.elapsed().is_zero());
    }
}
