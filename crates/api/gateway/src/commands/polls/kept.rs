//! Keeps the open waits of a poll for its worker's next one (docs/internals/job-activation.md).
//!
//! A lone poll waits at every leading broker, and gets its jobs from one. Withdrawing the other waits
//! and sending them again would cost more messages than the job itself.
//!
//! **Invariant**: waits that no poll takes within two [`KEPT_PERIOD`]s are dropped, which withdraws
//! them and returns their jobs.

use std::collections::BTreeMap;
use std::sync::Arc;

use antidote::{Mutex, MutexGuard};
use skep_protocol::values::JobBatch;
use tokio::sync::Notify;
use tokio::time::sleep;

use crate::commands::waits::Waits;
use crate::coverage::LineKey;
use crate::limits::KEPT_PERIOD;

/// A worker: its line, its name, and its user or client id.
pub(super) type WorkerKey = (LineKey, String, Option<String>);

/// What a poll leaves to the next one.
#[derive(Default)]
pub(super) struct Left {
    pub waits: Waits,
    /// The polls in a row that have followed another at once.
    pub streak: u32,
}

struct Entry {
    left: Left,
    /// The request, for any number of jobs.
    wanted: JobBatch,
    is_old: bool,
}

/// What the polls of a gateway have just left.
#[derive(Default)]
pub struct Kept {
    entries: Mutex<BTreeMap<WorkerKey, Entry>>,
    filled: Notify,
}

fn for_any_number(wanted: &JobBatch) -> JobBatch {
    JobBatch {
        max_jobs_to_activate: 0,
        ..wanted.clone()
    }
}

impl Kept {
    fn entries(&self) -> MutexGuard<'_, BTreeMap<WorkerKey, Entry>> {
        self.entries.lock()
    }

    pub(super) fn put(&self, worker: WorkerKey, wanted: &JobBatch, left: Left) {
        let entry = Entry {
            left,
            wanted: for_any_number(wanted),
            is_old: false,
        };
        let replaced = self.entries().insert(worker, entry);
        drop(replaced);
        self.filled.notify_one();
    }

    /// What the worker's last poll has left, if that asked for the same.
    pub(super) fn take(&self, worker: &WorkerKey, wanted: &JobBatch) -> Left {
        let entry = self.entries().remove(worker);
        let same = entry.filter(|entry| entry.wanted == for_any_number(wanted));
        same.map_or_else(Left::default, |entry| Left {
            streak: entry.left.streak.saturating_add(1),
            waits: entry.left.waits,
        })
    }

    /// Drops what is old. Never ends.
    pub async fn expire(self: Arc<Self>) {
        loop {
            sleep(KEPT_PERIOD).await;
            let is_old =
                |_: &WorkerKey, entry: &mut Entry| std::mem::replace(&mut entry.is_old, true);
            let old = Vec::from_iter(self.entries().extract_if(.., is_old));
            drop(old);
            if self.entries().is_empty() {
                self.filled.notified().await;
            }
        }
    }
}
