//! What others see of a partition's index.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use antidote::Mutex;
use skep_exporter::Status;
use skep_index::Index;
use skep_protocol::Position;

/// An index that has rows to write does so within this time, or fails again.
const PROBATION: Duration = Duration::from_secs(90);
/// How long a transfer that has broken off is awaited: a broker restarts sooner.
const TRANSFER_PATIENCE: Duration = Duration::from_secs(15 * 60);
/// How long an absent replica is awaited before the backup store is asked, which is slower.
const ABSENCE_PATIENCE: Duration = Duration::from_secs(30);

/// What others see of a partition's index.
#[derive(Default)]
pub struct Shown {
    /// The index, and how far it has read the log.
    index: Mutex<Option<(Index, Arc<Status>)>>,
    failure: Mutex<Option<String>>,
    /// How often it has failed.
    failures: AtomicU64,
    /// The failure after which it has not written yet, and when it continued.
    former_failure: Mutex<Option<(String, Instant)>>,
    /// Why segments cannot be restored, and whether the store lacks them.
    restore_failure: Mutex<Option<(String, bool)>>,
    /// When a piece of another replica's index last arrived, until that is open.
    received_at: Mutex<Option<Instant>>,
    /// Since when the replica asks the others for their index, until it has one.
    asking_since: Mutex<Option<Instant>>,
    /// Whether a complete index waits to take the place of this one.
    has_replacement: AtomicBool,
}

impl Shown {
    /// The index, while it can answer.
    pub fn index(&self) -> Option<Index> {
        let shown = self.index.lock();
        // Until it is open, it lacks what existed before.
        let open = shown.as_ref().filter(|(_, status)| status.next().0 > 0);
        open.map(|(index, _)| index.clone())
    }

    /// The index, once it has the record at `position` and has read the log up to `end`.
    pub fn index_at(&self, position: Position, end: skep_protocol::Index) -> Option<Index> {
        let shown = self.index.lock();
        let (index, status) = shown.as_ref()?;
        let is_there = index.indexed() >= position && status.next() >= end;
        is_there.then(|| index.clone())
    }

    /// The index, while it can answer, and the next log entry that it reads.
    pub fn progress(&self) -> Option<(Index, skep_protocol::Index)> {
        let shown = self.index.lock();
        let (index, status) = shown.as_ref()?;
        let next = status.next();
        (next.0 > 0).then(|| (index.clone(), next))
    }

    /// The log entry after those that it has written.
    pub(crate) fn released(&self) -> Option<skep_protocol::Index> {
        let shown = self.index.lock();
        shown.as_ref().map(|(_, status)| status.released())
    }

    /// Why it cannot go on for now, if it cannot.
    pub fn failure(&self) -> Option<String> {
        self.failure.lock().clone()
    }

    /// Shows the index, or none.
    pub fn set(&self, index: Option<(Index, Arc<Status>)>) {
        self.received_at.lock().take_if(|_| index.is_some());
        self.asking_since.lock().take_if(|_| index.is_some());
        *self.index.lock() = index;
    }

    /// Notes that the replica asks the others for their index. Returns whether it still waits for
    /// one that does not answer.
    pub(super) fn ask(&self) -> bool {
        let mut since = self.asking_since.lock();
        since.get_or_insert_with(Instant::now).elapsed() < ABSENCE_PATIENCE
    }

    /// Whether the replica has no index, and asks the others for theirs.
    pub fn is_asking(&self) -> bool {
        self.asking_since.lock().is_some()
    }

    /// Notes that another replica is sending its index.
    pub fn received(&self) {
        *self.received_at.lock() = Some(Instant::now());
    }

    /// Notes that this transfer has failed, and the replica keeps the index that it has.
    pub(super) fn stop_receiving(&self) {
        *self.received_at.lock() = None;
    }

    pub(super) fn has_replacement(&self) -> bool {
        self.has_replacement.load(Ordering::Acquire)
    }

    pub(super) fn set_replacement(&self, has_one: bool) {
        self.has_replacement.store(has_one, Ordering::Release);
    }

    /// Whether that index is awaited.
    pub fn is_receiving(&self) -> bool {
        self.received_at
            .lock()
            .is_some_and(|at| at.elapsed() < TRANSFER_PATIENCE)
    }

    /// Why the pending segments cannot be restored at present.
    pub fn restore_failure(&self) -> Option<String> {
        self.restore_failure
            .lock()
            .clone()
            .map(|(reason, _)| reason)
    }

    /// The same, if the backup store lacks them or has them damaged.
    pub(super) fn missing(&self) -> Option<String> {
        let (reason, is_missing) = self.restore_failure.lock().clone()?;
        is_missing.then_some(reason)
    }

    pub(super) fn set_restore_failure(&self, failure: Option<(String, bool)>) {
        *self.restore_failure.lock() = failure;
    }

    /// Whether another replica's index is more likely to be complete.
    pub fn is_under_repair(&self) -> bool {
        self.is_asking()
            || self.is_receiving()
            || self.failure().is_some()
            || self.missing().is_some()
    }

    pub(super) fn failures(&self) -> u64 {
        self.failures.load(Ordering::Relaxed)
    }

    /// Says why it cannot go on, or that it can.
    pub fn set_failure(&self, failure: Option<String>) {
        self.failures
            .fetch_add(failure.is_some().into(), Ordering::Relaxed);
        let before = std::mem::replace(&mut *self.failure.lock(), failure);
        if let Some(before) = before {
            *self.former_failure.lock() = Some((before, Instant::now()));
        }
    }

    /// Its failure, also during the next attempt: that runs in memory until it has to write.
    pub fn unresolved_failure(&self) -> Option<String> {
        self.failure().or_else(|| {
            let (reason, continued) = self.former_failure.lock().clone()?;
            (continued.elapsed() < PROBATION).then_some(reason)
        })
    }

    /// Notes that the index has written its rows.
    pub fn written(&self) {
        *self.former_failure.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_is_reported_until_a_write_succeeds() {
        let shown = Shown::default();
        shown.set_failure(Some("no space".to_owned()));
        shown.set_failure(None);
        assert_eq!(shown.failure(), None);
        assert_eq!(shown.unresolved_failure().as_deref(), Some("no space"));
        shown.written();
        assert_eq!(shown.unresolved_failure(), None);
    }
}
