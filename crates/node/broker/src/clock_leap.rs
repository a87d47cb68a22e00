//! Stores the time of a leap of the clock, so that a restart does not end the probation during
//! which nothing is deleted by age.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_data_dir::{read_clock_leap, write_clock_leap};
use skep_system::cluster_clock::ClusterClock;
use skep_system::shutdown;
use tokio::sync::watch;
use tokio::task::{JoinHandle, spawn_blocking};
use tracing::warn;

use crate::error::BrokerError;

/// Far less than a partition waits before it follows a jump, and dates its entries by it.
const POLL: Duration = Duration::from_secs(5);

/// Continues the probation that an earlier process has stored.
pub fn resume(clock: &ClusterClock, directory: &Path) -> Result<(), BrokerError> {
    let stored = read_clock_leap(directory).map_err(std::io::Error::other);
    if let Some(at_ms) = stored.map_err(BrokerError::system("read the control file"))? {
        clock.resume_probation(at_ms);
    }
    Ok(())
}

/// Stores every leap until the broker stops.
pub fn start(
    router: &Router,
    config: &BrokerConfig,
    stopped: &watch::Receiver<bool>,
) -> JoinHandle<()> {
    let clock = Arc::clone(&router.local.node.clock);
    let recording = record(clock, config.data.directory.clone());
    tokio::spawn(shutdown::unless(
        shutdown::requested(stopped.clone()),
        recording,
    ))
}

async fn record(clock: Arc<ClusterClock>, directory: PathBuf) {
    let mut stored = None;
    loop {
        if let Some(at_ms) = clock.probation_since_ms().filter(|it| stored != Some(*it)) {
            let directory = directory.clone();
            match spawn_blocking(move || write_clock_leap(&directory, at_ms)).await {
                Ok(Ok(())) => stored = Some(at_ms),
                Ok(Err(error)) => warn!(%error, "could not store the leap of the clock"),
                Err(_) => return,
            }
        }
        tokio::time::sleep(POLL).await;
    }
}
