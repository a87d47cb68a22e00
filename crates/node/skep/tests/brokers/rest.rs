//! The REST API of a real broker: user tasks, backups and the broker itself.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Instant;

use crate::common::{PAUSE, Place, TIMEOUT, repository, request};
use serde_json::{Value, json};

/// Maximum number of keys that a new instance uses before the key of its user task.
const KEYS_BEFORE: i64 = 20;

fn with_rest() -> (Place, u16) {
    let mut place = Place::without_store(1);
    let port = place.serve_rest();
    (place, port)
}

#[test]
fn user_task_is_claimed_updated_and_completed_over_rest() {
    let (place, port) = with_rest();
    let broker = place.start();
    let process = repository().join("testdata/corpus/v85_native_user_task/process.bpmn");
    place.skep(&["deploy", process.to_str().unwrap()]);
    let started = place.skep(&["start", "native-task"]);
    let digits = |word: &&str| word.len() > 10 && word.bytes().all(|byte| byte.is_ascii_digit());
    let instance = started.split([' ', '\n', '.', ',']).find(digits).unwrap();
    let instance: i64 = instance.parse().unwrap();

    let assign = |key: i64| {
        let path = format!("/v2/user-tasks/{key}/assignment");
        request(port, "POST", &path, r#"{"assignee": "bee"}"#).0
    };
    let mut keys = instance + 1..instance + KEYS_BEFORE;
    let task = keys.find(|key| assign(*key) == 204).unwrap();
    let path = |below: &str| format!("/v2/user-tasks/{task}{below}");
    let claim = r#"{"assignee": "wasp", "allowOverride": false}"#;
    let (status, body) = request(port, "POST", &path("/assignment"), claim);
    assert_eq!(status, 409, "{body}");
    assert!(body.contains("it has already been assigned"), "{body}");
    assert_eq!(request(port, "DELETE", &path("/assignee"), "").0, 204);
    assert_eq!(request(port, "POST", &path("/assignment"), claim).0, 204);
    let changes = r#"{"changeset": {"candidateGroups": ["hive"], "priority": 90}}"#;
    assert_eq!(request(port, "PATCH", &path(""), changes).0, 204);
    let done = r#"{"variables": {"approved": true}}"#;
    assert_eq!(request(port, "POST", &path("/completion"), done).0, 204);
    let (status, body) = request(port, "POST", &path("/completion"), done);
    assert_eq!(status, 404, "{body}");
    let worked = place.skep(&["work", "native-task-after", "--idle", "1s"]);
    assert!(worked.contains("Completed 1 job "), "{worked}");
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn only_a_configured_rest_port_must_be_free() {
    let (place, port) = with_rest();
    let occupied = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let (code, text) = place.fails(&["broker"]);
    assert_eq!(code, 3, "{text}");
    assert!(text.contains("SERVER_PORT"), "{text}");
    drop(occupied);
    // The port may already be in use on this machine; both cases are fine.
    let _occupied = TcpListener::bind(("127.0.0.1", 8080));
    let mut place = Place::without_store(1);
    place.set("CAMUNDA_REST_ENABLED", "true");
    let mut broker = place.start();
    broker.line("there is no REST API");
    assert_eq!(broker.stop(), Some(0));
}

fn json_of((status, body): (u16, String)) -> (u16, Value) {
    (status, serde_json::from_str(&body).unwrap_or(Value::Null))
}

#[test]
fn backups_are_taken_found_and_deleted_over_rest() {
    let mut place = Place::new(2);
    let port = place.serve_rest();
    let broker = place.start();
    let ask = |method: &str, below: &str, body: &str| {
        let path = format!("/v2/backups/runtime{below}");
        json_of(request(port, method, &path, body))
    };
    let seven = r#"{"backupId": 7}"#;
    assert_eq!(ask("POST", "", seven), (202, json!({"backupId": 7})));
    place.skep(&["backup", "wait", "7"]);
    let (_, all) = ask("GET", "", "");
    assert_eq!(
        (&all[0]["backupId"], &all[0]["state"]),
        (&json!(7), &json!("COMPLETED"))
    );
    assert_eq!(ask("GET", "/7", ""), (200, all[0].clone()));
    assert!(all[0]["storedBytes"].as_u64() > Some(0), "{all}");
    let (status, problem) = ask("POST", "", seven);
    assert_eq!(status, 409, "{problem}");
    let (_, state) = ask("GET", "/state", "");
    assert_eq!(state["backupStates"][1]["checkpointId"], 7);
    assert_eq!(state["checkpointStates"], state["backupStates"]);
    assert_eq!(ask("DELETE", "/7", "").0, 204);
    // The backup may still be listed for a moment.
    let end = Instant::now() + TIMEOUT;
    while ask("GET", "/7", "").0 != 404 {
        assert!(Instant::now() < end, "it is not deleted");
        std::thread::sleep(PAUSE);
    }
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn a_broker_without_a_store_says_so_and_how_it_is() {
    let (place, port) = with_rest();
    let broker = place.start();
    let get = |path: &str| json_of(request(port, "GET", path, ""));
    let (status, problem) = get("/v2/backups/runtime");
    assert_eq!(status, 403, "{problem}");
    let detail = problem["detail"].as_str().unwrap();
    assert!(detail.contains("No backup store is configured"), "{detail}");
    let (_, brokers) = get("/v2/brokers");
    let one = &brokers["items"][0];
    assert_eq!(
        (&one["nodeId"], &one["problem"]),
        (&json!(0), &Value::Null),
        "{one}"
    );
    for size in ["diskFreeBytes", "diskBytes", "dataBytes", "logBytes"] {
        assert!(one[size].as_u64() > Some(0), "{size} of {one}");
    }
    let partition = &one["partitions"][0];
    assert_eq!(partition["takesCommands"], true, "{partition}");
    assert_eq!(partition["recordsBehind"], 0);
    assert_eq!(broker.stop(), Some(0));
}

/// The first line of the response.
fn status_of(address: (&str, u16), path: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer.lines().next().unwrap_or_default().to_owned()
}

#[test]
fn where_only_server_port_is_given_both_apis_are_served_there() {
    // A separate address, so that the default port is free.
    const HOST: &str = "127.0.0.77";
    let (mut place, port) = with_rest();
    place.set("MANAGEMENT_SERVER_PORT", "");
    place.set("MANAGEMENT_SERVER_ADDRESS", HOST);
    let broker = place.start();
    for (port, path) in [
        (port, "/v2/topology"),
        (port, "/actuator/health/liveness"),
        (9600, "/actuator/health/liveness"),
    ] {
        let status = status_of((HOST, port), path);
        assert_eq!(status, "HTTP/1.1 200 OK", "{port}{path}");
    }
    assert_eq!(broker.stop(), Some(0));
}
