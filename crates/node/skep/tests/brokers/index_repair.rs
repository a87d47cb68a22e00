//! An index that is damaged or incomplete gets its history from a peer or from the backup store.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::os::unix::fs::FileExt as _;

use serde_json::json;

use crate::backed_up_index::{assert_backup_fails, await_health, complete, everything, start};
use crate::common::cluster::{Cluster, await_ready, begin};
use crate::common::restorable::{backup_files, files_below};
use crate::common::{Place, request};
use crate::history_segments::{deploy, orders};
use crate::restore_preview::await_archive;
use crate::search::damage;
use crate::sinks::servers::eventually;

/// An index that has just been replaced is unavailable until it is open.
fn await_searches(port: u16) {
    eventually(|| {
        let (status, answer) = request(port, "POST", "/v2/process-instances/search", "{}");
        (status != 503).then_some(()).ok_or(answer)
    });
}

#[test]
fn damaged_index_is_rebuilt_from_a_backup_and_the_log_archive() {
    let mut place = Place::new(1);
    place.use_backup_defaults();
    let port = place.serve_rest();
    let broker = place.start();
    deploy(&place);
    start(port, 6);
    complete(port, 2);
    place.take_backup(1);
    complete(port, 2);
    let expected = everything(port);
    assert_eq!(broker.stop(), Some(0));

    damage(&place.data().join("index"));
    let mut broker = place.start();
    broker.line("the index was rebuilt from a backup and the log archive");
    await_health(&place, "HISTORY_", false);
    await_searches(port);
    assert_eq!(everything(port), expected);
    assert!(
        !place
            .get("/actuator/backupRuntime")
            .1
            .contains("indexOmitted")
    );
}

#[test]
fn a_restore_rebuilds_the_damaged_index_of_its_backup() {
    let mut place = Place::new(1);
    place.use_backup_defaults();
    let port = place.serve_rest();
    let broker = place.start();
    await_archive(&place);
    deploy(&place);
    start(port, 6);
    complete(port, 2);
    place.take_backup(1);
    let intact = backup_files(&place, "chunks");
    complete(port, 2);
    place.take_backup(2);
    complete(port, 1);
    let expected = everything(port);
    assert_eq!(broker.stop(), Some(0));
    for chunk in backup_files(&place, "chunks") {
        if chunk.extension().is_some() && !intact.contains(&chunk) {
            std::fs::write(chunk, "damaged").unwrap();
        }
    }

    place.lose_data();
    let told = place.skep(&["restore", "offline"]);
    assert!(told.contains("rebuilt from earlier backups"), "{told}");
    let _broker = place.start();
    assert_eq!(everything(port), expected);
}

#[test]
fn a_backup_goes_to_a_replica_whose_index_is_intact() {
    let mut cluster = Cluster::new(3, 1, 3);
    let ports: Vec<u16> = cluster.places.iter_mut().map(Place::serve_rest).collect();
    let (mut brokers, places) = (cluster.start(), &cluster.places);
    deploy(&places[0]);
    start(ports[0], 6);
    complete(ports[0], 4);
    let expected = everything(ports[0]);
    places[0].take_backup(1);
    // The next backup has to read all files, since the store has none.
    places[0].insist(&["backup", "delete", "1", "--yes"]);
    for chunk in files_below(&places[0].directory.path().join("backups/chunks")) {
        std::fs::remove_file(chunk).unwrap();
    }
    let topology = cluster.await_topology(0, |it| it.leader(1).is_some());
    let leader = topology.leader(1).unwrap();
    for file in files_below(&places[leader].data().join("index/partition-1")) {
        if file.to_str().unwrap().contains("/part-") {
            let file = std::fs::File::options().write(true).open(file);
            file.unwrap().write_all_at(b"damaged", 100).unwrap();
        }
    }
    places[0].take_backup(2);
    brokers[leader].line("has fetched the index of another replica");
    drop(brokers);

    for place in places {
        place.lose_data();
        place.skep(&["restore", "offline", "--backupId=2"]);
    }
    let _brokers = cluster.start();
    await_ready(&places[0]);
    assert_eq!(everything(ports[0]), expected);
}

#[test]
fn history_that_was_given_up_returns_with_a_replica() {
    let mut cluster = Cluster::new(3, 1, 3);
    let ports: Vec<u16> = cluster.places.iter_mut().map(Place::serve_rest).collect();
    let brokers = cluster.start();
    deploy(&cluster.places[0]);
    start(ports[0], 6);
    complete(ports[0], 4);
    let expected = everything(ports[0]);
    cluster.await_equal_logs();
    for broker in brokers {
        assert_eq!(broker.stop(), Some(0));
    }
    cluster.set("ZEEBE_BROKER_INDEX_DISCARDMISSINGHISTORY", "true");
    let places = &cluster.places;
    let _without = [0, 1].map(|at| {
        std::fs::remove_dir_all(places[at].data().join("index")).unwrap();
        begin(&places[at])
    });
    (0..2).for_each(|at| await_health(&places[at], "HISTORY_LOST", true));
    let _with = places[2].start();
    (0..2).for_each(|at| await_health(&places[at], "HISTORY_", false));
    await_searches(ports[0]);
    assert_eq!(everything(ports[0]), expected);
}

/// Two stopped brokers, restored from a backup with 200 ended instances, and their REST ports.
fn restored_with_deferred_history_at(late: usize) -> (Cluster, Vec<u16>) {
    let mut cluster = Cluster::new(2, 1, 2);
    cluster.set("ZEEBE_CLOCK_CONTROLLED", "true");
    let ports: Vec<u16> = cluster.places.iter_mut().map(Place::serve_rest).collect();
    let brokers = cluster.start();
    let first = &cluster.places[0];
    deploy(first);
    (0..2).for_each(|_| orders(ports[0]));
    let offset = json!({ "offsetMilli": 120_000 }).to_string();
    for place in &cluster.places {
        assert_eq!(place.ask("POST", "/actuator/clock/add", &offset).0, 200);
    }
    start(ports[0], 5);
    first.take_backup(1);
    drop(brokers);

    cluster.places.iter().for_each(Place::lose_data);
    cluster.places[1 - late].skep(&["restore", "offline", "--backupId=1"]);
    cluster.places[late].skep(&["restore", "offline", "--backupId=1", "--defer-history"]);
    (cluster, ports)
}

#[test]
fn history_that_the_store_has_lost_comes_from_a_complete_replica() {
    let (cluster, ports) = restored_with_deferred_history_at(1);
    let (first, late) = (&cluster.places[0], &cluster.places[1]);
    let chunks = backup_files(first, "chunks").into_iter();
    let largest = chunks.max_by_key(|it| it.metadata().unwrap().len());
    std::fs::remove_file(largest.unwrap()).unwrap();
    let _brokers = cluster.start();
    await_ready(late);
    let segments =
        |place: &Place| skep_index::segment_files(&place.data().join("index/partition-1"));
    eventually(|| {
        let own = segments(late);
        let has_all = segments(first)
            .keys()
            .all(|digest| own.contains_key(digest));
        (has_all && !own.is_empty())
            .then_some(())
            .ok_or_else(|| format!("{own:?}"))
    });
    await_health(late, "HISTORY_MISSING", false);
    await_all_ended(ports[1]);
}

#[test]
fn a_segment_that_no_backup_has_is_rebuilt_from_the_log_archive() {
    let mut place = Place::new(1);
    place.use_backup_defaults();
    place.set("ZEEBE_CLOCK_CONTROLLED", "true");
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    let port = place.serve_rest();
    let broker = place.start();
    await_archive(&place);
    deploy(&place);
    (0..2).for_each(|_| orders(port));
    let offset = json!({ "offsetMilli": 120_000 }).to_string();
    assert_eq!(place.ask("POST", "/actuator/clock/add", &offset).0, 200);
    start(port, 5);
    // More of them share the segment than are ever downloaded.
    (1..=4).for_each(|id| place.take_backup(id));
    assert_eq!(broker.stop(), Some(0));
    let chunks = backup_files(&place, "chunks").into_iter();
    let largest = chunks.max_by_key(|it| it.metadata().unwrap().len());
    std::fs::remove_file(largest.unwrap()).unwrap();

    place.lose_data();
    let told = place.skep(&["restore", "offline", "--backupId=4"]);
    assert!(told.contains("while it runs"), "{told}");
    let mut broker = place.start();
    await_all_ended(port);
    await_health(&place, "HISTORY_", false);
    broker.line("the index was rebuilt from a backup and the log archive");
    place.take_backup(5);
}

fn await_all_ended(port: u16) {
    let ended = r#"{"filter": {"state": "COMPLETED"}, "page": {"limit": 1}}"#;
    eventually(|| {
        let (_, found) = request(port, "POST", "/v2/process-instances/search", ended);
        found
            .contains("\"totalItems\":200")
            .then_some(())
            .ok_or(found)
    });
}

#[test]
fn running_work_stays_restorable_while_backups_lack_the_index() {
    let mut place = Place::new(1);
    place.use_backup_defaults();
    let port = place.serve_rest();
    let broker = place.start();
    deploy(&place);
    start(port, 2);
    place.take_backup(1);
    assert_eq!(broker.stop(), Some(0));

    // A file in the place of its directory keeps the index from opening.
    let index = place.data().join("index/partition-1");
    std::fs::remove_dir_all(&index).unwrap();
    std::fs::write(&index, "").unwrap();
    let broker = place.start();
    complete(port, 2);
    start(port, 3);
    assert_backup_fails(&place, 2);
    assert_eq!(broker.stop(), Some(0));

    place.lose_data();
    place.skep(&["restore", "offline"]);
    let _broker = place.start();
    let found = everything(port);
    let states = found[0].as_array().unwrap().iter().map(|it| &it["state"]);
    let expected = ["COMPLETED", "COMPLETED", "ACTIVE", "ACTIVE", "ACTIVE"];
    assert_eq!(Vec::from_iter(states), expected);
}

#[test]
fn a_search_goes_to_the_replica_that_has_all_history() {
    // Broker 0 is the preferred leader.
    let (cluster, ports) = restored_with_deferred_history_at(0);
    let leader = &cluster.places[0];
    // Files in the place of the staging directories keep the history from it.
    std::fs::create_dir_all(leader.data().join("index")).unwrap();
    for obstacle in ["index/partition-1.restoring", "partitions/1.index-part"] {
        std::fs::write(leader.data().join(obstacle), "").unwrap();
    }
    let _brokers = cluster.start();
    cluster.rebalance(0);
    cluster.await_topology(0, |it| it.leader(1) == Some(0));
    await_all_ended(ports[0]);
    await_health(leader, "HISTORY_MISSING", true);
}

#[test]
fn an_index_that_has_failed_marks_its_answers() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    let _broker = place.start();
    deploy(&place);
    start(port, 2);
    let search = || request(port, "POST", "/v2/process-instances/search", "{}").1;
    assert!(!search().contains("isHistoryIncomplete"));

    // A file in the place of its directory keeps the index from writing and from opening again.
    let index = place.data().join("index/partition-1");
    std::fs::rename(&index, place.data().join("moved")).unwrap();
    std::fs::write(&index, "").unwrap();
    assert_backup_fails(&place, 1);
    start(port, 3);
    let found = search();
    assert!(found.contains("\"isHistoryIncomplete\":true"), "{found}");
}
