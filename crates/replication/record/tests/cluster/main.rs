//! The record of a simulated cluster.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

mod changes;
mod seeded;
mod world;

use std::time::Duration;

use skep_record::ExportingPhase::{self, Exporting, Paused, SoftPaused};
use skep_record::{Acceptor, ChangeError, Member};
use world::{World, settle};

async fn three(seed: u64) -> World {
    let world = World::new(3, seed);
    settle().await;
    world
}

async fn set(world: &World, node: u32, phase: ExportingPhase) -> Result<(), ChangeError> {
    // The clocks disagree.
    let (register, now_ms) = (world.at(node), 1000 * u64::from(node));
    register
        .set_switch(phase, now_ms, Duration::from_secs(7))
        .await
}

fn phase(world: &World, node: u32) -> ExportingPhase {
    world.at(node).switches().exporting.phase
}

#[tokio::test(start_paused = true)]
async fn idle_cluster_sends_and_writes_nothing() {
    for size in [1, 3, 12] {
        let world = World::new(size, 1);
        settle().await;
        world.agreed();
        let before = world.lock().operations;
        settle().await;
        assert_eq!(world.lock().operations, before);
    }
}

#[tokio::test(start_paused = true)]
async fn new_directory_votes_only_after_its_admission() {
    let world = three(1).await;
    world.crash(1);
    world.lose(2);
    world.start(2);
    settle().await;
    assert_eq!(world.at(0).change(|_| {}).await, Err(ChangeError::NoQuorum));
    assert!(!world.at(2).is_current());
    world.start(1);
    settle().await;
    world.crash(1);
    assert_eq!(world.at(2).change(|_| {}).await.unwrap().epoch, 0);
}

#[tokio::test(start_paused = true)]
async fn record_survives_the_loss_of_most_directories() {
    for is_forced in [false, true] {
        let world = three(1).await;
        let id = world.agreed().cluster_id;
        set(&world, 0, Paused).await.unwrap();
        (0..2).for_each(|node| world.lose(node));
        if is_forced {
            world.at(2).force().await.unwrap();
            world.at(2).change(|_| {}).await.unwrap();
        }
        world.start_all();
        settle().await;
        let record = world.agreed();
        assert_eq!((record.cluster_id, record.epoch), (id, 1));
        assert_eq!(phase(&world, 0), Paused);
    }
}

#[tokio::test(start_paused = true)]
async fn members_are_added_and_removed() {
    let world = World::new(1, 1);
    settle().await;
    let (first, added) = (world.at(0), [1, 2].map(|node| (node, Member::default())));
    first
        .change(|it| it.members.extend(added.clone()))
        .await
        .unwrap();
    (1..3).for_each(|node| world.start(node));
    settle().await;
    assert_eq!(world.agreed().voters().count(), 3);
    assert_eq!(
        first.change(|it| it.members.clear()).await,
        Err(ChangeError::NoVoters)
    );
    first
        .change(|it| it.members.retain(|node, _| *node == 2))
        .await
        .unwrap();
    settle().await;
    world.at(2).change(|_| {}).await.unwrap();
    world.crash(2);
    assert_eq!(first.change(|_| {}).await, Err(ChangeError::NoQuorum));
}

#[tokio::test(start_paused = true)]
async fn volume_of_another_cluster_changes_nothing() {
    let (world, other) = (three(1).await, three(2).await);
    set(&other, 0, Paused).await.unwrap();
    settle().await;
    let before = world.agreed();
    (1..3).for_each(|node| world.lose(node));
    world
        .lock()
        .volumes
        .insert(1, other.lock().volumes[&1].clone());
    world.start_all();
    settle().await;
    assert_eq!(world.at(0).foreign_brokers(), [1]);
    assert_eq!(
        [0, 2].map(|node| world.at(node).record()),
        [Some(before), None]
    );
    assert_eq!([0, 2].map(|node| phase(&world, node)), [Exporting; 2]);
}

#[tokio::test(start_paused = true)]
async fn restored_cluster_has_a_new_id_and_its_switches() {
    let world = three(1).await;
    let before = world.agreed();
    set(&world, 0, SoftPaused).await.unwrap();
    world.crash_all();
    for volume in world.lock().volumes.values_mut() {
        volume.id.push('x');
        volume.state.acceptor = Acceptor::default();
    }
    world.start_all();
    settle().await;
    assert_ne!(world.agreed().cluster_id, before.cluster_id);
    assert_eq!(world.agreed().switches.exporting.phase, SoftPaused);
}

#[tokio::test(start_paused = true)]
async fn broker_that_missed_a_pause_is_not_current_without_it() {
    for seed in 0..20 {
        let world = three(seed).await;
        world.crash(2);
        set(&world, 0, Paused).await.unwrap();
        world.crash_all();
        world.start(2);
        settle().await;
        assert!(!world.at(2).is_current());
        world.start(seed as u32 % 2);
        while !world.at(2).is_current() {
            world.at(2).changed().await;
        }
        assert_eq!(phase(&world, 2), Paused);
    }
}

#[tokio::test(start_paused = true)]
async fn pause_at_all_brokers_at_once_succeeds() {
    for seed in 0..20 {
        let world = three(seed).await;
        let all = (0..3).map(|node| set(&world, node, Paused));
        futures::future::try_join_all(all).await.unwrap();
        set(&world, 0, Exporting).await.unwrap();
        assert_eq!([0, 1, 2].map(|node| phase(&world, node)), [Exporting; 3]);
    }
}

#[tokio::test(start_paused = true)]
async fn unconfirmed_change_never_overrides_a_later_one() {
    let world = three(1).await;
    (0..2).for_each(|node| world.crash(node));
    assert_eq!(set(&world, 2, Paused).await, Err(ChangeError::NoQuorum));
    settle().await;
    world.crash(2);
    (0..2).for_each(|node| world.start(node));
    set(&world, 0, Exporting).await.unwrap();
    world.start(2);
    assert_eq!(phase(&world, 2), Paused);
    settle().await;
    assert_eq!(world.agreed().switches.exporting.phase, Exporting);
}

#[tokio::test(start_paused = true)]
async fn switches_change_while_all_disks_are_full() {
    let world = three(1).await;
    world.lock().are_disks_full = true;
    let mut switches = world.at(0).switches();
    switches
        .exporters
        .entry("a".to_owned())
        .or_default()
        .change_id = 1;
    world.at(0).merge_switches(&switches);
    assert!(world.at(0).flush(Duration::from_secs(2)).await.is_empty());
    assert_eq!(world.at(2).switches(), switches);
    world.lock().are_disks_full = false;
    settle().await;
    assert_eq!(world.agreed().switches, switches);
}
