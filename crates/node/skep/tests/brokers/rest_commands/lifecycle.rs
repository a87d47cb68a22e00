//! The commands that suspend, resume, migrate, signal and delete.

use serde_json::json;

use super::{Site, key_of};

/// Deploys a version of `hive`, which waits at a signal event with this id.
fn deploy(site: &Site, event: &str) {
    let model = format!(
        r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" id="d" targetNamespace="t"><signal id="s" name="spring"/><process id="hive" isExecutable="true"><startEvent id="start"/><sequenceFlow id="f" sourceRef="start" targetRef="{event}"/><intermediateCatchEvent id="{event}"><signalEventDefinition signalRef="s"/></intermediateCatchEvent></process></definitions>"#
    );
    std::fs::write(site.place.directory.path().join("hive.bpmn"), model).unwrap();
    site.skep(&["deploy", "hive.bpmn"]);
}

#[test]
fn only_selected_instances_are_suspended_and_resumed() {
    let site = Site::new();
    let keys = [1, 1, 2].map(|order| site.start("payment", json!({"order": order})));
    assert_eq!(site.place.fails(&["suspend", "order=1"]).0, 2);
    assert_eq!(
        site.skep(&["suspend", "order=1", "--yes"]),
        "Suspended 2 instances\n"
    );
    assert_eq!(site.json(&["instances", "suspended"]).len(), 2);
    site.skep(&["resume", &keys[0]]);
    assert_eq!(key_of(&site.json(&["instances", "suspended"])[0]), keys[1]);
}

#[test]
fn instances_are_migrated_signalled_and_deleted() {
    let site = Site::new();
    deploy(&site, "sleep");
    let key = site.start("hive", json!({"bees": 1}));
    deploy(&site, "rest");
    let version = || site.json(&["instances", "hive"])[0]["processDefinitionVersion"].clone();
    let migrate = ["migrate", "hive", "--to-version", "2", "--dry-run"];
    let (code, text) = site.place.fails(&migrate);
    assert!(code == 6 && text.contains("sleep"), "{text}");
    let map = ["--map", "sleep=rest"];
    let tried = site.place.insist(&[&migrate[..], &map].concat());
    assert!(
        tried.starts_with("Would migrate") && version() == 1,
        "{tried}"
    );
    site.skep(&[&migrate[..4], &map].concat());
    assert_eq!(version(), 2);

    let delete = ["delete", "instances", "hive", "bees=1", "--yes"];
    assert!(site.skep(&delete).starts_with("No ended instance"));
    site.skep(&["signal", "spring"]);
    // The signal reaches other partitions after its answer, and only an ended instance is deleted.
    site.place.insist(&["delete", "instances", &key, "--yes"]);
    assert!(site.json(&["instances", "hive"]).is_empty());

    let delete = ["delete", "process", "hive", "--version", "2", "--yes"];
    assert_eq!(site.place.fails(&delete[..5]).0, 2);
    site.skep(&delete);
    let (code, text) = site
        .place
        .fails(&["delete", "process", "hive", "--version", "3", "--yes"]);
    assert_eq!(code, 5, "{text}");
}

#[test]
fn forms_and_decisions_are_deleted() {
    let site = Site::new();
    site.skep(&["init"]);
    site.skep(&["deploy", "models"]);
    for (kind, id) in [("form", "expense-approval"), ("decision", "expense-policy")] {
        let delete = ["delete", kind, id, "--version", "1", "--yes"];
        site.skep(&delete);
        assert_eq!(site.place.fails(&delete).0, 5);
    }
    let text = site.skep(&["deploy", "--dry-run", "models/expense.bpmn"]);
    assert_eq!(text.matches("was not found").count(), 2, "{text}");
}
