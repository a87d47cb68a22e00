//! Metrics of processing times, with Zeebe's names.

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::registry::Registry;
use skep_cluster::partition::Partition;
use skep_partition::{Aged, ReplicaMetrics};

use crate::metrics::histogram::HistogramMetric;
use crate::metrics::labels::OfPartition;

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
#[allow(non_snake_case, reason = "as Zeebe spells it")]
struct Evaluated {
    valueType: &'static str,
    intent: &'static str,
    partition: u32,
}

/// Metrics of all partitions of a node.
pub(crate) struct TimingMetrics {
    waited: HistogramMetric<OfPartition>,
    evaluated: HistogramMetric<Evaluated>,
    committed: HistogramMetric<OfPartition>,
    aged: [(Aged, HistogramMetric<OfPartition>); Aged::ALL.len()],
}

impl TimingMetrics {
    /// Registers the metrics.
    pub fn register(r: &mut Registry) -> TimingMetrics {
        TimingMetrics {
            waited: HistogramMetric::register(
                r,
                "zeebe_stream_processor_latency_seconds",
                "Seconds from accepting a client's command until its processing starts",
            ),
            evaluated: HistogramMetric::register(
                r,
                "zeebe_stream_processor_processing_duration_seconds",
                "Seconds that the evaluation of a command takes, including follow-up commands",
            ),
            committed: HistogramMetric::register(
                r,
                "zeebe_log_appender_commit_latency_seconds",
                "Seconds from proposing a batch of records until it is committed and applied",
            ),
            aged: [
                (
                    Aged::InstanceCompleted,
                    HistogramMetric::register(
                        r,
                        "zeebe_process_instance_execution_time_seconds",
                        "Seconds from the beginning of process instances to their completion",
                    ),
                ),
                (
                    Aged::JobActivated,
                    HistogramMetric::register(
                        r,
                        "zeebe_job_activation_time_seconds",
                        "Seconds from the creation of jobs until a worker activates them",
                    ),
                ),
                (
                    Aged::JobCompleted,
                    HistogramMetric::register(
                        r,
                        "zeebe_job_life_time_seconds",
                        "Seconds from the creation of jobs to their completion",
                    ),
                ),
            ],
        }
    }

    /// Updates the metrics.
    pub fn set<'a>(&self, partitions: impl Iterator<Item = &'a Partition> + Clone) {
        let label = |one: &Partition| OfPartition {
            partition: one.id.0,
        };
        let metrics = partitions
            .clone()
            .filter_map(|one| Some((label(one), &**one.counters.metrics.get()?)));
        let waited = metrics.clone().map(|(label, all)| (label, all.waits()));
        self.waited.set(waited.collect());
        let committed = metrics.clone().map(|(label, all)| (label, all.commits()));
        self.committed.set(committed.collect());
        let evaluated = metrics.flat_map(|(label, all)| of_partition(label.partition, all));
        self.evaluated.set(evaluated.collect());
        for (what, shown) in &self.aged {
            let seen = partitions
                .clone()
                .map(|one| (label(one), one.counters.aged(*what)));
            shown.set(seen.collect());
        }
    }
}

fn of_partition(
    partition: u32,
    metrics: &ReplicaMetrics,
) -> impl Iterator<Item = (Evaluated, skep_system::histogram::Seen)> {
    let evaluations = metrics.evaluations().into_iter();
    evaluations.map(move |(intent, seen)| {
        let label = Evaluated {
            valueType: intent.value_type().name(),
            intent: intent.name(),
            partition,
        };
        (label, seen)
    })
}
