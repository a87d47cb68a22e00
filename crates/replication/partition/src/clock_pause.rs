//! Takes the place of the processor while it is unknown whether a forward step of the clock lasts.
//! A duration that began by the old time would end early if it does, and by the new time, the
//! durations that are running would if it does not.
//!
//! **Invariant**: the leader evaluates only dry runs meanwhile, so no date is computed.

use std::time::Duration;

use skep_engine::Input;
use skep_protocol::{Command, Intent};

use crate::admission::{Work, expires};
use crate::intake::queued;
use crate::limits::BATCH_TIME_MAX;
use crate::replica::{Queued, Replica};
use crate::{Consensus, Effects, Refusal, ReplicaError};

/// What is executed even after its caller has left waits for the end of the pause, such as the
/// result of a job. Other commands are refused, so that their callers know where they stand.
const fn waits(command: &Command) -> bool {
    !expires(command.intent) && !matches!(command.intent, Intent::JobBatch(_))
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Refuses or keeps what has arrived, and answers dry runs.
    pub(crate) fn process_paused(&mut self) -> Result<(), ReplicaError> {
        if self.cuts.is_due(self.now) && self.has_room() {
            self.propose_barrier(None);
        }
        let is_selected = |work: &Work| !matches!(work, Work::Command(it, _) if waits(it));
        let taken = self.admission.take_selected(is_selected).into_iter();
        (self.queue).extend(taken.map(|one| queued(one.work, one.submitted, self.now)));
        let mut took = Duration::ZERO;
        let may_try = !self.grown.is_awaiting;
        for queued in std::mem::take(&mut self.queue) {
            match queued {
                Queued::DryRun(dry_run) if may_try && took < BATCH_TIME_MAX && self.has_room() => {
                    took += self.run_dry_between_batches(dry_run)?;
                }
                Queued::Input {
                    input: Input::Client { ref command, .. },
                    ..
                } if waits(command) => self.queue.push_back(queued),
                Queued::DryRun(_)
                | Queued::Input {
                    input: Input::Client { .. },
                    ..
                } => self.refuse_queued(queued, &Refusal::ClockStep),
                Queued::Input { .. } => self.queue.push_back(queued),
            }
        }
        Ok(())
    }
}
