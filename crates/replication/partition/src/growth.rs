//! A partition's part in a growth of the cluster, outside the engine (docs/internals/growth.md).
//!
//! **Invariants**
//! - The first batch of an added partition marks its state as awaiting the global state. From then
//!   on the state decides what is refused, whatever the configuration or a gateway says.
//! - Until it has partition 1's announcement, an added partition takes no other command from a
//!   channel, and no checkpoint from an envelope: it cannot tell which checkpoints include it.

use bytes::Bytes;
use skep_engine::Input;
use skep_engine::tables::growth;
use skep_protocol::{Command, EnvelopeBody, Intent, PurgeIntent, ScaleIntent};

use crate::leader::Leadership;
use crate::replica::{Queued, Replica};
use crate::{Consensus, DryRun, Effects, Refusal, ReplicaError};

/// What a leader's state says about growth, including the batches in flight.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Grown {
    /// The partition count, if the state has one.
    count: Option<u32>,
    pub is_awaiting: bool,
    /// Whether it awaits partition 1's first command, which is the announcement.
    is_unannounced: bool,
}

impl Grown {
    pub const fn is_unannounced(self) -> bool {
        self.is_unannounced
    }

    /// Whether the evaluation of an input may have changed this.
    pub fn depends_on(self, input: &Input) -> bool {
        self.is_awaiting
            || matches!(input.command(), Some(it) if matches!(it.intent, Intent::Scale(_)))
    }

    /// Whether the partition must not evaluate this yet.
    fn excludes(self, queued: &Queued) -> bool {
        match queued {
            Queued::Input { input, .. } => match input {
                Input::Client { command, .. } => needs_global_state(command),
                Input::Envelope(envelope) => {
                    self.is_unannounced()
                        && matches!(&envelope.body, EnvelopeBody::Command { command, .. }
                            if command.intent != ScaleIntent::Announce.into())
                }
                _ => false,
            },
            // These two are asked of every partition, about its instances and channels.
            Queued::DryRun(DryRun { command, .. }) => {
                let is_of_all = matches!(
                    command.intent,
                    Intent::Signal(_) | Intent::CommandDistribution(_)
                );
                !is_of_all || command.identity_query().is_some()
            }
        }
    }
}

/// The exceptions are asked of every partition, and a partition without instances answers them
/// correctly.
const fn needs_global_state(command: &Command) -> bool {
    !matches!(
        command.intent,
        Intent::JobBatch(_)
            | Intent::Checkpoint(_)
            | Intent::Purge(PurgeIntent::Fetch)
            | Intent::BatchOperationChunk(_)
            | Intent::BatchOperationPartitionLifecycle(_)
    )
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// The number of partitions that a leader exchanges commands and cuts with.
    pub(crate) fn partition_count(&self) -> u32 {
        let counted = self.grown.count.unwrap_or(0);
        counted.max(self.config.partition_count)
    }

    pub(crate) fn read_growth(&mut self) -> Result<(), ReplicaError> {
        let is_awaiting = growth::is_awaiting(&self.overlay)?;
        self.grown = Grown {
            count: growth::partition_count(&self.overlay)?,
            is_awaiting,
            is_unannounced: is_awaiting && growth::is_unannounced(&self.overlay)?,
        };
        Ok(())
    }

    /// Marks a partition that neither the configuration nor its state counts.
    pub(crate) fn mark_if_added(&mut self) -> Result<(), ReplicaError> {
        if self.config.partition.0 > self.partition_count() && !self.grown.is_awaiting {
            self.propose_barrier(Some((&growth::AWAITING_KEY, Bytes::new())));
            self.read_growth()?;
        }
        Ok(())
    }

    /// Removes the first of the queue if it has to wait for the global state. A gateway then tries
    /// another partition or the same one again, and a channel repeats its command.
    pub(crate) fn refuse_premature(&mut self) -> bool {
        if !self.grown.is_awaiting || !matches!(self.leadership, Leadership::Leading(_)) {
            return false;
        }
        let grown = self.grown;
        #[cfg(feature = "testkit")]
        if self.testkit.routes_stale()
            && !matches!(
                self.queue.front(),
                Some(Queued::Input {
                    input: Input::Envelope(_),
                    ..
                })
            )
        {
            return false;
        }
        let Some(refused) = self.queue.pop_front_if(|first| grown.excludes(first)) else {
            return false;
        };
        self.refuse_queued(refused, &Refusal::NotLeader);
        true
    }
}
