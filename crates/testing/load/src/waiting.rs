//! Many waiting instances: memory, recovery from a crash, new work, backup and restore.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use clap::Args;

use crate::broker::Place;
use crate::clients::Clients;
use crate::content::WAITING;
use crate::failure::Failure;
use crate::fill::{fill_with, settle};
use crate::report::Report;
use crate::{BrokerArguments, order, restore};

const VARIABLE_BYTES: usize = 5_000;
/// A timer would take the same time on a slow broker, and so hide a part of the difference.
const TIMER_SECONDS: u32 = 0;

#[derive(Debug, Clone, Args)]
pub struct Arguments {
    #[command(flatten)]
    pub broker: BrokerArguments,
    /// Instances that wait
    #[arg(long, default_value_t = 300_000)]
    instances: u64,
    /// Orders that are run before and beside them
    #[arg(long, default_value_t = 20_000, value_parser = clap::value_parser!(u64).range(1..))]
    orders: u64,
}

/// Runs the measurement.
pub async fn measure(arguments: &Arguments) -> Result<Report, Failure> {
    let (mut report, partitions) = (Report::default(), arguments.broker.partitions);
    timed(Path::new("."), "tar --version && zstd --version")?;
    let start = || {
        let mut place = Place::new(&arguments.broker)?;
        place.set("ZEEBE_MEMORY_BUDGET", "2GB");
        place.start().map(|(broker, _)| (place, broker))
    };
    let rate = async |place: &Place| {
        let (clients, begun) = (Clients::connect(&place.gateway()).await?, Instant::now());
        order::run(&[clients], partitions, arguments.orders, TIMER_SECONDS).await?;
        Ok::<_, Failure>(arguments.orders as f64 / begun.elapsed().as_secs_f64())
    };
    let (place, broker) = start()?;
    let empty = rate(&place).await?;
    report.add("new work, empty", empty, "orders/s");
    broker.kill()?;

    let (place, broker) = start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    clients.deploy(WAITING, partitions).await?;
    let keys = fill_with(
        &clients,
        arguments.instances,
        (order::variables, VARIABLE_BYTES),
        &mut report,
    )
    .await?;
    let filling = broker.peak_memory()?;
    broker.kill()?;
    let (broker, ready) = place.start()?;
    report.add_time("ready after a kill", ready);
    settle(&broker, &mut report).await?;
    report.add(
        "new work, of that rate",
        100.0 * rate(&place).await? / empty,
        "%",
    );
    settle(&broker, &mut report).await?;
    report.add("data", place.data_bytes()? as f64 / 1e6, "MB");
    report.add_time(
        "first backup",
        place.run(&["backup", "take", "1", "--wait"])?,
    );
    report.add("stored", place.backup_bytes()? as f64 / 1e6, "MB");
    report.add("peak memory", broker.peak_memory()?.max(filling), "MB");
    broker.kill()?;

    let directory = place.file("");
    let packed = timed(
        &directory,
        "tar -I 'zstd -T0' -cf data.tar.zst data-0 && sync",
    )?;
    report.add_time("tar with zstd, packing", packed);
    timed(&directory, "rm -r data-0 && sync")?;
    let unpacked = timed(&directory, "tar -I zstd -xf data.tar.zst && sync")?;
    report.add_time("tar with zstd, unpacking", unpacked);
    timed(&directory, "rm data.tar.zst")?;
    restore::lose_and_restore(&place, 1, &keys, &mut report).await?;
    Ok(report)
}

fn timed(directory: &Path, script: &str) -> Result<Duration, Failure> {
    let begun = Instant::now();
    let output = Command::new("sh")
        .args(["-c", script])
        .current_dir(directory)
        .output();
    let output = output.map_err(|error| Failure::io("run sh", error))?;
    match output.status.success() {
        true => Ok(begun.elapsed()),
        false => Err(Failure::Program(format!(
            "{script}: {}",
            String::from_utf8_lossy(&output.stderr)
        ))),
    }
}
