//! A deliberate bug of readers, which the simulator has to find. It applies to the thread that sets
//! it.

use std::cell::Cell;

thread_local! {
    static AGAIN: Cell<bool> = const { Cell::new(false) };
}

/// Whether readers pass on what a segment has even if the one before has it too.
pub fn read_overlaps_again(again: bool) {
    AGAIN.set(again);
}

pub(crate) fn overlaps_are_read_again() -> bool {
    AGAIN.get()
}
