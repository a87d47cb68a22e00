//! What operators see of a partition's journal.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use antidote::Mutex;
use skep_system::clock::now_ms;

use crate::archive::lag::Lag;
use crate::archive::log::Log;

/// The progress of a journal at the leader.
#[derive(Debug)]
pub struct Shown {
    /// Segments that this node has stored.
    pub segments: AtomicU64,
    /// Their length.
    pub stored_bytes: AtomicU64,
    /// Gaps that it has found or made.
    pub gaps: AtomicU64,
    /// Index before which every entry is archived or skipped by a gap; 0 while that is unknown.
    pub next_index: AtomicU64,
    /// Bytes committed since the start that are archived, or that a former leader committed.
    pub whole_bytes: AtomicU64,
    lag: Mutex<Lag>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    failure: Option<String>,
    /// When the log last told of a gap.
    gap_told: Option<Instant>,
}

/// Pause between two lines of the log about gaps. While brokers are restarted one after the other
/// with the continuous backup on, there may be one each second.
const GAPS_TOLD_INTERVAL: Duration = Duration::from_secs(600);

impl Shown {
    fn state(&self) -> antidote::MutexGuard<'_, State> {
        self.state.lock()
    }

    /// The progress of an archiver that has not started.
    pub fn new(lag: Lag) -> Shown {
        Shown {
            segments: AtomicU64::new(0),
            stored_bytes: AtomicU64::new(0),
            gaps: AtomicU64::new(0),
            next_index: AtomicU64::new(0),
            whole_bytes: AtomicU64::new(0),
            lag: Mutex::new(lag),
            state: Mutex::default(),
        }
    }

    /// The lag and the latest archived cut.
    pub fn lag(&self) -> antidote::MutexGuard<'_, Lag> {
        self.lag.lock()
    }

    /// The current lag in milliseconds.
    pub fn lag_ms(&self, log: &Log) -> u64 {
        self.lag().measure(log, now_ms())
    }

    /// Counts a gap. Returns whether the log should tell of it.
    pub fn has_gap(&self) -> bool {
        self.gaps.fetch_add(1, Ordering::Relaxed);
        let mut state = self.state();
        let told = state.gap_told;
        let is_news = told.is_none_or(|told| told.elapsed() > GAPS_TOLD_INTERVAL);
        if is_news {
            state.gap_told = Some(Instant::now());
        }
        is_news
    }

    /// Counts a stored segment.
    pub fn stored(&self, bytes: u64) {
        self.segments.fetch_add(1, Ordering::Relaxed);
        self.stored_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Sets why the journal cannot be stored for now. Returns whether that is news.
    pub fn set_failure(&self, failure: Option<String>) -> bool {
        let mut state = self.state();
        let is_news = state.failure.is_some() != failure.is_some();
        state.failure = failure;
        is_news
    }

    /// Why the journal cannot be stored for now.
    pub fn failure(&self) -> Option<String> {
        self.state().failure.clone()
    }
}
