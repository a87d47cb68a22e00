//! Takes client commands from [`Admission`] at the last moment, so that they can be reordered and
//! withdrawn until then. They alternate with the envelopes in the replica's own queue.

use std::sync::Arc;
use std::time::{Duration, Instant};

use skep_engine::owners::Target;
use skep_engine::{Input, Outcome};
use skep_protocol::RecordValue;

use crate::admission::turns::Lane;
use crate::admission::{Admission, Admitted, DiskSpace, Work};
use crate::limits::OWN_WORK_PAUSE_MS;
use crate::replica::{Queued, Replica};
use crate::{Consensus, Effects, Refusal, ReplicaError};

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Lets the replica take its commands from there. Call it before the first event.
    pub fn set_admission(&mut self, admission: Arc<Admission>) {
        self.admission = admission;
    }

    /// Moves commands for existing instances to the lanes of their processes, once they have to wait.
    pub(crate) fn sort_admitted(&mut self) -> Result<(), ReplicaError> {
        let mut sorted = Vec::new();
        for (ticket, target) in self.admission.unsorted() {
            sorted.push((ticket, self.lane_of(target)?));
        }
        self.admission.sort(sorted);
        Ok(())
    }

    /// The lane of the process that a command for an existing instance names by a key.
    fn lane_of(&self, target: Option<Target>) -> Result<Option<Lane>, ReplicaError> {
        let process = target.map(|it| it.process(&self.overlay)).transpose()?;
        Ok(process
            .flatten()
            .map(|(tenant, key)| Lane::of(&tenant, key.0)))
    }

    /// Brings the next input that may be evaluated to the front of the queue.
    pub(crate) fn take_admitted(&mut self) {
        loop {
            let reserved = self.reservations.len();
            self.take_one_admitted();
            if !self.refuse_premature() && !self.refuse_paused() {
                return;
            }
            self.reservations.truncate(reserved);
        }
    }

    /// Moves one command to the front of the queue, if it is the clients' turn.
    fn take_one_admitted(&mut self) {
        let is_turn = match self.queue.front() {
            None => true,
            Some(Queued::Input {
                input: Input::Envelope(_),
                ..
            }) => self.envelopes_in_a_row >= ENVELOPES_IN_A_ROW_MAX,
            Some(_) => false,
        };
        if is_turn && let Some(admitted) = self.admission.take() {
            self.envelopes_in_a_row = 0;
            self.queue
                .push_front(queued(admitted.work, admitted.submitted, self.now));
            self.reservations.push(admitted.memory);
        }
    }

    /// Moves all commands to the queue, which is about to be refused.
    pub(crate) fn take_all_admitted(&mut self) {
        self.reservations.clear();
        let all = self.admission.take_all().into_iter();
        self.queue
            .extend(all.map(|one| queued(one.work, one.submitted, self.now)));
    }

    /// Refuses the new work that has waited too long.
    pub(crate) fn shed_late(&mut self) {
        while let Some(Admitted { work, .. }) = self.admission.take_late() {
            if let Work::Command(_, Some(request)) = work {
                self.effects.refuse(request, Refusal::Busy);
            }
        }
    }

    /// Accounts for an evaluation.
    pub(crate) fn charge(
        &mut self,
        input: &Input,
        outcome: &Outcome,
        begun: Instant,
        took: Duration,
    ) {
        match input {
            Input::Client { command, .. } => {
                let mut events = outcome
                    .responses
                    .iter()
                    .flat_map(|response| &response.result);
                let activated = events.find_map(|event| match &event.value {
                    RecordValue::JobBatch(batch) => Some(batch),
                    _ => None,
                });
                self.admission
                    .evaluated(command.intent, activated, took, begun + took);
            }
            Input::Envelope(_) => {
                self.envelopes_in_a_row = self.envelopes_in_a_row.saturating_add(1)
            }
            // It is not stopped, because cancellations and expiry are own work too.
            _ if self.admission.disk() >= DiskSpace::Critical => {
                self.own_work.paused_until = self.now + OWN_WORK_PAUSE_MS;
            }
            _ => {}
        }
    }
}

/// Envelopes finish work, and a command can cause many of them.
const ENVELOPES_IN_A_ROW_MAX: u32 = 8;

pub(crate) fn queued(work: Work, submitted: Instant, now: i64) -> Queued {
    match work {
        Work::Command(command, request) => Queued::Input {
            input: Input::Client { command, request },
            submitted: Some(submitted),
            arrived: now - submitted.elapsed().as_millis() as i64,
        },
        Work::DryRun(dry_run) => Queued::DryRun(dry_run),
    }
}
