//! Backups that look after themselves, in a real broker: taken by schedule, deleted by a rule, and
//! good enough for a restore, which is rehearsed while the broker goes on.

use std::time::Instant;

use serde_json::Value;

use crate::common::orders::deploy;
use crate::common::{PAUSE, Place, TIMEOUT, request};

fn completed(place: &Place) -> Vec<u64> {
    let listed = place.skep(&["backup", "list", "--json"]);
    let all: Vec<Value> = serde_json::from_str(&listed).unwrap();
    let completed = all.iter().filter(|one| one["state"] == "COMPLETED");
    completed
        .map(|one| one["backupId"].as_u64().unwrap())
        .collect()
}

#[track_caller]
fn until(what: &str, reached: impl Fn() -> bool) {
    let end = Instant::now() + TIMEOUT;
    while !reached() {
        assert!(Instant::now() < end, "{what}");
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn backups_are_taken_deleted_and_rehearsed_by_themselves() {
    let mut place = Place::new(2);
    place.set("ZEEBE_BROKER_DATA_BACKUP_SCHEDULE", "PT2S");
    // As a newer Zeebe calls it.
    place.set("CAMUNDA_DATA_PRIMARYSTORAGE_BACKUP_RETENTION_COUNT", "2");
    place.set(
        "CAMUNDA_DATA_PRIMARYSTORAGE_BACKUP_RETENTION_CLEANUPSCHEDULE",
        "PT2S",
    );
    let broker = place.start();
    deploy(&place);
    place.skep(&["start", "order", "--count", "30"]);
    let by_hand = place.skep(&["backup", "take", "1000", "--wait"]);
    assert!(by_hand.contains("1000 is completed"), "{by_hand}");
    until("later backups are taken, and but two deleted", || {
        let all = completed(&place);
        let later = all.iter().filter(|id| **id > 1000).count();
        all.first() == Some(&1000) && all.last() > Some(&1004) && (2..=4).contains(&later)
    });
    let listed = place.skep(&["backup", "list"]);
    assert!(listed.contains("\nThe next backup is "), "{listed}");
    let (_, metrics) = place.get("/actuator/prometheus");
    assert!(
        metrics.contains("\nskep_backup_failures_in_a_row 0\n"),
        "{metrics}"
    );

    let scratch = tempfile::tempdir().unwrap();
    let directory = scratch.path().to_str().unwrap();
    let rehearse = [
        "backup",
        "rehearse",
        "1000",
        "--json",
        "--directory",
        directory,
    ];
    let output = place.run(&rehearse);
    assert!(
        output.status.success(),
        "{}",
        crate::common::text_of(&output)
    );
    let told: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(told["runningInstances"]["order"], 30, "{told}");
    assert_eq!(told["partitions"], 2, "{told}");
    assert_eq!(std::fs::read_dir(scratch.path()).unwrap().count(), 0);

    // A chunk of the backup is lost, of which the cron job must learn.
    broker.stop();
    let chunks = place.directory.path().join("backups/chunks");
    std::fs::remove_dir_all(chunks).unwrap();
    let (code, told) = place.fails(&rehearse);
    assert!(code >= 10, "the code of a restore: {code} {told}");
    assert_eq!(std::fs::read_dir(scratch.path()).unwrap().count(), 0);
}

#[test]
fn a_broker_verifies_and_rehearses_a_backup_on_request() {
    let mut place = Place::new(2);
    let (port, scratch) = (place.serve_rest(), tempfile::tempdir().unwrap());
    place.set("TMPDIR", scratch.path().to_str().unwrap());
    let _broker = place.start();
    deploy(&place);
    place.skep(&["start", "order", "--count", "3"]);
    place.take_backup(1);
    let get = |path: &str| -> Value {
        serde_json::from_str(&request(port, "GET", &format!("/v2/backups/{path}"), "").1).unwrap()
    };
    let start = |id: u64, kind: &str| {
        request(
            port,
            "POST",
            &format!("/v2/backups/runtime/{id}/{kind}"),
            "",
        )
        .0
    };
    let check = |kind: &str, state: &str, detail: &str| {
        assert_eq!(start(1, kind), 202);
        until("the check ends", || get("checks")[0]["state"] != "RUNNING");
        let ended = &get("checks")[0];
        assert!(
            ended["state"] == state && ended["detail"].as_str().unwrap().contains(detail),
            "{ended}"
        );
    };
    assert_eq!(start(2, "verification"), 404);
    check("verification", "PASSED", "sound");
    assert_eq!(get("runtime/1")["sound"], true);
    check("rehearsal", "PASSED", "Running instances: 3.");
    // The broker still works, and still owns its store.
    place.skep(&["start", "order"]);
    place.take_backup(2);

    let [chunks, moved] = ["backups/chunks", "moved"].map(|name| place.directory.path().join(name));
    std::fs::rename(&chunks, &moved).unwrap();
    check("rehearsal", "FAILED", "verify 1 --repair");
    assert_eq!(get("runtime/1")["sound"], false);
    std::fs::rename(&moved, &chunks).unwrap();
    check("rehearsal", "PASSED", "Running instances: 3.");
    assert_eq!(std::fs::read_dir(scratch.path()).unwrap().count(), 0);
}

fn rehearsed_at(place: &Place) -> Option<u64> {
    let (_, metrics) = place.get("/actuator/prometheus");
    let (_, rest) = metrics.split_once("\nskep_backup_rehearsed_timestamp_seconds ")?;
    rest.lines().next()?.parse().ok()
}

#[test]
fn all_rehearsals_are_recorded_and_outlast_a_restart() {
    const SCHEDULE: &str = "ZEEBE_BROKER_DATA_BACKUP_REHEARSALSCHEDULE";
    let mut place = Place::new(1);
    let port = place.serve_rest();
    let checks = || -> Vec<String> {
        let all = request(port, "GET", "/v2/backups/checks", "").1;
        let all: Vec<Value> = serde_json::from_str(&all).unwrap();
        let text = |it: &Value| it.as_str().unwrap().to_owned();
        let shown = |it: &Value| text(&it["backupId"]) + " " + &text(&it["state"]);
        all.iter().map(shown).collect()
    };
    let broker = place.start();
    deploy(&place);
    place.take_backup(1);
    until("none has passed", || rehearsed_at(&place) == Some(0));
    broker.stop();

    place.set(SCHEDULE, "0 0 0 29 2 *");
    let broker = place.start();
    until("the first one is due at once", || {
        rehearsed_at(&place) > Some(0)
    });
    place.take_backup(2);
    request(port, "POST", "/v2/backups/runtime/2/rehearsal", "");
    until("it ends", || checks() == ["2 PASSED", "1 PASSED"]);
    place.take_backup(3);
    place.take_backup(4);
    broker.stop();

    let before = jiff::Timestamp::now().as_second().unsigned_abs();
    place.skep(&["backup", "rehearse", "3"]);
    place.fails(&["backup", "rehearse", "4", "--directory", "/dev/null"]);
    let broker = place.start();
    until("the metric has it", || rehearsed_at(&place) >= Some(before));
    assert_eq!(checks(), ["4 FAILED", "3 PASSED", "2 PASSED", "1 PASSED"]);
    let listed = place.skep(&["backup", "list"]);
    assert!(listed.contains("last successful rehearsal"), "{listed}");
    broker.stop();

    place.set(SCHEDULE, "PT1S");
    let _broker = place.start();
    until("the latest is rehearsed", || checks()[0] == "4 PASSED");
}
