//! After a recovery, the files have all surviving records or a reported gap, and no abandoned ones
//! are added.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;

use super::control::{self, VALUE_TYPES, await_gaps, exported_records};
use super::eventually;
use crate::common::cluster::await_ready;
use crate::common::orders::{create, deploy};
use crate::common::restorable::files_below;
use crate::common::{Place, Running};
use crate::standby::{await_active, await_caught_up, primary, standby_of, start_standby};

fn instances(place: &Place) -> BTreeSet<i64> {
    let records = exported_records(place).into_iter();
    let processes = records.filter(|one| one["value"]["bpmnElementType"] == "PROCESS");
    processes.filter_map(|one| one["key"].as_i64()).collect()
}

/// Creates an instance and waits until one of the brokers has exported it.
#[track_caller]
fn export_one(places: &[Place]) -> i64 {
    let key = create(&places[0], 1).keys[0];
    eventually(
        || match places.iter().any(|it| instances(it).contains(&key)) {
            true => Ok(key),
            false => Err(places[0].get("/actuator/exporters").1),
        },
    )
}

fn positions(place: &Place) -> Vec<i64> {
    let records = exported_records(place).into_iter();
    records.filter_map(|one| one["position"].as_i64()).collect()
}

fn exporting(place: &Place, verb: &str) {
    let (status, text) = place.ask("POST", &format!("/actuator/exporting/{verb}"), "");
    assert!(status < 300, "{text}");
}

fn cp(paths: [&PathBuf; 2]) {
    let status = Command::new("cp").arg("-a").args(paths).status();
    assert!(status.unwrap().success());
}

fn restore_in_place(place: &Place) {
    place.insist(&["backup", "take", "--wait"]);
    place.skep(&["restore", "cluster", "--backupId=latest", "--yes"]);
    await_ready(place);
}

fn export_files(place: &mut Place) {
    control::export_files(place);
    control::export_all_types(place);
}

fn remove_files(place: &Place) {
    fs::remove_dir_all(place.directory.path().join("exports")).unwrap();
}

#[test]
fn backlog_is_exported_once_after_two_restores_in_place() {
    let mut site = primary(1, 1);
    export_files(&mut site.places[0]);
    let (_brokers, place) = (site.start(), &site.places[0]);
    deploy(place);
    export_one(&site.places);
    place.skep(&["exporters", "disable", "file", "--yes"]);
    for _ in 0..2 {
        create(place, 3);
        place.insist(&["backup", "take", "--wait"]);
        create(place, 5);
        place.skep(&["restore", "cluster", "--backupId=latest", "--yes"]);
        await_ready(place);
    }
    place.skep(&["exporters", "enable", "file"]);
    export_one(&site.places);
    assert_eq!(instances(place).len(), 8);
    let positions = positions(place);
    assert_eq!(positions, Vec::from_iter((1..).take(positions.len())));
    await_gaps(place, [0, 0]);
}

#[test]
fn promoted_site_exports_the_backlog_of_a_lost_one() {
    let mut old = primary(1, 1);
    let mut new = standby_of(&old, 3, 1);
    let all = old.places.iter_mut().chain(&mut new.places);
    all.for_each(export_files);
    let (brokers, place) = (old.start(), &old.places[0]);
    deploy(place);
    export_one(&old.places);
    exporting(place, "pause");
    create(place, 3);
    let _new = start_standby(&new);
    await_caught_up(&new);
    let store = place.variable("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH");
    eventually(|| {
        let mut objects = files_below(store.as_ref()).into_iter();
        let found = objects.find(|path| path.to_string_lossy().contains("export-positions"));
        found.ok_or("no position is stored".to_owned())
    });
    brokers.into_iter().for_each(Running::kill);
    new.places[0].skep(&["standby", "promote", "--yes", "--force"]);
    await_active(&new);
    export_one(&new.places);
    let all = BTreeSet::from_iter(old.places.iter().chain(&new.places).flat_map(positions));
    assert_eq!(all, BTreeSet::from_iter((1..).take(all.len())));
}

#[test]
fn without_an_archive_only_a_backlog_is_a_gap() {
    for is_behind in [false, true] {
        let mut places = [Place::new(1)];
        export_files(&mut places[0]);
        let (broker, place) = (places[0].start(), &places[0]);
        deploy(place);
        export_one(&places);
        if is_behind {
            exporting(place, "pause");
        }
        create(place, 3);
        place.take_backup(1);
        assert_eq!(broker.stop(), Some(0));
        let last = positions(place).pop().unwrap();
        remove_files(place);
        place.lose_data();
        place.skep(&["restore", "--backupId=1"]);
        let _broker = place.start();
        export_one(&places);
        let listed = place.skep(&["exporters", "list"]);
        let gap = format!("{} to {}", last + 1, positions(place)[0] - 1);
        assert_eq!(listed.contains(&gap), is_behind, "{gap}: {listed}");
        await_gaps(place, [usize::from(is_behind), 0]);
    }
}

/// Runs a broker three times from the same data, and returns the instance of the first run.
fn roll_back_twice(places: &mut [Place], moves: bool) -> (Running, i64) {
    export_files(&mut places[0]);
    let broker = places[0].start();
    deploy(&places[0]);
    assert_eq!(broker.stop(), Some(0));
    let (data, copy) = (places[0].data(), places[0].data().with_extension("copy"));
    cp([&data, &copy]);
    let [abandoned, _] = [(); 2].map(|()| {
        let broker = places[0].start();
        let key = export_one(places);
        create(&places[0], 20);
        assert_eq!(broker.stop(), Some(0));
        fs::remove_dir_all(&data).unwrap();
        cp([&copy, &data]);
        key
    });
    if moves {
        places[0].set("ZEEBE_BROKER_DATA_DIRECTORY", copy.to_str().unwrap());
    }
    (places[0].start(), abandoned)
}

const REPLAY: [&str; 4] = ["exporters", "replay", "file", "--from=2020-01-01T00:00:00Z"];

fn records_of(place: &Place, key: i64) -> usize {
    let records = exported_records(place).into_iter();
    records.filter(|one| one["key"] == key).count()
}

#[test]
fn each_rollback_has_its_own_timeline() {
    let mut site = primary(1, 1);
    let (_broker, abandoned) = roll_back_twice(&mut site.places, false);
    let place = &site.places[0];
    export_one(&site.places);
    let records = exported_records(place).into_iter();
    let ids = BTreeSet::from_iter(records.map(|one| one["timelineId"].to_string()));
    assert_eq!(ids.len(), 3);
    let before = records_of(place, abandoned);
    place.insist(&["backup", "take", "--wait"]);
    place.run(&[&REPLAY[..], &["--wait"]].concat());
    assert_eq!(records_of(place, abandoned), before);
}

#[test]
fn replay_does_not_read_the_archive_of_an_abandoned_history() {
    let mut site = primary(1, 1);
    let (_broker, abandoned) = roll_back_twice(&mut site.places, true);
    let place = &site.places[0];
    export_one(&site.places);
    let before = records_of(place, abandoned);
    place.skep(&REPLAY);
    eventually(|| {
        assert_eq!(records_of(place, abandoned), before);
        let (_, listed) = place.get("/actuator/exporters");
        listed.contains("COMPLETED").then_some(()).ok_or(listed)
    });
    assert!(place.ask("POST", "/actuator/backupStore/takeOver", "").0 < 300);
    place.insist(&["backup", "take", "--wait"]);
    export_one(&site.places);
    assert_eq!(records_of(place, abandoned), before);
}

#[test]
fn timestamp_distinguishes_histories_that_no_store_records() {
    let mut places = [Place::without_store(1)];
    drop(roll_back_twice(&mut places, false));
    let mut distinct: BTreeMap<_, Value> = BTreeMap::new();
    for record in exported_records(&places[0]) {
        let fields = ["partitionId", "position", "timestamp", "key", "intent"];
        let identity = fields.map(|field| record[field].to_string());
        assert_eq!(*distinct.entry(identity).or_insert(record.clone()), record);
    }
    let created = distinct.values().filter(|one| one["valueType"] == "JOB");
    assert_eq!(created.count(), 42);
}

#[test]
fn abandoned_lines_do_not_hide_a_backlog() {
    let mut places = [Place::new(1)];
    let (_broker, place) = (roll_back_twice(&mut places, false), &places[0]);
    place.skep(&["exporters", "disable", "file", "--yes"]);
    create(place, 1);
    restore_in_place(place);
    place.skep(&["exporters", "enable", "file"]);
    export_one(&places);
    await_gaps(place, [1, 0]);
}

#[test]
fn replay_follows_the_history_through_rollbacks_and_a_restore() {
    let mut site = primary(1, 1);
    let broker = site.places[0].start();
    deploy(&site.places[0]);
    let early = create(&site.places[0], 1).keys[0];
    restore_in_place(&site.places[0]);
    site.places[0].insist(&["backup", "take", "--wait"]);
    assert_eq!(broker.stop(), Some(0));
    let (_broker, place) = (roll_back_twice(&mut site.places, false), &site.places[0]);
    let late = export_one(&site.places);
    let before = exported_records(place).len();
    place.skep(&[&REPLAY[..], &["--wait"]].concat());
    let replayed = exported_records(place).into_iter().skip(before);
    let jobs = replayed.filter(|one| one["valueType"] == "JOB");
    let keys = Vec::from_iter(jobs.map(|one| one["value"]["processInstanceKey"].clone()));
    assert_eq!(keys, [early, late]);
}

#[test]
fn exporter_that_is_configured_again_after_a_restore_catches_up() {
    let mut site = primary(1, 1);
    export_files(&mut site.places[0]);
    let broker = site.places[0].start();
    deploy(&site.places[0]);
    export_one(&site.places);
    let place = &mut site.places[0];
    place.take_backup(9_000_000_000_000);
    // Undone work takes the exporter's position beyond all that follows.
    create(place, 10);
    assert_eq!(broker.stop(), Some(0));
    place.unset("ZEEBE_BROKER_EXPORTERS_FILE_CLASSNAME");
    place.unset("ZEEBE_BROKER_EXPORTERS_FILE_ARGS_DIRECTORY");
    place.unset(VALUE_TYPES);
    place.lose_data();
    place.skep(&["restore", "--backupId=9000000000000"]);
    let broker = place.start();
    let missed = create(place, 1).keys[0];
    assert_eq!(broker.stop(), Some(0));
    export_files(place);
    let _broker = place.start();
    export_one(&site.places);
    assert!(instances(&site.places[0]).contains(&missed));
    await_gaps(&site.places[0], [0, 0]);
}

#[test]
fn unusable_directory_does_not_stop_a_restore_in_place() {
    let mut site = primary(1, 1);
    export_files(&mut site.places[0]);
    let (_brokers, place) = (site.start(), &site.places[0]);
    deploy(place);
    export_one(&site.places);
    let directory = place.directory.path().join("exports");
    place.skep(&["exporters", "disable", "file", "--yes"]);
    remove_files(place);
    fs::write(&directory, "in the way").unwrap();
    place.skep(&["exporters", "enable", "file"]);
    let missed = create(place, 1).keys[0];
    restore_in_place(place);
    fs::remove_file(&directory).unwrap();
    fs::create_dir_all(&directory).unwrap();
    export_one(&site.places);
    assert!(instances(place).contains(&missed));
}

#[test]
fn lines_of_a_restore_that_was_rolled_back_do_not_hide_a_backlog() {
    let mut site = primary(1, 1);
    export_files(&mut site.places[0]);
    let (broker, place) = (site.places[0].start(), &site.places[0]);
    deploy(place);
    place.skep(&["exporters", "disable", "file", "--yes"]);
    assert_eq!(broker.stop(), Some(0));
    let copy = place.data().with_extension("copy");
    cp([&place.data(), &copy]);
    let broker = place.start();
    place.skep(&["exporters", "enable", "file"]);
    create(place, 10);
    restore_in_place(place);
    export_one(&site.places);
    assert_eq!(broker.stop(), Some(0));

    site.set("ZEEBE_BROKER_DATA_DIRECTORY", copy.to_str().unwrap());
    let (_brokers, place) = (site.start(), &site.places[0]);
    assert!(place.ask("POST", "/actuator/backupStore/takeOver", "").0 < 300);
    let missed = create(place, 1).keys[0];
    restore_in_place(place);
    place.skep(&["exporters", "enable", "file"]);
    export_one(&site.places);
    let listed = place.skep(&["exporters", "list"]);
    assert!(
        instances(place).contains(&missed) || listed.contains("gap: "),
        "{listed}"
    );
}

#[test]
fn files_of_an_earlier_release_show_a_backlog() {
    let mut places = [Place::new(1)];
    let place = &mut places[0];
    let broker = place.start();
    deploy(place);
    place.take_backup(1);
    broker.kill();
    let directory = place.directory.path().join("exports/partition-1");
    fs::create_dir_all(&directory).unwrap();
    let line = "{\"position\":2,\"timestamp\":1,\"partitionId\":1,\"value\":{}}\n";
    fs::write(directory.join("0000000000001-00000001.jsonl"), line).unwrap();
    export_files(place);
    place.lose_data();
    place.skep(&["restore", "--backupId=1"]);
    let _broker = place.start();
    await_gaps(place, [1, 0]);
    assert!(
        place
            .skep(&["exporters", "list"])
            .contains("positions 3 to")
    );
}
