//! Waits for the end of an outage of the store, so that a restore does not have to start over.

use std::time::Duration;

use skep_backup::{RestoreError, RestoreOptions};
use tokio::time::{Instant, timeout};

/// A store that throttles or restarts is back within this time.
pub const OUTAGE_PATIENCE: Duration = Duration::from_secs(180);
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// Repeats work of many requests, until the patience has passed since its first failure.
pub(super) async fn outlast<T, F>(
    options: &RestoreOptions,
    attempt: impl Fn() -> F,
) -> Result<T, RestoreError>
where
    F: Future<Output = Result<T, RestoreError>>,
{
    let mut deadline = None;
    loop {
        let result = Box::pin(attempt()).await;
        let deadline = *deadline.get_or_insert(Instant::now() + options.retry.patience);
        if !matches!(result, Err(RestoreError::Unreachable(_))) || Instant::now() >= deadline {
            return result;
        }
        if timeout(RETRY_PAUSE, options.cancel.cancelled())
            .await
            .is_ok()
        {
            return Err(RestoreError::Cancelled);
        }
    }
}

#[cfg(test)]
mod tests {
    use skep_blob::{BlobError, BlobErrorKind};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_an_outage_is_waited_for_until_the_patience_ends_or_a_cancellation() {
        let mut options = RestoreOptions::default();
        options.retry.patience = OUTAGE_PATIENCE;
        let exit_code = async |kind, seconds| {
            let end = Instant::now() + Duration::from_secs(seconds);
            let attempt = || async move {
                let error =
                    skep_backup::BackupError::from(BlobError::new(kind, "test", "path", ""));
                (Instant::now() >= end)
                    .then_some(())
                    .ok_or_else(|| error.into())
            };
            outlast(&options, attempt)
                .await
                .err()
                .map(|it| it.exit_code())
        };
        assert_eq!(exit_code(BlobErrorKind::Unreachable, 170).await, None);
        assert_eq!(exit_code(BlobErrorKind::Unreachable, 190).await, Some(31));
        assert_eq!(exit_code(BlobErrorKind::Unauthorized, 1).await, Some(30));
        options.cancel.cancel();
        let cancelled = Some(RestoreError::Cancelled.exit_code());
        assert_eq!(exit_code(BlobErrorKind::Unreachable, 170).await, cancelled);
    }
}
