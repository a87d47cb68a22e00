//! What the keeper knows of the backups, for the metrics. Only the keeper shows anything, so that
//! the figures of a former one do not stand beside those of the present one.

use std::time::Duration;

use antidote::Mutex;
use skep_admin::RecoveryStatus;
use tokio::sync::Notify;
use tokio::time::Instant;

/// How the backups are.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Figures {
    /// When the last good one was begun, in milliseconds since 1970; 0 if there is none, `None` if
    /// the store has not answered yet.
    pub completed_at_ms: Option<u64>,
    /// How many scheduled ones have failed in a row.
    pub failures: u32,
    /// How many are damaged.
    pub damaged: u32,
}

/// What is shown at present.
#[derive(Debug, Default)]
pub struct Shown {
    figures: Mutex<Option<Figures>>,
    /// When that part of the store was read back whose reading is the longest ago.
    read_at_ms: Mutex<Option<u64>>,
    /// When the last rehearsal began that has passed; 0 if none has.
    rehearsed_at_ms: Mutex<Option<u64>>,
    /// Unlike the figures, every broker has it.
    recovery: Mutex<Option<RecoveryStatus>>,
    /// Why the scheduler cannot take backups until an operator acts.
    obstacle: Mutex<Option<String>>,
    needs_backup: Notify,
    store_changed: Notify,
    /// The first and the last of the latest assessments in a row that found backups stopped.
    stopped: Mutex<Option<(Instant, Instant)>>,
}

impl Shown {
    /// The last assessment of what can be restored.
    pub fn recovery(&self) -> Option<RecoveryStatus> {
        self.recovery.lock().clone()
    }

    /// Replaces it, and wakes the scheduler if the need for a backup or the timeline has changed.
    pub fn set_recovery(&self, status: Option<RecoveryStatus>) {
        let (mut stopped, now) = (self.stopped.lock(), Instant::now());
        let since = stopped.map_or(now, |(since, _)| since);
        *stopped = status
            .as_ref()
            .filter(|it| it.has_stopped)
            .map(|_| (since, now));
        let need = |status: &Option<RecoveryStatus>| {
            let status = status.as_ref()?;
            Some((
                status.needs_backup,
                status.restorable,
                status.timeline_began_ms,
            ))
        };
        let mut recovery = self.recovery.lock();
        if need(&recovery) != need(&status) {
            self.needs_backup.notify_one();
        }
        *recovery = status;
    }

    /// Whether new work has not reached the store for longer than a passing fault lasts.
    pub fn have_backups_stopped(&self) -> bool {
        const TOLERATED: Duration = Duration::from_secs(30);
        self.stopped
            .lock()
            .is_some_and(|(first, last)| last - first >= TOLERATED)
    }

    /// Why the scheduler cannot take backups until an operator acts.
    pub fn obstacle(&self) -> Option<String> {
        self.obstacle.lock().clone()
    }

    /// Replaces that reason.
    pub fn set_obstacle(&self, reason: Option<String>) {
        *self.obstacle.lock() = reason;
    }

    /// Waits until the need for a backup has changed.
    pub async fn need_changed(&self) {
        self.needs_backup.notified().await;
    }

    /// Asks for a new assessment, because a backup was started, deleted or found damaged.
    pub fn note_store_change(&self) {
        self.store_changed.notify_one();
    }

    /// Waits for that request.
    pub async fn store_changed(&self) {
        self.store_changed.notified().await;
    }

    /// Replaces the figures; `None` if this broker is not the keeper.
    pub fn set(&self, figures: Option<Figures>) {
        *self.figures.lock() = figures;
    }

    /// Counts failures to look at the backups as failed ones: none can be taken.
    pub fn fails(&self, times: u32) {
        let mut figures = self.figures.lock();
        let figures = figures.get_or_insert_default();
        figures.failures = figures.failures.max(times);
    }

    /// Replaces the time from which on everything has been read back.
    pub fn set_read(&self, at_ms: Option<u64>) {
        *self.read_at_ms.lock() = at_ms;
    }

    /// When the last rehearsal began that has passed; 0 if none has.
    pub fn rehearsed(&self) -> Option<u64> {
        *self.rehearsed_at_ms.lock()
    }

    /// Replaces the time of that rehearsal; `None` if this broker is not the keeper.
    pub fn set_rehearsed(&self, at_ms: Option<u64>) {
        *self.rehearsed_at_ms.lock() = at_ms;
    }

    /// The figures, and the time from which on everything has been read back.
    pub fn get(&self) -> (Option<Figures>, Option<u64>) {
        (*self.figures.lock(), *self.read_at_ms.lock())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn backups_have_stopped_only_after_a_lasting_fault() {
        let shown = Shown::default();
        for (has_stopped, expected) in [
            (true, false),
            (false, false),
            (true, false),
            (true, true),
            (false, false),
        ] {
            shown.set_recovery(Some(RecoveryStatus {
                has_stopped,
                ..RecoveryStatus::default()
            }));
            tokio::time::advance(Duration::from_secs(30)).await;
            assert_eq!(shown.have_backups_stopped(), expected);
        }
    }
}
