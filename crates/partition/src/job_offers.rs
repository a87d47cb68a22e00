//! Offers new jobs to the node's [`JobWaiters`], in the batch that creates them.
//!
//! **Invariants**
//! - A waiter's command is evaluated like any client's, within the limits of a batch. Waiters that
//!   do not fit are the first inputs of the next batch.
//! - A batch announces every type of which it may leave new jobs.

use std::sync::Arc;

use skep_engine::tables::prefix;
use skep_engine::{Input, Outcome};
use skep_protocol::{Command, JobBatchIntent, Key, RecordValue};
use skep_state::Op;

use crate::job_waiters::{Claim, Drained};
use crate::replica::Replica;
use crate::{Consensus, Effects, JobWaiters, Refusal};

/// A job type whose waiters the leader has to serve.
#[derive(Debug)]
pub(crate) struct Offer {
    job_type: String,
    drained: Drained,
    is_announced: bool,
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Lets the replica serve these waiters whenever it leads. Call it before the first event.
    pub fn set_job_waiters(&mut self, waiters: Arc<JobWaiters>) {
        self.job_waiters = Some(waiters);
    }

    /// Offers a new leader's jobs to the waiters that were parked before it reported its role.
    pub(crate) fn offer_existing_jobs(&mut self) {
        if let Some(waiters) = &self.job_waiters {
            let awaited = waiters.reset(self.config.partition).into_iter();
            self.offers.extend(awaited.map(|job_type| Offer {
                job_type,
                drained: Drained::No,
                is_announced: true,
            }));
        }
    }

    /// Notes which types an evaluation has drained, and turns its announcements into offers.
    pub(crate) fn note_jobs(&mut self, outcome: &mut Outcome) {
        let Some(waiters) = &self.job_waiters else {
            return;
        };
        for event in outcome.responses.iter().flat_map(|one| &one.result) {
            if let RecordValue::JobBatch(batch) = &event.value
                && !batch.truncated
                && (batch.jobs.len() as i32) < batch.max_jobs_to_activate
            {
                let drained = Drained::by(batch);
                match self
                    .offers
                    .iter_mut()
                    .find(|one| one.job_type == batch.job_type)
                {
                    Some(offer) => offer.drained = offer.drained.max(drained),
                    None => waiters.mark(self.config.partition, &batch.job_type, drained),
                }
            }
        }
        for job_type in outcome.jobs_available.drain(..) {
            self.offers.retain(|one| one.job_type != job_type);
            self.offers.push(Offer {
                job_type,
                drained: Drained::No,
                is_announced: false,
            });
        }
    }

    /// Claims the next waiter if the batch `is_open`. Offers that nobody takes now are added to
    /// `announced`; only those remain whose waiters need another batch.
    pub(crate) fn next_waiter(
        &mut self,
        is_open: bool,
        announced: &mut Vec<String>,
    ) -> Option<Input> {
        let waiters = self.job_waiters.as_ref()?;
        let is_admitted = !self.offers.is_empty() && self.effects.admits_waiters();
        let (partition, can_take) = (self.config.partition, is_open && is_admitted);
        for place in (0..self.offers.len()).rev() {
            let offer = &self.offers[place];
            let is_blocked =
                match waiters.claim(partition, &offer.job_type, offer.drained, can_take) {
                    Claim::Waiter(request, wanted) => {
                        self.effects.waiter_claimed(request);
                        let command = Command::new(Key::NONE, JobBatchIntent::Activate, wanted);
                        let request = Some(request);
                        return Some(Input::Client { command, request });
                    }
                    Claim::Blocked => true,
                    Claim::Nobody => false,
                };
            #[cfg(feature = "testkit")]
            if self.testkit.faults.drained_kept {
                waiters.mark(partition, &offer.job_type, Drained::All);
            }
            if !offer.is_announced && self.may_leave_jobs(offer.drained) {
                announced.push(offer.job_type.clone());
            }
            if is_blocked && is_admitted {
                self.offers[place].is_announced = true;
                continue;
            }
            if is_blocked {
                // They retry as ordinary commands, and so learn the reason.
                for request in waiters.evict(&offer.job_type) {
                    self.effects.refuse(request, Refusal::NotLeader);
                }
            }
            self.offers.remove(place);
        }
        None
    }

    /// Whether new jobs of the current batch may still be available.
    fn may_leave_jobs(&self, drained: Drained) -> bool {
        match drained {
            Drained::No => true,
            // Jobs that require a lease are queued in this table.
            Drained::Unleased => self.overlay.batch_writes().iter().any(|(key, op)| {
                key.first() == Some(&prefix::RANKED_JOBS) && !matches!(op, Op::Delete)
            }),
            Drained::All => false,
        }
    }
}
