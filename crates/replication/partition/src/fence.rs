//! The fence between sites (docs/internals/fence.md), which is unrelated to the epoch fence.
//!
//! **Invariants**
//! - The fence only rises. It is changed by a barrier: a batch without records that writes
//!   [`FENCE_KEY`].
//! - A leader that knows of a fence, applied or not, evaluates only dry runs. Between a fence and its
//!   lifting the log therefore has nothing but epochs, cuts and barriers.

use std::time::Duration;

use prost::Message as _;
use skep_engine::Input;
use skep_engine::tables::prefix;
use skep_protocol::{FENCE_KEY, Fence};
use skep_state::{Read, StateError};

use crate::limits::BATCH_TIME_MAX;
use crate::replica::{Queued, Replica};
use crate::{Consensus, Effects, Refusal, ReplicaError};

const _: () = assert!(FENCE_KEY[0] == prefix::CHECKPOINT, "backups leave it out");

/// What a replica knows about the fence.
#[derive(Debug, Default)]
pub(crate) struct Fences {
    pub applied: Fence,
    /// The highest one that was applied or that the node has reported.
    pub known: Fence,
}

fn read(state: &dyn Read) -> Result<Fence, StateError> {
    let bytes = state.get(&FENCE_KEY)?.unwrap_or_default();
    Fence::decode(bytes).map_err(|error| StateError::Corrupt {
        place: "the partition's fence".to_owned(),
        reason: error.to_string(),
        mend: "Restore the partition from a backup".to_owned(),
    })
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Adopts the fence of the applied state.
    pub(crate) fn apply_fence(&mut self) -> Result<(), ReplicaError> {
        let fence = read(&self.overlay.applied())?;
        if fence != self.fences.applied {
            self.fences.applied = fence;
            self.fences.known = self.fences.known.max(fence);
            // Flushes at once, so that a restarted broker knows the fence even without a quorum.
            self.rotated_at = 0;
            self.effects.fence_applied(fence);
        }
        Ok(())
    }

    /// Proposes a barrier if the log lacks the known fence.
    pub(crate) fn raise_fence(&mut self) -> Result<(), ReplicaError> {
        let fence = self.fences.known;
        if fence <= self.leading().fence || !self.has_room() {
            return Ok(());
        }
        // A partition that has never been fenced has nothing to lift.
        let before = std::mem::replace(&mut self.leading().fence, fence);
        if fence.is_on() || before.is_on() {
            self.propose_barrier(Some((&FENCE_KEY, fence.encode_to_vec().into())));
        }
        if fence.is_on() {
            return Ok(());
        }
        let deferred = std::mem::take(&mut self.leading().deferred);
        for input in deferred.into_iter().rev() {
            self.queue.push_front(input.into());
        }
        if before.is_on() {
            self.resend_all()?;
            self.announce_jobs()?;
        }
        Ok(())
    }

    /// Takes the place of the processor while the fence is on.
    pub(crate) fn process_fenced(&mut self) -> Result<(), ReplicaError> {
        self.keep_only_dry_runs();
        self.raise_fence()?;
        if self.cuts.is_due(self.now) && self.has_room() {
            self.propose_barrier(None);
        }
        let mut took = Duration::ZERO;
        while took < BATCH_TIME_MAX
            && self.has_room()
            && let Some(Queued::DryRun(dry_run)) = self.queue.pop_front()
        {
            took += self.run_dry_between_batches(dry_run)?;
        }
        Ok(())
    }

    fn keep_only_dry_runs(&mut self) {
        self.take_all_admitted();
        for queued in std::mem::take(&mut self.queue) {
            let Queued::Input { input, .. } = queued else {
                self.queue.push_back(queued);
                continue;
            };

            match input {
                Input::Client {
                    request: Some(request),
                    ..
                } => self.effects.refuse(request, Refusal::Fenced),
                // The sender repeats an envelope until it is acknowledged.
                Input::Client { .. } | Input::Envelope(_) => {}
                own => self.leading().deferred.push(own),
            }
        }
    }
}
