//! Metrics of exporters, with Zeebe's names if the meaning is the same.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, UNIX_EPOCH};

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use skep_consumers::exporters::{Exporters, Seen};
use skep_exporter::{Counted, Phase};

use crate::metrics::histogram::HistogramMetric;
use crate::metrics::labels::{OfPartition, register, store};

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Label {
    exporter: String,
    partition: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
#[allow(non_snake_case, reason = "as Zeebe spells it")]
struct Action {
    exporter: String,
    partition: u32,
    action: &'static str,
    valueType: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
#[allow(non_snake_case, reason = "as Zeebe spells it")]
struct OfType {
    exporter: String,
    partition: u32,
    valueType: &'static str,
}

/// Updated from the exporters' status at each scrape.
pub(crate) struct ExporterMetrics {
    exported: Family<Label, Gauge>,
    acknowledged: Family<Label, Gauge>,
    held: Family<Label, Gauge>,
    failing: Family<Label, Gauge>,
    lost: Family<Label, Counter>,
    records: Family<Action, Counter>,
    behind: HistogramMetric<OfType>,
    state: Family<OfPartition, Gauge>,
    sinks: SinkMetrics,
}

/// How complete and current the sinks are.
struct SinkMetrics {
    enabled: Family<Label, Gauge>,
    lag_records: Family<Label, Gauge>,
    lag_seconds: Family<Label, Gauge<f64, AtomicU64>>,
    last_error: Family<Label, Gauge>,
    gaps: Family<Label, Gauge>,
    rejected: Family<Label, Counter>,
    replay: Family<Label, Gauge>,
}

impl SinkMetrics {
    fn register(registry: &mut Registry) -> SinkMetrics {
        SinkMetrics {
            enabled: register(
                registry,
                "skep_exporter_enabled",
                "Whether the exporter is enabled",
            ),
            lag_records: register(
                registry,
                "skep_exporter_lag_records",
                "Committed records that are not durably exported",
            ),
            lag_seconds: register(
                registry,
                "skep_exporter_lag_seconds",
                "Age of the oldest record that is not durably exported",
            ),
            last_error: register(
                registry,
                "skep_exporter_last_error_timestamp_seconds",
                "Time of the last error; /actuator/exporters has its text",
            ),
            gaps: register(
                registry,
                "skep_exporter_unacknowledged_gaps",
                "Gaps that no operator has acknowledged",
            ),
            rejected: register(
                registry,
                "skep_exporter_rejected_records",
                "Records or rows that the sink rejected or stored in a reduced form",
            ),
            replay: register(
                registry,
                "skep_exporter_replay_remaining_records",
                "Records that the replay has yet to export",
            ),
        }
    }

    fn set(&self, label: &Label, seen: &Seen) {
        let (status, orders) = (&seen.status, seen.feed.orders());
        let set = |family: &Family<Label, Gauge>, value| family.get_or_create(label).set(value);
        set(&self.enabled, orders.is_enabled.into());
        let gaps = seen.status.unacknowledged_gaps() as i64;
        set(&self.gaps, if orders.leads { gaps } else { 0 });
        let (records, time) = match orders.leads {
            true => status.reported_lag(),
            false => (Some(0), Duration::ZERO),
        };
        if let Some(records) = records {
            set(&self.lag_records, records.cast_signed());
        } else {
            self.lag_records.remove(label);
        }
        self.lag_seconds
            .get_or_create(label)
            .set(time.as_secs_f64());
        let failed = status
            .last_error()
            .and_then(|(_, at)| at.duration_since(UNIX_EPOCH).ok());
        set(
            &self.last_error,
            failed.unwrap_or_default().as_secs().cast_signed(),
        );
        store(&self.rejected.get_or_create(label), status.skipped());
        let replay = status
            .replay()
            .filter(|_| orders.leads && orders.replay.is_some());
        set(
            &self.replay,
            replay.map_or(0, |it| it.until.0.saturating_sub(it.at.0).max(0)),
        );
    }
}

impl ExporterMetrics {
    /// Registers the metrics.
    pub fn register(registry: &mut Registry) -> ExporterMetrics {
        let gauge = |registry: &mut Registry, name: &str, help: &str| {
            let family = Family::<Label, Gauge>::default();
            registry.register(name, help, family.clone());
            family
        };
        let exported = gauge(
            registry,
            "zeebe_exporter_last_exported_position",
            "Position of the last record that was exported",
        );
        let acknowledged = gauge(
            registry,
            "zeebe_exporter_last_updated_exported_position",
            "Position up to which the export is durable",
        );
        let held = gauge(
            registry,
            "skep_exporter_held_log_entries",
            "Log entries that are committed and kept for the exporter",
        );
        let failing = gauge(
            registry,
            "skep_exporter_failing",
            "Whether the exporter cannot continue for now; /actuator/partitions has the reason",
        );
        let records = Family::<Action, Counter>::default();
        registry.register(
            "zeebe_exporter_events",
            "Records exported, or skipped by the filter",
            records.clone(),
        );
        let behind = HistogramMetric::register(
            registry,
            "zeebe_exporting_latency_seconds",
            "Seconds from writing a record until it is exported",
        );
        let state = Family::default();
        registry.register(
            "zeebe_exporter_state",
            "Exporting (0), paused (1) or paused softly (2)",
            state.clone(),
        );
        ExporterMetrics {
            exported,
            acknowledged,
            held,
            failing,
            lost: register(
                registry,
                "skep_exporter_lost_records",
                "Records that were not exported because no replica had them any more",
            ),
            records,
            behind,
            state,
            sinks: SinkMetrics::register(registry),
        }
    }

    /// Updates the metrics.
    pub fn set(&self, exporters: &Exporters) {
        let phase = exporters.phase();
        let mut behind = Vec::new();
        for seen in exporters.all() {
            behind.extend(self.set_one(&seen));
            let partition = seen.partition.0;
            let state = self.state.get_or_create(&OfPartition { partition });
            state.set(match phase {
                Phase::Exporting => 0,
                Phase::Paused => 1,
                Phase::SoftPaused => 2,
            });
        }
        self.behind.set(behind);
    }

    /// Updates the metrics of one exporter, and returns the delays of its records.
    fn set_one(&self, seen: &Seen) -> Vec<(OfType, skep_system::histogram::Seen)> {
        let label = Label {
            exporter: seen.id.clone(),
            partition: seen.partition.0,
        };
        self.sinks.set(&label, seen);
        let status = &seen.status;
        let set =
            |family: &Family<Label, Gauge>, value: i64| family.get_or_create(&label).set(value);
        set(&self.exported, status.exported().0);
        set(&self.acknowledged, status.acknowledged().0);
        set(&self.held, seen.held());
        set(&self.failing, status.failure().is_some().into());
        store(&self.lost.get_or_create(&label), status.lost());
        let counted = status.counts().into_iter();
        let behind = counted.map(|counted| {
            let label = OfType {
                exporter: seen.id.clone(),
                partition: seen.partition.0,
                valueType: counted.value_type.name(),
            };
            self.set_counted(&label, &counted);
            (label, counted.exported)
        });
        behind.collect()
    }

    fn set_counted(&self, of: &OfType, counted: &Counted) {
        let counts = [
            ("exported", counted.exported.count),
            ("skipped", counted.skipped),
        ];
        for (action, count) in counts {
            let action = Action {
                exporter: of.exporter.clone(),
                partition: of.partition,
                action,
                valueType: of.valueType,
            };
            let counter = self.records.get_or_create(&action);
            counter.inner().store(count, Ordering::Relaxed);
        }
    }
}
