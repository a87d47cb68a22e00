//! Throughput, latency and the cost of an instance under several loads, for one program or for
//! several in alternating runs.

use std::path::Path;
use std::time::Duration;

use tokio::time::sleep;

use crate::access::{Access, Credentials, Protected};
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

/// A program, and how its clients authenticate.
type Program<'a> = (&'a Path, Access);

fn name((path, access): Program<'_>) -> String {
    let suffix = match access {
        Access::Open => "",
        Access::Passwords => " with passwords",
        Access::Tokens => " with tokens",
    };
    format!("{}{suffix}", path.display())
}

impl ThroughputArguments {
    fn programs(&self) -> impl Iterator<Item = Program<'_>> {
        let own = self
            .access
            .iter()
            .map(|&access| (&*self.broker.program, access));
        own.chain(self.against.iter().map(|path| (&**path, Access::Open)))
    }

    /// Saturation comes last: it leaves a backlog of indexing and write-back, which the next load
    /// would be charged for.
    fn loads(&self) -> impl Iterator<Item = Load> {
        let rates = self.rate.iter().copied().map(Load::Rate);
        rates.chain(self.in_flight.iter().copied().map(Load::InFlight))
    }

    fn row(&self, program: Program<'_>, load: Load) -> String {
        match self.programs().count() == 1 {
            true => load.to_string(),
            false => format!("{}, {load}", name(program)),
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
    (program, access): Program<'_>,
) -> Result<(Place, Broker, Clients), Failure> {
    let mut place = Place::new(&BrokerArguments {
        program: program.to_owned(),
        ..arguments.broker.clone()
    })?;
    let rest = match arguments.api {
        Api::Grpc => None,
        Api::Rest => Some(place.serve_rest()?),
    };
    let protected = Protected::configure(access, &mut place)?;
    let (broker, _) = place.start()?;
    let credentials = match protected {
        Some(protected) => protected.populate().await?,
        None => Credentials::default(),
    };
    let clients = Clients::connect_as(&place.gateway(), credentials).await?;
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
        let name = name(program);
        Series { name, points }
    });
    series.collect()
}
