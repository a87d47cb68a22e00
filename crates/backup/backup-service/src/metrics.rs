//! Metrics of backups, under Zeebe's names if the meaning is the same.

use std::time::Instant;

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;

/// The label of a partition.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct OfPartition {
    pub partition: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Operation {
    partition: u32,
    operation: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OperationResult {
    partition: u32,
    operation: &'static str,
    result: &'static str,
}

/// The results of a backup operation.
const RESULTS: [&str; 2] = ["completed", "failed"];

/// The operation that uploads a partition's content.
pub const TAKE: &str = "take";

/// Metrics of backup operations.
#[derive(Clone)]
pub struct BackupMetrics {
    total: Family<OperationResult, Counter>,
    in_progress: Family<Operation, Gauge>,
    latency: Family<Operation, Histogram>,
    differing: Family<OfPartition, Counter>,
}

/// A running backup operation.
pub struct Running {
    metrics: BackupMetrics,
    labels: Operation,
    begun: Instant,
}

impl Default for BackupMetrics {
    fn default() -> BackupMetrics {
        BackupMetrics {
            total: Family::default(),
            in_progress: Family::default(),
            latency: Family::new_with_constructor(|| {
                Histogram::new([0.01, 0.1, 1.0, 10.0, 60.0, 300.0])
            }),
            differing: Family::default(),
        }
    }
}

impl BackupMetrics {
    /// Registers the metrics.
    pub fn register(registry: &mut Registry) -> BackupMetrics {
        let metrics = BackupMetrics::default();
        registry.register(
            "zeebe_backup_operations",
            "Backup operations by result",
            metrics.total.clone(),
        );
        registry.register(
            "zeebe_backup_operations_in_progress",
            "Backup operations under way",
            metrics.in_progress.clone(),
        );
        registry.register(
            "zeebe_backup_operations_latency_seconds",
            "Seconds that backup operations took",
            metrics.latency.clone(),
        );
        registry.register(
            "skep_backup_differing_replicas",
            "Replicas whose content differed from that of the majority at a checkpoint, which is a bug",
            metrics.differing.clone(),
        );
        metrics
    }

    /// Creates a partition's counters with the value 0: a scraper only notices an increase after
    /// the first value that it has seen.
    pub fn show(&self, partition: u32) {
        for result in RESULTS {
            let labels = OperationResult {
                partition,
                operation: TAKE,
                result,
            };
            drop(self.total.get_or_create(&labels));
        }
        drop(self.differing.get_or_create(&OfPartition { partition }));
    }

    /// Counts a replica whose content differs from that of most others.
    pub fn differs(&self, partition: u32) {
        self.differing
            .get_or_create(&OfPartition { partition })
            .inc();
    }

    /// Records the start of an operation.
    pub fn begin(&self, partition: u32, operation: &'static str) -> Running {
        let labels = Operation {
            partition,
            operation,
        };
        self.in_progress.get_or_create(&labels).inc();
        Running {
            metrics: self.clone(),
            labels,
            begun: Instant::now(),
        }
    }
}

impl Running {
    /// Records the end of the operation.
    pub fn end(self, completed: bool) {
        let Operation {
            partition,
            operation,
        } = self.labels;
        let result = RESULTS[usize::from(!completed)];
        self.metrics
            .total
            .get_or_create(&OperationResult {
                partition,
                operation,
                result,
            })
            .inc();
        self.metrics.in_progress.get_or_create(&self.labels).dec();
        self.metrics
            .latency
            .get_or_create(&self.labels)
            .observe(self.begun.elapsed().as_secs_f64());
    }
}
