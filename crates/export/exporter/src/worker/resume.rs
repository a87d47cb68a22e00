//! Carries out the decision where a worker continues, and tracks the position that its sink stores.

use std::sync::Arc;

use skep_protocol::{BatchHeader, Index, Position};
use tracing::warn;

use super::Worker;
use super::archive::Detour;
use crate::{
    Available, CheckpointStore, Content, Decider, Decision, Epochs, ExportError, Lineage,
    ReplayProgress, Resume, SinkKind, SinkPosition, SinkState,
};

#[derive(Default)]
pub(super) struct Past {
    /// `None` for a consumer that only follows the local log.
    decider: Option<Decider>,
    /// The position that the sink has after the next flush.
    pub sink: Option<SinkPosition>,
    /// The epochs up to there.
    pub epochs: Epochs,
    /// While the worker passes over records that the sink has: the end of the log at the time when
    /// the sink was asked. They must all be before it.
    pub ahead: Option<Index>,
    pub detour: Option<Detour>,
    /// Whether a detour has advanced since the last flush.
    pub is_dirty: bool,
    /// The progress of a replay after the next flush.
    pub replay: Option<ReplayProgress>,
}

impl Worker {
    /// Gives access to timelines, the log archive and stored checkpoints.
    pub fn set_lineage(
        &mut self,
        lineage: Arc<dyn Lineage>,
        store: Option<Arc<dyn CheckpointStore>>,
    ) {
        let (kind, status) = (self.exporter.kind(), self.status());
        self.past.decider = Some(Decider::new(kind, self.partition, status, lineage, store));
    }

    pub(super) fn lineage(&self) -> Option<Arc<dyn Lineage>> {
        self.past.decider.as_ref().map(Decider::lineage).cloned()
    }

    /// The position that the sink has after the next flush, if it may differ from the worker's.
    pub(super) fn position_of_sink(&self) -> Option<Position> {
        let catch_up = self.past.detour.as_ref().filter(|one| !one.is_replay);
        let kept = self.past.sink.map(|sink| sink.position);
        kept.or(catch_up.map(|detour| detour.at))
    }

    /// Waits until the cluster may export. The exporter must be opened again if the result changes.
    pub(crate) fn admit(&self) -> Result<Option<u64>, ExportError> {
        let kind = self.exporter.kind();
        let admitted = self.lineage().map(|one| one.admit(kind)).transpose();
        Ok(admitted
            .map_err(ExportError::Sink)?
            .filter(|_| kind.keeps_position()))
    }

    /// Notes that another node exports, or none.
    pub fn follow(&mut self) {
        self.status.set_failure(None);
        self.past.decider.iter_mut().for_each(Decider::follow);
    }

    /// Determines where an exporter starts that leads for the first time, before it reaches its sink.
    pub(super) fn settle(&mut self) -> Result<(), ExportError> {
        if self.status.checkpoint().is_settled {
            return Ok(());
        }
        // It may have run on another replica, whose checkpoint has not arrived yet.
        let found = self.replicas.position();
        if let Some(progress) = found.filter(|at| !at.is_inherited()) {
            self.status.edit(|own| own.lower_start(Position(0)));
            return self.take_over(progress, progress.position);
        }
        // A replica that began empty does not know where a restored log begins.
        if let Some(progress) = found.filter(|_| self.saved.progress.position == Position(0)) {
            self.status.commit(|own| own.progress = Some(progress))?;
            self.saved.progress = progress;
        }
        match &self.past.decider {
            // Without the last record, more are repeated.
            Some(decider) => decider.settle(self.exporter.last_record().ok().flatten())?,
            None => self.status.commit(crate::Checkpoint::settle)?,
        }
        self.status.sink_is_at(self.status.checkpoint().exported);
        Ok(())
    }

    /// Moves an exporter that was just opened to where it continues.
    pub(super) fn locate(&mut self) -> Result<(), ExportError> {
        let past = &mut self.past;
        (past.sink, past.ahead, past.detour, past.replay) = (None, None, None, None);
        past.is_dirty = false;
        let Some(decider) = &mut past.decider else {
            return Ok(());
        };
        let (lineage, sink) = (Arc::clone(decider.lineage()), self.exporter.state());
        // Readers recognize a record that two brokers have exported by its timeline.
        if self.exporter.kind() != SinkKind::Telemetry {
            lineage.await_agreement().map_err(ExportError::Archive)?;
        }
        let own = self.current.position;
        let available = Available {
            after: own,
            end: own,
            has_archive: true,
        };
        let (resume, gap) = match decider.decide(&sink, available)? {
            Decision::Continue(resume) | Decision::Rewind(resume) => (resume, None),
            Decision::Gap(gap, resume) => (resume, Some(gap)),
            Decision::Refuse(refusal) => return Err(refusal.into()),
        };
        if let Some(gap) = gap {
            self.log_gap(gap);
        }
        if self.exporter.kind().keeps_position() {
            self.take_sink(&*lineage, sink, resume)?;
        }
        if resume.after > own {
            self.past.ahead = Some(self.log.end().map_err(ExportError::Log)?);
            return Ok(());
        }
        self.begin_detour((resume.after, own), self.current, false)
    }

    fn take_sink(
        &mut self,
        lineage: &dyn Lineage,
        sink: SinkState,
        resume: Resume,
    ) -> Result<(), ExportError> {
        self.exporter
            .set_timeline(lineage.current().map_err(ExportError::Archive)?);
        let (claim, position) = (sink.claim.unwrap_or_default(), resume.after);
        let stored = claim.epochs.until(match resume.content {
            Content::Prefix => position,
            Content::Branched(at) => at.min(position),
            Content::Empty | Content::Unrelated => Position(0),
        });
        let ours = self.past.decider.as_ref().and_then(Decider::epochs);
        let ours = ours.map(|ours| ours.until(position)).unwrap_or_default();
        self.past.epochs = ours.after(&stored);
        if resume.content == Content::Unrelated {
            warn!(
                partition = self.partition.0,
                exporter = self.replicas.exporter,
                position = claim.position.0,
                "the sink has records of an unknown history; they stay, and the export continues"
            );
            self.exporter.diverged();
        }
        let is_claimed = resume.content == Content::Prefix && position == claim.position;
        let timeline = lineage.claim_id(self.exporter.kind());
        self.past.sink = Some(SinkPosition {
            timeline: timeline.map_err(ExportError::Archive)?,
            position,
            time: if is_claimed { claim.time } else { 0 },
        });
        Ok(())
    }

    pub(super) fn has_written(&mut self) {
        self.past.decider.iter_mut().for_each(Decider::has_written);
    }

    /// A paused worker reads no entries, so the index tells it which leader it belongs to.
    pub(super) fn learn_election(&mut self) {
        if let Some(lineage) = self.past.sink.and(self.lineage())
            && let Ok(Some((ours, _))) = lineage.epochs(Position(0), None)
            && let Some(election) = ours.election()
        {
            self.past.epochs.note_election(election);
        }
    }

    /// Passes over a batch that ends at the current position, and checks that the sink has it.
    pub(super) fn pass_over(
        &mut self,
        index: Index,
        header: &BatchHeader,
    ) -> Result<(), ExportError> {
        let Some((sink, end)) = self.past.sink.zip(self.past.ahead) else {
            return Ok(());
        };
        let at = self.current.position;
        let is_other = at == sink.position && ![0, header.time].contains(&sink.time);
        if index >= end || at > sink.position || is_other {
            // A former leader sees the same, so only the next attempt draws the conclusion.
            if let Some((decider, claim)) =
                self.past.decider.as_mut().zip(self.exporter.state().claim)
            {
                decider.refute(&claim);
            }
            return Err(ExportError::Sink(format!(
                "the sink is at position {}, which is not a record of this log",
                sink.position
            )));
        }
        self.past.ahead.take_if(|_| at == sink.position);
        Ok(())
    }

    /// Tells the exporter what its next flush stores.
    pub(super) fn set_sink_position(&mut self) {
        if let Some((position, lineage)) = self.past.sink.zip(self.lineage()) {
            self.exporter.set_position(position);
            let replay = self.past.replay.or(self.status.replay());
            let (id, at) = replay.map_or((0, Position(0)), |one| (one.id, one.at));
            self.exporter.set_replayed(id, at);
            let epochs = self.past.epochs.after(&Epochs::default());
            self.exporter.set_origin(&epochs, lineage.partition_count());
        }
    }

    /// Notes that a batch was exported.
    pub(super) fn sink_gets(&mut self, header: &BatchHeader, last: Position) {
        if self.past.sink.is_some() {
            self.past.epochs.note(header, last);
        }
        self.sink_reaches(last, header.time);
    }

    pub(super) fn sink_reaches(&mut self, position: Position, time: i64) {
        if let Some(sink) = self
            .past
            .sink
            .as_mut()
            .filter(|sink| sink.position < position)
        {
            (sink.position, sink.time) = (position, time);
        }
    }
}
