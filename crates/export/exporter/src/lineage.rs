//! A partition's past beyond its local log: its timelines and its log archive.
//!
//! Along the ancestry of the current timeline, each position belongs to exactly one record. All
//! calls may block on the backup store; an error is a text for the operator, and worth a retry.

use std::time::Instant;

use bytes::Bytes;
use skep_protocol::{Index, Position, TimelineName};

use crate::position::FIRST_ENTRY;
use crate::{Election, Epochs, Progress, SinkKind};

/// How a sink's position relates to the partition's present.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Relation {
    /// It is on the current timeline, or on an ancestor at or before the branch point.
    #[default]
    Ancestor,
    /// It is on an abandoned branch; both agree up to and including this position.
    Branched(Position),
    /// A later timeline writes to the sink, so this cluster must not.
    Superseded,
    /// It is of another cluster: this one began empty, and has never had that timeline.
    Foreign,
    /// This cluster has no record of that timeline. The sink is another cluster's, unless one of its
    /// earlier timelines is known.
    Unrecorded,
    /// The timeline is known, but not how far it agrees with the present.
    Unknown,
}

/// How a cluster has come to its current timeline.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Descent {
    /// It knows of no previous one, though its log may have had other ids.
    #[default]
    Start,
    /// It was restored in place.
    InPlace,
    /// It has undone such a restore.
    Undo,
    /// The previous primary has handed over.
    Switchover,
    /// It has replaced a primary that may still run.
    Promotion,
    /// It was restored offline, or has taken over a store. The previous writer may still run.
    Copy,
}

/// An applied batch from the log archive.
#[derive(Debug, Clone)]
pub struct ArchivedBatch {
    /// The timeline that wrote it.
    pub timeline: TimelineName,
    /// The encoded log entry.
    pub entry: Bytes,
    /// The place after it in the log of that timeline.
    pub after: Progress,
}

/// Reads batches in order of position. Where the archive has a gap, positions jump.
pub trait ArchiveReader: Send {
    /// The batches of about one segment; none if nothing more is archived yet.
    fn read(&mut self) -> Result<Vec<ArchivedBatch>, String>;
}

/// The timelines and the log archive of one partition.
pub trait Lineage: Send + Sync {
    /// The current timeline. Fails until all replicas name it alike.
    fn current(&self) -> Result<TimelineName, String>;

    /// Fails while the replicas have yet to agree on the current timeline. Unlike
    /// [`Lineage::current`], it succeeds if the store refuses the cluster, so that they cannot.
    fn await_agreement(&self) -> Result<(), String> {
        self.current().map(drop)
    }

    /// Waits until the cluster may export, and returns the id of its timeline. A copy of a running
    /// cluster may not write to a shared sink. It is cheap once that is decided.
    fn admit(&self, _kind: SinkKind) -> Result<u64, String> {
        Ok(0)
    }

    /// The id under which the cluster writes its position to a sink: that of the current timeline,
    /// or one of its own if other clusters have the same.
    fn claim_id(&self, _kind: SinkKind) -> Result<u64, String> {
        Ok(self.current()?.id)
    }

    /// Whether unrelated clusters may have a timeline with this id.
    fn is_shared(&self, _timeline: u64) -> bool {
        false
    }

    /// The time by which heartbeats are watched.
    fn now(&self) -> Instant {
        Instant::now()
    }

    /// Compares a position on the timeline with this id. On the current timeline, it does not check
    /// that the partition has reached the position.
    fn relation(&self, timeline: u64, position: Position) -> Result<Relation, String>;

    /// The epochs of the log and the position up to which they go. They end before `position` or
    /// `election` only if the log does. `None` without a working index.
    fn epochs(
        &self,
        _position: Position,
        _election: Option<Election>,
    ) -> Result<Option<(Epochs, Position)>, String> {
        Ok(None)
    }

    /// The present number of partitions of the cluster.
    fn partition_count(&self) -> u32 {
        1
    }

    /// Whether the partition may have been added while the cluster ran.
    fn may_be_added(&self) -> bool {
        false
    }

    /// Whether the restore of this data has added the partition. It has no records before its log, even
    /// if another timeline had a partition with its id.
    fn is_added_by_restore(&self) -> bool {
        false
    }

    /// How the current timeline began.
    fn descent(&self) -> Result<Descent, String> {
        Ok(Descent::Start)
    }

    /// Whether the continuous backup is enabled. The remaining methods require it.
    fn has_archive(&self) -> bool;

    /// The position before the partition's first record. An added partition does not begin at 0.
    fn beginning(&self) -> Result<Position, String> {
        Ok(Position(0))
    }

    /// Reads the batches after a position, along the ancestry.
    fn read_after(&self, position: Position) -> Result<Box<dyn ArchiveReader>, String>;

    /// The position before the first archived batch at or after a time, in epoch milliseconds.
    fn position_before(&self, time: i64) -> Result<Position, String>;

    /// An index before which the archive has every entry of the current log from `from` on.
    fn archived_until(&self, from: Index) -> Result<Index, String>;

    /// Whether an archive is known to have these entries of the current log.
    fn is_archived(&self, from: Index, to: Index) -> bool {
        let further = |from: &Index| self.archived_until(*from).ok().filter(|until| until > from);
        self.has_archive()
            && std::iter::successors(Some(from.max(FIRST_ENTRY)), further).any(|until| until >= to)
    }

    /// Keeps what was archived since this time from being trimmed, for a day.
    fn hold(&self, since: i64) -> Result<(), String>;

    /// Whether another site has taken over.
    fn is_superseded(&self) -> Result<bool, String>;
}
