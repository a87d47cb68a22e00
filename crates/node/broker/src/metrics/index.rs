//! Metrics of the indexes.

use std::sync::atomic::Ordering;

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use skep_cluster::local_partitions::LocalPartitions;

use crate::metrics::histogram::HistogramMetric;
use crate::metrics::labels::{OfPartition, register, store};

/// Updated at each scrape.
pub(crate) struct IndexMetrics {
    behind: Family<OfPartition, Gauge>,
    rows: Family<OfPartition, Gauge>,
    disk: Family<OfPartition, Gauge>,
    age: Family<OfPartition, Gauge>,
    memory: Family<OfPartition, Gauge>,
    failing: Family<OfPartition, Gauge>,
    times: HistogramMetric<[(&'static str, &'static str); 0]>,
    failed: Counter,
}

impl IndexMetrics {
    /// Registers the metrics.
    pub fn register(registry: &mut Registry) -> IndexMetrics {
        let behind = register(
            registry,
            "skep_index_records_behind",
            "Records that the leader has written and the index does not have yet",
        );
        let rows = register(registry, "skep_index_rows", "Rows that can be found");
        let disk = register(registry, "skep_index_bytes", "Bytes of the index's files");
        let age = register(
            registry,
            "skep_index_history_age_seconds",
            "Seconds since the oldest root instance in the index ended",
        );
        let memory = register(
            registry,
            "skep_index_memory_bytes",
            "Memory of the index for new rows and for parts of its files",
        );
        let failing = register(
            registry,
            "skep_index_failing",
            "Whether the index cannot go on for now; the log says why",
        );
        let times = HistogramMetric::register(
            registry,
            "skep_search_duration_seconds",
            "Seconds that an index has worked on a search",
        );
        let failed = register(
            registry,
            "skep_searches_failed",
            "Searches that an index has not answered",
        );
        IndexMetrics {
            behind,
            rows,
            disk,
            age,
            memory,
            failing,
            times,
            failed,
        }
    }

    /// Updates the metrics.
    pub fn set(&self, local: &LocalPartitions) {
        let Some(indexes) = local.role.indexes() else {
            return;
        };
        for (id, shown) in indexes.all() {
            let of = OfPartition { partition: id.0 };
            let set = |family: &Family<OfPartition, Gauge>, value: u64| {
                family.get_or_create(&of).set(value as i64);
            };
            set(&self.failing, shown.unresolved_failure().is_some().into());
            let Some(index) = shown.index() else {
                continue;
            };
            let now = local.node.clock.now_ms();
            let age_ms = index
                .usage()
                .oldest_end
                .map_or(0, |end| now.saturating_sub(end).max(0));
            set(&self.age, age_ms.unsigned_abs() / 1_000);
            let statistics = index.statistics();
            set(&self.rows, statistics.rows);
            set(&self.disk, statistics.disk_bytes);
            set(&self.memory, statistics.memory_bytes);
            if let Some(partition) = local.partitions.get(id)
                && partition.leads()
            {
                let written = partition.counters.position.load(Ordering::Relaxed);
                let behind = written.saturating_sub(index.indexed().0).max(0);
                set(&self.behind, behind as u64);
            }
        }
        let searches = indexes.searches();
        self.times.set(vec![([], searches.times.seen())]);
        store(&self.failed, searches.failed.load(Ordering::Relaxed));
    }
}
