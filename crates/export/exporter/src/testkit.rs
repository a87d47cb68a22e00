//! Deliberate bugs, which prove that the simulator notices when a rule is broken.

use std::cell::Cell;

/// A rule that is switched off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// An empty sink is taken for that of a new exporter.
    EmptySinkIsNew,
    /// A sink's position is taken as proof of its contents.
    PositionTrusted,
    /// A restored cluster ignores the checkpoints in the backup store.
    CheckpointNotInherited,
    /// A copy of a volume takes a sink without waiting for its heartbeat to stop.
    CopyTrusted,
    /// A replica takes over the leader's position without its gaps.
    GapsNotReplicated,
}

thread_local! {
    static PLANTED: Cell<Option<Bug>> = const { Cell::new(None) };
}

impl Bug {
    /// Whether this thread has the bug. Always false without the feature `testkit`.
    pub fn is_planted(self) -> bool {
        cfg!(feature = "testkit") && PLANTED.get() == Some(self)
    }
}

/// Sets the bug of this thread.
#[cfg(feature = "testkit")]
pub fn plant(bug: Option<Bug>) {
    PLANTED.set(bug);
}
