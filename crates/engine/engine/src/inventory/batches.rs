//! Batch operations that this partition still works on, with the items whose turn is still to come.

use skep_protocol::values::{
    BatchOperationChunk, BatchOperationCreation, BatchOperationItem,
    BatchOperationLifecycleManagement,
};
use skep_protocol::{
    BatchOperationChunkIntent, BatchOperationCreationIntent,
    BatchOperationLifecycleManagementIntent, BatchOperationPartitionLifecycleIntent, Key, Record,
};
use skep_state::{KeyReader, Read, StateError};

use super::{Entry, event};
use crate::tables::batch_operations;

/// The partition that has created it knows the progress of all.
pub(super) fn operation(
    state: &dyn Read,
    entry: &Entry,
    records: &mut Vec<Record>,
) -> Result<(), StateError> {
    let key = Key(KeyReader::new(&entry.key).i64());
    let creation: BatchOperationCreation = entry.decode()?;
    records.push(event(key, BatchOperationCreationIntent::Created, creation));
    let Some(totals) = batch_operations::totals(state, key)? else {
        return Ok(());
    };
    let intent = BatchOperationPartitionLifecycleIntent::PartitionReported;
    records.push(event(key, intent, totals.progress(key)));
    if totals.is_suspended {
        let value = BatchOperationLifecycleManagement {
            batch_operation_key: key.0,
            errors: Vec::new(),
        };
        let intent = BatchOperationLifecycleManagementIntent::Suspended;
        records.push(event(key, intent, value));
    }
    Ok(())
}

pub(super) fn item(
    state: &dyn Read,
    entry: &Entry,
    records: &mut Vec<Record>,
) -> Result<(), StateError> {
    let operation = Key(KeyReader::new(&entry.key).i64());
    let item: BatchOperationItem = entry.decode()?;
    let creation = batch_operations::get(state, operation)?.unwrap_or_default();
    let chunk = BatchOperationChunk {
        batch_operation_key: operation.0,
        items: vec![item],
        is_last: false,
        batch_operation_type: creation.batch_operation_type,
    };
    records.push(event(operation, BatchOperationChunkIntent::Created, chunk));
    Ok(())
}
