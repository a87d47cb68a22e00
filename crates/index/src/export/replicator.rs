//! Decides what a sink gets next.
//!
//! **Invariant**: the decision follows from the sink's checkpoint and the index alone, so the
//! export can be interrupted after any transaction.

use skep_exporter::Election;
use skep_protocol::{PartitionId, Position};

use super::pass::Pass;
use super::{Changes, Checkpoint, Owner, Resync, RowBatch, RowSink, Since, SinkError};
use crate::IndexError;

/// Where a partition comes from. Errors are temporary, and in words for the operator.
pub trait History {
    /// The name of the cluster, and the id of the present timeline.
    fn present(&self) -> Result<(String, String), String>;

    /// How a checkpoint of this cluster relates to the present. Fails if the sink follows a later
    /// timeline, or another history whose heartbeat has not stopped.
    fn relate(&self, checkpoint: &Checkpoint, heartbeat: i64) -> Result<Ancestry, String>;

    /// The number of partitions of the cluster.
    fn partition_count(&self) -> u32 {
        1
    }

    /// The latest election, as of the last [`History::relate`].
    fn election(&self) -> Option<Election> {
        None
    }

    /// Whether the partition takes back a sink that it has lost to a copy.
    fn reclaims(&self, _checkpoint: &Checkpoint, _heartbeat: i64) -> Result<bool, String> {
        Ok(false)
    }

    /// Fails if the owner of partition 1 is another cluster, or an original that still exports.
    fn check_owner(&self, _owner: Owner) -> Result<(), String> {
        Ok(())
    }
}

/// How the content of a sink relates to the present.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ancestry {
    /// The present continues it.
    Ancestor,
    /// They agree up to this position.
    Branch(Position),
    /// Nothing is known.
    Unknown,
}

/// Why a step has failed. It can be repeated.
#[derive(Debug, thiserror::Error)]
pub enum ReplicationError {
    /// The sink has failed.
    #[error(transparent)]
    Sink(#[from] SinkError),
    /// The index cannot be read.
    #[error(transparent)]
    Index(#[from] IndexError),
    /// See [`History`].
    #[error("{0}")]
    History(String),
    /// The sink belongs to another cluster.
    #[error(
        "the database has the rows of the cluster '{0}'; give this cluster a database or schema of its own"
    )]
    OtherCluster(String),
    /// The stored state of a transfer is not understood.
    #[error(
        "the database has an unfinished transfer that this version cannot read; upgrade this broker"
    )]
    UnknownPass,
}

/// The outcome of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// The sink has all that the index has.
    Done,
    /// The index has yet to reach the sink's position. Nothing was sent.
    Behind,
    /// There is more to send.
    More,
    /// This index lacks changes that the sink needs. Nothing was sent.
    Missing {
        /// Another index has to be complete after this position,
        after: Position,
        /// and to have reached this one.
        at_least: Position,
    },
}

/// What the operator has to learn about.
#[derive(Debug, Default)]
pub struct Notes {
    /// Rows that were sent.
    pub rows: u64,
    /// Rows that the sink has reduced or left out.
    pub rejected: u64,
    /// A resynchronization that has begun.
    pub resync: Option<Resync>,
    /// The first and the last position of changes that the sink may lack.
    pub gap: Option<(Position, Position)>,
}

/// Brings the sink of one partition up to date.
pub struct Replicator {
    partition: PartitionId,
    sink: Box<dyn RowSink>,
    /// Whether `stored` is known to be what the sink has.
    is_open: bool,
    stored: Option<Checkpoint>,
    /// The heartbeat that was read with it.
    heartbeat: i64,
    /// The changes that the sink still needs.
    needed: Option<Since>,
    notes: Notes,
}

impl Replicator {
    /// Does not connect yet.
    pub fn new(partition: PartitionId, sink: Box<dyn RowSink>) -> Replicator {
        Replicator {
            partition,
            sink,
            is_open: false,
            stored: None,
            heartbeat: 0,
            needed: None,
            notes: Notes::default(),
        }
    }

    /// Makes the next step read the sink's checkpoint again.
    pub const fn reopen(&mut self) {
        self.is_open = false;
    }

    /// The sink needs no row that last changed up to this position; `None` until that is known.
    pub fn exported(&self) -> Option<Position> {
        self.needed.map(|since| since.rows)
    }

    /// What has happened since the last call.
    pub fn take_notes(&mut self) -> Notes {
        std::mem::take(&mut self.notes)
    }

    /// Commits at most one transaction.
    pub fn step(
        &mut self,
        changes: &Changes,
        history: &dyn History,
    ) -> Result<Step, ReplicationError> {
        let step = self.advance(changes, history, false);
        self.is_open &= step.is_ok();
        step
    }

    /// The same, but missing changes are a gap, which begins a resynchronization.
    pub fn step_over_gap(
        &mut self,
        changes: &Changes,
        history: &dyn History,
    ) -> Result<Step, ReplicationError> {
        let step = self.advance(changes, history, true);
        self.is_open &= step.is_ok();
        step
    }

    /// Commits earlier rows, none of which changed after [`Replicator::exported`]. The last step
    /// must have been [`Step::Done`].
    pub fn replay(&mut self, mut batch: RowBatch) -> Result<(), ReplicationError> {
        let stored = self.stored.clone().filter(|_| self.is_open);
        batch.keeps_newer = true;
        self.commit(stored.ok_or(SinkError::Conflict)?, &batch)
    }

    /// See [`RowSink::maintain`].
    pub fn maintain(&mut self) -> Result<(), ReplicationError> {
        Ok(self.sink.maintain().inspect_err(|_| self.is_open = false)?)
    }

    /// Keeps the heartbeat of a paused exporter, if the sink is its own. It changes no rows.
    pub fn keep_alive(&mut self, history: &dyn History) -> Result<(), ReplicationError> {
        let (cluster, timeline) = history.present().map_err(ReplicationError::History)?;
        self.reopen();
        self.read()?;
        let is_own = |one: &Checkpoint| one.cluster == cluster && one.timeline == timeline;
        let Some(mut next) = self.stored.clone().filter(is_own) else {
            return Ok(());
        };
        let ancestry = history.relate(&next, self.heartbeat);
        if ancestry.map_err(ReplicationError::History)? != Ancestry::Ancestor {
            return Ok(());
        }
        next.epochs = next.epochs.written_by(history.election());
        self.commit(next, &RowBatch::default())
    }

    fn read(&mut self) -> Result<(), SinkError> {
        // In this order, so that a newer leader's heartbeat never goes with an older checkpoint.
        self.heartbeat = self
            .sink
            .owner(self.partition)?
            .map_or(0, |one| one.heartbeat);
        self.stored = self.sink.open()?;
        Ok(())
    }

    fn open(&mut self, history: &dyn History, timeline: &str) -> Result<(), ReplicationError> {
        self.read()?;
        let reclaims = self
            .stored
            .as_ref()
            .map_or(Ok(false), |one| history.reclaims(one, self.heartbeat));
        // Partition 1 decides, so that a larger cluster takes none that the owner lacks.
        if self
            .stored
            .as_ref()
            .is_none_or(|one| one.timeline != timeline)
            && !reclaims.map_err(ReplicationError::History)?
            && let Some(owner) = self.sink.owner(PartitionId(1))?
        {
            history
                .check_owner(owner)
                .map_err(ReplicationError::History)?;
        }
        self.is_open = true;
        Ok(())
    }

    fn advance(
        &mut self,
        changes: &Changes,
        history: &dyn History,
        accepts_gap: bool,
    ) -> Result<Step, ReplicationError> {
        let (cluster, timeline) = history.present().map_err(ReplicationError::History)?;
        if !self.is_open {
            self.open(history, &timeline)?;
        }
        let (position, complete_after) = (changes.position(), changes.complete_after());
        let (mut pass, mut resync, reached) = self.plan(&cluster, position, history)?;
        self.needed = Some(pass.since);
        if position < reached {
            return Ok(Step::Behind);
        }
        if complete_after > pass.floor {
            if !accepts_gap {
                return Ok(Step::Missing {
                    after: pass.floor,
                    at_least: complete_after.max(reached),
                });
            }
            // Noted before the commit, whose answer may be lost.
            self.notes.gap = Some((pass.floor.next(), complete_after));
            resync = resync.or(Some(Resync::Gap));
            pass = Pass::full(pass.since.deletions, position, true);
            pass.floor = complete_after;
        }
        if resync == Some(Resync::Unrelated) {
            // Rows of undone work may stay, and deletions may be missing.
            self.notes.gap = Some((Position(1), position.max(Position(1))));
        }
        self.notes.resync = resync.or(self.notes.resync);
        let (mut batch, cursor) = changes.portion(self.partition, pass.since, pass.cursor)?;
        batch.resync = resync;
        batch.sweeps = pass.sweeps && cursor.is_none();
        let rest = match cursor {
            Some(cursor) => Some(Pass { cursor, ..pass }),
            None => (pass.target < position).then(|| Pass::delta(pass.target, position)),
        };
        let stored = self.stored.as_ref();
        let kept = stored.map(|one| one.epochs_for(resync)).unwrap_or_default();
        let next = Checkpoint {
            epochs: changes
                .coverage
                .epochs
                .after(&kept)
                .written_by(history.election()),
            partition_count: history.partition_count(),
            earlier: stored.map_or_else(Vec::new, |one| one.earlier_for(&timeline, resync)),
            cluster,
            timeline,
            position,
            pass: rest.as_ref().map(Pass::encode),
        };
        if resync.is_some() || self.stored.as_ref() != Some(&next) {
            self.commit(next, &batch)?;
        }
        self.needed = Some(rest.unwrap_or(Pass::delta(position, position)).since);
        Ok(rest.map_or(Step::Done, |_| Step::More))
    }

    /// The pass to continue or to begin, and the position that the index must have reached.
    fn plan(
        &self,
        cluster: &str,
        position: Position,
        history: &dyn History,
    ) -> Result<(Pass, Option<Resync>, Position), ReplicationError> {
        let Some(stored) = &self.stored else {
            return Ok((Pass::full(position, position, false), None, position));
        };
        if stored.cluster != cluster {
            return Err(ReplicationError::OtherCluster(stored.cluster.clone()));
        }
        let pass = match &stored.pass {
            Some(text) => Pass::decode(text).ok_or(ReplicationError::UnknownPass)?,
            None => Pass::delta(stored.position, position),
        };
        Ok(
            match history
                .relate(stored, self.heartbeat)
                .map_err(ReplicationError::History)?
            {
                Ancestry::Ancestor => (pass, None, stored.position),
                Ancestry::Branch(at) => {
                    let again = Pass::full(pass.since.deletions.min(at), position, true);
                    (again, Some(Resync::Branch(at)), at)
                }
                // Earlier deletions are not sent: a purge would take rows that came after it.
                Ancestry::Unknown => {
                    let again = Pass::full(position, position, true);
                    (again, Some(Resync::Unrelated), position)
                }
            },
        )
    }

    fn commit(&mut self, next: Checkpoint, batch: &RowBatch) -> Result<(), ReplicationError> {
        let committed = self.sink.commit(self.stored.as_ref(), &next, batch);
        self.notes.rejected += committed.inspect_err(|_| self.is_open = false)?;
        let rows = batch.tables.iter().map(|table| table.rows().len() as u64);
        self.notes.rows += rows.sum::<u64>();
        self.stored = Some(next);
        Ok(())
    }
}
