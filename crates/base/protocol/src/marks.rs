//! Coverage marks: names for rare situations, by which a test proves that it has reached one.
//!
//! Owns: the marks that the current thread has reached.
//!
//! Invariant: marks never influence behaviour. Without the feature `marks` they compile to nothing.

use std::cell::RefCell;
use std::collections::BTreeSet;

thread_local! {
    static REACHED: RefCell<Option<BTreeSet<&'static str>>> = const { RefCell::new(None) };
}

/// Records that the situation `mark` has occurred.
#[inline]
pub fn hit(mark: &'static str) {
    hit_if(mark, || true);
}

/// Records `mark` if the condition holds. The condition must have no side effects.
#[inline]
pub fn hit_if(mark: &'static str, condition: impl FnOnce() -> bool) {
    if cfg!(feature = "marks") && REACHED.with_borrow(Option::is_some) && condition() {
        REACHED.with_borrow_mut(|reached| reached.get_or_insert_default().insert(mark));
    }
}

/// Returns the marks that this thread has reached since the previous call. Before the first, no
/// condition is evaluated, so that a broker does not pay for them.
#[cfg(feature = "marks")]
pub fn take() -> BTreeSet<&'static str> {
    REACHED.replace(Some(BTreeSet::new())).unwrap_or_default()
}
