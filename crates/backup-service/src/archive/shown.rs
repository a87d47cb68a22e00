//! What operators see of a partition's journal.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The progress of a journal at the leader.
#[derive(Debug, Default)]
pub struct Shown {
    /// Segments that this node has stored.
    pub segments: AtomicU64,
    /// Their length.
    pub stored_bytes: AtomicU64,
    /// Gaps that it has found or made.
    pub gaps: AtomicU64,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Everything committed before this is stored, and so many bytes were committed then.
    whole: Option<(Instant, u64)>,
    failure: Option<String>,
    /// When the log last told of a gap.
    gap_told: Option<Instant>,
}

/// Pause between two lines of the log about gaps. While brokers are restarted one after the other
/// with the continuous backup on, there may be one each second.
const GAPS_TOLD_INTERVAL: Duration = Duration::from_secs(600);

impl Shown {
    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        // No code that can panic runs under the lock.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that everything is stored that was committed until `at`: `bytes` since the start.
    pub fn is_whole(&self, at: Instant, bytes: u64) {
        self.state().whole = Some((at, bytes));
    }

    /// Notes that this node begins or ceases to store the journal.
    pub fn begin(&self, bytes: u64) {
        self.state().whole.get_or_insert((Instant::now(), bytes));
    }

    /// Forgets how far the journal is, since another node stores it.
    pub fn end(&self) {
        let mut state = self.state();
        (state.whole, state.failure) = (None, None);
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

    /// How long the store is behind, and by how many of the committed bytes; `None` if another node
    /// stores the journal.
    pub fn behind(&self, committed: u64) -> Option<(Duration, u64)> {
        let (at, bytes) = self.state().whole?;
        let behind = committed.saturating_sub(bytes);
        let time = match behind {
            0 => Duration::ZERO,
            _ => at.elapsed(),
        };
        Some((time, behind))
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
