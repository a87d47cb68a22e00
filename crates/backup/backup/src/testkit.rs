//! Deliberate bugs of recovery, which the test of operator histories has to find.
//!
//! **Invariant**: a setting applies only to the thread that makes it. Without the feature `testkit`
//! the checks compile to nothing.

use std::cell::Cell;

/// A deliberate bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A restored cluster joins the current timeline instead of beginning one.
    TimelineReused,
    /// The log that began last by the clock counts as current.
    ClockDecides,
    /// `latest` is the highest id.
    LatestById,
    /// Retention applies to the backups of all timelines.
    AncestryIgnored,
    /// The status counts what is uploaded, whether or not a base leads there.
    UploadedCounts,
    /// The scheduler does not take a missing base backup.
    BaseNotTaken,
    /// A restore does not name the work of other timelines.
    NotesOmitted,
    /// A restore ignores backups that encryption hides.
    HiddenIgnored,
    /// The last entry of a log, and with it the final cut, is not archived.
    FinalCutLost,
    /// Keys continue from the restored counters.
    KeysReused,
    /// Damage to the search index makes a backup unusable.
    IndexDamageBlocks,
    /// The planner lists the whole log archive.
    ArchiveListed,
    /// A delayed standby applies whole segments, whatever their time.
    DelayOvershot,
    /// A standby follows a primary that has lost its data.
    EmptyStartFollowed,
    /// A standby that has passed a branch point does not rebase.
    OvershootKept,
    /// A switchover takes its final cut before the primary is fenced.
    DrainedBeforeFence,
    /// A primary resumes although its commit of a switchover may have reached the store.
    UnansweredCommitLifts,
    /// The loser of two promotions repeats its write on the winner's revision.
    LostPromotionRepeated,
    /// A new leader continues the timeline without comparing its log with the store.
    ArchiveNotCompared,
    /// A cluster takes the store without asking whether its owner is running.
    OwnerNotProbed,
    /// A broker gives its history up if the backup store does not answer.
    OutageCostsHistory,
    /// A damaged index begins anew at once.
    DamageCostsHistory,
    /// A replica without an index does not wait for the absent one that has it.
    AbsentNotAwaited,
    /// A broker forgets the history that a restore has deferred.
    DeferredForgotten,
    /// The audit entries of abandoned work are not merged.
    AbandonedForgotten,
}

thread_local! {
    static PLANTED: Cell<Option<Bug>> = const { Cell::new(None) };
    static INLINE: Cell<bool> = const { Cell::new(false) };
}

impl Bug {
    /// Whether this thread has the bug.
    #[inline]
    pub fn is_planted(self) -> bool {
        cfg!(feature = "testkit") && PLANTED.get() == Some(self)
    }
}

/// Gives this thread a bug, or none. Its short background work then runs inline: for tiny objects,
/// a thread would cost more than the work.
#[cfg(feature = "testkit")]
pub fn simulate(bug: Option<Bug>) {
    PLANTED.set(bug);
    INLINE.set(true);
}

pub(crate) fn runs_inline() -> bool {
    cfg!(feature = "testkit") && INLINE.get()
}
