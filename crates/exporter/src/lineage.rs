//! A partition's past beyond its local log: its timelines and its log archive.
//!
//! Along the ancestry of the current timeline, each position belongs to exactly one record. All
//! calls may block on the backup store; an error is a text for the operator, and worth a retry.

use bytes::Bytes;
use skep_protocol::{Index, Position, TimelineName};

use crate::{Epochs, Progress};

/// How far a sink has the records of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SinkPosition {
    /// The id of the timeline.
    pub timeline: u64,
    /// Position of the last record.
    pub position: Position,
    /// Its timestamp, or 0 if unknown. It distinguishes histories whose timelines have the same id.
    pub time: i64,
}

/// How a sink's position relates to the partition's present.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Relation {
    /// It is on the current timeline, or on an ancestor at or before the branch point.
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

    /// Compares a position on the timeline with this id. On the current timeline, it does not check
    /// that the partition has reached the position.
    fn relation(&self, timeline: u64, position: Position) -> Result<Relation, String>;

    /// The epochs of the log and the position up to which they go, which is before `position` only
    /// if the log ends there. `None` without a working index.
    fn epochs(&self, _position: Position) -> Result<Option<(Epochs, Position)>, String> {
        Ok(None)
    }

    /// The number of partitions of the cluster.
    fn partition_count(&self) -> u32 {
        1
    }

    /// Whether the cluster was restored offline, so that its original may still run.
    fn may_be_copy(&self) -> Result<bool, String> {
        Ok(false)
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

    /// Keeps what was archived since this time from being trimmed, for a day.
    fn hold(&self, since: i64) -> Result<(), String>;

    /// Whether another site has taken over.
    fn is_superseded(&self) -> Result<bool, String>;
}
