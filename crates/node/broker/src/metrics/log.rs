//! Metrics of the node's log, with Zeebe's names if the meaning is the same.

use std::sync::atomic::Ordering;

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use skep_log::LogStats;

use crate::metrics::histogram::HistogramMetric;

/// Metrics of the node's log since it was opened.
pub(crate) struct LogMetrics {
    written: Counter,
    syncs: Counter,
    sync_times: HistogramMetric<[(&'static str, &'static str); 0]>,
    bytes: Gauge,
}

impl LogMetrics {
    /// Registers the metrics.
    pub fn register(registry: &mut Registry) -> LogMetrics {
        let metrics = LogMetrics {
            written: Counter::default(),
            syncs: Counter::default(),
            sync_times: HistogramMetric::register(
                registry,
                "atomix_journal_flush_time_seconds",
                "Seconds that syncs of the log took, which all partitions of the node share",
            ),
            bytes: Gauge::default(),
        };
        registry.register(
            "skep_log_written_bytes",
            "Bytes written to the log",
            metrics.written.clone(),
        );
        registry.register(
            "skep_log_syncs",
            "Times that the log was synced",
            metrics.syncs.clone(),
        );
        registry.register(
            "skep_log_bytes",
            "Bytes of the log's files",
            metrics.bytes.clone(),
        );
        metrics
    }

    /// Updates the metrics.
    pub fn set(&self, stats: &LogStats) {
        self.written.inner().store(stats.written, Ordering::Relaxed);
        self.syncs.inner().store(stats.syncs, Ordering::Relaxed);
        self.sync_times.set(vec![([], stats.sync_times.clone())]);
        self.bytes.set(stats.bytes as i64);
    }
}
