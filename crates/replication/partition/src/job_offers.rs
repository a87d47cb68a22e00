//! Offers new jobs to the node's [`JobWaiters`], in the batch that creates them.
//!
//! **Invariants**
//! - A waiter's command is evaluated like any client's, within the limits of a batch. Waiters that
//!   do not fit are the first inputs of the next batch.
//! - A batch announces every type of which it may leave new jobs.

use std::sync::Arc;

use skep_engine::tables::jobs;
use skep_engine::{Input, Outcome};
use skep_protocol::access::JobScope;
use skep_protocol::{Name, RecordValue, Tenant};
use skep_state::Op;

use crate::job_waiters::{Claim, Drained, NewJobs, Offer};
use crate::limits::ANNOUNCED_TYPES_MAX;
use crate::replica::Replica;
use crate::{Consensus, Effects, JobWaiters, Refusal, ReplicaError};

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
                job_type: job_type.into(),
                new: Vec::new(),
                has_older: true,
                has_served: false,
            }));
        }
    }

    /// Offers and announces the waiting jobs if an evaluation has ended the pause of a job type,
    /// during which activations have found the type drained.
    pub(crate) fn offer_resumed_jobs(
        &mut self,
        outcome: &Outcome,
        announced: &mut Vec<(Name, Tenant)>,
    ) -> Result<(), ReplicaError> {
        if !outcome.resumes_jobs {
            return Ok(());
        }
        self.offer_existing_jobs();
        let types = jobs::activatable_types(&self.overlay, ANNOUNCED_TYPES_MAX)?;
        announced.extend(
            types
                .into_iter()
                .map(|(name, tenant)| (name.into(), tenant)),
        );
        Ok(())
    }

    /// Notes which types an evaluation has drained, and turns its announcements into offers.
    pub(crate) fn note_jobs(&mut self, input: &Input, outcome: &mut Outcome) {
        let Some(waiters) = &self.job_waiters else {
            return;
        };
        for event in outcome.responses.iter().flat_map(|one| &one.result) {
            if let RecordValue::JobBatch(batch) = &event.value
                && !batch.truncated
                && (batch.jobs.len() as i32) < batch.max_jobs_to_activate
                && let Some(command) = input.command()
                && (command.rights.is_some() || command.tenant.is_default())
            {
                let (scope, drained) = (JobScope(command.rights.clone()), Drained::by(batch));
                waiters.mark(self.config.partition, &batch.job_type, &scope, drained);
                let offers = self
                    .offers
                    .iter_mut()
                    .filter(|one| *one.job_type == *batch.job_type);
                for new in offers.flat_map(|offer| &mut offer.new) {
                    if scope.includes(&new.tenant, &new.process_id) {
                        new.drained = new.drained.max(drained);
                    }
                }
            }
        }
        for group in outcome.jobs_available.drain(..) {
            let known = self
                .offers
                .iter()
                .position(|one| one.job_type == group.job_type);
            let mut offer = known.map_or_else(Offer::default, |place| self.offers.remove(place));
            (offer.job_type, offer.has_served) = (group.job_type, false);
            offer
                .new
                .retain(|new| new.tenant != group.tenant || new.process_id != group.process_id);
            offer.new.push(NewJobs {
                tenant: group.tenant,
                process_id: group.process_id,
                drained: Drained::No,
                is_announced: false,
            });
            self.offers.push(offer);
        }
    }

    /// Claims the next waiter if the batch `is_open`. Offers that nobody takes now are added to
    /// `announced`; only those remain whose waiters need another batch.
    pub(crate) fn next_waiter(
        &mut self,
        is_open: bool,
        announced: &mut Vec<(Name, Tenant)>,
    ) -> Option<Input> {
        let waiters = self.job_waiters.as_ref()?;
        let is_admitted =
            !self.offers.is_empty() && !self.is_processing_paused && self.effects.admits_waiters();
        let (partition, can_take) = (self.config.partition, is_open && is_admitted);
        for place in (0..self.offers.len()).rev() {
            let offer = &self.offers[place];
            let is_blocked = match waiters.claim(partition, offer, can_take) {
                Claim::Waiter(request, wanted, scope) => {
                    self.offers[place].has_served = true;
                    self.effects.waiter_claimed(request);
                    #[cfg(feature = "testkit")]
                    let scope = match self.testkit.faults.tenant_leak {
                        true => JobScope(Some(skep_protocol::access::Rights::UNRESTRICTED.into())),
                        false => scope,
                    };
                    let command = scope.activate(wanted);
                    let request = Some(request);
                    return Some(Input::Client { command, request });
                }
                Claim::Blocked => true,
                Claim::Nobody => false,
            };
            #[cfg(feature = "testkit")]
            if self.testkit.faults.drained_kept {
                waiters.mark(
                    partition,
                    &offer.job_type,
                    &JobScope::default(),
                    Drained::All,
                );
            }
            let earlier = announced.len();
            for new in offer.new.iter().filter(|new| !new.is_announced) {
                let is_known = announced[earlier..]
                    .iter()
                    .any(|(_, tenant)| *tenant == new.tenant);
                if !is_known && self.may_leave_jobs(new.drained) {
                    announced.push((offer.job_type.clone(), new.tenant.clone()));
                }
            }
            if is_blocked && is_admitted {
                for new in &mut self.offers[place].new {
                    new.is_announced = true;
                }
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
            Drained::Unleased => self
                .overlay
                .batch_writes()
                .iter()
                .any(|(key, op)| jobs::may_require_lease(key) && !matches!(op, Op::Delete)),
            Drained::All => false,
        }
    }
}
