//! Purges of several partitions, with an unreliable network.

use skep_protocol::{
    Command, DeploymentIntent, DocumentIntent, JobBatchIntent, Key, ProcessInstanceCreationIntent,
    PurgeIntent, values,
};
use skep_state::{TableKey, Txn};

use super::world::World;
use crate::limits::PURGE_KEYS_MAX;
use crate::tables::{prefix, purge};

fn deployment() -> Command {
    let resource = values::DeploymentResource {
        resource_name: "payment.bpmn".to_owned(),
        resource: include_bytes!("../../../../../tests/clients/models/payment.bpmn").to_vec(),
    };
    let deployment = values::Deployment {
        resources: vec![resource],
        ..Default::default()
    };
    Command::new(Key::NONE, DeploymentIntent::Create, deployment)
}

/// Starts an instance that subscribes to a message, mostly on another partition.
fn creation(order: u32) -> Command {
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "payment".to_owned(),
        version: -1,
        variables: format!(r#"{{"order":{order}}}"#),
        ..Default::default()
    };
    Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, creation)
}

pub(super) fn begin_purge(world: &mut World) {
    let command = Command::new(Key::NONE, PurgeIntent::Purge, values::Purge::default());
    world.client(1, command).unwrap();
}

fn total(world: &World, table: u8) -> usize {
    world
        .partitions
        .iter()
        .map(|one| one.content.count(table))
        .sum()
}

/// Three partitions with subscriptions and a deployment in flight.
fn busy(seed: u64) -> World {
    let mut world = World::faulty(3, seed);
    world.client(1, deployment()).unwrap();
    world.settle();
    for order in 0..12 {
        world.client(order / 4 + 1, creation(order)).unwrap();
    }
    world.client(1, deployment()).unwrap();
    world.deliver(seed as usize % 8);
    world
}

#[test]
fn commands_in_flight_do_not_survive_a_purge() {
    for seed in 0..40 {
        let mut world = busy(seed);
        begin_purge(&mut world);
        world.client(3, creation(7)).unwrap();
        world.settle();
        let left = Vec::from_iter((0..u8::MAX).filter(|table| total(&world, *table) > 0));
        assert_eq!(
            left,
            [prefix::KEYS, prefix::CHANNELS, prefix::PURGE],
            "seed {seed}"
        );
    }
}

#[test]
fn commands_after_overlapping_purges_are_not_lost() {
    for seed in 0..40 {
        let mut world = busy(seed);
        for _ in 0..2 {
            world.deliver(3);
            begin_purge(&mut world);
            world.client(1, deployment()).unwrap();
            for order in 0..5 {
                world.client(1, creation(order)).unwrap();
            }
        }
        world.settle();
        assert_eq!(total(&world, prefix::PROCESSES), 3, "seed {seed}");
        assert_eq!(
            total(&world, prefix::MESSAGE_SUBSCRIPTIONS),
            5,
            "seed {seed}"
        );
        assert_eq!(
            total(&world, prefix::PENDING_DISTRIBUTIONS),
            0,
            "seed {seed}"
        );
    }
}

#[test]
fn large_purge_blocks_commands_until_it_is_completed() {
    let mut world = World::new(2, 0);
    for number in 0..=PURGE_KEYS_MAX as i64 {
        let key = TableKey::new(prefix::VARIABLES).i64(number);
        world.partitions[1].content.put(key.as_bytes(), Vec::new());
    }
    begin_purge(&mut world);
    world.deliver(1);
    assert!(purge::get(world.content(2)).unwrap().is_running());
    let refused = world.client(2, creation(1)).unwrap_err();
    assert!(refused.reason.contains("being purged"), "{refused}");
    let poll = Command::new(
        Key::NONE,
        JobBatchIntent::Activate,
        values::JobBatch::default(),
    );
    world.client(2, poll).unwrap();
    world.client(1, deployment()).unwrap();
    world.settle();
    assert_eq!(total(&world, prefix::VARIABLES), 0);
    world.client(2, creation(1)).unwrap();
}

#[test]
fn document_directory_is_not_imported_after_a_purge() {
    use DocumentIntent::{Append, Create, Delete, Find, Import};
    let send = |world: &mut World, intent: DocumentIntent, id: &str| {
        let file = values::StoredDocument {
            document_id: id.to_owned(),
            upload_id: id.to_owned(),
            is_imported: true,
            ..Default::default()
        };
        world
            .client(1, Command::new(Key::NONE, intent, file))
            .is_ok()
    };
    let mut world = World::new(1, 7);
    for id in ["imported", "deleted"] {
        assert_eq!(
            [Append, Import, Find].map(|intent| send(&mut world, intent, id)),
            [true; 3]
        );
    }
    assert!(send(&mut world, Delete, "deleted"));
    begin_purge(&mut world);
    for id in ["imported", "deleted", "pending"] {
        let mut send = |intent| send(&mut world, intent, id);
        assert!(send(Append) && send(Import), "{id}");
        assert!(!send(Find) && !send(Delete), "{id}");
        assert!(send(Append) && send(Create) && send(Find), "{id}");
    }
}
