//! The loss of all data, and the restore of a large state from its backup.

use crate::RestoreArguments;
use crate::broker::Place;
use crate::clients::Clients;
use crate::content::{WAITING, noise};
use crate::failure::Failure;
use crate::fill::fill_with;
use crate::report::Report;

/// Runs the measurement.
pub async fn measure(arguments: &RestoreArguments) -> Result<Report, Failure> {
    let mut report = Report::default();
    let place = Place::new(&arguments.broker)?;
    let (broker, _) = place.start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    clients.deploy(WAITING, arguments.broker.partitions).await?;
    let bytes = arguments.document_bytes as usize;
    let count = (arguments.gigabytes * 1e9 / bytes as f64) as u64;
    let instances = fill_with(&clients, count, (noise, bytes), &mut report).await?;
    let backup = place.run(&["backup", "take", "1", "--wait"])?;
    report.add_time("backup", backup);
    report.add("stored", place.backup_bytes()? as f64 / 1e6, "MB");
    broker.kill()?;
    lose_and_restore(&place, 1, &instances, &mut report).await?;
    Ok(report)
}

/// Deletes the data of brokers that do not run, restores a backup, and makes sure that the oldest
/// and the newest of these instances exist.
pub async fn lose_and_restore(
    place: &Place,
    backup: u64,
    instances: &[i64],
    report: &mut Report,
) -> Result<(), Failure> {
    place.lose_data()?;
    let restore = place.run_at_all(&["restore", &format!("--backupId={backup}")])?;
    report.add_time("restore", restore);
    let (broker, ready) = place.start()?;
    report.add_time("restore, until ready", restore + ready);
    let clients = Clients::connect(&place.gateway()).await?;
    for instance in [instances.first(), instances.last()].into_iter().flatten() {
        clients
            .set_variables(*instance, "{\"restored\":true}".to_owned())
            .await?;
    }
    broker.kill()
}
