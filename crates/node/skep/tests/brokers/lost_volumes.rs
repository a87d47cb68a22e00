//! Volumes that are lost or restored again, and the ways out.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::fs;
use std::time::Instant;

use crate::common::cluster::{Cluster, await_ready, begin};
use crate::common::orders::{create, deploy, each_once};
use crate::common::restorable::files_below;
use crate::common::{PAUSE, Place, TIMEOUT};

#[track_caller]
fn await_health(place: &Place, text: &str) {
    let end = Instant::now() + TIMEOUT;
    loop {
        let seen = place.try_get("/actuator/health");
        if seen.as_ref().is_ok_and(|(_, health)| health.contains(text)) {
            return;
        }
        assert!(Instant::now() < end, "{seen:?}");
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn last_replica_is_recovered_without_a_store() {
    let mut cluster = Cluster::new(3, 2, 3);
    cluster.set("ZEEBE_BROKER_DATA_BACKUP_STORE", "NONE");
    let (places, mut brokers) = (&cluster.places, cluster.start());
    deploy(&places[0]);
    await_health(&places[0], r#""safeToStop":true"#);
    let (_, refusal) = places[0].fails(&["cluster", "recover", "--yes"]);
    assert!(refusal.contains("Nothing was changed"), "{refusal}");
    // The survivor is then part of every quorum.
    brokers.truncate(2);
    let before = create(&places[0], 6);
    assert_eq!(places[0].get("/actuator/health/safeToStop").0, 503);
    brokers.truncate(1);
    places[1..].iter().for_each(Place::lose_data);
    brokers.extend(places[1..].iter().map(begin));
    await_health(&places[0], "skep cluster recover");
    let plan = places[1].insist(&["cluster", "recover", "--dry-run"]);
    assert!(plan.contains("may have been behind"), "{plan}");
    assert_eq!(places[1].fails(&["cluster", "recover"]).0, 2);
    places[1].skep(&["cluster", "recover", "--yes"]);
    places.iter().for_each(await_ready);
    let after = create(&places[1], 2);
    brokers.remove(0).stop();
    each_once(&before.and(after), &places[2]);
}

#[test]
fn broker_left_out_of_a_repeated_restore_keeps_its_work() {
    let cluster = Cluster::new(3, 1, 3);
    let (places, brokers) = (&cluster.places, cluster.start());
    deploy(&places[0]);
    let created = create(&places[0], 2);
    places[0].take_backup(1);
    drop(brokers);
    let restore = |place: &Place| {
        place.lose_data();
        place.skep(&["restore", "--backupId=1"]);
    };
    places.iter().for_each(restore);
    let mut brokers = cluster.start();
    let later = create(&places[0], 3);
    brokers.remove(0).stop();
    brokers.clear();
    places[1..].iter().for_each(restore);
    brokers.extend(places[1..].iter().map(begin));
    places[1..].iter().for_each(await_ready);
    brokers.push(begin(&places[0]));
    await_health(&places[0], "former data was set aside");
    await_ready(&places[0]);
    brokers.remove(0).stop();
    each_once(&created, &places[0]);

    // The way back that health describes.
    brokers.clear();
    let (data, moved) = (places[0].data(), places[0].data().with_extension("moved"));
    fs::rename(&data, &moved).unwrap();
    let kept = fs::read_dir(moved.join("set-aside"))
        .unwrap()
        .next()
        .unwrap();
    fs::rename(kept.unwrap().path(), data).unwrap();
    places[1..].iter().for_each(Place::lose_data);
    brokers.extend(places.iter().map(begin));
    places[0].insist(&["cluster", "recover", "--yes"]);
    places.iter().for_each(await_ready);
    each_once(&created.and(later), &places[1]);
}

#[test]
fn volumes_that_return_after_a_recovery_are_set_aside() {
    let mut cluster = Cluster::new(3, 1, 3);
    cluster.set("ZEEBE_BROKER_CLUSTER_AUTOREBALANCE", "false");
    cluster.set("ZEEBE_BROKER_DATA_BACKUP_STORE", "NONE");
    let (places, mut brokers) = (&cluster.places, cluster.start());
    deploy(&places[0]);
    await_health(&places[0], r#""safeToStop":true"#);
    brokers.pop().unwrap().stop();
    create(&places[0], 8);
    for broker in brokers.drain(..) {
        broker.stop();
    }
    let away = |place: &Place| place.data().with_extension("away");
    for place in &places[..2] {
        fs::rename(place.data(), away(place)).unwrap();
    }
    brokers.extend(places.iter().rev().map(begin));
    places[2].insist(&["cluster", "recover", "--yes"]);
    deploy(&places[2]);
    let created = create(&places[2], 2);
    brokers.truncate(1);
    for place in &places[..2] {
        place.lose_data();
        fs::rename(away(place), place.data()).unwrap();
    }
    // The first hears the leader. The second comes too late for that, but while it is in office.
    brokers.push(begin(&places[0]));
    brokers[0].await_line("steps down");
    brokers.push(begin(&places[1]));
    await_health(&places[2], "has acknowledged work");
    await_health(&places[2], "has no quorum");
    places[2].insist(&["cluster", "recover", "--yes", "--force"]);
    await_health(&places[0], "former data was set aside");
    each_once(&created, &places[2]);
}

#[test]
fn empty_start_is_reported_until_it_is_accepted() {
    let place = Place::new(1);
    let broker = place.start();
    place.take_backup(1);
    drop(broker);
    place.lose_data();
    let broker = place.start();
    await_health(&place, "accept-empty");
    drop(broker);
    for is_reported in [true, false] {
        let _broker = place.start();
        for path in ["/actuator/health", "/actuator/backupRecovery"] {
            assert_eq!(place.get(path).1.contains("accept-empty"), is_reported);
        }
        place.skep(&["cluster", "accept-empty", "--yes"]);
    }
}

#[test]
fn empty_cluster_waits_for_a_restore_or_an_acceptance() {
    let mut cluster = Cluster::new(3, 1, 3);
    cluster.set("ZEEBE_BROKER_DATA_BACKUP_ONEMPTYSTART", "wait");
    let (places, mut brokers) = (&cluster.places, cluster.start());
    deploy(&places[0]);
    let created = create(&places[0], 2);
    places[0].take_backup(1);
    let store = places[0].variable("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH");
    for decision in [
        "restore cluster --backupId=1 --yes",
        "cluster accept-empty --yes",
    ] {
        brokers.clear();
        let stored = files_below(store.as_ref());
        places.iter().for_each(Place::lose_data);
        brokers.extend(places.iter().map(begin));
        for place in places {
            await_health(place, "has the data of an earlier one");
            assert_eq!(place.get("/actuator/health/readiness").0, 503);
        }
        assert!(places[0].insist(&["backup", "list"]).contains("COMPLETED"));
        assert_eq!(files_below(store.as_ref()), stored);
        places[1].insist(&decision.split(' ').collect::<Vec<_>>());
        places.iter().for_each(await_ready);
        assert!(!places[2].get("/actuator/health").1.contains("accept-empty"));
        if decision.starts_with("restore") {
            each_once(&created, &places[2]);
        }
    }
}

#[test]
fn no_probe_restarts_a_broker_that_waits_for_a_quorum() {
    let cluster = Cluster::new(3, 1, 3);
    let place = &cluster.places[0];
    let brokers = cluster.start();
    deploy(place);
    drop(brokers);

    let _alone = begin(place);
    let probe = |name: &str| {
        place
            .try_get(&format!("/actuator/health{name}"))
            .map_or(0, |it| it.0)
    };
    let end = Instant::now() + TIMEOUT;
    while probe("/startup") != 200 {
        assert!(Instant::now() < end, "the startup probe keeps failing");
        std::thread::sleep(PAUSE);
    }
    assert_eq!(["/liveness", "/readiness", ""].map(probe), [200, 503, 503]);
}
