//! Exporters with a collector whose answers the test scripts.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use prost::Message;
use skep_config::{OtlpProtocol, Secret, TracesConfig};
use skep_exporter::{Exported, Exporter};
use skep_protocol::trace::{RecordSpan, Sampler, TraceContext};
use skep_protocol::{
    Hierarchy, JobIntent, Key, OperationReference, PartitionId, Position, Record, RecordType,
    Tenant, values,
};

use skep_traces::limits::{QUEUE_BYTES_MAX, REQUEST_BYTES_MAX};
use skep_traces::otlp::{
    ExportRequest, ExportResponse, PartialSuccess, RpcStatus, ScopeSpans, Span,
};
use skep_traces::{Origin, TraceExporter, TraceSink};

const ORIGIN: Origin = Origin {
    cluster: "test",
    node_id: 0,
};

fn config(url: &str) -> TracesConfig {
    TracesConfig {
        protocol: OtlpProtocol::HttpProtobuf,
        url: Secret::new(url),
        url_variable: "THE_ENDPOINT".to_owned(),
        headers: vec![("authorization".to_owned(), Secret::new("Bearer secret"))],
        timeout: Duration::from_secs(600),
        is_compressed: false,
        authorities: None,
        client_identity: None,
        resource: Vec::new(),
        sampler: Sampler::new(1.0, true),
    }
}

struct Setup {
    listener: TcpListener,
    exporter: TraceExporter,
    _sink: TraceSink,
}

/// A request that waits for its answer.
struct Received {
    connection: TcpStream,
    spans: Vec<Span>,
}

impl Setup {
    fn new() -> Setup {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/secret", listener.local_addr().unwrap());
        let sink = TraceSink::start(&config(&url), ORIGIN).unwrap();
        Setup {
            listener,
            exporter: sink.exporter(),
            _sink: sink,
        }
    }

    /// Exports failed attempts, whose texts quote a variable.
    fn export(&mut self, count: u64) {
        let job = values::Job {
            element_id: "pay".into(),
            job_type: "secret".into(),
            error_message: "secret".to_owned(),
            error_code: "secret".to_owned(),
            business_id: "secret".to_owned(),
            variables: r#"{"card":"secret"}"#.to_owned(),
            ..Default::default()
        };
        let span = RecordSpan {
            context: TraceContext {
                trace_low: 1,
                span_id: 2,
                ..Default::default()
            },
            parent_id: 0,
            started_at: 9,
        };
        let record = Record {
            record_type: RecordType::Event,
            intent: JobIntent::Failed.into(),
            key: Key(1),
            source_position: Position::NONE,
            operation_reference: OperationReference::NONE,
            actor: None,
            tenant: Tenant::default(),
            hierarchy: Hierarchy {
                span: Some(Box::new(span)),
                ..Default::default()
            },
            rejection: None,
            value: job.into(),
        };
        let exported = Exported {
            partition: PartitionId(1),
            position: Position(1),
            timestamp: 5,
            record: &record,
            hidden: None,
        };
        (0..count).for_each(|_| self.exporter.export(&exported).unwrap());
        self.exporter.flush().unwrap();
    }

    fn receive(&self) -> Received {
        let (connection, _) = self.listener.accept().unwrap();
        let mut reader = BufReader::new(&connection);
        let lines = reader.by_ref().lines().map(Result::unwrap);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        assert!(head.contains(&"authorization: Bearer secret".to_owned()));
        let mut lines = head.iter();
        let length = lines.find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.unwrap().parse().unwrap()];
        reader.read_exact(&mut body).unwrap();
        let request = ExportRequest::decode(&body[..]).unwrap();
        let spans = &request.resource_spans[0].scope_spans;
        assert!(spans.len() < REQUEST_BYTES_MAX + 100);
        let spans = ScopeSpans::decode(&spans[..]).unwrap().spans;
        Received { connection, spans }
    }

    /// Waits until the outage is as wanted, and returns it.
    fn await_outage(&mut self, is_wanted: impl Fn(&str) -> bool) -> String {
        loop {
            self.exporter.flush().unwrap();
            let outage = self.exporter.outage().unwrap_or_default();
            if is_wanted(&outage) {
                return outage;
            }
            std::thread::yield_now();
        }
    }
}

impl Received {
    fn answer(mut self, status: &str, body: &[u8]) -> Vec<Span> {
        let length = body.len();
        let head =
            format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n");
        let response = [head.as_bytes(), body].concat();
        self.connection.write_all(&response).unwrap();
        self.spans
    }
}

#[test]
fn span_has_no_text_of_a_variable_and_ends_after_its_start() {
    let mut setup = Setup::new();
    setup.export(1);
    let span = setup.receive().answer("200 OK", b"").remove(0);
    assert!(!format!("{span:?}").contains("secret"), "{span:?}");
    assert_eq!(span.name, "job pay");
    assert_eq!(span.status.unwrap().message, "FAILED");
    assert_eq!(span.trace_id, 1u128.to_be_bytes());
    assert_eq!(span.parent_span_id, [0u8; 0]);
    assert_eq!(span.start_time_unix_nano, 9_000_000);
    assert_eq!(span.end_time_unix_nano, 9_000_000);
}

#[test]
fn unavailable_collector_gets_the_request_again() {
    let mut setup = Setup::new();
    setup.export(3);
    let first = setup.receive().answer("503 Service Unavailable", b"");
    setup.await_outage(|outage| outage.contains("503"));
    assert_eq!(setup.receive().answer("200 OK", b""), first);
    setup.await_outage(str::is_empty);
    assert_eq!(setup.exporter.take_skipped(), 0);
}

#[test]
fn closed_connection_is_replaced_without_an_outage() {
    let mut setup = Setup::new();
    setup.export(3);
    let first = setup.receive().spans;
    let second = setup.receive();
    setup.exporter.flush().unwrap();
    assert_eq!(setup.exporter.outage(), None);
    assert_eq!(second.answer("200 OK", b""), first);
}

#[test]
fn refused_spans_are_counted_and_no_secret_is_shown() {
    let mut setup = Setup::new();
    let refusal = RpcStatus {
        message: "unknown\ntoken secret".to_owned(),
    };
    let partial_success = PartialSuccess {
        rejected_spans: 2,
        error_message: "too old".to_owned(),
    };
    let partial = ExportResponse { partial_success }.encode_to_vec();
    let cases = [
        ("401 Unauthorized", refusal.encode_to_vec(), "401", 5),
        ("200 OK", partial, "too old", 2),
        ("200 OK\r\ncontent-type: text/html", vec![], "web page", 5),
    ];
    for (status, body, reason, dropped) in cases {
        setup.export(5);
        setup.receive().answer(status, &body);
        let outage = setup.await_outage(|outage| outage.contains(reason));
        assert!(outage.contains("127.0.0.1") && outage.contains("THE_ENDPOINT"));
        assert!(!outage.contains("secret") && !outage.contains('\n'));
        // The sender takes the next request when it has counted the last.
        setup.export(1);
        assert_eq!(setup.receive().answer("200 OK", b"").len(), 1);
        assert_eq!(setup.exporter.take_skipped(), dropped);
    }
}

#[test]
fn silent_collector_fills_only_the_queue() {
    let mut setup = Setup::new();
    let count = QUEUE_BYTES_MAX as u64 / 100;
    setup.export(count);
    assert!(setup.exporter.outage().unwrap().contains("dropped"));
    let kept = count - setup.exporter.take_skipped();
    let mut delivered = Vec::new();
    while (delivered.len() as u64) < kept {
        delivered.extend(setup.receive().answer("200 OK", b""));
    }
    assert_eq!(delivered.len() as u64, kept);
    assert!(delivered.len() * delivered[0].encoded_len() <= QUEUE_BYTES_MAX);
    setup.await_outage(str::is_empty);
}

#[test]
fn invalid_url_or_certificate_is_named_at_the_start() {
    let error = |config| TraceSink::start(&config, ORIGIN).err().unwrap().to_string();
    let of_url = error(config("http://a b/secret"));
    assert!(of_url.starts_with("THE_ENDPOINT") && !of_url.contains("secret"));
    let of_file = error(TracesConfig {
        authorities: Some("missing.pem".into()),
        ..config("https://127.0.0.1")
    });
    assert!(of_file.contains("missing.pem"), "{of_file}");
}
