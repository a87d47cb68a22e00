//! One exporter of one partition: reads the log, skips fenced batches, exports records, and stores
//! its position.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use skep_protocol::{BatchHeader, BatchRecords, Index, LogEntry, PartitionId, Sequence};
use tracing::{error, info, warn};

use crate::feed::Phase;
use crate::filter::Needs;
use crate::limits::{GATHER_MAX, GATHER_MIN, READ_BYTES};
use crate::position::Saved;
use crate::replicas::{Found, OtherReplica, Replicas};
use crate::{
    CommittedLog, ExportError, Exported, Exporter, Filter, PositionFile, Progress, Status,
};

/// Source of the records.
pub struct Source {
    /// The partition.
    pub partition: PartitionId,
    /// Its log.
    pub log: Box<dyn CommittedLog>,
    /// Where an exporter without a stored position starts: the progress of the partition's store.
    pub begin: Progress,
    /// Path of the position file.
    pub position: PathBuf,
}

/// An exporter with its source, its filter and its position.
pub struct Worker {
    partition: PartitionId,
    log: Box<dyn CommittedLog>,
    replicas: Replicas,
    exporter: Box<dyn Exporter>,
    needs: Needs,
    counts_records: bool,
    file: PositionFile,
    path: PathBuf,
    /// The durable progress, also before anything is stored.
    saved: Saved,
    /// Progress of the records passed to the exporter.
    current: Progress,
    /// Progress that the exporter has flushed.
    flushed: Progress,
    flushed_at: Option<Instant>,
    flush_interval: Duration,
    status: Arc<Status>,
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
        let Source {
            partition,
            mut log,
            begin,
            position: path,
        } = source;
        let mut file = PositionFile::open(&path)
            .map_err(ExportError::file("open the exporter's position", &path))?;
        let saved = starting_point(file.saved(), begin, &*log)?;
        // Store the starting point too: nothing may be exported before the next start.
        file.save(saved)
            .map_err(ExportError::file("write the exporter's position", &path))?;
        let current = saved.progress;
        log.release(current.next);
        let status = Arc::new(Status::new(current));
        if log.first().map_err(ExportError::Log)? > current.next {
            status.log_begins_after(begin);
        }
        Ok(Worker {
            partition,
            log,
            replicas: Replicas::default(),
            needs: Needs::new(&filter, &*exporter),
            counts_records: true,
            exporter,
            file,
            path,
            saved,
            current,
            flushed: current,
            flushed_at: None,
            flush_interval,
            status,
        })
    }

    /// Sets where the exporter with this id looks for entries that the local log lacks.
    pub fn set_replicas(&mut self, exporter: String, all: Vec<Arc<dyn OtherReplica>>) {
        self.replicas = Replicas { exporter, all };
    }

    /// Leaves [`Status::counts`] empty, for an exporter whose records no metric counts.
    pub const fn disable_counts(&mut self) {
        self.counts_records = false;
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
        self.current = self.saved.progress;
        self.flushed = self.current;
        self.status.is_at(self.current.position);
        self.status.set_next(Index(0));
        self.exporter.open(self.saved.mark)?;
        self.exporter.reached(self.current.position);
        self.status.set_next(self.current.next);
        Ok(())
    }

    /// Continues after what the leader's exporter, on another node, has made durable, if that is
    /// further. This exporter's output lacks those records.
    ///
    /// # Errors
    /// If the position cannot be written.
    pub fn adopt(&mut self) -> Result<(), ExportError> {
        let heard = self.status.heard();
        let Some(progress) = heard.filter(|heard| heard.next > self.saved.progress.next) else {
            return Ok(());
        };
        let saved = Saved {
            progress,
            ..self.saved
        };
        self.write_down(saved)?;
        self.release();
        Ok(())
    }

    fn write_down(&mut self, saved: Saved) -> Result<(), ExportError> {
        self.file.save(saved).map_err(ExportError::file(
            "write the exporter's position",
            &self.path,
        ))?;
        self.saved = saved;
        Ok(())
    }

    fn release(&mut self) {
        self.log.release(self.saved.progress.next);
        self.status.acknowledge(self.saved.progress);
    }

    /// Exports some committed entries before `end`, and stops early if the exporter is full.
    pub fn export_piece(&mut self, end: Index) -> Result<(), ExportError> {
        let next = self.current.next;
        let entries = if let Some(begins) = self.status.log_begins_beyond(next)
            && self.log.first().map_err(ExportError::Log)? > next
        {
            match self.replicas.find(next)? {
                Found::Entries(entries) => (next.0..end.0).map(Index).zip(entries).collect(),
                Found::Exported(progress) => {
                    self.skip_to(progress);
                    return Ok(());
                }
                Found::Lost => {
                    self.report_loss(begins);
                    self.skip_to(begins);
                    return Ok(());
                }
            }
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

    fn report_loss(&self, until: Progress) {
        let (exported, last) = (self.current.position.0, until.position.0);
        if last > exported {
            self.status.count_lost(last.abs_diff(exported));
            error!(
                partition = self.partition.0,
                exporter = self.replicas.exporter,
                first_position = exported + 1,
                last_position = last,
                "no replica has the exporter's next records any more, for example because the exporter was not configured for a while; it skips them"
            );
        }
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
            // A batch of an earlier leader is fenced: it has no effect.
            Some(_) => Ok(()),
            None => match LogEntry::decode(entry).map_err(unreadable)? {
                LogEntry::Epoch(_) => {
                    self.current.epoch = self.current.epoch.next();
                    self.current.sequence = Sequence(0);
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
        assert_eq!(
            header.first_position,
            self.current.position.next(),
            "positions follow one another; log entry {index}"
        );
        let unreadable = |source| ExportError::Entry { index, source };
        let behind = self.counts_records.then(|| time_since(header.time));
        let need = |record_type, intent| self.needs.of(record_type, intent);
        while let Some((intent, record)) = records.next(need).map_err(unreadable)? {
            self.current.position = self.current.position.next();
            if self.counts_records {
                self.status.count(intent.value_type(), record.and(behind));
            }
            let Some(record) = record else { continue };
            self.exporter.export(&Exported {
                partition: self.partition,
                position: self.current.position,
                timestamp: header.time,
                record,
            })?;
        }
        self.current.sequence = header.sequence;
        self.exporter.reached(self.current.position);
        self.status.is_at(self.current.position);
        Ok(())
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
        (done != self.current).then(|| self.flush_interval.saturating_sub(since))
    }

    /// How long commits may accumulate once the exporter has caught up.
    pub(crate) fn gather_time(&self, phase: Phase) -> Duration {
        let until_flush = self.flush_in(phase).unwrap_or(self.flush_interval);
        until_flush.clamp(GATHER_MIN, GATHER_MAX)
    }

    /// Makes exported records durable, stores the position unless exporting is soft-paused, and
    /// releases the log.
    pub fn flush(&mut self, phase: Phase) -> Result<(), ExportError> {
        let mark = self.exporter.flush()?;
        self.flushed = self.current;
        self.flushed_at = Some(Instant::now());
        if phase == Phase::SoftPaused {
            return Ok(());
        }
        let saved = Saved {
            progress: self.current,
            mark: Some(mark),
        };
        self.write_down(saved)?;
        self.exporter.acknowledged(mark)?;
        self.release();
        if self.status.set_failure(None).is_some() {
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
                reason,
                "an exporter cannot continue for now; the log keeps the records that are not exported"
            );
        }
    }
}

/// Time since a moment in epoch milliseconds; zero if the clock that produced it is ahead.
fn time_since(epoch_ms: i64) -> Duration {
    let at = Duration::from_millis(u64::try_from(epoch_ms).unwrap_or(0));
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    now.unwrap_or_default().saturating_sub(at)
}

/// Where to continue: at the stored position, unless that is beyond the end of the log.
fn starting_point(
    saved: Option<Saved>,
    begin: Progress,
    log: &dyn CommittedLog,
) -> Result<Saved, ExportError> {
    let anew = Saved {
        progress: begin,
        mark: saved.and_then(|saved| saved.mark),
    };
    let Some(saved) = saved else {
        return Ok(anew);
    };
    let end = log.end().map_err(ExportError::Log)?;
    if saved.progress.next <= end {
        return Ok(saved);
    }
    warn!(
        exported = saved.progress.position.0,
        begins_after = begin.position.0,
        "the exporter's position is beyond the end of the log; it continues from the partition's state"
    );
    Ok(anew)
}
