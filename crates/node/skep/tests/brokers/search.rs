//! Searches in the indexes of real brokers.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::path::Path;
use std::time::Instant;

use crate::backed_up_index::await_health;
use crate::common::cluster::Cluster;
use crate::common::{PAUSE, Place, TIMEOUT, free_port, repository, request};
use serde_json::{Value, json};

fn serve_rest(place: &mut Place) -> u16 {
    let port = free_port();
    place.set("CAMUNDA_REST_ENABLED", "true");
    place.set("SERVER_PORT", &port.to_string());
    place.set("SERVER_ADDRESS", "127.0.0.1");
    port
}

fn deploy(place: &Place) {
    let process = repository().join("testdata/corpus/v85_native_user_task/process.bpmn");
    place.skep(&["deploy", process.to_str().unwrap()]);
}

/// Starts an instance, and returns its key.
fn start(place: &Place) -> String {
    let started = place.skep(&["start", "native-task"]);
    let digits = |word: &&str| word.len() > 10 && word.bytes().all(|byte| byte.is_ascii_digit());
    let mut words = started.split([' ', '\n', '.', ',']);
    words.find(digits).unwrap().to_owned()
}

fn search(port: u16, entity: &str, filter: &Value) -> Value {
    let body = json!({ "filter": filter }).to_string();
    let (status, page) = request(port, "POST", &format!("/v2/{entity}/search"), &body);
    assert_eq!(status, 200, "{page}");
    serde_json::from_str(&page).unwrap()
}

fn count(port: u16, entity: &str, filter: &Value) -> i64 {
    let page = search(port, entity, filter);
    page["page"]["totalItems"].as_i64().unwrap()
}

/// What a client that has just created the instance wants to see.
fn assert_waits(port: u16, instance: &str) {
    let of_instance = json!({ "processInstanceKey": instance });
    let found = search(port, "process-instances", &of_instance);
    assert_eq!(found["items"][0]["state"], "ACTIVE", "{found}");
    let tasks = search(port, "user-tasks", &of_instance);
    assert_eq!(tasks["items"][0]["state"], "CREATED", "{tasks}");
    let active = json!({"processInstanceKey": instance, "state": "ACTIVE"});
    let elements = search(port, "element-instances", &active);
    assert_eq!(elements["items"][0]["type"], "USER_TASK", "{elements}");
}

#[test]
fn instances_are_found_at_once_and_after_a_crash() {
    let mut place = Place::without_store(2);
    let port = serve_rest(&mut place);
    let broker = place.start();
    deploy(&place);
    let instances: Vec<String> = (0..4).map(|_| start(&place)).collect();
    instances.iter().for_each(|one| assert_waits(port, one));
    let cancelled = &instances[0];
    let path = format!("/v2/process-instances/{cancelled}");
    assert_eq!(
        request(port, "POST", &format!("{path}/cancellation"), "").0,
        204
    );
    let (status, found) = request(port, "GET", &path, "");
    let found: Value = serde_json::from_str(&found).unwrap();
    assert_eq!((status, &found["state"]), (200, &json!("TERMINATED")));
    broker.kill();

    let broker = place.start();
    let all = || count(port, "process-instances", &json!({}));
    assert_eq!(all(), 4);
    assert_waits(port, &instances[1]);
    assert_eq!(broker.stop(), Some(0));

    std::fs::remove_dir_all(place.data().join("index")).unwrap();
    let broker = place.start();
    let end = Instant::now() + TIMEOUT;
    while all() < 3 {
        assert!(Instant::now() < end, "the index does not begin anew");
        std::thread::sleep(PAUSE);
    }
    instances[1..]
        .iter()
        .for_each(|one| assert_waits(port, one));
    assert_eq!(all(), 3, "the cancelled one is not in the state any more");
    assert_eq!(broker.stop(), Some(0));
}

/// Changes a byte in the middle of each file below a directory.
pub fn damage(directory: &Path) {
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            damage(&path);
            continue;
        }
        let mut bytes = std::fs::read(&path).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 0xff;
        std::fs::write(&path, bytes).unwrap();
    }
}

#[test]
fn a_damaged_index_stops_no_work_and_begins_anew_on_request() {
    let mut place = Place::without_store(1);
    let port = serve_rest(&mut place);
    let broker = place.start();
    deploy(&place);
    let mut instances = vec![start(&place)];
    assert_waits(port, &instances[0]);
    assert_eq!(broker.stop(), Some(0));

    damage(&place.data().join("index"));
    let broker = place.start();
    instances.push(start(&place));
    await_health(&place, "discardMissingHistory", true);
    assert_eq!(broker.stop(), Some(0));

    place.set("ZEEBE_BROKER_INDEX_DISCARDMISSINGHISTORY", "true");
    let broker = place.start();
    let end = Instant::now() + TIMEOUT;
    let search = r#"{"filter": {"state": "ACTIVE"}}"#;
    while !request(port, "POST", "/v2/process-instances/search", search)
        .1
        .contains("\"totalItems\":2")
    {
        assert!(Instant::now() < end, "the index does not begin anew");
        std::thread::sleep(PAUSE);
    }
    instances.iter().for_each(|one| assert_waits(port, one));
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn any_broker_answers_and_the_next_leader_knows_all() {
    let mut cluster = Cluster::new(3, 3, 3);
    let ports: Vec<u16> = cluster.places.iter_mut().map(serve_rest).collect();
    let mut brokers = cluster.start();
    deploy(&cluster.places[0]);
    let instances: Vec<String> = (0..6).map(|_| start(&cluster.places[0])).collect();
    for port in &ports {
        instances.iter().for_each(|one| assert_waits(*port, one));
        assert_eq!(count(*port, "process-instances", &json!({})), 6);
    }
    brokers.remove(0).kill();
    cluster.await_topology(1, |seen| {
        (1..=3).all(|one| seen.leader(one).is_some_and(|node| node != 0))
    });
    for port in &ports[1..] {
        instances.iter().for_each(|one| assert_waits(*port, one));
        assert_eq!(count(*port, "process-instances", &json!({})), 6);
    }
    for broker in brokers {
        assert_eq!(broker.stop(), Some(0));
    }
}

#[test]
fn a_broker_without_an_index_says_so() {
    let mut place = Place::without_store(1);
    let port = serve_rest(&mut place);
    place.set("ZEEBE_BROKER_INDEX_ENABLED", "false");
    let broker = place.start();
    let (status, problem) = request(port, "POST", "/v2/jobs/search", "");
    assert_eq!(status, 403, "{problem}");
    assert!(problem.contains("\"Forbidden\""), "{problem}");
    assert!(!place.data().join("index").exists());
    assert_eq!(broker.stop(), Some(0));
}
