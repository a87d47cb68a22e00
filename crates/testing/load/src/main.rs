//! The load generator: starts real brokers, puts them under load like clients do, and reports the
//! measurements.
//!
//! It starts instances with one service task and completes their jobs over gRPC, or over REST if
//! asked to, on the same machine. Latencies are measured from the time at which an instance *should* have started (open
//! loop). So a broker that stalls is charged for every instance that had to wait, and not only for
//! the one in progress (no coordinated omission).
//!
//! **Absent on purpose**: any knowledge of the broker's internals. It is observed through `/proc`,
//! its metrics and its files.

mod access;
mod backups;
mod beside;
mod bring_up;
mod broker;
mod chart;
mod clients;
mod content;
mod copies;
mod cost;
mod directory;
mod exporters;
mod failover;
mod failure;
mod fill;
mod history;
mod journal;
mod large;
mod links;
mod order;
mod overload;
mod pinned;
mod report;
mod rest;
mod restore;
mod rewind;
mod rounds;
mod s3;
mod scale;
mod shapes;
mod soak;
mod standby;
mod startup;
mod stolen;
mod table;
mod throughput;
mod traffic;
mod waiting;
mod waits;
mod window;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Parser, Subcommand, ValueEnum};

use crate::failure::Failure;
use crate::report::Report;
use crate::table::Table;

/// Measures a broker: throughput, latency, memory, log, backup and restore.
#[derive(Debug, Parser)]
#[command(name = "skep-load", version, after_help = AFTER_HELP)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

const AFTER_HELP: &str = "\
Examples:
  skep-load throughput                         instances per second, latencies, memory, log bytes
  skep-load throughput --api rest              the same over HTTP/1.1 and JSON
  skep-load throughput --against FILE          the same for two programs, in alternating runs
  skep-load cost --brokers 3 --against FILE    packets, bytes and CPU time of realistic instances
  skep-load overload --pinned --partitions 1   goodput at up to five times the capacity
  skep-load soak --rate 2000                   whether memory, disk use and latency level off
  skep-load backup --gigabytes 1               backup and restore of 1 GB of state under load
  skep-load restore --gigabytes 10             backup and restore of 10 GB, without load
  skep-load bring-up --brokers 3               a broker has lost its data: time until it has caught up
  skep-load scale --brokers 3 --partitions 1   a replica of 1 GB moves, and partitions are added
  skep-load shapes                             processes of other shapes: many tasks, calls, decisions, messages
  skep-load large                              very large requests and processes, and how long others wait
  skep-load beside                             how long commands take beside backups and compaction
  skep-load beside --s3                        the same with encrypted backups to S3 over TLS
  skep-load journal --instances 600000         the continuous backup, and the restore of its log
  skep-load waits                              searches for job types, messages and timers in a million instances
  skep-load rewind --brokers 3                 10,000 of a million instances are rewound beside other work
  skep-load startup                            time from start to ready, memory of an idle broker
  skep-load throughput --brokers 3             the same with three replicas of every partition
  skep-load failover --brokers 3               a leader is killed: time until its partition accepts commands
  skep-load standby --gigabytes 5              a standby's lag and CPU time, switchovers and promotions
  skep-load exporters                          CPU time and lag with databases, Kafka and webhooks

Every command starts its own brokers in a temporary directory below --directory. Let nothing else
run meanwhile.
Exit codes: 0 measured, 1 the broker or a client failed, 2 wrong arguments.";

#[derive(Debug, Subcommand)]
enum Command {
    /// Throughput, latency and memory at given rates and at saturation, with CPU time, thread
    /// switches, syncs, commits and log bytes per instance: median and range of several runs.
    Throughput(ThroughputArguments),
    /// The cost of instances with ten tasks and distinct variables, with the continuous backup: CPU
    /// time, wake-ups, traffic between brokers, log and archive. It needs `ss`.
    Cost(cost::Arguments),
    /// The figures of `throughput` and disk use for each interval of a long run, with continuous backup and a
    /// retention of minutes.
    Soak(SoakArguments),
    /// Completions and the latency of accepted requests at up to five times the capacity.
    Overload(OverloadArguments),
    /// Backups of a large state under load: first, unchanged, after 1 % has changed; then its loss
    /// and its restore.
    Backup(BackupArguments),
    /// Backup of a large state without load, then its loss and its restore.
    Restore(RestoreArguments),
    /// What commands feel of background work: their latencies without it, and beside a first backup,
    /// the next one, their deletion, compaction, or verification.
    Beside(BesideArguments),
    /// The continuous backup: what it stores for an instance, how much work would be lost with all
    /// brokers, and the restore of its log.
    Journal(JournalArguments),
    /// Completed instances per second of processes of several shapes.
    Shapes(ShapesArguments),
    /// Very large requests and processes: what each item costs, and how long other clients of the
    /// same partition wait.
    Large(LargeArguments),
    /// CPU time of the searches for job types, messages and timers, while many instances wait.
    Waits(waits::Arguments),
    /// The history of realistic orders: size, searches, backups after a change of leader, and restores.
    History(history::Arguments),
    /// Many waiting instances with 5 kB each: memory, a restart, new work, and backup and restore
    /// compared with tar and zstd.
    Waiting(waiting::Arguments),
    /// A rewind of a hundredth of many waiting instances: previews, duration, and the rate of other work.
    Rewind(rewind::Arguments),
    /// Time from start to ready and memory, without load.
    Startup(BrokerArguments),
    /// A broker has lost its data, or was away: time until it has caught up, and what that costs the
    /// others.
    BringUp(BringUpArguments),
    /// A broker is replaced, a leader removed, and partitions are added: durations and latencies.
    Scale(scale::Arguments),
    /// Time from the loss of a leader until its partition accepts commands again.
    Failover(FailoverArguments),
    /// A standby with as many brokers as its primary: its lag and CPU time, the clients' pause in a
    /// switchover, and the time from a promotion to the first command.
    Standby(StandbyArguments),
    /// The broker's CPU time and memory and the sink's lag with each exporter, in alternating runs.
    /// Run it in the repository, after `tests/install-tools sinks`.
    Exporters(ExportersArguments),
}

/// Which broker, and where.
#[derive(Debug, Clone, Args)]
struct BrokerArguments {
    /// The program under test
    #[arg(long, value_name = "FILE", default_value = "target/dist/skep")]
    program: PathBuf,
    /// Partitions of the broker
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=64))]
    partitions: u32,
    /// Brokers on this machine; each keeps a replica of every partition
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=7))]
    brokers: u32,
    /// Where data and backups are kept during the run; a disk, not memory
    #[arg(long, value_name = "DIR", default_value = ".")]
    directory: PathBuf,
    /// Run the brokers on the first processor and the clients on the second, which makes latencies
    /// steady (needs `taskset` and `chrt`)
    #[arg(long)]
    pinned: bool,
    /// Print one JSON object instead of a table
    #[arg(long)]
    json: bool,
}

/// How clients speak to the broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Api {
    /// HTTP/2 and Protocol Buffers
    Grpc,
    /// HTTP/1.1 and JSON
    Rest,
}

#[derive(Debug, Clone, Args)]
struct ThroughputArguments {
    #[command(flatten)]
    broker: BrokerArguments,
    /// The API over which instances are started and jobs are done
    #[arg(long, value_enum, default_value_t = Api::Grpc)]
    api: Api,
    /// Seconds of each measurement, after a warm-up of a quarter of it
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// Runs of each program, each with new brokers
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=1000))]
    runs: u32,
    /// Another program to measure, in alternating runs; can be repeated
    #[arg(long, value_name = "FILE")]
    against: Vec<PathBuf>,
    /// How clients of `--program` authenticate in alternating runs, separated by commas. Unless
    /// access is open, they have 1,000 tenants and 10,000 authorizations
    #[arg(long, default_value = "open", value_delimiter = ',', conflicts_with_all = ["api", "waiting"])]
    access: Vec<access::Access>,
    /// Instances per second of each open loop, separated by commas; without a value, there is none
    #[arg(long, default_value = "200,1000", num_args = 0..=1, value_delimiter = ',', value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: Vec<u32>,
    /// Instances under way in each closed loop, likewise
    #[arg(long, default_value = "256", num_args = 0..=1, value_delimiter = ',', value_parser = clap::value_parser!(u32).range(1..=100_000))]
    in_flight: Vec<u32>,
    /// Service tasks of the process, one after the other
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1000))]
    tasks: u32,
    /// Size of a variable that each instance starts with, and that workers do not fetch
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u32).range(..=1_000_000))]
    payload_bytes: u32,
    /// Write a chart of latency against load to this SVG file
    #[arg(long, value_name = "FILE")]
    chart: Option<PathBuf>,
    /// Waiting instances that are started before the measurement
    #[arg(long, default_value_t = 0)]
    waiting: u64,
}

#[derive(Debug, Clone, Args)]
struct SoakArguments {
    #[command(flatten)]
    broker: BrokerArguments,
    /// Instances per second
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// Seconds of the whole run
    #[arg(long, default_value_t = 1800, value_parser = clap::value_parser!(u64).range(1..=604_800))]
    seconds: u64,
    /// Seconds of each row
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    interval: u64,
    /// Measure the capacity first, and run at this percentage of it
    #[arg(long, conflicts_with = "rate", value_parser = clap::value_parser!(u32).range(1..=100))]
    percent: Option<u32>,
    /// What instances do
    #[arg(long, value_enum, default_value = "starts")]
    flow: content::Flow,
    /// Restart a broker at the start of each row but the first; never broker 0, which has the clients
    #[arg(long)]
    restarts: bool,
}

#[derive(Debug, Clone, Args)]
struct OverloadArguments {
    #[command(flatten)]
    broker: BrokerArguments,
    /// Seconds at each load, after five seconds of transition
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// What instances do before their five tasks, separated by commas
    #[arg(long, default_value = "starts,messages", value_delimiter = ',')]
    flow: Vec<content::Flow>,
    /// Enable the continuous backup
    #[arg(long)]
    continuous: bool,
    /// Write a chart of goodput against offered load to this SVG file
    #[arg(long, value_name = "FILE")]
    chart: Option<PathBuf>,
}

#[derive(Debug, Clone, Args)]
struct ShapesArguments {
    #[command(flatten)]
    broker: BrokerArguments,
    /// Seconds of each measurement, after a warm-up of a quarter of it
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// Instances under way at once
    #[arg(long, default_value_t = 128, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    in_flight: u32,
}

#[derive(Debug, Clone, Args)]
struct LargeArguments {
    /// The program under test
    #[arg(long, value_name = "FILE", default_value = "target/dist/skep")]
    program: PathBuf,
    /// Brokers on this machine; each keeps a replica of the only partition
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=7))]
    brokers: u32,
    /// Where data is kept during the run; a disk, not memory
    #[arg(long, value_name = "DIR", default_value = ".")]
    directory: PathBuf,
    /// Print one JSON object instead of a table
    #[arg(long)]
    json: bool,
    /// Instances per second that others start meanwhile
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// Measure only the rows with this text in their name, such as "loop" or "messages"
    #[arg(long, value_name = "TEXT")]
    only: Option<String>,
    /// Measure only sizes up to this number
    #[arg(long, value_name = "SIZE")]
    up_to: Option<usize>,
}

impl LargeArguments {
    /// One partition, so that all clients use the busy one.
    fn broker(&self) -> BrokerArguments {
        BrokerArguments {
            program: self.program.clone(),
            partitions: 1,
            brokers: self.brokers,
            directory: self.directory.clone(),
            pinned: false,
            json: self.json,
        }
    }
}

#[derive(Debug, Clone, Args)]
struct BackupArguments {
    #[command(flatten)]
    broker: BrokerArguments,
    /// Size of the state that waits, in GB of variables
    #[arg(long, default_value_t = 1.0)]
    gigabytes: f64,
    /// Instances per second that run while backups are taken
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// Number of comparisons of latencies with and without a running backup
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u32).range(1..=1000))]
    rounds: u32,
}

#[derive(Debug, Clone, Args)]
struct RestoreArguments {
    #[command(flatten)]
    broker: BrokerArguments,
    /// Size of the state, in GB of variables that hardly compress
    #[arg(long, default_value_t = 10.0)]
    gigabytes: f64,
    /// Variables of each instance, in bytes
    #[arg(long, default_value_t = 20_000, value_parser = clap::value_parser!(u32).range(100..=1_000_000))]
    document_bytes: u32,
}

#[derive(Debug, Clone, Args)]
struct BesideArguments {
    #[command(flatten)]
    broker: BrokerArguments,
    /// Size of the state that waits, in GB of variables that hardly compress
    #[arg(long, default_value_t = 1.0)]
    gigabytes: f64,
    /// Variables of each instance that waits, in bytes
    #[arg(long, default_value_t = 2_000, value_parser = clap::value_parser!(u32).range(100..=1_000_000))]
    document_bytes: u32,
    /// Instances per second that run meanwhile
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// How often all kinds of work are measured, one after the other
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=1000))]
    rounds: u32,
    /// Keep the filled state in this directory, and begin with it the next time
    #[arg(long, value_name = "DIR")]
    state: Option<PathBuf>,
    /// Back up with encryption and over TLS to an S3 server in this program, which keeps the objects
    /// in memory and takes hardly any processor time (needs `chrt`)
    #[arg(long)]
    s3: bool,
    /// Measure beside the reading back of backups, in place of the other kinds of work
    #[arg(long)]
    verification: bool,
    /// Measure only beside backups that follow one taken without load, which takes minutes less
    #[arg(long, conflicts_with = "verification")]
    next_backups: bool,
    /// Measure only beside one first backup
    #[arg(long, conflicts_with_all = ["verification", "next_backups", "rounds"])]
    first_backup: bool,
    /// Seconds of load before the first measurement, in which the broker reads its files for the
    /// first time and merges what is left over
    #[arg(long, value_name = "SECONDS", default_value_t = 45)]
    warm_up: u64,
}

#[derive(Debug, Clone, Args)]
struct JournalArguments {
    #[command(flatten)]
    broker: BrokerArguments,

    /// Instances in the log [default: an hour at 1,000 per second]
    #[arg(long, default_value_t = 3_600_000, hide_default_value = true, value_parser = clap::value_parser!(u64).range(1_000..))]
    instances: u64,

    /// Instances per second
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
}

#[derive(Debug, Clone, Args)]
struct FailoverArguments {
    #[command(flatten)]
    broker: BrokerArguments,
    /// Number of leaders to kill, one after the other
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u32).range(1..=1000))]
    rounds: u32,
}

#[derive(Debug, Clone, Args)]
struct BringUpArguments {
    #[command(flatten)]
    broker: BrokerArguments,
    /// Size of the state that waits, in GB of variables
    #[arg(long, default_value_t = 1.0)]
    gigabytes: f64,
    /// Variables of each instance that waits, in bytes
    #[arg(long, default_value_t = 2_000, value_parser = clap::value_parser!(u32).range(100..=1_000_000))]
    document_bytes: u32,
    /// Instances per second that run meanwhile
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// How often the broker catches up
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1000))]
    rounds: u32,
    /// The broker keeps its data, and is suspended while that much state is added in each round
    #[arg(long)]
    by_log: bool,
}

#[derive(Debug, Clone, Args)]
struct StandbyArguments {
    #[command(flatten)]
    broker: BrokerArguments,
    /// Size of the state that waits, in GB of variables that hardly compress
    #[arg(long, default_value_t = 0.1)]
    gigabytes: f64,
    /// Variables of each instance that waits, in bytes
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(100..=1_000_000))]
    document_bytes: u32,
    /// Instances per second
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// Seconds in which lag and CPU time are measured
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// Seconds of load before each measurement, after the standby has caught up
    #[arg(long, value_name = "SECONDS", default_value_t = 9, value_parser = clap::value_parser!(u64).range(..=3600))]
    warm_up: u64,
    /// Number of switchovers, and of promotions
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=1000))]
    rounds: u32,
}

#[derive(Debug, Clone, Args)]
struct ExportersArguments {
    #[command(flatten)]
    broker: BrokerArguments,
    /// The exporters to compare, separated by commas
    #[arg(
        long,
        default_value = "none,postgres,opensearch",
        value_delimiter = ','
    )]
    exporter: Vec<exporters::Exporter>,
    /// Instances per second
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// Seconds of each measurement, after a warm-up of a quarter of it
    #[arg(long, default_value_t = 12, value_parser = clap::value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// Runs with each exporter, each with new brokers
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=1000))]
    runs: u32,
    /// Kill the sink before each measurement, and let it catch up afterwards
    #[arg(long)]
    outage: bool,
}

impl Command {
    fn broker(&self) -> BrokerArguments {
        match self {
            Command::Throughput(ThroughputArguments { broker, .. })
            | Command::Soak(SoakArguments { broker, .. })
            | Command::Overload(OverloadArguments { broker, .. })
            | Command::Backup(BackupArguments { broker, .. })
            | Command::Restore(RestoreArguments { broker, .. })
            | Command::Beside(BesideArguments { broker, .. })
            | Command::Journal(JournalArguments { broker, .. })
            | Command::Shapes(ShapesArguments { broker, .. })
            | Command::BringUp(BringUpArguments { broker, .. })
            | Command::Scale(scale::Arguments { broker, .. })
            | Command::Failover(FailoverArguments { broker, .. })
            | Command::Standby(StandbyArguments { broker, .. })
            | Command::Exporters(ExportersArguments { broker, .. })
            | Command::Cost(cost::Arguments { broker, .. })
            | Command::History(history::Arguments { broker, .. })
            | Command::Waiting(waiting::Arguments { broker, .. })
            | Command::Rewind(rewind::Arguments { broker, .. })
            | Command::Waits(waits::Arguments { broker, .. })
            | Command::Startup(broker) => broker.clone(),
            Command::Large(arguments) => arguments.broker(),
        }
    }
}

fn main() -> ExitCode {
    match run(Cli::parse().command) {
        Ok(results) => {
            print!("{results}");
            ExitCode::SUCCESS
        }
        Err(failure) => {
            eprintln!("error: {failure}");
            ExitCode::FAILURE
        }
    }
}

/// Runs a measurement, and returns the text of its results.
fn run(command: Command) -> Result<String, Failure> {
    let BrokerArguments { pinned, json, .. } = command.broker();
    let report = |report: Report| if json { report.json() } else { report.table() };
    let table = |table: Table| if json { table.json() } else { table.markdown() };
    if pinned {
        // Before there are other threads, which follow this one.
        pinned::move_clients()?;
    }
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .map_err(|error| Failure::io("start the async runtime", error))?;
    runtime.block_on(async {
        match command {
            Command::Throughput(arguments) => throughput::measure(&arguments).await.map(table),
            Command::Cost(arguments) => cost::measure(&arguments).await.map(table),
            Command::Exporters(arguments) => exporters::measure(&arguments).await.map(table),
            Command::Soak(arguments) => soak::measure(&arguments).await.map(table),
            Command::Overload(arguments) => overload::measure(&arguments).await.map(table),
            Command::Backup(arguments) => backups::measure(&arguments).await.map(report),
            Command::Restore(arguments) => restore::measure(&arguments).await.map(report),
            Command::Beside(arguments) => beside::measure(&arguments).await.map(report),
            Command::Journal(arguments) => journal::measure(&arguments).await.map(report),
            Command::Shapes(arguments) => shapes::measure(&arguments).await.map(report),
            Command::History(arguments) => history::measure(&arguments).await.map(report),
            Command::Waiting(arguments) => waiting::measure(&arguments).await.map(report),
            Command::Rewind(arguments) => rewind::measure(&arguments).await.map(report),
            Command::Waits(arguments) => waits::measure(&arguments).await.map(report),
            Command::Startup(arguments) => startup::measure(&arguments).await.map(report),
            Command::Standby(arguments) => standby::measure(&arguments).await.map(report),
            Command::Large(arguments) => large::measure(&arguments).await.map(report),
            Command::BringUp(arguments) => bring_up::measure(&arguments).await.map(report),
            Command::Scale(arguments) => scale::measure(&arguments).await.map(report),
            Command::Failover(arguments) => failover::measure(&arguments).await.map(report),
        }
    })
}
