//! One exporter of one partition: reads the log, skips fenced batches, exports records, and stores
//! its position.

mod archive;
mod resume;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use skep_protocol::{
    BatchHeader, BatchRecords, CheckpointId, Index, LogEntry, PartitionId, Position, Sequence,
};
use tracing::{info, warn};

use crate::checkpoint::CheckpointFile;
use crate::feed::Phase;
use crate::filter::Needs;
use crate::hidden::Hidden;
use crate::limits::{GATHER_MAX, GATHER_MIN, READ_BYTES};
use crate::position::Saved;
use crate::replicas::{OtherReplicas, Replicas};
use crate::status::time_since;
use crate::{
    Checkpoint, CommittedLog, Election, ExportError, Exported, Exporter, Filter, Progress,
    SinkKind, Status,
};

/// Source of the records.
pub struct Source {
    /// The partition.
    pub partition: PartitionId,
    /// Its log.
    pub log: Box<dyn CommittedLog>,
    /// Where an exporter without a stored position starts: the progress of the partition's store.
    pub begin: Progress,
    /// Path of a local consumer's position. An exporter's checkpoint differs in its extension.
    pub position: PathBuf,
}

/// An exporter with its source, its filter and its position.
pub struct Worker {
    partition: PartitionId,
    log: Box<dyn CommittedLog>,
    replicas: Replicas,
    exporter: Box<dyn Exporter>,
    needs: Needs,
    hidden: Option<Hidden>,
    is_local: bool,
    /// The place and the mark of the checkpoint.
    saved: Saved,
    /// Progress of the records passed to the exporter.
    current: Progress,
    /// Progress that the exporter has flushed.
    flushed: Progress,
    flushed_at: Option<Instant>,
    flush_interval: Duration,
    status: Arc<Status>,
    past: resume::Past,
}

impl Worker {
    /// Creates an exporter that continues at its stored position, or starts at the source's
    /// beginning.
    ///
    /// # Errors
    /// If the position cannot be read or written, or the log is damaged.
    pub fn new(
        source: Source,
        exporter: Box<dyn Exporter>,
        filter: Filter,
        flush_interval: Duration,
    ) -> Result<Worker, ExportError> {
        let opened = CheckpointFile::open(&source.position, exporter.kind());
        Worker::with(source, opened, exporter, filter, flush_interval)
    }

    /// Creates a consumer on this node, which stores only its position and counts no records.
    pub fn local(
        source: Source,
        exporter: Box<dyn Exporter>,
        flush_interval: Duration,
    ) -> Result<Worker, ExportError> {
        let opened = CheckpointFile::open_position(&source.position);
        let mut worker = Worker::with(source, opened, exporter, Filter::local(), flush_interval)?;
        worker.is_local = true;
        Ok(worker)
    }

    fn with(
        source: Source,
        opened: std::io::Result<(CheckpointFile, Checkpoint)>,
        exporter: Box<dyn Exporter>,
        filter: Filter,
        flush_interval: Duration,
    ) -> Result<Worker, ExportError> {
        let Source {
            partition,
            mut log,
            begin,
            position,
        } = source;
        let (file, mut checkpoint) = opened.map_err(ExportError::file(
            "read the exporter's checkpoint",
            &position,
        ))?;
        let saved = Saved {
            progress: starting_point(&mut checkpoint, begin, &*log)?,
            mark: checkpoint.mark,
        };
        // The starting point is stored too: nothing may be exported before the next start.
        let status = Arc::new(Status::stored_in(file, checkpoint)?);
        let current = saved.progress;
        log.release(current.next);

        status.inherit(begin.position);
        if log.first().map_err(ExportError::Log)? > current.next {
            status.log_begins_after(begin);
        }
        Ok(Worker {
            partition,
            log,
            replicas: Replicas::default(),
            needs: Needs::new(&filter, &*exporter),
            hidden: None,
            is_local: false,
            exporter,
            saved,
            current,
            flushed: current,
            flushed_at: None,
            flush_interval,
            status,
            past: resume::Past::default(),
        })
    }

    /// Hides the values of the variables whose names match these patterns.
    #[must_use]
    pub fn hiding(mut self, patterns: &[String]) -> Worker {
        self.hidden = Some(Hidden::new(patterns)).filter(|it| !it.is_empty());
        self
    }

    /// Sets where the exporter with this id looks for entries that the local log lacks.
    pub fn set_replicas(&mut self, exporter: String, others: Arc<dyn OtherReplicas>) {
        self.replicas = Replicas {
            exporter,
            others: Some(others),
            preferred: 0,
        };
    }

    /// The exporter's status.
    pub fn status(&self) -> Arc<Status> {
        Arc::clone(&self.status)
    }

    /// Index of the next log entry.
    pub fn next(&self) -> Index {
        self.current.next
    }

    /// Goes back to the last durable record. Called at the start and after every failure.
    pub fn open(&mut self) -> Result<(), ExportError> {
        self.status.check_open()?;
        self.settle()?;
        self.current = self.saved.progress;
        self.flushed = self.current;
        self.status.is_at(self.current.position);
        self.status.set_next(Index(0));
        self.exporter.open(self.saved.mark)?;
        self.exporter.reached(self.current.position);
        self.status.set_next(self.current.next);
        let located = self.locate();
        // The sink may have gone back, and then refuse every write.
        if let Some(position) = self.position_of_sink() {
            self.status
                .sink_is_at(position.min(self.saved.progress.position));
        }
        located
    }

    /// Continues after what the leader's exporter, on another node, has made durable, if that is
    /// further. This exporter's output lacks those records.
    ///
    /// # Errors
    /// If the position cannot be written.
    pub fn adopt(&mut self) -> Result<(), ExportError> {
        if let Some((progress, exported)) = self.status.heard() {
            self.take_over(progress, exported)?;
        }
        // If a snapshot has skipped only entries without records, no replica need keep them.
        let own = self.saved.progress;
        let begins = self.status.log_begins_beyond(own.next);
        if let Some(progress) = begins.filter(|begins| begins.position == own.position)
            && let checkpoint = self.status.checkpoint()
            && checkpoint.is_settled
        {
            self.write_down(
                Saved {
                    progress,
                    ..self.saved
                },
                checkpoint.exported,
            )?;
            self.log.release(progress.next);
            self.status.set_released(progress.next);
        }
        Ok(())
    }

    /// Continues at another replica's position if that is further, or if this one has a mere
    /// starting point, which may be beyond it.
    fn take_over(&mut self, progress: Progress, exported: Position) -> Result<(), ExportError> {
        let (own, checkpoint) = (self.saved.progress, self.status.checkpoint());
        if checkpoint.is_settled && (progress.next, exported) <= (own.next, checkpoint.exported) {
            return Ok(());
        }
        self.write_down(
            Saved {
                progress,
                ..self.saved
            },
            exported,
        )?;
        if progress.next < own.next {
            self.status.log_begins_after(own);
        }
        self.release(exported);
        Ok(())
    }

    fn write_down(&mut self, saved: Saved, exported: Position) -> Result<(), ExportError> {
        self.status.commit(|own| {
            (own.progress, own.mark) = (Some(saved.progress), saved.mark);
            (own.exported, own.is_settled) = (exported.min(saved.progress.position), true);
        })?;
        self.saved = saved;
        Ok(())
    }

    fn release(&mut self, sink: Position) {
        self.log.release(self.saved.progress.next);
        self.status.confirm(self.saved.progress, sink);
    }

    /// Exports some committed entries before `end`, and stops early if the exporter is full.
    pub fn export_piece(&mut self, end: Index) -> Result<(), ExportError> {
        self.status.check_open()?;
        if let Some(detour) = self.past.detour.take() {
            return self.export_archived(detour);
        }
        let next = self.current.next;
        let entries = if let Some(begins) = self.status.log_begins_beyond(next)
            && self.log.first().map_err(ExportError::Log)? > next
        {
            let Some(entries) = self.find_missing(begins)? else {
                return Ok(());
            };
            (next.0..end.0).map(Index).zip(entries).collect()
        } else {
            let read = self.log.read(next, end, READ_BYTES);
            read.map_err(ExportError::Log)?
        };
        if entries.is_empty() {
            return Err(ExportError::Log(format!(
                "entry {next} is committed, but missing"
            )));
        }
        let mut records = BatchRecords::default();
        for (index, entry) in entries {
            assert_eq!(index, self.current.next, "the log is read without a gap");
            self.take(index, &entry, &mut records)?;
            self.current.next = Index(index.0 + 1);
            if self.exporter.is_full() {
                break;
            }
        }
        self.status.set_next(self.current.next);
        Ok(())
    }

    /// The next flush stores the position, together with the output written so far.
    fn skip_to(&mut self, progress: Progress) {
        self.current = progress;
        self.status.is_at(progress.position);
        self.status.set_next(progress.next);
    }

    fn take(
        &mut self,
        index: Index,
        entry: &[u8],
        records: &mut BatchRecords,
    ) -> Result<(), ExportError> {
        if entry.is_empty() {
            return Ok(());
        }
        let unreadable = |source| ExportError::Entry { index, source };
        match LogEntry::decode_header(entry).map_err(unreadable)? {
            Some(header) if header.follows(self.current.epoch, self.current.sequence) => {
                records.load(entry).map_err(unreadable)?;
                self.export_batch(index, &header, records)
            }
            Some(header) if header.epoch > self.current.epoch => {
                Err(ExportError::Diverged(index.0))
            }
            // A batch of an earlier leader is fenced: it has no effect.
            Some(_) => Ok(()),
            None => match LogEntry::decode(entry).map_err(unreadable)? {
                LogEntry::Epoch(entry) => {
                    self.current.epoch = self.current.epoch.next();
                    self.current.sequence = Sequence(0);
                    let election = Election {
                        epoch: self.current.epoch,
                        nonce: entry.nonce,
                    };
                    self.exporter.epoch_began(election);
                    self.past.epochs.note_election(election);
                    Ok(())
                }
                LogEntry::Batch(_) => unreachable!("an entry without a batch header is no batch"),
            },
        }
    }

    fn export_batch(
        &mut self,
        index: Index,
        header: &BatchHeader,
        records: &mut BatchRecords,
    ) -> Result<(), ExportError> {
        if header.first_position != self.current.position.next() {
            return Err(ExportError::Diverged(index.0));
        }
        self.current.position =
            self.export_records(index, header, records, self.current.position)?;
        if header.checkpoint != CheckpointId::NONE {
            self.status.set_last_backup(self.current.position);
        }
        self.current.sequence = header.sequence;
        self.exporter.batch_ended(header, self.current.position);
        self.exporter.reached(self.current.position);
        self.status.is_at(self.current.position);
        self.pass_over(index, header)
    }

    /// Exports a batch's records after a position, and returns that of its last one.
    fn export_records(
        &mut self,
        index: Index,
        header: &BatchHeader,
        records: &mut BatchRecords,
        after: Position,
    ) -> Result<Position, ExportError> {
        let unreadable = |source| ExportError::Entry { index, source };
        let behind = (!self.is_local).then(|| time_since(header.time));
        let need = |record_type, intent| self.needs.of(record_type, intent);
        // A position that the sink's contents have lowered has no time, and may be within a batch.
        let lowered = self
            .past
            .sink
            .filter(|sink| self.past.ahead.is_some() && sink.time == 0);
        let after = lowered.map_or(after, |sink| after.max(sink.position));
        let mut is_new = self.past.ahead.is_none();
        let mut position = Position(header.first_position.0 - 1);
        while let Some((intent, record)) = records.next(need).map_err(unreadable)? {
            position = position.next();
            is_new |= lowered.is_some() && position > after;
            if !self.is_local && is_new {
                self.status.count(intent.value_type(), record.and(behind));
            }
            let Some(record) = record.filter(|_| is_new && position > after) else {
                continue;
            };
            self.exporter.export(&Exported {
                partition: self.partition,
                position,
                timestamp: header.time,
                record,
                hidden: self.hidden.as_ref(),
            })?;
        }
        if is_new {
            self.sink_gets(header, position);
        }
        Ok(position)
    }

    /// Time until the next call of [`Worker::flush`]; `None` if there is nothing to flush.
    pub fn flush_in(&self, phase: Phase) -> Option<Duration> {
        let done = match phase {
            Phase::SoftPaused => self.flushed,
            Phase::Exporting | Phase::Paused => self.saved.progress,
        };
        let since = match self.flushed_at {
            Some(at) if !self.exporter.is_full() => at.elapsed(),
            _ => Duration::MAX,
        };
        let is_due = self.past.is_dirty || done != self.current && self.past.ahead.is_none();
        if is_due {
            return Some(self.flush_interval.saturating_sub(since));
        }
        if self.is_local {
            // The index expires rows without any record, and only a flush deletes their files.
            let since = self.flushed_at.map_or(Duration::MAX, |at| at.elapsed());
            return Some(
                self.flush_interval
                    .max(crate::limits::SINK_CHECK)
                    .saturating_sub(since),
            );
        }
        // Only a flush notices that a sink was restored or emptied. It is also the heartbeat.
        let checks = self.past.sink.is_some() && self.past.ahead.is_none()
            || self.exporter.kind() == SinkKind::Telemetry;
        checks.then(|| crate::limits::SINK_CHECK.saturating_sub(since))
    }

    /// How long commits may accumulate once the exporter has caught up.
    pub(crate) fn gather_time(&self, phase: Phase) -> Duration {
        let until_flush = self
            .flush_in(phase)
            .unwrap_or(Duration::MAX)
            .min(self.flush_interval);
        until_flush.clamp(GATHER_MIN, GATHER_MAX)
    }

    /// Makes exported records durable, stores the position unless exporting is soft-paused, and
    /// releases the log.
    pub fn flush(&mut self, phase: Phase) -> Result<(), ExportError> {
        self.status.check_open()?;
        if self.past.ahead.is_some() {
            // Until the sink's position is found in the log, the records before it may be needed.
            return Ok(());
        }
        if phase == Phase::Paused {
            self.learn_election();
        }
        // A gap must be durable before the position in the sink passes it.
        self.status.store()?;
        self.set_sink_position();
        let mark = self.exporter.flush();
        self.status.add_skipped(self.exporter.take_skipped());
        let mark = mark?;
        self.has_written();
        let has_advanced = std::mem::take(&mut self.past.is_dirty) || self.flushed != self.current;
        self.flushed = self.current;
        self.flushed_at = Some(Instant::now());
        if phase == Phase::SoftPaused {
            return Ok(());
        }
        let saved = Saved {
            progress: self.current,
            mark: Some(mark),
        };
        let exported = self.position_of_sink().unwrap_or(self.current.position);
        self.past
            .replay
            .into_iter()
            .for_each(|replay| self.status.set_replay(replay));
        self.write_down(saved, exported)?;
        self.exporter.acknowledged(mark)?;
        self.release(exported);
        // A sink may accept a connection or a position, and still refuse records.
        let works =
            has_advanced || !self.exporter.kind().is_shared() || self.status.lag().records == 0;
        if let Some(reason) = self.exporter.outage() {
            self.status.set_failure(Some(reason));
        } else if (works || phase == Phase::Paused) && self.status.set_failure(None).is_some() {
            info!("the exporter continues");
        }
        Ok(())
    }

    /// Notes that the exporter cannot continue for now. Each reason is logged once.
    pub fn failed(&self, reason: String) {
        let former = self.status.set_failure(Some(reason.clone()));
        if former.as_ref() != Some(&reason) {
            warn!(
                partition = self.partition.0,
                exporter = self.replicas.exporter,
                reason,
                "an exporter cannot continue for now; retrying"
            );
        }
    }
}

/// Where to continue: at the stored position, unless that is beyond the end of the log.
fn starting_point(
    checkpoint: &mut Checkpoint,
    begin: Progress,
    log: &dyn CommittedLog,
) -> Result<Progress, ExportError> {
    match checkpoint.progress {
        Some(stored) if stored.next <= log.end().map_err(ExportError::Log)? => return Ok(stored),
        Some(stored) => warn!(
            exported = stored.position.0,
            begins_after = begin.position.0,
            "the exporter's position is beyond the end of the log; it continues from the partition's state"
        ),
        // The position that a restore has carried over may be in the work that it has undone.
        None if !begin.is_inherited() => checkpoint.exported = Position(0),
        None => {}
    }
    checkpoint.exported = checkpoint.exported.min(begin.position);
    Ok(*checkpoint.progress.insert(begin))
}
