//! Batch operations, and the deletion of history.

use skep_protocol::values::{
    BatchOperationCreation, BatchOperationLifecycleManagement, HistoryDeletion,
};
use skep_protocol::{
    BatchOperationCreationIntent, BatchOperationLifecycleManagementIntent, Command,
    HistoryDeletionIntent, Intent, Key,
};

use super::{Gateway, Terms};
use crate::failure::Failure;
use crate::retry;

/// Creates a batch operation. Any partition accepts it and tells the others. Returns its key.
pub async fn create(
    gateway: &Gateway,
    creation: BatchOperationCreation,
    terms: Terms,
) -> Result<Key, Failure> {
    let intent = Intent::from(BatchOperationCreationIntent::Create);
    let command = terms.sign(Command::new(Key::NONE, intent, creation));
    let start = gateway.creations.next();
    let event = retry::on_any_partition(&*gateway.brokers, start, &command, terms.deadline)
        .await?
        .map_err(|rejection| Failure::Rejected { intent, rejection })?;
    Ok(event.key)
}

/// Cancels, suspends or resumes a batch operation, as the intent says.
pub async fn manage(
    gateway: &Gateway,
    key: i64,
    intent: BatchOperationLifecycleManagementIntent,
    terms: Terms,
) -> Result<(), Failure> {
    let value = BatchOperationLifecycleManagement {
        batch_operation_key: key,
        errors: Vec::new(),
    };
    let command = Command::new(Key(key), intent, value);
    gateway.on_referred(command, terms).await.map(drop)
}

/// Deletes what is known about an ended process instance or a decision instance.
pub async fn delete_history(
    gateway: &Gateway,
    deletion: HistoryDeletion,
    terms: Terms,
) -> Result<(), Failure> {
    let key = Key(deletion.resource_key);
    let command = Command::new(key, HistoryDeletionIntent::Delete, deletion);
    gateway.on_referred(command, terms).await.map(drop)
}
