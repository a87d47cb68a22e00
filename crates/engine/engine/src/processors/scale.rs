//! SCALE: adds partitions to a running cluster (docs/internals/growth.md).
//!
//! **Invariants**
//! - The global state does not change from the growth until the last piece is sent. Later changes
//!   follow that piece in the channels.
//! - A new partition asks for each piece, so the outbox has one at a time.
//! - One growth runs at a time, and no purge runs with it.

mod events;

use skep_protocol::routing::{DEPLOYMENT_PARTITION, message_partition};
use skep_protocol::values::Scale;
use skep_protocol::{
    CheckpointId, Command, Growth, Intent, Key, MessageIntent, PartitionId, Position, RecordValue,
    Rejection, RejectionType, ScaleIntent,
};

use crate::behaviours::{distribution, growth as steps};
use crate::limits::GROWN_PARTITIONS_MAX;
use crate::processing::{Processing, Result};
use crate::remembered::Remembered;
use crate::tables::checkpoint::{self, Checkpoint};
use crate::tables::growth::{self, Progress};
use crate::tables::{added_partition, prefix};

/// Evaluates a SCALE command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let (Intent::Scale(intent), RecordValue::Scale(value)) = (command.intent, &command.value)
    else {
        unreachable!("a SCALE command carries a scale");
    };
    match (intent, p.config.partition == DEPLOYMENT_PARTITION) {
        (ScaleIntent::ScaleUp, true) => scale_up(p, command, value.desired_partition_count),
        (ScaleIntent::RequestPiece, true) => send_piece(p, value),
        (ScaleIntent::Confirm, true) => confirmed(p, value.partition_id),
        (ScaleIntent::Announce, false) => announced(p, value),
        (ScaleIntent::BeginCopy, false) => steps::report(p),
        (ScaleIntent::StorePiece, false) => store_piece(p, value),
        _ => {
            let reason = format!(
                "Expected to add partitions through partition 1, but partition {} got {}",
                p.config.partition,
                command.intent.name()
            );
            p.reject(command, Rejection::invalid_argument(reason));
            Ok(())
        }
    }
}

/// Refuses a global change during the copy, and what a gateway has hashed over the wrong number of
/// partitions. Returns whether it did. Like other backpressure, holding back writes no record.
pub(crate) fn refuses(p: &mut Processing, command: &Command) -> Result<bool> {
    if let Some(rejection) = misrouted(p, command)? {
        p.reject(command, rejection);
        return Ok(true);
    }
    if !command.intent.changes_global_state() {
        return Ok(false);
    }
    let progress = growth::progress(p.txn)?;
    // A purge would drop the last pieces and the confirmations that are on their way.
    let awaited = match command.intent {
        Intent::Purge(_) => &progress.unconfirmed,
        _ => &progress.copying,
    };
    if awaited.is_empty() {
        return Ok(false);
    }
    let reason = format!(
        "Partitions are being added, and changes for all partitions wait until partitions {:?} have answered. \
         Nothing was changed. Try again in a moment; if this persists, check that every partition has a leader",
        progress.unconfirmed
    );
    p.leave_no_trace();
    if let Some(request) = p.request {
        let rejection = Rejection::new(RejectionType::ResourceExhausted, reason);
        p.respond_to(request, Err(rejection));
    }
    Ok(true)
}

fn misrouted(p: &mut Processing, command: &Command) -> Result<Option<Rejection>> {
    let hashed = match &command.value {
        RecordValue::Message(it) if command.intent == MessageIntent::Publish.into() => {
            &it.correlation_key
        }
        RecordValue::MessageCorrelation(it) => &it.correlation_key,
        RecordValue::ProcessInstanceCreation(it)
            if p.config.has_unique_business_ids
                && !it.business_id.is_empty()
                && it.past.is_empty() =>
        {
            &it.business_id
        }
        _ => return Ok(None),
    };
    let (own, spread) = (p.config.partition, p.config.message_partitions);
    // Without added partitions, there is only one count to hash over.
    if p.partition_count()? == spread {
        return Ok(None);
    }
    let right = message_partition(hashed, spread);
    Ok((right != own).then(|| {
        Rejection::invalid_state(format!(
            "Expected '{hashed}' on partition {right}, because correlation keys and business ids are spread over the \
             first {spread} partitions, but it was sent to partition {own}. Upgrade or restart the gateway, and try again"
        ))
    }))
}

/// Begins a growth unless the cluster has that count or another growth runs, and answers with the
/// progress.
fn scale_up(p: &mut Processing, command: &Command, wanted: u32) -> Result<()> {
    if wanted > GROWN_PARTITIONS_MAX {
        let reason = format!("Expected at most {GROWN_PARTITIONS_MAX} partitions, not {wanted}");
        p.reject(command, Rejection::invalid_argument(reason));
        return Ok(());
    }
    let mut progress = growth::progress(p.txn)?;
    if progress.unconfirmed.is_empty() && wanted > p.partition_count()? {
        progress = begin(p, wanted)?;
    } else {
        p.leave_no_trace();
    }
    let intent = match progress.unconfirmed.is_empty() {
        true => ScaleIntent::ScaledUp,
        false => ScaleIntent::ScalingUp,
    };
    let status = Scale {
        desired_partition_count: p.partition_count()?,
        ..status(p, &progress)?
    };
    p.respond(Key::NONE, intent, status);
    Ok(())
}

fn status(p: &Processing, progress: &Progress) -> Result<Scale> {
    Ok(Scale {
        unconfirmed: progress.unconfirmed.clone(),
        ..steps::value(p)?
    })
}

fn raise_count(p: &mut Processing, growth: Growth) {
    growth::set_latest(p.txn, growth);
    p.remembered.partition_count = None;
}

fn begin(p: &mut Processing, partition_count: u32) -> Result<Progress> {
    let previous_count = p.partition_count()?;
    let growth = Growth {
        partition_count,
        previous_count,
    };
    raise_count(p, growth);
    let progress = Progress {
        unconfirmed: (2..=partition_count).collect(),
        copying: (previous_count + 1..=partition_count).collect(),
    };
    growth::set_progress(p.txn, &progress);
    p.event(Key::NONE, ScaleIntent::ScalingUp, status(p, &progress)?);
    for other in distribution::others(p)? {
        steps::announce(p, other)?;
    }
    steps::begin_copies(p, &progress)?;
    Ok(progress)
}

/// Stores the count of a command from partition 1, if it is news. Returns the position of the event.
fn learn(p: &mut Processing, value: &Scale) -> Result<Option<Position>> {
    let growth = Growth {
        partition_count: value.desired_partition_count,
        previous_count: value.previous_partition_count,
    };
    if growth::partition_count(p.txn)? >= Some(growth.partition_count) {
        return Ok(None);
    }
    raise_count(p, growth);
    if p.config.partition.0 > growth.previous_count {
        growth::await_piece(p.txn, &[]);
    }
    Ok(Some(p.event(
        Key::NONE,
        ScaleIntent::Announced,
        steps::value(p)?,
    )))
}

fn announced(p: &mut Processing, value: &Scale) -> Result<()> {
    let learned = learn(p, value)?;
    if !growth::is_awaiting(p.txn)? {
        return steps::report(p);
    }
    let Some(position) = learned else {
        return Ok(());
    };
    let inherited = Checkpoint {
        id: CheckpointId {
            number: value.checkpoint_id,
            base: value.checkpoint_base,
        },
        generation: value.generation,
        position,
    };
    inherit(p, inherited)
}

/// Takes over a checkpoint from before the growth without a backup: this partition is no part of it.
fn inherit(p: &mut Processing, inherited: Checkpoint) -> Result<()> {
    let own = checkpoint::latest(p.txn)?;
    if (inherited.generation, inherited.id) > (own.generation, own.id) {
        checkpoint::set(p.txn, inherited);
    }
    Ok(())
}

fn send_piece(p: &mut Processing, request: &Scale) -> Result<()> {
    let mut progress = growth::progress(p.txn)?;
    let target = request.partition_id;
    if !progress.copying.contains(&target) || !steps::may_copy(p, &progress)? {
        return Ok(());
    }
    let piece = added_partition::piece(p.txn, &request.from)?;
    if piece.next.is_none() {
        progress.copying.retain(|other| *other != target);
        growth::set_progress(p.txn, &progress);
    }
    let piece = Scale {
        from: request.from.clone(),
        next: piece.next,
        pairs: piece.pairs,
        ..steps::value(p)?
    };
    steps::send(p, PartitionId(target), ScaleIntent::StorePiece, piece)
}

fn store_piece(p: &mut Processing, piece: &Scale) -> Result<()> {
    // A partition that has lost its state has lost the announcement too.
    learn(p, piece)?;
    // Another piece answers a repeated request.
    if growth::awaited_piece(p.txn)?.as_ref() != Some(&piece.from) {
        return Ok(());
    }
    let tenant = p.tenant.clone();
    for pair in &piece.pairs {
        added_partition::store(p.txn, pair)?;
        events::write(p, pair)?;
        p.outcome.sets_clock |= pair.key == [prefix::CLOCK];
    }
    p.tenant = tenant;
    *p.remembered = Remembered::default();
    match &piece.next {
        Some(next) => growth::await_piece(p.txn, next),
        None => {
            growth::end_waiting(p.txn);
            p.event(Key::NONE, ScaleIntent::Copied, steps::value(p)?);
        }
    }
    steps::report(p)
}

fn confirmed(p: &mut Processing, partition: u32) -> Result<()> {
    let mut progress = growth::progress(p.txn)?;
    if !progress.unconfirmed.contains(&partition) {
        return Ok(());
    }
    let is_copying = steps::may_copy(p, &progress)?;
    progress.unconfirmed.retain(|other| *other != partition);
    progress.copying.retain(|other| *other != partition);
    growth::set_progress(p.txn, &progress);
    let status = status(p, &progress)?;
    let confirmation = Scale {
        partition_id: partition,
        ..status.clone()
    };
    p.event(Key::NONE, ScaleIntent::Confirmed, confirmation);
    if progress.unconfirmed.is_empty() {
        p.event(Key::NONE, ScaleIntent::ScaledUp, status);
    } else if !is_copying {
        steps::begin_copies(p, &progress)?;
    }
    Ok(())
}
