//! The status of exporters, and the changes that operators make to them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// An exporter, as in Camunda's `/actuator/exporters`, with its progress.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ExporterReport {
    /// Its id.
    pub exporter_id: String,
    /// Whether it runs.
    pub status: ExporterStatus,
    /// What the leaders report.
    pub partitions: Vec<ExporterProgress>,
    /// The partitions of an enabled exporter for which no leader has reported.
    pub unreported_partitions: Vec<u32>,
    /// Its latest replay.
    pub replay: Option<Replay>,
}

/// Whether an exporter runs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ExporterStatus {
    /// It exports.
    #[default]
    Enabled,
    /// An operator has disabled it.
    Disabled,
    /// It was removed from the configuration, and has not been deleted.
    ConfigNotFound,
}

impl ExporterStatus {
    /// Its name in the APIs.
    pub const fn name(self) -> &'static str {
        match self {
            ExporterStatus::Enabled => "ENABLED",
            ExporterStatus::Disabled => "DISABLED",
            ExporterStatus::ConfigNotFound => "CONFIG_NOT_FOUND",
        }
    }
}

/// The progress of an exporter on one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ExporterProgress {
    /// The partition.
    pub partition_id: u32,
    /// The position up to which the sink's data is durable.
    pub position: i64,
    /// The number of committed records after that position; `None` if there are none, but the sink
    /// does not confirm the position.
    pub lag_records: Option<u64>,
    /// The age of the oldest of them, or the time for which their number has been unknown.
    pub lag_ms: u64,
    /// Why it cannot continue. The text may come from the sink.
    pub failure: Option<String>,
    /// Its last error, even if it has recovered.
    pub last_error: Option<String>,
    /// The latest ranges of records that were not exported.
    pub gaps: Vec<Gap>,
    /// Further ones, which an operator has acknowledged.
    pub acknowledged_gaps: Vec<Gap>,
    /// Records or rows that the sink has rejected or stored in a reduced form.
    pub rejected: u64,
    /// The progress of its replay.
    pub replay: Option<ReplayProgress>,
}

/// A range of positions that was not exported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Gap {
    /// It changes whenever the gap is found again.
    pub id: u64,
    /// The replay that has last found it.
    pub replay_id: Option<u64>,
    /// The first position.
    pub from: i64,
    /// The last one.
    pub to: i64,
}

/// The progress of a replay on one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ReplayProgress {
    /// The replay.
    pub id: u64,
    /// The number of records that are left.
    pub remaining_records: u64,
    /// Whether it has ended.
    pub done: bool,
}

/// A replay from the log archive. Of two values, the greater one is the later.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Replay {
    /// The id of the change that started it.
    pub id: u64,
    /// The time of its first record, in epoch milliseconds.
    pub from_ms: u64,
    /// Whether it runs.
    pub state: ReplayState,
}

/// Whether a replay runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ReplayState {
    /// Some partition has not finished.
    InProgress,
    /// An operator has cancelled it.
    Cancelled,
    /// All partitions have finished.
    Completed,
}

/// What an operator does to an exporter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum ExporterChange {
    /// Stop it and release what is kept for it.
    Disable,
    /// Continue after the sink's position.
    Enable { initialize_from: Option<String> },
    /// Forget it, after its removal from the configuration.
    Delete,
    /// Export the log archive again, from a time in epoch milliseconds.
    Replay { from_ms: u64 },
    /// Stop its replay.
    CancelReplay,
    /// Stop reporting these gaps as a problem.
    AcknowledgeGaps { ids: Vec<u64> },
}

/// A change that at least one broker has stored.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ExporterChanged {
    /// The exporter.
    pub exporter_id: String,
    /// Its id: the time in epoch milliseconds, or one more than the highest earlier id.
    pub change_id: u64,
    /// The brokers that have not confirmed it. They get it from the others later.
    pub pending_brokers: Vec<u32>,
}

/// What operators have decided for one exporter.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Directive {
    /// The change that set `state`; 0 if there was none.
    pub change_id: u64,
    /// The wanted state.
    pub state: DesiredState,
    /// The latest replay.
    pub replay: Option<Replay>,
    /// The partition, id and last position of each acknowledged gap.
    pub acknowledged_gaps: BTreeSet<(u32, u64, i64)>,
}

impl Directive {
    /// The replay, if it is in progress.
    pub fn running_replay(&self) -> Option<Replay> {
        self.replay
            .filter(|one| one.state == ReplayState::InProgress)
    }

    /// The id of the latest change of the state or the replay.
    pub fn last_change_id(&self) -> u64 {
        self.change_id.max(self.replay.map_or(0, |one| one.id))
    }
}

/// The state that an operator has asked for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum DesiredState {
    /// Enabled.
    #[default]
    Enabled,
    /// Deleted. The entry stays, so that a broker that was down does not bring the exporter back.
    Deleted,
    /// Disabled.
    Disabled,
}

/// Directives by exporter id.
pub type Directives = BTreeMap<String, Directive>;

/// What one broker knows about exporters.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct BrokerExporters {
    /// Its exporters, with the partitions that it leads.
    pub exporters: Vec<ExporterReport>,
}

/// Combines the reports of several brokers into one for each exporter.
pub fn combine(
    reports: impl IntoIterator<Item = ExporterReport>,
    partition_count: u32,
) -> Vec<ExporterReport> {
    let mut all: BTreeMap<String, ExporterReport> = BTreeMap::new();
    for report in reports {
        if let Some(known) = all.get_mut(&report.exporter_id) {
            known.status = known.status.min(report.status);
            known.replay = known.replay.max(report.replay);
            known.partitions.extend(report.partitions);
        } else {
            all.insert(report.exporter_id.clone(), report);
        }
    }
    for report in all.values_mut() {
        // A former leader may still report.
        let partitions = &mut report.partitions;
        partitions.sort_by_key(|one| (one.partition_id, std::cmp::Reverse(one.position)));
        partitions.dedup_by_key(|one| one.partition_id);
        let is_enabled = report.status == ExporterStatus::Enabled;
        report.unreported_partitions = (1..=partition_count)
            .filter(|id| is_enabled && partitions.iter().all(|one| one.partition_id != *id))
            .collect();
    }
    all.into_values().collect()
}
