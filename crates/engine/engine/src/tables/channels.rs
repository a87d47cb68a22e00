//! The channels to and from other partitions, and the commands that are not acknowledged yet.
//!
//! **Invariants**
//! - `acknowledged <= sent`, and the outbox contains exactly the commands `acknowledged + 1 ..=
//!   sent` for a target.
//! - No number but `last_stale` ever decreases.

use prost::Message;
use skep_protocol::wire::Reader;
use skep_protocol::{Command, PartitionId};
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete, insert, prefix, put, read, scan};

/// Progress of a channel, in both directions.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(crate) struct Channel {
    /// Number of the last sent command; 0 before the first.
    #[prost(uint64, tag = "1")]
    pub sent: u64,
    /// The other partition has processed all commands up to this number.
    #[prost(uint64, tag = "2")]
    pub acknowledged: u64,
    /// Number of the last processed command from the other partition; 0 before the first.
    #[prost(uint64, tag = "3")]
    pub taken: u64,
    /// Commands up to this number were sent before the latest purge, and are dropped. It is
    /// `u64::MAX` until the other partition's marker arrives.
    #[prost(uint64, tag = "4")]
    pub last_stale: u64,
    /// The [stamp](skep_protocol::ChannelState) of command `acknowledged`.
    #[prost(int64, tag = "5")]
    pub acknowledged_stamp: i64,
    /// The stamp of command `taken`.
    #[prost(int64, tag = "6")]
    pub taken_stamp: i64,
    /// Numbers that were left out after losses.
    #[prost(uint64, tag = "7")]
    pub skipped: u64,
}

/// A disagreement with another partition: one of the two has lost committed state.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct ChannelLoss {
    /// The other partition.
    #[prost(uint32, tag = "1")]
    pub partition: u32,
    /// When it was detected, in epoch milliseconds.
    #[prost(int64, tag = "2")]
    pub detected_at: i64,
}

#[derive(Clone, PartialEq, Message)]
struct Unacknowledged {
    #[prost(bytes = "vec", tag = "1")]
    command: Vec<u8>,
    #[prost(int64, tag = "2")]
    stamp: i64,
}

/// Reads an [`Unacknowledged`] without copying its command.
#[derive(Clone, PartialEq, Message)]
struct Stamped {
    #[prost(int64, tag = "2")]
    stamp: i64,
}

fn channel_key(partition: PartitionId) -> TableKey {
    TableKey::new(prefix::CHANNELS).u32(partition.0)
}

fn outbox_key(target: PartitionId, slot: u64) -> TableKey {
    TableKey::new(prefix::OUTBOX).u32(target.0).u64(slot)
}

/// The channel to a partition; a new one if nothing was exchanged yet.
pub(crate) fn get(state: &dyn Read, partition: PartitionId) -> Result<Channel, StateError> {
    Ok(read(state, &channel_key(partition))?.unwrap_or_default())
}

/// Stores the progress of a channel.
pub(crate) fn set(txn: &mut dyn Txn, partition: PartitionId, channel: &Channel) {
    assert!(
        channel.acknowledged <= channel.sent,
        "{channel:?} to partition {partition} is ahead of itself"
    );
    put(txn, &channel_key(partition), channel);
}

/// Partitions that have not acknowledged all commands.
pub(crate) fn unacknowledged(state: &dyn Read) -> Result<Vec<PartitionId>, StateError> {
    let mut found = Vec::new();
    scan(state, &TableKey::new(prefix::CHANNELS), |key, value| {
        let channel: Channel = decode(key, value)?;
        if channel.acknowledged < channel.sent {
            found.push(PartitionId(KeyReader::new(key).u32()));
        }
        Ok(Visit::Next)
    })?;
    Ok(found)
}

/// Stores a command until it is acknowledged.
pub(crate) fn keep(
    txn: &mut dyn Txn,
    target: PartitionId,
    slot: u64,
    command: &Command,
    stamp: i64,
) {
    let mut bytes = Vec::with_capacity(command.value.encoded_len() + 16);
    command.encode(&mut bytes);
    insert(
        txn,
        &outbox_key(target, slot),
        &Unacknowledged {
            command: bytes,
            stamp,
        },
    );
}

/// An unacknowledged command.
pub(crate) fn kept(
    state: &dyn Read,
    target: PartitionId,
    slot: u64,
) -> Result<Command, StateError> {
    let key = outbox_key(target, slot);
    let corrupt = |reason: String| {
        StateError::Corrupt {
        place: format!("command {slot} for partition {target} in the outbox"),
        reason,
        mend: "Restore the partition from a backup, or remove this replica's data so that it is fetched again".to_owned(),
    }
    };
    let kept: Unacknowledged =
        read(state, &key)?.ok_or_else(|| corrupt("it is missing".to_owned()))?;
    Command::decode(&mut Reader::new(&kept.command)).map_err(|error| corrupt(error.to_string()))
}

/// Deletes an acknowledged command.
pub(crate) fn forget(txn: &mut dyn Txn, target: PartitionId, slot: u64) {
    delete(txn, &outbox_key(target, slot));
}

impl Channel {
    /// The place of a command in the outbox. It stays the same when numbers are skipped, because an
    /// outbox can be too large to be rewritten in one transaction.
    pub const fn slot(&self, number: u64) -> u64 {
        number.saturating_sub(self.skipped)
    }

    /// The stamp of a command to `target`; 0 if it is not known.
    pub fn stamp(
        &self,
        state: &dyn Read,
        target: PartitionId,
        number: u64,
    ) -> Result<i64, StateError> {
        if number == self.acknowledged {
            return Ok(self.acknowledged_stamp);
        }
        if !(self.acknowledged..=self.sent).contains(&number) {
            return Ok(0);
        }
        let kept: Option<Stamped> = read(state, &outbox_key(target, self.slot(number)))?;
        Ok(kept.map_or(0, |kept| kept.stamp))
    }
}

/// The latest loss that a channel of this partition has detected.
pub fn channel_loss(state: &dyn Read) -> Result<Option<ChannelLoss>, StateError> {
    read(state, &TableKey::new(prefix::CHANNEL_LOSS))
}

/// Records a loss.
pub(crate) fn set_loss(txn: &mut dyn Txn, loss: &ChannelLoss) {
    put(txn, &TableKey::new(prefix::CHANNEL_LOSS), loss);
}
