//! Messages have the same receivers whether or not instances are on the partition of their key.

use std::sync::Arc;

use skep_protocol::access::{Grants, IdSet, Permission, ResourceType, Rights};
use skep_protocol::{
    Command, Key, MessageCorrelationIntent, MessageIntent, MessageSubscriptionIntent,
    ProcessInstanceIntent, ProcessInstanceMigrationIntent, ProcessIntent,
    ProcessMessageSubscriptionIntent, RecordValue, RejectionType, RequestId, Tenant, values,
};

use super::correlation::{PARTITIONS, WAIT, create, deploy};
use super::evaluate::Evaluator;
use super::unique_business_ids::text_of;
use super::world::World;
use crate::tables::message_queues::{self as queues, Queued};
use crate::tables::prefix;
use crate::{Input, limits};

/// A correlation key of partition 1.
fn key() -> String {
    text_of(1, 0)
}

fn event(kind: &str, id: &str, message: &str, attributes: &str) -> String {
    format!(
        r#"<bpmn:{kind} id="{id}" {attributes}><bpmn:messageEventDefinition messageRef="{message}"/></bpmn:{kind}>"#
    )
}

fn catch(id: &str, message: &str) -> String {
    event("intermediateCatchEvent", id, message, "")
}

/// A process whose `flows` are written as `from-to`.
fn process(id: &str, flows: &str, elements: &str) -> String {
    let message = |name| {
        format!(
            r#"<bpmn:message id="{name}" name="{name}"><bpmn:extensionElements><zeebe:subscription correlationKey="=key"/></bpmn:extensionElements></bpmn:message>"#
        )
    };
    let flow = |id: &str| {
        let (from, to) = id.split_once('-').unwrap();
        format!(r#"<bpmn:sequenceFlow id="{id}" sourceRef="{from}" targetRef="{to}"/>"#)
    };
    let messages = ["m", "n"].map(message).concat();
    let flows: String = flows.split(' ').map(flow).collect();
    format!(
        r#"{messages}<bpmn:process id="{id}" isExecutable="true"><bpmn:startEvent id="start"/>{elements}{flows}</bpmn:process>"#
    )
}

/// Receives every `m` until an `n` arrives.
fn boundary(id: &str) -> String {
    let event = event(
        "boundaryEvent",
        "b",
        "m",
        r#"attachedToRef="a" cancelActivity="false""#,
    );
    process(
        id,
        "start-a b-end",
        &format!(r#"<bpmn:receiveTask id="a" messageRef="n"/>{event}<bpmn:endEvent id="end"/>"#),
    )
}

fn models() -> [String; 6] {
    let both = catch("a", "m") + &catch("b", "n");
    let start = event("startEvent", "s", "m", r#"isInterrupting="false""#);
    let sub =
        format!(r#"<bpmn:subProcess id="sub" triggeredByEvent="true">{start}</bpmn:subProcess>"#);
    let call = r#"<bpmn:callActivity id="c"><bpmn:extensionElements><zeebe:calledElement processId="child"/></bpmn:extensionElements></bpmn:callActivity>"#;
    [
        boundary("wait"),
        process("wait", "start-a", &(catch("a", "n") + &sub)),
        process("wait", "start-a a-b b-a", &both),
        process(
            "wait",
            "start-g g-a g-b a-g b-g",
            &(both + r#"<bpmn:eventBasedGateway id="g"/>"#),
        ),
        process("wait", "start-a a-c c-a", &(catch("a", "m") + call)),
        WAIT.to_owned(),
    ]
}

fn message(name: &str, number: u64, time_to_live: i64) -> values::Message {
    values::Message {
        name: name.to_owned(),
        correlation_key: key(),
        time_to_live,
        variables: format!(r#"{{"key":"{}","number":{number}}}"#, key()),
        ..Default::default()
    }
}

fn publication(message: values::Message) -> Command {
    Command::new(Key::NONE, MessageIntent::Publish, message)
}

fn correlation(message: values::Message) -> Command {
    let value = values::MessageCorrelation {
        name: message.name,
        correlation_key: message.correlation_key,
        variables: message.variables,
        ..Default::default()
    };
    Command::new(Key::NONE, MessageCorrelationIntent::Correlate, value)
}

fn send(world: &mut World, number: u64, command: Command) {
    let request = Some(RequestId {
        gateway: 2,
        request: number,
    });
    world.evaluate(1, Input::Client { command, request });
}

fn burst(world: &mut World, count: u64) {
    for number in 1..=count {
        send(world, number, publication(message("m", number, 0)));
    }
}

/// The numbers of the messages that a partition's instances have received, in order.
fn received(world: &World, partition: u32) -> Vec<u64> {
    let events = world
        .partition(partition)
        .events(ProcessMessageSubscriptionIntent::Correlated);
    let number = |record: &skep_protocol::Record| {
        let RecordValue::ProcessMessageSubscription(value) = &record.value else {
            panic!("{record:?}")
        };
        let (_, number) = value.variables.rsplit_once(':').unwrap();
        number.trim_end_matches('}').parse().unwrap()
    };
    events.into_iter().map(number).collect()
}

fn assert_no_queue(world: &World) {
    for table in prefix::MESSAGE_DELIVERIES..=prefix::QUEUED_MESSAGES {
        assert_eq!(world.content(1).count(table), 0, "table {table}");
    }
    assert_eq!(world.content(1).count(prefix::AWAITED_CORRELATIONS), 0);
}

/// A world with one waiting instance on each of these partitions, and the first instance.
fn waiting(model: &str, partitions: &[u32], seed: u64) -> (World, Key) {
    let mut world = World::faulty(PARTITIONS, seed);
    deploy(&mut world, &process("child", "start-a", &catch("a", "n")));
    deploy(&mut world, model);
    let mut instances = Vec::new();
    for partition in partitions {
        instances.push(create(&mut world, *partition, &key()));
        world.settle();
    }
    (world, instances[0])
}

/// Sends a mix of messages. Returns the received ones, and which requests have succeeded.
fn outcome(model: &str, partition: u32, seed: u64) -> (Vec<u64>, Vec<(u64, bool)>) {
    let (mut world, _) = waiting(model, &[partition], seed);
    for number in 1..=12 {
        let choice = (seed * 31 + number).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40;
        let name = ["m", "m", "n"][choice as usize % 3];
        let command = match choice / 3 % 4 {
            0 => correlation(message(name, number, 0)),
            1 => publication(message(name, number, 1)),
            2 => publication(message(name, number, 60_000)),
            _ => publication(message(name, number, 0)),
        };
        send(&mut world, number, command);
        world.time += 1;
        world.deliver(seed as usize % 4);
    }
    // A new leader has only the state.
    world.partitions[0].evaluator = Evaluator::new(1, PARTITIONS);
    world.settle();
    assert_no_queue(&world);
    let mut answers: Vec<_> = world
        .responses
        .iter()
        .map(|it| (it.request.request, it.result.is_ok()))
        .collect();
    answers.sort_unstable();
    (received(&world, partition), answers)
}

#[test]
fn remote_instance_receives_the_same_as_a_local_one() {
    for model in models() {
        for seed in 0..12 {
            let local = outcome(&model, 1, seed);
            assert!(!local.0.is_empty() && local.1.len() == 12);
            assert_eq!(outcome(&model, 2, seed), local, "seed {seed} {model}");
        }
    }
}

#[test]
fn oldest_subscription_keeps_its_messages_while_busy() {
    let (mut world, _) = waiting(&boundary("wait"), &[2, 3], 0);
    burst(&mut world, 3);
    world.settle();
    assert_eq!(
        (received(&world, 2), received(&world, 3)),
        (vec![1, 2, 3], vec![])
    );
}

#[test]
fn instances_that_share_a_key_are_served_in_parallel() {
    let (mut world, _) = waiting(WAIT, &[2, 3, 2], 0);
    burst(&mut world, 3);
    assert_eq!(world.content(1).count(prefix::MESSAGE_DELIVERIES), 3);
}

#[test]
fn queue_of_a_closed_subscription_goes_to_the_next_one() {
    for intent in [
        ProcessInstanceIntent::Cancel,
        ProcessInstanceIntent::Suspend,
    ] {
        for partitions in [&[2][..], &[2, 1], &[2, 3]] {
            let (mut world, first) = waiting(&boundary("wait"), partitions, 1);
            burst(&mut world, 3);
            let close = Command::new(first, intent, values::ProcessInstance::default());
            world.client(2, close).unwrap();
            world.settle();
            if let Some(next) = partitions.get(1) {
                assert_eq!(received(&world, *next), [1, 2, 3]);
            }
            assert_no_queue(&world);
        }
    }
}

#[test]
fn migrated_subscription_keeps_its_queue() {
    let (mut world, instance) = waiting(&boundary("wait"), &[2], 0);
    deploy(&mut world, &boundary("other"));
    burst(&mut world, 3);
    let same = |id: &str| values::MappingInstruction {
        source_element_id: id.to_owned(),
        target_element_id: id.to_owned(),
    };
    let target = world.partition(1).keys(ProcessIntent::Created).pop();
    let migration = values::ProcessInstanceMigration {
        process_instance_key: instance.0,
        target_process_definition_key: target.unwrap().0,
        mapping_instructions: vec![same("a"), same("b")],
        renews: false,
    };
    let migrate = Command::new(instance, ProcessInstanceMigrationIntent::Migrate, migration);
    world.client(2, migrate).unwrap();
    world.settle();
    assert_eq!(received(&world, 2), [1, 2, 3]);
    assert_no_queue(&world);
}

#[test]
fn instance_started_elsewhere_receives_the_next_message() {
    let mut world = World::faulty(PARTITIONS, 0).with_unique_business_ids();
    let elements = event("startEvent", "s", "n", "") + &catch("a", "m");
    deploy(&mut world, &process("wait", "s-a", &elements));
    let start = values::Message {
        business_id: text_of(2, 0),
        ..message("n", 9, 0)
    };
    send(&mut world, 9, publication(start));
    burst(&mut world, 1);
    world.settle();
    assert_eq!(received(&world, 2), [1]);
    assert_no_queue(&world);
}

#[test]
fn queued_correlation_needs_a_permission_on_its_receiver() {
    for (permitted, expected) in [("wait", None), ("other", Some(RejectionType::Forbidden))] {
        let (mut world, _) = waiting(&boundary("wait"), &[2], 0);
        burst(&mut world, 1);
        let mut grants = Grants::default();
        let permission = (
            ResourceType::ProcessDefinition,
            Permission::UpdateProcessInstance,
        );
        grants
            .by_id
            .insert(permission, IdSet::Only([permitted.to_owned()].into()));
        let rights = Arc::new(Rights {
            grants: Some(grants),
            ..Rights::UNRESTRICTED
        });
        send(
            &mut world,
            2,
            correlation(message("m", 2, 0)).limited_to(Some(rights)),
        );
        world.settle();
        let refusal = world.responses.pop().unwrap().result.err();
        assert_eq!(refusal.map(|it| it.rejection_type), expected);
        assert_eq!(received(&world, 2).contains(&2), expected.is_none());
        assert_no_queue(&world);
    }
}

#[test]
fn full_queue_refuses_only_what_the_buffer_would_not_keep() {
    let (mut world, _) = waiting(&boundary("wait"), &[2], 0);
    burst(&mut world, 1);
    let mut queued = Queued {
        message: message("m", 0, 0),
        since: world.time,
        ..Queued::default()
    };
    for _ in 1..limits::QUEUED_MESSAGES_MAX {
        queued.key += 1;
        queues::push(
            &mut world.partitions[0].content,
            &Tenant::default(),
            &queued,
        )
        .unwrap();
    }
    world.time += 100;
    let publish = |time_to_live| publication(message("m", 0, time_to_live));
    world.client(1, publish(0)).unwrap();
    let records = world.partition(1).records.len();
    for command in [publish(0), publish(100), correlation(message("m", 0, 0))] {
        let refusal = world.client(1, command).unwrap_err();
        assert_eq!(refusal.rejection_type, RejectionType::ResourceExhausted);
    }
    assert_eq!(world.partition(1).records.len(), records);
    world.client(1, publish(101)).unwrap();
    world
        .client(1, publish(0).in_tenant(Tenant::from_stored("other")))
        .unwrap();
}

#[test]
fn gateway_can_tell_when_a_message_has_left_its_queue() {
    let (mut world, _) = waiting(&boundary("wait"), &[2], 0);
    burst(&mut world, 2);
    let answer = world.responses.pop().unwrap().result.unwrap();
    assert!(matches!(answer.value, RecordValue::Message(it) if it.is_queued));
    let value = values::MessageSubscription {
        correlation_key: key(),
        ..Default::default()
    };
    let probe = Command::new(answer.key, MessageSubscriptionIntent::Dequeue, value);
    for is_queued in [true, false] {
        let partition = &mut world.partitions[0];
        let tried = partition
            .evaluator
            .dry_run(&partition.content, probe.clone());
        assert_eq!(tried.is_ok(), is_queued);
        world.settle();
    }
}
