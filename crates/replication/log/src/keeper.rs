//! The keeper prepares the next segment and removes old ones, so that the writer does not have to
//! wait.

use std::sync::Arc;

use crate::error::{LogError, is_full};
use crate::segments::Yard;
use crate::store::Shared;

/// Prepares and removes segments.
pub(crate) struct Keeper {
    shared: Arc<Shared>,
    yard: Yard,
}

impl Keeper {
    pub fn new(shared: Arc<Shared>, yard: Yard) -> Self {
        Self { shared, yard }
    }

    /// Does one piece of work; returns whether there was any.
    pub fn step(&mut self) -> bool {
        let (retired, wanted, bytes) = {
            let state = self.shared.lock();
            (
                state.retired.front().cloned(),
                state.wanted,
                state.wanted_bytes,
            )
        };
        if let Some(segment) = retired {
            match self.yard.retire(&segment) {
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
            if state.wanted.is_some() || !state.retired.is_empty() {
                let retry = self.shared.options.full_retry;
                drop(self.shared.keeper_wake.wait_timeout(state, retry));
            } else {
                drop(self.shared.keeper_wake.wait(state));
            }
        }
    }
}
