//! An exporter's status, for metrics and the operator.

use std::path::PathBuf;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use skep_protocol::{Epoch, Index, Position, Sequence, ValueType};

use crate::counts::Counts;
use crate::gaps::GapFile;
use crate::limits::LAG_SAMPLES;
use crate::{Counted, ExportError, Gap, ListedGap, Progress};

/// How far the durable output is behind the partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Lag {
    /// Number of records.
    pub records: u64,
    /// Age of the oldest one; a lower bound.
    pub time: Duration,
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

    /// Its form in position files and node messages.
    pub const fn pack(&self) -> Progress {
        Progress {
            next: Index(self.id),
            epoch: Epoch(self.from.0.cast_unsigned()),
            sequence: Sequence(self.until.0.cast_unsigned()),
            position: self.at,
        }
    }

    /// The inverse of [`ReplayProgress::pack`].
    pub const fn unpack(packed: Progress) -> ReplayProgress {
        ReplayProgress {
            id: packed.next.0,
            from: Position(packed.epoch.0.cast_signed()),
            at: packed.position,
            until: Position(packed.sequence.0.cast_signed()),
        }
    }
}

#[derive(Debug, Default)]
struct Details {
    gaps: Vec<ListedGap>,
    skipped: u64,
    last_error: Option<(String, SystemTime)>,
    replay: Option<ReplayProgress>,
    /// Samples of committed positions that are not acknowledged, with their timestamps.
    pending: Vec<(Position, i64)>,
    /// The position of the state that the replica began with or fetched, and when. The log may have
    /// no batch from which to sample it.
    inherited: Option<(Position, Instant)>,
    /// Since when the exporter has been failing, or waiting for the first answer of its sink.
    unconfirmed_since: Option<Instant>,
    is_handed_over: bool,
    /// Where the exporter first started on restored data.
    began: Option<Progress>,
    /// Whether a sink or a leader has reported a position since the start.
    has_position: bool,
    /// The archive has all records after the first position, up to the second.
    archived: Option<(Position, Position)>,
}

/// Status of one exporter of one partition since the start. Its thread writes it, others read it.
#[derive(Debug)]
pub struct Status {
    exported: AtomicI64,
    acknowledged: AtomicI64,
    checkpoint: AtomicI64,
    released: AtomicU64,
    next: AtomicU64,
    lost: AtomicU64,
    counts: Counts,
    details: Mutex<Details>,
    /// Has its own lock, so that readers never wait for the disk.
    gap_file: Mutex<Option<GapFile>>,
    /// Held while a position is written.
    is_closed: Mutex<bool>,
    failure: Mutex<Option<String>>,
    /// Progress that is durable.
    durable: Mutex<Progress>,
    /// Progress that the leader's exporter last reported as durable.
    heard: Mutex<Option<Progress>>,
    /// Where the log begins, if a snapshot has replaced the replica's state.
    log_begins: Mutex<Option<Progress>>,
}

impl Status {
    /// The status of an exporter whose output is durable up to here.
    pub fn new(durable: Progress) -> Status {
        let (position, next) = (durable.position, durable.next);
        Status {
            exported: AtomicI64::new(position.0),
            acknowledged: AtomicI64::new(position.0),
            checkpoint: AtomicI64::new(0),
            released: AtomicU64::new(next.0),
            next: AtomicU64::new(0),
            lost: AtomicU64::new(0),
            counts: Counts::new(),
            details: Mutex::new(Details {
                inherited: Some((position, Instant::now())),
                unconfirmed_since: Some(Instant::now()),
                ..Details::default()
            }),
            gap_file: Mutex::default(),
            is_closed: Mutex::new(false),
            failure: Mutex::new(None),
            durable: Mutex::new(durable),
            heard: Mutex::new(None),
            log_begins: Mutex::new(None),
        }
    }

    /// Position of the last record that was exported, durable or not.
    pub fn exported(&self) -> Position {
        Position(self.exported.load(Ordering::Relaxed))
    }

    /// Position up to which the output is durable.
    pub fn acknowledged(&self) -> Position {
        Position(self.acknowledged.load(Ordering::Relaxed))
    }

    pub(crate) fn set_began(&self, began: Option<Progress>) {
        self.details().began = began;
    }

    /// Whether this is only a starting point on restored data: earlier records may be unexported.
    pub(crate) fn is_assumed(&self, progress: Progress) -> bool {
        progress.is_inherited() || self.details().began == Some(progress)
    }

    /// Includes inherited records in the lag of an exporter that has not reached its sink yet.
    pub(crate) fn lacks_after(&self, position: Position) {
        let details = self.details();
        if !details.has_position {
            self.acknowledged.fetch_min(position.0, Ordering::Relaxed);
        }
    }

    /// The durable progress, unless other replicas would mistake a starting point for it.
    pub fn shared(&self) -> Option<Progress> {
        Some(self.durable()).filter(|at| at.is_inherited() || !self.is_assumed(*at))
    }

    /// Position of the last checkpoint that was exported since the start.
    pub(crate) fn checkpoint(&self) -> Position {
        Position(self.checkpoint.load(Ordering::Relaxed))
    }

    pub(crate) fn set_checkpoint(&self, position: Position) {
        self.checkpoint.store(position.0, Ordering::Relaxed);
    }

    /// Index of the next log entry: all before it are exported, durable or not. It is 0 until the
    /// exporter is open.
    pub fn next(&self) -> Index {
        Index(self.next.load(Ordering::Acquire))
    }

    pub(crate) fn set_next(&self, next: Index) {
        self.next.store(next.0, Ordering::Release);
    }

    /// Index of the first log entry that the exporter still needs.
    pub fn released(&self) -> Index {
        Index(self.released.load(Ordering::Relaxed))
    }

    /// Number of records that were not exported because no replica had them any more.
    pub fn lost(&self) -> u64 {
        self.lost.load(Ordering::Relaxed)
    }

    fn details(&self) -> MutexGuard<'_, Details> {
        self.details.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts a gap, which the caller logs. A retry that finds it again counts only what is new.
    pub fn add_gap(&self, gap: Gap) {
        let mut details = self.details();
        let ids = details.gaps.iter().map(|one| one.id.saturating_add(1));
        let id = ids.fold(time_since(0).as_millis() as u64, u64::max);
        let running = details.replay.filter(|replay| !replay.is_done());
        let replay = running.map_or(0, |replay| replay.id);
        let records = ListedGap { gap, id, replay }.merge_into(&mut details.gaps);
        drop(details);
        self.lost.fetch_add(records, Ordering::Relaxed);
        // A full disk must not stop the export. The monitor tries again and logs the failure.
        let _ = self.store_gaps();
    }

    /// Lists a gap that was counted elsewhere. It does not wait for the disk.
    pub fn hear_gap(&self, gap: ListedGap) {
        gap.merge_into(&mut self.details().gaps);
    }

    /// Reads earlier gaps from this file, and stores further ones there.
    pub fn keep_gaps_in(&self, path: PathBuf) {
        let file = GapFile::open(path);
        file.stored.iter().for_each(|gap| self.hear_gap(*gap));
        *self.gap_file.lock().unwrap_or_else(PoisonError::into_inner) = Some(file);
    }

    pub(crate) fn store_gaps(&self) -> Result<(), String> {
        let mut file = self.gap_file.lock().unwrap_or_else(PoisonError::into_inner);
        file.as_mut()
            .map_or(Ok(()), |file| file.store(self.listed_gaps()))
    }

    /// Ends all writes to the exporter's files beside the partition. A thread that hangs in a call
    /// to the sink may return after they were deleted, or when another thread has them.
    pub fn close(&self) {
        *self
            .is_closed
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = true;
        *self.gap_file.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    /// Runs a write, unless [`Status::close`] came first.
    pub(crate) fn while_open<T>(&self, write: impl FnOnce() -> T) -> Result<T, ExportError> {
        let is_closed = self
            .is_closed
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        (!*is_closed).then(write).ok_or(ExportError::Stopped)
    }

    /// The positions of [`Status::listed_gaps`].
    pub fn gaps(&self) -> Vec<Gap> {
        self.details().gaps.iter().map(|one| one.gap).collect()
    }

    /// The latest gaps, also from before the start and from other replicas.
    pub fn listed_gaps(&self) -> Vec<ListedGap> {
        self.details().gaps.clone()
    }

    /// Counts records or rows that the sink got in a reduced form, or not at all.
    pub fn add_skipped(&self, count: u64) {
        self.details().skipped += count;
    }

    /// Their number.
    pub fn skipped(&self) -> u64 {
        self.details().skipped
    }

    /// The latest failure and its time, also if it is over.
    pub fn last_error(&self) -> Option<(String, SystemTime)> {
        self.details().last_error.clone()
    }

    /// Progress of the latest replay, on whichever replica.
    pub fn replay(&self) -> Option<ReplayProgress> {
        self.details().replay
    }

    /// Notes the progress of a replay, unless more is known.
    pub fn set_replay(&self, progress: ReplayProgress) {
        let known = &mut self.details().replay;
        if known.is_none_or(|known| (known.id, known.at) <= (progress.id, progress.at)) {
            *known = Some(progress);
        }
    }

    /// Notes that a record with this position and timestamp is committed.
    pub fn committed(&self, position: Position, time: i64) {
        let pending = &mut self.details().pending;
        let is_new = pending.last().is_none_or(|last| last.0 < position);
        if is_new {
            pending.retain(|one| one.0 > self.acknowledged());
            if pending.len() >= LAG_SAMPLES {
                *pending = pending.iter().copied().step_by(2).collect();
            }
            pending.push((position, time));
        }
    }

    /// Notes that the replica's state includes the records up to this position.
    pub fn inherit(&self, position: Position) {
        let inherited = &mut self.details().inherited;
        if inherited.is_none_or(|known| known.0 < position) {
            *inherited = Some((position, Instant::now()));
        }
    }

    /// The lag behind the last known position of the sink, as of about a second ago.
    pub fn lag(&self) -> Lag {
        let (details, durable) = (self.details(), self.acknowledged());
        let oldest = details.pending.iter().find(|one| one.0 > durable);
        let sampled = oldest
            .zip(details.pending.last())
            .map(|(oldest, newest)| (newest.0, time_since(oldest.1)));
        let inherited = details.inherited.filter(|one| one.0 > durable);
        let inherited = inherited.map(|(position, since)| (position, since.elapsed()));
        let both = sampled.into_iter().chain(inherited);
        both.fold(Lag::default(), |lag, (position, time)| Lag {
            records: lag.records.max(position.0.abs_diff(durable.0)),
            time: lag.time.max(time),
        })
    }

    /// The lag for operators. Only a working sink shows that it is 0; otherwise the number of records
    /// is unknown, and the time says for how long.
    pub fn reported_lag(&self) -> (Option<u64>, Duration) {
        let lag = self.lag();
        match self.details().unconfirmed_since {
            Some(since) if lag.records == 0 => (None, since.elapsed()),
            _ => (Some(lag.records), lag.time),
        }
    }

    /// Whether a sink or a leader has reported a position since the start.
    pub fn has_position(&self) -> bool {
        self.details().has_position
    }

    pub(crate) fn set_archived(&self, range: Option<(Position, Position)>) {
        self.details().archived = range;
    }

    /// The position up to which the log archive has all that the sink lacks, or [`Position::NONE`].
    pub fn archived(&self) -> Position {
        let details = self.details();
        match details.archived {
            Some((after, until)) if !details.has_position || after <= self.acknowledged() => until,
            _ => Position::NONE,
        }
    }

    /// Leaves the remaining records to the site that has taken over.
    pub fn hand_over(&self) {
        self.details().is_handed_over = true;
    }

    /// Whether another site exports the remaining records from the log archive.
    pub fn is_handed_over(&self) -> bool {
        self.details().is_handed_over
    }

    /// Exported and skipped records by value type.
    pub fn counts(&self) -> Vec<Counted> {
        self.counts.all()
    }

    /// Why the exporter cannot continue for now, if it cannot.
    pub fn failure(&self) -> Option<String> {
        self.failure
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Counts a record: `behind` is the delay from writing to exporting it, or `None` if the filter
    /// left it out.
    pub(crate) fn count(&self, value_type: ValueType, behind: Option<Duration>) {
        match behind {
            Some(behind) => self.counts.exported(value_type, behind),
            None => self.counts.skipped(value_type),
        }
    }

    /// Sets the exporter's position, after exporting or after going back to the last durable
    /// record.
    pub fn is_at(&self, position: Position) {
        self.exported.store(position.0, Ordering::Relaxed);
    }

    /// The durable progress, which is sent to the exporters of the partition's other replicas.
    pub fn durable(&self) -> Progress {
        *self.durable.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes what the leader's exporter, on another node, has made durable.
    pub fn hear(&self, progress: Progress) {
        let mut heard = self.heard.lock().unwrap_or_else(PoisonError::into_inner);
        *heard = Some(progress);
    }

    /// Notes that a snapshot has replaced the replica's state: the log now starts after `progress`.
    pub fn log_begins_after(&self, progress: Progress) {
        self.inherit(progress.position);
        let mut begins = self
            .log_begins
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if begins.is_none_or(|known| known.next <= progress.next) {
            *begins = Some(progress);
        }
    }

    /// Where the log begins, if that is after entry `next`.
    pub(crate) fn log_begins_beyond(&self, next: Index) -> Option<Progress> {
        let begins = *self
            .log_begins
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        begins.filter(|begins| begins.next > next)
    }

    /// Takes the progress of the leader's exporter, if a new one was reported since the last call.
    pub fn heard(&self) -> Option<Progress> {
        let mut heard = self.heard.lock().unwrap_or_else(PoisonError::into_inner);
        heard.take()
    }

    /// Notes how far the output is durable.
    pub fn acknowledge(&self, durable: Progress) {
        self.acknowledge_at(durable, durable.position);
    }

    /// Moves the place in the log, which says nothing about the sink.
    pub(crate) fn set_durable(&self, durable: Progress) {
        *self.durable.lock().unwrap_or_else(PoisonError::into_inner) = durable;
        self.released.store(durable.next.0, Ordering::Relaxed);
    }

    /// [`Status::acknowledge`] for a sink whose position may be before the local one.
    pub(crate) fn acknowledge_at(&self, durable: Progress, sink: Position) {
        self.set_durable(durable);
        let works = self.failure().is_none();
        let mut details = self.details();
        self.sink_is_at(sink);
        details.has_position = true;
        details.unconfirmed_since.take_if(|_| works);
    }

    /// Notes the position of a sink, which may be before the local one.
    pub(crate) fn sink_is_at(&self, position: Position) {
        self.acknowledged.store(position.0, Ordering::Relaxed);
    }

    /// Sets or clears the failure, and returns the previous one.
    pub fn set_failure(&self, failure: Option<String>) -> Option<String> {
        if let Some(reason) = &failure {
            let mut details = self.details();
            details.last_error = Some((reason.clone(), SystemTime::now()));
            details.unconfirmed_since.get_or_insert_with(Instant::now);
        } else if self.failure().is_some() {
            self.details().unconfirmed_since = None;
        }
        let mut current = self.failure.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::replace(&mut current, failure)
    }
}

/// Time since a moment in epoch milliseconds; zero if the clock that produced it is ahead.
pub(crate) fn time_since(epoch_ms: i64) -> Duration {
    let at = Duration::from_millis(u64::try_from(epoch_ms).unwrap_or(0));
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    now.unwrap_or_default().saturating_sub(at)
}
