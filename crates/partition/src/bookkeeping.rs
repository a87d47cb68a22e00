//! The replica's own progress, kept in the partition's state: epoch, sequence, position, time.
//!
//! These values change with every batch. A backup has them in its manifest instead of its chunks,
//! so that the chunks of an unchanged partition do not change.

use bytes::Bytes;
use prost::Message;
use skep_engine::tables::prefix;
use skep_protocol::{Epoch, Index, Position, Sequence};
use skep_state::{Op, Overlay, Read, StateError};

/// Key prefix of these values.
const PREFIX: u8 = 1;

/// Prefixes that a backup's chunks leave out, in order, because the manifest has their values.
pub const BOOKKEEPING_PREFIXES: [u8; 3] = [PREFIX, prefix::CHECKPOINT, prefix::BACKUPS];

/// Version of the tables that this release writes.
pub const STATE_VERSION: u32 = 1;

/// A partition's progress, the same on every replica.
#[derive(Clone, PartialEq, Message)]
pub struct Bookkeeping {
    /// Epoch of the current leader.
    #[prost(uint64, tag = "1")]
    pub epoch: u64,
    /// Sequence of its last batch.
    #[prost(uint64, tag = "2")]
    pub sequence: u64,
    /// Position of the last record.
    #[prost(int64, tag = "3")]
    pub position: i64,
    /// The partition's clock, in epoch milliseconds.
    #[prost(int64, tag = "4")]
    pub time: i64,
    /// Version of the tables.
    #[prost(uint32, tag = "5")]
    pub state_version: u32,
}

impl Bookkeeping {
    /// Version of the tables that this release writes.
    pub const VERSION: u32 = STATE_VERSION;

    /// Reads the progress from `state`; an empty state gives that of a new partition.
    pub fn read(state: &dyn Read) -> Result<Bookkeeping, StateError> {
        let Some(bytes) = state.get(&[PREFIX])? else {
            return Ok(Bookkeeping {
                state_version: STATE_VERSION,
                ..Bookkeeping::default()
            });
        };
        Bookkeeping::decode(bytes).map_err(|error| StateError::Corrupt {
            place: "the partition's bookkeeping".to_owned(),
            reason: error.to_string(),
            mend: "Restore the partition from a backup".to_owned(),
        })
    }

    /// Key and value to write into a restored store.
    pub fn to_pair(&self) -> (Vec<u8>, Vec<u8>) {
        (vec![PREFIX], self.encode_to_vec())
    }

    /// Writes the progress into the active layer.
    pub(crate) fn apply(&self, overlay: &mut Overlay) {
        overlay.apply([(
            Bytes::from_static(&[PREFIX]),
            Op::Put(self.encode_to_vec().into()),
        )]);
    }

    /// Epoch of the current leader.
    pub const fn epoch(&self) -> Epoch {
        Epoch(self.epoch)
    }

    /// Sequence of its last batch.
    pub const fn sequence(&self) -> Sequence {
        Sequence(self.sequence)
    }

    /// Position of the last record.
    pub const fn position(&self) -> Position {
        Position(self.position)
    }
}

/// Raft log id of the last entry in a store's state; each replica has its own.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct LocalPosition {
    /// Raft index.
    #[prost(uint64, tag = "1")]
    pub index: u64,
    /// Raft term.
    #[prost(uint64, tag = "2")]
    pub term: u64,
}

/// Index of the log entry after those in a store.
pub fn next_after(applied: LocalPosition) -> Index {
    // The first entry of all has index 0, and so does an empty store; but no leader has written
    // that entry.
    match applied == LocalPosition::default() {
        true => Index(0),
        false => Index(applied.index + 1),
    }
}

impl LocalPosition {
    /// Position of restored state. The log begins after it, so that a replica that lacks this state
    /// is not mistaken for one that only lacks log entries.
    pub const RESTORED: LocalPosition = LocalPosition { index: 1, term: 0 };

    /// Decodes the position from a store's metadata.
    pub fn read(meta: &[u8]) -> Result<LocalPosition, StateError> {
        LocalPosition::decode(meta).map_err(|error| StateError::Corrupt {
            place: "the store's applied log id".to_owned(),
            reason: error.to_string(),
            mend: "Restore the partition from a backup".to_owned(),
        })
    }

    /// Raft index.
    pub const fn raft_index(&self) -> Index {
        Index(self.index)
    }
}
