//! Batch operations: what they do, this partition's part, its items, and on the partition that has
//! created an operation the progress of all partitions.
//!
//! **Invariants**
//! - A partition has an operation from the creation until its part has ended and it has no totals.
//!   Items exist only while the part does.
//! - The totals exist on the creating partition until the last partition has ended its part, or the
//!   operation is cancelled. While they exist, the operation can be suspended, resumed and
//!   cancelled.

use prost::Message;
use skep_protocol::values::{
    BatchOperationCreation, BatchOperationError, BatchOperationItem,
    BatchOperationPartitionLifecycle, HistoryDeletion,
};
use skep_protocol::{Key, PartitionId};
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete, insert, prefix, put, read, scan, scan_range};

/// What a partition does with its items now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum Phase {
    /// It collects them.
    Collecting = 0,
    /// It executes them, one after the other.
    Executing = 1,
    /// It drops those that are left.
    Dropping = 2,
    /// It waits for the past state of each, which its leader reads from the log archive.
    Rewinding = 3,
}

/// How far a partition is with a batch operation.
#[derive(Clone, Copy, PartialEq, Message)]
pub struct Part {
    /// What it does now.
    #[prost(enumeration = "Phase", tag = "1")]
    pub phase: i32,
    /// Whether no item begins.
    #[prost(bool, tag = "2")]
    pub is_suspended: bool,
    /// Whether a command to execute the next item is on its way.
    #[prost(bool, tag = "3")]
    pub is_running: bool,
    /// The last item collected.
    #[prost(int64, tag = "4")]
    pub last_collected: i64,
    /// The last item that had its turn.
    #[prost(int64, tag = "5")]
    pub last_executed: i64,
    /// Number of items.
    #[prost(uint64, tag = "6")]
    pub total: u64,
    /// How many of them are completed.
    #[prost(uint64, tag = "7")]
    pub completed: u64,
    /// How many of them have failed.
    #[prost(uint64, tag = "8")]
    pub failed: u64,
    /// When it last reported its progress, in epoch milliseconds.
    #[prost(int64, tag = "9")]
    pub reported_at: i64,
}

/// The progress of all partitions.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Totals {
    #[prost(bool, tag = "1")]
    pub is_suspended: bool,
    /// The partitions that have reported.
    #[prost(message, repeated, tag = "2")]
    pub parts: Vec<Reported>,
    /// Why partitions cannot take part.
    #[prost(message, repeated, tag = "3")]
    pub errors: Vec<BatchOperationError>,
    /// The deleted definition whose history the items are.
    #[prost(message, optional, boxed, tag = "4")]
    pub history_of: Option<Box<HistoryDeletion>>,
    /// Its tenant.
    #[prost(string, tag = "5")]
    pub tenant: String,
}

/// What a partition has reported last.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Reported {
    #[prost(uint32, tag = "1")]
    pub partition: u32,
    #[prost(bool, tag = "2")]
    pub has_ended: bool,
    #[prost(uint64, tag = "3")]
    pub total: u64,
    #[prost(uint64, tag = "4")]
    pub completed: u64,
    #[prost(uint64, tag = "5")]
    pub failed: u64,
}

fn by_key(table: u8, operation: Key) -> TableKey {
    TableKey::new(table).i64(operation.0)
}

/// A batch operation for which this partition still has to collect items.
#[derive(Debug, Clone, PartialEq)]
pub struct Uncollected {
    /// The batch operation.
    pub operation: Key,
    /// What it does.
    pub creation: BatchOperationCreation,
    /// The last item collected; 0 before the first.
    pub after: Key,
    /// Whether it may change nothing at present.
    pub is_suspended: bool,
}

/// The batch operations for which this partition still has to collect items, oldest first, up to
/// `limit`.
///
/// # Errors
/// If the state cannot be read.
pub fn uncollected(state: &dyn Read, limit: usize) -> Result<Vec<Uncollected>, StateError> {
    in_phase(state, Phase::Collecting, limit)
}

/// The same for any phase.
///
/// # Errors
/// If the state cannot be read.
pub fn in_phase(
    state: &dyn Read,
    phase: Phase,
    limit: usize,
) -> Result<Vec<Uncollected>, StateError> {
    let mut found = Vec::new();
    let table = TableKey::new(prefix::BATCH_OPERATION_PARTS);
    scan(state, &table, |key, value| {
        if found.len() == limit {
            return Ok(Visit::Stop);
        }
        let part: Part = decode(key, value)?;
        if part.phase() == phase {
            found.push((Key(KeyReader::new(key).i64()), part));
        }
        Ok(Visit::Next)
    })?;
    let with_creation = found.into_iter().filter_map(|(operation, part)| {
        let creation = get(state, operation).transpose()?;
        Some(creation.map(|creation| Uncollected {
            operation,
            creation,
            after: Key(part.last_collected),
            is_suspended: part.is_suspended,
        }))
    });
    with_creation.collect()
}

/// What a batch operation does.
pub(crate) fn get(
    state: &dyn Read,
    operation: Key,
) -> Result<Option<BatchOperationCreation>, StateError> {
    read(state, &by_key(prefix::BATCH_OPERATIONS, operation))
}

/// How far this partition is with a batch operation.
///
/// # Errors
/// If the state cannot be read.
pub fn part(state: &dyn Read, operation: Key) -> Result<Option<Part>, StateError> {
    read(state, &by_key(prefix::BATCH_OPERATION_PARTS, operation))
}

/// Stores a new batch operation, with this partition's part.
pub(crate) fn create(txn: &mut dyn Txn, operation: Key, creation: &BatchOperationCreation) {
    insert(txn, &by_key(prefix::BATCH_OPERATIONS, operation), creation);
    let part = Part::default();
    insert(
        txn,
        &by_key(prefix::BATCH_OPERATION_PARTS, operation),
        &part,
    );
}

/// Stores how far this partition is.
pub(crate) fn set_part(txn: &mut dyn Txn, operation: Key, part: &Part) {
    put(txn, &by_key(prefix::BATCH_OPERATION_PARTS, operation), part);
}

/// Deletes this partition's part. What the operation does is kept until all parts have ended.
pub(crate) fn end_part(txn: &mut dyn Txn, operation: Key) -> Result<(), StateError> {
    delete(txn, &by_key(prefix::BATCH_OPERATION_PARTS, operation));
    forget_if_ended(txn, operation)
}

fn forget_if_ended(txn: &mut dyn Txn, operation: Key) -> Result<(), StateError> {
    if part(txn, operation)?.is_none() && totals(txn, operation)?.is_none() {
        delete(txn, &by_key(prefix::BATCH_OPERATIONS, operation));
    }
    Ok(())
}

fn of_item(operation: Key, item: i64) -> TableKey {
    by_key(prefix::BATCH_OPERATION_ITEMS, operation).i64(item)
}

/// Stores an item until its turn.
pub(crate) fn add_item(txn: &mut dyn Txn, operation: Key, item: &BatchOperationItem) {
    insert(txn, &of_item(operation, item.item_key), item);
}

/// An item that waits for its turn.
pub(crate) fn item(
    state: &dyn Read,
    operation: Key,
    item: i64,
) -> Result<Option<BatchOperationItem>, StateError> {
    read(state, &of_item(operation, item))
}

/// The first items behind one, up to `limit`. The caller names the last item that was deleted, so
/// that this does not pass the traces of all deleted ones.
///
/// # Errors
/// If the state cannot be read.
pub fn items_after(
    state: &dyn Read,
    operation: Key,
    after: i64,
    limit: usize,
) -> Result<Vec<BatchOperationItem>, StateError> {
    let mut found = Vec::new();
    let from = of_item(operation, after).end();
    let to = by_key(prefix::BATCH_OPERATION_ITEMS, operation).end();
    scan_range(state, &from, &to, |key, value| {
        found.push(decode(key, value)?);
        Ok(match found.len() < limit {
            true => Visit::Next,
            false => Visit::Stop,
        })
    })?;
    Ok(found)
}

/// Deletes an item that has had its turn.
pub(crate) fn delete_item(txn: &mut dyn Txn, operation: Key, item: i64) {
    delete(txn, &of_item(operation, item));
}

/// The progress of all partitions, on the partition that has created the operation.
pub(crate) fn totals(state: &dyn Read, operation: Key) -> Result<Option<Totals>, StateError> {
    read(state, &by_key(prefix::BATCH_OPERATION_TOTALS, operation))
}

/// Stores the progress of all partitions.
pub(crate) fn set_totals(txn: &mut dyn Txn, operation: Key, totals: &Totals) {
    let key = by_key(prefix::BATCH_OPERATION_TOTALS, operation);
    put(txn, &key, totals);
}

/// Deletes the progress of all partitions when the operation has ended.
pub(crate) fn delete_totals(txn: &mut dyn Txn, operation: Key) -> Result<(), StateError> {
    delete(txn, &by_key(prefix::BATCH_OPERATION_TOTALS, operation));
    forget_if_ended(txn, operation)
}

impl Totals {
    /// Before any partition has reported.
    pub fn new(partitions: &[PartitionId]) -> Totals {
        let parts = partitions.iter().map(|partition| Reported {
            partition: partition.0,
            ..Reported::default()
        });
        Totals {
            parts: parts.collect(),
            ..Totals::default()
        }
    }

    /// The sums of all partitions.
    pub fn progress(&self, operation: Key) -> BatchOperationPartitionLifecycle {
        let sum = |of: fn(&Reported) -> u64| self.parts.iter().map(of).sum();
        BatchOperationPartitionLifecycle {
            batch_operation_key: operation.0,
            source_partition_id: 0,
            total: sum(|part| part.total),
            completed: sum(|part| part.completed),
            failed: sum(|part| part.failed),
            errors: self.errors.clone(),
        }
    }
}
