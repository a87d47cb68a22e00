//! Counts the work of the backtracking engine, and cancels it at a limit.
//!
//! The limit of `fancy-regex` itself is fixed at compilation, ignores forward scans, and does not
//! report its use, so a loop could spend it many times. The engine reads its text through a trait,
//! however. That trait cannot return an error, so cancellation unwinds, without the panic hook.

use std::cell::Cell;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use fancy_regex::Input;

#[cfg(not(panic = "unwind"))]
compile_error!("the step limit of patterns needs panic = \"unwind\"");

thread_local! {
    // Not a field of the text, because case folding is a plain function.
    static READS_LEFT: Cell<u64> = const { Cell::new(0) };
}

struct Cancelled;

/// The outcome of [`run`].
pub(super) struct Metered<T> {
    /// `None` if the search was cancelled.
    pub(super) result: Option<T>,
    pub(super) reads: u64,
}

/// Runs a search of a [`MeteredText`]. The engine resets its state before each search, so a
/// cancelled one has no effect on the next.
pub(super) fn run<T>(reads_max: u64, search: impl FnOnce() -> T) -> Metered<T> {
    READS_LEFT.set(reads_max);
    let result = match catch_unwind(AssertUnwindSafe(search)) {
        Ok(result) => Some(result),
        Err(payload) if payload.is::<Cancelled>() => None,
        Err(payload) => resume_unwind(payload),
    };
    Metered {
        result,
        reads: reads_max - READS_LEFT.get(),
    }
}

fn count_read() {
    match READS_LEFT.get().checked_sub(1) {
        Some(left) => READS_LEFT.set(left),
        None => resume_unwind(Box::new(Cancelled)),
    }
}

/// Case folding for back-references.
pub(super) fn fold_ascii(c: char) -> char {
    count_read();
    c.to_ascii_lowercase()
}

/// Case folding for back-references with `(?u)`.
pub(super) fn fold_unicode(c: char) -> char {
    count_read();
    let mut upper = c.to_uppercase();
    let upper = upper.next().filter(|_| upper.next().is_none()).unwrap_or(c);
    upper.to_lowercase().next().unwrap_or(c)
}

/// A text whose reads are counted. It may only be searched within [`run`].
pub(super) struct MeteredText<'t>(pub(super) &'t str);

impl Input for MeteredText<'_> {
    type Match<'t>
        = Range<usize>
    where
        Self: 't;

    fn len(&self) -> usize {
        self.0.len()
    }

    fn as_bytes(&self) -> &[u8] {
        count_read();
        self.0.as_bytes()
    }

    fn is_char_boundary(&self, at: usize) -> bool {
        self.0.is_char_boundary(at)
    }

    fn is_ascii(&self) -> bool {
        self.0.is_ascii()
    }

    fn prev_codepoint_ix(&self, at: usize) -> usize {
        count_read();
        self.0.prev_codepoint_ix(at)
    }

    fn make_match(&self, start: usize, end: usize) -> Range<usize> {
        start..end
    }

    fn advance_position(&self, at: usize) -> usize {
        self.0.advance_position(at)
    }
}
