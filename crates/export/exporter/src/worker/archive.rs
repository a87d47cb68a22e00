//! Records that the local log lacks or has passed: a worker gets them from other replicas, catches up
//! from the log archive, and replays it.
//!
//! **Invariant**: a record that none of them has is reported as a gap.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use skep_protocol::{BatchRecords, Index, LogEntry, Position, TimelineName};
use tracing::{error, info};

use super::Worker;
use crate::limits::ARCHIVE_TIMEOUT;
use crate::replicas::Found;
use crate::{
    ArchiveReader, ArchivedBatch, ExportError, Gap, Lineage, Phase, Progress, Replay,
    ReplayProgress,
};

/// A range of records that comes from the log archive.
pub(super) struct Detour {
    reader: Box<dyn ArchiveReader>,
    batches: VecDeque<ArchivedBatch>,
    pub at: Position,
    until: Position,
    /// Where the local log continues afterwards, and its timeline.
    resume: (Progress, TimelineName),
    pub is_replay: bool,
    waits_since: Option<Instant>,
}

impl Worker {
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
        self.lineage().filter(|one| one.has_archive())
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
            Ok(Found::Exported(progress))
                if self.past.sink.is_none() && !progress.is_inherited() =>
            {
                self.skip_to(progress);
                return Ok(None);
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
        let lineage = self.lineage();
        lineage.is_some_and(|lineage| lineage.is_archived(from, to))
    }

    pub(super) fn begin_detour(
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
            if !self.exporter.kind().keeps_position() {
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

    fn report_gap(&self, after: Position, last: Position) {
        if last > after {
            let first = after.next();
            self.status.add_gap(Gap { first, last });
            self.log_gap(Gap { first, last });
        }
    }

    pub(super) fn log_gap(&self, gap: Gap) {
        error!(
            partition = self.partition.0,
            exporter = self.replicas.exporter,
            first_position = gap.first.0,
            last_position = gap.last.0,
            "no replica has the exporter's next records any more, for example after a restore, with 'whenBehind: gap', or because the exporter was not configured for a while; it skips them, since it cannot get them from the log archive"
        );
    }
}
