//! All durable state of one exporter of one partition: `docs/internals/formats/export-position.md`.
//!
//! **Invariants**
//! - Every record after `start` and up to `exported` was acknowledged by the sink, or is in a gap
//!   that was listed no later than the position passed it.
//! - Replicas that have exchanged their checkpoints agree, in whatever order they did so.

mod document;
mod file;
mod publisher;
mod store;

use skep_protocol::Position;

use crate::testkit::Bug;
use crate::{ListedGap, Mark, Progress};

pub(crate) use file::CheckpointFile;
pub use publisher::Publisher;
pub use store::{CheckpointStore, StoredCheckpoint};

/// What an exporter knows about its sink. It is a lower bound, which the sink may refine or refute.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Checkpoint {
    /// The position after which the sink is due all records; `None` until the exporter first leads.
    pub start: Option<Position>,
    /// The position up to which the sink has acknowledged them.
    pub exported: Position,
    /// Whether other replicas and earlier timelines were consulted for these two positions.
    pub is_settled: bool,
    /// The place in the log. It is beyond `exported` while the exporter catches up from the archive,
    /// and `None` until a broker has started on restored data.
    pub progress: Option<Progress>,
    /// The end of this node's output, in the exporter's own terms.
    pub mark: Option<Mark>,
    /// Whether the cluster has had a sink that stores its position.
    pub tenure: Tenure,
    /// Identifies the machine and directory for which `tenure` holds; 0 if unknown.
    pub volume: u64,
    /// After another cluster was seen at the sink: the least change of the exporter that may take it.
    pub contested_until: u64,
    /// The latest replay.
    pub replay: Option<ReplayProgress>,
    /// The latest gaps, in order of position.
    pub gaps: Vec<ListedGap>,
}

/// A cluster's right to a sink.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tenure {
    /// It has never had one.
    #[default]
    Never,
    /// It has had one before its data was moved, or it is a copy of a cluster that has.
    Former,
    /// This very directory, or a replica that it was connected to, has the sink.
    Current,
}

/// Progress of the latest replay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReplayProgress {
    /// The id of the request.
    pub id: u64,
    /// The position after which it began.
    pub from: Position,
    /// The position up to which it is durable.
    pub at: Position,
    /// The position at which it ends.
    pub until: Position,
}

impl ReplayProgress {
    /// Whether the replay is complete.
    pub fn is_done(&self) -> bool {
        self.at >= self.until
    }
}

impl Checkpoint {
    /// That of an exporter that may have run before, and of which nothing else is known.
    pub(crate) fn lost() -> Checkpoint {
        Checkpoint {
            start: Some(Position(0)),
            tenure: Tenure::Former,
            ..Checkpoint::default()
        }
    }

    /// That of an exporter whose sink has everything up to here, since an unknown start.
    pub fn at(progress: Progress) -> Checkpoint {
        Checkpoint {
            start: Some(Position(0)),
            exported: progress.position,
            is_settled: true,
            progress: Some(progress),
            ..Checkpoint::default()
        }
    }

    /// Adds what another replica knows, except its position.
    pub fn merge(&mut self, other: &Checkpoint) {
        if let Some(start) = other.start {
            self.lower_start(start);
        }
        self.tenure = self.tenure.max(other.tenure);
        self.contested_until = self.contested_until.max(other.contested_until);
        if let Some(replay) = other.replay {
            self.set_replay(replay);
        }
        if !Bug::GapsNotReplicated.is_planted() {
            self.merge_gaps(other);
        }
    }

    /// Adds what also holds on another timeline, from a checkpoint in the backup store.
    pub(crate) fn merge_stored(&mut self, stored: &Checkpoint) {
        self.merge_gaps(stored);
        stored
            .replay
            .into_iter()
            .for_each(|done| self.set_replay(done));
        self.tenure = self.tenure.max(match stored.volume == self.volume {
            true => stored.tenure,
            false => stored.tenure.min(Tenure::Former),
        });
    }

    fn merge_gaps(&mut self, other: &Checkpoint) {
        for gap in &other.gaps {
            gap.merge_into(&mut self.gaps);
        }
    }

    /// Notes that the sink is due the records after this position too.
    pub(crate) fn lower_start(&mut self, start: Position) {
        self.start = Some(self.start.map_or(start, |own| own.min(start)));
    }

    /// Notes the progress of a replay, unless more is known.
    pub(crate) fn set_replay(&mut self, progress: ReplayProgress) {
        let is_news = |known: ReplayProgress| (known.id, known.at) <= (progress.id, progress.at);
        if self.replay.is_none_or(is_news) {
            self.replay = Some(progress);
            self.start = self.start.map(|start| start.min(progress.from));
        }
    }

    /// Notes where the checkpoint is kept now. In another place, it may be a copy.
    pub(crate) fn move_to(&mut self, volume: u64) {
        if ![0, volume].contains(&self.volume) && !Bug::CopyTrusted.is_planted() {
            self.tenure = self.tenure.min(Tenure::Former);
        }
        self.volume = volume;
    }

    /// The place in the log, unless the sink lacks records before it. At the beginning of a restored
    /// log, every reader knows that it may.
    pub(crate) fn exported_progress(&self) -> Option<Progress> {
        let is_exported = |at: &Progress| self.is_settled && self.exported >= at.position;
        self.progress
            .filter(|at| at.is_inherited() || is_exported(at))
    }

    /// Stores what a restored partition keeps of this checkpoint. `path` is that of [`crate::Source`].
    pub fn restore_to(&self, path: &std::path::Path) -> std::io::Result<()> {
        let carried = Checkpoint {
            start: self.start,
            exported: self.exported,
            tenure: self.tenure,
            volume: self.volume,
            replay: self.replay,
            gaps: self.gaps.clone(),
            ..Checkpoint::default()
        };
        file::Slots::create(path, &carried).map(drop)
    }
}
