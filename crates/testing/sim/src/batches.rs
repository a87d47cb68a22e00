//! Batch operations of the clients. The partitions' indexes are not simulated: instead of them, the
//! clients' rounds find the items, some of which have ended by then.

use skep_engine::tables::{batch_operations, element_instances, incidents, prefix, processes};
use skep_protocol::values::{self, BatchOperationType};
use skep_protocol::{
    BatchOperationChunkIntent, BatchOperationCreationIntent,
    BatchOperationLifecycleManagementIntent as Lifecycle, Command, Key,
};
use skep_state::{KeyReader, Read, StateError, TableKey};

use crate::violation::{Check, Violation};
use crate::world::World;

/// Items that a partition finds for a batch operation.
const ITEMS_MAX: usize = 6;

/// How long a client suspends a batch operation.
const SUSPENDED_MS: i64 = 5_000;

impl World {
    /// Creates a batch operation on a partition.
    pub fn create_batch_operation(&mut self, partition: usize, kind: BatchOperationType) {
        let creation = values::BatchOperationCreation {
            batch_operation_type: kind.into(),
            entity_filter: "{}".to_owned(),
            ..Default::default()
        };
        let intent = BatchOperationCreationIntent::Create;
        self.submit(partition, Command::new(Key::NONE, intent, creation));
    }

    /// Finds the items of a partition's batch operations. `instances` may have ended. Suspends some
    /// operations, and resumes all when `is_calm`.
    pub fn attend_to_batch_operations(
        &mut self,
        partition: usize,
        mut instances: Vec<Key>,
        is_calm: bool,
    ) -> Check {
        let failed = |error: StateError| Violation::new("state", error.to_string());
        let state = self.partitions[partition].reference.state();
        let waiting = batch_operations::uncollected(state, ITEMS_MAX).map_err(failed)?;
        instances.sort_unstable();
        instances.dedup();
        for operation in waiting {
            let key = operation.operation;
            let found = match operation.creation.batch_operation_type() {
                BatchOperationType::ResolveIncident => self.keys(partition, prefix::INCIDENTS)?,
                _ => instances.clone(),
            };
            let latest = &found[found.len().saturating_sub(ITEMS_MAX)..];
            let state = self.partitions[partition].reference.state();
            let items: Result<_, _> = latest.iter().map(|key| item(state, *key)).collect();
            let chunk = values::BatchOperationChunk {
                batch_operation_key: key.0,
                items: items.map_err(failed)?,
                is_last: true,
                ..Default::default()
            };
            let creator = usize::try_from(key.partition() - 1).unwrap_or_default();
            if !is_calm && key.counter() % 4 == 0 && creator == partition {
                self.submit(partition, manage(key, Lifecycle::Suspend));
                self.submit_after(SUSPENDED_MS, partition, manage(key, Lifecycle::Resume));
            }
            let intent = BatchOperationChunkIntent::Create;
            self.submit(partition, Command::new(key, intent, chunk));
        }
        if is_calm {
            // The command that should have resumed it may be lost.
            for key in self.keys(partition, prefix::BATCH_OPERATION_TOTALS)? {
                self.submit(partition, manage(key, Lifecycle::Resume));
            }
        }
        Ok(())
    }

    fn keys(&self, partition: usize, table: u8) -> Check<Vec<Key>> {
        let found = self.found(partition, &TableKey::new(table), ITEMS_MAX)?;
        let keys = found.iter().map(|key| Key(KeyReader::new(key).i64()));
        Ok(keys.collect())
    }
}

/// The item for an instance or an incident, with its tenant unless it has ended.
fn item(state: &dyn Read, key: Key) -> Result<values::BatchOperationItem, StateError> {
    let instance = incidents::get(state, key)?.map_or(key, |it| Key(it.process_instance_key));
    let process = match element_instances::get(state, instance)? {
        Some(instance) => processes::get(state, Key(instance.process_definition_key))?,
        None => None,
    };
    Ok(values::BatchOperationItem {
        item_key: key.0,
        tenant: process.unwrap_or_default().tenant,
        ..Default::default()
    })
}

fn manage(operation: Key, intent: Lifecycle) -> Command {
    let value = values::BatchOperationLifecycleManagement {
        batch_operation_key: operation.0,
        errors: Vec::new(),
    };
    Command::new(operation, intent, value)
}
