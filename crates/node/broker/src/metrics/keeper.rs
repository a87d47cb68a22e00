//! Metrics of how the backups look after themselves. Only the keeper has values.

use std::fmt::Error;
use std::sync::Arc;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;
use skep_backup_service::scheduler::figures::Shown;

#[derive(Debug)]
struct KeeperCollector(Arc<Shown>);

/// Registers the metrics, which are read from the keeper at each scrape.
pub fn register(registry: &mut Registry, shown: &Arc<Shown>) {
    registry.register_collector(Box::new(KeeperCollector(Arc::clone(shown))));
}

fn seconds(ms: u64) -> i64 {
    i64::try_from(ms / 1000).unwrap_or(i64::MAX)
}

impl Collector for KeeperCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let (figures, read_at_ms) = self.0.get();
        let completed = figures.and_then(|one| one.completed_at_ms).map(seconds);
        let recovery = self.0.recovery();
        for (name, help, value) in [
            (
                "skep_backup_restorable",
                "1 if new work becomes restorable, or without a continuous backup, if the current timeline has a restore point; otherwise 0",
                recovery.as_ref().map(|one| i64::from(one.restorable)),
            ),
            (
                "skep_backup_timeline",
                "The number of the current timeline",
                recovery
                    .as_ref()
                    .and_then(|one| one.timeline)
                    .map(i64::from),
            ),
            (
                "skep_backup_last_completed_timestamp_seconds",
                "When the last backup was begun that can be restored, in seconds since 1970; 0 if there is none",
                completed,
            ),
            (
                "skep_backup_verified_timestamp_seconds",
                "Since when everything that the backups need has been read back, in seconds since 1970; 0 until that is done",
                read_at_ms.map(seconds),
            ),
            (
                "skep_backup_rehearsed_timestamp_seconds",
                "When the last rehearsal began that has passed, in seconds since 1970; 0 if none has",
                self.0.rehearsed().map(seconds),
            ),
            (
                "skep_backup_failures_in_a_row",
                "Scheduled backups that have failed since the last one that has not",
                figures.map(|one| i64::from(one.failures)),
            ),
            (
                "skep_backup_damaged",
                "Backups in which damage was found that could not be mended",
                figures.map(|one| i64::from(one.damaged)),
            ),
        ] {
            let metric = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            if let Some(value) = value {
                ConstGauge::new(value).encode(metric)?;
            }
        }
        Ok(())
    }
}
