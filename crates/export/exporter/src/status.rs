//! An exporter's status, for metrics and the operator.

mod checkpoint;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use antidote::{Mutex, MutexGuard};
use skep_protocol::{Index, Position, ValueType};

use crate::checkpoint::CheckpointFile;
use crate::counts::Counts;
use crate::limits::LAG_SAMPLES;
use crate::{Checkpoint, Counted, Progress};

/// How far the durable output is behind the partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Lag {
    /// Number of records.
    pub records: u64,
    /// Age of the oldest one; a lower bound.
    pub time: Duration,
}

#[derive(Debug, Default)]
struct Details {
    /// The id and last position of the gaps that operators have acknowledged.
    acknowledged_gaps: BTreeSet<(u64, i64)>,
    skipped: u64,
    last_error: Option<(String, SystemTime)>,
    /// Samples of committed positions that are not acknowledged, with their timestamps.
    pending: Vec<(Position, i64)>,
    /// The position of the state that the replica began with or fetched, and when. The log may have
    /// no batch from which to sample it.
    inherited: Option<(Position, Instant)>,
    /// Since when the exporter has been failing, or waiting for the first answer of its sink.
    unconfirmed_since: Option<Instant>,
    is_handed_over: bool,
    /// The checkpoint that the leader has last sent, and whether its position is yet to be adopted.
    heard: Option<(Checkpoint, bool)>,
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
    last_backup: AtomicI64,
    change: AtomicU64,
    released: AtomicU64,
    next: AtomicU64,
    lost: AtomicU64,
    counts: Counts,
    details: Mutex<Details>,
    checkpoint: Mutex<Checkpoint>,
    /// Has its own lock, so that readers never wait for the disk. It is `None` once it is closed.
    file: Mutex<Option<Option<CheckpointFile>>>,
    failure: Mutex<Option<String>>,
    warning: Mutex<Option<String>>,
    /// Where the log begins, if a snapshot has replaced the replica's state.
    log_begins: Mutex<Option<Progress>>,
}

impl Status {
    /// The status of an exporter whose output is durable up to here, and that stores nothing.
    pub fn new(durable: Progress) -> Status {
        let (position, next) = (durable.position, durable.next);
        Status {
            exported: AtomicI64::new(position.0),
            acknowledged: AtomicI64::new(position.0),
            warning: Mutex::default(),
            last_backup: AtomicI64::new(0),
            change: AtomicU64::new(0),
            released: AtomicU64::new(next.0),
            next: AtomicU64::new(0),
            lost: AtomicU64::new(0),
            counts: Counts::new(),
            details: Mutex::new(Details {
                inherited: Some((position, Instant::now())),
                unconfirmed_since: Some(Instant::now()),
                ..Details::default()
            }),
            checkpoint: Mutex::new(Checkpoint::at(durable)),
            file: Mutex::new(Some(None)),
            failure: Mutex::new(None),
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

    /// Position of the last backup's checkpoint that was exported since the start.
    pub(crate) fn last_backup(&self) -> Position {
        Position(self.last_backup.load(Ordering::Relaxed))
    }

    pub(crate) fn set_last_backup(&self, position: Position) {
        self.last_backup.store(position.0, Ordering::Relaxed);
    }

    /// Notes the id of the change that has last enabled or disabled the exporter. A new one lets it
    /// take a sink that another cluster was seen to use.
    pub fn set_change(&self, id: u64) {
        self.change.store(id, Ordering::Relaxed);
    }

    pub(crate) fn change(&self) -> u64 {
        self.change.load(Ordering::Relaxed)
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
        self.details.lock()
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

    /// What will stop the exporter later, unless an operator acts.
    pub fn warning(&self) -> Option<String> {
        self.warning.lock().clone()
    }

    /// Sets that warning, and returns the previous one.
    pub fn set_warning(&self, warning: Option<String>) -> Option<String> {
        std::mem::replace(&mut self.warning.lock(), warning)
    }

    /// Why the exporter cannot continue for now, if it cannot.
    pub fn failure(&self) -> Option<String> {
        self.failure.lock().clone()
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

    /// Notes that a snapshot has replaced the replica's state: the log now starts after `progress`.
    pub fn log_begins_after(&self, progress: Progress) {
        self.inherit(progress.position);
        let mut begins = self.log_begins.lock();
        if begins.is_none_or(|known| known.next <= progress.next) {
            *begins = Some(progress);
        }
    }

    /// Where the log begins, if that is after entry `next`.
    pub(crate) fn log_begins_beyond(&self, next: Index) -> Option<Progress> {
        let begins = *self.log_begins.lock();
        begins.filter(|begins| begins.next > next)
    }

    /// Notes that the checkpoint has this place, and the sink this position.
    pub(crate) fn confirm(&self, durable: Progress, sink: Position) {
        self.released.store(durable.next.0, Ordering::Relaxed);
        let works = self.failure().is_none();
        let mut details = self.details();
        self.sink_is_at(sink);
        details.has_position = true;
        details.unconfirmed_since.take_if(|_| works);
    }

    /// Moves the place in the log, which says nothing about the sink.
    pub(crate) fn set_released(&self, next: Index) {
        self.released.store(next.0, Ordering::Relaxed);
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
        let mut current = self.failure.lock();
        std::mem::replace(&mut current, failure)
    }
}

/// Time since a moment in epoch milliseconds; zero if the clock that produced it is ahead.
pub(crate) fn time_since(epoch_ms: i64) -> Duration {
    let at = Duration::from_millis(u64::try_from(epoch_ms).unwrap_or(0));
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    now.unwrap_or_default().saturating_sub(at)
}
