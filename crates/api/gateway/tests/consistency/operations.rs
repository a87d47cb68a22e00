//! Batch operations on callers and called instances, and their counts.

use serde_json::json;
use skep_bpmn::builder::ProcessBuilder;
use skep_engine::Input;

use crate::oracle::Oracle;
use crate::world::{World, assert_rows};

const RETRY: &str = "/process-instances/incident-resolution";
const COUNTS: &str = "operationsCompletedCount operationsFailedCount operationsFailedAgainCount";

/// An instance of `p`, which calls `a`, `b` and `leaf` in a chain, and a `leaf` of its own.
fn chain() -> World {
    let caller = |id, called| {
        let call = ProcessBuilder::new(id)
            .start()
            .element("callActivity", "call", "");
        call.extension(&format!(r#"<zeebe:calledElement processId="{called}"/>"#))
            .end()
            .xml()
    };
    let leaf = ProcessBuilder::new("leaf")
        .start()
        .service_task("task", "work")
        .end();
    let world = World::new(&[
        leaf.xml(),
        caller("b", "leaf"),
        caller("a", "b"),
        caller("p", "a"),
    ]);
    world.engine().create("p", "{}");
    world.engine().create("leaf", "{}");
    world
}

#[test]
fn a_retry_reaches_called_instances_at_any_depth() {
    let world = chain();
    world.fail_job("called");
    world.fail_job("unrelated");
    for caller in ["p", "a", "b"] {
        Oracle::new(&world).check();
        world.flush();
        let (operation, _) =
            world.batch(RETRY, &json!({"filter": {"processDefinitionId": caller}}));
        assert_rows(&[operation], COUNTS, [json!([1, 0, 0])]);
        let open = world.list("/incidents/search", &json!({"state": "ACTIVE"}));
        assert_rows(&open, "errorMessage", [json!(["unrelated"])]);
        world.fail_job("again");
    }
    let operations = world.list("/batch-operations/search", &json!({}));
    assert_rows(&operations, COUNTS, vec![json!([1, 0, 1]); 3]);
}

#[test]
fn a_retry_that_fails_at_once_counts_as_failed_again() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "=missing")
        .end();
    let world = World::new(&[process.xml()]);
    let instance = world.engine().create("p", "{}");
    let (operation, items) = world.batch(
        &format!("/process-instances/{instance}/incident-resolution"),
        &json!({}),
    );
    assert_rows(&[operation], COUNTS, [json!([1, 0, 1])]);
    assert_rows(&items, "state failedAgain", [json!(["COMPLETED", true])]);
}

#[test]
fn called_instances_are_suspended_and_refusals_are_shown() {
    let world = chain();
    world.fail_job("called");
    let leaves = json!({"filter": {"processDefinitionId": "leaf"}});
    for (kind, counts, reason) in [
        ("suspension", [2, 0, 0], ""),
        ("incident-resolution", [0, 1, 0], "suspended"),
        ("resumption", [2, 0, 0], ""),
        ("cancellation", [1, 1, 0], "root"),
    ] {
        let (operation, items) = world.batch(&format!("/process-instances/{kind}"), &leaves);
        assert_rows(&[operation], COUNTS, [json!(counts)]);
        assert!(
            items
                .iter()
                .any(|item| item["errorMessage"].to_string().contains(reason)),
            "{items:?}"
        );
        Oracle::new(&world).check();
    }
    let (operation, _) = world.batch(
        "/process-instances/cancellation",
        &json!({"filter": {"state": "ACTIVE"}}),
    );
    assert_rows(&[operation], COUNTS, [json!([1, 0, 0])]);
}

#[test]
fn an_interrupted_operation_counts_its_items_exactly() {
    let world = chain();
    world.post(
        "/process-instances/suspension",
        &json!({"filter": {"state": "ACTIVE"}}),
    );
    let command = world.collect();
    let path = format!("/batch-operations/{}", command.key);
    world.engine().process(Input::Client {
        command,
        request: None,
    });
    let done = || {
        world
            .list("/process-instances/search", &json!({"state": "SUSPENDED"}))
            .len()
    };
    while done() < 2 {
        let next = world.engine().next().unwrap();
        world.engine().process(next);
    }
    for change in ["suspension", "cancellation"] {
        world.post(&format!("{path}/{change}"), &json!({}));
        assert_rows(
            &[world.get(&path)],
            "operationsTotalCount operationsCompletedCount",
            [json!([5, 2])],
        );
    }
}

#[test]
fn an_operation_shows_its_request_without_hidden_values() {
    let world = chain();
    let filter = |iban| json!({"$or": [{"processDefinitionId": "leaf"}, {"variables": [{"name": "iban", "value": iban}]}]});
    let moves = json!([{"sourceElementId": "task", "targetElementId": "task"}]);
    let body = json!({"filter": filter("\"DE02\""), "moveInstructions": moves});
    let (operation, _) = world.batch("/process-instances/modification", &body);
    let expected = json!([filter("\"***\""), moves, ["leaf"]]);
    assert_rows(
        &[operation],
        "filter plan/moveInstructions processDefinitionIds",
        [expected],
    );
    let entries = world.list(
        "/audit-logs/search",
        &json!({"batchOperationType": "MODIFY_PROCESS_INSTANCE"}),
    );
    assert_rows(
        &entries,
        "operationType",
        ["CREATE", "MODIFY", "MODIFY"].map(|name| json!([name])),
    );
}
