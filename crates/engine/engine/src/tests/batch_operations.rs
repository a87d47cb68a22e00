//! A batch operation on several partitions, with an unreliable network.

use skep_protocol::values::{self, BatchOperationType};
use skep_protocol::{
    BatchOperationChunkIntent, BatchOperationCreationIntent,
    BatchOperationLifecycleManagementIntent as Lifecycle,
    BatchOperationPartitionLifecycleIntent as Progress, Command, DeploymentIntent, Key,
    ProcessInstanceCreationIntent, ProcessInstanceIntent, RecordValue,
};

use super::world::World;
use crate::engine::Input;
use crate::tables::{batch_operations, prefix};

const PARTITIONS: u32 = 3;

const PROCESS: &str = r#"<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" id="definitions" targetNamespace="test">
<bpmn:message id="message" name="never"><bpmn:extensionElements>
<zeebe:subscription xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" correlationKey="=&quot;x&quot;"/></bpmn:extensionElements></bpmn:message>
<bpmn:process id="wait" isExecutable="true">
<bpmn:startEvent id="start"/><bpmn:sequenceFlow id="f1" sourceRef="start" targetRef="catch"/>
<bpmn:intermediateCatchEvent id="catch"><bpmn:messageEventDefinition id="d1" messageRef="message"/></bpmn:intermediateCatchEvent>
</bpmn:process></bpmn:definitions>"#;

/// Partitions with an instance each, and a batch operation of the second one that cancels them.
fn begun(seed: u64) -> (World, Vec<Key>, Key) {
    let mut world = World::faulty(PARTITIONS, seed);
    let resource = values::DeploymentResource {
        resource_name: "process.bpmn".to_owned(),
        resource: PROCESS.as_bytes().to_vec(),
    };
    let deployment = values::Deployment {
        resources: vec![resource],
        ..Default::default()
    };
    let create = Command::new(Key::NONE, DeploymentIntent::Create, deployment);
    world.client(1, create).unwrap();
    world.settle();
    let instances = (1..=PARTITIONS).map(|partition| {
        let creation = values::ProcessInstanceCreation {
            bpmn_process_id: "wait".to_owned(),
            version: -1,
            ..Default::default()
        };
        let create = Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, creation);
        match world.client(partition, create).unwrap().value {
            RecordValue::ProcessInstanceCreation(created) => Key(created.process_instance_key),
            other => panic!("unexpected answer {other:?}"),
        }
    });
    let instances = instances.collect();
    let cancel = values::BatchOperationCreation {
        batch_operation_type: BatchOperationType::CancelProcessInstance.into(),
        entity_filter: "{}".to_owned(),
        ..Default::default()
    };
    let create = Command::new(Key::NONE, BatchOperationCreationIntent::Create, cancel);
    let operation = world.client(2, create).unwrap().key;
    (world, instances, operation)
}

/// Plays the index of a partition.
fn find(world: &mut World, partition: u32, operation: Key, instance: Key) {
    let waiting = batch_operations::uncollected(world.content(partition), 9).unwrap();
    assert_eq!(waiting.len(), 1, "partition {partition} needs its items");
    assert_eq!(waiting[0].operation, operation);
    let item = values::BatchOperationItem {
        item_key: instance.0,
        process_instance_key: instance.0,
        root_process_instance_key: instance.0,
        ..Default::default()
    };
    let chunk = values::BatchOperationChunk {
        batch_operation_key: operation.0,
        items: vec![item],
        is_last: true,
        ..Default::default()
    };
    let command = Command::new(operation, BatchOperationChunkIntent::Create, chunk);
    let request = None;
    world.evaluate(partition, Input::Client { command, request });
}

fn terminated(world: &World, partition: u32) -> usize {
    let ended = world
        .partition(partition)
        .events(ProcessInstanceIntent::ElementTerminated);
    ended.len() / 2
}

fn assert_nothing_left(world: &World) {
    for partition in 1..=PARTITIONS {
        for table in prefix::BATCH_OPERATIONS..=prefix::BATCH_OPERATION_TOTALS {
            assert_eq!(world.content(partition).count(table), 0, "table {table}");
        }
        let pending = prefix::PENDING_DISTRIBUTIONS;
        assert_eq!(world.content(partition).count(pending), 0);
    }
}

#[test]
fn batch_operation_ends_after_its_last_partition() {
    for seed in 0..20 {
        let (mut world, instances, operation) = begun(seed);
        world.settle();
        for partition in 1..=PARTITIONS {
            let ended = world.partition(2).events(Lifecycle::Completed);
            assert_eq!(ended.len(), 0);
            let instance = instances[partition as usize - 1];
            find(&mut world, partition, operation, instance);
            world.settle();
            assert_eq!(terminated(&world, partition), 1);
        }
        let progress = world.partition(2).events(Progress::PartitionCompleted);
        let RecordValue::BatchOperationPartitionLifecycle(all) = &progress[2].value else {
            panic!("unexpected value")
        };
        assert_eq!((all.total, all.completed, all.failed), (3, 3, 0));
        assert_eq!(world.partition(2).keys(Lifecycle::Completed), [operation]);
        assert_nothing_left(&world);
    }
}

#[test]
fn partitions_obey_suspension_and_cancellation_whatever_arrives_first() {
    for seed in 0..20 {
        let (mut world, instances, operation) = begun(seed);
        let value = values::BatchOperationLifecycleManagement {
            batch_operation_key: operation.0,
            errors: Vec::new(),
        };
        let suspend = Command::new(operation, Lifecycle::Suspend, value.clone());
        world.client(2, suspend).unwrap();
        world.settle();
        for partition in 1..=PARTITIONS {
            let instance = instances[partition as usize - 1];
            find(&mut world, partition, operation, instance);
        }
        world.settle();
        let cancel = Command::new(operation, Lifecycle::Cancel, value);
        world.client(2, cancel).unwrap();
        world.settle();
        for partition in 1..=PARTITIONS {
            assert_eq!(terminated(&world, partition), 0);
            let cancelled = world.partition(partition).keys(Lifecycle::Canceled);
            assert_eq!(cancelled, [operation]);
        }
        assert_nothing_left(&world);
    }
}
