//! The preview of an in-place restore counts the work that it would drop.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use serde_json::{Value, json};

use crate::backed_up_index::{complete, post, start};
use crate::common::cluster::await_ready;
use crate::common::{Place, repository};
use crate::history_segments::deploy;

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
    assert_eq!(found["erasedInstanceKeys"], json!([erased]));
    let text = place.skep(&["restore", "cluster", "--backupId=1", "--dry-run"]);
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
