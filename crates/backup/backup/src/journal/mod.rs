//! The journal: a copy of the partitions' committed logs, which a backup is continued with, up to
//! any cut.
//!
//! ```text
//! journal/{timeline}/partition-{p:05}[.{life}]/{first:020}-{last:020}-{cut:013}.log    a segment
//! ```
//! `timeline` is the key of a log ([`crate::history::Timeline::log`]). `first` and
//! `last` are Raft indexes, `cut` is the latest cut in the segment, or 0. A segment that ends with a
//! growth has `-{partition count}` after it.
//!
//! # Invariants
//! - Only committed entries are stored, so whatever two leaders store is of the same log.
//! - A moment is a cut that all its partitions have behind the base, without a gap in between. So it
//!   is consistent, whichever segments and bases lead to it.
//! - Entries are passed on only if they follow the ones before: by hash, epoch and position.
//!
//! # Deliberately absent
//! When to store: the leader of each partition decides it, in the crate `backup-service`.

mod cursor;
mod end;
pub(crate) mod frontier;
pub(crate) mod growth;
pub(crate) mod listing;
pub(crate) mod mark;
pub(crate) mod misdated;
pub(crate) mod moment;
pub(crate) mod names;
pub(crate) mod place;
mod position;
mod read;
pub(crate) mod read_back;
pub(crate) mod reader;
pub(crate) mod recent;
pub(crate) mod segment;
pub(crate) mod step;
pub(crate) mod survey;
#[cfg(feature = "testkit")]
pub mod testkit;
mod writer;

pub use cursor::{JournalCursor, NextBatches};
pub use end::{Compared, JournalEnd, find_end};
pub use frontier::Stride;
pub use growth::FIRST_OF_EMPTY;
pub use moment::{JournalGap, Moment, shown};
pub use names::JournalName;
pub use place::{LogHash, LogPlace};
pub use read::{Emit, Reached, read_journal};
pub use read_back::{
    DamagedSegment, Hole, RecentRead, SegmentsRead, read_recent, read_segments, verify_archive,
};
pub use recent::RecentSegments;
pub use segment::{AddError, FinishedSegment, SegmentDraft, append};
pub use step::{Cursor, Step};
pub use survey::FIRST_OF_RESTORED;
pub use writer::{CommittedLog, ContinueError, Continued, JournalWriter, NextPart, compare_end};
