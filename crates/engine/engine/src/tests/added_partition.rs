//! A cluster of two partitions that goes on with three.

use skep_protocol::{Command, Key, MessageIntent, ProcessInstanceIntent, routing, values};
use skep_state::{KeyRange, Read, Txn, Visit};

use super::content::Content;
use super::correlation::{WAIT, create, deploy, instances};
use super::evaluate::Evaluator;
use super::world::World;
use crate::tables::{added_partition, prefix};

/// Starts with a message, a signal or a timer.
pub const STARTS: &str = r#"<bpmn:message id="message" name="go"/><bpmn:signal id="signal" name="alarm"/>
<bpmn:process id="started" isExecutable="true">
<bpmn:startEvent id="by-message"><bpmn:messageEventDefinition id="d1" messageRef="message"/></bpmn:startEvent>
<bpmn:startEvent id="by-signal"><bpmn:signalEventDefinition id="d2" signalRef="signal"/></bpmn:startEvent>
<bpmn:startEvent id="by-timer"><bpmn:timerEventDefinition id="d3"><bpmn:timeCycle>R/PT1H</bpmn:timeCycle></bpmn:timerEventDefinition></bpmn:startEvent>
</bpmn:process>"#;

/// Waits for the same signal.
pub const LISTENS: &str = r#"<bpmn:signal id="signal" name="alarm"/>
<bpmn:process id="wait" isExecutable="true">
<bpmn:startEvent id="start"/><bpmn:sequenceFlow id="f1" sourceRef="start" targetRef="catch"/>
<bpmn:intermediateCatchEvent id="catch"><bpmn:signalEventDefinition id="d" signalRef="signal"/></bpmn:intermediateCatchEvent>
</bpmn:process>"#;

type Pairs = Vec<(Vec<u8>, Vec<u8>)>;

pub fn table(content: &Content, table: u8) -> Pairs {
    let mut pairs = Pairs::new();
    let (from, to) = ([table], [table + 1]);
    let range = KeyRange {
        from: &from,
        to: Some(&to),
    };
    let mut visit = |key: &[u8], value: &[u8]| {
        pairs.push((key.to_vec(), value.to_vec()));
        Visit::Next
    };
    content.scan(range, &mut visit).unwrap();
    pairs
}

/// What a restore gives to a new partition.
pub fn added(first: &Content) -> Content {
    let mut content = Content::default();
    for (key, value) in (0..u8::MAX).flat_map(|number| table(first, number)) {
        if added_partition::takes(&key, &value).unwrap() {
            content.insert(&key, value);
        }
    }
    added_partition::complete(&mut content).unwrap();
    content
}

#[test]
fn an_added_partition_has_what_deployments_leave_elsewhere() {
    let mut world = World::new(3, 1);
    for body in [WAIT, STARTS, LISTENS] {
        deploy(&mut world, body);
    }
    create(&mut world, 1, "any");
    world.settle();
    let added = added(world.content(1));
    let subscriptions = [
        prefix::MESSAGE_START_EVENTS,
        prefix::SIGNAL_SUBSCRIPTIONS,
        prefix::SIGNAL_SUBSCRIPTIONS_BY_OWNER,
    ];
    for number in 0..u8::MAX {
        let (one, other) = (table(&added, number), table(world.content(3), number));
        match number {
            prefix::KEYS | prefix::CHANNELS => assert!(one.is_empty()),
            // Each partition has given them keys.
            _ if subscriptions.contains(&number) => {
                assert_eq!((one.len(), other.len()), (1, 1), "table {number}");
            }
            _ => assert_eq!(one, other, "table {number}"),
        }
    }
}

#[test]
fn messages_find_their_instances_after_partitions_were_added() {
    let mut before = World::new(2, 3);
    deploy(&mut before, WAIT);
    let keys: Vec<String> = (0..12).map(|number| format!("key-{number}")).collect();
    let (old, new) = keys.split_at(8);
    for (number, key) in (0..).zip(old) {
        create(&mut before, number % 2 + 1, key);
    }
    before.settle();

    let mut world = World::new(3, 4);
    world.partitions[2].content = added(before.content(1));
    for (partition, former) in world.partitions.iter_mut().zip(before.partitions) {
        partition.content = former.content;
    }
    for (number, partition) in (1..).zip(&mut world.partitions) {
        partition.evaluator = Evaluator::spreading_messages(number, 3, 2);
    }
    for (number, key) in (0..).zip(new) {
        let instance = create(&mut world, number % 3 + 1, key);
        assert_eq!(instance.partition(), i64::from(number % 3 + 1));
    }
    world.settle();
    for key in &keys {
        let message = values::Message {
            name: "m".to_owned(),
            correlation_key: key.clone(),
            variables: "{}".to_owned(),
            ..Default::default()
        };
        let publish = Command::new(Key::NONE, MessageIntent::Publish, message);
        let partition = routing::message_partition(key, 2).0;
        world.client(partition, publish).unwrap();
    }
    world.settle();
    let completed = instances(&world, ProcessInstanceIntent::ElementCompleted);
    assert_eq!(completed.len(), keys.len());
}
