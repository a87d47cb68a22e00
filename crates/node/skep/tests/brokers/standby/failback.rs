//! A failback returns documents and messages, and starts no instance twice.

use serde_json::{Value, json};
use skep_admin::diverged::Divergence;
use skep_bpmn::builder::ProcessBuilder;

use super::{await_active, await_caught_up, launch, primary, standby_of, start_standby};
use crate::common::orders::incompressible;
use crate::common::{Place, request};
use crate::documents::upload;

fn deploy(place: &Place, xml: &str) {
    let file = place.data().with_file_name("model.bpmn");
    std::fs::write(&file, xml).unwrap();
    place.skep(&["deploy", file.to_str().unwrap()]);
}

fn post(port: u16, path: &str, body: &Value) -> Value {
    let (status, text) = request(port, "POST", &format!("/v2/{path}"), &body.to_string());
    assert_eq!(status, 200, "{text}");
    serde_json::from_str(&text).unwrap()
}

fn publish(port: u16, name: &str, key: &str, id: &str) {
    let message =
        json!({"name": name, "correlationKey": key, "messageId": id, "timeToLive": 3_600_000});
    post(port, "messages/publication", &message);
}

fn start(port: u16, id: &str, variables: &Value) -> String {
    let creation = json!({"processDefinitionId": "wait", "businessId": id, "variables": variables});
    post(port, "process-instances", &creation)["processInstanceKey"]
        .as_str()
        .unwrap()
        .to_owned()
}

fn document(port: u16, method: &str, id: &str) -> (u16, String) {
    request(port, method, &format!("/v2/documents/{id}"), "")
}

fn deploy_all(place: &Place) {
    let wait = ProcessBuilder::new("wait")
        .start()
        .message_catch("paid", "paid", "=id");
    deploy(place, &wait.service_task("ship", "ship").end().xml());
    let order = ProcessBuilder::new("order").message_start("ordered", "ordered");
    deploy(place, &order.service_task("work", "work").end().xml());
    let alarm = ProcessBuilder::new("alarm").message_start("raised", "raised");
    let xml = alarm.service_task("work", "work").end().xml();
    deploy(place, &xml.replace("message", "signal"));
}

/// Starts an instance with each kind of cause.
fn start_all(port: u16, name: &str) {
    start(port, name, &json!({"id": name}));
    publish(port, "ordered", "", name);
    publish(port, "ordered", name, "");
    post(
        port,
        "signals/broadcast",
        &json!({"signalName": "raised", "variables": {"by": name}}),
    );
}

fn diverged(place: &Place) -> Divergence {
    // A slow listing reports its progress on standard error.
    let output = place.run(&["standby", "diverged", "--json"]);
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn failback_returns_inputs_and_starts_nothing_twice() {
    let mut a = primary(1, 2);
    let mut b = standby_of(&a, 1, 2);
    let (old, new) = (a.places[0].serve_rest(), b.places[0].serve_rest());
    let mut running = a.start();
    deploy_all(&a.places[0]);
    start(old, "shared", &json!({"id": "shared"}));
    let _new = start_standby(&b);
    running.remove(0).stop();
    a.set("ZEEBE_BROKER_DATA_BACKUP_CHECKPOINTINTERVAL", "5m");
    a.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "5m");
    running = a.start();
    start_all(old, "lost");
    start_all(old, "repeated");
    for key in ["shared", "early", "resent", "lost"] {
        publish(old, "paid", key, "");
    }
    let large = incompressible(1, 300_000);
    for (id, content) in [
        ("large", &*large),
        ("empty", ""),
        ("deleted", "x"),
        ("taken", "old"),
    ] {
        upload(old, id, content, || {});
    }
    document(old, "DELETE", "deleted");
    running.remove(0).kill();
    let second = &b.places[0];
    second.skep(&["standby", "promote", "--yes"]);
    await_active(&b);
    publish(new, "paid", "resent", "");
    upload(new, "taken", "new", || {});
    start_all(new, "repeated");
    let _old = launch(&a.places[0]);
    await_caught_up(&a);

    let all = diverged(second);
    let duplicates = Vec::from_iter(
        all.instances
            .iter()
            .filter(|one| one.duplicate_reason.is_some()),
    );
    let restorable = all.instances.iter().filter(|one| one.is_restorable);
    assert_eq!((duplicates.len(), restorable.count()), (4, 4), "{all:#?}");
    let mut inputs = Vec::from_iter(all.inputs.iter().map(|one| &one.name));
    inputs.sort();
    assert_eq!(inputs, ["empty", "large", "paid", "paid", "taken"]);
    let command = all.restore_command().unwrap();
    let command = Vec::from_iter(command.split(' ').skip(1).chain(["--yes"]));
    assert!(second.skep(&command).contains("4 instances are back"));
    let retry = json!({"name": "ordered", "correlationKey": "", "messageId": "lost"}).to_string();
    assert_eq!(
        request(new, "POST", "/v2/messages/publication", &retry).0,
        409
    );
    let again = second.skep(&command);
    assert!(
        again.contains("taken") && !again.contains("paid"),
        "{again}"
    );
    assert_eq!(diverged(second).restore_command(), None);
    assert!(document(new, "GET", "large") == (200, large));
    assert_eq!(document(new, "GET", "empty"), (200, String::new()));
    assert_eq!(document(new, "GET", "taken").1, "new");
    assert_eq!(document(new, "GET", "deleted").0, 404);
    start(new, "early", &json!({"id": "early"}));
    let activation = json!({"type": "ship", "timeout": 600_000, "maxJobsToActivate": 1});
    let mut paid = [(); 3]
        .map(|()| post(new, "jobs/activation", &activation)["jobs"][0]["variables"]["id"].take());
    paid.sort_by_key(Value::to_string);
    assert_eq!(paid, ["early", "lost", "shared"]);

    let key = String::from(duplicates[0].process_instance_key);
    let by_key = ["restore", "instances", "--timeline", "1", &key, "--yes"];
    assert_eq!(second.fails(&by_key).0, 6);
}

#[test]
fn cancelled_instance_returns_with_its_documents() {
    let mut site = primary(1, 2);
    let port = site.places[0].serve_rest();
    let (_running, place) = (site.start(), &site.places[0]);
    deploy_all(place);
    upload(port, "a", "in the backup", || {});
    place.insist(&["backup", "take", "--wait"]);
    upload(port, "b", "in the archive", || {});
    let files = ["a", "b", "unknown"]
        .map(|id| json!({"camunda.document.type": "camunda", "documentId": id}));
    let key = start(port, "1", &json!({"id": "1", "order": {"files": files}}));
    assert_eq!(document(port, "DELETE", "a").0, 204);
    place.skep(&["instances", "cancel", &key]);
    assert_eq!(document(port, "DELETE", "b").0, 204);
    place.insist(&["backup", "take", "--wait"]);
    let text = place.skep(&["restore", "instances", &key, "--yes"]);
    assert!(
        text.contains("unknown") && text.contains("NOT restored"),
        "{text}"
    );
    assert!(text.contains("--restore-erased"), "{text}");
    assert_eq!(document(port, "GET", "a").0, 404);
    place.skep(&[
        "restore",
        "instances",
        &key,
        "--yes",
        "--with-inputs",
        "--restore-erased",
    ]);
    assert_eq!(document(port, "GET", "a").1, "in the backup");
    assert_eq!(document(port, "GET", "b").1, "in the archive");
}
