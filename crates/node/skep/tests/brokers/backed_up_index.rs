//! What searches find after a restore.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use crate::common;
use crate::common::cluster::{Cluster, begin};
use crate::common::orders::incompressible;
use crate::common::{Place, Running, repository, request};
use crate::sinks::servers::eventually;
use serde_json::{Value, json};

/// Everything that a search can find, apart from what is deployed.
const ENTITIES: [&str; 5] = [
    "process-instances",
    "element-instances",
    "variables",
    "incidents",
    "jobs",
];

pub fn post(port: u16, path: &str, body: &Value) -> Value {
    let (status, answer) = request(port, "POST", &format!("/v2/{path}"), &body.to_string());
    assert!((200..300).contains(&status), "{path}: {answer}");
    serde_json::from_str(&answer).unwrap_or_default()
}

/// All items of all entities, in the order of their keys as searches give them.
pub fn everything(port: u16) -> Vec<Value> {
    let all = json!({ "page": { "limit": 1_000 } });
    let found =
        ENTITIES.map(|entity| post(port, &format!("{entity}/search"), &all)["items"].take());
    found.to_vec()
}

pub fn start(port: u16, count: u64) {
    for number in 0..count {
        let variables =
            json!({ "order": number, "text": incompressible(number * 1_000_000, 6_000) });
        let instance = json!({ "processDefinitionId": "order", "variables": variables });
        post(port, "process-instances", &instance);
    }
}

/// Keys of some jobs, which are activated for this.
fn jobs(port: u16, job_type: &str, count: u64) -> Vec<String> {
    let wanted = json!({ "type": job_type, "maxJobsToActivate": count, "timeout": 600_000 });
    let jobs = post(port, "jobs/activation", &wanted)["jobs"].take();
    let key = |job: &Value| job["jobKey"].as_str().unwrap().to_owned();
    let keys: Vec<String> = jobs.as_array().unwrap().iter().map(key).collect();
    assert_eq!(keys.len() as u64, count);
    keys
}

pub fn complete(port: u16, count: u64) {
    for job_type in ["payment", "shipping"] {
        for key in jobs(port, job_type, count) {
            post(port, &format!("jobs/{key}/completion"), &json!({}));
        }
    }
}

/// The value of a field in a line of the log.
fn field<'a>(line: &'a str, name: &str) -> &'a str {
    let (_, rest) = line.split_once(&format!(" {name}=")).unwrap();
    rest.split(' ').next().unwrap()
}

fn back_up(place: &Place, broker: &mut Running, id: u64) -> u64 {
    place.take_backup(id);
    let line = broker.await_line("the partition's backup is complete");
    assert_eq!(field(&line, "has_index"), "true", "{line}");
    field(&line, "uploaded_index_bytes").parse().unwrap()
}

#[test]
fn searches_after_a_restore_find_what_the_checkpoint_had() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    let mut broker = place.start();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    start(port, 60);
    complete(port, 40);
    let failure = json!({ "retries": 0, "errorMessage": "no money" });
    for key in jobs(port, "payment", 3) {
        post(port, &format!("jobs/{key}/failure"), &failure);
    }
    let sent = back_up(&place, &mut broker, 1);
    let at_first = everything(port);
    assert_eq!(at_first[3].as_array().unwrap().len(), 3, "{}", at_first[3]);

    start(port, 2);
    complete(port, 1);
    let sent_later = back_up(&place, &mut broker, 2);
    assert!(sent_later * 4 < sent, "{sent_later} bytes after {sent}");
    let at_second = everything(port);
    start(port, 3);
    complete(port, 5);
    broker.kill();

    for (id, expected) in [("1", at_first), ("2", at_second)] {
        place.skep(&["backup", "verify", id]);
        place.lose_data();
        place.skep(&["restore", "--backupId", id]);
        let broker = place.start();
        let found = everything(port);
        for ((entity, found), expected) in ENTITIES.iter().zip(&found).zip(&expected) {
            assert_eq!(found, expected, "{entity} of backup {id}");
        }
        // State and index go on together.
        complete(port, 1);
        let completed = json!({ "filter": { "state": "COMPLETED" } });
        let completed = post(port, "process-instances/search", &completed);
        let ended = |found: &Value| found["page"]["totalItems"].as_u64().unwrap();
        let before = expected[0].as_array().unwrap().iter();
        let before = before.filter(|one| one["state"] == "COMPLETED").count();
        assert_eq!(ended(&completed), before as u64 + 1);
        assert_eq!(broker.stop(), Some(0));
    }
}

#[test]
fn broker_without_data_gets_the_index_of_the_others() {
    let mut cluster = Cluster::new(3, 1, 3);
    let ports: Vec<u16> = cluster.places.iter_mut().map(Place::serve_rest).collect();
    let places: Vec<&Place> = cluster.places.iter().collect();
    let brokers = cluster.start();
    let order = repository().join("examples/order.bpmn");
    places[0].skep(&["deploy", order.to_str().unwrap()]);
    start(ports[0], 10);
    complete(ports[0], 6);
    places[0].take_backup(1);
    drop(brokers);
    // The log of a restored cluster does not reach back to its beginning.
    for place in &places {
        place.lose_data();
        place.skep(&["restore", "--backupId=1"]);
    }
    let mut brokers = cluster.start();
    complete(ports[0], 2);
    let expected = everything(ports[0]);
    brokers.remove(0).kill();
    places[0].lose_data();
    std::fs::create_dir(places[0].data()).unwrap();
    let marker = "restore-marker.json";
    std::fs::copy(places[1].data().join(marker), places[0].data().join(marker)).unwrap();
    cluster.await_topology(1, |seen| seen.leader(1).is_some_and(|node| node != 0));

    let mut broker = begin(places[0]);
    broker.line("has fetched the index of another replica");
    broker.line("votes from now on");
    cluster.rebalance(0);
    cluster.await_topology(0, |seen| seen.leader(1) == Some(0));
    assert_eq!(everything(ports[0]), expected);
    complete(ports[0], 1);
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn replicas_without_an_index_wait_for_the_one_that_has_it() {
    let mut cluster = Cluster::new(3, 1, 3);
    let ports: Vec<u16> = cluster.places.iter_mut().map(Place::serve_rest).collect();
    let (brokers, places) = (cluster.start(), &cluster.places);
    let order = repository().join("examples/order.bpmn");
    places[0].skep(&["deploy", order.to_str().unwrap()]);
    start(ports[0], 10);
    complete(ports[0], 6);
    let expected = everything(ports[0]);
    for broker in brokers {
        assert_eq!(broker.stop(), Some(0));
    }
    let _without = [0, 1].map(|at| {
        std::fs::remove_dir_all(places[at].data().join("index")).unwrap();
        let mut broker = begin(&places[at]);
        broker.line("no other replica gives its index");
        await_health(&places[at], "HISTORY_TRANSFER", true);
        broker
    });
    let _with = places[2].start();
    for at in [0, 1] {
        await_health(&places[at], "HISTORY_", false);
        assert_eq!(everything(ports[at]), expected);
    }
}

#[test]
fn a_lost_index_stops_backups_until_its_history_is_given_up() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    let broker = place.start();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    start(port, 2);
    complete(port, 1);
    await_health(&place, "HISTORY_LOST", false);
    assert_eq!(broker.stop(), Some(0));
    std::fs::remove_dir_all(place.data().join("index")).unwrap();
    let broker = place.start();
    await_health(
        &place,
        "nor a backup with its log archive can replace it",
        true,
    );
    assert_backup_fails(&place, 1);
    assert_eq!(broker.stop(), Some(0));

    place.set("ZEEBE_BROKER_INDEX_DISCARDMISSINGHISTORY", "true");
    for backup in 2..=3 {
        let broker = place.start();
        await_health(&place, "The index of partition 1 was rebuilt", true);
        place.take_backup(backup);
        broker.kill();
    }
    place.lose_data();
    place.skep(&["restore", "--backupId=3"]);
    let _broker = place.start();
    await_health(&place, "HISTORY_LOST", true);
}

#[test]
fn a_damaged_index_in_a_backup_is_left_out_only_on_request() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    let mut broker = place.start();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    start(port, 4);
    complete(port, 1);
    back_up(&place, &mut broker, 1);
    broker.kill();
    let files = common::restorable::files_below(&place.directory.path().join("backups/chunks"));
    let of_index = files.iter().filter(|path| path.extension().is_some());
    let of_index: Vec<_> = of_index.collect();
    assert!(of_index.len() >= 2, "{files:?}");
    of_index
        .iter()
        .for_each(|path| std::fs::write(path, "?").unwrap());

    let (_, report) = place.fails(&["backup", "verify", "1"]);
    assert!(report.contains(".index"), "{report}");
    place.lose_data();
    let (code, told) = place.fails(&["restore", "--backupId=1"]);
    assert!(
        code == 21 && told.contains("discardMissingHistory"),
        "{told}"
    );
    place.set("ZEEBE_BROKER_INDEX_DISCARDMISSINGHISTORY", "true");
    let told = place.skep(&["restore", "--backupId=1"]);
    assert!(
        told.contains("the index in the backup cannot be restored"),
        "{told}"
    );
    let broker = place.start();
    common::cluster::await_ready(&place);
    let found = everything(port);
    let states = found[0].as_array().unwrap().iter().map(|one| &one["state"]);
    assert_eq!(states.collect::<Vec<_>>(), ["ACTIVE"; 3]);
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn overlapping_backups_have_their_index_or_fail() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    // The first upload then lasts beyond the start of the others.
    place.set("ZEEBE_BROKER_DATA_BACKUP_UPLOADBYTESPERSECOND", "40KB");
    let mut broker = place.start();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    start(port, 60);
    complete(port, 60);
    let expected = everything(port);
    for id in 1..=3 {
        let body = json!({ "backupId": id }).to_string();
        assert_eq!(place.ask("POST", "/actuator/backupRuntime", &body).0, 202);
    }
    let (_, told) = place.fails(&["backup", "wait", "1"]);
    assert!(told.contains("cancelled"), "{told}");
    for _ in 2..=3 {
        let line = broker.await_line("the partition's backup is complete");
        assert_eq!(field(&line, "has_index"), "true", "{line}");
    }
    for id in ["2", "3"] {
        place.insist(&["backup", "wait", id]);
    }
    broker.kill();
    place.lose_data();
    place.skep(&["restore", "--backupId=2"]);
    let _broker = place.start();
    assert!(everything(port) == expected);
}

#[test]
fn backups_can_go_without_the_index() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_INDEX_BACKUP", "false");
    let mut broker = place.start();
    place.take_backup(1);
    let line = broker.await_line("the partition's backup is complete");
    assert_eq!(field(&line, "has_index"), "false", "{line}");
    assert!(!place.data().join("index/partition-1.pinned").exists());
    place.insist(&["backup", "wait", "1"]);
    let verified = place.skep(&["backup", "verify", "1", "--json"]);
    assert!(verified.contains(r#""indexOmitted":true"#), "{verified}");
    broker.kill();

    place.set("ZEEBE_BROKER_INDEX_BACKUP", "true");
    place.lose_data();
    let told = place.skep(&["restore", "--backupId=1", "--dry-run"]);
    assert!(told.contains("has no index of partition 1"), "{told}");
    place.skep(&["restore", "--backupId=1"]);
    let _broker = place.start();
    await_cost(&place, "the history of ended instances", true);
    place.take_backup(2);
    await_cost(&place, "the history of ended instances", false);
}

#[test]
fn every_broker_counts_history_that_backups_lack() {
    let mut cluster = Cluster::new(2, 1, 2);
    cluster.set("ZEEBE_BROKER_INDEX_BACKUP", "false");
    let _brokers = cluster.start();
    cluster.places[0].take_backup(1);
    for place in &cluster.places {
        await_cost(place, "the history of ended instances", true);
    }
}

#[test]
fn a_base_backup_without_an_index_is_replaced() {
    let mut place = Place::new(1);
    place.use_backup_defaults();
    place.set("ZEEBE_BROKER_INDEX_BACKUP", "false");
    let broker = place.start();
    await_cost(&place, "the history of ended instances", true);
    assert_eq!(broker.stop(), Some(0));
    place.unset("ZEEBE_BROKER_INDEX_BACKUP");
    let mut broker = place.start();
    broker.line("has_index=true");
    await_cost(&place, "the history of ended instances", false);
}

#[test]
fn the_verdict_counts_a_store_that_has_lost_its_backups() {
    for part in ["chunks", "backups", ""] {
        let place = Place::new(1);
        let _broker = place.start();
        place.take_backup(1);
        await_cost(&place, "and otherwise", true);
        let lost = place.directory.path().join("backups").join(part);
        // The broker may write there at any time.
        std::fs::rename(&lost, place.directory.path().join("lost")).unwrap();
        std::fs::create_dir_all(&lost).unwrap();
        await_cost(&place, "everything (", true);
    }
}

/// Waits until the verdict on a total loss has a text, or does not.
fn await_cost(place: &Place, text: &str, expected: bool) {
    eventually(|| {
        let verdict = place.get("/actuator/cluster/verdict").1;
        (verdict.contains(text) == expected)
            .then_some(())
            .ok_or(verdict)
    });
}

/// A backup fails for its history, and names the way out.
pub fn assert_backup_fails(place: &Place, id: u64) {
    place.begin_backup(id);
    let (_, told) = place.fails(&["backup", "wait", &id.to_string()]);
    assert!(
        told.contains("history cannot be backed up") && told.contains("discardMissingHistory"),
        "{told}"
    );
}

pub fn await_health(place: &Place, text: &str, expected: bool) {
    eventually(|| {
        let health = place.get("/actuator/health").1;
        (health.contains(text) == expected)
            .then_some(())
            .ok_or(health)
    });
}
