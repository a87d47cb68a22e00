//! Goodput against offered load, and the return to a normal load.

use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use crate::broker::{Broker, Place};
use crate::clients::Clients;
use crate::content::TASK;
use crate::failure::Failure;
use crate::table::{Figures, Table};
use crate::traffic::{Load, Traffic};
use crate::window::{RATE, Window};
use crate::{OverloadArguments, chart};

const TASKS: u32 = 5;
/// Multiples of the capacity, one after the other without a pause.
const FACTORS: [f64; 5] = [0.5, 1.5, 3.0, 5.0, 0.5];
const TRANSITION: Duration = Duration::from_secs(5);
/// Gauges of which the highest sample is reported, with their columns.
const LAGS: [(&str, &str); 2] = [
    ("index lag, records", "skep_index_records_behind"),
    ("archive lag, s", "skep_backup_archive_lag_seconds"),
];
/// Not a divisor of the archive interval, so that the samples meet all its phases.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(2);

/// The figures of some time, after a transition.
pub async fn observe(
    place: &Place,
    broker: &Broker,
    traffic: &Traffic,
    seconds: u64,
) -> Result<Figures, Failure> {
    sleep(TRANSITION).await;
    let mut window = Window::open(place, broker, traffic)?;
    let end = Instant::now() + Duration::from_secs(seconds);
    let mut lags = LAGS.map(|(column, _)| (column, 0.0_f64));
    while Instant::now() < end {
        sleep_until(end.min(Instant::now() + SAMPLE_INTERVAL)).await;
        let samples = place.highest_samples(LAGS.map(|(_, metric)| metric))?;
        for ((_, highest), sample) in lags.iter_mut().zip(samples) {
            *highest = highest.max(sample);
        }
    }
    let mut figures = window.advance(place, broker, traffic)?;
    figures.extend(lags);
    Ok(figures)
}

/// Runs the measurement.
pub async fn measure(arguments: &OverloadArguments) -> Result<Table, Failure> {
    let (mut table, mut curves) = (Table::default(), Vec::new());
    for &flow in &arguments.flow {
        let mut place = Place::new(&arguments.broker)?;
        if arguments.continuous {
            place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
        }
        let (broker, _) = place.start()?;
        let clients = Clients::connect(&place.gateway()).await?.with_flow(flow);
        clients
            .deploy_chain(TASK, TASKS, arguments.broker.partitions)
            .await?;
        let name = format!("{flow:?}").to_lowercase();
        let mut goodput = async |row: &str, traffic: &Traffic| {
            let row = format!("{name}, {row}");
            table.add(
                &row,
                observe(&place, &broker, traffic, arguments.seconds).await?,
            );
            Ok::<_, Failure>(table.spread(&row, RATE).median)
        };
        let closed = Traffic::begin(&clients, Load::InFlight(256), 0, 1);
        let capacity = goodput("capacity", &closed).await?;
        closed.end().await?;
        let (mut open, mut points) = (
            Traffic::at_rate(&clients, 1, 1),
            vec![(0.0, 0.0), (1.0, 1.0)],
        );
        for (step, factor) in FACTORS.into_iter().enumerate() {
            open.set_rate(&clients, (capacity * factor).ceil() as u32);
            let again = if FACTORS[..step].contains(&factor) {
                " again"
            } else {
                ""
            };
            points.push((
                factor,
                goodput(&format!("{factor} times{again}"), &open).await? / capacity,
            ));
        }
        open.end().await?;
        points.sort_by(|one, other| one.0.total_cmp(&other.0));
        curves.push((name, points));
    }
    if let Some(file) = &arguments.chart {
        std::fs::write(file, chart::draw_goodput(&curves))
            .map_err(|error| Failure::io(format!("write {}", file.display()), error))?;
    }
    Ok(table)
}
