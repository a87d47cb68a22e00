//! Compares the channels with their other ends, and reports a loss.
//!
//! **Invariants**
//! - A new leader probes each partition until it has heard from it, so a loss is also found while
//!   no commands flow.
//! - Ends that agree write nothing to the log.

use std::collections::BTreeSet;

use skep_engine::tables::checkpoint::Checkpoint;
use skep_engine::tables::keys;
use skep_engine::{ChannelLoss, Context, Input, channel_disagrees, channel_loss, channel_state};
use skep_protocol::{ChannelState, Envelope, EnvelopeBody, Intent, PartitionId};
use tracing::error;

use crate::limits::{DEPLOYMENT_KEYS_SKIPPED_MAX, LOSS_REPORTED_MS};
use crate::replica::Replica;
use crate::{Consensus, Effects, ReplicaError};

/// Commands are numbered from 1, so this only carries the state of the channel.
pub(crate) const EMPTY: EnvelopeBody = EnvelopeBody::Acknowledgement { number: 0 };

/// The progress of the comparison.
#[derive(Debug, Default)]
pub(crate) struct Channels {
    /// Partitions with which this leader is not yet known to agree.
    unconfirmed: BTreeSet<PartitionId>,
    /// Whether the metrics have the loss of the applied state.
    pub is_published: bool,
}

/// The problem for the operator, unless the loss is too old.
pub(crate) fn describe(own: PartitionId, loss: ChannelLoss, now: i64) -> Option<String> {
    let age = now.saturating_sub(loss.detected_at).max(0);
    (age < LOSS_REPORTED_MS).then(|| format!(
        "Partitions {own} and {} disagreed about the commands between them {} h ago: one has lost acknowledged work, as after a rolled-back or replaced volume. They continue, but earlier deployments, messages, subscriptions and identity changes may be missing on either. For a consistent state, use point-in-time recovery to a time before the loss ('skep restore cluster --to TIME'). Otherwise this report ends after 7 days",
        loss.partition,
        age / 3_600_000
    ))
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Sends a command or an acknowledgement with the applied state of its channel.
    pub(crate) fn send(
        &mut self,
        target: PartitionId,
        latest: Checkpoint,
        body: EnvelopeBody,
    ) -> Result<(), ReplicaError> {
        let mut envelope = self.envelope(latest, body);
        let channel = channel_state(&self.overlay.applied(), target, &envelope.body)?;
        envelope.channel = Some(channel);
        self.effects.send(target, envelope);
        Ok(())
    }

    /// Begins the comparison with all partitions.
    pub(crate) fn probe_all(&mut self) -> Result<(), ReplicaError> {
        self.channels.unconfirmed = self.others().collect();
        self.others().try_for_each(|target| self.probe(target))
    }

    /// Asks a partition for its end of the channel, unless that is known to agree.
    pub(crate) fn probe(&mut self, target: PartitionId) -> Result<(), ReplicaError> {
        if self.channels.unconfirmed.contains(&target) {
            let own = channel_state(&self.overlay.applied(), target, &EMPTY)?;
            let mut envelope = self.envelope(self.applied_checkpoint()?, EMPTY);
            envelope.channel = Some(ChannelState {
                is_probe: true,
                ..own
            });
            self.effects.send(target, envelope);
            self.windows.expect_answer(target, self.now);
        }
        Ok(())
    }

    /// Answers a probe. Returns whether an otherwise empty envelope must be evaluated, because it
    /// shows a loss.
    pub(crate) fn compare_channel(&mut self, envelope: &Envelope) -> Result<bool, ReplicaError> {
        let Some(other) = envelope.channel.filter(|_| self.is_leading()) else {
            return Ok(false);
        };
        if other.is_probe {
            self.send(envelope.source, self.applied_checkpoint()?, EMPTY)?;
            // It has a new leader, which has not received what is on its way.
            self.resend_to(envelope.source)?;
        }
        let disagrees = channel_disagrees(&self.overlay.applied(), envelope.source, &other)?;
        if !disagrees {
            self.channels.unconfirmed.remove(&envelope.source);
        }
        Ok(disagrees)
    }

    /// Lets a deployment skip some keys until all partitions have answered. One that has a lost
    /// definition with the same key would take the new one for a repetition.
    pub(crate) fn with_unused_keys(
        &self,
        input: &Input,
        mut context: Context,
    ) -> Result<Context, ReplicaError> {
        if !self.channels.unconfirmed.is_empty()
            && matches!(input, Input::Client { command, .. } if matches!(command.intent, Intent::Deployment(_)))
            && let given @ 1.. = keys::given(&self.overlay)?
        {
            context.key_floor = context
                .key_floor
                .max(given + context.seed % DEPLOYMENT_KEYS_SKIPPED_MAX);
        }
        Ok(context)
    }

    /// Makes the loss of the applied state visible to health checks.
    pub(crate) fn publish_loss(&mut self) -> Result<(), ReplicaError> {
        if std::mem::replace(&mut self.channels.is_published, true) {
            return Ok(());
        }
        let loss = channel_loss(&self.overlay.applied())?;
        if self.metrics.replace_loss(loss) != loss
            && let Some(problem) =
                loss.and_then(|loss| describe(self.config.partition, loss, self.now))
        {
            error!("{problem}");
        }
        Ok(())
    }
}
