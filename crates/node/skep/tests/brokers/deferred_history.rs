//! Work resumes before the history is restored.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::PathBuf;

use serde_json::{Value, json};

use crate::backed_up_index::{
    assert_backup_fails, await_health, complete, everything, post, start,
};
use crate::common::restorable::backup_files;
use crate::common::{Place, Running, request};
use crate::history_segments::{deploy, orders};
use crate::sinks::servers::eventually;

const RESTORED: &str = "the history is restored";

/// Backup 1 has 200 instances that have ended some minutes before, and five running ones.
fn with_history() -> (Place, u16, Running) {
    with_history_of_age(120_000)
}

fn with_history_of_age(millis: u64) -> (Place, u16, Running) {
    let mut place = Place::new(1);
    place.set("ZEEBE_CLOCK_CONTROLLED", "true");
    let port = place.serve_rest();
    let broker = place.start();
    deploy(&place);
    (0..2).for_each(|_| orders(port));
    let offset = json!({ "offsetMilli": millis }).to_string();
    assert_eq!(place.ask("POST", "/actuator/clock/add", &offset).0, 200);
    start(port, 5);
    place.take_backup(1);
    (place, port, broker)
}

fn instances(port: u16, state: &str) -> Value {
    post(
        port,
        "process-instances/search",
        &json!({"filter": {"state": state}, "page": {"limit": 1}}),
    )
}

fn assert_complete(found: &Value, total: u64) {
    assert!(
        found["page"]["totalItems"] == total && found["isHistoryIncomplete"].is_null(),
        "{found}"
    );
}

fn restore_without_history(place: &Place) {
    place.lose_data();
    place.skep(&["restore", "offline", "--backupId=1", "--defer-history"]);
}

/// Returns its path, and what it contained.
fn damage_largest_chunk(place: &Place) -> (PathBuf, Vec<u8>) {
    let chunks = backup_files(place, "chunks").into_iter();
    let largest = chunks
        .max_by_key(|it| it.metadata().unwrap().len())
        .unwrap();
    let intact = std::fs::read(&largest).unwrap();
    std::fs::write(&largest, "?").unwrap();
    (largest, intact)
}

#[test]
fn work_and_backups_continue_while_the_history_is_absent() {
    let (place, port, broker) = with_history();
    let oldest = instances(port, "COMPLETED")["items"][0]["processInstanceKey"].take();
    let path = format!("/v2/process-instances/{}", oldest.as_str().unwrap());
    broker.kill();
    restore_without_history(&place);
    // A file in the place of the staging directory holds the history up.
    let obstacle = place.data().join("index/partition-1.restoring");
    std::fs::create_dir_all(obstacle.parent().unwrap()).unwrap();
    std::fs::write(&obstacle, "").unwrap();
    let broker = place.start();
    complete(port, 2);
    assert_complete(&instances(port, "ACTIVE"), 3);
    let found = instances(port, "COMPLETED");
    assert!(
        found["isHistoryIncomplete"] == true && found["page"]["hasMoreTotalItems"] == true,
        "{found}"
    );
    assert!(found["page"]["totalItems"].as_u64() < Some(100), "{found}");
    assert_eq!(request(port, "GET", &path, "").0, 503);
    assert_eq!(
        request(port, "POST", &format!("{path}/deletion"), "{}").0,
        503
    );
    let (_, listed) = place.fails(&[
        "instances",
        "delete",
        "order=absent",
        "--yes",
        "--rest",
        &format!("127.0.0.1:{port}"),
    ]);
    assert!(listed.contains("the history is incomplete"), "{listed}");
    await_health(&place, "HISTORY_MISSING", true);

    place.take_backup(2);
    eventually(|| {
        let (status, body) = place.ask("DELETE", "/actuator/backups/9", "");
        (status == 409).then_some(()).ok_or(body)
    });
    assert_eq!(place.ask("DELETE", "/actuator/backups/1", "").0, 409);
    post(
        port,
        "process-instances/deletion",
        &json!({"filter": {"processInstanceKey": oldest}}),
    );
    broker.kill();
    let mut broker = place.start();
    std::fs::remove_file(obstacle).unwrap();
    broker.line(RESTORED);
    eventually(|| {
        let (status, body) = request(port, "GET", &path, "");
        (status == 404).then_some(()).ok_or(body)
    });
    assert_complete(&instances(port, "COMPLETED"), 201);
    await_health(&place, "HISTORY_", false);

    broker.kill();
    place.lose_data();
    place.skep(&["restore", "offline", "--backupId=2"]);
    let _broker = place.start();
    assert_complete(&instances(port, "COMPLETED"), 202);
}

#[test]
fn damaged_segment_is_reported_until_it_is_repaired_or_discarded() {
    let (mut place, port, broker) = with_history();
    let expected = everything(port);
    broker.kill();
    restore_without_history(&place);
    let (largest, intact) = damage_largest_chunk(&place);
    let mut broker = place.start();
    await_health(
        &place,
        "cannot restore some history (segments left: 1)",
        true,
    );
    assert_eq!(instances(port, "COMPLETED")["isHistoryIncomplete"], true);
    assert_backup_fails(&place, 2);

    std::fs::write(&largest, intact).unwrap();
    broker.line(RESTORED);
    assert!(everything(port) == expected);

    broker.kill();
    restore_without_history(&place);
    std::fs::remove_file(largest).unwrap();
    place.set("ZEEBE_BROKER_INDEX_DISCARDMISSINGHISTORY", "true");
    let mut broker = place.start();
    broker.line("discarding history");
    let rest = instances(port, "COMPLETED");
    assert!(
        rest["isHistoryIncomplete"].is_null()
            && (1..200).contains(&rest["page"]["totalItems"].as_u64().unwrap()),
        "{rest}"
    );
    await_health(&place, "HISTORY_LOST", true);
    place.take_backup(3);
}

#[test]
fn damaged_segment_costs_a_whole_restore_only_its_own_history() {
    for age in [120_000, 1_000] {
        let (place, port, broker) = with_history_of_age(age);
        let expected = everything(port);
        broker.kill();
        place.lose_data();
        let (largest, intact) = damage_largest_chunk(&place);
        place.skep(&["restore", "offline", "--backupId=1"]);
        let mut broker = place.start();
        await_health(&place, "some history (segments left: 1)", true);
        std::fs::write(&largest, intact).unwrap();
        broker.line(RESTORED);
        assert!(everything(port) == expected);
    }
}

#[test]
fn segment_that_is_damaged_on_the_disk_enters_no_backup_and_is_restored() {
    let (place, port, broker) = with_history();
    let expected = everything(port);
    broker.kill();
    place.lose_data();
    place.skep(&["restore", "offline", "--backupId=1"]);
    let mut broker = place.start();
    assert!(everything(port) == expected);
    let segments = skep_index::segment_files(&place.data().join("index/partition-1"));
    let largest = segments.into_values();
    let largest = largest.max_by_key(|it| it.metadata().unwrap().len());
    let file = std::fs::File::options().write(true).open(largest.unwrap());
    file.unwrap().write_all_at(b"damaged", 1_000).unwrap();

    // The backup has to read the segment, since the store has lost its copy.
    let (chunk, intact) = damage_largest_chunk(&place);
    assert_backup_fails(&place, 2);
    await_health(&place, "some history (segments left: 1)", true);
    std::fs::write(chunk, intact).unwrap();
    broker.line(RESTORED);
    assert!(everything(port) == expected);
    await_health(&place, "HISTORY_LOST", false);
}

#[test]
fn in_place_restore_takes_the_history_from_the_previous_data() {
    let (place, port, broker) = with_history();
    let expected = everything(port);
    // So that it has the segments of the backup, without waiting for its own sealing.
    broker.kill();
    place.lose_data();
    place.skep(&["restore", "offline", "--backupId=1"]);
    let mut broker = place.start();
    complete(port, 5);
    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    broker.line(RESTORED);
    assert!(everything(port) == expected);
    let segments = skep_index::segment_files(&place.data().join("index/partition-1"));
    assert!(
        segments
            .values()
            .any(|it| it.metadata().unwrap().nlink() > 1)
    );
}
