//! Random histories with message loss, failed writes, crashes, and lost or rolled-back volumes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::world::{World, settle};

fn seeds() -> impl Iterator<Item = u64> {
    let count = std::env::var("SKEP_RECORD_SEEDS").map_or(20, |count| count.parse().unwrap());
    (0..count).inspect(|seed| println!("seed {seed}"))
}

/// Adds numbers to the record during faults, and returns those that were acknowledged.
async fn history(world: &World, mut damage: impl FnMut(u32)) -> BTreeSet<u32> {
    let mut changes = JoinSet::new();
    for number in 0..80 {
        let node = world.below(world.size.into()) as u32;
        match (world.below(10), world.running(node)) {
            (0, _) => damage(node),
            (_, None) => world.start(node),
            (1, _) => world.crash(node),
            (_, Some(register)) => drop(changes.spawn(async move {
                let changed = register.change(|it| it.led_partitions.extend([number]));
                changed.await.ok().map(|_| number)
            })),
        }
        sleep(Duration::from_millis(world.below(20).pow(2))).await;
    }
    world.lock().loss = 0;
    world.start_all();
    settle().await;
    changes.join_all().await.into_iter().flatten().collect()
}

#[tokio::test(start_paused = true)]
async fn versions_are_unique_and_keep_acknowledged_changes() {
    let mut checked = 0;
    for seed in seeds() {
        let world = World::new(2 + seed as u32 % 4, seed);
        world.lock().loss = seed % 5 * 6;
        let acknowledged = history(&world, |node| {
            // A majority without any record would rightly be a new cluster.
            let mut others = world.lock().volumes.clone();
            others.retain(|other, it| *other != node && it.state.acceptor.chosen.is_some());
            if others.len() as u32 * 2 > world.size {
                world.lose(node);
            }
        })
        .await;
        let last = world.agreed();
        let mut versions = BTreeMap::new();
        for record in world.lock().chosen.iter().filter(|it| it.epoch == 0) {
            assert_eq!(
                versions.entry(record.version).or_insert(record.clone()),
                record
            );
        }
        if last.epoch == 0 {
            assert!(acknowledged.is_subset(&last.led_partitions));
            checked += acknowledged.len();
        }
        world.crash_all();
    }
    assert!(checked > 150, "{checked}");
}

#[tokio::test(start_paused = true)]
async fn brokers_converge_after_any_volumes_were_rolled_back() {
    for seed in seeds() {
        let world = World::new(2 + seed as u32 % 4, seed);
        settle().await;
        world.lock().loss = seed % 5 * 6;
        let mut snapshots = vec![world.lock().volumes.clone()];
        history(&world, |node| {
            snapshots.push(world.lock().volumes.clone());
            let snapshot = &snapshots[world.below(snapshots.len() as u64) as usize];
            world.lose(node);
            if let Some(volume) = snapshot
                .get(&node)
                .filter(|_| node > 0 || world.below(2) == 0)
            {
                world.lock().volumes.insert(node, volume.clone());
            }
        })
        .await;
        let last = world.agreed();
        assert_eq!(last.cluster_id, world.lock().chosen[0].cluster_id);
        assert!(world.at(0).change(|_| {}).await.unwrap().version > last.version);
        world.crash_all();
    }
}
