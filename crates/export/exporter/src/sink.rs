//! What a sink shows about itself.

use skep_protocol::Position;

use crate::Epochs;

/// How a sink stores what it gets.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum SinkKind {
    /// Files of this node, to which records are appended.
    Files,
    /// A receiver of records that shows nothing of its contents.
    #[default]
    Stream,
    /// A collector that is sent to in the background. What it does not take is dropped, so it needs
    /// nothing from the backup store.
    Telemetry,
    /// A database that keeps the records of all timelines, and its position.
    Records,
    /// A database that keeps the current rows of one timeline, and its position.
    Rows,
}

impl SinkKind {
    /// Whether the sink stores a [`Claim`].
    pub const fn keeps_position(self) -> bool {
        matches!(self, SinkKind::Records | SinkKind::Rows)
    }

    /// Whether a copy of the cluster would write to the same sink, and so must not.
    pub const fn is_shared(self) -> bool {
        !matches!(self, SinkKind::Files | SinkKind::Telemetry)
    }
}

/// A sink, as one partition finds it.
#[derive(Debug, Clone, Default)]
pub struct SinkState {
    /// What it stores about the partition; `None` if it is empty, or stores no position.
    pub claim: Option<Claim>,
    /// Who has written partition 1, which every cluster has.
    pub owner: Option<Owner>,
}

/// The position that a sink stores for a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Claim {
    /// The id of the writer's timeline; `None` if an operator has cleared it.
    pub timeline: Option<u64>,
    /// The position of the last record that it got.
    pub position: Position,
    /// The position up to which its contents are known to be complete.
    pub complete: Position,
    /// The timestamp at `position`, or 0. It distinguishes histories with the same timeline.
    pub time: i64,
    /// Its former timelines, the latest first, each with the position up to which it has their
    /// contents; 0 if that is unknown.
    pub earlier: Vec<(u64, Position)>,
    /// The leader epochs up to `position`, and the election of the writer.
    pub epochs: Epochs,
    /// The id of the latest replay that it has got, or 0, and how far; `None` if it does not say.
    pub replayed: Option<(u64, Position)>,
    /// A number that changes while the writer runs.
    pub heartbeat: i64,
}

/// Who has last written a partition's position in a sink.
#[derive(Debug, Clone, Copy)]
pub struct Owner {
    /// The id of its timeline.
    pub timeline: u64,
    /// Its number of partitions, as of that write.
    pub partition_count: u32,
    /// A number that changes while it exports.
    pub heartbeat: i64,
}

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
