//! Follow-up commands that did not fit into their evaluation, by the position of their record. Each
//! is evaluated as an input of its own; those left by the same evaluation keep this order.

use skep_protocol::wire::Reader;
use skep_protocol::{Command, Position};
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{delete as delete_value, prefix, scan};

fn key(position: Position) -> TableKey {
    TableKey::new(prefix::CONTINUATIONS).i64(position.0)
}

/// Stores a command for a later evaluation.
pub(crate) fn create(txn: &mut dyn Txn, position: Position, command: &Command) {
    let mut bytes = Vec::with_capacity(command.value.encoded_len() + 16);
    command.encode(&mut bytes);
    txn.insert(key(position).as_bytes(), bytes);
}

/// The command at this position.
pub(crate) fn get(state: &dyn Read, position: Position) -> Result<Option<Command>, StateError> {
    let key = key(position);
    let Some(bytes) = state.get(key.as_bytes())? else {
        return Ok(None);
    };
    let command = Command::decode(&mut Reader::new(&bytes));
    command
        .map(Some)
        .map_err(|error| super::corrupt(key.as_bytes(), error))
}

/// Positions of the stored commands, oldest first, up to `limit`.
pub fn positions(state: &dyn Read, limit: usize) -> Result<Vec<Position>, StateError> {
    let mut found = Vec::new();
    scan(state, &TableKey::new(prefix::CONTINUATIONS), |key, _| {
        if found.len() == limit {
            return Ok(Visit::Stop);
        }
        found.push(Position(KeyReader::new(key).i64()));
        Ok(Visit::Next)
    })?;
    Ok(found)
}

/// Deletes a command when it is evaluated.
pub(crate) fn delete(txn: &mut dyn Txn, position: Position) {
    delete_value(txn, &key(position));
}
