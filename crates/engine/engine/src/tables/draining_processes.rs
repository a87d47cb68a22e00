//! Deleted processes that other partitions may still have, because instances run there; stored only
//! on the deployment partition.
//!
//! **Invariant**: an entry exists until every partition has reported that its last instance has
//! ended.

use prost::Message;
use skep_protocol::{Key, PartitionId};
use skep_state::{Read, StateError, TableKey, Txn};

use super::{delete as delete_value, insert, keys_with_prefix, last_field, prefix, put, read};

/// A deleted process.
#[derive(Clone, PartialEq, Message)]
struct Draining {
    /// Partitions that have not reported yet.
    #[prost(uint32, repeated, tag = "1")]
    partitions: Vec<u32>,
    /// The search for its ended instances, if they are deleted at the end.
    #[prost(string, tag = "2")]
    history: String,
}

fn key(definition: Key) -> TableKey {
    TableKey::new(prefix::DRAINING_PROCESSES).i64(definition.0)
}

/// Stores a deleted process for which these partitions have to report.
pub(crate) fn begin(txn: &mut dyn Txn, definition: Key, partitions: u32, history: &str) {
    let draining = Draining {
        partitions: (1..=partitions).collect(),
        history: history.to_owned(),
    };
    insert(txn, &key(definition), &draining);
}

/// Whether some partition has yet to report.
pub(crate) fn contains(state: &dyn Read, definition: Key) -> Result<bool, StateError> {
    Ok(read::<Draining>(state, &key(definition))?.is_some())
}

/// The definitions for which some partition has yet to report.
pub(crate) fn all(state: &dyn Read) -> Result<Vec<Key>, StateError> {
    let keys = keys_with_prefix(state, &TableKey::new(prefix::DRAINING_PROCESSES))?;
    Ok(keys.iter().map(|key| last_field(key)).collect())
}

/// What the report of a partition changes.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Reported {
    /// Nothing: it was not awaited.
    Unknown,
    /// Other partitions still have the process.
    Waits,
    /// It was the last one. The search for the ended instances that are deleted now; empty if they
    /// stay.
    Gone(String),
}

/// Notes the report of a partition.
pub(crate) fn reported(
    txn: &mut dyn Txn,
    definition: Key,
    partition: PartitionId,
) -> Result<Reported, StateError> {
    let key = key(definition);
    let Some(mut draining) = read::<Draining>(txn, &key)? else {
        return Ok(Reported::Unknown);
    };
    let before = draining.partitions.len();
    draining.partitions.retain(|other| *other != partition.0);
    if draining.partitions.len() == before {
        return Ok(Reported::Unknown);
    }
    if draining.partitions.is_empty() {
        delete_value(txn, &key);
        return Ok(Reported::Gone(draining.history));
    }
    put(txn, &key, &draining);
    Ok(Reported::Waits)
}
