//! What an exporter costs the broker, how far its sink lags, and memory during an outage.
//!
//! CPU time is counted until the sink has caught up, so that a slow sink does not look cheap.

use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use clap::ValueEnum;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::time::sleep;

use crate::ExportersArguments;
use crate::broker::{Broker, Place};
use crate::clients::Clients;
use crate::content::TASK;
use crate::failure::Failure;
use crate::table::{Figures, Table};
use crate::traffic::Traffic;

/// Interval between samples. The lag is overestimated by up to this much.
const SAMPLE: Duration = Duration::from_millis(100);
/// Timeout for a sink to start or to catch up.
const TIMEOUT: Duration = Duration::from_secs(600);

/// An exporter and its settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Exporter {
    /// No exporter
    None,
    /// PostgreSQL
    Postgres,
    /// OpenSearch with the default selection, the records that Optimize reads
    Opensearch,
    /// OpenSearch with all events that are enabled by default, and those of jobs
    OpensearchAll,
    /// Traces of all instances, over HTTP; needs `tests/install-tools otlp`
    Traces,
    /// Kafka with all records
    Kafka,
    /// Kafka with events only, as in the sample configuration of the community's exporter
    KafkaEvents,
    /// A webhook with all records
    Webhook,
    /// A webhook with the events of incidents
    WebhookIncidents,
}

/// A server of `tests/serve-sink`; killed when dropped.
struct Sink {
    kind: &'static str,
    /// Ends the server and its children at once.
    signal: Signal,
    /// What it logs when it has started.
    ready: &'static str,
    port: u16,
    directory: PathBuf,
    child: Option<Child>,
}

impl Sink {
    fn new(
        place: &Place,
        kind: &'static str,
        signal: Signal,
        ready: &'static str,
    ) -> Result<Sink, Failure> {
        Ok(Sink {
            kind,
            signal,
            ready,
            // Kafka needs the next one too.
            port: skep_ports::free_port_block(2)
                .map_err(|error| Failure::io("find free ports", error))?,
            directory: place.file(kind),
            child: None,
        })
    }

    /// Starts the server unless it runs.
    async fn start(&mut self) -> Result<(), Failure> {
        if self.child.is_some() {
            return Ok(());
        }
        let failed = |error| Failure::io("run tests/serve-sink from the repository's root", error);
        let path = self.directory.with_extension("log");
        let log = File::create(&path).map_err(failed)?;
        let mut command = Command::new("tests/serve-sink");
        command
            .arg(self.kind)
            .arg(&self.directory)
            .arg(self.port.to_string());
        command.stdout(log.try_clone().map_err(failed)?).stderr(log);
        let child = self.child.insert(command.spawn().map_err(failed)?);
        let begun = Instant::now();
        loop {
            let has_ended = child.try_wait().map_err(failed)?.is_some();
            let log = std::fs::read_to_string(&path).map_err(failed)?;
            if has_ended || begun.elapsed() > TIMEOUT {
                return Err(Failure::Program(format!(
                    "{} did not start:\n{log}",
                    self.kind
                )));
            }
            if log.contains(self.ready) {
                return Ok(());
            }
            sleep(SAMPLE).await;
        }
    }

    fn kill(&mut self) {
        if let Some(mut child) = self.child.take()
            && matches!(child.try_wait(), Ok(None))
            && kill_process(Pid::from_child(&child), self.signal).is_ok()
        {
            let _ = child.wait();
        }
    }
}

impl Drop for Sink {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Runs the measurement.
pub async fn measure(arguments: &ExportersArguments) -> Result<Table, Failure> {
    let servers = Place::new(&arguments.broker)?;
    let mut postgres = Sink::new(&servers, "postgresql", Signal::QUIT, "ready to accept")?;
    let mut search = Sink::new(&servers, "opensearch", Signal::KILL, "into cluster_state")?;
    let mut collector = Sink::new(&servers, "otlp", Signal::KILL, "ready for spans")?;
    let mut kafka = Sink::new(&servers, "kafka", Signal::KILL, "Kafka Server started")?;
    let mut webhook = Sink::new(&servers, "webhook", Signal::KILL, "listening")?;
    let mut table = Table::default();
    let runs = (0..arguments.runs).flat_map(|_| &arguments.exporter);
    for (run, &exporter) in runs.enumerate() {
        let mut place = Place::new(&arguments.broker)?;
        let mut sink = match exporter {
            Exporter::None => None,
            Exporter::Traces => Some(&mut collector),
            Exporter::Postgres => Some(&mut postgres),
            Exporter::Opensearch | Exporter::OpensearchAll => Some(&mut search),
            Exporter::Kafka | Exporter::KafkaEvents => Some(&mut kafka),
            Exporter::Webhook | Exporter::WebhookIncidents => Some(&mut webhook),
        };
        if let Some(sink) = &mut sink {
            sink.start().await?;
            configure(&mut place, exporter, sink.port, &format!("run{run}"));
        }
        let name = exporter.to_possible_value().expect("none is skipped");
        table.add(name.get_name(), run_once(arguments, &place, sink).await?);
    }
    Ok(table)
}

/// Adds the exporter, with a schema, an index prefix or a topic of this name.
fn configure(place: &mut Place, exporter: Exporter, port: u16, name: &str) {
    match exporter {
        Exporter::Traces => place.set(
            "OTEL_EXPORTER_OTLP_ENDPOINT",
            &format!("http://127.0.0.1:{port}"),
        ),
        Exporter::Kafka | Exporter::KafkaEvents => {
            place.set(
                "CAMUNDA_DATA_EXPORTERS_SINK_CLASSNAME",
                "io.zeebe.exporters.kafka.KafkaExporter",
            );
            place.set(
                "CAMUNDA_DATA_EXPORTERS_SINK_ARGS_PRODUCER_SERVERS",
                &format!("127.0.0.1:{port}"),
            );
            place.set(
                "CAMUNDA_DATA_EXPORTERS_SINK_ARGS_RECORDS_DEFAULTS_TOPIC",
                name,
            );
            if exporter == Exporter::KafkaEvents {
                place.set(
                    "CAMUNDA_DATA_EXPORTERS_SINK_ARGS_RECORDS_DEFAULTS_TYPE",
                    "event",
                );
            }
        }
        Exporter::Webhook | Exporter::WebhookIncidents => {
            place.set("CAMUNDA_DATA_EXPORTERS_SINK_CLASSNAME", "WebhookExporter");
            place.set(
                "CAMUNDA_DATA_EXPORTERS_SINK_ARGS_URL",
                &format!("http://127.0.0.1:{port}/"),
            );
            place.set(
                "CAMUNDA_DATA_EXPORTERS_SINK_ARGS_SECRET",
                "whsec_Zm9yIG1lYXN1cmVtZW50cywgbm8gc2VjcmV0",
            );
            if exporter == Exporter::WebhookIncidents {
                place.set("CAMUNDA_DATA_EXPORTERS_SINK_ARGS_RECORDTYPES", "EVENT");
                place.set("CAMUNDA_DATA_EXPORTERS_SINK_ARGS_VALUETYPES", "INCIDENT");
            }
        }
        _ => configure_database(place, exporter, port, name),
    }
}

fn configure_database(place: &mut Place, exporter: Exporter, port: u16, name: &str) {
    let (class, url) = if exporter == Exporter::Postgres {
        place.set("CAMUNDA_DATA_EXPORTERS_SINK_ARGS_SCHEMA", name);
        let url =
            format!("postgresql://skep:sink-secret@127.0.0.1:{port}/postgres?sslmode=disable");
        ("PostgresExporter", url)
    } else {
        place.set("CAMUNDA_DATA_EXPORTERS_SINK_ARGS_INDEX_PREFIX", name);
        place.set("CAMUNDA_DATA_EXPORTERS_SINK_ARGS_BULK_DELAY", "1");
        let class = "io.camunda.zeebe.exporter.opensearch.OpensearchExporter";
        (class, format!("http://127.0.0.1:{port}"))
    };
    place.set("CAMUNDA_DATA_EXPORTERS_SINK_CLASSNAME", class);
    place.set("CAMUNDA_DATA_EXPORTERS_SINK_ARGS_URL", &url);
    if exporter == Exporter::OpensearchAll {
        place.set(
            "CAMUNDA_DATA_EXPORTERS_SINK_ARGS_INCLUDEENABLEDRECORDS",
            "true",
        );
        place.set(
            "CAMUNDA_DATA_EXPORTERS_SINK_ARGS_INDEX_OPTIMIZEMODEENABLED",
            "false",
        );
        place.set("CAMUNDA_DATA_EXPORTERS_SINK_ARGS_INDEX_JOB", "true");
    }
}

async fn run_once(
    arguments: &ExportersArguments,
    place: &Place,
    sink: Option<&mut Sink>,
) -> Result<Figures, Failure> {
    let (broker, _) = place.start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    clients.deploy(TASK, arguments.broker.partitions).await?;
    let time = Duration::from_secs(arguments.seconds);
    let warm_up = Traffic::at_rate(&clients, arguments.rate, 1);
    sleep(time / 4).await;
    warm_up.end().await?;
    catch_up(place).await?;

    let mut down = sink.filter(|_| arguments.outage);
    if let Some(sink) = &mut down {
        sink.kill();
    }
    let cpu = broker.cpu()?;
    let traffic = Traffic::at_rate(&clients, arguments.rate, 1);
    let mut figures = observe(place, &broker, time).await?;
    let latencies = traffic.end().await?.latencies.remove(0);
    if let Some(sink) = down {
        sink.start().await?;
    }
    let catching_up = catch_up(place).await?;
    let count = latencies.len() as f64;
    figures.extend([
        ("peak memory, MB", broker.memory()?.1),
        ("catch-up, s", catching_up.as_secs_f64()),
        ("instances/s", count / time.as_secs_f64()),
        ("p99, ms", latencies.value_at_quantile(0.99) as f64 / 1e3),
        ("CPU, us", (broker.cpu()? - cpu).as_secs_f64() * 1e6 / count),
    ]);
    Ok(figures)
}

/// Samples memory and lag: the time since the last sample whose records are all in the sink.
async fn observe(place: &Place, broker: &Broker, time: Duration) -> Result<Figures, Failure> {
    let begun = Instant::now();
    let (mut samples, mut lags, mut memory) = (Vec::new(), Vec::new(), Vec::new());
    while begun.elapsed() < time {
        let now = Sample::take(place)?;
        samples.push(now.clone());
        let covered = samples.iter().rfind(|earlier| now.covers(earlier));
        lags.push(now.at - covered.map_or(begun, |sample| sample.at));
        memory.push(broker.memory()?.0);
        sleep(SAMPLE).await;
    }
    lags.sort();
    let last = lags.len() - 1;
    Ok(vec![
        ("median lag, s", lags[last / 2].as_secs_f64()),
        ("highest lag, s", lags[last].as_secs_f64()),
        ("memory halfway, MB", memory[last / 2]),
        ("at the end, MB", memory[last]),
    ])
}

/// Waits until the sink has all that is committed now.
async fn catch_up(place: &Place) -> Result<Duration, Failure> {
    let target = Sample::take(place)?;
    while !Sample::take(place)?.covers(&target) {
        if target.at.elapsed() > TIMEOUT {
            let report = place.manage("GET", "/actuator/exporters", "")?;
            return Err(Failure::Program(format!(
                "the sink does not catch up: {report}"
            )));
        }
        sleep(SAMPLE).await;
    }
    Ok(target.at.elapsed())
}

/// The progress of the exporter, if there is one.
#[derive(Clone)]
struct Sample {
    at: Instant,
    /// Partition, exported position and committed position.
    partitions: Vec<[i64; 3]>,
}

impl Sample {
    fn take(place: &Place) -> Result<Sample, Failure> {
        let at = Instant::now();
        let body = place.manage("GET", "/actuator/exporters", "")?;
        let read = |partition: &Value| {
            let [id, position, lag] =
                ["partitionId", "position", "lagRecords"].map(|name| partition[name].as_i64());
            Some([id?, position?, position? + lag.unwrap_or(0)])
        };
        let partitions = match serde_json::from_str::<Vec<Value>>(&body).as_deref() {
            Ok([]) => Some(Vec::new()),
            Ok([one]) if one["unreportedPartitions"][0].is_null() => one["partitions"]
                .as_array()
                .and_then(|all| all.iter().map(read).collect()),
            _ => None,
        };
        let mut partitions = partitions.ok_or_else(|| {
            Failure::Program(format!("the exporter's progress is incomplete: {body}"))
        })?;
        partitions.sort_unstable();
        Ok(Sample { at, partitions })
    }

    fn covers(&self, earlier: &Sample) -> bool {
        let mut pairs = self.partitions.iter().zip(&earlier.partitions);
        pairs.all(|([_, exported, _], [_, _, committed])| exported >= committed)
    }
}
