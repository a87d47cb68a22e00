//! Random processes with random commands: the rows agree with the engine's state.

use proptest::prelude::*;
use skep_engine::tables::element_instances::ElementState;
use skep_index::{Rows, agreement};
use skep_protocol::RejectionType;
use skep_query::Entity;

use crate::blocks;
use crate::steps::{apply, step};
use crate::world::{World, keys, row};

/// Those that have not ended.
fn active(world: &mut World, entity: Entity) -> Vec<i64> {
    let mut keys = keys(&world.rows, entity);
    keys.retain(|key| {
        let state = &row(&mut world.rows, entity, *key)["state"];
        state == "ACTIVE" || state == "SUSPENDED"
    });
    keys
}

fn check(world: &mut World) {
    let instances = world.harness.element_instances().into_iter();
    let begun = instances.filter(|(_, instance)| instance.state() != ElementState::Created);
    let begun: Vec<i64> = begun.map(|(key, _)| key).collect();
    let mut active = [Entity::ProcessInstance, Entity::ElementInstance]
        .map(|entity| active(world, entity))
        .concat();
    active.sort_unstable();
    assert_eq!(
        active, begun,
        "active rows are the existing element instances"
    );
    let seeded = &mut world.seeded().0;
    assert_agree(&mut world.rows, seeded);
    if let Some((anew, _)) = &mut world.anew {
        assert_agree(anew, seeded);
    }
}

#[track_caller]
fn assert_agree(followed: &mut Rows, seeded: &mut Rows) {
    assert_eq!(agreement::difference(followed, seeded).unwrap(), None);
}

/// Number of cases: low by default.
fn cases() -> u32 {
    match std::env::var_os("PROPTEST_CASES") {
        Some(_) => ProptestConfig::default().cases,
        None => 32,
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn rows_agree_with_the_state_whatever_happens(
        block in blocks::block(),
        steps in prop::collection::vec((step(), -1i64..2), 0..12),
        cancel: bool,
        begins_anew in 0usize..12,
    ) {
        let mut world = World::new(&[]);
        let processes = blocks::processes(&block);
        world.step(|harness| {
            for process in &processes {
                harness.deploy(process);
            }
            let process = processes.last().unwrap();
            harness.deploy(&process.replace("targetNamespace", "name=\"other\" targetNamespace"));
        });
        let instance = world.create(r#"{"n":1,"key":"k"}"#);
        check(&mut world);
        for (index, (step, n)) in steps.iter().enumerate() {
            if index == begins_anew {
                world.anew = Some(world.seeded());
            }
            world.step(|harness| apply(harness, step, *n));
            check(&mut world);
        }
        if cancel && !world.harness.active().is_empty() {
            // One that a step has terminated may still wait for listeners.
            if let Err(rejection) = world.step(|harness| harness.cancel(instance)) {
                assert_eq!(rejection.rejection_type, RejectionType::InvalidState);
            }
            check(&mut world);
        }
    }
}
