//! The commands that suspend, resume, modify, migrate, signal and delete.

use serde_json::json;

use super::{Site, key_of};
use crate::common::text_of;
use crate::sinks::eventually;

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
    assert_eq!(site.place.fails(&["instances", "suspend", "order=1"]).0, 2);
    assert_eq!(
        site.skep(&["instances", "suspend", "order=1", "--yes"]),
        "Suspended 2 instances\n"
    );
    assert_eq!(site.json(&["instances", "suspended"]).len(), 2);
    site.skep(&["instances", "resume", &keys[0]]);
    assert_eq!(key_of(&site.json(&["instances", "suspended"])[0]), keys[1]);
}

#[test]
fn tokens_are_moved_only_where_there_are_some() {
    let site = Site::new();
    crate::history_segments::deploy(&site.place);
    let keys = [(); 3].map(|()| site.start("order", json!({})));
    let run = |words: &str| site.place.run(&Vec::from_iter(words.split(' ')));
    let modify = |selection: &str| {
        let output = run(&format!(
            "instances modify {selection} --move collect-money=ship-goods"
        ));
        (output.status.code().unwrap(), text_of(&output))
    };
    let moved = || site.json(&["instances", "at:ship-goods"]).len();
    let (_, told) = modify("order --dry-run");
    assert!(
        told.contains("Would modify 3 instances") && moved() == 0,
        "{told}"
    );
    assert_eq!((modify(&keys[0]).0, moved()), (0, 1));
    let (code, told) = modify(&keys[0]);
    assert!(
        code == 6 && told.contains("no token at collect-money"),
        "{told}"
    );
    let (_, told) = modify("order at:collect-money --yes");
    assert!(
        told.contains("Modified 2 instances") && moved() == 3,
        "{told}"
    );

    let unknown = run(&format!(
        "instances modify {} --move ship-goods=nowhere",
        keys[0]
    ));
    assert!(!unknown.status.success() && text_of(&unknown).contains("nowhere"));
}

#[test]
fn instances_are_migrated_signalled_and_deleted() {
    let site = Site::new();
    deploy(&site, "sleep");
    let key = site.start("hive", json!({"bees": 1}));
    deploy(&site, "rest");
    let version = || site.json(&["instances", "hive"])[0]["processDefinitionVersion"].clone();
    let migrate = [
        "instances",
        "migrate",
        "hive",
        "--to-version",
        "2",
        "--dry-run",
    ];
    let (code, text) = site.place.fails(&migrate);
    assert!(code == 6 && text.contains("sleep"), "{text}");
    let map = ["--map", "sleep=rest"];
    let tried = site.place.insist(&[&migrate[..], &map].concat());
    assert!(
        tried.starts_with("Would migrate") && version() == 1,
        "{tried}"
    );
    site.skep(&[&migrate[..5], &map].concat());
    assert_eq!(version(), 2);

    let delete = ["instances", "delete", "hive", "bees=1", "--yes"];
    assert!(site.skep(&delete).starts_with("No ended instance"));
    site.skep(&["signal", "spring"]);
    // The signal reaches other partitions after its answer, and only an ended instance is deleted.
    site.place.insist(&["instances", "delete", &key, "--yes"]);
    assert!(site.json(&["instances", "hive"]).is_empty());

    let delete = ["processes", "delete", "hive", "--version", "2", "--yes"];
    assert_eq!(site.place.fails(&delete[..5]).0, 2);
    site.skep(&delete);
    let (code, text) =
        site.place
            .fails(&["processes", "delete", "hive", "--version", "3", "--yes"]);
    assert_eq!(code, 5, "{text}");
}

#[test]
fn forms_and_decisions_are_deleted() {
    let site = Site::new();
    site.skep(&["init"]);
    site.skep(&["deploy", "models"]);
    for (kind, id) in [
        ("forms", "expense-approval"),
        ("decisions", "expense-policy"),
    ] {
        let delete = [kind, "delete", id, "--version", "1", "--yes"];
        site.skep(&delete);
        assert_eq!(site.place.fails(&delete).0, 5);
    }
    let text = site.skep(&["deploy", "--dry-run", "models/expense.bpmn"]);
    assert_eq!(text.matches("was not found").count(), 2, "{text}");
}

#[test]
fn a_deleted_process_is_known_while_anything_remains_of_it() {
    let site = Site::new();
    deploy(&site, "sleep");
    site.start("hive", json!({}));
    let delete = ["processes", "delete", "hive", "--version", "1", "--yes"];
    let with_history = [&delete[..], &["--history"]].concat();
    site.skep(&delete);
    site.prints(&["processes"], " 1 (deleted) ");
    site.refuses(&delete, 5, "already deleted");
    site.refuses(&with_history, 6, "still has running instances");
    let said = site.skep(&["instances", "cancel", "hive", "payment"]);
    assert!(
        said.starts_with("Cancelled") && !said.contains("note"),
        "{said}"
    );
    assert!(site.json(&["processes", "hive"]).is_empty());
    site.place.insist(&with_history);
    eventually(|| match site.json(&["instances", "hive"]).len() {
        0 => Ok(()),
        count => Err(format!("{count} instances remain")),
    });
}

#[test]
fn the_history_of_a_deleted_decision_is_deleted() {
    let site = Site::new();
    site.skep(&["init"]);
    site.skep(&["deploy", "models"]);
    let amount = r#"{"amount": 240}"#;
    site.place.insist(&[
        "decisions",
        "evaluate",
        "expense-policy",
        "--variables",
        amount,
    ]);
    let delete = [
        "decisions",
        "delete",
        "expense-policy",
        "--version",
        "1",
        "--yes",
    ];
    site.skep(&delete);
    site.prints(
        &[&delete[..], &["--history"]].concat(),
        "Deleted the history of",
    );
    eventually(
        || match site.post("/decision-instances/search", &json!({}))["items"].get(0) {
            None => Ok(()),
            Some(evaluation) => Err(format!("{evaluation} remains")),
        },
    );
}
