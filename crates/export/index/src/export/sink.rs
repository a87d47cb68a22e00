//! What a database has to do to hold a copy of the rows.

use skep_protocol::{PartitionId, Position};

use super::{Epochs, Owner, RowTable};
use crate::limits::EARLIER_TIMELINES_MAX;

/// A database that holds the rows of one partition. Calls block, for a limited time. After an
/// error, nothing is written before the next [`RowSink::open`].
pub trait RowSink: Send {
    /// Connects if necessary, and reads the partition's checkpoint; `None` if there is none.
    fn open(&mut self) -> Result<Option<Checkpoint>, SinkError>;

    /// Whether it lacks rows that the checkpoint of the last [`RowSink::open`] covers. The next
    /// commit must begin to send all rows again.
    fn is_incomplete(&self) -> bool {
        false
    }

    /// What will stop the export later, unless an operator acts; as of the last [`RowSink::open`].
    fn warning(&self) -> Option<String> {
        None
    }

    /// Who has written the checkpoint of any partition.
    fn owner(&mut self, _of: PartitionId) -> Result<Option<Owner>, SinkError> {
        Ok(None)
    }

    /// Applies the batch and stores `next`, in one transaction. Changes nothing and fails with
    /// [`SinkError::Conflict`] unless the stored checkpoint is `expected`. Returns the number of
    /// rows that were reduced or left out because the database cannot store them.
    fn commit(
        &mut self,
        expected: Option<&Checkpoint>,
        next: &Checkpoint,
        batch: &RowBatch,
    ) -> Result<u64, SinkError>;

    /// Does a bounded amount of the database's own maintenance, such as retention. The leader calls
    /// it once per flush interval while the database is up to date.
    fn maintain(&mut self) -> Result<(), SinkError> {
        Ok(())
    }
}

/// Why a sink has not done something.
#[derive(Debug, thiserror::Error)]
pub enum SinkError {
    /// The stored checkpoint is not the expected one.
    #[error("another writer has changed the position in the database")]
    Conflict,
    /// Anything else, in words for the operator.
    #[error("{0}")]
    Failed(String),
}

/// How far a sink is in one partition. The sink stores it without interpreting it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Checkpoint {
    /// Name of the cluster.
    pub cluster: String,
    /// Id of the timeline.
    pub timeline: String,
    /// The sink has no change after this position. Without `pass`, it has all up to it.
    pub position: Position,
    /// Where a transfer of several transactions continues.
    pub pass: Option<String>,
    /// The timelines that the sink has had before, the latest first, each with the position up to
    /// which `timeline` agrees with it.
    pub earlier: Vec<(String, Position)>,
    /// The leader epochs up to `position`.
    pub epochs: Epochs,
    /// Number of partitions of the cluster.
    pub partition_count: u32,
}

impl Checkpoint {
    /// The epochs that stay valid.
    pub(super) fn epochs_for(&self, resync: Option<Resync>) -> Epochs {
        self.epochs.until(match resync {
            Some(Resync::Unrelated) => Position(0),
            Some(Resync::Branch(at)) => at,
            Some(Resync::Gap) | None => self.position,
        })
    }

    /// The earlier timelines of the checkpoint that follows this one.
    pub(super) fn earlier_for(
        &self,
        timeline: &str,
        resync: Option<Resync>,
    ) -> Vec<(String, Position)> {
        let agreed = match resync {
            Some(Resync::Unrelated) => return Vec::new(),
            Some(Resync::Branch(at)) => at,
            Some(Resync::Gap) | None => self.position,
        };
        let mut earlier = vec![(self.timeline.clone(), agreed)];
        earlier.extend(
            self.earlier
                .iter()
                .map(|(id, at)| (id.clone(), agreed.min(*at))),
        );
        earlier.retain(|(id, _)| id != timeline);
        if earlier.len() > EARLIER_TIMELINES_MAX {
            earlier.remove(EARLIER_TIMELINES_MAX - 1);
        }
        earlier
    }
}

/// The content of one transaction, to be applied in the order of the fields. All of it concerns
/// only the rows of the sink's partition.
#[derive(Debug, Default)]
pub struct RowBatch {
    /// Begins a resynchronization.
    pub resync: Option<Resync>,
    /// Rows to delete.
    pub deletions: Vec<Deletion>,
    /// Rows to insert or replace, which removes their marks. Each key occurs once.
    pub tables: Vec<RowTable>,
    /// For a replay: a stored row with a greater position stays as it is.
    pub keeps_newer: bool,
    /// Ends a resynchronization: deletes the rows that are still marked as abandoned, and gives
    /// those still marked as unconfirmed the state `UNKNOWN`, without a mark.
    pub sweeps: bool,
}

/// Marks the stored rows that may be wrong. In every case, rows that have not ended are marked as
/// *unconfirmed*, unless they are marked as *abandoned*.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resync {
    /// Changes were missed.
    Gap,
    /// Rows with a greater position are of another branch: marks them as abandoned.
    Branch(Position),
    /// The stored positions are of an unknown history: sets that of every row to 0.
    Unrelated,
}

/// A deletion that a user has asked for. Expiry is none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deletion {
    /// All rows with this `processInstanceKey`.
    ProcessInstance(i64),
    /// The decision instances with this `decisionEvaluationKey`.
    DecisionEvaluation(i64),
    /// A variable that a rewind has taken back.
    Variable(i64),
    /// A purge: all rows with a position before this one.
    Before(Position),
}
