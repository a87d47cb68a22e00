//! The preview of every restore counts the work that it would drop.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use serde_json::{Value, json};

use crate::backed_up_index::{complete, post, start};
use crate::common::cluster::await_ready;
use crate::common::{Place, repository};
use crate::history_segments::deploy;
use crate::sinks::servers::eventually;

fn dropped(place: &Place, backup: &str) -> Value {
    let preview = place.run(&[
        "restore",
        "cluster",
        "--backupId",
        backup,
        "--dry-run",
        "--json",
    ]);
    let mut preview: Value = serde_json::from_slice(&preview.stdout).unwrap();
    preview["plan"]["dropped"].take()
}

#[test]
fn preview_counts_work_and_names_erased_instances() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    let _broker = place.start();
    deploy(&place);
    start(port, 5);
    complete(port, 1);
    place.take_backup(1);
    assert_eq!(dropped(&place, "1")["work"], json!([]));

    let ended = json!({"filter": {"state": "COMPLETED"}});
    let erased =
        post(port, "process-instances/search", &ended)["items"][0]["processInstanceKey"].take();
    let erased = erased.as_str().unwrap();
    post(
        port,
        &format!("process-instances/{erased}/deletion"),
        &json!({}),
    );
    complete(port, 2);
    start(port, 3);
    post(
        port,
        "messages/publication",
        &json!({"name": "paid", "correlationKey": "1"}),
    );
    deploy(&place);
    let found = dropped(&place, "1");
    let [tenant, order] = [&found["work"][0], &found["work"][1]];
    assert_eq!(
        [&tenant["messages"], &tenant["deployments"]],
        [1, 1],
        "{found}"
    );
    let fields = ["startedInstances", "endedInstances", "completedJobs"];
    assert_eq!(fields.map(|field| &order[field]), [3, 2, 4], "{found}");
    assert_eq!(found["erasedInstanceKeys"], json!([]));
    let text = place.skep(&[
        "restore",
        "cluster",
        "--backupId=1",
        "--restore-erased",
        "--dry-run",
    ]);
    assert!(
        text.contains(&format!("skep instances delete {erased}")),
        "{text}"
    );
}

#[test]
fn restore_of_another_branch_drops_all_work_since_the_branch_point() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    let _broker = place.start();
    place.skep(&[
        "deploy",
        repository().join("examples/order.bpmn").to_str().unwrap(),
    ]);
    place.take_backup(1);
    start(port, 2);
    place.take_backup(2);
    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    await_ready(&place);
    start(port, 3);
    place.take_backup(3);
    place.skep(&["restore", "undo", "--yes"]);
    await_ready(&place);
    // These two are older than backup 3, but not part of it.
    let found = dropped(&place, "3");
    assert_eq!(found["work"][0]["startedInstances"], 2, "{found}");
}

/// Waits until the log archive has all work.
pub fn await_archive(place: &Place) {
    eventually(|| {
        let listed = place.insist(&["backup", "list"]);
        listed
            .contains("has everything")
            .then_some(())
            .ok_or(listed)
    });
}

/// The JSON of a dry run.
fn preview(place: &Place, arguments: &[&str]) -> Value {
    let output = place.run(&[&["restore"], arguments, &["--dry-run", "--json"]].concat());
    assert!(
        output.status.success(),
        "{}",
        crate::common::text_of(&output)
    );
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn offline_preview_counts_what_the_in_place_one_does() {
    let mut place = Place::new(2);
    place.use_backup_defaults();
    let port = place.serve_rest();
    let _broker = place.start();
    deploy(&place);
    start(port, 4);
    place.take_backup(1);
    complete(port, 4);
    await_archive(&place);
    let between = format!("--to={}", jiff::Timestamp::now());
    start(port, 3);
    complete(port, 1);
    let message = json!({"name": "paid", "correlationKey": "1"});
    post(port, "messages/publication", &message);
    deploy(&place);
    await_archive(&place);
    let empty = place.directory.path().join("empty");
    place.set("ZEEBE_BROKER_DATA_DIRECTORY", empty.to_str().unwrap());
    for (point, expected) in [("--backupId=1", [3, 4, 10]), (&between, [3, 0, 2])] {
        let found = preview(&place, &["offline", point])["dropped"].take();
        let [tenant, order] = [&found["work"][0], &found["work"][1]];
        let fields = ["startedInstances", "endedInstances", "completedJobs"];
        assert_eq!(fields.map(|field| &order[field]), expected, "{found}");
        assert_eq!(
            [&tenant["messages"], &tenant["deployments"]],
            [1, 1],
            "{found}"
        );
        assert_eq!(found["archived"]["instances"], json!([]));
    }
    let [offline, in_place] =
        ["offline", "cluster"].map(|it| preview(&place, &[it, "--backupId=1"]));
    assert_eq!(
        offline["dropped"]["work"],
        in_place["plan"]["dropped"]["work"]
    );
    assert_eq!(preview(&place, &["offline"])["dropped"]["work"], json!([]));
    let text = place.skep(&["restore", "offline", "--backupId=1", "--dry-run"]);
    assert!(text.contains("At least this work is dropped"), "{text}");
}

#[test]
fn preview_of_an_undo_counts_the_work_of_the_current_branch() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    let _broker = place.start();
    deploy(&place);
    start(port, 1);
    place.take_backup(1);
    start(port, 2);
    let await_started = |expected: u64| {
        eventually(|| {
            let found = preview(&place, &["undo"]);
            let started = &found["plan"]["dropped"]["work"][0]["startedInstances"];
            (started == expected).then_some(()).ok_or(found.to_string())
        });
    };
    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    await_ready(&place);
    start(port, 3);
    await_started(3);
    place.skep(&["restore", "undo", "--yes"]);
    await_ready(&place);
    start(port, 4);
    // The first two are older than the data that this undo would bring, but not part of it.
    await_started(2 + 4);
}
