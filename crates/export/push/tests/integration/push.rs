//! The exporter against a destination in memory.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::sync::Arc;

use antidote::Mutex;
use serde_json::Value;
use skep_exporter::{ExportError, Exported, Exporter};
use skep_protocol::values::Variable;
use skep_protocol::*;
use skep_push::{Batch, BatchLimits, Destination, Origin, PushExporter, SendError};

#[derive(Default)]
struct Sink {
    records: Vec<Value>,
    bytes_max: usize,
    /// Requests that it still accepts.
    quota: usize,
    refusals: usize,
    /// Requests that find their connection closed.
    disconnects: usize,
}

type Shared = Arc<Mutex<Sink>>;

struct Client(Shared);

impl Destination for Client {
    fn stream(&self, _: RecordType, _: Intent) -> Option<usize> {
        Some(0)
    }

    fn limits(&self) -> BatchLimits {
        BatchLimits {
            records: 10,
            bytes: 1 << 20,
        }
    }

    fn connect(&mut self) -> Result<(), SendError> {
        Ok(())
    }

    fn send(&mut self, _: usize, batch: Batch<'_>) -> Result<(), SendError> {
        let mut sink = self.0.lock();
        if let Some(left) = sink.disconnects.checked_sub(1) {
            sink.disconnects = left;
            return Err(SendError::Disconnected("closed".into()));
        }
        if batch.joined().len() > sink.bytes_max {
            sink.refusals += 1;
            return Err(SendError::TooLarge("413".into()));
        }
        let quota = sink.quota.checked_sub(1);
        sink.quota = quota.ok_or(SendError::Failed("429".into()))?;
        let array = [b"[", batch.joined(), b"]"].concat();
        let records: Vec<Value> = serde_json::from_slice(&array).unwrap();
        assert_eq!(records.len(), batch.records().len());
        sink.records.extend(records);
        Ok(())
    }
}

fn exporter(bytes_max: usize) -> (PushExporter, Shared) {
    let sink = Arc::new(Mutex::new(Sink {
        bytes_max,
        quota: usize::MAX,
        ..Sink::default()
    }));
    let origin = Origin {
        exporter: "test".into(),
        partition: PartitionId(1),
        broker_version: "8.10.0",
        timeline: Arc::new(Mutex::new(TimelineName { number: 1, id: 0xa })),
    };
    (
        PushExporter::new(origin, Box::new(Client(sink.clone()))),
        sink,
    )
}

/// Exports variables with values of these sizes, as a worker does after a start or a failure.
fn run(exporter: &mut PushExporter, sizes: &[usize]) -> Result<(), ExportError> {
    exporter.open(None)?;
    exporter.flush()?;
    for (position, size) in (1..).zip(sizes) {
        let variable = Variable {
            name: "note".into(),
            value: format!("\"{}\"", "é".repeat(size / 2)),
            ..Variable::default()
        };
        let record = Record {
            record_type: RecordType::Event,
            intent: VariableIntent::Created.into(),
            key: Key(7),
            source_position: Position::NONE,
            operation_reference: OperationReference::NONE,
            actor: None,
            tenant: Tenant::default(),
            hierarchy: Hierarchy::default(),
            rejection: None,
            value: variable.into(),
        };
        exporter.export(&Exported {
            partition: PartitionId(1),
            position: Position(position),
            timestamp: 5,
            record: &record,
            hidden: None,
        })?;
    }
    exporter.flush().map(drop)
}

fn assert_each_once(sink: &Shared, count: i64) {
    let records = &sink.lock().records;
    let positions = records.iter().map(|one| one["position"].as_i64().unwrap());
    assert_eq!(Vec::from_iter(positions), Vec::from_iter(1..=count));
}

#[test]
fn large_batch_is_split_and_the_limit_is_remembered() {
    let (mut exporter, sink) = exporter(4000);
    run(&mut exporter, &[10; 100]).unwrap();
    assert_each_once(&sink, 100);
    assert_eq!(sink.lock().refusals, 1);
    assert_eq!(exporter.take_skipped(), 0);
}

#[test]
fn oversized_record_is_reduced_as_far_as_necessary() {
    for (bytes_max, size) in [(9000, 2 << 20), (2000, 3000), (550, 3000)] {
        let (mut exporter, sink) = exporter(bytes_max);
        run(&mut exporter, &[2, size, 2]).unwrap();
        assert_each_once(&sink, 3);
        let has_value = bytes_max > 550;
        assert_eq!(exporter.take_skipped(), if has_value { 1 } else { 3 });
        let record = &sink.lock().records[1];
        assert_eq!(record["reduced"], true);
        assert_eq!(record["timelineId"], "000000000000000a");
        assert_eq!(record["value"]["name"] == "note", has_value);
        assert_eq!(record["value"]["value"] == "null", has_value);
    }
}

#[test]
fn sink_that_refuses_every_size_loses_nothing() {
    let (mut exporter, sink) = exporter(0);
    let error = run(&mut exporter, &[10; 20]).unwrap_err().to_string();
    assert!(error.ends_with("bytes is too large: 413"), "{error}");
    sink.lock().bytes_max = usize::MAX;
    sink.lock().quota = 2;
    run(&mut exporter, &[10; 20]).unwrap();
    assert_each_once(&sink, 20);
    assert_eq!(exporter.take_skipped(), 0);
}

#[test]
fn sink_that_accepts_one_request_at_a_time_gets_everything() {
    let (mut exporter, sink) = exporter(usize::MAX);
    for attempt in 1..=4 {
        sink.lock().quota = 1;
        assert_eq!(run(&mut exporter, &[10; 35]).is_ok(), attempt == 4);
    }
    assert_each_once(&sink, 35);
    // A replay after the flush is sent again.
    sink.lock().quota = 4;
    run(&mut exporter, &[10; 35]).unwrap();
    assert_eq!(sink.lock().records.len(), 70);
}

#[test]
fn other_records_at_acknowledged_positions_are_sent() {
    let (mut exporter, sink) = exporter(usize::MAX);
    sink.lock().quota = 1;
    run(&mut exporter, &[10; 20]).unwrap_err();
    sink.lock().quota = 2;
    run(&mut exporter, &[12; 20]).unwrap();
    assert_eq!(sink.lock().records.len(), 30);
}

#[test]
fn one_closed_connection_is_no_failure() {
    let (mut exporter, sink) = exporter(usize::MAX);
    sink.lock().disconnects = 2;
    run(&mut exporter, &[10; 20]).unwrap_err();
    sink.lock().disconnects = 1;
    run(&mut exporter, &[10; 20]).unwrap();
    assert_each_once(&sink, 20);
}
