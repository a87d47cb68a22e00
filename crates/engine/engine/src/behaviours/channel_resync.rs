//! Detects that one end of a channel has lost committed state, and makes the channel usable again
//! (docs/internals/decisions/numbered-channels.md).
//!
//! **Invariants**
//! - Without a loss, no envelope disagrees with the state, however late it arrives.
//! - Numbers only grow, so envelopes from before a resynchronisation are ordinary duplicates.
//!
//! **Absent on purpose**: repairing what the lost commands did. That takes a restore.

use skep_protocol::{ChannelState, EnvelopeBody, PartitionId};
use skep_state::Read;

use crate::behaviours::{channel, growth};
use crate::limits::{KEYS_SKIPPED_AFTER_LOSS, RESEND_MAX};
use crate::processing::{Processing, Result};
use crate::tables::channels::{self, Channel, ChannelLoss};
use crate::tables::keys;

/// This end of the channel, for an envelope to `target`.
pub fn channel_state(
    state: &dyn Read,
    target: PartitionId,
    body: &EnvelopeBody,
) -> Result<ChannelState> {
    let channel = channels::get(state, target)?;
    let mut own = ChannelState {
        acknowledged: channel.acknowledged,
        acknowledged_stamp: channel.acknowledged_stamp,
        taken: channel.taken,
        taken_stamp: channel.taken_stamp,
        ..ChannelState::default()
    };
    if let EnvelopeBody::Command { number, .. } = *body {
        own.stamp = channel.stamp(state, target, number)?;
        own.previous_stamp = channel.stamp(state, target, number.saturating_sub(1))?;
    }
    Ok(own)
}

/// Whether the other end remembers something that this one does not.
pub fn channel_disagrees(
    state: &dyn Read,
    source: PartitionId,
    other: &ChannelState,
) -> Result<bool> {
    let channel = channels::get(state, source)?;
    Ok(other.acknowledged > channel.taken || took_unknown(state, source, &channel, other)?)
}

/// Whether two stamps can be those of the same command.
pub(crate) const fn stamps_match(one: i64, other: i64) -> bool {
    one == other || one == 0 || other == 0
}

/// Whether the other end has taken a command that this one does not remember sending.
fn took_unknown(
    state: &dyn Read,
    source: PartitionId,
    channel: &Channel,
    other: &ChannelState,
) -> Result<bool> {
    Ok(other.taken > channel.sent
        || !stamps_match(
            channel.stamp(state, source, other.taken)?,
            other.taken_stamp,
        ))
}

/// Resynchronises both directions if the ends disagree.
pub(crate) fn reconcile(
    p: &mut Processing,
    source: PartitionId,
    other: &ChannelState,
) -> Result<()> {
    // No real number comes near the point at which counting on would overflow.
    let is_plausible = other.taken.max(other.acknowledged) < u64::MAX / 2;
    if !is_plausible || !channel_disagrees(p.txn, source, other)? {
        return Ok(());
    }
    let mut channel = channels::get(p.txn, source)?;
    if other.acknowledged > channel.taken {
        channel.taken = other.acknowledged;
        channel.taken_stamp = other.acknowledged_stamp;
        // The marker of a purge may be among the lost commands.
        channel.last_stale = channel.last_stale.min(channel.taken);
    }
    if took_unknown(p.txn, source, &channel, other)? {
        skip_numbers(p, source, &mut channel, other)?;
    }
    channels::set(p.txn, source, &channel);
    p.outcome.acknowledgements.push((source, channel.taken));
    let waiting = channel::undelivered(p.txn, source, RESEND_MAX)?;
    p.outcome.sends.extend(waiting);

    let loss = ChannelLoss {
        partition: source.0,
        detected_at: p.now(),
    };
    channels::set_loss(p.txn, &loss);
    // The other partition may still have definitions and subscriptions with keys of the lost work.
    let skipped = KEYS_SKIPPED_AFTER_LOSS + p.context.seed % KEYS_SKIPPED_AFTER_LOSS;
    let given = p.key_counter()?;
    keys::set_given(p.txn, given + skipped);
    growth::resume(p, source)
}

/// Moves the outbox above all numbers that either end has used. The receiver sees the gap, and
/// skips it.
fn skip_numbers(
    p: &mut Processing,
    target: PartitionId,
    channel: &mut Channel,
    other: &ChannelState,
) -> Result<()> {
    // Commands from before the loss that the receiver has taken must not be repeated.
    let mut delivered = channel.acknowledged;
    while delivered < channel.sent.min(other.taken)
        && channel.stamp(p.txn, target, delivered + 1)? <= other.taken_stamp
    {
        delivered += 1;
        channels::forget(p.txn, target, channel.slot(delivered));
    }
    let distance = channel.sent.max(other.taken) + 1 - delivered;
    channel.skipped += distance;
    channel.sent += distance;
    channel.acknowledged = delivered + distance;
    channel.acknowledged_stamp = p.now();
    Ok(())
}
