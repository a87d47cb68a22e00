//! Retries calls that failed for a transient reason, a limited number of times or for a limited time.
//!
//! Only for calls that may be repeated: reads, conditional puts whose `AlreadyExists` is examined,
//! puts of content-addressed objects, and deletions.

use std::time::Duration;

use skep_blob::BlobError;
use skep_system::backoff::Backoff;
use tokio::time::Instant;

/// How often and how long to retry.
#[derive(Clone, Copy, Debug)]
pub struct RetryPolicy {
    /// Attempts in all, at least one.
    pub attempts_max: u32,
    /// Further attempts follow until this time has passed since the first.
    pub patience: Duration,
    /// Pause after the first failure; doubled after each further one.
    pub pause: Duration,
    /// The longest pause.
    pub pause_max: Duration,
    /// Seed of the jitter, so that nodes do not retry in step. The same seed gives the same pauses.
    pub seed: u64,
}

impl Default for RetryPolicy {
    /// Five attempts within about eight seconds. The S3 client has already retried for longer
    /// before it reports an error.
    fn default() -> Self {
        Self {
            attempts_max: 5,
            patience: Duration::ZERO,
            pause: Duration::from_millis(500),
            pause_max: Duration::from_secs(10),
            seed: 0,
        }
    }
}

impl RetryPolicy {
    /// A single attempt, without retries.
    pub fn never() -> Self {
        Self {
            attempts_max: 1,
            ..Self::default()
        }
    }

    /// Calls until an attempt succeeds. Returns the first error that is not transient, or the last
    /// one.
    pub async fn run<T, F>(&self, mut call: impl FnMut() -> F) -> Result<T, BlobError>
    where
        F: Future<Output = Result<T, BlobError>>,
    {
        let (mut attempt, begun) = (1, Instant::now());
        let may_retry = |attempt| attempt < self.attempts_max || begun.elapsed() < self.patience;
        loop {
            match call().await {
                Err(e) if e.is_transient() && may_retry(attempt) => {
                    tokio::time::sleep(self.pause_after(attempt, e.path())).await;
                    attempt += 1;
                }
                result => return result,
            }
        }
    }

    /// A pause between half of the doubled pause and all of it, chosen by a hash of seed, path and
    /// attempt.
    fn pause_after(&self, attempt: u32, path: &str) -> Duration {
        let doubled = Backoff::new(self.pause, self.pause_max).after(attempt - 1);
        let mut hasher = blake3::Hasher::new();
        hasher
            .update(&self.seed.to_le_bytes())
            .update(&attempt.to_le_bytes())
            .update(path.as_bytes());
        let [byte, ..] = *hasher.finalize().as_bytes();
        doubled / 2 + doubled.mul_f64(f64::from(byte) / 512.0)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use skep_blob::BlobErrorKind;

    use super::*;

    async fn attempts(policy: RetryPolicy, kind: BlobErrorKind, failures: u32) -> (u32, bool) {
        let count = Cell::new(0);
        let result = policy.run(|| async {
            count.set(count.get() + 1);
            if count.get() <= failures {
                Err(BlobError::new(kind, "test", "path", ""))
            } else {
                Ok(())
            }
        });
        let succeeded = result.await.is_ok();
        (count.get(), succeeded)
    }

    #[tokio::test(start_paused = true)]
    async fn only_transient_failures_are_retried_up_to_the_limit() {
        let policy = RetryPolicy {
            attempts_max: 3,
            ..RetryPolicy::default()
        };
        assert_eq!(
            attempts(policy, BlobErrorKind::Unreachable, 2).await,
            (3, true)
        );
        assert_eq!(
            attempts(policy, BlobErrorKind::Unreachable, 3).await,
            (3, false)
        );
        assert_eq!(
            attempts(policy, BlobErrorKind::Unauthorized, 1).await,
            (1, false)
        );
        assert_eq!(
            attempts(RetryPolicy::never(), BlobErrorKind::Timeout, 1).await,
            (1, false)
        );
    }

    #[tokio::test(start_paused = true)]
    async fn patience_outlasts_the_attempts_and_ends() {
        let policy = RetryPolicy {
            patience: Duration::from_secs(300),
            ..RetryPolicy::default()
        };
        let outage = |failures| attempts(policy, BlobErrorKind::Unreachable, failures);
        assert_eq!(outage(20).await, (21, true));
        assert!(!outage(100).await.1);
    }

    #[test]
    fn pauses_double_up_to_a_limit_and_differ_by_seed() {
        let policy = RetryPolicy::default();
        for attempt in 1..40 {
            let pause = policy.pause_after(attempt, "p");
            assert!(
                pause >= policy.pause / 2 && pause <= policy.pause_max,
                "{pause:?}"
            );
        }
        let other = RetryPolicy { seed: 1, ..policy };
        assert_ne!(policy.pause_after(1, "p"), other.pause_after(1, "p"));
    }
}
