//! Restored clusters: only brokers of the same restore form a cluster. The number of brokers and
//! replicas may change.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::collections::BTreeSet;

use crate::common::cluster::{Cluster, Topology, await_ready, begin};
use crate::common::orders::{Created, create, deploy, each_once, each_once_at, pay};
use crate::common::{PAUSE, Place, Running};

const PARTITIONS: u32 = 3;
const INSTANCES: usize = 60;

/// A cluster of three brokers that has taken backup 1 with `INSTANCES` instances.
fn with_backup() -> (Cluster, Vec<Running>, Created) {
    let cluster = Cluster::new(3, PARTITIONS, 3);
    let brokers = cluster.start();
    let place = &cluster.places[0];
    deploy(place);
    let created = create(place, INSTANCES as u64);
    place.take_backup(1);
    (cluster, brokers, created)
}

fn lose_all(cluster: &Cluster, brokers: Vec<Running>) {
    brokers.into_iter().for_each(Running::kill);
    cluster.places.iter().for_each(Place::lose_data);
}

fn restore(place: &Place, id: u64) {
    place.skep(&["restore", &format!("--backupId={id}")]);
}

fn all_led(seen: &Topology) -> bool {
    (1..=PARTITIONS).all(|partition| seen.leader(partition).is_some())
}

#[test]
fn broker_of_an_older_backup_gets_the_data_of_the_others() {
    let (cluster, brokers, created) = with_backup();
    let places = &cluster.places;
    let created = created.and(create(&places[0], 3));
    places[1].take_backup(2);
    lose_all(&cluster, brokers);
    restore(&places[2], 1);
    restore(&places[1], 2);
    restore(&places[0], 2);
    let mut brokers: Vec<Running> = places.iter().map(begin).collect();
    brokers[2].line("has the data of restore");
    brokers[2].line("rejoins them as an empty replica");
    places.iter().for_each(await_ready);
    // The quorum now needs it.
    brokers.remove(0).stop();
    each_once(&created, &places[2]);
}

#[test]
fn empty_brokers_start_no_cluster_beside_a_restored_one() {
    let (cluster, brokers, created) = with_backup();
    lose_all(&cluster, brokers);
    let places = &cluster.places;
    restore(&places[0], 1);
    let mut restored = begin(&places[0]);
    // The management API starts a moment later.
    let status = loop {
        match places[0].try_get("/actuator/health/readiness") {
            Ok((status, _)) => break status,
            Err(_) => std::thread::sleep(PAUSE),
        }
    };
    assert_eq!(status, 503, "alone it is no majority");
    for place in &places[1..] {
        let mut empty = begin(place);
        let said = empty.await_line("has no data and was not restored");
        assert!(said.contains("node 0 has the data of restore"), "{said}");
        assert_eq!(empty.ended(), Some(3));
    }
    restored.line("data of a cluster that was never restored");
    for place in &places[1..] {
        // These brokers have not processed anything yet, so no data is lost.
        place.lose_data();
        restore(place, 1);
    }
    let others: Vec<Running> = places[1..].iter().map(begin).collect();
    restored.line("the broker is running");
    each_once(&created, &places[1]);
    drop(others);
}

/// Restores a backup on these brokers, in this order; their number may differ from the one before.
/// Completes a third of the jobs, then takes the next backup. Returns the instances of the
/// completed jobs.
fn go_on(cluster: &Cluster, order: &[usize], id: u64) -> BTreeSet<i64> {
    for node in order {
        restore(&cluster.places[*node], id);
    }
    let brokers = cluster.start();
    cluster.await_topology(0, all_led);
    let last = cluster.places.last().unwrap();
    let paid = pay(last, INSTANCES / 3);
    last.take_backup(id + 1);
    lose_all(cluster, brokers);
    paid
}

#[test]
fn backup_restores_to_any_number_of_brokers_and_replicas() {
    let (three, brokers, created) = with_backup();
    lose_all(&three, brokers);
    let store = "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH";
    let backups = three.places[0].variable(store).to_owned();
    let with_backups = |size: u32, replication_factor: u32| {
        let mut cluster = Cluster::new(size, PARTITIONS, replication_factor);
        cluster.set(store, &backups);
        cluster
    };
    let [one, five] = [(1, 1), (5, 3)].map(|(size, factor)| with_backups(size, factor));
    let mut paid = BTreeSet::new();
    for third in [
        go_on(&one, &[0], 1),
        go_on(&three, &[2, 0, 1], 2),
        go_on(&five, &[4, 1, 3, 0, 2], 3),
    ] {
        assert!(paid.is_disjoint(&third), "no job is done twice");
        paid.extend(third);
    }
    three.places.iter().for_each(|place| restore(place, 4));
    let brokers = three.start();
    // All jobs are completed except those of creations without a response.
    let rest = Created {
        keys: created
            .keys
            .iter()
            .filter(|key| !paid.contains(key))
            .copied()
            .collect(),
        doubtful: created.doubtful,
    };
    assert!(rest.keys.len() <= created.doubtful, "{rest:?}");
    each_once(&rest, &three.places[1]);
    each_once_at(&created, &three.places[1], "shipping");
    drop(brokers);
}
