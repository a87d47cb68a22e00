//! The writes of archived batches, for state that no replica owns: that of a restore or a standby.

use bytes::Bytes;
use prost::Message;
use skep_engine::tables::{added_partition, prefix};
use skep_protocol::{DecodeError, FEATURE_LEVEL_KEY, LogEntry, WriteOp};
use skep_state::{FlushTicket, KeyBytes, Layer, Op, Read, StateError};

use crate::into_layer;

/// Adds the writes of a batch to a layer. A partition that `is_added` to the cluster takes only its
/// part of a batch of partition 1.
pub fn fold_batch(layer: &mut Layer, entry: &[u8], is_added: bool) -> Result<(), DecodeError> {
    for (key, op) in LogEntry::changes(entry, |key| KeyBytes::from(key))?.writes {
        // The restored state has the checkpoint of its backup, and no running backups. A later
        // checkpoint may be missing in other partitions, which would then take it for a new one.
        let is_of_backup = matches!(key.first(), Some(&(prefix::CHECKPOINT | prefix::BACKUPS)));
        if !is_of_backup && (!is_added || is_taken(&key, &op)?) {
            layer.write(key, into_layer(op));
        }
    }
    Ok(())
}

fn is_taken(key: &[u8], op: &WriteOp) -> Result<bool, DecodeError> {
    match op {
        // What it takes may need this level.
        _ if key == FEATURE_LEVEL_KEY => Ok(true),
        WriteOp::Insert(value) | WriteOp::Put(value) => added_partition::takes(key, value)
            .map_err(|error| DecodeError::invalid("write", error.to_string())),
        WriteOp::Delete => Ok(key.first().copied().is_some_and(added_partition::is_taken)),
    }
}

#[derive(Message)]
struct Writes {
    #[prost(message, repeated, tag = "1")]
    writes: Vec<Write>,
}

#[derive(Message)]
struct Write {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "bytes", optional, tag = "2")]
    value: Option<Bytes>,
}

/// Encodes the layer that was just frozen in `state`.
pub fn encode_frozen(state: &dyn Read, ticket: &FlushTicket) -> Result<Bytes, StateError> {
    let mut writes = Vec::new();
    for key in ticket.keys() {
        let (key, value) = (key.to_vec(), state.get(key)?);
        writes.push(Write { key, value });
    }
    Ok(Writes { writes }.encode_to_vec().into())
}

/// Decodes a layer, which can be applied whether or not the store has it already.
pub fn decode_frozen(bytes: Bytes) -> Result<Layer, prost::DecodeError> {
    let mut layer = Layer::default();
    for Write { key, value } in Writes::decode(bytes)?.writes {
        layer.write(&key[..], value.map_or(Op::Delete, Op::Put));
    }
    Ok(layer)
}
