//! The facts about a partition from which [`super::decide`] decides.

use std::time::Duration;

use skep_protocol::{PartitionId, Position};

use crate::{Descent, Epochs, Relation, SinkKind};

/// What is known about a partition's past, as far as it concerns one sink.
#[derive(Debug, Clone)]
pub struct History {
    /// The kind of the sink.
    pub kind: SinkKind,
    /// The partition.
    pub partition: PartitionId,
    /// Whether it may have been added while the cluster ran.
    pub may_be_added: bool,
    /// The position before its first record.
    pub beginning: Position,
    /// The id under which it writes its position to the sink.
    pub timeline: u64,
    /// Its leader epochs and the position up to which they go; `None` without an index.
    pub epochs: Option<(Epochs, Position)>,
    /// What the exporter can read.
    pub available: Available,
    /// What the backup store says about the sink's timelines.
    pub timelines: Timelines,
    /// What this process has seen of the sink.
    pub observed: Observed,
}

/// The records or changes that an exporter can read.
#[derive(Debug, Clone, Copy)]
pub struct Available {
    /// Its log or index has all after this position,
    pub after: Position,
    /// and has been read up to this one.
    pub end: Position,
    /// Whether the log archive may have earlier ones.
    pub has_archive: bool,
}

/// The relations of a sink's timelines to the current one. The default is for a sink on that one.
#[derive(Debug, Clone, Default)]
pub struct Timelines {
    /// That of the sink's position.
    pub claim: Relation,
    /// Whether other clusters may have the same id, as those without a backup store had.
    pub is_shared: bool,
    /// Those of its earlier timelines, each at its position.
    pub earlier: Vec<(Relation, Position)>,
    /// That of the owner of partition 1.
    pub owner: Relation,
    /// How the current timeline began.
    pub descent: Descent,
    /// Whether another site has taken over.
    pub is_superseded: bool,
}

impl Timelines {
    /// How much of the current history the sink has got on its earlier timelines.
    pub(super) fn retained(&self) -> Position {
        let agreed = self.earlier.iter().filter_map(|one| match *one {
            (Relation::Ancestor, at) | (Relation::Branched(at), _) => Some(at),
            _ => None,
        });
        agreed.max().unwrap_or_default()
    }
}

/// What a process has seen in earlier attempts.
#[derive(Debug, Clone, Copy, Default)]
pub struct Observed {
    /// The id of the change that has last enabled the exporter.
    pub change: u64,
    /// Whether that was after it found the sink taken away.
    pub is_enabled_again: bool,
    /// Whether it has found the sink to be another cluster's since its last write.
    pub was_foreign: bool,
    /// The timeline under which it has last had the sink.
    pub held_as: Option<u64>,
    /// Whether the log has shown that the sink's position is none of its records.
    pub is_refuted: bool,
    /// For how long the sink's heartbeat has gone on since the first refusal,
    pub beating: Duration,
    /// and for how long it has been silent since.
    pub silent: Duration,
}
