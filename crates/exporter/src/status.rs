//! An exporter's status, for metrics and the operator.

use std::path::PathBuf;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use skep_protocol::{Epoch, Index, Position, Sequence, ValueType};

use crate::counts::Counts;
use crate::gaps::GapFile;
use crate::limits::LAG_SAMPLES;
use crate::{Counted, Gap, Progress};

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
    gaps: Vec<Gap>,
    skipped: u64,
    last_error: Option<(String, SystemTime)>,
    replay: Option<ReplayProgress>,
    /// Samples of committed positions that are not acknowledged, with their timestamps.
    pending: Vec<(Position, i64)>,
    is_handed_over: bool,
}

/// Status of one exporter of one partition since the start. Its thread writes it, others read it.
#[derive(Debug)]
pub struct Status {
    exported: AtomicI64,
    acknowledged: AtomicI64,
    released: AtomicU64,
    next: AtomicU64,
    lost: AtomicU64,
    counts: Counts,
    details: Mutex<Details>,
    /// Has its own lock, so that readers never wait for the disk.
    gap_file: Mutex<Option<GapFile>>,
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
            released: AtomicU64::new(next.0),
            next: AtomicU64::new(0),
            lost: AtomicU64::new(0),
            counts: Counts::new(),
            details: Mutex::default(),
            gap_file: Mutex::default(),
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
        let records = gap.merge_into(&mut self.details().gaps);
        self.lost.fetch_add(records, Ordering::Relaxed);
        // A full disk must not stop the export. The monitor tries again and logs the failure.
        let _ = self.store_gaps();
    }

    /// Lists a gap that was counted elsewhere. It does not wait for the disk.
    pub fn hear_gap(&self, gap: Gap) {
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
        file.as_mut().map_or(Ok(()), |file| file.store(self.gaps()))
    }

    /// The gaps with the highest positions, also from before the start and from other replicas.
    pub fn gaps(&self) -> Vec<Gap> {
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

    /// The lag, as of about a second ago.
    pub fn lag(&self) -> Lag {
        let (pending, durable) = (&self.details().pending, self.acknowledged());
        let oldest = pending.iter().find(|one| one.0 > durable);
        let lag = oldest.zip(pending.last()).map(|(oldest, newest)| Lag {
            records: newest.0.0.abs_diff(durable.0),
            time: time_since(oldest.1),
        });
        lag.unwrap_or_default()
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
        *self.durable.lock().unwrap_or_else(PoisonError::into_inner) = durable;
        self.acknowledged
            .store(durable.position.0, Ordering::Relaxed);
        self.released.store(durable.next.0, Ordering::Relaxed);
    }

    /// Notes the position of a sink, which may be before the local one.
    pub(crate) fn sink_is_at(&self, position: Position) {
        self.acknowledged.store(position.0, Ordering::Relaxed);
    }

    /// Sets or clears the failure, and returns the previous one.
    pub fn set_failure(&self, failure: Option<String>) -> Option<String> {
        if let Some(reason) = &failure {
            self.details().last_error = Some((reason.clone(), SystemTime::now()));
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
