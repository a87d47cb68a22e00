//! Commands to other partitions: each is processed exactly once, in the order in which they were
//! sent.
//!
//! All communication between partitions uses this mechanism, so the protocols above it need no
//! retries, timeouts or duplicate detection of their own.
//!
//! - Commands from one partition to another are numbered from 1. [`send`] writes a command to the
//!   outbox in the state, in the transaction of the command that caused it, and also adds it to the
//!   outcome, so that it is sent as soon as the batch is applied.
//! - The receiver only accepts the next number ([`crate::processors::channel`]). It stores the
//!   number in the same transaction as the command's effects, and always acknowledges the last
//!   accepted number. Acknowledgements are cumulative.
//! - The sender deletes acknowledged commands. It sends the others again at intervals and after
//!   every change of leaders: [`targets_with_undelivered`], [`undelivered`].
//!
//! So envelopes may be lost, duplicated, delayed and reordered. Since outbox and numbers are part
//! of the state, a checkpoint is always consistent for a channel: the test `checkpoint_model` tries
//! every order of events.
//!
//! The outbox has no limit of its own. Each command in it was caused by something in the state that
//! has one. If a partition is unreachable for long, the fault has to be repaired; its commands must
//! not be lost.

use skep_protocol::{Command, OperationReference, PartitionId, RecordValue};
use skep_state::{Read, StateError};

use crate::behaviours::deployments;
use crate::limits::RESEND_BYTES_MAX;
use crate::outcome::Send;
use crate::processing::{Processing, Result};
use crate::tables::channels;

/// Sends a command to a partition; to this one, as a follow-up command. As in Zeebe, the client's
/// operation reference is not sent to other partitions.
pub(crate) fn send(p: &mut Processing, target: PartitionId, command: Command) -> Result<()> {
    let count = p.partition_count()?;
    assert!(
        (1..=count).contains(&target.0),
        "partition {target} is none of {count}"
    );
    if target == p.config.partition {
        p.follow_up(command);
        return Ok(());
    }
    let command = command
        .referred_to_as(OperationReference::NONE)
        .in_tenant(p.tenant.clone());
    let mut channel = channels::get(p.txn, target)?;
    channel.sent += 1;
    channels::set(p.txn, target, &channel);
    let stamp = p.now();
    channels::keep(
        p.txn,
        target,
        channel.slot(channel.sent),
        &without_content(&command),
        stamp,
    );
    p.outcome.sends.push(Send {
        target,
        number: channel.sent,
        command,
    });
    Ok(())
}

/// Like [`send`], but another partition gets the command after those of the follow-up commands.
pub(crate) fn defer(p: &mut Processing, target: PartitionId, command: Command) {
    match target == p.config.partition {
        true => p.follow_up(command),
        false => p
            .deferred
            .push((target, command.in_tenant(p.tenant.clone()))),
    }
}

/// Sends the deferred commands.
pub(crate) fn send_deferred(p: &mut Processing) -> Result<()> {
    for (target, command) in std::mem::take(&mut p.deferred) {
        let current = std::mem::replace(&mut p.tenant, command.tenant.clone());
        send(p, target, command)?;
        p.tenant = current;
    }
    Ok(())
}

/// Partitions that have not acknowledged all commands.
pub fn targets_with_undelivered(
    state: &dyn Read,
) -> std::result::Result<Vec<PartitionId>, StateError> {
    channels::unacknowledged(state)
}

/// The numbers of the commands that `target` has not acknowledged.
pub fn outbox(
    state: &dyn Read,
    target: PartitionId,
) -> std::result::Result<std::ops::Range<u64>, StateError> {
    let channel = channels::get(state, target)?;
    Ok(channel.acknowledged + 1..channel.sent + 1)
}

/// One of these commands.
pub fn outbox_command(
    state: &dyn Read,
    target: PartitionId,
    number: u64,
) -> std::result::Result<Command, StateError> {
    let slot = channels::get(state, target)?.slot(number);
    with_content(state, channels::kept(state, target, slot)?)
}

/// The oldest commands that `target` has not acknowledged, in order, up to `limit` and about
/// [`RESEND_BYTES_MAX`].
pub fn undelivered(
    state: &dyn Read,
    target: PartitionId,
    limit: usize,
) -> std::result::Result<Vec<Send>, StateError> {
    let numbers = outbox(state, target)?;
    let (mut sends, mut bytes) = (Vec::new(), 0);
    for number in numbers.take(limit) {
        let command = outbox_command(state, target, number)?;
        bytes += command.value.encoded_len();
        sends.push(Send {
            target,
            number,
            command,
        });
        if bytes >= RESEND_BYTES_MAX {
            break;
        }
    }
    Ok(sends)
}

/// Removes the resources of a deployment. They are in the state already, and the outbox must not
/// repeat them for each partition.
fn without_content(command: &Command) -> Command {
    let mut command = command.clone();
    if let RecordValue::Deployment(deployment) = &mut command.value {
        deployments::clear_content(deployment);
    }
    command
}

fn with_content(state: &dyn Read, mut command: Command) -> Result<Command> {
    if let RecordValue::Deployment(deployment) = &mut command.value {
        deployments::fill_content(state, command.key, deployment)?;
    }
    Ok(command)
}
