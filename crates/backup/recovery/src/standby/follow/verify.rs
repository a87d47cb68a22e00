//! Compares the state at each checkpoint with its backup, once the manifests are in the store.

use std::collections::BTreeMap;

use skep_backup::{BackupId, RestoreError, RetryPolicy, find_restorable};
use tokio::time::{Instant, sleep};
use tracing::{error, info, warn};

use super::data::Verdict;
use super::follower::Follower;
use super::limits::{MANIFEST_TIMEOUT, SLOW_POLL_INTERVAL};

impl Follower {
    /// Never returns.
    pub(super) async fn verify(&self) {
        let data = &self.0.data;
        let mut waiting = BTreeMap::<BackupId, Instant>::new();
        loop {
            let checkpoints = data.checkpoints();
            for (backup, _) in waiting.extract_if(.., |backup, _| !checkpoints.contains(backup)) {
                let reason = "its checkpoint was dropped before its manifests arrived";
                self.count(backup, Verdict::Skipped(reason.to_owned()));
            }
            for backup in checkpoints {
                let since = *waiting.entry(backup).or_insert_with(Instant::now);
                let (store, now_ms, retry) =
                    (&*self.0.store, self.0.clock.now_ms(), RetryPolicy::never());
                let verdict = match find_restorable(
                    store,
                    backup,
                    u32::MAX,
                    u32::MAX,
                    now_ms,
                    &retry,
                )
                .await
                {
                    Ok(manifests) => data.verify(&manifests).await,
                    Err(error) if is_final(&error) || since.elapsed() > MANIFEST_TIMEOUT => {
                        Verdict::Skipped(error.to_string())
                    }
                    Err(_) => continue,
                };
                data.release(backup);
                waiting.remove(&backup);
                self.count(backup, verdict);
            }
            sleep(SLOW_POLL_INTERVAL).await;
        }
    }

    fn count(&self, id: BackupId, verdict: Verdict) {
        self.publish();
        self.0.status.send_modify(|status| {
            let (counts, backup) = (&mut status.verifications, id);
            match verdict {
                Verdict::Match => {
                    info!(%backup, "the standby's state equals the primary's backup");
                    counts.matched += 1;
                    counts.last_match = Some((id, self.0.clock.now_ms()));
                }
                Verdict::Mismatch(difference) => {
                    error!(
                        %backup,
                        difference,
                        "the standby's state differs from the primary's backup, and is loaded again"
                    );
                    counts.mismatched += 1;
                }
                Verdict::Skipped(reason) => {
                    warn!(
                        %backup,
                        reason, "the standby's state was not compared with the backup"
                    );
                    counts.skipped += 1;
                }
            }
        });
    }
}

/// Everything else may be an object that is late.
fn is_final(error: &RestoreError) -> bool {
    matches!(
        error,
        RestoreError::Failed { .. } | RestoreError::FormatTooNew { .. }
    )
}
