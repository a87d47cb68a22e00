//! What a worker exports other than the next entry of its log: it continues at the position of a
//! sink, catches up from the log archive, and replays it.
//!
//! **Invariant**: a record that is passed over is in the sink already, or is reported as a gap.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use skep_protocol::{BatchHeader, BatchRecords, Index, LogEntry, Position, TimelineName};
use tracing::{error, info, warn};

use super::Worker;
use crate::limits::ARCHIVE_TIMEOUT;
use crate::position::FIRST_ENTRY;
use crate::replicas::Found;
use crate::{
    ArchiveReader, ArchivedBatch, Contest, Epochs, ExportError, Gap, Lineage, Mark, OwnerWatch,
    Phase, PositionFile, Progress, Relation, Replay, ReplayProgress, SUPERSEDED, SinkPosition,
    StoredPositions,
};

const FOREIGN: &str = "the sink has the records of another cluster or of a restored copy; give one of them another 'index.prefix'. If a copy has taken it from this cluster, stop the copy and run 'skep exporters enable' (see 'Recovery' in docs/guides/exporters.md)";

#[derive(Default)]
pub(super) struct Past {
    lineage: Option<Arc<dyn Lineage>>,
    positions: Option<Arc<dyn StoredPositions>>,
    /// The position that the sink has after the next flush.
    pub sink: Option<SinkPosition>,
    /// The epochs up to there.
    pub epochs: Epochs,
    /// While the worker passes over records that the sink has: the end of the log at the time when
    /// the sink was asked. They must all be before it.
    pub ahead: Option<Index>,
    /// A position of the sink that this log does not have.
    foreign: Option<SinkPosition>,
    /// Whether this worker has stored its position in the sink.
    pub has_owned: bool,
    pub owner: OwnerWatch,
    pub detour: Option<Detour>,
    /// Whether a detour has advanced since the last flush.
    pub is_dirty: bool,
    /// The progress of a replay after the next flush.
    replay: Option<ReplayProgress>,
    replay_file: Option<PositionFile>,
}

/// A range of records that comes from the log archive.
pub(super) struct Detour {
    reader: Box<dyn ArchiveReader>,
    batches: VecDeque<ArchivedBatch>,
    at: Position,
    until: Position,
    /// Where the local log continues afterwards, and its timeline.
    resume: (Progress, TimelineName),
    is_replay: bool,
    waits_since: Option<Instant>,
}

impl Worker {
    /// Gives access to timelines and the log archive. An exporter that keeps its position needs it.
    pub fn set_lineage(&mut self, lineage: Arc<dyn Lineage>) -> Result<(), ExportError> {
        if lineage.has_archive() {
            let path = self.path.with_extension("replayed");
            let file = PositionFile::open(&path).map_err(ExportError::file("open", &path))?;
            if let Some(packed) = file.progress() {
                self.status.set_replay(ReplayProgress::unpack(packed));
            }
            self.past.replay_file = Some(file);
        }
        self.past.lineage = Some(lineage);
        Ok(())
    }

    /// Lets an exporter whose sink does not keep the position continue after a restore.
    pub fn set_positions(&mut self, positions: Arc<dyn StoredPositions>) -> std::io::Result<()> {
        if positions.is_restored() {
            // The exporter may not have been configured when the restored log began.
            let mut began = PositionFile::open(&self.path.with_extension("began"))?;
            if self.file.is_new() && self.current.position > Position(0) {
                began.store(self.current, Mark([0; 3]))?;
            }
            self.status.set_began(began.progress());
        }
        self.past.positions = Some(positions);
        Ok(())
    }

    /// The sink's last record, if it can be read and the exporter's position depends on it.
    pub(crate) fn inherited_record(&self) -> Option<SinkPosition> {
        let is_needed = self.status.is_assumed(self.current);
        is_needed.then(|| self.exporter.last_record().ok()?)?
    }

    /// The position that the sink has after the next flush, if it may differ from the worker's.
    pub(super) fn position_of_sink(&self) -> Option<Position> {
        let catch_up = self.past.detour.as_ref().filter(|one| !one.is_replay);
        let kept = self.past.sink.map(|sink| sink.position);
        kept.or(catch_up.map(|detour| detour.at))
    }

    /// Shares the knowledge that another cluster uses the sink.
    pub fn set_contest(&mut self, contest: Arc<Contest>) {
        self.past.owner = OwnerWatch::new(contest);
    }

    /// Whether records from the log archive come before the next entry of the log.
    pub const fn reads_archive(&self) -> bool {
        self.past.detour.is_some()
    }

    /// Whether they are not archived yet.
    pub(crate) fn awaits_archive(&self) -> bool {
        self.past
            .detour
            .as_ref()
            .is_some_and(|one| one.waits_since.is_some())
    }

    fn archive(&self) -> Option<Arc<dyn Lineage>> {
        self.past.lineage.clone().filter(|one| one.has_archive())
    }

    /// Waits until the cluster may export. The exporter must be opened again if the result changes.
    pub(crate) fn admit(&self) -> Result<Option<u64>, ExportError> {
        let is_shared = self.exporter.keeps_position();
        let admitted = self.past.lineage.as_ref().map(|one| one.admit(is_shared));
        Ok(admitted
            .transpose()
            .map_err(ExportError::Sink)?
            .filter(|_| is_shared))
    }

    /// Decides where an exporter that was just opened continues.
    pub(super) fn locate(&mut self) -> Result<(), ExportError> {
        let past = &mut self.past;
        let former = past.sink.map(|sink| sink.timeline);
        (past.sink, past.ahead, past.detour, past.replay) = (None, None, None, None);
        past.is_dirty = false;
        let Some(lineage) = past.lineage.clone() else {
            return Ok(());
        };
        if !self.exporter.keeps_position() {
            // Readers recognize a record that two brokers have exported by its timeline.
            lineage.await_agreement().map_err(ExportError::Archive)?;
            return self.inherit();
        }
        let timeline = lineage.current().map_err(ExportError::Archive)?;
        self.past.has_owned &= former.is_none_or(|id| id == timeline.id);
        self.exporter.set_timeline(timeline);
        let reclaims = self
            .reclaims(&*lineage, timeline.id)
            .map_err(ExportError::Sink)?;
        if !reclaims {
            self.check_owner(&*lineage, timeline.id)?;
        }
        let writer = self.exporter.sink_epochs().0.election();
        let found = self.exporter.sink_position();
        let ours = lineage.epochs(
            found.map_or(self.current.position, |at| at.position),
            writer,
        );
        let ours = ours.map_err(ExportError::Sink)?;
        let (position, time) = self.agreed(&*lineage, ours.as_ref(), reclaims)?;
        let ours = ours.map(|ours| ours.0.until(position)).unwrap_or_default();
        self.past.epochs = ours.after(&self.past.epochs.until(position));
        self.past.sink = Some(SinkPosition {
            timeline: timeline.id,
            position,
            time,
        });
        if position > self.current.position {
            self.past.ahead = Some(self.log.end().map_err(ExportError::Log)?);
            return Ok(());
        }
        self.begin_detour((position, self.current.position), self.current, false)
    }

    /// On restored data, begins with the unexported records before the starting point. The worker's
    /// position stays there meanwhile, so that a restart or another leader comes here again.
    fn inherit(&mut self) -> Result<(), ExportError> {
        let positions = self.past.positions.clone();
        let Some(positions) = positions.filter(|_| self.status.is_assumed(self.current)) else {
            return Ok(());
        };
        let until = self.current.position;
        let found = positions.inherited(self.exporter.last_record()?, self.current);
        let Some(mut at) = found
            .map_err(ExportError::Archive)?
            .filter(|at| *at < until)
        else {
            return Ok(());
        };
        if !positions.is_admitted().map_err(ExportError::Archive)? {
            self.report_gap(at, until);
            return Ok(());
        }
        if let Some(archive) = self.archive() {
            at = at.max(archive.beginning().map_err(ExportError::Archive)?);
        }
        self.begin_detour((at, until), self.current, false)
    }

    /// Whether the partition takes back a sink that it has lost to a copy.
    fn reclaims(&mut self, lineage: &dyn Lineage, own: u64) -> Result<bool, String> {
        let Some(found) = self.exporter.sink_position() else {
            return Ok(false);
        };
        let heartbeat = self.exporter.sink_epochs().1;
        Ok(self.exporter.earlier_timelines().contains(&own)
            && lineage.may_reclaim_from(found.timeline)?
            && self.past.owner.reclaims(heartbeat, Instant::now())?)
    }

    /// A paused worker reads no entries, so the index tells it which leader it belongs to.
    pub(super) fn learn_election(&mut self) {
        if let Some(lineage) = self.past.sink.and(self.past.lineage.as_ref())
            && let Ok(Some((ours, _))) = lineage.epochs(Position(0), None)
            && let Some(election) = ours.election()
        {
            self.past.epochs.note_election(election);
        }
    }

    /// Fails unless the partition has the sink already, or may take it.
    fn check_owner(&mut self, lineage: &dyn Lineage, own: u64) -> Result<(), ExportError> {
        let is_own = self
            .exporter
            .sink_position()
            .is_some_and(|at| at.timeline == own);
        let Some(owner) = self.exporter.sink_owner().filter(|_| !is_own) else {
            return Ok(());
        };
        if owner.timeline == own {
            let checked = owner.check_partition(self.partition, lineage, FOREIGN);
            return checked.map_err(ExportError::Sink);
        }
        let relation = self.relation(lineage, owner.timeline, Position(0));
        match relation.map_err(ExportError::Archive)? {
            Relation::Foreign => return Err(ExportError::Sink(FOREIGN.to_owned())),
            Relation::Superseded => return Err(ExportError::Sink(SUPERSEDED.to_owned())),
            _ => {}
        }
        let recorded = lineage
            .relation(owner.timeline, Position(0))
            .map_err(ExportError::Archive)?;
        if lineage
            .descent()
            .map_err(ExportError::Archive)?
            .awaits_owner(recorded)
        {
            let checked = self.past.owner.check(owner.heartbeat, Instant::now());
            checked.map_err(ExportError::Sink)?;
        }
        Ok(())
    }

    /// A timeline that is not recorded is foreign, unless the sink has had one of ours before it.
    fn relation(
        &self,
        lineage: &dyn Lineage,
        timeline: u64,
        position: Position,
    ) -> Result<Relation, String> {
        let relation = lineage.relation(timeline, position)?;
        if relation != Relation::Unrecorded {
            return Ok(relation);
        }
        for earlier in self.exporter.earlier_timelines() {
            return Ok(match lineage.relation(earlier, Position(0))? {
                Relation::Unrecorded => continue,
                Relation::Ancestor | Relation::Branched(_) => Relation::Unknown,
                other => other,
            });
        }
        Ok(Relation::Foreign)
    }

    fn start_of_empty_sink(&self, lineage: &dyn Lineage) -> Result<Position, ExportError> {
        let (own, has_exported) = (self.current.position, self.saved.mark.is_some());
        // Only an exporter that was added to a running log starts in the middle. Otherwise the
        // sink was emptied, or the parent timeline has never reached it.
        let inherits = self.current.next <= FIRST_ENTRY && lineage.has_archive();
        let start = match (has_exported || inherits, lineage.has_archive()) {
            (true, true) => lineage.beginning().map_err(ExportError::Archive)?,
            (true, false) => Position(0),
            (false, _) => own,
        };
        Ok(start.min(own))
    }

    /// The last record of this history that the sink has, and its time if that is known.
    fn agreed(
        &mut self,
        lineage: &dyn Lineage,
        ours: Option<&(Epochs, Position)>,
        reclaims: bool,
    ) -> Result<(Position, i64), ExportError> {
        let heartbeat;
        (self.past.epochs, heartbeat) = self.exporter.sink_epochs();
        let (own, has_exported) = (self.current.position, self.saved.mark.is_some());
        let Some(found) = self.exporter.sink_position() else {
            return Ok((self.start_of_empty_sink(lineage)?, 0));
        };
        let by_timeline = self.relation(lineage, found.timeline, found.position);
        let by_timeline = by_timeline.map_err(ExportError::Archive)?;
        let is_same_log = found.timeline == lineage.current().map_err(ExportError::Archive)?.id
            || !reclaims
                && lineage
                    .is_renamed(by_timeline)
                    .map_err(ExportError::Archive)?;
        let by_timeline = if reclaims {
            Relation::Unknown
        } else {
            by_timeline
        };
        let mut relation = match (by_timeline, ours) {
            // Two running clusters must not take the sink from each other in turn.
            (Relation::Unknown, _) if self.past.has_owned && !reclaims => Relation::Foreign,
            (_, Some((ours, end))) => {
                let (theirs, heartbeat) = (
                    (&self.past.epochs, found.position),
                    (heartbeat, Instant::now()),
                );
                let verified = self.past.owner.verify(
                    (by_timeline, is_same_log),
                    (ours, *end),
                    theirs,
                    heartbeat,
                );
                verified.map_err(ExportError::Sink)?
            }
            (_, None) => by_timeline,
        };
        if self.past.foreign == Some(found)
            && matches!(relation, Relation::Ancestor | Relation::Branched(_))
        {
            relation = Relation::Unknown;
        }
        match relation {
            Relation::Ancestor => Ok((found.position, found.time)),
            // An undo: the sink got this log's records before the restore.
            Relation::Branched(agreed) if has_exported && !lineage.has_archive() => {
                self.past.epochs = self.past.epochs.until(agreed);
                Ok((own, 0))
            }
            Relation::Branched(agreed) => Ok((agreed, 0)),
            Relation::Superseded => Err(ExportError::Sink(SUPERSEDED.to_owned())),
            Relation::Foreign | Relation::Unrecorded => Err(ExportError::Sink(FOREIGN.to_owned())),
            Relation::Unknown => {
                warn!(
                    partition = self.partition.0,
                    exporter = self.replicas.exporter,
                    position = found.position.0,
                    "the sink has records of an unknown history; they stay, and the export continues"
                );
                self.exporter.diverged();
                self.past.epochs = Epochs::default();
                // Nothing shows that the sink has what this log has inherited.
                if !has_exported {
                    self.report_gap(Position(0), found.position.min(own));
                }
                Ok((found.position.min(own), 0))
            }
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
            self.past.foreign = self.exporter.sink_position();
            return Err(ExportError::Sink(format!(
                "the sink is at position {}, which is not a record of this log",
                sink.position
            )));
        }
        self.past.ahead.take_if(|_| at == sink.position);
        Ok(())
    }

    /// Looks for the next entries when the local log begins later. `None` means that the worker
    /// has moved on or reads the archive.
    pub(super) fn find_missing(
        &mut self,
        begins: Progress,
    ) -> Result<Option<Vec<bytes::Bytes>>, ExportError> {
        let next = self.current.next;
        let at = self
            .past
            .sink
            .map_or(self.current.position, |sink| sink.position);
        let mut from = at;
        let resume = match self.replicas.find(next) {
            Ok(Found::Entries(entries)) => return Ok(Some(entries)),
            Ok(Found::Exported(progress)) if self.past.sink.is_none() => {
                self.skip_to(progress);
                return self.inherit().map(|()| None);
            }
            Ok(Found::Exported(progress)) => progress,
            Ok(Found::Lost) => {
                // No replica has exported anything, so the position may be another cluster's.
                if self.past.ahead.is_some() && self.current.position <= Position(0) {
                    from = Position(0);
                }
                begins
            }
            Err(_) if at >= begins.position || self.is_archived(next, begins.next) => begins,
            Err(error) => return Err(error),
        };
        self.past.ahead.take_if(|_| at <= resume.position);
        self.begin_detour((from, resume.position), resume, false)?;
        Ok(None)
    }

    fn is_archived(&self, from: Index, to: Index) -> bool {
        let lineage = self.past.lineage.as_ref();
        lineage.is_some_and(|lineage| lineage.is_archived(from, to))
    }

    fn begin_detour(
        &mut self,
        (at, until): (Position, Position),
        resume: Progress,
        is_replay: bool,
    ) -> Result<(), ExportError> {
        let Some(archive) = self.archive().filter(|_| at < until) else {
            self.report_gap(at, until);
            self.sink_reaches(until, 0);
            self.skip_to(resume);
            return Ok(());
        };
        self.past.detour = Some(Detour {
            resume: (resume, archive.current().map_err(ExportError::Archive)?),
            reader: archive.read_after(at).map_err(ExportError::Archive)?,
            batches: VecDeque::new(),
            at,
            until,
            is_replay,
            waits_since: None,
        });
        self.exporter.set_replaying(is_replay);
        info!(
            partition = self.partition.0,
            exporter = self.replicas.exporter,
            first_position = at.next().0,
            last_position = until.0,
            is_replay,
            "exporting from the log archive"
        );
        Ok(())
    }

    /// Exports the next batch of the detour.
    pub(super) fn export_archived(&mut self, mut detour: Detour) -> Result<(), ExportError> {
        if detour.batches.is_empty() {
            detour.batches = detour.reader.read().map_err(ExportError::Archive)?.into();
        }
        let Some(batch) = detour.batches.pop_front() else {
            if detour
                .waits_since
                .get_or_insert_with(Instant::now)
                .elapsed()
                > ARCHIVE_TIMEOUT
            {
                return Err(ExportError::Archive(format!(
                    "position {} is not archived yet; see 'skep backup list'",
                    detour.at.next()
                )));
            }
            self.past.detour = Some(detour);
            return Ok(());
        };
        let index = Index(batch.after.next.0.saturating_sub(1));
        let unreadable = |source| ExportError::Entry { index, source };
        let header = LogEntry::decode_header(&batch.entry).map_err(unreadable)?;
        let header = header.expect("the archive's reader returns batches");
        self.report_gap(
            detour.at,
            Position(header.first_position.0 - 1).min(detour.until),
        );
        let (resume, timeline) = detour.resume;
        if header.first_position <= detour.until {
            let mut records = BatchRecords::default();
            records.load(&batch.entry).map_err(unreadable)?;
            self.exporter.set_timeline(batch.timeline);
            self.export_records(index, &header, &mut records, detour.at)?;
            if batch.timeline.id == timeline.id
                && !detour.is_replay
                && batch.after.next > self.current.next
            {
                self.skip_to(batch.after);
            }
        }
        (detour.at, detour.waits_since) = (batch.after.position.min(detour.until), None);
        self.sink_reaches(detour.at, 0);
        self.past.is_dirty = true;
        if let Some(replay) = self.past.replay.as_mut().filter(|_| detour.is_replay) {
            replay.at = detour.at;
        }
        if detour.at < detour.until {
            self.past.detour = Some(detour);
            return Ok(());
        }
        if detour.is_replay {
            self.flush(Phase::Exporting)?;
            self.exporter.set_replaying(false);
        }
        self.exporter.set_timeline(timeline);
        self.skip_to(resume);
        Ok(())
    }

    /// Begins or continues a replay, unless it is complete or the worker is still catching up.
    /// Any other replay is cancelled.
    pub fn replay(&mut self, request: Option<Replay>) -> Result<(), ExportError> {
        let is_other = request.map(|one| one.id) != self.past.replay.map(|one| one.id);
        if let Some(cancelled) = self.past.detour.take_if(|one| one.is_replay && is_other) {
            self.flush(Phase::Exporting)?;
            self.exporter.set_replaying(false);
            self.exporter.set_timeline(cancelled.resume.1);
        }
        let Some(request) = request else {
            return Ok(());
        };
        let known = self.status.replay().filter(|known| known.id >= request.id);
        let is_over = known.is_some_and(|known| known.is_done() || known.id > request.id);
        if is_over || self.reads_archive() || self.past.ahead.is_some() {
            return Ok(());
        }
        let Some(archive) = self.archive() else {
            return Ok(());
        };
        self.flush(Phase::Exporting)?;
        let progress = if let Some(known) = known {
            known
        } else {
            let until = self.current.position;
            let from = archive
                .position_before(request.from)
                .map_err(ExportError::Archive)?
                .min(until);
            if !self.exporter.keeps_position() {
                self.exporter.open(None)?;
            }
            ReplayProgress {
                id: request.id,
                from,
                at: from,
                until,
            }
        };
        self.past.replay = Some(progress);
        self.flush(Phase::Exporting)?;
        self.begin_detour((progress.at, progress.until), self.current, true)
    }

    /// Publishes the progress of a replay whose output is durable.
    pub(super) fn acknowledge_replay(&mut self) -> Result<(), ExportError> {
        if let Some(progress) = self.past.replay {
            self.status.set_replay(progress);
        }
        self.save_replay()
    }

    pub(super) fn save_replay(&mut self) -> Result<(), ExportError> {
        let Some((file, progress)) = self.past.replay_file.as_mut().zip(self.status.replay())
        else {
            return Ok(());
        };
        let store = || file.store(progress.pack(), Mark([0; 3]));
        self.status.while_open(store)?.map_err(ExportError::file(
            "write",
            &self.path.with_extension("replayed"),
        ))
    }

    /// Tells the exporter what its next flush stores.
    pub(super) fn set_sink_position(&mut self) {
        if let Some((position, lineage)) = self.past.sink.zip(self.past.lineage.as_ref()) {
            self.exporter.set_position(position);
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

    fn sink_reaches(&mut self, position: Position, time: i64) {
        if let Some(sink) = self
            .past
            .sink
            .as_mut()
            .filter(|sink| sink.position < position)
        {
            (sink.position, sink.time) = (position, time);
        }
    }

    fn report_gap(&self, after: Position, last: Position) {
        if last > after {
            let first = after.next();
            self.status.add_gap(Gap { first, last });
            error!(
                partition = self.partition.0,
                exporter = self.replicas.exporter,
                first_position = first.0,
                last_position = last.0,
                "no replica has the exporter's next records any more, for example after a restore, with 'whenBehind: gap', or because the exporter was not configured for a while; it skips them, since it cannot get them from the log archive"
            );
        }
    }
}
