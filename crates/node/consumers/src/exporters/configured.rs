//! Creates exporters from their configuration.

use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use skep_config::{BrokerConfig, ExporterKind, FileExporterConfig};
use skep_data_dir::lock_within;
use skep_exporter::file::{FileExporter, FileOptions};
use skep_exporter::{ExportError, Filter, SinkKind, Source, Worker};

use skep_opensearch::SearchSink;
use skep_protocol::{TimelineName, ValueType};
use skep_push::kafka::KafkaSink;
use skep_push::webhook::WebhookSink;
use skep_push::{ArgumentError, Origin, PushExporter, PushSink};
use skep_system::clock::now_ms;
use skep_traces::TraceSink;

use crate::error::StartError;

/// How long to wait for the lock of an exporter's directory, which a broker that is being killed
/// may still hold.
const LOCK_TIMEOUT: Duration = Duration::from_secs(3);

/// The version of Zeebe whose form the records have. Consumers choose by it how to read them.
const RECORDS_VERSION: &str = "8.10.0";

/// The environment variable of a broker that has restarted itself for a restore or a change of role.
pub const RESTARTED: &str = "SKEP_RESTARTED";

/// An exporter, for all partitions.
pub(super) struct Configured {
    pub id: String,
    sink: Sink,
    hidden_variables: Vec<String>,
}

enum Sink {
    File {
        config: FileExporterConfig,
        filter: Box<Filter>,
        _lock: Option<File>,
    },
    Search(Box<SearchSink>, Duration),
    Traces(TraceSink),
    Push(Box<dyn PushSink>, Duration),
    /// It reads the index, not the log.
    Rows,
}

impl Configured {
    /// Checks the configuration and locks directories. It contacts no sink.
    pub fn all(config: &BrokerConfig) -> Result<Vec<Configured>, StartError> {
        let each = config.exporters.iter().map(|exporter| {
            let id = exporter.id.clone();
            let refused = |reason| StartError::Configuration {
                id: id.clone(),
                reason,
            };
            let sink = match &exporter.kind {
                ExporterKind::File(file) => files(file, refused)?,
                ExporterKind::Search(search) => {
                    let sink = SearchSink::new(search, &config.cluster_name, RECORDS_VERSION);
                    let sink = sink.map_err(|error| refused(error.to_string()))?;
                    Sink::Search(Box::new(sink), search.flush_interval)
                }
                ExporterKind::Traces(traces) => {
                    let origin = skep_traces::Origin {
                        cluster: &config.cluster_name,
                        node_id: config.node_id,
                    };
                    let sink = TraceSink::start(traces, origin);
                    Sink::Traces(sink.map_err(|error| refused(error.to_string()))?)
                }
                ExporterKind::Kafka(kafka) => {
                    push(KafkaSink::new(kafka), kafka.flush_interval, &id)?
                }
                ExporterKind::Webhook(hook) => {
                    push(WebhookSink::new(hook), hook.flush_interval, &id)?
                }
                ExporterKind::Postgres(_) => Sink::Rows,
            };
            let hidden_variables = exporter.hidden_variables.clone();
            Ok(Configured {
                id,
                sink,
                hidden_variables,
            })
        });
        each.collect()
    }

    /// How the sink stores what it gets.
    pub const fn kind(&self) -> SinkKind {
        match self.sink {
            Sink::File { .. } => SinkKind::Files,
            Sink::Search(..) => SinkKind::Records,
            Sink::Push(..) => SinkKind::Stream,
            Sink::Traces(_) => SinkKind::Telemetry,
            Sink::Rows => SinkKind::Rows,
        }
    }

    /// Whether it reads the log, and not the index.
    pub const fn reads_log(&self) -> bool {
        !matches!(self.sink, Sink::Rows)
    }

    /// The worker of a partition; `None` for an exporter of rows.
    pub fn worker(
        &self,
        source: Source,
        timeline: Arc<Mutex<TimelineName>>,
    ) -> Option<Result<Worker, ExportError>> {
        let worker = match &self.sink {
            Sink::File { config, filter, .. } => {
                let exporter = FileExporter::new(FileOptions {
                    directory: config
                        .directory
                        .join(format!("partition-{}", source.partition)),
                    file_bytes_max: config.file_bytes_max,
                    files_max: config.files_max,
                    series: now_ms(),
                    broker_version: RECORDS_VERSION,
                    timeline,
                });
                Worker::new(
                    source,
                    Box::new(exporter),
                    Filter::clone(filter),
                    config.flush_interval,
                )
            }
            Sink::Search(sink, interval) => {
                let exporter = Box::new(sink.exporter(source.partition));
                Worker::new(source, exporter, all_value_types(), *interval)
            }
            Sink::Traces(sink) => {
                let interval = skep_traces::limits::FLUSH_INTERVAL;
                Worker::new(
                    source,
                    Box::new(sink.exporter()),
                    Filter::default(),
                    interval,
                )
            }
            Sink::Push(sink, interval) => {
                let origin = Origin {
                    exporter: self.id.clone(),
                    partition: source.partition,
                    broker_version: RECORDS_VERSION,
                    timeline,
                };
                let exporter = PushExporter::new(origin, sink.destination(source.partition));
                Worker::new(
                    source,
                    Box::new(exporter),
                    PushExporter::filter(),
                    *interval,
                )
            }
            Sink::Rows => return None,
        };
        Some(worker.map(|worker| worker.hiding(&self.hidden_variables)))
    }
}

/// Turns traces off, with a warning, if the `OTEL_` variables name an unusable URL or file.
pub fn drop_unusable_traces(config: &mut BrokerConfig) {
    config.exporters.retain(|exporter| match &exporter.kind {
        ExporterKind::Traces(traces) => TraceSink::check(traces)
            .inspect_err(|error| tracing::warn!("no traces are sent: {error}"))
            .is_ok(),
        _ => true,
    });
}

fn push(
    sink: Result<impl PushSink + 'static, ArgumentError>,
    interval: Duration,
    id: &str,
) -> Result<Sink, StartError> {
    let id = id.to_owned();
    let sink = sink.map_err(|source| StartError::Argument { id, source })?;
    Ok(Sink::Push(Box::new(sink), interval))
}

fn files(
    config: &FileExporterConfig,
    refused: impl Fn(String) -> StartError,
) -> Result<Sink, StartError> {
    let filter = Filter::of_names(&config.record_types, &config.value_types)
        .map_err(|error| refused(error.to_string()))?;
    let path = config.directory.join("exporter.lock");
    let lock = match create_lock(&config.directory, &path) {
        // The configuration has worked, so this is a failed sink, which must not end a recovery.
        Err(reason) if std::env::var_os(RESTARTED).is_some() => {
            tracing::warn!(
                reason,
                "an exporter's directory is unusable; it is not locked until the next start"
            );
            None
        }
        created => Some(created.map_err(&refused)?),
    };
    if let Some(lock) = &lock {
        lock_within(lock, LOCK_TIMEOUT).map_err(|error| {
            refused(format!(
                "lock {}: {error}. If another broker writes there, choose another directory with args.directory",
                path.display()
            ))
        })?;
    }
    Ok(Sink::File {
        config: config.clone(),
        filter: Box::new(filter),
        _lock: lock,
    })
}

fn create_lock(directory: &Path, path: &Path) -> Result<File, String> {
    let shown = directory.display();
    std::fs::create_dir_all(directory).map_err(|error| {
        format!(
            "the directory {shown} cannot be created: {error}. Choose another with args.directory"
        )
    })?;
    File::create(path).map_err(|error| format!("create {}: {error}", path.display()))
}

/// For a sink that has its own selection, which may include the types that are off by default.
fn all_value_types() -> Filter {
    let names = Vec::from_iter(ValueType::ALL.iter().map(|it| it.name().to_owned()));
    Filter::of_names(&[], &names).expect("these are the names of value types")
}
