//! Batches without records and writes, which are not proposed. Most are requests for jobs that find
//! none: a worker asks every partition, also when there is no work.
//!
//! **Invariant**: their answers leave when everything that the evaluations have seen is applied.

use crate::leader::InFlight;
use crate::replica::Replica;
use crate::{Consensus, Effects};

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Whether the current batch, which has no records, does nothing but answer.
    pub(crate) fn only_answers(&self, batch: &InFlight) -> bool {
        self.overlay.batch_writes().is_empty()
            && batch.sends.is_empty()
            && batch.acknowledgements.is_empty()
            && batch.jobs_available.is_empty()
            && batch.answered_later.is_empty()
    }

    /// Drops the current batch. Its answers leave with those of the last batch in flight, or at once
    /// if there is none.
    pub(crate) fn answer_without_proposal(&mut self, batch: InFlight) {
        self.overlay.drop_empty_batch();
        #[cfg(feature = "testkit")]
        if self.testkit.faults.empty_batch_early {
            return self.answer(batch.responses, batch.dry_runs);
        }
        match self.leading().in_flight.back_mut() {
            Some(last) => {
                last.requests.extend(batch.requests);
                last.responses.extend(batch.responses);
                last.dry_runs.extend(batch.dry_runs);
            }
            None => self.answer(batch.responses, batch.dry_runs),
        }
    }

    /// Tells the simulator of an empty batch.
    #[cfg(feature = "testkit")]
    pub(crate) fn note_empty(
        &mut self,
        inputs: Vec<(skep_engine::Input, skep_engine::Context)>,
        responses: &[skep_protocol::Response],
    ) {
        let after = (self.leading().epoch, self.leading().sequence);
        if self.testkit.evaluated.is_some() {
            self.testkit
                .empty
                .push(crate::replica::testkit::EmptyBatch {
                    after,
                    inputs,
                    responses: responses.to_vec(),
                });
        }
    }
}
