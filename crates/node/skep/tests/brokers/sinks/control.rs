//! Operators disable, enable, delete and replay exporters, and acknowledge their gaps.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::net::TcpListener;
use std::time::Instant;

use serde_json::{Value, json};
use skep_exporter::{Checkpoint, Gap, ListedGap, Progress, Status};
use skep_protocol::Position;

use super::eventually;
use crate::commits::gateway_of;
use crate::common::cluster::{Cluster, begin};
use crate::common::restorable::files_below;
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT, orders, request};

const LIST: &str = "/actuator/exporters";

const CLASS: &str = "ZEEBE_BROKER_EXPORTERS_FILE_CLASSNAME";
pub const VALUE_TYPES: &str = "ZEEBE_BROKER_EXPORTERS_FILE_ARGS_VALUETYPES";
const DIRECTORY: &str = "ZEEBE_BROKER_EXPORTERS_FILE_ARGS_DIRECTORY";

/// The checkpoint of a stopped broker's exporter.
fn checkpoint(place: &Place) -> Status {
    let path = place.data().join("partitions/1.file.exported");
    Status::of_rows(&path, Progress::default()).unwrap()
}

/// Stores the gaps 3 to 9 and 20 to 21, whose ids are their first positions.
pub fn write_gaps(place: &Place) {
    let gaps = [(3, 9), (20, 21)].map(|(first, last)| ListedGap {
        gap: Gap {
            first: Position(first),
            last: Position(last),
        },
        id: first.cast_unsigned(),
        replay: 0,
        is_acknowledged: false,
    });
    let status = checkpoint(place);
    status.hear(
        &Checkpoint {
            gaps: gaps.into(),
            ..Checkpoint::default()
        },
        false,
    );
    status.store().unwrap();
}

/// Waits until this many gaps are unacknowledged and acknowledged.
#[track_caller]
pub fn await_gaps(place: &Place, counts: [usize; 2]) {
    await_json(place, LIST, |it| {
        let count = |name| it[0]["partitions"][0][name].as_array().map(Vec::len);
        ["gaps", "acknowledgedGaps"].map(count) == counts.map(Some)
    });
}

pub fn export_files(place: &mut Place) {
    let directory = place.directory.path().join("exports");
    place.set(CLASS, "JsonLinesExporter");
    place.set(DIRECTORY, directory.to_str().unwrap());
}

/// Includes the types that are exported only on request, so that positions have no gaps.
pub fn export_all_types(place: &mut Place) {
    let types = Vec::from_iter(skep_protocol::ValueType::ALL.iter().map(|it| it.name()));
    place.set(VALUE_TYPES, &types.join(","));
}

/// The complete lines of partition 1, in the order in which they were written.
pub fn exported_records(place: &Place) -> Vec<Value> {
    let mut files = files_below(&place.directory.path().join("exports"));
    files.retain(|file| file.parent().unwrap().ends_with("partition-1"));
    files.sort();
    let text = String::from_iter(files.iter().flat_map(std::fs::read_to_string));
    let lines = text.rsplit_once('\n').unwrap_or_default().0.lines();
    lines
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

fn exported_positions(place: &Place) -> Vec<i64> {
    let records = exported_records(place).into_iter();
    let mut positions = Vec::from_iter(records.map(|one| one["position"].as_i64().unwrap()));
    positions.sort_unstable();
    positions
}

#[track_caller]
pub fn await_json(place: &Place, path: &str, wanted: impl Fn(&Value) -> bool) -> Value {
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
    write_gaps(second);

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

    // A standalone gateway passes the requests on. Leaders may still change, so they are repeated.
    let (front, rest) = gateway_of(&cluster);
    let _gateway =
        Running::spawn_until(front.command(SKEP).arg("gateway"), "the gateway is running");
    let expect = |status, (found, text): (u16, String)| (found == status).then_some(()).ok_or(text);
    eventually(|| expect(202, front.ask("POST", &format!("{LIST}/file/enable"), "")));
    await_gaps(&front, [2, 0]);
    await_json(first, LIST, |_| {
        let stored = std::fs::read(first.data().join("partitions/1.file.checkpoint"));
        String::from_utf8_lossy(&stored.unwrap_or_default()).contains("[20,21,20,")
    });
    let path = "/v2/exporters/file/acknowledgement";
    for (body, status) in [
        ("{}", 400),
        (r#"{"gapIds":[20,4]}"#, 409),
        (r#"{"gapIds":[3]}"#, 204),
    ] {
        eventually(|| expect(status, request(rest, "POST", path, body)));
    }
    await_gaps(&front, [1, 1]);
    eventually(|| {
        let (_, text) = request(rest, "GET", "/v2/brokers", "");
        let is_listed = text.contains(r#""gaps":[{"id":20,"from":20,"to":21}]"#);
        is_listed.then_some(()).ok_or(text)
    });
}

#[test]
fn exporter_is_disabled_enabled_replayed_and_deleted() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "500ms");
    export_files(&mut place);
    export_all_types(&mut place);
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

    // Earlier gaps do not fail a replay.
    write_gaps(&place);
    let broker = place.start();
    place.skep(&["exporters", "enable", "file"]);
    await_json(&place, LIST, |it| {
        it[0]["partitions"][0]["position"].as_i64() >= Some(last)
    });
    assert!(exported_positions(&place).starts_with(&Vec::from_iter(1..=last)));
    let text = place.skep(&["exporters", "replay", "file", "--from", &from, "--wait"]);
    assert!(text.contains(": completed"), "{text}");
    let has_alarms = |count| {
        let metric = r#"skep_exporter_unacknowledged_gaps{exporter="file",partition="1"}"#;
        place
            .get("/metrics")
            .1
            .contains(&format!("{metric} {count}"))
    };
    assert!(has_alarms(2));
    let text = place.skep(&["exporters", "acknowledge", "file"]);
    assert!(text.contains("2 gaps acknowledged"), "{text}");
    assert!(has_alarms(0));
    broker.kill();
    let broker = place.start();
    await_gaps(&place, [0, 2]);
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
    place.unset(VALUE_TYPES);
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
    let listed = await_json(&place, LIST, |it| it[0]["partitions"][0].is_object());
    assert_ne!(listed[0]["partitions"][0]["lagRecords"], 0);
    let no_lag = r#"skep_exporter_lag_records{exporter="es",partition="1"} 0"#;
    assert!(!place.get("/metrics").1.contains(no_lag));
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
