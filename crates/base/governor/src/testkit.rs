//! Counts of pause points, for tests.

use std::cell::Cell;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::Kind;

thread_local! {
    pub(crate) static PLACES: Cell<usize> = const { Cell::new(0) };
}

/// Runs something on this thread, and counts the places at which it could pause.
pub fn places_to_pause<T>(run: impl FnOnce() -> T) -> (T, usize) {
    let before = PLACES.get();
    (run(), PLACES.get() - before)
}

static PAUSE_POINTS: [AtomicUsize; Kind::ALL.len()] =
    [const { AtomicUsize::new(0) }; Kind::ALL.len()];

pub(crate) fn count_pause_point(kind: Kind) {
    PAUSE_POINTS[kind as usize].fetch_add(1, Ordering::Relaxed);
}

/// Counts the pause points that background work of one kind passes, on all threads. A point outside
/// [`crate::work`] cannot pause, and is not counted.
///
/// Other tests in the same process can add to the count, so only lower bounds are asserted.
pub struct PausePoints {
    kind: Kind,
    before: usize,
}

impl PausePoints {
    /// Starts counting.
    pub fn of(kind: Kind) -> PausePoints {
        let before = PAUSE_POINTS[kind as usize].load(Ordering::Relaxed);
        PausePoints { kind, before }
    }

    /// The number of points passed since the start.
    pub fn passed(&self) -> usize {
        PausePoints::of(self.kind).before - self.before
    }

    /// Panics if fewer than `expected` points were passed since the start.
    #[track_caller]
    pub fn assert_at_least(&self, expected: usize) {
        let (kind, passed) = (self.kind, self.passed());
        println!("{kind:?}: {passed} pause points, at least {expected} expected");
        assert!(passed >= expected, "background work has lost pause points");
    }
}
