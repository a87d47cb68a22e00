//! Somebody has cancelled 500 orders. They come back from a backup into the running cluster, at the
//! elements where they stood, once each, while other instances go on.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::time::Instant;

use serde_json::{Value, json};

use crate::common::{PAUSE, Place, SKEP, TIMEOUT, repository, request, text_of};

const CANCELLED: usize = 500;
const OTHERS: usize = 20;
/// Half of the orders have been paid, the oldest first.
const PAID: usize = 260;
const PARCELS: usize = 8;

/// Waits for a message, whose partition follows from the parcel's number.
const PARCEL: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL"
    xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" targetNamespace="test" id="parcels">
  <bpmn:message id="arrived" name="arrived"><bpmn:extensionElements>
    <zeebe:subscription correlationKey="=parcel"/></bpmn:extensionElements></bpmn:message>
  <bpmn:process id="parcel" isExecutable="true">
    <bpmn:startEvent id="sent"><bpmn:outgoing>on</bpmn:outgoing></bpmn:startEvent>
    <bpmn:sequenceFlow id="on" sourceRef="sent" targetRef="way"/>
    <bpmn:intermediateCatchEvent id="way"><bpmn:incoming>on</bpmn:incoming><bpmn:outgoing>off</bpmn:outgoing>
      <bpmn:messageEventDefinition messageRef="arrived"/></bpmn:intermediateCatchEvent>
    <bpmn:sequenceFlow id="off" sourceRef="way" targetRef="there"/>
    <bpmn:endEvent id="there"><bpmn:incoming>off</bpmn:incoming></bpmn:endEvent>
  </bpmn:process>
</bpmn:definitions>"#;

fn post(port: u16, path: &str, body: &Value) -> Value {
    let (status, answer) = request(port, "POST", &format!("/v2{path}"), &body.to_string());
    assert!((200..300).contains(&status), "{path}: {status} {answer}");
    serde_json::from_str(&answer).unwrap_or_default()
}

/// Waits until searches find so many instances.
#[track_caller]
fn await_count(port: u16, filter: &Value, expected: usize) {
    let end = Instant::now() + TIMEOUT;
    loop {
        let found = post(
            port,
            "/process-instances/search",
            &json!({"filter": filter, "page": {"limit": 1}}),
        );
        let count = &found["page"]["totalItems"];
        if *count == json!(expected) {
            return;
        }
        assert!(Instant::now() < end, "{filter}: {count}, not {expected}");
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn cancelled_orders_come_back_once_and_complete() {
    let mut place = Place::new(2);
    let port = place.serve_rest();
    let broker = place.start();
    std::fs::write(place.directory.path().join("parcel.bpmn"), PARCEL).unwrap();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap(), "parcel.bpmn"]);
    let start = |variables: &str, count: usize| {
        let count = count.to_string();
        place.skep(&[
            "start",
            "order",
            "--variables",
            variables,
            "--count",
            &count,
        ]);
    };
    start(r#"{"customer": "many"}"#, CANCELLED);
    start(r#"{"customer": "other"}"#, OTHERS);
    for parcel in 0..PARCELS {
        let variables = format!(r#"{{"parcel": "p{parcel}"}}"#);
        place.skep(&["start", "parcel", "--variables", &variables]);
    }
    place.skep(&["work", "payment", "--max", &PAID.to_string()]);
    place.take_backup(1);

    await_count(
        port,
        &json!({"state": "ACTIVE"}),
        CANCELLED + OTHERS + PARCELS,
    );
    place.skep(&["instances", "cancel", "order", "customer=many", "--yes"]);
    place.skep(&["instances", "cancel", "parcel", "--yes"]);
    let cancelled = json!({"state": "TERMINATED"});
    await_count(port, &cancelled, CANCELLED + PARCELS);

    let found = place.skep(&[
        "backup",
        "find",
        "--variable",
        "customer=many",
        "--state",
        "cancelled",
    ]);
    assert!(
        found.contains("ship-goods") && found.contains("cancelled 20"),
        "{found}"
    );
    assert!(found.contains("(backup 1)"), "{found}");
    let (code, text) = place.fails(&["restore", "--process", "order"]);
    assert_eq!(code, 2, "{text}");
    assert!(text.contains("'--process'"), "{text}");

    let all = CANCELLED + PARCELS;
    let back = ["restore", "instances", "--state", "cancelled"];
    let preview = place.skep(&[&back[..], &["--dry-run"]].concat());
    assert!(
        preview.contains(&format!("{all} of {all} instances can come back")),
        "{preview}"
    );
    let (code, text) = place.fails(&back);
    assert!(code == 2 && text.contains("nothing was done"), "{text}");
    let text = place.skep(&[&back[..], &["--yes"]].concat());
    assert!(
        text.contains(&format!("{all} instances are back")),
        "{text}"
    );
    let again = place.skep(&[&back[..], &["--yes"]].concat());
    assert!(
        again.contains(&format!("0 of {all} instances can come back")),
        "{again}"
    );
    assert!(
        again.contains("it is back already, as process instance"),
        "{again}"
    );

    await_count(
        port,
        &json!({"state": "ACTIVE"}),
        CANCELLED + OTHERS + PARCELS,
    );
    for parcel in 0..PARCELS {
        let message = json!({"name": "arrived", "correlationKey": format!("p{parcel}"), "timeToLive": 600_000});
        post(port, "/messages/publication", &message);
    }
    let unpaid = CANCELLED + OTHERS - PAID;
    place.skep(&["work", "payment", "--max", &unpaid.to_string()]);
    place.skep(&[
        "work",
        "shipping",
        "--max",
        &(CANCELLED + OTHERS).to_string(),
    ]);
    await_count(
        port,
        &json!({"state": "COMPLETED"}),
        CANCELLED + OTHERS + PARCELS,
    );
    await_count(port, &cancelled, CANCELLED + PARCELS);
    await_count(port, &json!({"state": "ACTIVE"}), 0);
    assert_eq!(broker.stop(), Some(0));
}

/// `main` calls `part`, which has the steps pack, wait for the message `paid`, and ship.
const CALLING: &str = r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL"
    xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" targetNamespace="test" id="calling">
  <message id="paid" name="paid"><extensionElements><zeebe:subscription correlationKey="=id"/></extensionElements></message>
  <process id="main" isExecutable="true">
    <startEvent id="begin"/><sequenceFlow id="f0" sourceRef="begin" targetRef="call"/>
    <callActivity id="call"><extensionElements><zeebe:calledElement processId="part"/></extensionElements></callActivity>
  </process>
  <process id="part" isExecutable="true">
    <startEvent id="start"/><sequenceFlow id="f1" sourceRef="start" targetRef="pack"/>
    <serviceTask id="pack"><extensionElements><zeebe:taskDefinition type="pack"/></extensionElements></serviceTask>
    <sequenceFlow id="f2" sourceRef="pack" targetRef="wait"/><receiveTask id="wait" messageRef="paid"/>
    <sequenceFlow id="f3" sourceRef="wait" targetRef="ship"/>
    <serviceTask id="ship"><extensionElements><zeebe:taskDefinition type="ship"/></extensionElements></serviceTask>
  </process>
</definitions>"#;

/// A place with a log archive, and its REST port.
fn archiving() -> (Place, u16) {
    let mut place = Place::new(2);
    let port = place.serve_rest();
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "1s");
    std::fs::write(place.directory.path().join("calling.bpmn"), CALLING).unwrap();
    (place, port)
}

fn create(port: u16, process: &str, id: &str) -> String {
    let body = json!({"processDefinitionId": process, "businessId": id, "variables": {"id": id}});
    let created = post(port, "/process-instances", &body);
    created["processInstanceKey"].as_str().unwrap().to_owned()
}

fn cancel(port: u16, key: &str) {
    post(
        port,
        &format!("/process-instances/{key}/cancellation"),
        &json!({}),
    );
}

/// Runs the command line without the store's settings, so that a broker does the work.
fn remotely(place: &Place, arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = place.command(SKEP);
    command.env_clear().env(
        "CAMUNDA_REST_ADDRESS",
        place.variable("CAMUNDA_REST_ADDRESS"),
    );
    let output = command.args(arguments).output().unwrap();
    (output.status.code(), text_of(&output))
}

#[test]
fn each_instance_is_restored_from_just_before_its_end() {
    let (mut place, port) = archiving();
    place.set(
        "CAMUNDA_PROCESSINSTANCECREATION_BUSINESSIDUNIQUENESSENABLED",
        "true",
    );
    place.set("ZEEBE_BROKER_INDEX_HIDDENVARIABLES", "card*");
    let broker = place.start();
    place.skep(&["deploy", "calling.bpmn"]);
    place.insist(&["backup", "take", "--wait"]);
    cancel(port, &create(port, "part", "early"));
    let [a, b, c] = ["a", "b", "c"].map(|id| create(port, "part", id));
    place.skep(&["work", "pack", "--max", "3"]);
    cancel(port, &a);
    place.insist(&["backup", "take", "--wait"]);
    let caller = create(port, "main", "d");
    for key in [&b, &c, &caller] {
        cancel(port, key);
    }
    let successor = create(port, "part", "c");
    await_count(port, &json!({"state": "TERMINATED"}), 6);

    let filter = json!({"filter": {"parentProcessInstanceKey": caller}});
    let called = post(port, "/process-instances/search", &filter);
    let called = called["items"][0]["processInstanceKey"].as_str().unwrap();
    let text = place.skep(&["restore", "instances", called, "--yes"]);
    assert!(
        text.contains(&caller) && text.contains("1 instance is back"),
        "{text}"
    );
    let restore = ["restore", "instances", "--state", "cancelled", "--yes"];
    let (code, text) = remotely(&place, &restore);
    assert!(code == Some(6) && text.contains(&successor), "{text}");
    for (element, count) in [("wait", 2), ("pack", 3)] {
        await_count(
            port,
            &json!({"elementId": element, "elementInstanceState": "ACTIVE"}),
            count,
        );
    }
    // Of two ended instances with one business id, only the later one is restored.
    cancel(port, &successor);
    await_count(port, &json!({"state": "TERMINATED"}), 7);
    let (code, text) = place.fails(&restore);
    assert!(code == 6 && text.contains("1 of 6 instances can"), "{text}");
    await_count(port, &json!({"state": "ACTIVE"}), 6);
    place.skep(&["restore", "instances", &a, "--yes"]);
    assert_eq!(place.fails(&["restore", "instances", "7", "--yes"]).0, 5);
    assert_eq!(
        place.fails(&["restore", "instances", &a, "7", "--yes"]).0,
        6
    );

    let (code, text) = remotely(&place, &["backup", "find", "--variable", "cardNumber=4*"]);
    assert!(code == Some(2) && text.contains("is hidden"), "{text}");
    assert_eq!(broker.stop(), Some(0));
    let text = place.skep(&["backup", "find", &a]);
    assert!(
        text.contains("wait") && text.contains("just before their end"),
        "{text}"
    );
}

#[test]
fn consumed_messages_are_restored_with_or_without_an_index() {
    for has_index in ["true", "false"] {
        let (mut place, port) = archiving();
        place.set("ZEEBE_BROKER_INDEX_ENABLED", has_index);
        let broker = place.start();
        // A base backup that came later would be the latest backup.
        crate::restore_preview::await_archive(&place);
        place.skep(&["deploy", "calling.bpmn"]);
        place.insist(&["backup", "take", "--wait"]);
        let keys = ["a", "a", "b", "b"].map(|id| {
            let message = json!({"name": "paid", "correlationKey": id, "timeToLive": 600_000});
            post(port, "/messages/publication", &message);
            create(port, "main", id)
        });
        place.insist(&["backup", "take", "--wait"]);
        let finish = || {
            for job in ["pack", "ship"] {
                place.skep(&["work", job, "--max", "4"]);
            }
        };
        finish();
        let keys = keys.join(",");
        // This waits until the ends are archived.
        place.skep(&["restore", "instances", &keys, "--dry-run"]);
        let text = place.skep(&["restore", "instances", &keys, "--at", "latest", "--yes"]);
        assert!(
            text.contains("4 instances are back") && !text.contains("warning: instance"),
            "{text}"
        );
        finish();
        assert_eq!(broker.stop(), Some(0));
    }
}
