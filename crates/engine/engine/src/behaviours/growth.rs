//! What the partitions send each other during a growth (docs/internals/growth.md).
//!
//! **Invariant**: every command here may be repeated, which is how a growth continues after a
//! channel has lost some.

use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::Scale;
use skep_protocol::{Command, Key, PartitionId, ScaleIntent};

use crate::behaviours::channel;
use crate::processing::{Processing, Result};
use crate::tables::checkpoint;
use crate::tables::growth::{self, Progress};

/// The latest growth, as this partition tells it.
pub(crate) fn value(p: &Processing) -> Result<Scale> {
    let latest = growth::latest(p.txn)?.unwrap_or_default();
    Ok(Scale {
        desired_partition_count: latest.partition_count,
        previous_partition_count: latest.previous_count,
        partition_id: p.config.partition.0,
        ..Scale::default()
    })
}

pub(crate) fn send(
    p: &mut Processing,
    target: PartitionId,
    intent: ScaleIntent,
    value: Scale,
) -> Result<()> {
    channel::send(p, target, Command::new(Key::NONE, intent, value))
}

/// Tells a partition the new count.
pub(crate) fn announce(p: &mut Processing, target: PartitionId) -> Result<()> {
    let latest = checkpoint::latest(p.txn)?;
    let announcement = Scale {
        checkpoint_id: latest.id.number,
        checkpoint_base: latest.id.base,
        generation: latest.generation,
        ..value(p)?
    };
    send(p, target, ScaleIntent::Announce, announcement)
}

/// Whether all old partitions know the count. Until then their signals and batch operations would
/// miss the instances of a new partition, so it gets no piece.
pub(crate) fn may_copy(p: &Processing, progress: &Progress) -> Result<bool> {
    let previous = value(p)?.previous_partition_count;
    Ok(progress.unconfirmed.iter().all(|id| *id > previous))
}

/// Lets the new partitions ask for their pieces, if it is time.
pub(crate) fn begin_copies(p: &mut Processing, progress: &Progress) -> Result<()> {
    if may_copy(p, progress)? {
        for &target in &progress.copying {
            send(p, PartitionId(target), ScaleIntent::BeginCopy, value(p)?)?;
        }
    }
    Ok(())
}

/// Asks partition 1 for the awaited piece, or confirms that nothing is awaited.
pub(crate) fn report(p: &mut Processing) -> Result<()> {
    let (intent, from) = match growth::awaited_piece(p.txn)? {
        Some(from) => (ScaleIntent::RequestPiece, from),
        None => (ScaleIntent::Confirm, Vec::new()),
    };
    send(p, DEPLOYMENT_PARTITION, intent, Scale { from, ..value(p)? })
}

/// Repeats what the channel with a partition may have lost. A stalled copy would hold back all
/// global changes.
pub(crate) fn resume(p: &mut Processing, other: PartitionId) -> Result<()> {
    if other == DEPLOYMENT_PARTITION && growth::is_awaiting(p.txn)? {
        return report(p);
    }
    let progress = growth::progress(p.txn)?;
    if progress.unconfirmed.contains(&other.0) {
        announce(p, other)?;
        begin_copies(p, &progress)?;
    }
    Ok(())
}
