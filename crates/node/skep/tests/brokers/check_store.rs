//! `skep backup check-store` with a directory. `clouds.rs` and `s3.rs` run it with the other stores.

use serde_json::Value;

use crate::common::restorable::{contents_below, files_below};
use crate::common::s3::place_for;
use crate::common::{Place, free_port};

const CHECK: [&str; 2] = ["backup", "check-store"];
const KEY: &str = "ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_KEY";

#[test]
fn check_store_verifies_key_and_owner_and_changes_nothing() {
    let mut place = Place::new(1);
    let store = place.directory.path().join("backups");
    let [right, wrong] = ["1", "2"].map(|digit| digit.repeat(64));
    place.set(KEY, &wrong);
    place.skep(&CHECK);
    assert!(files_below(&store).is_empty(), "no key is registered");

    place.set(KEY, &right);
    let broker = place.start();
    place.take_backup(1);
    assert!(place.skep(&CHECK).contains("OK       ownership"));
    assert_eq!(broker.stop(), Some(0));
    let before = contents_below(&store);
    place.lose_data();
    assert!(place.skep(&CHECK).contains("WARNING  ownership"));
    let fails_at = |place: &Place, step: &str| {
        let (code, text) = place.fails(&CHECK);
        assert!(
            code == 3 && text.ends_with(&format!("checks: {step}\n")),
            "{code}: {text}"
        );
    };
    place.set("ZEEBE_BROKER_CLUSTER_CLUSTERNAME", "billing");
    fails_at(&place, "ownership");
    place.set(KEY, &wrong);
    fails_at(&place, "encryption key");
    place.variables.retain(|(name, _)| name != KEY);
    fails_at(&place, "encryption key");
    assert!(contents_below(&store) == before);
}

#[test]
fn check_store_lists_what_remains_in_an_append_only_store() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_DATA_BACKUP_APPENDONLY", "true");
    let output = place.run(&["backup", "check-store", "--json"]);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(output.status.success() && report["ok"] == true, "{report}");
    let store = place.directory.path().join("backups");
    let listed = report["leftovers"].as_array().unwrap().iter();
    let listed: Vec<_> = listed
        .map(|path| store.join(path.as_str().unwrap()))
        .collect();
    assert_eq!(listed.len(), 3);
    assert_eq!(listed, files_below(&store));
}

#[test]
fn check_store_exits_with_4_if_the_store_is_unreachable() {
    let mut place = place_for(&format!("http://127.0.0.1:{}", free_port()), 1);
    place.set("ZEEBE_BROKER_DATA_BACKUP_S3_APICALLTIMEOUT", "1s");
    let (code, text) = place.fails(&CHECK);
    assert_eq!(code, 4, "{text}");
}
