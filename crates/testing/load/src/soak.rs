//! A long run at a constant rate, with continuous backup and short retention. It shows whether
//! memory, disk use and latency level off.

use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use crate::SoakArguments;
use crate::broker::Place;
use crate::clients::Clients;
use crate::content::TASK;
use crate::directory::bytes_below;
use crate::failure::Failure;
use crate::overload::observe;
use crate::table::Table;
use crate::traffic::{Load, Traffic};
use crate::window::{RATE, Window};

/// Backups and ended instances expire within minutes. The environment overrides these.
const SETTINGS: &[(&str, &str)] = &[
    ("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true"),
    ("ZEEBE_BROKER_DATA_BACKUP_SCHEDULE", "0 */2 * * * *"),
    ("ZEEBE_BROKER_DATA_BACKUP_RETENTION_WINDOW", "PT4M"),
    // Between uploads: during one, unused chunks are not deleted. Both need time under load.
    (
        "ZEEBE_BROKER_DATA_BACKUP_RETENTION_CLEANUPSCHEDULE",
        "15 1/2 * * * *",
    ),
    ("ZEEBE_BROKER_INDEX_RETENTION_MINIMUMAGE", "2m"),
];

/// Runs the measurement.
pub async fn measure(arguments: &SoakArguments) -> Result<Table, Failure> {
    let others = u64::from(arguments.broker.brokers) - 1;
    if arguments.restarts && others < 2 {
        return Err(Failure::Program(
            "--restarts needs --brokers 3 or more".to_owned(),
        ));
    }
    let mut place = Place::new(&arguments.broker)?;
    for (name, value) in SETTINGS {
        if std::env::var_os(name).is_none() {
            place.set(name, value);
        }
    }
    let (mut broker, _) = place.start()?;
    let clients = Clients::connect(&place.gateway())
        .await?
        .with_flow(arguments.flow);
    clients.deploy(TASK, arguments.broker.partitions).await?;
    let mut rate = arguments.rate;
    if let Some(percent) = arguments.percent {
        let (closed, mut table) = (
            Traffic::begin(&clients, Load::InFlight(1_024), 0, 1),
            Table::default(),
        );
        table.add("capacity", observe(&place, &broker, &closed, 30).await?);
        closed.end().await?;
        rate = (table.spread("capacity", RATE).median * f64::from(percent) / 100.0).ceil() as u32;
    }
    let traffic = Traffic::at_rate(&clients, rate, 1);
    let mut window = Window::open(&place, &broker, &traffic)?;
    let (mut table, begun) = (Table::default(), Instant::now());
    for interval in 1..=arguments.seconds.div_ceil(arguments.interval) {
        let seconds = arguments.seconds.min(interval * arguments.interval);
        if arguments.restarts && interval > 1 {
            let number = (1 + interval % others) as usize;
            // On a thread of its own, so that the clients continue.
            let restart = tokio::task::spawn_blocking(move || {
                broker.stop_one(number)?;
                place.restart(&mut broker, number).map(|()| (place, broker))
            });
            (place, broker) = restart
                .await
                .map_err(|error| Failure::Program(error.to_string()))??;
            window.rebase(&place, &broker)?;
        }
        sleep_until(begun + Duration::from_secs(seconds)).await;
        let mut figures = window.advance(&place, &broker, &traffic)?;
        figures.extend([
            (
                "memory of broker 0, MB",
                place.metric_of(0, "process_resident_memory_bytes")? / 1e6,
            ),
            ("data, MB", place.data_bytes()? as f64 / 1e6),
            ("index of broker 0, MB", megabytes(&place, "data-0/index")?),
            ("log of broker 0, MB", megabytes(&place, "data-0/log")?),
            ("backup store, MB", place.backup_bytes()? as f64 / 1e6),
            ("its chunks, MB", megabytes(&place, "backups/chunks")?),
            ("its log archive, MB", megabytes(&place, "backups/journal")?),
            (
                "index lag, records",
                place.metric("skep_index_records_behind")?,
            ),
        ]);
        table.add(&format!("{}:{:02}", seconds / 60, seconds % 60), figures);
    }
    traffic.end().await?;
    Ok(table)
}

/// The size of a directory that brokers create when they need it.
fn megabytes(place: &Place, directory: &str) -> Result<f64, Failure> {
    let path = place.file(directory);
    let bytes = if path.exists() {
        bytes_below(&path)?
    } else {
        0
    };
    Ok(bytes as f64 / 1e6)
}
