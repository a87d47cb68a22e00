//! Messages whose business id belongs to another partition than their correlation key, while
//! business ids are unique.

use std::collections::{BTreeMap, BTreeSet};

use skep_protocol::{
    Command, Key, MessageCorrelationIntent, MessageIntent, MessageStartEventSubscriptionIntent,
    MessageStartProcessInstanceRequestIntent as RequestIntent, PartitionId, ProcessInstanceIntent,
    ProcessInstanceMigrationIntent, ProcessIntent, RecordValue, RejectionType, RequestId,
    ResponseResult, routing, values,
};

use super::correlation::{PARTITIONS, assert_nothing_is_left, deploy, instances};
use super::world::{Partition, World};
use crate::engine::Input;
use crate::tables::prefix;

const HOUR: i64 = 3_600_000;

/// Two processes with a task. The message `go` starts the first one, `other` the second one.
pub fn processes() -> String {
    let process = |id: &str, message: &str| {
        format!(
            r#"<bpmn:message id="{message}" name="{message}"/><bpmn:process id="{id}" isExecutable="true">
<bpmn:startEvent id="{id}-start"><bpmn:messageEventDefinition id="{id}-d" messageRef="{message}"/></bpmn:startEvent>
<bpmn:sequenceFlow id="{id}-flow" sourceRef="{id}-start" targetRef="{id}-task"/>
<bpmn:serviceTask id="{id}-task"><bpmn:extensionElements><zeebe:taskDefinition type="work"/></bpmn:extensionElements></bpmn:serviceTask>
</bpmn:process>"#
        )
    };
    process("p", "go") + &process("q", "other")
}

/// A text that belongs to a partition, another one for each number.
pub fn text_of(partition: u32, number: usize) -> String {
    let texts = (0..).map(|number| format!("text-{number}"));
    let is_own =
        |text: &String| routing::message_partition(text, PARTITIONS) == PartitionId(partition);
    texts.filter(is_own).nth(number).unwrap()
}

pub fn publish(world: &mut World, name: &str, correlation_key: &str, business_id: &str) -> Key {
    let message = values::Message {
        name: name.to_owned(),
        correlation_key: correlation_key.to_owned(),
        business_id: business_id.to_owned(),
        time_to_live: HOUR,
        ..Default::default()
    };
    let partition = routing::message_partition(correlation_key, PARTITIONS).0;
    let publish = Command::new(Key::NONE, MessageIntent::Publish, message);
    world.client(partition, publish).unwrap().key
}

/// Instances that messages have started: process id, correlation key, business id and message.
type Started = BTreeMap<Key, (String, String, String, Key)>;

fn started(world: &World) -> Started {
    let mut started = Started::new();
    for partition in &world.partitions {
        for record in partition.events(MessageStartEventSubscriptionIntent::Correlated) {
            let RecordValue::MessageStartEventSubscription(value) = &record.value else {
                panic!("{record:?}")
            };
            let instance = Key(value.process_instance_key);
            let about = (
                value.bpmn_process_id.clone(),
                value.correlation_key.clone(),
                String::new(),
                Key(value.message_key),
            );
            started.insert(instance, about);
        }
        for record in partition.events(ProcessInstanceIntent::ElementActivating) {
            if let RecordValue::ProcessInstance(value) = &record.value
                && let Some(about) = started.get_mut(&record.key)
            {
                about.2.clone_from(&value.business_id);
            }
        }
    }
    started
}

/// The started instances that have not ended. No two of a process have the same correlation key or
/// business id.
fn running(world: &World) -> Started {
    let ended = instances(world, ProcessInstanceIntent::ElementTerminated);
    let mut running = started(world);
    running.retain(|key, _| !ended.contains(key));
    let (mut keys, mut ids) = (BTreeSet::new(), BTreeSet::new());
    for (process, key, id, _) in running.values() {
        assert!(key.is_empty() || keys.insert((process, key)), "{running:?}");
        assert!(ids.insert((process, id)), "{running:?}");
    }
    running
}

fn cancel(world: &mut World, instance: Key) {
    let value = values::ProcessInstance::default();
    let command = Command::new(instance, ProcessInstanceIntent::Cancel, value);
    world.client(instance.partition() as u32, command).unwrap();
}

/// After the last message has expired.
fn assert_all_is_forgotten(world: &mut World, seed: u64) {
    world.time += HOUR;
    world.settle();
    assert_nothing_is_left(world, seed);
    for table in [
        prefix::BUSINESS_IDS,
        prefix::MESSAGES,
        prefix::CORRELATED_MESSAGES,
    ] {
        for id in 1..=PARTITIONS {
            let left = world.content(id).count(table);
            assert_eq!(left, 0, "seed {seed} partition {id} table {table}");
        }
    }
}

#[test]
fn message_starts_its_instance_where_the_business_id_belongs() {
    let mut world = World::new(PARTITIONS, 1).with_unique_business_ids();
    deploy(&mut world, &processes());
    let (key, other_key) = (text_of(1, 0), text_of(1, 1));
    let (id, other_id) = (text_of(2, 0), text_of(3, 0));
    publish(&mut world, "go", &key, &id);
    publish(&mut world, "go", &other_key, &id);
    publish(&mut world, "go", &key, &other_id);
    world.settle();
    let first = running(&world);
    assert_eq!(first.len(), 1, "both others wait: {first:?}");
    let (&instance, about) = first.first_key_value().unwrap();
    assert_eq!((&about.1, &about.2), (&key, &id));
    assert_eq!(instance.partition(), 2);
    cancel(&mut world, instance);
    world.settle();
    let next = running(&world);
    let about: BTreeSet<(&String, &String)> = next.values().map(|it| (&it.1, &it.2)).collect();
    assert_eq!(
        about,
        BTreeSet::from([(&other_key, &id), (&key, &other_id)])
    );
    for &instance in next.keys() {
        cancel(&mut world, instance);
    }
    assert_all_is_forgotten(&mut world, 1);
}

#[test]
fn each_message_starts_one_instance_when_its_keys_are_free() {
    let mut refused = 0;
    for seed in 0..30 {
        let mut world = World::faulty(PARTITIONS, seed).with_unique_business_ids();
        deploy(&mut world, &processes());
        let mut published = BTreeSet::new();
        for number in 0..14 {
            let of = |turn: u64| ((seed / turn + number) % 3) as usize;
            let key = match (seed + number) % 4 {
                0 => String::new(),
                _ => text_of(1, of(1)),
            };
            let id = text_of(1 + of(2) as u32, (number % 2) as usize);
            published.insert(publish(&mut world, "go", &key, &id));
            world.deliver((seed % 7) as usize);
            let running = running(&world);
            if number % 3 == 0
                && let Some(&instance) = running.keys().next()
            {
                cancel(&mut world, instance);
            }
        }
        world.settle();
        while let Some(&instance) = running(&world).keys().next_back() {
            cancel(&mut world, instance);
            world.settle();
        }
        let messages: Vec<Key> = started(&world).values().map(|about| about.3).collect();
        assert_eq!(messages.len(), published.len(), "seed {seed}");
        assert_eq!(BTreeSet::from_iter(messages), published, "seed {seed}");
        assert_all_is_forgotten(&mut world, seed);
        let events =
            |partition: &Partition| partition.events(RequestIntent::UniquenessRejected).len();
        refused += world.partitions.iter().map(events).sum::<usize>();
    }
    assert!(refused > 0, "no message has waited on another partition");
}

#[test]
fn sender_is_told_which_instance_another_partition_has_started() {
    let mut world = World::faulty(PARTITIONS, 3).with_unique_business_ids();
    deploy(&mut world, &processes());
    let correlate = |world: &mut World, correlation_key: String| -> ResponseResult {
        let value = values::MessageCorrelation {
            name: "go".to_owned(),
            correlation_key,
            business_id: text_of(2, 0),
            ..Default::default()
        };
        let input = Input::Client {
            command: Command::new(Key::NONE, MessageCorrelationIntent::Correlate, value),
            request: Some(RequestId {
                gateway: 2,
                request: 1,
            }),
        };
        world.evaluate(1, input);
        world.settle();
        world.responses.pop().unwrap().result
    };
    let answer = correlate(&mut world, text_of(1, 0)).unwrap();
    let RecordValue::MessageCorrelation(correlated) = answer.value else {
        panic!("{answer:?}")
    };
    let instance = Key(correlated.process_instance_key);
    assert_eq!(running(&world).keys().collect::<Vec<_>>(), [&instance]);
    let refused = correlate(&mut world, text_of(1, 1)).unwrap_err();
    assert_eq!(refused.rejection_type, RejectionType::NotFound);
    cancel(&mut world, instance);
    assert_all_is_forgotten(&mut world, 3);
}

#[test]
fn migrated_instance_frees_both_keys_in_its_former_process() {
    for partition in 1..=2 {
        let mut world = World::new(PARTITIONS, 1).with_unique_business_ids();
        deploy(&mut world, &processes());
        let (key, id) = (text_of(1, 0), text_of(partition, 1));
        publish(&mut world, "go", &key, &id);
        publish(&mut world, "go", &text_of(1, 2), &id);
        world.settle();
        let first = *running(&world).keys().next().unwrap();
        let deployed = world.partition(1).events(ProcessIntent::Created);
        let target = deployed.last().unwrap().key;
        let migration = values::ProcessInstanceMigration {
            target_process_definition_key: target.0,
            mapping_instructions: vec![values::MappingInstruction {
                source_element_id: "p-task".to_owned(),
                target_element_id: "q-task".to_owned(),
            }],
            ..Default::default()
        };
        let migrate = Command::new(first, ProcessInstanceMigrationIntent::Migrate, migration);
        world.client(partition, migrate).unwrap();
        world.settle();
        publish(&mut world, "go", &key, &text_of(3, 0));
        publish(&mut world, "other", &key, &text_of(3, 1));
        world.settle();
        let about = |world: &World| -> Vec<(String, String)> {
            let started = started(world).into_values();
            started.map(|about| (about.0, about.2)).collect()
        };
        let before = about(&world);
        assert_eq!(before.len(), 3, "{before:?}");
        assert!(before.iter().all(|(process, _)| process == "p"));
        cancel(&mut world, first);
        world.settle();
        let after = about(&world);
        assert!(
            after.contains(&("q".to_owned(), text_of(3, 1))),
            "{after:?}"
        );
    }
}
