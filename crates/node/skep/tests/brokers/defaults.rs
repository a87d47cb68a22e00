//! A backup store and no other setting protect a cluster, and leave the backup API to its user.

use std::time::Instant;

use serde_json::Value;

use crate::common::orders::{create, deploy, each_once};
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT};
use crate::dev::await_health;

fn protected(partitions: u32) -> Place {
    let mut place = Place::new(partitions);
    place.use_backup_defaults();
    place
}

fn json(place: &Place, path: &str) -> Value {
    serde_json::from_str(&place.get(path).1).unwrap_or_default()
}

/// Waits until this backup is the base of an archive that has all work.
#[track_caller]
fn await_base(place: &Place, id: &str) {
    let end = Instant::now() + TIMEOUT;
    while let status = json(place, "/actuator/backupRecovery")
        && (status["baseBackupId"] != id || status["millisecondsBehind"] != 0)
    {
        assert!(Instant::now() < end, "{status}");
        std::thread::sleep(PAUSE);
    }
}

/// What a script does: one request, which must be accepted.
#[track_caller]
fn post(place: &Place, id: u64) {
    let path = format!("/actuator/backups/{id}");
    assert_eq!(json(place, &path)["state"], "DOES_NOT_EXIST");
    let (status, body) = place.ask("POST", &path, "");
    assert_eq!(status, 200, "{body}");
    place.insist(&["backup", "wait", &id.to_string()]);
}

fn listed(place: &Place, path: &str) -> String {
    let all = json(place, path);
    let ids = all.as_array().unwrap().iter();
    Value::from_iter(ids.map(|one| one["backupId"].clone())).to_string()
}

#[test]
fn a_store_alone_survives_a_total_loss() {
    let place = protected(2);
    let broker = place.start();
    deploy(&place);
    let created = create(&place, 5);
    // The stop waits for the first base backup.
    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    let waiting = Running::spawn_until(place.command(SKEP).arg("broker"), "skep restore cluster");
    await_health(&place, "accept-empty");
    place.fails(&["deploy", "order.bpmn"]);
    assert_eq!(
        json(&place, "/actuator/cluster/verdict")["command"],
        "skep restore cluster"
    );
    let status = json(&place, "/actuator/backupRecovery").to_string();
    assert!(!status.contains("feature level"), "{status}");
    assert_eq!(waiting.stop(), Some(0));
    place.lose_data();
    place.skep(&["restore", "offline"]);
    let _broker = place.start();
    assert_eq!(each_once(&created, &place), 5);
}

#[test]
fn ids_from_1_on_work_after_gaps_restores_and_empty_starts() {
    let mut place = protected(2);
    let broker = place.start();
    await_base(&place, "0-base1");
    deploy(&place);
    post(&place, 1);

    // The cluster replaces its lost bases.
    for id in ["1", "0-base1"] {
        place.skep(&["backup", "delete", id, "--yes"]);
    }
    await_base(&place, "1-base1");
    post(&place, 2);
    broker.kill();

    place.lose_data();
    place.skep(&["restore", "offline", "--backupId=1-base1"]);
    let broker = place.start();
    place.insist(&["start", "order"]);
    await_base(&place, "2-base1");
    post(&place, 3);
    broker.kill();

    place.lose_data();
    place.set("ZEEBE_BROKER_DATA_BACKUP_ONEMPTYSTART", "report");
    let _broker = place.start();
    await_base(&place, "3-base1");
    post(&place, 4);
    assert_eq!(listed(&place, "/actuator/backups"), "[2,3,4]");
    let all = listed(&place, "/actuator/backups?all=true");
    assert_eq!(all, r#"["1-base1",2,"2-base1",3,"3-base1",4]"#);
}

#[test]
fn restore_points_do_not_depend_on_the_restored_backup() {
    let place = protected(2);
    let broker = place.start();
    await_base(&place, "0-base1");
    deploy(&place);
    post(&place, 1);
    broker.kill();
    place.lose_data();
    place.skep(&["restore", "offline", "--backupId=1"]);

    let broker = place.start();
    await_base(&place, "1-base1");
    let created = create(&place, 3);
    place.skep(&["backup", "delete", "latest", "--yes"]);
    place.fails(&["backup", "delete", "latest", "--yes"]);
    assert_eq!(
        listed(&place, "/actuator/backups?all=true"),
        r#"["0-base1","1-base1"]"#
    );
    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    place.skep(&["restore", "offline"]);
    let _broker = place.start();
    assert_eq!(each_once(&created, &place), 3);
}

#[test]
fn a_restart_does_not_confirm_a_leap_of_the_clock() {
    let mut place = protected(1);
    let ahead = crate::overload::fault_file(&mut place, "ahead");
    let broker = place.start();
    deploy(&place);
    assert_eq!(broker.stop(), Some(0));
    std::fs::write(ahead, "").unwrap();
    for _ in 0..2 {
        let broker = place.start();
        place.insist(&["start", "order"]);
        await_health(&place, "CLOCK_UNCONFIRMED");
        assert_eq!(broker.stop(), Some(0));
    }
}

#[test]
fn a_base_backup_keeps_no_id_too_high_after_a_reset() {
    let place = protected(2);
    let _broker = place.start();
    await_base(&place, "0-base1");
    post(&place, 9_999);
    for id in ["9999", "0-base1"] {
        place.skep(&["backup", "delete", id, "--yes"]);
    }
    await_base(&place, "9999-base1");
    place.insist(&["backup", "reset-state", "--yes"]);
    post(&place, 1);
    let shown = place.skep(&["backup", "rehearse", "latest"]);
    assert!(shown.contains("Backup 1 can be restored"), "{shown}");
}

#[test]
fn without_a_store_health_says_that_nothing_is_backed_up() {
    let place = Place::without_store(1);
    let _broker = place.start();
    await_health(&place, "Nothing is backed up");
}

#[test]
fn a_stop_that_cannot_archive_exits_with_7() {
    let place = protected(1);
    let broker = place.start();
    await_base(&place, "0-base1");
    let store = place.directory.path().join("backups");
    std::fs::rename(&store, place.directory.path().join("unmounted")).unwrap();
    std::fs::write(&store, "").unwrap();
    deploy(&place);
    assert_eq!(broker.stop(), Some(7));
}

#[test]
fn retention_spares_the_base_from_before_a_move() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_DATA_BACKUP_RETENTION_COUNT", "1");
    place.set("ZEEBE_BROKER_DATA_BACKUP_RETENTION_MANUAL", "true");
    let broker = place.start();
    (1..=2).for_each(|id| place.take_backup(id));
    assert_eq!(broker.stop(), Some(0));
    let elsewhere = place.directory.path().join("elsewhere");
    std::fs::rename(place.data(), &elsewhere).unwrap();
    place.set("ZEEBE_BROKER_DATA_DIRECTORY", elsewhere.to_str().unwrap());
    let _broker = place.start();
    (3..=4).for_each(|id| place.take_backup(id));
    let said = place.skep(&["backup", "clean", "--dry-run"]);
    assert!(said.contains("No rule keeps 1, 3\n"), "{said}");
}
