//! Metrics of the journals that this node stores.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use skep_cluster::local_partitions::LocalPartitions;

use crate::metrics::labels::{OfPartition, register, store};

/// Updated at each scrape.
pub(crate) struct JournalMetrics {
    lag: Family<OfPartition, Gauge>,
    bytes_behind: Family<OfPartition, Gauge>,
    failing: Family<OfPartition, Gauge>,
    segments: Family<OfPartition, Counter>,
    bytes: Family<OfPartition, Counter>,
    gaps: Family<OfPartition, Counter>,
}

impl JournalMetrics {
    /// Registers the metrics.
    pub fn register(registry: &mut Registry) -> JournalMetrics {
        let gauge = |registry: &mut Registry, name: &str, help: &str| {
            register::<Family<OfPartition, Gauge>>(registry, name, help)
        };
        JournalMetrics {
            lag: gauge(
                registry,
                "skep_backup_archive_lag_seconds",
                "Age of the oldest acknowledged work that cannot be restored",
            ),
            bytes_behind: gauge(
                registry,
                "skep_journal_bytes_behind",
                "Committed bytes of the log that the backup store does not have yet",
            ),
            failing: gauge(
                registry,
                "skep_journal_failing",
                "Whether the journal cannot be stored for now; the log says why",
            ),
            segments: register(
                registry,
                "skep_journal_segments",
                "Segments stored by this node",
            ),
            bytes: register(
                registry,
                "skep_journal_stored_bytes",
                "Length of the segments stored by this node",
            ),
            gaps: register(
                registry,
                "skep_journal_gaps",
                "Gaps in the log archive. Point-in-time recovery resumes with the next backup",
            ),
        }
    }

    /// Updates the metrics.
    pub fn set(&self, local: &LocalPartitions, recovery: Option<skep_admin::RecoveryStatus>) {
        // What is archived after a gap, without a base or without another partition is of no use.
        let unrestorable = recovery.filter(|status| !status.restorable);
        let lost_ms = unrestorable.and_then(|status| match status.milliseconds_behind {
            Some(behind_ms) => status.needs_backup.then_some(behind_ms),
            None => Some(skep_system::clock::now_ms().saturating_sub(status.restore_point_ms?)),
        });
        let lost = lost_ms.map_or(0, |ms| ms.div_ceil(1_000));
        for gauges in [&self.lag, &self.bytes_behind] {
            gauges.clear();
        }
        for stats in local.journals.stats() {
            let of = OfPartition {
                partition: stats.partition.0,
            };
            let set = |family: &Family<OfPartition, Gauge>, value: u64| {
                family.get_or_create(&of).set(value as i64);
            };
            // An alert on the lag must not end because the partition has lost its leader.
            if stats.leads || !local.partitions.is_led(stats.partition) {
                set(&self.lag, lost.max(stats.progress.lag_ms / 1_000));
            }
            if stats.leads {
                set(&self.bytes_behind, stats.pending_bytes);
            }
            set(&self.failing, stats.progress.failure.is_some().into());
            store(&self.segments.get_or_create(&of), stats.segments);
            store(&self.bytes.get_or_create(&of), stats.stored_bytes);
            store(&self.gaps.get_or_create(&of), stats.progress.gaps);
        }
    }
}
