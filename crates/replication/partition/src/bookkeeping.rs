//! The replica's own progress, kept in the partition's state: epoch, sequence, position, time.
//!
//! These values change with every batch. A backup has them in its manifest instead of its chunks,
//! so that the chunks of an unchanged partition do not change.

use bytes::Bytes;
use prost::Message;
use skep_engine::tables::prefix;
use skep_protocol::{Epoch, FEATURE_LEVEL_KEY, FeatureLevel, Index, Position, Sequence};
use skep_state::{Layer, Op, Overlay, Read, StateError};

/// Key prefix of these values.
const PREFIX: u8 = 1;

/// Prefixes that a backup's chunks leave out, in order, because the manifest has their values.
pub const BOOKKEEPING_PREFIXES: [u8; 3] = [PREFIX, prefix::CHECKPOINT, prefix::BACKUPS];

const _: () = assert!(FEATURE_LEVEL_KEY[0] == PREFIX, "backups leave it out");

/// State version of a partition that has recorded no feature level.
const FIRST_STATE_VERSION: u32 = 1;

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
    /// The recorded feature level, or 1 if there is none. Every release refuses a state or a backup
    /// with a higher version than it knows.
    #[prost(uint32, tag = "5")]
    pub state_version: u32,
}

impl Bookkeeping {
    /// The highest state version that this release reads.
    pub const VERSION: u32 = FeatureLevel::LATEST.0;

    /// Reads the progress from `state`; an empty state gives that of a new partition.
    pub fn read(state: &dyn Read) -> Result<Bookkeeping, StateError> {
        let Some(bytes) = state.get(&[PREFIX])? else {
            return Ok(Bookkeeping {
                state_version: FIRST_STATE_VERSION,
                ..Bookkeeping::default()
            });
        };
        let mut read = Bookkeeping::decode(bytes).map_err(corrupt)?;
        read.adopt_level(state.get(&FEATURE_LEVEL_KEY)?.as_ref())?;
        Ok(read)
    }

    /// The partition's feature level.
    pub fn feature_level(&self) -> FeatureLevel {
        FeatureLevel(self.state_version).max(FeatureLevel::UNRECORDED)
    }

    /// Adopts the feature level among replayed writes that are not in the state yet.
    pub fn adopt_level_of(&mut self, writes: &Layer) -> Result<(), StateError> {
        let first = writes.iter().next();
        let write = first.filter(|(key, _)| key[..] == FEATURE_LEVEL_KEY);
        self.adopt_level(write.and_then(|(_, op)| op.value()))
    }

    /// Raises the state version to the value of [`FEATURE_LEVEL_KEY`].
    pub(crate) fn adopt_level(&mut self, value: Option<&Bytes>) -> Result<(), StateError> {
        if let Some(value) = value {
            let level = FeatureLevel::decode(value).map_err(corrupt)?;
            self.state_version = self.state_version.max(level.0);
        }
        Ok(())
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

fn corrupt(error: impl std::fmt::Display) -> StateError {
    StateError::Corrupt {
        place: "the partition's bookkeeping".to_owned(),
        reason: error.to_string(),
        mend: "Restore the partition from a backup".to_owned(),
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
