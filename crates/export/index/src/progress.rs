//! How far the index is, and what it is stopped by.

use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use skep_protocol::Position;

/// How far the index is. Its writer sets it, searches read it.
#[derive(Debug, Default)]
pub struct Progress {
    reached: AtomicI64,
    is_damaged: AtomicBool,
}

impl Progress {
    /// Position up to which all records are in the index.
    pub fn reached(&self) -> Position {
        Position(self.reached.load(Ordering::SeqCst))
    }

    /// Sets the position.
    pub fn set(&self, position: Position) {
        self.reached.store(position.0, Ordering::SeqCst);
    }

    /// Notes that a file is damaged or missing: the index has to begin anew.
    pub fn set_damaged(&self) {
        self.is_damaged.store(true, Ordering::Relaxed);
    }

    /// Whether the index has to begin anew.
    pub fn is_damaged(&self) -> bool {
        self.is_damaged.load(Ordering::Relaxed)
    }
}
