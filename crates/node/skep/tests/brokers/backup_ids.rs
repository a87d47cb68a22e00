//! Recovery from a backup id that was far too high.

use std::time::Instant;

use serde_json::Value;

use crate::common::cluster::{Cluster, await_ready};
use crate::common::orders::{Load, create, deploy, each_once};
use crate::common::{PAUSE, Place, Running, TIMEOUT, request};
use crate::continuous::{KEEP_ALL, await_recorded};

const HIGHEST: u64 = i64::MAX as u64;
const TIMESTAMP: u64 = 1_769_817_600_000;
const STATE: &str = "/actuator/backupRuntime/state";

/// Repeats a request until its answer has this status and text. Partitions record the end of a
/// backup a moment after the store shows it, and leaders may change.
#[track_caller]
fn await_answer(ask: impl Fn() -> (u16, String), status: u16, text: &str) {
    let end = Instant::now() + TIMEOUT;
    loop {
        let answer = ask();
        if answer.0 == status && answer.1.contains(text) {
            return;
        }
        assert!(Instant::now() < end, "{answer:?}");
        std::thread::sleep(PAUSE);
    }
}

#[track_caller]
fn reset(place: &Place) {
    await_answer(|| place.ask("DELETE", STATE, ""), 204, "");
}

#[track_caller]
fn assert_refused(place: &Place, id: u64, reason: &str) {
    let (_, text) = place.fails(&["backup", "take", &id.to_string()]);
    assert!(text.contains(reason), "{text}");
}

#[test]
fn a_cluster_under_load_recovers_from_the_highest_id() {
    let cluster = Cluster::new(3, 2, 3);
    let mut brokers = cluster.start();
    deploy(&cluster.places[0]);
    let leader = cluster.topology(0).leader(1).unwrap();
    let place = &cluster.places[(leader + 1) % 3];
    let load = Load::begin(&[place], 1);
    load.await_more(10);
    place.take_backup(HIGHEST);
    place.insist(&["backup", "delete", "latest"]);
    reset(place);
    brokers.remove(leader).kill();
    // The feature level shows that the missing broker supports it.
    reset(place);
    load.await_more(10);
    place.take_backup(1);
    brokers.push(cluster.places[leader].start());
    await_ready(&cluster.places[leader]);
    let created = load.end();
    place.take_backup(2);

    brokers.into_iter().for_each(Running::kill);
    for place in &cluster.places {
        place.lose_data();
        place.skep(&["restore", "--backupId=latest"]);
    }
    let _brokers = cluster.start();
    each_once(&created, place);
    place.take_backup(3);
}

#[test]
fn health_reports_a_schedule_that_the_highest_id_blocks() {
    let mut place = Place::new(1);
    let broker = place.start();
    place.take_backup(HIGHEST);
    broker.stop();
    place.set("ZEEBE_BROKER_DATA_BACKUP_SCHEDULE", "PT2S");
    let _broker = place.start();
    let health = || place.get("/actuator/health");
    await_answer(health, 200, "skep backup reset-state");
}

#[test]
fn ids_stay_above_existing_backups_and_skip_deleted_ones() {
    let mut place = Place::new(2);
    let port = place.serve_rest();
    let broker = place.start();
    for id in [1, 2, HIGHEST] {
        place.take_backup(id);
    }
    let (_, text) = place.fails(&["backup", "take"]);
    assert!(text.contains("skep backup reset-state"), "{text}");
    let state = "/v2/backups/runtime/state";
    await_answer(|| request(port, "DELETE", state, ""), 204, "");
    assert_refused(&place, 3, "delete the backups whose ids are too high");
    place.skep(&["backup", "delete", &HIGHEST.to_string()]);
    place.skep(&["backup", "delete", "2"]);
    broker.kill();

    let _broker = place.start();
    assert_refused(&place, 1, "The latest backup has id 1.");
    assert_refused(&place, 2, "The next free id is 3");
    place.skep(&["backup", "take", "--wait"]);
    let state: Value = serde_json::from_str(&request(port, "GET", state, "").1).unwrap();
    let latest = &state["backupStates"][0];
    assert_eq!(latest["checkpointId"], 3);
    assert!(latest["firstLogPosition"].is_i64(), "{state}");
    // The console has a view at `/cluster`, which must not answer for the API.
    assert_eq!(request(port, "GET", "/cluster/v2/backups/none", "").0, 404);
}

#[test]
fn a_reused_id_gets_the_present_state() {
    let place = Place::new(2);
    let broker = place.start();
    deploy(&place);
    let created = create(&place, 5);
    place.take_backup(7);
    reset(&place);
    // As after a deletion whose marker has expired.
    std::fs::remove_dir_all(place.directory.path().join("backups/backups")).unwrap();
    let created = created.and(create(&place, 5));
    place.take_backup(7);
    broker.kill();
    place.lose_data();
    place.skep(&["restore", "--backupId=7"]);
    let _broker = place.start();
    each_once(&created, &place);
}

#[test]
fn point_in_time_recovery_passes_through_resets() {
    let mut place = Place::new(2);
    let backup = "ZEEBE_BROKER_DATA_BACKUP";
    place.set(&format!("{backup}_CONTINUOUS"), "true");
    place.set(KEEP_ALL[0], KEEP_ALL[1]);
    place.set(&format!("{backup}_CONTINUOUSINTERVAL"), "200ms");
    place.set(&format!("{backup}_CHECKPOINTINTERVAL"), "100ms");
    let broker = place.start();
    deploy(&place);
    place.take_backup(1);
    let created = create(&place, 5);
    place.take_backup(TIMESTAMP);
    place.skep(&["backup", "delete", "latest"]);
    assert_refused(&place, 5, "skep backup reset-state");
    reset(&place);
    let repeated = place.insist(&["backup", "reset-state"]);
    assert!(repeated.contains("While backup 1 exists"), "{repeated}");
    let created = created.and(create(&place, 5));
    await_recorded(&place, 2, &created);
    broker.kill();
    place.lose_data();
    place.skep(&["restore", "--to", "now"]);
    let _broker = place.start();
    each_once(&created, &place);
    place.take_backup(5);
}

#[test]
fn the_archive_gets_a_new_base_when_it_lacks_one() {
    let mut place = Place::new(2);
    let broker = place.start();
    deploy(&place);
    place.take_backup(1000);
    let created = create(&place, 2);
    assert_eq!(broker.stop(), Some(0));
    // The archive begins after that backup, with a gap that shows only in its first segment.
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "200ms");
    let broker = place.start();
    let created = created.and(create(&place, 2));
    place.insist(&["backup", "wait", "1000-base1"]);
    let archived = create(&place, 2);
    await_recorded(&place, 2, &archived);
    let created = created.and(archived);
    broker.kill();
    place.lose_data();
    place.skep(&["restore"]);
    let _broker = place.start();
    each_once(&created, &place);
}

#[test]
fn deleting_the_restored_backup_does_not_stop_the_scheduler() {
    let mut place = Place::new(1);
    let broker = place.start();
    place.take_backup(1000);
    place.take_backup(HIGHEST);
    place.skep(&["backup", "delete", "latest"]);
    broker.kill();
    place.lose_data();
    place.skep(&["restore", "--backupId=1000"]);
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    let broker = place.start();
    assert_refused(&place, HIGHEST, "reserves");
    place.skep(&["backup", "delete", "1000"]);
    assert_eq!(broker.stop(), Some(0));
    let _broker = place.start();
    place.insist(&["backup", "wait", "1000-base1"]);
}
