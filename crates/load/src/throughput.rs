//! Throughput, latency and the cost of an instance under several loads, for one program or for
//! several in alternating runs.

use std::path::Path;
use std::time::Duration;

use tokio::time::sleep;

use crate::broker::{Broker, Place};
use crate::chart::{self, Point, Series};
use crate::clients::Clients;
use crate::content::{TASK, WAITING};
use crate::failure::Failure;
use crate::fill::{fill, settle};
use crate::report::Report;
use crate::table::Table;
use crate::traffic::{Load, Traffic};
use crate::window::{LATENCIES, RATE, Window};
use crate::{Api, BrokerArguments, ThroughputArguments};

impl ThroughputArguments {
    fn programs(&self) -> impl Iterator<Item = &Path> {
        let all = std::iter::once(&self.broker.program).chain(&self.against);
        all.map(AsRef::as_ref)
    }

    /// Saturation comes last: it leaves a backlog of indexing and write-back, which the next load
    /// would be charged for.
    fn loads(&self) -> impl Iterator<Item = Load> {
        let rates = self.rate.iter().copied().map(Load::Rate);
        rates.chain(self.in_flight.iter().copied().map(Load::InFlight))
    }

    fn row(&self, program: &Path, load: Load) -> String {
        match self.against.is_empty() {
            true => load.to_string(),
            false => format!("{}, {load}", program.display()),
        }
    }
}

/// Runs the measurement.
pub async fn measure(arguments: &ThroughputArguments) -> Result<Table, Failure> {
    let mut table = Table::default();
    let time = Duration::from_secs(arguments.seconds);
    for program in (0..arguments.runs).flat_map(|_| arguments.programs()) {
        let (place, broker, clients) = start(arguments, program).await?;
        for load in arguments.loads() {
            let traffic = Traffic::begin(&clients, load, arguments.payload_bytes as usize, 1);
            sleep(time / 4).await;
            let mut window = Window::open(&place, &broker, &traffic)?;
            sleep(time).await;
            let figures = window.advance(&place, &broker, &traffic)?;
            table.add(&arguments.row(program, load), figures);
            traffic.end().await?;
        }
    }
    if let Some(file) = &arguments.chart {
        let written = std::fs::write(file, chart::draw(&series(arguments, &table)));
        written.map_err(|error| Failure::io(format!("write {}", file.display()), error))?;
    }
    Ok(table)
}

/// Starts new brokers, and deploys the process.
async fn start(
    arguments: &ThroughputArguments,
    program: &Path,
) -> Result<(Place, Broker, Clients), Failure> {
    let mut place = Place::new(&BrokerArguments {
        program: program.to_owned(),
        ..arguments.broker.clone()
    })?;
    let rest = match arguments.api {
        Api::Grpc => None,
        Api::Rest => Some(place.serve_rest()?),
    };
    let (broker, _) = place.start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    let partitions = arguments.broker.partitions;
    clients
        .deploy_chain(TASK, arguments.tasks, partitions)
        .await?;
    if arguments.waiting > 0 {
        let progress = &mut Report::default();
        clients.deploy(WAITING, partitions).await?;
        fill(&clients, arguments.waiting, 0, progress).await?;
        settle(&broker, progress).await?;
    }
    let clients = match rest {
        None => clients,
        Some(address) => clients.over_rest(address),
    };
    Ok((place, broker, clients))
}

fn series(arguments: &ThroughputArguments, table: &Table) -> Vec<Series> {
    let series = arguments.programs().map(|program| {
        let rows = arguments.loads().map(|load| arguments.row(program, load));
        let mut points = Vec::from_iter(rows.map(|row| Point {
            rate: table.spread(&row, RATE).median,
            latencies: LATENCIES.map(|column| table.spread(&row, column)),
        }));
        points.sort_by(|one, other| one.rate.total_cmp(&other.rate));
        let name = program.display().to_string();
        Series { name, points }
    });
    series.collect()
}
