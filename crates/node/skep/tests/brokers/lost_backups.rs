//! A backup store that loses and damages objects: the next backup can be restored nevertheless, and
//! damage is repaired from the store or from the cluster.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::fs;
use std::path::Path;

use crate::common::restorable::{backup_files, contents_below};
use crate::common::{Place, Running, repository};

/// Instances that wait for a job.
const INSTANCES: u32 = 20;

fn with_instances() -> (Place, Running) {
    let place = Place::new(1);
    let broker = place.start();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    place.skep(&["start", "order", "--count", &INSTANCES.to_string()]);
    (place, broker)
}

fn flip(file: &Path) {
    let mut bytes = fs::read(file).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(file, bytes).unwrap();
}

/// The next backup has the same state, but another index: that has the audit entry of the last one.
fn flip_chunks_of_the_state(place: &Place) {
    let chunks = backup_files(place, "chunks").into_iter();
    chunks
        .filter(|one| !one.to_string_lossy().contains(".index"))
        .for_each(|one| flip(&one));
}

#[test]
fn next_backup_is_restorable_after_lost_or_damaged_chunks() {
    let (place, broker) = with_instances();
    for _ in 1..=2 {
        place.skep(&["backup", "take", "--wait"]);
    }
    for chunk in backup_files(&place, "chunks") {
        fs::remove_file(chunk).unwrap();
    }
    assert_eq!(place.fails(&["backup", "verify", "latest"]).0, 8);
    let taken = place.skep(&["backup", "take", "--wait"]);
    assert!(taken.contains("Backup 3 is completed"), "{taken}");
    let sound = place.skep(&["backup", "verify", "latest"]);
    assert!(sound.contains("Backup 3 is sound"), "{sound}");

    // A flipped bit is only found by reading.
    flip_chunks_of_the_state(&place);
    let (code, text) = place.fails(&["backup", "verify", "3"]);
    assert!(
        code == 8 && text.contains("uploads the damaged content again"),
        "{text}"
    );
    place.skep(&["backup", "take", "--wait"]);
    let mended = place.skep(&["backup", "verify", "3", "--repair", "--store"]);
    assert!(mended.contains("Backup 3 is again sound"), "{mended}");

    broker.kill();
    place.lose_data();
    place.skep(&["restore", "--backupId=latest"]);
    let broker = place.start();
    let worked = place.skep(&["work", "payment", "--idle", "1s"]);
    assert!(
        worked.contains(&format!("Completed {INSTANCES} jobs")),
        "{worked}"
    );
    assert_eq!(broker.stop(), Some(0));
}

/// A service manager starts a broker again after its disk was lost.
#[test]
fn a_lost_cluster_is_not_confused_with_an_empty_one() {
    let (place, broker) = with_instances();
    place.skep(&["backup", "take", "--wait"]);
    broker.kill();
    place.lose_data();
    let empty = place.start();
    place.skep(&["backup", "take", "--wait"]);
    empty.kill();
    place.lose_data();
    let (code, text) = place.fails(&["restore"]);
    assert_eq!(code, 17, "{text}");
    assert!(text.contains("backups of the cluster before"), "{text}");
    let (_, argument) = text.rsplit_once("shows all): ").unwrap();
    let arguments: Vec<_> = argument.split_whitespace().collect();
    place.skep(&["restore", arguments[0], arguments[1]]);
    let broker = place.start();
    let worked = place.skep(&["work", "payment", "--idle", "1s"]);
    let all = format!("Completed {INSTANCES} jobs");
    assert!(worked.contains(&all), "{worked}");
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn repair_takes_missing_chunks_from_the_running_cluster() {
    let (place, broker) = with_instances();
    place.skep(&["backup", "take", "1", "--wait"]);
    flip_chunks_of_the_state(&place);
    let (code, text) = place.fails(&["backup", "verify", "1", "--repair", "--store"]);
    assert_eq!(code, 8, "{text}");
    let mended = place.run(&["backup", "verify", "1", "--repair", "--json"]);
    let mended: serde_json::Value = serde_json::from_slice(&mended.stdout).unwrap();
    assert_eq!(
        (&mended["sound"], &mended["backupTaken"]),
        (&true.into(), &2.into())
    );
    assert_eq!(broker.stop(), Some(0));
    place.skep(&["backup", "verify", "1"]);
}

#[test]
fn verify_records_and_repairs_all_backups_that_share_damage() {
    let (place, broker) = with_instances();
    for _ in 1..=2 {
        place.skep(&["backup", "take", "--wait"]);
    }
    let listed = |word| place.skep(&["backup", "list"]).matches(word).count();
    // The largest file of the index has the instances, and is in both backups.
    let mut chunks = backup_files(&place, "chunks");
    chunks.retain(|path| path.extension().is_some());
    chunks.sort_by_key(|path| fs::metadata(path).unwrap().len());
    let flip_index = || flip(chunks.last().unwrap());
    for by_hand in [true, false] {
        flip_index();
        let (code, text) = place.fails(&["backup", "verify", "2"]);
        assert!(
            code == 8 && text.contains("state can be restored"),
            "{text}"
        );
        assert_eq!(listed("INDEX DAMAGED"), 2);
        if by_hand {
            flip_index();
            place.skep(&["backup", "verify", "2"]);
        } else {
            place.skep(&["backup", "verify", "2", "--repair"]);
        }
        assert_eq!(listed("DAMAGED"), 0);
    }
    let manifest = format!("backups/backups/{:020}/partition-00001.json", 1);
    flip(&place.directory.path().join(manifest));
    assert_eq!(place.fails(&["backup", "verify", "1"]).0, 8);
    assert_eq!(listed("Z DAMAGED"), 1);
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn a_verification_that_may_not_write_reports_all_the_same() {
    let (place, broker) = with_instances();
    place.skep(&["backup", "take", "1", "--wait"]);
    assert_eq!(broker.stop(), Some(0));
    let store = place.directory.path().join("backups");
    let _ = fs::remove_dir_all(store.join("gc"));
    fs::write(store.join("gc"), "in the way").unwrap();
    flip(&backup_files(&place, "chunks")[0]);
    let before = contents_below(&store.join("chunks"));
    let (code, text) = place.fails(&["backup", "verify", "1"]);
    assert_eq!(code, 8, "{text}");
    assert!(text.contains("could not be condemned"), "{text}");
    assert_eq!(contents_below(&store.join("chunks")), before);
}

#[test]
fn status_shows_the_last_verification() {
    let (place, broker) = with_instances();
    place.skep(&["backup", "take", "1", "--wait"]);
    let status = |path: &str| -> serde_json::Value {
        let (code, body) = place.get(path);
        assert_eq!(code, 200, "{body}");
        serde_json::from_str(&body).unwrap()
    };
    assert!(status("/actuator/backups/1").get("sound").is_none());
    assert!(
        place
            .skep(&["backup", "show", "1"])
            .contains("not been verified")
    );
    let flip_all = || {
        backup_files(&place, "chunks")
            .iter()
            .for_each(|one| flip(one))
    };
    for sound in [true, false] {
        if !sound {
            flip_all();
        }
        let verified = place.run(&["backup", "verify", "1"]);
        assert_eq!(verified.status.success(), sound);
        for shown in [
            status("/actuator/backups/1"),
            status("/actuator/backupRuntime/1"),
            status("/actuator/backups")[0].clone(),
        ] {
            assert_eq!(shown["sound"], sound, "{shown}");
            assert!(shown["lastVerifiedAt"].is_string(), "{shown}");
            assert_eq!(shown["state"], "COMPLETED");
        }
        for listed in [&["backup", "list"][..], &["backup", "list", "--store"]] {
            let list = place.skep(listed);
            assert_eq!(list.contains("DAMAGED"), !sound, "{list}");
        }
    }
    assert!(place.skep(&["backup", "show", "1"]).contains("--repair"));
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn backups_of_skep_dev_are_verified_without_a_configuration() {
    let (place, broker) = with_instances();
    place.skep(&["backup", "take", "1", "--wait"]);
    assert_eq!(broker.stop(), Some(0));
    let elsewhere = Place::without_store(1);
    assert_eq!(elsewhere.fails(&["backup", "verify", "latest"]).0, 2);
    let folder = elsewhere.directory.path().join("skep-data");
    fs::create_dir(&folder).unwrap();
    let backups = place.directory.path().join("backups");
    fs::rename(backups, folder.join("backups")).unwrap();
    let sound = elsewhere.skep(&["backup", "verify", "latest"]);
    assert!(sound.contains("Backup 1 is sound"), "{sound}");
}

#[test]
fn folder_of_skep_dev_is_not_used_for_another_cluster() {
    let mut here = Place::without_store(1);
    here.unset("ZEEBE_BROKER_DATA_DIRECTORY");
    let dev = crate::common::Running::spawn(here.command(crate::common::SKEP).arg("dev"));
    here.take_backup(1);
    here.skep(&["backup", "check-store"]);
    // In another terminal, only its backups show that the broker is that of the folder.
    here.unset("MANAGEMENT_SERVER_PORT");
    here.skep(&["backup", "verify", "1"]);
    assert_eq!(dev.stop(), Some(0));

    let other = Place::new(1);
    let broker = other.start();
    other.take_backup(1);
    here.unset("ZEEBE_ADDRESS");
    here.set(
        "CAMUNDA_REST_ADDRESS",
        other.variable("CAMUNDA_REST_ADDRESS"),
    );
    here.set("SKEP_MANAGEMENT", other.variable("SKEP_MANAGEMENT"));
    for command in [
        "verify 1",
        "rehearse 1",
        "check-store",
        "delete 1 --store",
        "find",
    ] {
        let arguments = Vec::from_iter(["backup"].into_iter().chain(command.split(' ')));
        let (code, text) = here.fails(&arguments);
        assert!(code == 2 && text.contains("--config"), "{command}: {text}");
    }
    assert_eq!(broker.stop(), Some(0));
    assert_eq!(here.fails(&["backup", "timeline"]).0, 4);
    other.lose_data();
    here.set(
        "ZEEBE_BROKER_DATA_DIRECTORY",
        other.data().to_str().unwrap(),
    );
    let (_, text) = here.fails(&["restore", "--backupId=1"]);
    assert!(text.contains("backup store"), "{text}");
}

#[test]
fn gateway_port_given_as_management_api_is_recognised() {
    let (place, broker) = with_instances();
    let port = place.variable("ZEEBE_BROKER_GATEWAY_NETWORK_PORT");
    let gateway = format!("http://127.0.0.1:{port}");
    let (code, text) = place.fails(&["backup", "list", "--management", &gateway]);
    assert!(code == 4 && text.contains("a gateway answers at"), "{text}");
    assert!(text.contains("usually 9600"), "{text}");
    assert_eq!(broker.stop(), Some(0));
}

/// Where brokers may not delete, somebody else applies the rules.
#[test]
fn superfluous_backups_are_deleted_from_another_machine() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_DATA_BACKUP_APPENDONLY", "true");
    let broker = place.start();
    for _ in 1..=3 {
        place.skep(&["backup", "take", "--wait"]);
    }
    assert!(place.skep(&["backup", "clean"]).contains("Every backup"));
    place.set("ZEEBE_BROKER_DATA_BACKUP_RETENTION_WINDOW", "none");
    let (code, text) = place.fails(&["backup", "clean"]);
    assert!(code == 2 && text.contains("no rule says"), "{text}");
    place.set("ZEEBE_BROKER_DATA_BACKUP_RETENTION_COUNT", "1");
    place.set("ZEEBE_BROKER_DATA_BACKUP_RETENTION_MANUAL", "true");
    let planned = place.skep(&["backup", "clean", "--dry-run"]);
    assert!(planned.contains("No rule keeps 1, 2"), "{planned}");
    let cleaned = place.skep(&["backup", "clean"]);
    assert!(cleaned.contains("Deleted 1, 2"), "{cleaned}");
    assert!(place.skep(&["backup", "clean"]).contains("Every backup"));
    place.skep(&["backup", "verify", "3"]);
    assert_eq!(place.fails(&["backup", "show", "1"]).0, 5);
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn deleting_a_missing_backup_is_reported() {
    let (place, broker) = with_instances();
    place.skep(&["backup", "take", "7", "--wait"]);
    for source in [&[][..], &["--store"]] {
        let (code, text) = place.fails(&[&["backup", "delete", "9"], source].concat());
        assert!(code == 5 && text.contains("no backup 9"), "{text}");
    }
    place.skep(&["backup", "delete", "latest"]);
    assert_eq!(place.fails(&["backup", "show", "latest"]).0, 5);
    // The id of a deleted backup cannot be used again.
    let taken = place.skep(&["backup", "take", "--wait"]);
    assert!(taken.contains("Backup 8 is completed"), "{taken}");
    assert_eq!(broker.stop(), Some(0));
}
