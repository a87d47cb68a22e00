//! An operator's pause of processing, which is a switch of the cluster record.
//!
//! **Invariant**: meanwhile nothing becomes due, and of clients' commands the leader evaluates only
//! those that read or that administer the cluster. Work that has begun is finished: checkpoints travel
//! in the same channels as messages, and a restore repeats erasures in follow-up commands.

use skep_engine::Input;
use skep_protocol::{DocumentIntent, Intent, PurgeIntent};

use crate::replica::{Queued, Replica};
use crate::{Consensus, Effects, Refusal, ReplicaError};

const fn is_exempt(intent: Intent) -> bool {
    matches!(
        intent,
        Intent::Checkpoint(_)
            | Intent::Document(DocumentIntent::Find | DocumentIntent::Fetch)
            | Intent::Purge(PurgeIntent::Fetch)
            | Intent::Facts(_)
            | Intent::Identity(_)
            | Intent::Scale(_)
            | Intent::Settings(_)
            | Intent::GlobalListenerBatch(_)
            | Intent::JobPause(_)
            | Intent::BatchOperationLifecycleManagement(_)
    )
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Follows the switch. The jobs that nobody could activate are announced when it ends.
    pub(crate) fn follow_processing_pause(&mut self) -> Result<(), ReplicaError> {
        let is_paused = self.admission.limits.node.is_processing_paused();
        let was_paused = std::mem::replace(&mut self.is_processing_paused, is_paused);
        if was_paused && !is_paused {
            self.own_work.release();
            self.offer_existing_jobs();
            self.announce_jobs()?;
        }
        Ok(())
    }

    /// Whether a follow-up command has to wait: the next item of a batch operation is new work.
    pub(crate) fn awaits_resumption(&self, input: &Input) -> bool {
        let intent = input.command().map(|command| command.intent);
        self.is_processing_paused && matches!(intent, Some(Intent::BatchOperationExecution(_)))
    }

    /// Refuses the next input if the pause applies to it, and returns whether it did.
    pub(crate) fn refuse_paused(&mut self) -> bool {
        let is_paused = self.is_processing_paused;
        let applies = |first: &mut Queued| match first {
            Queued::Input {
                input: Input::Client { command, .. },
                ..
            } => is_paused && !is_exempt(command.intent),
            _ => false,
        };
        let Some(refused) = self.queue.pop_front_if(applies) else {
            return false;
        };
        self.refuse_queued(refused, &Refusal::Paused);
        true
    }
}
