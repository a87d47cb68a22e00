//! Batch operations. The test plays the one who finds the items.

use serde_json::{Value as Json, json};
use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{self, BatchOperationType};
use skep_protocol::{
    BatchOperationChunkIntent, BatchOperationCreationIntent,
    BatchOperationLifecycleManagementIntent as Lifecycle, Command, Key,
};
use skep_query::Entity;

use crate::harness::START;
use crate::world::{World, assert_has, keys, row};

fn create(world: &mut World) -> Key {
    let creation = values::BatchOperationCreation {
        batch_operation_type: BatchOperationType::CancelProcessInstance.into(),
        entity_filter: "{}".to_owned(),
        actor_type: "USER".to_owned(),
        actor_id: "ann".to_owned(),
        ..Default::default()
    };
    let command = Command::new(Key::NONE, BatchOperationCreationIntent::Create, creation);
    world.step(|harness| harness.ask(command)).unwrap().key
}

fn find(world: &mut World, operation: Key, items: &[Key]) {
    let items = items.iter().map(|item| values::BatchOperationItem {
        item_key: item.0,
        process_instance_key: item.0,
        root_process_instance_key: item.0,
        ..Default::default()
    });
    let chunk = values::BatchOperationChunk {
        batch_operation_key: operation.0,
        items: items.collect(),
        is_last: true,
        ..Default::default()
    };
    let command = Command::new(operation, BatchOperationChunkIntent::Create, chunk);
    world.step(|harness| harness.ask(command)).unwrap();
}

#[test]
fn an_operation_shows_its_progress_and_each_item() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .end();
    let (mut world, instance) = World::created(&process.xml(), "{}");
    let operation = create(&mut world);
    assert_has(
        &world.row(Entity::BatchOperation, operation),
        json!({
            "state": "CREATED", "batchOperationType": "CANCEL_PROCESS_INSTANCE", "startDate": START, "endDate": null,
            "actorType": "USER", "actorId": "ann", "operationsTotalCount": 0,
        }),
    );
    world.wait(5);
    let missing = Key(instance.0 + 100_000);
    find(&mut world, operation, &[instance, missing]);
    assert_has(
        &world.row(Entity::BatchOperation, operation),
        json!({
            "state": "COMPLETED", "endDate": START + 5, "operationsTotalCount": 2, "operationsCompletedCount": 1,
            "operationsFailedCount": 1,
        }),
    );
    let items = world.all(Entity::BatchOperationItem);
    let item = |key: Key| -> &Json { items.iter().find(|item| item["itemKey"] == key.0).unwrap() };
    assert_has(
        item(instance),
        json!({
            "batchOperationKey": operation.0, "operationType": "CANCEL_PROCESS_INSTANCE", "state": "COMPLETED",
            "processInstanceKey": instance.0, "processedDate": START + 5, "errorMessage": null,
        }),
    );
    assert_has(item(missing), json!({"state": "FAILED"}));
    assert!(
        item(missing)["errorMessage"]
            .as_str()
            .unwrap()
            .contains("no such process")
    );
}

#[test]
fn an_operation_is_suspended_resumed_and_cancelled() {
    let mut world = World::new(&[]);
    let operation = create(&mut world);
    for (intent, state) in [
        (Lifecycle::Suspend, "SUSPENDED"),
        (Lifecycle::Resume, "ACTIVE"),
        (Lifecycle::Cancel, "CANCELED"),
    ] {
        let value = values::BatchOperationLifecycleManagement {
            batch_operation_key: operation.0,
            errors: Vec::new(),
        };
        let command = Command::new(operation, intent, value);
        world.step(|harness| harness.ask(command)).unwrap();
        assert_has(
            &world.row(Entity::BatchOperation, operation),
            json!({"state": state}),
        );
    }
    let lines = world.all(Entity::AuditLog).into_iter();
    let operations: Vec<Json> = lines.map(|line| line["operationType"].clone()).collect();
    assert_eq!(operations, ["CREATE", "SUSPEND", "RESUME", "CANCEL"]);
}

#[test]
fn an_operation_is_found_in_the_state() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .end();
    let (mut world, instance) = World::created(&process.xml(), "{}");
    let operation = create(&mut world);
    let value = values::BatchOperationLifecycleManagement {
        batch_operation_key: operation.0,
        errors: Vec::new(),
    };
    let suspend = Command::new(operation, Lifecycle::Suspend, value);
    world.step(|harness| harness.ask(suspend)).unwrap();
    find(&mut world, operation, &[instance]);
    let (mut seeded, _) = world.seeded();
    for entity in [Entity::BatchOperation, Entity::BatchOperationItem] {
        let keys = keys(&seeded, entity).into_iter();
        let seeded: Vec<Json> = keys.map(|key| row(&mut seeded, entity, key)).collect();
        assert_eq!(seeded.len(), 1);
        assert_eq!(world.all(entity), seeded, "{entity:?}");
    }
}
