//! The continuous backup: the bytes that it stores for an instance, how much work would be lost with
//! all brokers, and how long the restore of its log takes.

use std::time::Duration;

use crate::JournalArguments;
use crate::broker::Place;
use crate::clients::Clients;
use crate::content::TASK;
use crate::failure::Failure;
use crate::report::Report;
use crate::traffic::Traffic;

/// How often the distance to the store is read.
const LOOK: Duration = Duration::from_secs(1);
/// Seconds of work that would be lost, as a broker measures them.
const BEHIND: &str = "skep_backup_archive_lag_seconds";

/// Runs the measurement.
pub async fn measure(arguments: &JournalArguments) -> Result<Report, Failure> {
    let mut report = Report::default();
    let mut place = Place::new(&arguments.broker)?;
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    let (broker, _) = place.start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    clients.deploy(TASK, arguments.broker.partitions).await?;
    let running = Traffic::at_rate(&clients, arguments.rate, 1);
    running.enter(0);
    let seconds = arguments.instances / u64::from(arguments.rate);
    let mut behind: f64 = 0.0;
    for _ in 0..seconds.max(1) {
        tokio::time::sleep(LOOK).await;
        behind = behind.max(place.metric_of(0, BEHIND)? / f64::from(arguments.broker.partitions));
    }
    let outcome = running.end().await?;
    let instances = outcome.latencies[0].len() as f64;
    // Until the store has the last of them.
    while place.metric_of(0, BEHIND)? > 0.0 {
        tokio::time::sleep(LOOK).await;
    }
    report.add("instances", instances, "");
    let bytes = place.backup_bytes()? as f64;
    report.add("stored for an instance", bytes / instances, "bytes");
    report.add("work that would be lost, longest", behind, "s");
    report.add_latencies("start to complete", &outcome.latencies[0]);
    broker.kill()?;
    place.lose_data()?;
    let restored = place.run_at_all(&["restore", "--to", "now"])?;
    report.add_time("restore", restored);
    let (broker, ready) = place.start()?;
    report.add_time("start after it, until ready", ready);
    broker.kill()?;
    Ok(report)
}
