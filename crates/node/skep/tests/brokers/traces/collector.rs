//! Traces at the OpenTelemetry Collector's own receiver.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use skep_tls::testkit::Authority;

use super::scenario::{Scenario, Span, eventually};
use super::status;
use crate::common::cluster::Cluster;
use crate::common::{Place, Running, free_port, orders, repository};

const OTLP: &str = "OTEL_EXPORTER_OTLP";

/// The program of `tests/otlp`. It requires the header `api-key`.
struct Receiver {
    /// The variables by which a broker reaches it.
    settings: Vec<(String, String)>,
    spans: PathBuf,
    _process: Running,
}

impl Receiver {
    fn start(directory: &Path, protocol: &str, has_tls: bool) -> Receiver {
        let (port, spans) = (free_port(), directory.join("spans.jsonl"));
        let mut command = Command::new(repository().join(".tools/bin/otlp-receiver"));
        let flag = protocol.trim_end_matches("/protobuf");
        command.arg(format!("-{flag}={port}"));
        command.args(["-api-key=the key", "-out"]).arg(&spans);
        let mut settings = vec![
            ("PROTOCOL", protocol.to_owned()),
            ("HEADERS", "api-key=the%20key".to_owned()),
            ("ENDPOINT", format!("http://127.0.0.1:{port}")),
        ];
        if has_tls {
            let authority = Authority::new("collector");
            let files = authority.sign(directory, "127.0.0.1");
            command.arg("-certificate").arg(files.certificate);
            command.arg("-key").arg(files.key);
            let trusted = authority.file(directory, "authority.pem");
            settings.extend([
                ("CERTIFICATE", trusted.display().to_string()),
                ("COMPRESSION", "gzip".to_owned()),
                ("ENDPOINT", format!("https://127.0.0.1:{port}")),
            ]);
        }
        let named = |(name, value)| (format!("{OTLP}_{name}"), value);
        Receiver {
            settings: settings.into_iter().map(named).collect(),
            spans,
            _process: Running::spawn_until(&mut command, "ready for spans"),
        }
    }

    fn connect(&self, place: &mut Place) {
        place.variables.extend(self.settings.iter().cloned());
        place.set("OTEL_SERVICE_NAME", "orders");
    }

    fn spans(&self) -> Vec<Span> {
        let text = std::fs::read_to_string(&self.spans).unwrap();
        let mut found = Vec::new();
        for line in text.split_inclusive('\n').filter(|it| it.ends_with('\n')) {
            let service = r#"{"key":"service.name","value":{"stringValue":"orders"}}"#;
            assert!(line.contains(service), "{line}");
            let request: Value = serde_json::from_str(line).unwrap();
            let spans = &request["resourceSpans"][0]["scopeSpans"][0]["spans"];
            found.extend(spans.as_array().unwrap().iter().map(span));
        }
        found
    }
}

fn span(json: &Value) -> Span {
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let field = |name: &str| text(&json[name]).unwrap_or_default();
    Span {
        trace: field("traceId"),
        id: field("spanId"),
        parent: field("parentSpanId"),
        name: field("name"),
        start: field("startTimeUnixNano").parse().unwrap(),
        end: field("endTimeUnixNano").parse().unwrap(),
        error: text(&json["status"]["message"]).filter(|_| json["status"]["code"] == 2),
        link: text(&json["links"][0]["spanId"]),
        text: json.to_string(),
    }
}

#[test]
#[ignore = "needs the OTLP receiver, which ./test campaign installs"]
fn trace_leads_to_the_worker_across_a_failover() {
    for (protocol, has_tls) in [("grpc", true), ("http/protobuf", true), ("grpc", false)] {
        let mut cluster = Cluster::new(3, 1, 3);
        let receiver = Receiver::start(cluster.places[0].directory.path(), protocol, has_tls);
        for place in &mut cluster.places {
            place.serve_rest();
            receiver.connect(place);
        }
        let mut brokers = cluster.start();
        let led = cluster.await_topology(0, |topology| topology.leader(1).is_some());
        let leader = led.leader(1).unwrap();
        let other = (leader + 1) % 3;
        let place = &cluster.places[other];
        let scenario = Scenario::begin(place);
        brokers.remove(leader).kill();
        cluster.await_topology(other, |now| now.leader(1).is_some_and(|it| it != leader));
        scenario.finish(place, || receiver.spans());
    }
}

#[test]
#[ignore = "needs the OTLP receiver, which ./test campaign installs"]
fn refused_spans_are_counted_and_reported() {
    for protocol in ["grpc", "http/protobuf"] {
        let mut place = Place::without_store(1);
        let receiver = Receiver::start(place.directory.path(), protocol, false);
        receiver.connect(&mut place);
        place.set(&format!("{OTLP}_HEADERS"), "api-key=mistaken");
        let mut broker = place.start();
        orders::deploy(&place);
        orders::create(&place, 1);
        let line = broker.line("spans cannot be sent");
        assert!(line.contains("wrong api-key"), "{line}");
        // The starts of the instance and its start event.
        let dropped = r#"skep_exporter_rejected_records_total{exporter="traces",partition="1"} 2"#;
        eventually("the dropped spans are counted", || {
            place.get("/actuator/prometheus").1.contains(dropped)
        });
        assert!(status(&place).to_string().contains("wrong api-key"));
        assert_eq!(receiver.spans(), []);
    }
}
