//! Batch operations.

use skep_protocol::values::*;
use skep_protocol::*;

use super::text;

pub fn all() -> Vec<(Intent, RecordValue)> {
    let mapping = |source: &str, target: &str| MappingInstruction {
        source_element_id: text(source),
        target_element_id: text(target),
    };
    let errors = vec![BatchOperationError {
        partition_id: 2,
        error_type: text("QUERY_FAILED"),
        message: text("the index is switched off"),
    }];
    let creation = BatchOperationCreation {
        batch_operation_key: 8,
        batch_operation_type: BatchOperationType::MigrateProcessInstance.into(),
        entity_filter: text("{\"entity\":\"process-instances\"}"),
        target_process_definition_key: 5,
        mapping_instructions: vec![mapping("pay", "settle")],
        move_instructions: vec![mapping("pay", "ship")],
        partition_ids: vec![1, 2],
        operation_reference: 9,
        actor_type: text("USER"),
        actor_id: text("demo"),
        ..Default::default()
    };
    let chunk = BatchOperationChunk {
        batch_operation_key: 8,
        items: vec![BatchOperationItem {
            item_key: 3,
            process_instance_key: 2,
            root_process_instance_key: 1,
            ..Default::default()
        }],
        is_last: true,
        batch_operation_type: BatchOperationType::ResolveIncident.into(),
    };
    let execution = BatchOperationExecution {
        past: Vec::new(),
        batch_operation_key: 8,
        item_keys: vec![3],
        process_instance_key: 2,
        result: BatchItemResult::Failed.into(),
        error_message: text("it has ended"),
    };
    let lifecycle = BatchOperationLifecycleManagement {
        batch_operation_key: 8,
        errors: errors.clone(),
    };
    let partition = BatchOperationPartitionLifecycle {
        batch_operation_key: 8,
        source_partition_id: 2,
        total: 3,
        completed: 2,
        failed: 1,
        errors,
    };
    let deletion = HistoryDeletion {
        resource_key: 1,
        is_decision: true,
        is_definition: false,
        is_repeated: false,
        dependents: None,
    };
    vec![
        (
            BatchOperationCreationIntent::Created.into(),
            creation.into(),
        ),
        (
            BatchOperationExecutionIntent::Executed.into(),
            execution.into(),
        ),
        (BatchOperationChunkIntent::Created.into(), chunk.into()),
        (
            BatchOperationLifecycleManagementIntent::Completed.into(),
            lifecycle.into(),
        ),
        (
            BatchOperationPartitionLifecycleIntent::PartitionCompleted.into(),
            partition.into(),
        ),
        (HistoryDeletionIntent::Deleted.into(), deletion.into()),
    ]
}
