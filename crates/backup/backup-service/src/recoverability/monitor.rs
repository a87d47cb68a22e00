//! Keeps the recovery status up to date, for health, metrics and the scheduler.
//!
//! The broker that runs the scheduler assesses the store: soon after every change, then less and
//! less often. The other brokers copy its result, or do the same while it has none.

use std::sync::Arc;
use std::time::Duration;

use skep_backup::{BackupId, BackupState, RetryPolicy, read_status};
use skep_blob::BlobRef;
use tokio::time::{Instant, timeout};

use crate::scheduler::cluster::Cluster;
use crate::scheduler::figures::Shown;

/// How often the leaders are asked for news, which costs no request to the store.
const POLL: Duration = Duration::from_secs(2);
/// How often the base backup is checked for a deletion or a record of damage: two requests.
const BASE_POLL: Duration = Duration::from_secs(15);
/// Pauses between assessments, each of which lists the archive since the base backup.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(5 * 60);
const PAUSE_MAX_WITH_PROBLEM: Duration = Duration::from_secs(30);
const PAUSE_GROWTH: u32 = 3;
/// The same two while nothing is archived and there is no problem.
const IDLE_BASE_POLL: Duration = Duration::from_secs(60);
const IDLE_PAUSE: Duration = Duration::from_secs(30 * 60);

/// Works until it is dropped.
pub async fn run(cluster: Arc<dyn Cluster>, store: BlobRef, shown: Arc<Shown>) {
    let (mut pause, mut signs) = (PAUSE_MAX_WITH_PROBLEM, Vec::new());
    let (mut assessed, mut base_checked) = (Instant::now(), Instant::now());
    // The state of the archives at the last assessment.
    let mut assessed_at = None;
    loop {
        let mut has_changed = timeout(POLL, shown.store_changed()).await.is_ok();
        if !cluster.is_keeper()
            && let Some(status) = cluster.keepers_recovery().await
        {
            shown.set_recovery(Some(status));
            (pause, assessed_at) = (PAUSE_MIN, None);
            continue;
        }
        let archives = cluster.archives().await;
        let now: Vec<_> = archives
            .iter()
            .flatten()
            .map(|one| one.as_ref().map(|one| (one.gaps, one.failure.is_some())))
            .collect();
        has_changed |= now != signs;
        signs = now;
        let last = shown.recovery().unwrap_or_default();
        let is_idle = archives.is_some()
            && archives == assessed_at
            && last.problem.is_none()
            && last.milliseconds_behind == Some(0)
            && pause > BASE_POLL;
        let base_poll = if is_idle && assessed.elapsed() > IDLE_BASE_POLL {
            IDLE_BASE_POLL
        } else {
            BASE_POLL
        };
        if let Some(base) = last
            .base_backup_id
            .filter(|_| last.continuous && base_checked.elapsed() >= base_poll)
        {
            base_checked = Instant::now();
            has_changed |= !is_intact(&store, base).await;
        }
        if has_changed {
            pause = PAUSE_MIN;
        } else if last.problem.is_some() {
            pause = pause.min(PAUSE_MAX_WITH_PROBLEM);
        }
        let due = if is_idle && !has_changed {
            IDLE_PAUSE
        } else {
            pause
        };
        if assessed.elapsed() >= due {
            assessed_at = archives;
            shown.set_recovery(Some(cluster.recovery().await));
            (assessed, pause) = (Instant::now(), PAUSE_MAX.min(pause * PAUSE_GROWTH));
        }
    }
}

async fn is_intact(store: &BlobRef, base: BackupId) -> bool {
    let read = timeout(
        BASE_POLL,
        read_status(&**store, base, 0, 0, &RetryPolicy::never()),
    )
    .await;
    matches!(read, Ok(Ok(status)) if status.state == BackupState::Completed && status.verified.is_none_or(|verified| verified.sound))
}
