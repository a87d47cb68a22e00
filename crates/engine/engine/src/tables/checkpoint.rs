//! The latest checkpoint of the partition.
//!
//! **Invariant**: the pair of generation and id only increases; earlier checkpoints are not kept.

use prost::Message;
use skep_protocol::{CheckpointId, Position};
use skep_state::{Read, StateError, TableKey, Txn};

use super::{prefix, put, read};

/// A checkpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Checkpoint {
    /// Its id; [`CheckpointId::NONE`] before the first.
    pub id: CheckpointId,
    /// Position of its CREATED record; [`Position::NONE`] before the first.
    pub position: Position,
    /// How often the backup state was reset. Each generation begins without a checkpoint.
    pub generation: u64,
}

impl Checkpoint {
    /// Key and value to write into a restored store.
    pub fn to_pair(&self) -> (Vec<u8>, Vec<u8>) {
        (key().as_bytes().to_vec(), self.stored().encode_to_vec())
    }

    const fn stored(&self) -> Stored {
        Stored {
            id: self.id.number,
            position: self.position.0,
            generation: self.generation,
            base: self.id.base,
        }
    }
}

#[derive(Clone, PartialEq, Message)]
struct Stored {
    #[prost(sint64, tag = "1")]
    id: i64,
    #[prost(sint64, tag = "2")]
    position: i64,
    #[prost(uint64, tag = "3")]
    generation: u64,
    #[prost(uint32, tag = "4")]
    base: u32,
}

fn key() -> TableKey {
    TableKey::new(prefix::CHECKPOINT)
}

/// The latest checkpoint. Before the first one, id and position are `NONE`.
pub fn latest(state: &dyn Read) -> Result<Checkpoint, StateError> {
    let stored: Option<Stored> = read(state, &key())?;
    Ok(match stored {
        Some(stored) => Checkpoint {
            id: CheckpointId {
                number: stored.id,
                base: stored.base,
            },
            position: Position(stored.position),
            generation: stored.generation,
        },
        None => Checkpoint {
            id: CheckpointId::NONE,
            position: Position::NONE,
            generation: 0,
        },
    })
}

/// Sets the latest checkpoint.
pub(crate) fn set(txn: &mut dyn Txn, checkpoint: Checkpoint) {
    put(txn, &key(), &checkpoint.stored());
}
