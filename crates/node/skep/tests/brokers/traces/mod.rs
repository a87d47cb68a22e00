//! Traces of real brokers, across a restart, a restore and an outage of the collector.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

mod collector;
mod scenario;

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use prost::Message;
use serde_json::Value;
use skep_traces::otlp::{ExportRequest, ScopeSpans};

use self::scenario::{Scenario, Span, eventually};
use crate::common::{Place, free_port, orders};

/// Accepts OTLP over HTTP, and keeps the spans.
fn serve(port: u16) -> Arc<Mutex<Vec<Span>>> {
    let listener = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let spans = Arc::<Mutex<Vec<Span>>>::default();
    let kept = Arc::clone(&spans);
    std::thread::spawn(move || {
        for connection in listener.incoming() {
            // A broker can be killed during a request.
            let _ = connection.and_then(|connection| receive(&connection, &kept));
        }
    });
    spans
}

fn receive(mut connection: &TcpStream, spans: &Mutex<Vec<Span>>) -> std::io::Result<()> {
    let mut reader = BufReader::new(connection);
    let lines = reader.by_ref().lines().map_while(Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let mut lines = head.iter();
    let Some(length) = lines.find_map(|line| line.strip_prefix("content-length: ")) else {
        return Ok(());
    };
    assert_eq!(head[0], "POST /v1/traces HTTP/1.1");
    assert!(head.contains(&"content-type: application/x-protobuf".to_owned()));
    let mut body = vec![0; length.parse().unwrap()];
    reader.read_exact(&mut body)?;
    let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    for resource in ExportRequest::decode(&body[..]).unwrap().resource_spans {
        let scope = ScopeSpans::decode(&resource.scope_spans[..]).unwrap();
        let decoded = scope.spans.iter().map(|span| Span {
            trace: hex(&span.trace_id),
            id: hex(&span.span_id),
            parent: hex(&span.parent_span_id),
            name: span.name.clone(),
            start: span.start_time_unix_nano,
            end: span.end_time_unix_nano,
            error: span.status.as_ref().map(|status| status.message.clone()),
            link: span.links.first().map(|link| hex(&link.span_id)),
            text: format!("{span:?}"),
        });
        spans.lock().unwrap().extend(decoded);
    }
    connection.write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n")
}

/// The status of the exporter on partition 1.
fn status(place: &Place) -> Value {
    let all: Value = serde_json::from_str(&place.get("/actuator/exporters").1).unwrap();
    all[0]["partitions"][0].clone()
}

#[test]
fn trace_survives_a_restart_and_an_outage_holds_no_log() {
    let (mut place, port) = (Place::without_store(1), free_port());
    place.serve_rest();
    let endpoint = format!("http://127.0.0.1:{port}");
    place.set("OTEL_EXPORTER_OTLP_ENDPOINT", &endpoint);
    let mut broker = place.start();

    orders::deploy(&place);
    let before = status(&place)["position"].as_i64();
    eventually("the outage is shown", || {
        orders::create(&place, 1);
        status(&place).to_string().contains("cannot be reached")
    });
    broker.line("spans cannot be sent");
    let replay = [
        "exporters",
        "replay",
        "traces",
        "--from=2020-01-01T00:00:00Z",
    ];
    assert!(place.fails(&replay).1.contains("Traces cannot be replayed"));
    let position = || status(&place)["position"].as_i64();
    let failing = position().max(before);
    orders::create(&place, 1);
    eventually("the position advances", || position() > failing);

    let spans = serve(port);
    broker.line("the collector accepts spans again");
    let scenario = Scenario::begin(&place);
    eventually("the outage ends", || status(&place)["failure"].is_null());
    let has_start = |spans: &[Span]| spans.iter().any(|span| span.name == "start caller");
    eventually("a running instance has a span", || {
        has_start(&spans.lock().unwrap())
    });
    broker.kill();
    let _broker = place.start();
    scenario.finish(&place, || spans.lock().unwrap().clone());
}

#[test]
fn trace_continues_after_a_restore_without_a_gap() {
    let (mut place, port) = (Place::new(1), free_port());
    place.serve_rest();
    let endpoint = format!("http://127.0.0.1:{port}");
    place.set("OTEL_EXPORTER_OTLP_ENDPOINT", &endpoint);
    let spans = serve(port);
    let broker = place.start();
    let scenario = Scenario::begin(&place);
    place.take_backup(1);
    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    place.skep(&["restore", "--backupId=1"]);
    let _broker = place.start();
    scenario.finish(&place, || spans.lock().unwrap().clone());
    assert_eq!(status(&place)["gaps"], serde_json::json!([]));
}

#[test]
fn unusable_otel_variables_only_cause_a_warning() {
    for (name, value) in [
        ("OTEL_TRACES_SAMPLER", "xray"),
        ("OTEL_EXPORTER_OTLP_CERTIFICATE", "missing.pem"),
    ] {
        let mut place = Place::new(1);
        place.set(
            "OTEL_EXPORTER_OTLP_ENDPOINT",
            &format!("https://127.0.0.1:{}", crate::common::free_port()),
        );
        place.set(name, value);
        place.skep(&["backup", "check-store"]);
        assert!(place.start().line("no traces are sent").contains(name));
    }
}
