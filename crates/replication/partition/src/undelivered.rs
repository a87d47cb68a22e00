//! Activations that were in flight when the leadership was lost. Their requests were refused, but
//! their batch may still commit, and no worker then has its jobs.
//!
//! **Invariant**: they are of the applied epoch, so a sequence number identifies their batch.

use std::time::Instant;

use skep_protocol::values::JobBatch;
use skep_protocol::{RecordValue, Sequence};

use crate::Effects;
use crate::leader::InFlight;

/// Each with its batch, and the time at which that was proposed.
#[derive(Debug, Default)]
pub(crate) struct Undelivered(Vec<(Sequence, Instant, JobBatch)>);

impl Undelivered {
    /// Keeps the activations of a batch whose answers are dropped.
    pub fn keep(&mut self, batch: &mut InFlight) {
        for event in batch
            .responses
            .drain(..)
            .flat_map(|response| response.result)
        {
            if let RecordValue::JobBatch(activated) = event.value {
                self.0.push((batch.sequence, batch.proposed, activated));
            }
        }
    }

    /// Reports those of a batch that was applied after all.
    pub fn applied(&mut self, sequence: Sequence, effects: &mut dyn Effects) {
        for (_, proposed, activated) in self.0.extract_if(.., |kept| kept.0 == sequence) {
            effects.jobs_undelivered(activated, proposed);
        }
    }

    /// Forgets all, because their batches can no longer be applied.
    pub fn clear(&mut self) {
        self.0.clear();
    }
}
