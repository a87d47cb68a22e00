//! What an added partition begins with: the global state, as partition 1 has it. A restore filters
//! partition 1's pairs with [`takes`]; a running cluster copies them in pieces.
//!
//! **Invariants**
//! - Both ways give the same pairs.
//! - These are what the global changes would have left on the new partition, but for the keys of
//!   subscriptions of start events, which are partition 1's. Timer start events belong to
//!   partition 1 alone.

use skep_protocol::values::{self, GlobalPair, SignalSubscription};
use skep_protocol::{Key, RecordValue};
use skep_state::{Read, StateError, Txn, Visit};

use super::{Scope, decode, prefix, processes, scan_range, scope, signal_subscriptions};
use crate::limits::{PIECE_BYTES_MAX, PIECE_KEYS_MAX};

/// Whether a pair of partition 1 belongs to it.
///
/// # Errors
/// If the value is damaged.
pub fn takes(key: &[u8], value: &[u8]) -> Result<bool, StateError> {
    Ok(match key.first().copied().and_then(scope) {
        Some(Scope::Global) => true,
        Some(Scope::GlobalForStartEvents) => {
            let subscription: SignalSubscription = decode(key, value)?;
            signal_subscriptions::is_of_start_event(&subscription)
        }
        Some(Scope::Local) | None => false,
    })
}

/// Whether it takes anything of a table.
pub const fn is_taken(table: u8) -> bool {
    !matches!(scope(table), Some(Scope::Local) | None)
}

/// Completes the state after all pairs were taken.
///
/// # Errors
/// If the state cannot be read.
pub fn complete(txn: &mut dyn Txn) -> Result<(), StateError> {
    processes::keep_listed(txn)?;
    signal_subscriptions::note_owners(txn)
}

/// A part of the global state that needs no completion.
#[derive(Debug, Default)]
pub(crate) struct Piece {
    pub pairs: Vec<GlobalPair>,
    /// The key at which the next piece begins; `None` after the last.
    pub next: Option<Vec<u8>>,
}

/// A stored definition that has a resource.
pub(crate) struct Deployed {
    pub value: RecordValue,
    deployment: Key,
    resource_name: String,
}

/// The definition in a pair, if its table has definitions with resources.
pub(crate) fn deployed(key: &[u8], value: &[u8]) -> Result<Option<Deployed>, StateError> {
    macro_rules! decoded {
        ($type:ty) => {{
            let definition: $type = decode(key, value)?;
            Some(Deployed {
                deployment: Key(definition.deployment_key),
                resource_name: definition.resource_name.clone(),
                value: definition.into(),
            })
        }};
    }
    Ok(match key.first() {
        Some(&prefix::PROCESSES) => decoded!(values::Process),
        Some(&prefix::DECISION_REQUIREMENTS) => decoded!(values::DecisionRequirements),
        Some(&prefix::FORMS) => decoded!(values::Form),
        Some(&prefix::PLAIN_RESOURCES) => decoded!(values::Resource),
        _ => None,
    })
}

/// Reads the piece that begins at a key.
///
/// Resources come with their definitions. Their own table changes during the copy, since it also
/// serves the definitions that drain on partition 1.
pub(crate) fn piece(state: &dyn Read, from: &[u8]) -> Result<Piece, StateError> {
    let mut piece = Piece::default();
    let (mut keys, mut bytes) = (0, 0);
    let tables = from.first().copied().unwrap_or(0)..u8::MAX;
    for table in tables.filter(|table| is_taken(*table) && *table != prefix::RESOURCES) {
        scan_range(state, from.max(&[table]), &[table + 1], |key, value| {
            if keys >= PIECE_KEYS_MAX || bytes >= PIECE_BYTES_MAX {
                piece.next = Some(key.to_vec());
                return Ok(Visit::Stop);
            }
            keys += 1;
            if let Some(pair) = copy_of(state, key, value)? {
                bytes += pair.key.len() + pair.value.len() + pair.resource.len();
                piece.pairs.push(pair);
            }
            Ok(Visit::Next)
        })?;
        if piece.next.is_some() {
            break;
        }
    }
    Ok(piece)
}

fn copy_of(state: &dyn Read, key: &[u8], value: &[u8]) -> Result<Option<GlobalPair>, StateError> {
    if !takes(key, value)? {
        return Ok(None);
    }
    let resource = match deployed(key, value)? {
        Some(it) if matches!(&it.value, RecordValue::Process(it) if it.is_deleting) => {
            return Ok(None);
        }
        Some(it) => processes::resource(state, it.deployment, &it.resource_name)?,
        None => None,
    };
    Ok(Some(GlobalPair {
        key: key.to_vec(),
        value: value.to_vec(),
        resource: resource.unwrap_or_default(),
    }))
}

/// Stores a pair of a piece, with what is derived from it.
pub(crate) fn store(txn: &mut dyn Txn, pair: &GlobalPair) -> Result<(), StateError> {
    txn.put(&pair.key, pair.value.clone());
    if let Some(it) = deployed(&pair.key, &pair.value)? {
        processes::use_resource(txn, it.deployment, &it.resource_name, &pair.resource)?;
    }
    if pair.key.first() == Some(&prefix::SIGNAL_SUBSCRIPTIONS) {
        signal_subscriptions::note_owner(txn, &pair.key, &pair.value)?;
    }
    Ok(())
}
