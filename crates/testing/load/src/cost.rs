//! What a realistic instance costs a cluster, for one program or for several in alternating runs.
//!
//! Instances start at random moments at all gateways, and each task has one worker. A run counts
//! from the first start to the last completion.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, ValueEnum};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tonic::Status;

use crate::BrokerArguments;
use crate::broker::{Broker, Place};
use crate::clients::Clients;
use crate::directory::bytes_below;
use crate::failure::Failure;
use crate::links::Sent;
use crate::order::{self, PROCESS, TASKS, Waits};
use crate::report::latencies;
use crate::stolen::Stolen;
use crate::table::{Figures, Table};

/// Longer than the interval of the log archive.
const ARCHIVED_AFTER: Duration = Duration::from_secs(7);
/// If no instance ends for so long, the run has failed.
const PATIENCE: Duration = Duration::from_mins(1);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

#[derive(Debug, Clone, Args)]
pub struct Arguments {
    #[command(flatten)]
    pub broker: BrokerArguments,
    /// The workloads, separated by commas
    #[arg(long, default_value = "typical,order", value_delimiter = ',')]
    workload: Vec<Workload>,
    /// Instances per second [default: 50 typical ones, or 40 orders]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: Option<u32>,
    /// Seconds in which instances start
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..=86_400))]
    seconds: u32,
    /// Runs of each program, each with new brokers
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=1000))]
    runs: u32,
    /// Another program to measure, in alternating runs; can be repeated
    #[arg(long, value_name = "FILE")]
    against: Vec<PathBuf>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Workload {
    /// Ten tasks, two timers of 1 s, and 0.5 kB of variables
    Typical,
    /// Ten tasks, a message, a timer of 16 s, and 10 kB of variables
    Order,
}

impl Workload {
    /// Its name, its waits, the size of its variables, and its default rate.
    const fn definition(self) -> (&'static str, Waits, usize, u32) {
        let (name, first, second, bytes, rate) = match self {
            Workload::Typical => ("typical", Some(1), 1, 0, 50),
            Workload::Order => ("order", None, order::TIMER_SECONDS, order::BYTES, 40),
        };
        (name, Waits { first, second }, bytes, rate)
    }
}

/// The number of an instance whose last job was completed, or a failed call.
type Ended = Result<u64, Status>;

/// Runs the measurement.
pub async fn measure(arguments: &Arguments) -> Result<Table, Failure> {
    let mut table = Table::default();
    let programs = || std::iter::once(&arguments.broker.program).chain(&arguments.against);
    for &workload in &arguments.workload {
        for program in (0..arguments.runs).flat_map(|_| programs()) {
            let row = format!("{}, {}", workload.definition().0, program.display());
            table.add(&row, run(arguments, program, workload).await?);
        }
    }
    Ok(table)
}

async fn run(
    arguments: &Arguments,
    program: &Path,
    workload: Workload,
) -> Result<Figures, Failure> {
    let (_, waits, bytes, rate) = workload.definition();
    let (place, broker, gateways) = start(arguments, program, waits).await?;
    let at = |turn: u64| gateways[turn as usize % gateways.len()].clone();
    let (end, mut ended) = mpsc::unbounded_channel::<Ended>();
    let mut tasks = JoinSet::new();
    for task in 0..TASKS {
        tasks.spawn(work(at(task), task, waits, end.clone()));
    }
    let before = Counters::read(&place, &broker)?;
    let rate = arguments.rate.unwrap_or(rate);
    let planned = plan(rate, u64::from(rate) * u64::from(arguments.seconds));
    let (starts, gateways) = (planned.clone(), gateways.clone());
    tasks.spawn(async move {
        for (number, time) in (0..).zip(starts) {
            sleep_until(time).await;
            let clients = gateways[number as usize % gateways.len()].clone();
            tokio::spawn(begin(clients, number, bytes, end.clone()));
        }
    });
    let timers = Duration::from_secs(u64::from(waits.first.unwrap_or(0) + waits.second));
    let (mut latencies, mut minutes) = (latencies(), 0);
    while latencies.len() < planned.len() as u64 {
        let Ok(Some(number)) = timeout(PATIENCE, ended.recv()).await else {
            let message = format!("no instance has ended within {PATIENCE:?}");
            return Err(Failure::Program(message));
        };
        let number = number.map_err(Failure::call("run an instance"))?;
        let latency = planned[number as usize].elapsed().saturating_sub(timers);
        latencies.saturating_record(latency.as_micros() as u64);
        if planned[0].elapsed() >= Duration::from_mins(minutes + 5) {
            minutes += 5;
            eprintln!("  after {minutes} minutes: {:.0} MB", broker.memory()?.0);
        }
    }
    let count = planned.len() as f64;
    // Above the capacity, the backlog makes the run longer than planned.
    let busy = planned[0].elapsed().saturating_sub(timers);
    let mut figures = Counters::read(&place, &broker)?.since(&before, count);
    let steal = before.stolen.percent_since()?;
    sleep(ARCHIVED_AFTER).await;
    let archive = bytes_below(&place.file("backups/journal"))? as f64;
    let millis = |quantile| latencies.value_at_quantile(quantile) as f64 / 1e3;
    figures.extend([
        ("archive, kB", archive / 1e3 / count),
        ("tasks/s", count * TASKS as f64 / busy.as_secs_f64()),
        ("p50, ms", millis(0.5)),
        ("p99, ms", millis(0.99)),
        ("memory, MB", broker.memory()?.0),
        ("steal, %", steal),
    ]);
    broker.kill()?;
    Ok(figures)
}

/// Starts new brokers, and deploys the process.
async fn start(
    arguments: &Arguments,
    program: &Path,
    waits: Waits,
) -> Result<(Place, Broker, Vec<Clients>), Failure> {
    let mut place = Place::new(&BrokerArguments {
        program: program.to_owned(),
        ..arguments.broker.clone()
    })?;
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    let (broker, _) = place.start()?;
    let mut gateways = Vec::new();
    for number in 0..broker.count() {
        gateways.push(Clients::connect(&place.gateway_of(number)).await?);
    }
    order::deploy(&gateways[0], waits, arguments.broker.partitions).await?;
    Ok((place, broker, gateways))
}

/// The times of the starts: a Poisson process, and the same in every run.
fn plan(rate: u32, count: u64) -> Vec<Instant> {
    let next = |time: &mut Instant, number: u64| {
        let uniform = ((order::random(("start", number)) >> 11) + 1) as f64 / (1_u64 << 53) as f64;
        *time += Duration::from_secs_f64(uniform.ln().abs() / f64::from(rate));
        Some(*time)
    };
    (0..count).scan(Instant::now(), next).collect()
}

async fn begin(clients: Clients, number: u64, bytes: usize, end: mpsc::UnboundedSender<Ended>) {
    let variables = order::variables(number, bytes);
    if let Err(status) = order::insist(|| clients.start(number, PROCESS, variables.clone())).await {
        // The receiver is gone when the run has failed already.
        let _ = end.send(Err(status));
    }
}

/// The worker of one task. As Zeebe's clients do, it polls again while its jobs are completed.
async fn work(clients: Clients, task: u64, waits: Waits, end: mpsc::UnboundedSender<Ended>) {
    loop {
        let Ok(answer) = clients.gateway(task).activate_jobs(order::poll(task)).await else {
            sleep(RETRY_PAUSE).await;
            continue;
        };
        let mut batches = answer.into_inner();
        while let Ok(Some(batch)) = batches.message().await {
            for job in batch.jobs {
                let (clients, end) = (clients.clone(), end.clone());
                tokio::spawn(async move {
                    let number = order::number_of(&job);
                    let ended = order::complete(clients, task, waits, job).await.and(number);
                    if task + 1 == TASKS || ended.is_err() {
                        // The receiver is gone when the run has failed already.
                        let _ = end.send(ended);
                    }
                });
            }
        }
    }
}

/// What the brokers have used so far.
struct Counters {
    stolen: Stolen,
    cpu: Duration,
    switches: BTreeMap<String, u64>,
    sent: Sent,
    /// Commits, syncs and bytes.
    log: [f64; 3],
}

impl Counters {
    fn read(place: &Place, broker: &Broker) -> Result<Counters, Failure> {
        Ok(Counters {
            stolen: Stolen::now()?,
            cpu: broker.cpu()?,
            switches: broker.switches()?,
            sent: Sent::now(place)?,
            log: place.metrics([
                "atomix_commit_entries_rate_total",
                "skep_log_syncs_total",
                "skep_log_written_bytes_total",
            ])?,
        })
    }

    /// The use of each of `count` instances.
    fn since(&self, before: &Counters, count: f64) -> Figures {
        // By thread, since the count of a thread disappears when it ends.
        let switches = self.switches.iter().map(|(thread, now)| {
            now.saturating_sub(before.switches.get(thread).copied().unwrap_or(0))
        });
        // A connection that was replaced shows as a figure that is too low, or negative.
        let sent = |of: fn(&Sent) -> u64| of(&self.sent) as f64 - of(&before.sent) as f64;
        let totals = [
            ("CPU, ms", (self.cpu - before.cpu).as_secs_f64() * 1e3),
            ("commits", self.log[0] - before.log[0]),
            ("syncs", self.log[1] - before.log[1]),
            ("wake-ups", switches.sum::<u64>() as f64),
            ("packets", sent(|sent| sent.packets)),
            ("sent, kB", sent(|sent| sent.bytes) / 1e3),
            ("log, kB", (self.log[2] - before.log[2]) / 1e3),
        ];
        Vec::from(totals.map(|(column, total)| (column, total / count)))
    }
}
