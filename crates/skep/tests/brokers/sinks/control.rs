//! Operators disable, enable, delete and replay exporters.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::net::TcpListener;
use std::time::Instant;

use serde_json::{Value, json};

use crate::common::cluster::{Cluster, begin};
use crate::common::restorable::files_below;
use crate::common::{PAUSE, Place, TIMEOUT, orders, request};

const LIST: &str = "/actuator/exporters";
const CLASS: &str = "ZEEBE_BROKER_EXPORTERS_FILE_CLASSNAME";
const DIRECTORY: &str = "ZEEBE_BROKER_EXPORTERS_FILE_ARGS_DIRECTORY";

fn export_files(place: &mut Place) {
    let directory = place.directory.path().join("exports");
    place.set(CLASS, "JsonLinesExporter");
    place.set(DIRECTORY, directory.to_str().unwrap());
}

fn exported_positions(place: &Place) -> Vec<i64> {
    let files = files_below(&place.directory.path().join("exports/partition-1"));
    let text = String::from_iter(
        files
            .iter()
            .map(|file| std::fs::read_to_string(file).unwrap()),
    );
    let position = |line| {
        serde_json::from_str::<Value>(line).unwrap()["position"]
            .as_i64()
            .unwrap()
    };
    let mut positions = Vec::from_iter(text.lines().map(position));
    positions.sort_unstable();
    positions
}

#[track_caller]
fn await_json(place: &Place, path: &str, wanted: impl Fn(&Value) -> bool) -> Value {
    let end = Instant::now() + TIMEOUT;
    loop {
        let (_, body) = place.try_get(path).unwrap_or_default();
        match serde_json::from_str(&body) {
            Ok(value) if wanted(&value) => return value,
            _ => assert!(Instant::now() < end, "{body}"),
        }
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn disable_needs_no_quorum_and_reaches_stopped_brokers() {
    let mut cluster = Cluster::new(2, 1, 2);
    cluster.places.iter_mut().for_each(export_files);
    let mut brokers = cluster.start();
    let (first, second) = (&cluster.places[0], &cluster.places[1]);
    brokers.pop().unwrap().kill();
    let (status, plan) = first.ask("POST", &format!("{LIST}/file/disable"), "");
    assert_eq!(status, 202, "{plan}");
    let plan: Value = serde_json::from_str(&plan).unwrap();
    assert_eq!(plan["pendingBrokers"], json!([1]));
    assert_eq!(
        plan["plannedChanges"][0]["operation"],
        "PARTITION_DISABLE_EXPORTER"
    );
    brokers.pop().unwrap().kill();

    // A gap that one replica has stored reaches the other, and is listed whichever leads.
    let gaps = include_bytes!("../../../../../testdata/golden/export-gaps-v1.bin");
    let file = |place: &Place| place.data().join("partitions/1.file.gaps");
    std::fs::write(file(second), gaps).unwrap();

    let _brokers = [begin(first), begin(second)];
    let seen = await_json(second, "/actuator/cluster", |it| {
        it["lastChange"]["id"] == plan["changeId"]
    });
    assert_eq!(seen["lastChange"]["status"], "COMPLETED");
    assert_eq!(seen["brokers"], plan["expectedTopology"]);
    let disabled = r#"skep_exporter_enabled{exporter="file",partition="1"} 0"#;
    assert!(
        cluster
            .places
            .iter()
            .all(|one| one.get("/metrics").1.contains(disabled))
    );
    second.skep(&["exporters", "enable", "file"]);
    for place in &cluster.places {
        await_json(place, LIST, |it| it[0]["partitions"][0]["partitionId"] == 1);
        await_json(place, LIST, |it| {
            it[0]["partitions"][0]["gaps"][0] == json!({"from": 3, "to": 9})
                && std::fs::read(file(place)).is_ok_and(|stored| stored == gaps)
        });
    }
}

#[test]
fn exporter_is_disabled_enabled_replayed_and_deleted() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "500ms");
    export_files(&mut place);
    let broker = place.start();
    orders::deploy(&place);
    place.insist(&["backup", "take", "--wait"]);
    let from = jiff::Timestamp::now().to_string();
    place.skep(&["exporters", "disable", "file", "--yes"]);
    orders::create(&place, 3);
    assert!(place.skep(&["status"]).contains("Exporter file: DISABLED"));
    let last = await_json(&place, "/actuator/partitions", |_| true)["1"]["processedPosition"]
        .as_i64()
        .unwrap();
    assert_eq!(broker.stop(), Some(0));
    assert!(!exported_positions(&place).contains(&last));

    let broker = place.start();
    place.skep(&["exporters", "enable", "file"]);
    await_json(&place, LIST, |it| {
        it[0]["partitions"][0]["position"].as_i64() >= Some(last)
    });
    assert!(exported_positions(&place).starts_with(&Vec::from_iter(1..=last)));
    let text = place.skep(&["exporters", "replay", "file", "--from", &from, "--wait"]);
    assert!(text.contains(": completed"), "{text}");
    assert_eq!(broker.stop(), Some(0));
    assert_eq!(
        exported_positions(&place)
            .iter()
            .filter(|it| **it == last)
            .count(),
        2
    );

    place.unset(CLASS);
    place.unset(DIRECTORY);
    let _broker = place.start();
    assert!(place.skep(&["exporters"]).contains("CONFIG_NOT_FOUND"));
    assert!(
        place
            .fails(&["exporters", "enable", "file"])
            .1
            .contains("not configured")
    );
    place.skep(&["exporters", "delete", "file"]);
    assert_eq!(place.get(LIST), (200, "[]".to_owned()));
}

#[test]
fn hanging_sink_is_shown_and_only_valid_requests_disable_it() {
    let sink = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut place = Place::without_store(1);
    let rest = place.serve_rest();
    for (name, value) in [
        (
            "CLASSNAME",
            "io.camunda.zeebe.exporter.ElasticsearchExporter",
        ),
        (
            "ARGS_URL",
            &format!("http://{}", sink.local_addr().unwrap()),
        ),
        ("ARGS_REQUESTTIMEOUTMS", "500"),
    ] {
        place.set(&format!("CAMUNDA_DATA_EXPORTERS_ES_{name}"), value);
    }
    let _broker = place.start();
    orders::deploy(&place);
    for (method, path, body, status) in [
        ("POST", "es/disable?dryRun=true", "", 202),
        ("POST", "es/disable?dryrun=true", "", 400),
        ("POST", "es/disable", r#"{"dryRun":true}"#, 400),
        ("POST", "other/disable", "", 404),
        ("DELETE", "es/disable", "", 404),
        ("DELETE", "es", "", 400),
        ("POST", "es/enable", r#"{"initializeFrom":"other"}"#, 400),
        (
            "POST",
            "es/replay",
            r#"{"from":"2020-01-01T00:00:00Z"}"#,
            400,
        ),
        ("DELETE", "es/replay", "", 409),
    ] {
        let answer = place.ask(method, &format!("{LIST}/{path}"), body);
        assert_eq!(answer.0, status, "{method} {path}: {}", answer.1);
    }
    await_json(&place, LIST, |it| {
        let progress = &it[0]["partitions"][0];
        progress["failure"].is_string() && progress["lagRecords"].as_u64() > Some(0)
    });
    assert!(place.skep(&["status"]).contains("partition 1: failing: "));
    assert!(
        request(rest, "GET", "/v2/brokers", "")
            .1
            .contains(r#""lastError":""#)
    );
    assert_eq!(place.ask("POST", &format!("{LIST}/ES/disable"), "").0, 202);
    assert_eq!(place.skep(&["exporters"]).trim(), "Exporter es: DISABLED");
    await_json(&place, "/actuator/partitions", |it| {
        it["1"]["exporterFailure"].is_null()
    });
}
