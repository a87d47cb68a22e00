//! A cluster that counts its keys from above those of a former one.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::collections::BTreeSet;
use std::time::Instant;

use skep_protocol::{Key, PartitionId};

use crate::common::cluster::Cluster;
use crate::common::{PAUSE, Place, TIMEOUT, orders, request};

const KEYS_ABOVE: &str = "ZEEBE_BROKER_DATA_KEYSABOVE";
/// Far above what a restore or a new leader skips.
const COUNTER: u64 = 1 << 48;

fn set(place: &mut Place, counter: u64) {
    place.set(KEYS_ABOVE, &Key::new(PartitionId(7), counter).to_string());
}

#[track_caller]
fn await_that(what: &str, holds: impl Fn() -> bool) {
    let end = Instant::now() + TIMEOUT;
    while !holds() {
        assert!(Instant::now() < end, "timeout: {what}");
        std::thread::sleep(PAUSE);
    }
}

/// Creates instances on all partitions, with counters above this one. Returns the highest.
#[track_caller]
fn create_above(place: &Place, partitions: usize, counter: u64) -> u64 {
    orders::deploy(place);
    let (end, mut seen, mut highest) = (Instant::now() + TIMEOUT, BTreeSet::new(), 0);
    while seen.len() < partitions {
        assert!(Instant::now() < end, "only on the partitions {seen:?}");
        for key in orders::create(place, 4).keys.into_iter().map(Key) {
            assert!(key.counter() > counter, "{key} is not above {counter}");
            seen.insert(key.partition());
            highest = highest.max(key.counter());
        }
    }
    highest
}

#[test]
fn keys_stay_above_after_growth_purge_and_restores() {
    let mut place = Place::new(2);
    place.set("ZEEBE_CLOCK_CONTROLLED", "true");
    let broker = place.start();
    create_above(&place, 2, 0);
    place.take_backup(1);
    broker.kill();

    set(&mut place, COUNTER);
    let broker = place.start();
    create_above(&place, 2, COUNTER);
    place.skep(&["cluster", "scale", "--partitions", "3", "--yes"]);
    create_above(&place, 3, COUNTER);
    assert_eq!(place.ask("POST", "/actuator/cluster/purge", "").0, 202);
    let purge = || place.get("/actuator/cluster/changes/1").1;
    await_that("the purge ends", || purge().contains("COMPLETED"));
    let highest = create_above(&place, 3, COUNTER);
    broker.stop();

    // The backup is older than the setting.
    place.lose_data();
    place.skep(&["restore", "--backupId=1"]);
    let _broker = place.start();
    let highest = create_above(&place, 2, highest);
    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    create_above(&place, 2, highest);
}

#[test]
fn a_new_cluster_tells_its_store_where_it_counts() {
    let mut place = Place::new(1);
    set(&mut place, COUNTER);
    let broker = place.start();
    place.take_backup(1);
    let highest = create_above(&place, 1, COUNTER);
    let floor = format!("backups/key-floors/{COUNTER:020}.json");
    await_that(&floor, || place.directory.path().join(&floor).exists());
    broker.kill();

    place.lose_data();
    place.unset(KEYS_ABOVE);
    place.skep(&["restore", "--backupId=1"]);
    let _broker = place.start();
    create_above(&place, 1, highest);
}

#[test]
fn a_leader_with_a_lower_setting_continues_above() {
    let mut cluster = Cluster::new(3, 1, 3);
    for (node, place) in (1..).zip(&mut cluster.places) {
        set(place, COUNTER / node);
    }
    let mut brokers = cluster.start();
    cluster.rebalance(0);
    cluster.await_topology(0, |seen| seen.leader(1) == Some(0));
    let highest = create_above(&cluster.places[0], 1, COUNTER);
    brokers.remove(0).kill();
    cluster.await_topology(1, |seen| seen.leader(1) > Some(0));
    create_above(&cluster.places[1], 1, highest);
}

#[test]
fn the_initial_setup_stays_open() {
    let mut place = Place::new(1);
    set(&mut place, COUNTER);
    place.set("CAMUNDA_SECURITY_AUTHENTICATION_METHOD", "basic");
    let port = place.serve_rest();
    let _broker = place.start();
    let body = r#"{"username": "ann", "password": "correct horse"}"#;
    let end = Instant::now() + TIMEOUT;
    loop {
        match request(port, "POST", "/v2/setup/user", body) {
            (201, _) => return,
            (503, _) if Instant::now() < end => std::thread::sleep(PAUSE),
            other => panic!("{other:?}"),
        }
    }
}
