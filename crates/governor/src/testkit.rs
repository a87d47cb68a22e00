//! The governor's rules without threads and clocks, for the simulator, and a count of pauses for
//! tests.

use std::cell::Cell;

pub use crate::activity::Activity;
pub use crate::class::Class;
pub use crate::controller::{Allowed, Controller, Felt};
pub use crate::limits::{
    BEHIND_AFTER, BUSY_PER_SECOND, IDLE_CLASS_TIMES, MORE, PART_MORE, SHARE_BEHIND, SHARE_MIN,
    SLEEP_MAX, SLICE, TICK, TICKS_AT_REST, TICKS_AT_WORK,
};
pub use crate::line::Line;

thread_local! {
    pub(crate) static PLACES: Cell<usize> = const { Cell::new(0) };
}

/// Runs something on this thread, and counts the places at which it could pause.
pub fn places_to_pause<T>(run: impl FnOnce() -> T) -> (T, usize) {
    let before = PLACES.get();
    (run(), PLACES.get() - before)
}
