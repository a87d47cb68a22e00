//! The queue between a broker's exporters and its sender, and the state of the collector.
//!
//! **Invariants**
//! - Spans that wait or are being sent never exceed [`QUEUE_BYTES_MAX`].
//! - Every span that is handed over is delivered, or counted for its exporter.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tracing::{info, warn};

use crate::limits::{QUEUE_BYTES_MAX, REQUEST_BYTES_MAX};

const OVERFLOW: &str = "the collector accepts spans more slowly than they are made, so some are dropped. Give it more capacity, or sample fewer instances with OTEL_TRACES_SAMPLER";

/// Encoded spans of one exporter.
pub(crate) struct Chunk {
    pub bytes: Vec<u8>,
    pub spans: u64,
    /// The exporter's count of dropped spans.
    pub dropped: Arc<AtomicU64>,
}

#[derive(Default)]
pub(crate) struct Queue {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    waiting: VecDeque<Chunk>,
    /// Size of the waiting chunks, and of those being sent.
    bytes: usize,
    /// Number of chunks that were accepted.
    accepted: u64,
    /// Number of those that were delivered or dropped.
    finished: u64,
    /// Why the last request failed.
    failure: Option<String>,
    /// Whether a chunk was dropped since the queue was last empty.
    has_overflowed: bool,
    is_closed: bool,
}

impl Queue {
    /// Adds a chunk and returns its number, or drops it if there is no room.
    pub fn push(&self, chunk: Chunk) -> Option<u64> {
        let mut state = self.state();
        if state.bytes + chunk.bytes.len() > QUEUE_BYTES_MAX {
            chunk.dropped.fetch_add(chunk.spans, Ordering::Relaxed);
            if !std::mem::replace(&mut state.has_overflowed, true) {
                let reason = state.failure.as_deref().unwrap_or(OVERFLOW);
                warn!(reason, "the queue of spans is full; new spans are dropped");
            }
            return None;
        }
        state.bytes += chunk.bytes.len();
        state.waiting.push_back(chunk);
        state.accepted += 1;
        self.changed.notify_all();
        Some(state.accepted)
    }

    /// Waits until the chunk with this number has left the queue, unless the collector is failing.
    pub fn await_delivery(&self, number: u64, limit: Duration) {
        let is_pending = |state: &mut State| state.finished < number && state.failure.is_none();
        drop(
            self.changed
                .wait_timeout_while(self.state(), limit, is_pending),
        );
    }

    /// Why spans are being dropped or delayed, if they are.
    pub fn outage(&self) -> Option<String> {
        let state = self.state();
        let overflow = || state.has_overflowed.then(|| OVERFLOW.to_owned());
        state.failure.clone().or_else(overflow)
    }

    /// Waits for the chunks of the next request; `None` once the queue is closed.
    pub fn take(&self) -> Option<Vec<Chunk>> {
        let is_idle = |state: &mut State| state.waiting.is_empty() && !state.is_closed;
        let state = self.changed.wait_while(self.state(), is_idle);
        let mut state = state.unwrap_or_else(PoisonError::into_inner);
        let mut bytes = 0;
        let fitting = state.waiting.iter().take_while(|chunk| {
            bytes += chunk.bytes.len();
            bytes <= REQUEST_BYTES_MAX
        });
        let count = fitting.count().max(1);
        (!state.is_closed).then(|| state.waiting.drain(..count).collect())
    }

    /// Notes the result of the latest request. Each new reason is logged.
    pub fn set_failure(&self, failure: Option<String>) {
        let mut state = self.state();
        match &failure {
            _ if failure == state.failure => return,
            Some(reason) => warn!(reason, "spans cannot be sent; processing is not affected"),
            None => info!("the collector accepts spans again"),
        }
        state.failure = failure;
        self.changed.notify_all();
    }

    /// Frees the room of chunks that were taken, and counts this many of their spans as dropped.
    pub fn finish(&self, chunks: Vec<Chunk>, mut dropped: u64) {
        let mut state = self.state();
        for chunk in chunks {
            let share = dropped.min(chunk.spans);
            chunk.dropped.fetch_add(share, Ordering::Relaxed);
            dropped -= share;
            state.bytes -= chunk.bytes.len();
            state.finished += 1;
        }
        state.has_overflowed &= !state.waiting.is_empty();
        self.changed.notify_all();
    }

    /// Waits before another attempt. Returns false if the queue is closed.
    pub fn pause(&self, time: Duration) -> bool {
        let is_open = |state: &mut State| !state.is_closed;
        let waited = self.changed.wait_timeout_while(self.state(), time, is_open);
        !waited.unwrap_or_else(PoisonError::into_inner).0.is_closed
    }

    /// Ends the sender.
    pub fn close(&self) {
        let mut state = self.state();
        if state.bytes > 0 {
            warn!(
                bytes = state.bytes,
                "the broker stops; spans that the collector has not taken are dropped"
            );
        }
        state.is_closed = true;
        self.changed.notify_all();
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // No code that can panic runs under the lock.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
