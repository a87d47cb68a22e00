//! The keeper prepares the next segment and removes old ones, so that the writer does not have to
//! wait.

use std::sync::Arc;

use crate::error::{LogError, is_full};
use crate::segments::Yard;
use crate::store::{Shared, Stop};

/// Prepares and removes segments.
pub(crate) struct Keeper {
    shared: Arc<Shared>,
    yard: Yard,
}

impl Keeper {
    pub fn new(shared: Arc<Shared>, yard: Yard) -> Self {
        Self { shared, yard }
    }

    /// Has the prepared segment replaced, since it may be a reused file.
    fn begin_erasure(&mut self) {
        if !self.shared.lock().wants_erasure {
            return;
        }
        self.yard.discard_spare();
        let mut state = self.shared.lock();
        state.wants_erasure = false;
        // A writer that ends may have taken the prepared segment.
        if state.stop == Stop::No
            && let Some(next) = state.segments.keys().next_back().map(|it| it + 1)
        {
            (state.prepared, state.wanted, state.erase_below) = (None, Some(next), next);
        }
    }

    /// Does one piece of work; returns whether there was any.
    pub fn step(&mut self) -> bool {
        self.begin_erasure();
        let (retired, wanted, bytes, erase_below) = {
            let state = self.shared.lock();
            (
                state.retired.front().cloned(),
                state.wanted,
                state.wanted_bytes,
                state.erase_below,
            )
        };
        if let Some(segment) = retired {
            match self.yard.retire(&segment, segment.number >= erase_below) {
                Ok(()) => {
                    self.shared.lock().retired.pop_front();
                    return true;
                }
                // Tried again later; segments must be removed in order.
                Err(error) => tracing::warn!("remove {}: {error}", segment.path.display()),
            }
        }
        let Some(number) = wanted else { return false };
        let bytes = bytes.unwrap_or(self.yard.segment_bytes);
        let prepared = self.yard.prepare_sized(number, bytes);
        let mut state = self.shared.lock();
        match prepared {
            Ok(segment) => {
                state.wanted = None;
                state.prepared = Some(segment);
                self.shared.set_full(&mut state, None);
                self.shared.writer_wake.notify_one();
                true
            }
            Err(error) if is_full(&error) => {
                self.shared.set_full(&mut state, Some(error.to_string()));
                false
            }
            Err(error) => {
                let what = format!("create segment {number}");
                let error = LogError::Failed {
                    what,
                    message: error.to_string(),
                };
                tracing::error!("{error}");
                state.wanted = None;
                state.failed = Some(error);
                self.shared.writer_wake.notify_one();
                false
            }
        }
    }

    /// Runs until the writer has ended.
    pub fn run(mut self) {
        loop {
            if self.step() {
                continue;
            }
            let state = self.shared.lock();
            if state.writer_ended || state.failed.is_some() {
                return;
            }
            if state.wanted.is_some() || state.wants_erasure || !state.retired.is_empty() {
                let retry = self.shared.options.full_retry;
                drop(self.shared.keeper_wake.wait_timeout(state, retry));
            } else {
                drop(self.shared.keeper_wake.wait(state));
            }
        }
    }
}
