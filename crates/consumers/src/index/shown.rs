//! What others see of a partition's index.

use std::sync::{Arc, Mutex, PoisonError};

use skep_exporter::Status;
use skep_index::Index;
use skep_protocol::Position;

/// What others see of a partition's index.
#[derive(Default)]
pub struct Shown {
    /// The index, and how far it has read the log.
    index: Mutex<Option<(Index, Arc<Status>)>>,
    failure: Mutex<Option<String>>,
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    // No code that can panic runs under these locks.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Shown {
    /// The index, while it can answer.
    pub fn index(&self) -> Option<Index> {
        let shown = lock(&self.index);
        // Until it is open, it lacks what existed before.
        let open = shown.as_ref().filter(|(_, status)| status.next().0 > 0);
        open.map(|(index, _)| index.clone())
    }

    /// The index, once it has the record at `position` and has read the log up to `end`.
    pub fn index_at(&self, position: Position, end: skep_protocol::Index) -> Option<Index> {
        let shown = lock(&self.index);
        let (index, status) = shown.as_ref()?;
        let is_there = index.indexed() >= position && status.next() >= end;
        is_there.then(|| index.clone())
    }

    /// The index, while it can answer, and the next log entry that it reads.
    pub fn progress(&self) -> Option<(Index, skep_protocol::Index)> {
        let shown = lock(&self.index);
        let (index, status) = shown.as_ref()?;
        let next = status.next();
        (next.0 > 0).then(|| (index.clone(), next))
    }

    /// Why it cannot go on for now, if it cannot.
    pub fn failure(&self) -> Option<String> {
        lock(&self.failure).clone()
    }

    /// Shows the index, or none.
    pub fn set(&self, index: Option<(Index, Arc<Status>)>) {
        *lock(&self.index) = index;
    }

    /// Says why it cannot go on, or that it can.
    pub fn set_failure(&self, failure: Option<String>) {
        *lock(&self.failure) = failure;
    }
}
