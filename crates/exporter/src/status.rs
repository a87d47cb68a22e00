//! An exporter's status, for metrics and the operator.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use skep_protocol::{Index, Position, ValueType};

use crate::counts::Counts;
use crate::{Counted, Progress};

/// Status of one exporter of one partition since the start. Its thread writes it, others read it.
#[derive(Debug)]
pub struct Status {
    exported: AtomicI64,
    acknowledged: AtomicI64,
    released: AtomicU64,
    next: AtomicU64,
    lost: AtomicU64,
    counts: Counts,
    failure: Mutex<Option<String>>,
    /// Progress that is durable.
    durable: Mutex<Progress>,
    /// Progress that the leader's exporter last reported as durable.
    heard: Mutex<Option<Progress>>,
    /// Where the log begins, if a snapshot has replaced the replica's state.
    log_begins: Mutex<Option<Progress>>,
}

impl Status {
    pub(crate) fn new(durable: Progress) -> Status {
        let (position, next) = (durable.position, durable.next);
        Status {
            exported: AtomicI64::new(position.0),
            acknowledged: AtomicI64::new(position.0),
            released: AtomicU64::new(next.0),
            next: AtomicU64::new(0),
            lost: AtomicU64::new(0),
            counts: Counts::new(),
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

    pub(crate) fn count_lost(&self, records: u64) {
        self.lost.fetch_add(records, Ordering::Relaxed);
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
    pub(crate) fn is_at(&self, position: Position) {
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
        *begins = Some(progress);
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
    pub(crate) fn heard(&self) -> Option<Progress> {
        let mut heard = self.heard.lock().unwrap_or_else(PoisonError::into_inner);
        heard.take()
    }

    pub(crate) fn acknowledge(&self, durable: Progress) {
        *self.durable.lock().unwrap_or_else(PoisonError::into_inner) = durable;
        self.acknowledged
            .store(durable.position.0, Ordering::Relaxed);
        self.released.store(durable.next.0, Ordering::Relaxed);
    }

    /// Sets or clears the failure, and returns the previous one.
    pub(crate) fn set_failure(&self, failure: Option<String>) -> Option<String> {
        let mut current = self.failure.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::replace(&mut current, failure)
    }
}
