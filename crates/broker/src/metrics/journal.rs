//! Metrics of the journals that this node stores.

use std::sync::atomic::Ordering;

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use skep_backup_service::archive::Journals;

use crate::metrics::labels::{OfPartition, register, store};

/// Updated at each scrape.
pub(crate) struct JournalMetrics {
    seconds_behind: Family<OfPartition, Gauge>,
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
            seconds_behind: gauge(
                registry,
                "skep_journal_seconds_behind",
                "Seconds of work that would be lost with all brokers, where the partition is led",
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
                "Gaps: moments behind one can be restored after the next backup",
            ),
        }
    }

    /// Updates the metrics.
    pub fn set(&self, journals: &Journals) {
        for gauges in [&self.seconds_behind, &self.bytes_behind] {
            // Only the leader has them.
            gauges.clear();
        }
        for (partition, shown, committed) in journals.all() {
            let of = OfPartition {
                partition: partition.0,
            };
            if let Some((time, bytes)) = shown.behind(committed.bytes()) {
                let seconds = time.as_secs() as i64;
                self.seconds_behind.get_or_create(&of).set(seconds);
                self.bytes_behind.get_or_create(&of).set(bytes as i64);
            }
            let failing = shown.failure().is_some();
            self.failing.get_or_create(&of).set(failing.into());
            let count = |family: &Family<OfPartition, Counter>, value: u64| {
                store(&family.get_or_create(&of), value);
            };
            count(&self.segments, shown.segments.load(Ordering::Relaxed));
            count(&self.bytes, shown.stored_bytes.load(Ordering::Relaxed));
            count(&self.gaps, shown.gaps.load(Ordering::Relaxed));
        }
    }
}
