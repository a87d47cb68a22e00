//! Data directories that do not match the configuration: no partition starts empty if there was
//! data, and no broker continues with deleted files.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::fs;
use std::path::PathBuf;
use std::time::Instant;

use crate::common::cluster::{Cluster, await_ready, begin};
use crate::common::orders::{create, deploy, each_once};
use crate::common::restorable::files_below;
use crate::common::{PAUSE, Place, SKEP, TIMEOUT};
use crate::sinks::servers::eventually;

/// Waits until the broker's health report contains `text`.
#[track_caller]
fn await_problem(place: &Place, text: &str) {
    let end = Instant::now() + TIMEOUT;
    loop {
        let seen = place.try_get("/actuator/health/readiness");
        if seen
            .as_ref()
            .is_ok_and(|(status, said)| *status == 503 && said.contains(text))
        {
            return;
        }
        assert!(Instant::now() < end, "{seen:?}");
        std::thread::sleep(PAUSE);
    }
}

/// The same for a broker that stays healthy.
#[track_caller]
fn await_notice(place: &Place, text: &str) {
    crate::sinks::eventually(|| {
        let (_, said) = place
            .try_get("/actuator/health")
            .map_err(|error| error.to_string())?;
        said.contains(text).then_some(()).ok_or(said)
    });
}

/// Deletes the content of a data directory, but not the directory itself.
fn empty(place: &Place) {
    for entry in fs::read_dir(place.data()).unwrap() {
        let path = entry.unwrap().path();
        match path.is_dir() {
            true => fs::remove_dir_all(path).unwrap(),
            false => fs::remove_file(path).unwrap(),
        }
    }
}

#[test]
fn brokers_with_each_others_volumes_serve_nothing() {
    let cluster = Cluster::new(3, 3, 1);
    let places = &cluster.places;
    let brokers = cluster.start();
    deploy(&places[0]);
    let created = create(&places[0], 30);
    drop(brokers);
    let swap = || {
        let aside = places[1].data().with_extension("aside");
        fs::rename(places[1].data(), &aside).unwrap();
        fs::rename(places[2].data(), places[1].data()).unwrap();
        fs::rename(aside, places[2].data()).unwrap();
    };
    // Both without an owner file, as earlier releases leave them, and with one.
    for has_owner in [true, false] {
        swap();
        if !has_owner {
            for place in places {
                fs::remove_file(place.data().join("control.json")).unwrap();
            }
        }
        let brokers: Vec<_> = places.iter().map(begin).collect();
        for node in [1, 2] {
            await_problem(&places[node], &format!("configured is nodeId {node}"));
        }
        await_ready(&places[0]);
        drop(brokers);
        swap();
    }
    let brokers = cluster.start();
    each_once(&created, &places[1]);
    drop(brokers);
}

#[test]
fn partition_with_a_missing_volume_never_starts_empty() {
    let cluster = Cluster::new(3, 3, 1);
    let places = &cluster.places;
    let mut brokers = cluster.start();
    deploy(&places[0]);
    let created = create(&places[0], 30);
    brokers.remove(1).kill();
    let away = places[1].data().with_extension("away");
    fs::rename(places[1].data(), &away).unwrap();
    let mut broker = begin(&places[1]);
    let said = broker.line("the partition cannot start");
    assert!(said.contains("partition 2 has had content"), "{said}");
    await_problem(&places[1], "is the right volume mounted?");
    let probe = |name| places[1].get(&format!("/actuator/health{name}")).0;
    assert_eq!(["/liveness", "/readiness", ""].map(probe), [200, 503, 503]);
    broker.kill();
    fs::remove_dir_all(places[1].data()).unwrap();
    fs::rename(away, places[1].data()).unwrap();
    let broker = begin(&places[1]);
    each_once(&created, &places[2]);
    // The operator accepts the loss explicitly.
    broker.kill();
    places[1].lose_data();
    fs::create_dir_all(places[1].data().join("partitions")).unwrap();
    fs::write(places[1].data().join("partitions/2.begins-empty"), "").unwrap();
    let broker = begin(&places[1]);
    await_ready(&places[1]);
    drop(broker);
}

/// Both clusters have the same name and the same shape.
#[test]
fn a_volume_of_another_cluster_is_not_served() {
    let clusters = [0, 1].map(|_| Cluster::new(3, 3, 1));
    for cluster in &clusters {
        let brokers = cluster.start();
        let all_know = |place: &Place| {
            let owner = skep_data_dir::Owner::read(&place.data()).unwrap();
            owner.unwrap().others.len() == 2
        };
        let end = Instant::now() + TIMEOUT;
        while !cluster.places.iter().all(all_know) {
            assert!(Instant::now() < end, "they have not met");
            std::thread::sleep(PAUSE);
        }
        drop(brokers);
    }
    let [here, elsewhere] = &clusters;
    let data = here.places[1].data();
    fs::remove_dir_all(&data).unwrap();
    fs::rename(elsewhere.places[1].data(), &data).unwrap();
    let brokers: Vec<_> = here.places.iter().map(begin).collect();
    await_problem(&here.places[1], "of another cluster");
    for node in [0, 2] {
        await_ready(&here.places[node]);
    }
    drop(brokers);
}

/// Two brokers without data would be a majority of the three.
#[test]
fn one_broker_with_data_does_not_become_three_without() {
    let alone = Place::without_store(1);
    let broker = alone.start();
    deploy(&alone);
    let created = create(&alone, 5);
    // It answers only when the cluster record exists.
    alone.insist(&["cluster", "scale", "--dry-run"]);
    assert_eq!(broker.stop(), Some(0));
    let cluster = Cluster::new(3, 1, 3);
    fs::rename(alone.data(), cluster.places[0].data()).unwrap();
    let brokers: Vec<_> = cluster.places.iter().map(begin).collect();
    let first = &cluster.places[0];
    await_notice(first, "skep cluster scale --brokers 3 --replicas 3");
    for place in &cluster.places[1..] {
        await_notice(place, "is not a member");
    }
    first.skep(&[
        "cluster",
        "scale",
        "--brokers",
        "3",
        "--replicas",
        "3",
        "--yes",
    ]);
    each_once(&created, &cluster.places[2]);
    drop(brokers);
}

/// Without a cluster record: with an owner, and without one, as the first releases leave it.
#[test]
fn a_broker_alone_ends_where_its_data_is_of_other_numbers() {
    for (release, told) in [
        ("d2d9676e", ["partitionsCount 2"; 2]),
        (
            "fd00b61",
            ["has partitions 1, 2", "partitions/3.begins-empty"],
        ),
    ] {
        let archive = format!("testdata/previous/{release}.tar.gz");
        let mut place = crate::previous::place_of(&crate::common::repository().join(archive));
        let partitions = "ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT";
        for (count, told) in ["1", "3"].into_iter().zip(told) {
            place.set(partitions, count);
            let (code, said) = place.fails(&["broker"]);
            assert_eq!(code, 3, "{said}");
            assert!(said.contains(told), "{said}");
        }
        place.set(partitions, "2");
        let _broker = place.start();
        crate::previous::await_orders(&place, 5, 25);
    }
}

/// The log goes on from the restored content and does not contain it.
#[test]
fn partition_without_its_directory_does_not_begin_anew() {
    let place = Place::new(1);
    let broker = place.start();
    deploy(&place);
    let created = create(&place, 10);
    place.take_backup(1);
    drop(broker);
    fs::remove_dir_all(place.data()).unwrap();
    place.skep(&["restore", "--backupId=1"]);
    assert_eq!(place.start().stop(), Some(0));
    let directory = place.data().join("partitions/1");
    let away = place.directory.path().join("away");
    fs::rename(&directory, &away).unwrap();
    let mut broker = place.start();
    let said = broker.line("the partition cannot start");
    assert!(said.contains("is missing or an older copy"), "{said}");
    await_problem(&place, "is missing or an older copy");
    drop(broker);
    fs::remove_dir_all(&directory).unwrap();
    fs::rename(away, &directory).unwrap();
    let broker = place.start();
    each_once(&created, &place);
    drop(broker);
}

#[test]
fn nothing_is_restored_under_a_running_broker() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_GATEWAY_CLUSTER_REQUESTTIMEOUT", "10s");
    let mut broker = place.start();
    deploy(&place);
    let created = create(&place, 10);
    place.take_backup(1);
    let (code, said) = place.fails(&["restore", "--backupId=1"]);
    assert_eq!(code, 40, "{said}");
    assert!(said.contains("a broker is running on it"), "{said}");
    // The broker may write its control file once more.
    let said = eventually(|| {
        empty(&place);
        match place.fails(&["restore", "--backupId=1"]) {
            (47, said) => Ok(said),
            (code, said) => Err(format!("{code}: {said}")),
        }
    });
    assert!(said.contains("Stop the broker"), "{said}");
    let second = place.command(SKEP).arg("broker").output().unwrap();
    assert_eq!(second.status.code(), Some(3), "nor does another one start");
    broker.line("while the broker was running");
    await_problem(&place, "while the broker was running");
    let (_, said) = place.fails(&["start", "order"]);
    assert!(!said.contains("Started"), "{said}");
    broker.stop();
    empty(&place);
    place.skep(&["restore", "--backupId=1"]);
    let broker = place.start();
    each_once(&created, &place);
    drop(broker);
}

fn tables(place: &Place) -> Vec<PathBuf> {
    files_below(&place.data().join("partitions/1/tree/tables"))
}

/// Exchanges two files of the store.
fn swap_tables(place: &Place) {
    let tables = tables(place);
    assert!(tables.len() > 1, "{tables:?}");
    let aside = place.directory.path().join("aside");
    fs::rename(&tables[0], &aside).unwrap();
    fs::rename(&tables[1], &tables[0]).unwrap();
    fs::rename(aside, &tables[1]).unwrap();
}

#[test]
fn swapped_files_of_a_store_stop_a_broker_alone_and_are_named() {
    let place = Place::without_store(1);
    let broker = place.start();
    deploy(&place);
    place.skep(&["start", "order", "--count", "10"]);
    broker.stop();
    // Each stop flushes a file, but a compaction may have merged them all.
    for _ in (0..5).take_while(|_| tables(&place).len() < 2) {
        let broker = place.start();
        deploy(&place);
        broker.stop();
    }
    swap_tables(&place);
    let mut broker = place.start();
    let said = broker.line("lies in its place");
    assert!(said.contains("partitions/1/tree/tables/"), "{said}");
    await_problem(&place, "restore a backup");
    broker.stop();
    swap_tables(&place);
    let broker = place.start();
    let worked = place.skep(&["work", "payment", "--idle", "1s"]);
    assert!(worked.contains("Completed 10 jobs"), "{worked}");
    drop(broker);
}

#[test]
fn damaged_replica_catches_up_anew_from_the_others() {
    let cluster = Cluster::new(3, 1, 3);
    let places = &cluster.places;
    let mut brokers = cluster.start();
    deploy(&places[0]);
    let created = create(&places[0], 20);
    brokers.remove(2).stop();
    let table = tables(&places[2]).remove(0);
    let half = fs::metadata(&table).unwrap().len() / 2;
    let file = fs::File::options().write(true).open(&table).unwrap();
    file.set_len(half).unwrap();
    let mut broker = begin(&places[2]);
    let said = broker.line("the broker gets a new one from the other replicas");
    assert!(said.contains(table.to_str().unwrap()), "{said}");
    await_ready(&places[2]);
    brokers.remove(0).kill();
    brokers.push(broker);
    each_once(&created, &places[2]);
}
