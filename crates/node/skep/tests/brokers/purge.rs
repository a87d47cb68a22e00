//! Test mode: purges, `skep dev --test`, and Camunda Process Test.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Instant;

use serde_json::{Value, json};

use crate::common::cluster::{Cluster, await_status};
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT, repository, request, text_of};

const PURGE: &str = "/actuator/cluster/purge";
const SEARCHES: [&str; 7] = [
    "process-definitions",
    "process-instances",
    "element-instances",
    "variables",
    "jobs",
    "incidents",
    "cluster-variables",
];

#[track_caller]
fn body((status, text): (u16, String)) -> Value {
    assert!(status < 300, "{status}: {text}");
    serde_json::from_str(&text).unwrap()
}

/// Waits for a number of items: on a busy machine, the index can be behind.
#[track_caller]
fn await_count(port: u16, entity: &str, wanted: impl Fn(u64) -> bool) {
    let end = Instant::now() + TIMEOUT;
    loop {
        let found = request(port, "POST", &format!("/v2/{entity}/search"), "");
        assert!(Instant::now() < end, "{entity}: {found:?}");
        if found.0 == 200 && wanted(body(found)["page"]["totalItems"].as_u64().unwrap()) {
            return;
        }
        std::thread::sleep(PAUSE);
    }
}

fn deploy(place: &Place, model: &str) {
    let model = repository().join("tests/clients/models").join(model);
    place.skep(&["deploy", model.to_str().unwrap()]);
}

/// Creates something for each search. Fails if an earlier call has left anything.
fn fill(place: &Place, port: u16, model: &str) {
    deploy(place, model);
    for kind in [json!("a"), json!("b"), Value::Null] {
        let sent = json!({"processDefinitionId": "work", "variables": {"kind": kind}});
        let started = body(request(
            port,
            "POST",
            "/v2/process-instances",
            &sent.to_string(),
        ));
        assert_eq!(started["processDefinitionVersion"], 1);
    }
    let variable = r#"{"name": "limit", "value": 1}"#;
    body(request(
        port,
        "POST",
        "/v2/cluster-variables/global",
        variable,
    ));
    for entity in SEARCHES {
        await_count(port, entity, |count| count > 0);
    }
}

fn upload(port: u16) {
    let form = "--b\r\nContent-Disposition: form-data; name=file\r\n\r\nx\r\n--b--";
    let mut connection = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let request = format!(
        "POST /v2/documents?documentId=a HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\
         content-type: multipart/form-data; boundary=b\r\ncontent-length: {}\r\n\r\n{form}",
        form.len()
    );
    connection.write_all(request.as_bytes()).unwrap();
    let mut answer = String::new();
    connection.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 201"), "{answer}");
}

/// Checks the three ways of waiting for a purge, and that nothing is left.
fn assert_purged(place: &Place, port: u16, id: u64) {
    let change = body(place.get(&format!("/actuator/cluster/changes/{id}")));
    assert_eq!(
        (&change["id"], &change["status"]),
        (&json!(id), &json!("COMPLETED"))
    );
    assert_eq!(body(place.get("/actuator/cluster"))["lastChange"], change);
    assert_eq!(
        place
            .get(&format!("/actuator/cluster/changes/{}", id + 1))
            .0,
        404
    );
    let (end, id) = (Instant::now() + TIMEOUT, id.to_string());
    while body(request(port, "GET", "/v2/topology", ""))["lastCompletedChangeId"] != id {
        assert!(Instant::now() < end, "the topology lacks the purge");
        std::thread::sleep(PAUSE);
    }
    for entity in SEARCHES {
        await_count(port, entity, |count| count == 0);
    }
    assert_eq!(request(port, "GET", "/v2/documents/a", "").0, 404);
}

#[test]
fn purge_empties_all_replicas_and_survives_failover() {
    let mut cluster = Cluster::new(3, 2, 3);
    cluster.set("ZEEBE_CLOCK_CONTROLLED", "true");
    let ports: Vec<u16> = cluster.places.iter_mut().map(Place::serve_rest).collect();
    let mut brokers = cluster.start();
    let places = &cluster.places;
    cluster.rebalance(0);
    fill(&places[0], ports[0], "work.bpmn");
    upload(ports[0]);
    let mut front = Place::without_store(1);
    let rest = front.serve_rest();
    let grpc = front
        .variable("ZEEBE_BROKER_GATEWAY_NETWORK_PORT")
        .to_owned();
    front.set("ZEEBE_GATEWAY_NETWORK_PORT", &grpc);
    front.set("ZEEBE_GATEWAY_NETWORK_HOST", "127.0.0.1");
    let contacts = places[0].variable("ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS");
    front.set("ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS", contacts);
    let _gateway =
        Running::spawn_until(front.command(SKEP).arg("gateway"), "the gateway is running");
    await_status(&front, |seen| seen.count("LEADER, HEALTHY") == 2);
    assert_eq!(body(front.ask("POST", PURGE, ""))["changeId"], 1);
    assert_purged(&front, rest, 1);
    assert_purged(&places[1], ports[1], 1);

    brokers.remove(0).kill();
    cluster.await_topology(1, |seen| (1..=2).all(|id| seen.leader(id) > Some(0)));
    assert_purged(&places[1], ports[1], 1);
    fill(&places[1], ports[1], "work-2.bpmn");
    assert_eq!(body(places[1].ask("POST", PURGE, ""))["changeId"], 2);
    assert_purged(&places[2], ports[2], 2);
}

#[test]
fn purge_needs_test_mode_and_leaves_backups_restorable() {
    let mut place = Place::new(2);
    let port = place.serve_rest();
    let broker = place.start();
    fill(&place, port, "work.bpmn");
    place.take_backup(1);
    assert_eq!(place.ask("POST", PURGE, "").0, 403);
    broker.kill();

    place.set("ZEEBE_CLOCK_CONTROLLED", "true");
    let broker = place.start();
    for (query, sent, status) in [
        ("?dryRun=true", "", 202),
        ("?dry-run=true", "", 202),
        ("?dryRun=true&dry-run=false", "", 400),
        ("?dry_run=true", "", 400),
        ("?dryRun", "", 400),
        ("", r#"{"dryRun": true}"#, 400),
    ] {
        assert_eq!(
            place.ask("POST", &format!("{PURGE}{query}"), sent).0,
            status,
            "{query}"
        );
    }
    assert_eq!(
        place
            .ask("POST", "/v2/restore?dry-run=true", r#"{"backupId": 1}"#)
            .0,
        200
    );
    await_count(port, "process-instances", |count| count == 3);
    assert_eq!(body(place.ask("POST", PURGE, ""))["changeId"], 1);
    broker.kill();
    let broker = place.start();
    assert_purged(&place, port, 1);
    let restore = ["restore", "instances", "--process=work", "--at=1", "--yes"];
    let text = text_of(&place.command(SKEP).args(restore).output().unwrap());
    assert!(text.contains("a purge has deleted it"), "{text}");
    assert_purged(&place, port, 1);
    broker.kill();

    place.lose_data();
    place.skep(&["restore", "--backupId=latest"]);
    for (name, value) in [("CONTINUOUS", "true"), ("SCHEDULE", "PT1H")] {
        let variable = format!("ZEEBE_BROKER_DATA_BACKUP_{name}");
        let _broker = Running::spawn(place.command(SKEP).arg("broker").env(variable, value));
        let (status, text) = place.ask("POST", PURGE, "");
        assert!(
            status == 409 && text.contains(&name.to_lowercase()),
            "{text}"
        );
        await_count(port, "process-instances", |count| count == 3);
    }
}

#[test]
fn retention_keeps_the_backups_from_before_a_purge() {
    let mut place = Place::new(2);
    let port = place.serve_rest();
    place.set("ZEEBE_CLOCK_CONTROLLED", "true");
    place.set("ZEEBE_BROKER_DATA_BACKUP_RETENTION_COUNT", "1");
    place.set("ZEEBE_BROKER_DATA_BACKUP_RETENTION_MANUAL", "true");
    let broker = place.start();
    fill(&place, port, "work.bpmn");
    place.take_backup(1);
    body(place.ask("POST", PURGE, ""));
    place.take_backup(2);
    place.take_backup(3);
    place.skep(&["backup", "clean"]);
    let found = [1, 2, 3].map(|id| place.get(&format!("/actuator/backupRuntime/{id}")).0);
    assert_eq!(found, [200, 404, 200]);
    let text = place.skep(&["backup", "timeline"]);
    assert_eq!(text.matches("PURGE of all data").count(), 1, "{text}");
    let text = place.skep(&["restore", "cluster", "--backupId=latest", "--dry-run"]);
    assert!(
        text.contains("before the purge, use --backupId=1"),
        "{text}"
    );
    broker.kill();
    place.lose_data();
    place.skep(&["restore", "--backupId=1"]);
    let _broker = place.start();
    await_count(port, "process-instances", |count| count == 3);
}

#[test]
#[cfg(target_os = "linux")]
fn dev_test_deletes_its_directory_after_sighup() {
    let mut place = Place::without_store(1);
    let temporary = tempfile::tempdir().unwrap();
    place.set("TMPDIR", temporary.path().to_str().unwrap());
    // The tests themselves may run under nohup.
    let arguments = ["--default-signal=HUP", SKEP, "dev", "--test"];
    let broker = Running::spawn(place.command("env").args(arguments));
    assert_eq!(broker.signal("HUP"), Some(0));
    assert_eq!(temporary.path().read_dir().unwrap().count(), 0);
}

#[test]
fn dev_test_uses_only_a_temporary_directory() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    let temporary = tempfile::tempdir().unwrap();
    place.set("TMPDIR", temporary.path().to_str().unwrap());
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    for (name, value) in [
        ("ID", "audit"),
        ("TYPE", "audit"),
        ("EVENTTYPES", "creating"),
    ] {
        place.set(
            &format!("CAMUNDA_CLUSTER_GLOBALLISTENERS_USERTASK_0_{name}"),
            value,
        );
    }
    let broker = Running::spawn(place.command(SKEP).args(["dev", "--test"]));
    await_count(port, "global-task-listeners", |count| count == 1);
    let listener = r#"{"id": "other", "type": "other", "eventTypes": ["creating"]}"#;
    body(request(port, "POST", "/v2/global-task-listeners", listener));
    deploy(&place, "work.bpmn");
    let awaited = r#"{"processDefinitionId": "work", "awaitCompletion": true}"#;
    let waiting =
        std::thread::spawn(move || request(port, "POST", "/v2/process-instances", awaited));
    await_count(port, "process-instances", |count| count == 1);
    body(place.ask("POST", PURGE, ""));
    assert!(waiting.join().unwrap().1.contains("deleted by a purge"));
    assert_purged(&place, port, 1);
    await_count(port, "global-task-listeners", |count| count == 1);

    let entries = |path: &std::path::Path| path.read_dir().unwrap().count();
    assert_eq!(entries(temporary.path()), 1);
    assert_eq!(broker.stop(), Some(0));
    let own = place.directory.path();
    assert_eq!(
        [temporary.path(), own, &own.join("backups")].map(entries),
        [0, 1, 0]
    );
}

/// What Camunda Process Test sets for the container that it starts.
const CONTAINER: &str = "SPRING_PROFILES_ACTIVE=broker,consolidated-auth,security
    ZEEBE_CLOCK_CONTROLLED=true ZEEBE_LOG_APPENDER=Stackdriver
    CAMUNDA_SECURITY_AUTHENTICATION_UNPROTECTEDAPI=true
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED=false
    CAMUNDA_DATABASE_TYPE=rdbms CAMUNDA_DATA_SECONDARYSTORAGE_TYPE=rdbms
    CAMUNDA_DATABASE_URL=jdbc:h2:mem:cpt;DB_CLOSE_DELAY=-1;MODE=PostgreSQL
    CAMUNDA_DATABASE_USERNAME=sa CAMUNDA_DATABASE_PASSWORD=
    ZEEBE_BROKER_EXPORTERS_RDBMS_CLASSNAME=io.camunda.exporter.rdbms.RdbmsExporter
    ZEEBE_BROKER_EXPORTERS_RDBMS_ARGS_FLUSH_INTERVAL=PT0S
    ZEEBE_BROKER_EXPORTERS_RDBMS_ARGS_DEFAULT_HISTORY_TTL=PT2S
    ZEEBE_BROKER_EXPORTERS_RDBMS_ARGS_MIN_HISTORY_CLEANUP_INTERVAL=PT2S
    ZEEBE_BROKER_EXPORTERS_RDBMS_ARGS_MAX_HISTORY_CLEANUP_INTERVAL=PT5S
    LOGGING_LEVEL_IO_CAMUNDA_DB_RDBMS=DEBUG LOGGING_LEVEL_ORG_MYBATIS=DEBUG";

#[test]
fn broker_starts_with_the_environment_of_container_mode() {
    let mut place = Place::without_store(1);
    for (name, value) in CONTAINER
        .split_whitespace()
        .filter_map(|one| one.split_once('='))
    {
        place.set(name, value);
    }
    let port = place.serve_rest();
    let mut broker = place.start();
    broker.line("the exporter 'rdbms' is ignored");
    assert!(place.get("/actuator/health/status").0 < 300);
    let (_, topology) = request(port, "GET", "/v2/topology", "");
    assert!(topology.contains(r#""partitionId":1,"role":"leader","health":"healthy""#));
    assert_eq!(place.ask("POST", PURGE, "").0, 202);
}

#[test]
#[ignore = "needs Camunda Process Test, which ./test extended installs"]
fn camunda_process_test_suite_passes() {
    let mut place = Place::without_store(2);
    place.serve_rest();
    let _broker = Running::spawn(place.command(SKEP).args(["dev", "--test"]));
    let [grpc, rest, management] = ["ZEEBE_ADDRESS", "CAMUNDA_REST_ADDRESS", "SKEP_MANAGEMENT"]
        .map(|name| place.variable(name));
    let properties = format!(
        "runtimeMode=remote\nremote.client.grpcAddress=http://{grpc}\n\
         remote.client.restAddress={rest}\nremote.camundaMonitoringApiAddress={management}\n"
    );
    let file = place
        .directory
        .path()
        .join("camunda-container-runtime.properties");
    std::fs::write(file, properties).unwrap();
    let built = repository().join(".tools/process-test/target");
    let models = repository().join("tests/clients/models");
    let path = format!(
        ".:{0}/classes:{0}/dependency/*:{1}",
        built.display(),
        models.display()
    );
    let output = place
        .command("java")
        .args(["-XX:TieredStopAtLevel=1", "-cp", &path])
        .args([
            "org.junit.platform.console.ConsoleLauncher",
            "execute",
            "-c",
            "ProcessTests",
        ])
        .output()
        .unwrap();
    let text = text_of(&output);
    assert!(
        output.status.success() && text.contains(" 9 tests successful"),
        "{text}"
    );
    // The library only logs a failed purge.
    assert_eq!(body(place.get("/actuator/cluster"))["lastChange"]["id"], 9);
}
