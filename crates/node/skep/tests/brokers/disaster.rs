//! Runs the disaster recovery runbook on three brokers that have lost their data.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::collections::BTreeSet;

use serde_json::json;

use crate::backed_up_index::post;
use crate::common::cluster::{Cluster, await_ready, begin};
use crate::common::orders::deploy;
use crate::common::restorable::files_below;
use crate::common::{Place, repository, text_of};
use crate::identity_recovery::{User, secure};
use crate::restore_preview::await_archive;
use crate::sinks::servers::eventually;

/// The partition whose archive ends early.
const BEHIND: u64 = 3;

fn commands_of_runbook() -> Vec<String> {
    let page = repository().join("docs/guides/backup/disaster-recovery.md");
    let page = std::fs::read_to_string(page).unwrap();
    let blocks = page.split("```sh\n").skip(1);
    let lines = blocks.flat_map(|block| block.split_once("```").unwrap().0.trim().lines());
    lines.map(|line| line.trim().to_owned()).collect()
}

fn run(place: &Place, command: &str) -> String {
    let words = Vec::from_iter(command.strip_prefix("skep ").unwrap().split(' '));
    place.skep(&words)
}

/// Starts an order, and returns its key.
fn start(port: u16, business_id: &str) -> u64 {
    let order = json!({"processDefinitionId": "order", "businessId": business_id});
    let started = post(port, "process-instances", &order);
    let key = started["processInstanceKey"].as_str().unwrap();
    key.parse().unwrap()
}

/// Kills all brokers and deletes their data. Returns the business ids that the store has, in the
/// restore point and after it.
fn lose_cluster(cluster: &Cluster, port: u16) -> [BTreeSet<String>; 2] {
    let (brokers, first) = (cluster.start(), &cluster.places[0]);
    // A base backup that came later would have the work that is to be dropped.
    await_archive(first);
    deploy(first);
    start(port, "early");
    first.take_backup(1);
    let store = first.variable("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH");
    let archive = || {
        let mut files = files_below(&std::path::Path::new(store).join("journal"));
        let folder = format!("partition-{BEHIND:05}/");
        files.retain(|path| path.to_str().unwrap().contains(&folder));
        files
    };
    await_archive(first);
    let archived = archive();
    let mut late = BTreeSet::from_iter((0..9).map(|number| format!("late-{number}")));
    let is_archived = |key: &u64| key >> 51 != BEHIND;
    late.retain(|id| is_archived(&start(port, id)));
    let mut erased = (0..9).map(|number| start(port, &format!("gone-{number}")));
    let erased = erased.find(is_archived).unwrap().to_string();
    for verb in ["cancel", "delete"] {
        first.insist(&["instances", verb, &erased, "--yes"]);
    }
    // These keys belong to three different partitions.
    for key in ["claim-a", "claim-b", "claim-c"] {
        let message = json!({"name": "paid", "correlationKey": key, "timeToLive": 3_600_000});
        post(port, "messages/publication", &message);
    }
    await_archive(first);
    drop(brokers);
    cluster.places.iter().for_each(Place::lose_data);
    for path in archive().iter().filter(|path| !archived.contains(path)) {
        std::fs::remove_file(path).unwrap();
    }
    [["early".to_owned()].into(), late]
}

/// Checks the list at the end of a restore, and returns the command on its last line.
#[track_caller]
fn offered<'a>(printed: &'a str, late: &BTreeSet<String>) -> &'a str {
    assert!(
        printed.contains("At least this work is dropped"),
        "{printed}"
    );
    let words = || printed.split_whitespace();
    assert!(
        words().any(|it| it == "TERMINATED") && !printed.contains("gone-"),
        "{printed}"
    );
    let listed = words().filter(|it| it.starts_with("late-"));
    assert_eq!(
        BTreeSet::from_iter(listed.map(str::to_owned)),
        *late,
        "{printed}"
    );
    assert_eq!(
        words().filter(|it| it.starts_with("claim-")).count(),
        2,
        "{printed}"
    );
    printed.lines().last().unwrap().trim()
}

#[test]
fn three_commands_recover_all_that_the_store_has() {
    let mut cluster = Cluster::new(3, 3, 3);
    cluster
        .places
        .iter_mut()
        .for_each(Place::use_backup_defaults);
    let port = cluster.places[0].serve_rest();
    let [early, late] = lose_cluster(&cluster, port);
    let first = &cluster.places[0];
    let [restore, bring_back, back_up] = commands_of_runbook().try_into().unwrap();
    let stdout = |output: std::process::Output| {
        assert!(output.status.success(), "{}", text_of(&output));
        String::from_utf8(output.stdout).unwrap()
    };
    let offline = stdout(first.run(&["restore", "offline"]));
    first.lose_data();

    let _brokers = Vec::from_iter(cluster.places.iter().map(begin));
    let words = Vec::from_iter(restore.split(' ').skip(1));
    first.insist(&[&words[..], &["--dry-run"]].concat());
    let printed = stdout(first.run(&[&words[..], &["--yes"]].concat()));
    assert!(!printed.contains("cannot be restored"), "{printed}");
    let command = offered(&printed, &late);
    assert_eq!(offered(&offline, &late), command);
    assert!(
        command.starts_with(bring_back.strip_suffix("KEY...").unwrap()),
        "{command}"
    );
    cluster.places.iter().for_each(await_ready);
    run(first, &format!("{command} --yes"));
    run(first, &back_up);

    eventually(|| {
        let found = post(port, "process-instances/search", &json!({}));
        let found = found["items"].as_array().unwrap().iter();
        let ids = found.map(|it| it["businessId"].as_str().unwrap().to_owned());
        let mut ids = Vec::from_iter(ids);
        ids.sort();
        let is_complete = ids.iter().eq(early.union(&late));
        is_complete.then_some(()).ok_or(format!("{ids:?}"))
    });
    let messages = post(port, "messages/search", &json!({}));
    assert_eq!(messages["items"].as_array().unwrap().len(), 2, "{messages}");
}

#[test]
fn with_sign_in_an_operator_can_be_added_after_the_loss() {
    let mut cluster = Cluster::new(3, 3, 3);
    cluster.places.iter_mut().for_each(secure);
    let brokers = cluster.start();
    let root = User(&cluster.places[0], "root", "first");
    root.signs_in();
    root.does(&[
        "deploy order.bpmn --tenant <default>",
        "start order --tenant <default>",
        "backup take 1 --wait",
    ]);
    drop(brokers);
    cluster.places.iter().for_each(Place::lose_data);

    cluster.set("MANAGEMENT_SERVER_AUTHENTICATION_MODE", "BASIC");
    cluster.set("MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS", "op:sesame");
    let _brokers = Vec::from_iter(cluster.places.iter().map(begin));
    let first = &cluster.places[0];
    let (root, operator) = (User(first, "root", "first"), User(first, "op", "sesame"));
    let succeeds = |user: User<'_>, line: &str| {
        eventually(|| match user.run(line) {
            (0, printed) => Ok(printed),
            (_, refusal) => Err(refusal),
        })
    };
    succeeds(operator, "restore cluster --dry-run");
    assert_eq!(first.ask("POST", "/v2/restore", r#"{"to": "now"}"#).0, 401);
    operator.does(&["restore cluster --yes"]);
    cluster.places.iter().for_each(await_ready);
    root.signs_in();
    assert!(succeeds(root, "instances").contains("ACTIVE"));
    operator.does(&["backup take 2 --wait"]);
}

#[test]
fn offline_restore_recovers_a_broker_on_a_new_timeline() {
    let mut place = Place::new(2);
    let broker = place.start();
    let model = repository().join("examples/order.bpmn");
    place.skep(&["deploy", model.to_str().unwrap()]);
    place.skep(&["start", "order", "--count", "3"]);
    place.take_backup(1);
    place.take_backup(2);
    assert_eq!(broker.stop(), Some(0));
    std::fs::remove_dir_all(place.data()).unwrap();
    let drawn = place.skep(&["backup", "timeline"]);
    assert!(drawn.contains("backup 2, latest"), "{drawn}");

    place.set("ZEEBE_RESTORE_FROM_BACKUP_ID", "1");
    place.skep(&["restore", "offline"]);
    place.unset("ZEEBE_RESTORE_FROM_BACKUP_ID");
    let _restored = place.start();
    let worked = place.skep(&["work", "payment", "--max", "3"]);
    assert!(worked.contains("Completed 3 jobs"), "{worked}");
    place.skep(&["backup", "take", "--wait"]);
    let drawn = place.skep(&["backup", "timeline"]);
    for expected in [
        "restore, from timeline 1",
        "backup 2, abandoned",
        "Current RPO",
    ] {
        assert!(drawn.contains(expected), "{drawn}");
    }
    for command in [&["backup", "list"][..], &["backup", "list", "--store"]] {
        let listed = place.skep(command);
        let marked = listed.lines().filter(|line| line.ends_with("ABANDONED"));
        assert!(marked.map(|line| &line[..2]).eq(["2 "]), "{listed}");
    }
}
