//! An instance comes back while what it waits for is on another partition.

use prost::Message;
use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{
    Batch, BatchHeader, CheckpointId, Command, Epoch, JobIntent, Key, PartitionId, Position,
    ProcessInstanceCreationIntent, ProcessInstanceIntent, RecordValue, RejectionType,
    ResponseResult, Sequence, routing, values,
};
use skep_state::Read;

use super::correlation::{
    PARTITIONS, WAIT, assert_nothing_is_left, create, deploy, instances, publish,
};
use super::unique_business_ids::{self as unique, text_of};
use super::world::World;
use crate::past::{self, PastInstance, Underway};
use crate::tables::prefix;
use crate::{EngineConfig, Replayer, Rules, TimeZone};

/// A correlation key of partition 2.
fn key() -> String {
    let mut keys = (0..).map(|number| format!("key-{number}"));
    keys.find(|key| routing::message_partition(key, PARTITIONS) == PartitionId(2))
        .unwrap()
}

/// An instance of partition 1 as it is now.
fn taken(world: &World, instance: Key) -> PastInstance {
    let others = [2, 3].map(|id| (PartitionId(id), world.content(id) as &dyn Read));
    let state = world.content(1);
    let underway = Underway::read(state, PartitionId(1), &others).unwrap();
    let past = PastInstance::read(state, instance, &underway).unwrap();
    past.expect("it exists")
}

fn bring_back(world: &mut World, past: &PastInstance) -> Key {
    match submit(world, 1, past).unwrap().value {
        RecordValue::ProcessInstanceCreation(created) => Key(created.process_instance_key),
        other => panic!("{other:?}"),
    }
}

fn cancel(world: &mut World, instance: Key) {
    let value = values::ProcessInstance::default();
    let command = Command::new(instance, ProcessInstanceIntent::Cancel, value);
    world.client(instance.partition() as u32, command).unwrap();
    world.settle();
}

fn newest(world: &World) -> Key {
    *instances(world, ProcessInstanceIntent::ElementActivated)
        .last()
        .unwrap()
}

fn return_of(past: &PastInstance) -> Command {
    let creation = values::ProcessInstanceCreation {
        process_definition_key: -1,
        past: past.encode_to_vec(),
        ..Default::default()
    };
    let intent = ProcessInstanceCreationIntent::Create;
    Command::new(past.key(), intent, creation)
}

fn submit(world: &mut World, partition: u32, past: &PastInstance) -> ResponseResult {
    let answer = world.client(partition, return_of(past));
    world.settle();
    answer
}

#[test]
fn a_message_that_was_on_its_way_arrives() {
    let mut world = World::new(PARTITIONS, 7);
    deploy(&mut world, WAIT);
    let instance = create(&mut world, 1, &key());
    world.settle();
    let waiting = taken(&world, instance);
    assert!(waiting.messages.is_empty());
    publish(&mut world, "m", &key(), 0);
    let addressed = taken(&world, instance);
    assert_eq!(addressed.messages.len(), 1);
    world.settle();
    let completed = ProcessInstanceIntent::ElementCompleted;
    assert_eq!(instances(&world, completed).len(), 1);
    // Nobody buffers the message, so only what was on its way can complete it.
    bring_back(&mut world, &addressed);
    assert_eq!(instances(&world, completed).len(), 2);
    // Before that, it waits for another one.
    let again = PastInstance {
        again: true,
        ..waiting
    };
    bring_back(&mut world, &again);
    assert_eq!(instances(&world, completed).len(), 2);
    publish(&mut world, "m", &key(), 0);
    world.settle();
    assert_eq!(instances(&world, completed).len(), 3);
}

#[test]
fn restored_messages_go_only_to_the_restored_instance() {
    for (partition, has_newer) in [(1, false), (1, true), (2, false), (2, true)] {
        let mut world = World::new(PARTITIONS, 7);
        deploy(&mut world, WAIT);
        let key = text_of(partition, 0);
        let instance = create(&mut world, 1, &key);
        world.settle();
        let mut past = taken(&world, instance);
        cancel(&mut world, instance);
        // The second one is never consumed.
        past.inbox.extend(
            [1, 2].map(|message_key| values::ProcessMessageSubscription {
                bpmn_process_id: "wait".to_owned(),
                message_name: "m".to_owned(),
                correlation_key: key.clone(),
                message_key,
                ..Default::default()
            }),
        );
        match has_newer {
            true => publish(&mut world, "m", &key, 60_000),
            false => create(&mut world, 1, &key),
        };
        world.settle();
        let restored = bring_back(&mut world, &past);
        let completed = ProcessInstanceIntent::ElementCompleted;
        assert_eq!(instances(&world, completed), [restored].into());
        match has_newer {
            true => create(&mut world, 1, &key),
            false => publish(&mut world, "m", &key, 0),
        };
        world.settle();
        assert_eq!(instances(&world, completed).len(), 2);
        assert_eq!(world.content(1).count(prefix::INBOXES), 0);
        assert_nothing_is_left(&world, 7);
    }
}

#[test]
fn a_successor_prevents_a_restore_and_the_reverse() {
    let (id, other_id) = (text_of(1, 0), text_of(1, 1));
    for partition in [1, 2] {
        let mut world = World::new(PARTITIONS, 7).with_unique_business_ids();
        deploy(&mut world, &unique::processes());
        let start = |world: &mut World, key: &str, id: &str| {
            unique::publish(world, "go", key, id);
            world.settle();
            newest(world)
        };
        let key = text_of(partition, 2);
        let instance = start(&mut world, &key, &id);
        let past = taken(&world, instance);
        let probe = past.claim("p").into_probe();
        cancel(&mut world, instance);
        for (key, id, asked) in [("", &id, 1), (&*key, &other_id, partition)] {
            let successor = start(&mut world, key, id);
            let reason = submit(&mut world, asked, &probe).unwrap_err().reason;
            assert!(reason.contains(&successor.to_string()), "{reason}");
            cancel(&mut world, successor);
        }
        let free = submit(&mut world, partition, &probe).unwrap_err();
        assert_eq!(free.rejection_type, RejectionType::NotFound);
        let restored = bring_back(&mut world, &past);
        assert_eq!(start(&mut world, &key, &other_id), restored);
        cancel(&mut world, restored);
        let next = newest(&world);
        assert_ne!(next, restored);
        cancel(&mut world, next);
        assert_nothing_is_left(&world, 7);
    }
}

#[test]
fn restored_messages_do_not_wait_for_the_partition_of_their_key() {
    let mut world = World::new(PARTITIONS, 7);
    let process = ProcessBuilder::new("wait")
        .start()
        .message_catch("first", "m", "=key")
        .message_catch("second", "n", "=key");
    let xml = process.service_task("ship", "ship").xml();
    let body = xml.find("<bpmn:message").unwrap()..xml.find("</bpmn:definitions").unwrap();
    deploy(&mut world, &xml[body]);
    let instance = create(&mut world, 1, &key());
    world.settle();
    let mut past = taken(&world, instance);
    cancel(&mut world, instance);
    past.inbox = Vec::from(["m", "n"].map(|name| values::ProcessMessageSubscription {
        message_name: name.to_owned(),
        correlation_key: key(),
        bpmn_process_id: "wait".to_owned(),
        variables: "{}".to_owned(),
        ..Default::default()
    }));
    world.client(1, return_of(&past)).unwrap();
    // Otherwise an overdue timer could fire meanwhile.
    assert_eq!(world.partition(1).keys(JobIntent::Created).len(), 1);
    world.settle();
    let restored = newest(&world);
    cancel(&mut world, restored);
    assert_nothing_is_left(&world, 7);
}

#[test]
fn work_in_the_batch_of_the_end_is_kept() {
    let mut world = World::new(1, 7);
    let process = ProcessBuilder::new("wait")
        .start()
        .service_task("pay", "pay");
    let xml = process.service_task("ship", "ship").end().xml();
    let body = xml.find("<bpmn:process").unwrap()..xml.find("</bpmn:definitions").unwrap();
    deploy(&mut world, &xml[body]);
    let instance = create(&mut world, 1, "k");
    let (before, first) = (world.content(1).clone(), world.partition(1).records.len());
    let job = world.partition(1).keys(JobIntent::Created)[0];
    world
        .client(
            1,
            Command::new(job, JobIntent::Complete, values::Job::default()),
        )
        .unwrap();
    let other = create(&mut world, 1, "k");
    cancel(&mut world, instance);
    cancel(&mut world, other);
    let mut batch = Batch {
        header: BatchHeader {
            epoch: Epoch(1),
            sequence: Sequence(1),
            time: world.time,
            first_position: Position(first as i64 + 1),
            checkpoint: CheckpointId::NONE,
        },
        records: world.partition(1).records[first..].to_vec(),
        writes: Vec::new(),
    };
    let config = EngineConfig {
        partition: PartitionId(1),
        partition_count: 1,
        message_partitions: 1,
        time_zone: TimeZone::UTC,
        controls_clock: false,
        rules: Rules::default(),
        has_unique_business_ids: false,
    };
    let found = |batch: &Batch| {
        let mut found = Vec::new();
        Replayer::new(config.clone())
            .before_ends(&before, batch, &[instance, other].into(), &mut |end| {
                let elements = past::standing(end.state, end.key, 9)?.into_iter();
                found.extend(elements.map(|one| format!("{} {}", one.element_id, end.is_exact)));
                Ok(())
            })
            .unwrap();
        found
    };
    assert_eq!(found(&batch), ["ship true", "pay true"]);
    // A result that differs from the log is not used. The other instance does not depend on it.
    batch.records[1].key = Key(1);
    assert_eq!(found(&batch), ["pay false", "pay true"]);
}

#[test]
fn an_instance_created_after_a_purge_can_be_restored() {
    let mut world = World::new(PARTITIONS, 7);
    super::purge::begin_purge(&mut world);
    world.settle();
    deploy(&mut world, WAIT);
    let instance = create(&mut world, 1, &key());
    world.settle();
    let past = taken(&world, instance);
    cancel(&mut world, instance);
    assert!(bring_back(&mut world, &past) > instance);
}
