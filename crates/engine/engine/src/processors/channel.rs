//! Handles messages from other partitions: their commands, each accepted once and in order, and
//! acknowledgements of ours.

use skep_protocol::{ChannelState, Command, Envelope, EnvelopeBody, Intent, PartitionId};

use super::purge;
use crate::behaviours::channel_resync::{reconcile, stamps_match};
use crate::processing::{Processing, Result};
use crate::tables::channels;

/// How to continue after an envelope.
#[derive(Debug, Clone, PartialEq)]
#[expect(
    clippy::large_enum_variant,
    reason = "taken apart where it is returned"
)]
pub(crate) enum Received {
    /// A command that must be evaluated in this transaction, which also marks it as received. If it
    /// cannot be evaluated, it is rejected but still counts as received; otherwise it would block
    /// all later ones.
    Command(Command),
    /// Nothing more to do.
    Nothing,
}

/// Receives an envelope. If the sender's checkpoint was higher, the partition must have created
/// that checkpoint before.
pub(crate) fn receive(p: &mut Processing, envelope: &Envelope) -> Result<Received> {
    let source = envelope.source;
    if source == p.config.partition || !(1..=p.partition_count()?).contains(&source.0) {
        return Ok(Received::Nothing);
    }
    let other = envelope.channel;
    if let Some(other) = &other {
        reconcile(p, source, other)?;
    }
    match &envelope.body {
        EnvelopeBody::Command { number, command } => {
            take(p, source, *number, command, &other.unwrap_or_default())
        }
        EnvelopeBody::Acknowledgement { number } => acknowledged(p, source, *number),
    }
}

/// Accepts the next command and ignores any other. In each case the sender gets our latest number:
/// for an old command an acknowledgement was lost, and for one too far ahead the sender will repeat
/// those before it.
fn take(
    p: &mut Processing,
    source: PartitionId,
    number: u64,
    command: &Command,
    other: &ChannelState,
) -> Result<Received> {
    let mut channel = channels::get(p.txn, source)?;
    let is_stale = number <= channel.last_stale && !matches!(command.intent, Intent::Purge(_));
    let is_next = number == channel.taken + 1
        && stamps_match(other.previous_stamp, channel.taken_stamp)
        && (is_stale || !purge::blocks(p, command)?);
    if is_next {
        channel.taken = number;
        channel.taken_stamp = other.stamp;
        channels::set(p.txn, source, &channel);
    }
    p.outcome.acknowledgements.push((source, channel.taken));
    Ok(if is_next && !is_stale {
        Received::Command(command.clone())
    } else {
        Received::Nothing
    })
}

/// Deletes acknowledged commands. Old acknowledgements are repetitions. An acknowledgement for a
/// number that was never sent comes from damaged data or from a node with an old state; accepting
/// it would lose commands that are still to be sent.
fn acknowledged(p: &mut Processing, source: PartitionId, number: u64) -> Result<Received> {
    let mut channel = channels::get(p.txn, source)?;
    if number > channel.acknowledged && number <= channel.sent {
        channel.acknowledged_stamp = channel.stamp(p.txn, source, number)?;
        for forgotten in channel.acknowledged + 1..=number {
            channels::forget(p.txn, source, channel.slot(forgotten));
        }
        channel.acknowledged = number;
        channels::set(p.txn, source, &channel);
    }
    Ok(Received::Nothing)
}
