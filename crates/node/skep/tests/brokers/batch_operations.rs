//! Batch operations over REST, on three brokers whose leaders fail meanwhile.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use crate::common;
use std::time::Instant;

use crate::common::cluster::Cluster;
use crate::common::orders::{create, deploy};
use crate::common::{PAUSE, TIMEOUT, free_port, try_request};
use serde_json::Value;

const PARTITIONS: u32 = 3;
const INSTANCES: u64 = 300;

/// Repeats a request until it has this status; a leader may have failed. Returns the answer.
#[track_caller]
fn ask(port: u16, method: &str, path: &str, body: &str, wanted: u16) -> Value {
    let end = Instant::now() + TIMEOUT;
    loop {
        let answer = try_request(port, method, path, body);
        if let Ok((status, body)) = &answer
            && *status == wanted
        {
            return serde_json::from_str(body).unwrap_or_default();
        }
        assert!(Instant::now() < end, "{method} {path}: {answer:?}");
        std::thread::sleep(PAUSE);
    }
}

/// Waits until a batch operation is in this state.
#[track_caller]
fn await_state(port: u16, operation: &str, state: &str) -> Value {
    let end = Instant::now() + TIMEOUT;
    loop {
        let path = format!("/v2/batch-operations/{operation}");
        let seen = ask(port, "GET", &path, "", 200);
        if seen["state"] == state {
            return seen;
        }
        assert!(Instant::now() < end, "{seen}");
        std::thread::sleep(PAUSE);
    }
}

fn total(port: u16, entity: &str, filter: &str) -> Value {
    let body = format!(r#"{{"filter":{filter},"page":{{"limit":0}}}}"#);
    let found = ask(port, "POST", &format!("/v2/{entity}/search"), &body, 200);
    found["page"]["totalItems"].clone()
}

#[test]
fn suspended_batch_operation_survives_its_leader_and_is_finished() {
    let mut cluster = Cluster::new(3, PARTITIONS, 3).failing_over_early();
    let ports = [free_port(), free_port(), free_port()];
    for (place, port) in cluster.places.iter_mut().zip(ports) {
        place.set("CAMUNDA_REST_ENABLED", "true");
        place.set("SERVER_PORT", &port.to_string());
        place.set("SERVER_ADDRESS", "127.0.0.1");
    }
    let mut brokers: Vec<_> = cluster.start().into_iter().map(Some).collect();
    deploy(&cluster.places[0]);
    create(&cluster.places[0], INSTANCES);
    let whole = |seen: &common::cluster::Topology| seen.count("LEADER, HEALTHY") == 3;
    let topology = cluster.await_topology(0, whole);

    let path = "/v2/process-instances/cancellation";
    let nothing = try_request(ports[0], "POST", path, r#"{"filter":{}}"#).unwrap();
    assert_eq!(nothing.0, 400, "{}", nothing.1);
    let filter = r#"{"filter":{"processDefinitionId":"order"}}"#;
    let created = ask(ports[0], "POST", path, filter, 200);
    assert_eq!(created["batchOperationType"], "CANCEL_PROCESS_INSTANCE");
    let operation = created["batchOperationKey"].as_str().unwrap();
    let manage = |port: u16, what: &str| {
        let path = format!("/v2/batch-operations/{operation}/{what}");
        try_request(port, "POST", &path, "{}").map(|(status, _)| status)
    };
    // It may have ended before the suspension.
    let is_suspended = manage(ports[0], "suspension").unwrap() == 204;

    let creator = (operation.parse::<i64>().unwrap() >> 51) as u32;
    let victim = topology.leader(creator).unwrap();
    brokers[victim].take().unwrap().kill();
    let port = ports[(victim + 1) % 3];
    if is_suspended {
        await_state(port, operation, "SUSPENDED");
        ask(
            port,
            "POST",
            &format!("/v2/batch-operations/{operation}/resumption"),
            "{}",
            204,
        );
    }
    let done = await_state(port, operation, "COMPLETED");
    assert_eq!(done["operationsTotalCount"], INSTANCES);
    assert_eq!(done["operationsCompletedCount"], INSTANCES);
    assert_eq!(done["operationsFailedCount"], 0);
    let items = format!(r#"{{"batchOperationKey":"{operation}","state":"COMPLETED"}}"#);
    assert_eq!(total(port, "batch-operation-items", &items), INSTANCES);
    let running = r#"{"processDefinitionId":"order","state":"ACTIVE"}"#;
    assert_eq!(total(port, "process-instances", running), 0);
    assert_eq!(manage(port, "cancellation").unwrap(), 404, "it has ended");
}
