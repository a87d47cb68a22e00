//! The exporter against a real OpenSearch, and against a stand-in for what needs plugins.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod arguments;
mod contents;
mod faults;
mod opensearch;
mod retention;
#[path = "../../../exporter/tests/integration/samples/mod.rs"]
mod samples;
mod server;
mod stand_in;

use skep_config::{ExporterConfig, ExporterKind, SearchConfig, Source};
use skep_exporter::{Exported, Exporter, SinkPosition};
use skep_opensearch::{SearchExporter, SearchSink};
use skep_protocol::values::Variable;
use skep_protocol::*;

const OPENSEARCH: &str = "io.camunda.zeebe.exporter.opensearch.OpensearchExporter";
const ELASTICSEARCH: &str = "io.camunda.zeebe.exporter.ElasticsearchExporter";
const ALL: &str = "includeEnabledRecords: true, index.optimizeModeEnabled: false, index.command: true, index.job: true";
const ORIGINAL: TimelineName = TimelineName { number: 1, id: 0xa };
/// 2023-11-14T22:13:20Z
const TIME: i64 = 1_700_000_000_000;

fn source(class: &str, url: &str, args: &str) -> Source {
    let yaml = format!(
        "camunda.data.exporters.search: {{class-name: {class}, args: {{url: '{url}', {args}}}}}"
    );
    Source::new("test.yaml", &yaml, []).unwrap()
}

fn config(class: &str, url: &str, args: &str) -> SearchConfig {
    match ExporterConfig::from_source(&source(class, url, args))
        .unwrap()
        .remove(0)
        .kind
    {
        ExporterKind::Search(config) => *config,
        other => panic!("{other:?}"),
    }
}

fn open_as(class: &str, url: &str, args: &str) -> Result<SearchExporter, String> {
    let sink = SearchSink::new(&config(class, url, args), "orders", "8.10.0")
        .map_err(|error| error.to_string())?;
    let mut exporter = sink.exporter(PartitionId(1));
    exporter.open(None).map_err(|error| error.to_string())?;
    exporter.set_timeline(ORIGINAL);
    Ok(exporter)
}

fn open(url: &str, args: &str) -> SearchExporter {
    open_as(OPENSEARCH, url, args).unwrap()
}

fn record(intent: impl Into<Intent>, value: impl Into<RecordValue>) -> Record {
    let intent = intent.into();
    Record {
        record_type: if intent.is_event() {
            RecordType::Event
        } else {
            RecordType::Command
        },
        intent,
        key: Key(7),
        source_position: Position::NONE,
        operation_reference: OperationReference::NONE,
        actor: None,
        tenant: Tenant::default(),
        hierarchy: Hierarchy::default(),
        rejection: None,
        value: value.into(),
    }
}

fn variable(name: &str, value: &str) -> Record {
    record(
        VariableIntent::Created,
        Variable {
            name: name.into(),
            value: value.into(),
            ..Variable::default()
        },
    )
}

fn variables(count: usize) -> Vec<Record> {
    vec![variable("a", "1"); count]
}

fn all_samples() -> Vec<Record> {
    samples::all()
        .into_iter()
        .map(|(intent, value)| record(intent, value))
        .collect()
}

/// Exports and flushes records at consecutive positions.
fn export(exporter: &mut SearchExporter, first: i64, records: &[Record]) -> Result<(), String> {
    for (position, record) in (first..).map(Position).zip(records) {
        if exporter.needs(record.record_type, record.intent) == Need::All {
            exporter
                .export(&Exported {
                    partition: PartitionId(1),
                    position,
                    timestamp: TIME,
                    record,
                    hidden: None,
                })
                .unwrap();
        }
        exporter.set_position(SinkPosition {
            timeline: ORIGINAL.id,
            position,
            time: TIME,
        });
    }
    exporter
        .flush()
        .map(drop)
        .map_err(|error| error.to_string())
}

fn reopen(exporter: &mut SearchExporter) -> Option<i64> {
    exporter.open(None).unwrap();
    exporter.state().claim.map(|at| at.complete.0)
}

#[track_caller]
fn assert_fails<T>(result: Result<T, impl ToString>, part: &str) {
    let error = result.err().expect("an error").to_string();
    assert!(
        error.contains(part) && !error.contains("hunter2"),
        "{error}"
    );
}
