//! Batches that a leader answers without proposing them. The reference expects their answers when
//! the log has all that they have seen, and checks that they change nothing.

use skep_engine::Outcome;
use skep_partition::testkit::EmptyBatch;
use skep_protocol::{Epoch, Position, Response, Sequence};

use super::{Answer, Reference};
use crate::invariants::shadow;
use crate::violation::{Check, Violation};

impl Reference {
    /// Notes a batch that its leader has not proposed.
    pub fn dropped(&mut self, batch: EmptyBatch) -> Check {
        if batch.after == self.last_batch() {
            return self.check_empty(&batch);
        }
        let mut applied = self.history.iter().rev();
        if applied.any(|(progress, _)| (progress.epoch(), progress.sequence()) == batch.after) {
            // Its leader does not know yet that there is a later one. That state is gone.
            self.expect(batch.responses);
        } else {
            self.empty.entry(batch.after).or_default().push(batch);
        }
        Ok(())
    }

    /// Checks those that have waited for the last batch.
    pub(super) fn check_empty_batches(&mut self) -> Check {
        let waiting = self.empty.remove(&self.last_batch()).unwrap_or_default();
        waiting.iter().try_for_each(|batch| self.check_empty(batch))
    }

    fn last_batch(&self) -> (Epoch, Sequence) {
        (self.progress.epoch(), self.progress.sequence())
    }

    fn check_empty(&mut self, batch: &EmptyBatch) -> Check {
        self.overlay.begin_batch();
        let outcomes = shadow::evaluate(&mut self.engine, &mut self.overlay, &batch.inputs)?;
        let does_more = |outcome: &Outcome| {
            !(outcome.records.is_empty()
                && outcome.sends.is_empty()
                && outcome.acknowledgements.is_empty())
        };
        if !self.overlay.batch_writes().is_empty() || outcomes.iter().any(does_more) {
            let (partition, inputs) = (self.partition, &batch.inputs);
            let detail = format!("partition {partition} has dropped what follows from {inputs:?}");
            return Err(Violation::new("shadow", detail));
        }
        self.overlay.drop_empty_batch();
        self.expect(outcomes.into_iter().flat_map(|outcome| outcome.responses));
        Ok(())
    }

    fn expect(&mut self, responses: impl IntoIterator<Item = Response>) {
        for response in responses {
            let answer = Answer {
                result: response.result,
                index: self.applied,
                position: Position(self.progress.position),
            };
            self.answers.insert(response.request, answer);
        }
    }
}
