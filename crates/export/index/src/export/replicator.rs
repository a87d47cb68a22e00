//! Sends a sink what it lacks.
//!
//! **Invariant**: each step follows from the sink's checkpoint and the index alone, so the
//! export can be interrupted after any transaction.

use skep_exporter::{Available, Claim, Content, Decision, Election, Resume, SinkState};
use skep_protocol::{PartitionId, Position};

use super::pass::Pass;
use super::{Changes, Checkpoint, Owner, Resync, RowBatch, RowSink, Since, SinkError};
use crate::IndexError;

/// Where a partition comes from. Errors are temporary, and in words for the operator.
pub trait History {
    /// The name of the cluster, and the id of the present timeline.
    fn present(&self) -> Result<(String, String), String>;

    /// Where the export continues, by [`skep_exporter::decide`].
    fn decide(&self, sink: &SinkState, available: Available) -> Result<Decision, String>;

    /// The number of partitions of the cluster.
    fn partition_count(&self) -> u32 {
        1
    }

    /// The latest election, as of the last [`History::decide`].
    fn election(&self) -> Option<Election> {
        None
    }

    /// Notes that the sink has a checkpoint of the present timeline.
    fn has_written(&self) {}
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
    /// The owner of partition 1, unless the checkpoint was of the present timeline.
    owner: Option<Owner>,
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
            owner: None,
            needed: None,
            notes: Notes::default(),
        }
    }

    /// See [`RowSink::warning`].
    pub fn warning(&self) -> Option<String> {
        self.sink.warning()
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
        self.open(&timeline)?;
        let is_own = |one: &Checkpoint| one.cluster == cluster && one.timeline == timeline;
        let stored = self.stored.clone().filter(|_| !self.sink.is_incomplete());
        let Some(mut next) = stored.filter(is_own) else {
            return Ok(());
        };
        let available = Available {
            after: Position(0),
            end: next.position,
            has_archive: false,
        };
        let decision = history.decide(&self.state(&cluster)?.0, available);
        let Decision::Continue(Resume {
            content: Content::Prefix,
            ..
        }) = decision.map_err(ReplicationError::History)?
        else {
            return Ok(());
        };
        next.epochs = next.epochs.written_by(history.election());
        self.commit(next, &RowBatch::default())?;
        history.has_written();
        Ok(())
    }

    fn open(&mut self, timeline: &str) -> Result<(), SinkError> {
        if self.is_open {
            return Ok(());
        }
        // In this order, so that a newer leader's heartbeat never goes with an older checkpoint.
        self.heartbeat = self
            .sink
            .owner(self.partition)?
            .map_or(0, |one| one.heartbeat);
        self.stored = self.sink.open()?;
        self.owner = match &self.stored {
            Some(stored) if stored.timeline == timeline => None,
            _ => self.sink.owner(PartitionId(1))?,
        };
        self.is_open = true;
        Ok(())
    }

    /// What the sink shows, and the pass that would continue it.
    fn state(&self, cluster: &str) -> Result<(SinkState, Option<Pass>), ReplicationError> {
        let owner = self.owner;
        let Some(stored) = &self.stored else {
            return Ok((SinkState { claim: None, owner }, None));
        };
        if stored.cluster != cluster {
            return Err(ReplicationError::OtherCluster(stored.cluster.clone()));
        }
        let pass = stored.pass.as_deref().map(Pass::decode);
        let mut pass = pass
            .map(|pass| pass.ok_or(ReplicationError::UnknownPass))
            .transpose()?;
        if self.sink.is_incomplete() {
            let sweeps = pass.is_some_and(|pass| pass.sweeps);
            pass = Some(Pass::full(Position(0), stored.position, sweeps));
        }
        let id = |text: &str| u64::from_str_radix(text, 16).ok();
        let earlier = stored
            .earlier
            .iter()
            .filter_map(|one| Some((id(&one.0)?, one.1)));
        let claim = Some(Claim {
            timeline: id(&stored.timeline),
            position: stored.position,
            complete: pass.map_or(stored.position, |pass| pass.floor),
            time: 0,
            earlier: earlier.collect(),
            epochs: stored.epochs.clone(),
            replayed: None,
            heartbeat: self.heartbeat,
        });
        Ok((SinkState { claim, owner }, pass))
    }

    fn advance(
        &mut self,
        changes: &Changes,
        history: &dyn History,
        accepts_gap: bool,
    ) -> Result<Step, ReplicationError> {
        let (cluster, timeline) = history.present().map_err(ReplicationError::History)?;
        self.open(&timeline)?;
        let (position, complete_after) = (changes.position(), changes.complete_after());
        let available = Available {
            after: complete_after,
            end: position,
            has_archive: !accepts_gap,
        };
        let (state, pass) = self.state(&cluster)?;
        let decision = history
            .decide(&state, available)
            .map_err(ReplicationError::History)?;
        let resume = match decision {
            Decision::Continue(resume) | Decision::Rewind(resume) | Decision::Gap(_, resume) => {
                resume
            }
            Decision::Refuse(refusal) => {
                return Err(ReplicationError::History(refusal.to_string()));
            }
        };
        let (mut pass, mut resync, reached) = self.plan(pass, resume, position);
        self.needed = Some(pass.since);
        match decision {
            _ if position < reached => return Ok(Step::Behind),
            Decision::Rewind(Resume { after, .. }) => {
                let at_least = complete_after.max(reached);
                return Ok(Step::Missing { after, at_least });
            }
            Decision::Gap(gap, _) => {
                // Noted before the commit, whose answer may be lost.
                self.notes.gap = Some((gap.first, gap.last));
                resync = resync.or(Some(Resync::Gap));
                pass = Pass::full(pass.since.deletions, position, true);
            }
            _ => {}
        }
        pass.floor = resume.after;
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
        if resync.is_some() || self.sink.is_incomplete() || stored != Some(&next) {
            self.commit(next, &batch)?;
        }
        history.has_written();
        self.needed = Some(rest.unwrap_or(Pass::delta(position, position)).since);
        Ok(rest.map_or(Step::Done, |_| Step::More))
    }

    /// The pass to continue or to begin, and the position that the index must have reached.
    fn plan(
        &self,
        pass: Option<Pass>,
        resume: Resume,
        position: Position,
    ) -> (Pass, Option<Resync>, Position) {
        let reached = self.stored.as_ref().map_or(position, |one| one.position);
        let pass = pass.unwrap_or(Pass::delta(reached, position));
        match resume.content {
            Content::Empty => (Pass::full(position, position, false), None, position),
            Content::Prefix => (pass, None, reached),
            Content::Branched(at) => {
                let again = Pass::full(pass.since.deletions.min(at), position, true);
                (again, Some(Resync::Branch(at)), at)
            }
            // Earlier deletions are not sent: a purge would take rows that came after it.
            Content::Unrelated => {
                let again = Pass::full(position, position, true);
                (again, Some(Resync::Unrelated), position)
            }
        }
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
