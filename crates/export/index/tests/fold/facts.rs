//! Facts of an abandoned timeline, merged into the state and the rows of a restored partition.

use serde_json::json;
use skep_bpmn::builder::ProcessBuilder;
use skep_engine::tables::facts::FactSet;
use skep_protocol::values::{AuditEntry, Dependents, FactSource, Facts, HistoryDeletion};
use skep_protocol::{Command, FactsIntent, HistoryDeletionIntent, Key, PartitionId};
use skep_query::Entity;

use crate::world::{World, assert_has, keys};

fn task(id: &str) -> String {
    ProcessBuilder::new(id)
        .start()
        .service_task("task", "work")
        .end()
        .xml()
}

/// Each call gives the same state: an instance of `p` that has called one of `called`.
fn restore_point() -> (World, [Key; 2]) {
    let mut world = World::new(&[]);
    world.harness.deploy(&task("called"));
    let caller = ProcessBuilder::new("p")
        .start()
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="called"/>"#)
        .service_task("next", "next")
        .end()
        .xml();
    world.harness.deploy(&caller);
    let root = world.create("{}");
    let called = Key(keys(&world.rows, Entity::ProcessInstance)[1]);
    (world, [root, called])
}

fn erase(world: &mut World, instance: Key, called: &[Key]) {
    let dependents = Dependents {
        instances: called.iter().map(|key| key.0).collect(),
        ..Dependents::default()
    };
    let deletion = HistoryDeletion {
        resource_key: instance.0,
        dependents: Some(Box::new(dependents)),
        ..HistoryDeletion::default()
    };
    let command = Command::new(instance, HistoryDeletionIntent::Delete, deletion);
    world.step(|harness| harness.ask(command)).unwrap();
}

fn erased(world: &mut World) -> Vec<i64> {
    let tombstones = world.all(Entity::Tombstone).into_iter();
    tombstones
        .map(|it| it["processInstanceKey"].as_i64().unwrap())
        .collect()
}

fn merge(world: &mut World, facts: Facts) {
    let command = Command::new(Key::NONE, FactsIntent::Merge, facts);
    world.step(|harness| harness.ask(command)).unwrap();
}

fn carry(from: &World, to: &mut World) {
    let facts = FactSet::of_state(PartitionId(1), from.harness.state()).unwrap();
    for piece in facts.into_pieces() {
        merge(to, piece);
    }
}

#[test]
fn running_instance_is_cancelled_and_erased_once() {
    let (mut abandoned, [root, called]) = restore_point();
    abandoned.step(|harness| harness.cancel(root)).unwrap();
    erase(&mut abandoned, root, &[called]);

    let (mut restored, _) = restore_point();
    carry(&abandoned, &mut restored);
    assert_eq!(erased(&mut restored), [root.0, called.0]);
    restored.harness.assert_clean();
    let records = restored.harness.records.len();
    carry(&abandoned, &mut restored);
    assert_eq!(restored.harness.records.len(), records);
}

#[test]
fn called_instance_is_erased_and_its_caller_can_call_again() {
    let (mut abandoned, [_, called]) = restore_point();
    abandoned.step(|harness| harness.work("work", "{}"));
    erase(&mut abandoned, called, &[]);

    let (mut restored, _) = restore_point();
    carry(&abandoned, &mut restored);
    assert_eq!(erased(&mut restored), [called.0]);
    let (incident, value) = restored.harness.incidents().pop().unwrap();
    assert_eq!(value.element_id, "call");
    restored.step(|harness| harness.resolve(incident)).unwrap();
    restored.step(|harness| harness.work("work", "{}"));
    restored.step(|harness| harness.work("next", "{}"));
    restored.harness.assert_clean();
    assert_eq!(erased(&mut restored), [called.0]);
}

#[test]
fn caller_and_called_instance_that_were_erased_separately_both_end() {
    let (mut abandoned, [root, called]) = restore_point();
    abandoned.step(|harness| harness.cancel(root)).unwrap();
    erase(&mut abandoned, called, &[]);
    erase(&mut abandoned, root, &[]);

    let (mut restored, _) = restore_point();
    carry(&abandoned, &mut restored);
    let mut erased = erased(&mut restored);
    erased.sort_unstable();
    assert_eq!(erased, [root.0, called.0]);
    restored.harness.assert_clean();
}

#[test]
fn version_of_an_id_that_the_restore_point_lacks_continues() {
    let (mut abandoned, _) = restore_point();
    abandoned.harness.deploy(&task("later"));
    let (mut restored, _) = restore_point();
    carry(&abandoned, &mut restored);
    restored.step(|harness| harness.deploy(&task("later")));
    let deployed = restored.all(Entity::ProcessDefinition).pop().unwrap();
    assert_has(
        &deployed,
        json!({"processDefinitionId": "later", "version": 2}),
    );
}

#[test]
fn audit_entries_are_added_once_even_if_their_keys_collide() {
    let (mut world, _) = restore_point();
    let known = world.all(Entity::AuditLog);
    let mut other = known[0].clone();
    other["timestamp"] = 7.into();
    other["abandonedTimeline"] = 1.into();
    let entry = |fields: &serde_json::Value| AuditEntry {
        key: fields["auditLogKey"].as_i64().unwrap(),
        fields: fields.to_string(),
    };
    for _ in 0..2 {
        let facts = Facts {
            audit_entries: vec![entry(&known[0]), entry(&other)],
            ..Facts::default()
        };
        merge(&mut world, facts);
    }
    let all = world.all(Entity::AuditLog);
    let (added, rest) = all.split_last().unwrap();
    assert_eq!(rest, known);
    assert_has(
        added,
        json!({"timestamp": 7, "abandonedTimeline": 1, "entityType": "RESOURCE"}),
    );
}

#[test]
fn rebuilt_index_gives_audit_entries_the_same_keys() {
    let mut world = World::new(&[]);
    let rules = skep_engine::Rules {
        keys_above: 1 << 40,
        ..Default::default()
    };
    world.harness = crate::harness::Harness::by_rules(rules);
    world.harness.deploy(&task("p"));
    let source = FactSource {
        id: "restore".to_owned(),
        position: 0,
    };
    let facts = Facts {
        source: Some(source),
        ..Facts::default()
    };
    merge(&mut world, facts);
    world.anew = Some(world.seeded());
    world.create("{}");
    let last = keys(&world.rows, Entity::AuditLog).pop().unwrap();
    assert!(Key(last).counter() > 1 << 40);
    assert_eq!(keys(&world.anew.unwrap().0, Entity::AuditLog), [last]);
}
