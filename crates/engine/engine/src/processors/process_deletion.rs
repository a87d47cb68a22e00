//! PROCESS: a partition reports that it has deleted a process with its last instance. After the last
//! report, the process is gone everywhere.

use skep_protocol::values::{BatchOperationCreation, BatchOperationType, HistoryDeletion};
use skep_protocol::{
    BatchOperationCreationIntent, Command, Intent, Key, ProcessIntent, RecordValue, Rejection,
};

use crate::behaviours::distribution;
use crate::processing::{Processing, Result};
use crate::tables::draining_processes::{self, Reported};

/// Evaluates a PROCESS command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::Process(process) = &command.value else {
        unreachable!("a PROCESS command carries a process");
    };
    if command.intent != Intent::Process(ProcessIntent::DeleteComplete) {
        let reason = format!("{} is not a command", command.intent.name());
        p.reject(command, Rejection::invalid_argument(reason));
        return Ok(());
    }
    let key = Key(process.process_definition_key);
    let partition = distribution::partition_of(command.key);
    let history = match draining_processes::reported(p.txn, key, partition)? {
        Reported::Unknown => {
            let reason = format!(
                "Expected to note that partition {partition} has deleted process definition '{key}', but nothing waits for that"
            );
            p.reject(command, Rejection::not_found(reason));
            return Ok(());
        }
        Reported::Waits => None,
        Reported::Gone(history) => Some(history),
    };
    p.event(key, ProcessIntent::DeleteCompleted, process.clone());
    let Some(history) = history else {
        return Ok(());
    };
    p.event(key, ProcessIntent::FullyDeleted, process.clone());
    delete_history(p, key, BatchOperationType::DeleteProcessInstance, &history).map(drop)
}

/// Deletes what a search finds in the history, if there is one. Returns the key of the batch
/// operation.
pub(crate) fn delete_history(
    p: &mut Processing,
    definition: Key,
    kind: BatchOperationType,
    search: &str,
) -> Result<Option<i64>> {
    if search.is_empty() {
        return Ok(None);
    }
    let key = p.next_key()?.0;
    let definition = HistoryDeletion {
        resource_key: definition.0,
        is_decision: kind == BatchOperationType::DeleteDecisionInstance,
        is_definition: true,
        is_repeated: false,
        dependents: None,
    };
    let creation = BatchOperationCreation {
        batch_operation_key: key,
        history_of: Some(Box::new(definition)),
        batch_operation_type: kind.into(),
        entity_filter: search.to_owned(),
        tenant_ids: Vec::from_iter((!p.tenant.is_default()).then(|| p.tenant.id().to_owned())),
        ..Default::default()
    };
    let intent = BatchOperationCreationIntent::Create;
    p.follow_up(Command::new(Key::NONE, intent, creation));
    Ok(Some(key))
}
