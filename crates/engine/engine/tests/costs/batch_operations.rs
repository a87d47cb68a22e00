//! Batch operations with very many items.

use skep_bpmn::shapes::large as processes;
use skep_protocol::values::{self, BatchOperationType};
use skep_protocol::{
    BatchOperationChunkIntent, BatchOperationCreationIntent,
    BatchOperationLifecycleManagementIntent as Lifecycle, Command, Key,
};

use crate::partition::Partition;
use crate::{assert_in_proportion, assert_short};

/// Items that a partition gets at once.
const CHUNK_ITEMS: usize = 1_000;

/// Cancels these instances, after a command to the whole operation.
fn cancel_all(partition: &mut Partition, instances: &[Key], manage: Option<Lifecycle>) {
    let creation = values::BatchOperationCreation {
        batch_operation_type: BatchOperationType::CancelProcessInstance.into(),
        entity_filter: "{}".to_owned(),
        ..Default::default()
    };
    let create = BatchOperationCreationIntent::Create;
    let outcome = partition.send(Command::new(Key::NONE, create, creation));
    let operation = outcome.responses[0].result.as_ref().unwrap().key;
    let mut chunks = instances.chunks(CHUNK_ITEMS).peekable();
    while let Some(chunk) = chunks.next() {
        if let Some(intent) = manage.filter(|_| chunks.peek().is_none()) {
            let value = values::BatchOperationLifecycleManagement {
                batch_operation_key: operation.0,
                errors: Vec::new(),
            };
            partition.send(Command::new(operation, intent, value));
            return;
        }
        let item = |key: &Key| values::BatchOperationItem {
            item_key: key.0,
            process_instance_key: key.0,
            root_process_instance_key: key.0,
            ..Default::default()
        };
        let found = values::BatchOperationChunk {
            batch_operation_key: operation.0,
            items: chunk.iter().map(item).collect(),
            is_last: chunks.peek().is_none(),
            ..Default::default()
        };
        let intent = BatchOperationChunkIntent::Create;
        partition.send(Command::new(operation, intent, found));
    }
}

#[test]
fn an_item_of_a_batch_operation_costs_the_same_among_many() {
    let process = |_| processes::task();
    let counts = assert_in_proportion(&process, &|partition, size| {
        let instances: Vec<Key> = (0..size).map(|_| partition.create("p", "{}")).collect();
        cancel_all(partition, &instances, None);
        assert!(!partition.work(1), "the tasks are gone");
    });
    assert_short(counts);
}

#[test]
fn cancelled_operation_drops_many_items_in_portions() {
    let mut partition = Partition::new();
    let items: Vec<Key> = (1..=20 * CHUNK_ITEMS as i64).map(Key).collect();
    cancel_all(&mut partition, &items, Some(Lifecycle::Cancel));
    assert_short(partition.counts);
}
