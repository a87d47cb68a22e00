//! Sealed history is stored once.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::os::unix::fs::MetadataExt as _;

use crate::backed_up_index::{complete, everything, start};
use crate::common::cluster::Cluster;
use crate::common::restorable::backup_files;
use crate::common::{Place, repository};

pub fn deploy(place: &Place) {
    place.insist(&[
        "deploy",
        repository().join("examples/order.bpmn").to_str().unwrap(),
    ]);
}

pub fn orders(port: u16) {
    start(port, 100);
    complete(port, 100);
}

#[test]
fn new_leader_does_not_back_up_the_history_again() {
    let mut cluster = Cluster::new(3, 1, 3);
    let ports = Vec::from_iter(cluster.places.iter_mut().map(Place::serve_rest));
    let mut brokers = cluster.start();
    let places = &cluster.places;
    let leader = || {
        cluster
            .await_topology(0, |it| it.leader(1).is_some())
            .leader(1)
            .unwrap()
    };
    deploy(&places[0]);
    // A restart flushes, so that each replica has other parts.
    for offset in [1, 2] {
        orders(ports[leader()]);
        let follower = (leader() + offset) % 3;
        brokers.remove(follower).stop();
        brokers.insert(follower, places[follower].start());
    }
    orders(ports[leader()]);
    let stored = || {
        backup_files(&places[0], "chunks")
            .iter()
            .map(|it| it.metadata().unwrap().len())
            .sum::<u64>()
    };
    places[0].take_backup(1);
    let (first, old) = (stored(), leader());
    brokers.remove(old).stop();
    let other = (old + 1) % 3;
    cluster.await_topology(other, |it| it.leader(1).is_some_and(|new| new != old));
    places[other].take_backup(2);
    assert!(
        first > 500_000 && (stored() - first) * 10 < first,
        "{first}, then {}",
        stored()
    );
}

#[test]
fn in_place_restore_shares_the_segments_that_the_broker_has() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    let broker = place.start();
    deploy(&place);
    (0..2).for_each(|_| orders(port));
    place.take_backup(1);
    let expected = everything(port);
    broker.kill();
    place.lose_data();
    place.skep(&["restore", "--backupId", "1"]);
    let _broker = place.start();
    assert!(everything(port) == expected);
    place.skep(&["restore", "cluster", "--backupId", "1", "--yes"]);
    assert!(everything(port) == expected);
    let segments = skep_index::segment_files(&place.data().join("index/partition-1"));
    assert!(
        !segments.is_empty()
            && segments
                .values()
                .all(|it| it.metadata().unwrap().nlink() > 1),
        "{segments:?}"
    );
}
