//! How the brokers are, in numbers. Each broker tells what it alone knows; what follows from several
//! of them is computed here.
//!
//! **Invariant**: a number that nobody knows is null, never a guess.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use futures::future::join_all;
use skep_admin::exporters::{ExporterChange, ExporterReport, combine};
use skep_admin::{
    BrokerReport, ChangeExporter, ChangeExporting, ExportingChange, GetBroker, ReplicaReport,
};
use skep_dispatch::{BrokerInfo, PartitionInfo, Role};
use skep_gateway::limits::BROKER_REPORT_TIMEOUT;
use skep_protocol::NodeId;
use skep_query::shown_instant;
use tokio::time::timeout;

use crate::admin::call;
use crate::asked::{Asked, Json};
use crate::cluster::{Partition, partition};
use crate::problem::Problem;
use crate::shape::{answers, requests};

requests! {
    /// Gaps that are no longer to be reported as a problem.
    GapAcknowledgement {
        /// Their ids, from `GET /v2/brokers`.
        gap_ids: Option<Vec<u64>>,
    }
}

answers! {
    /// Whether the brokers export records.
    ExportingStatus {
        /// `EXPORTING`, `PAUSED` or `SOFT_PAUSED`; `MIXED` if the brokers differ.
        status: String,
    }
    /// The brokers of the cluster.
    BrokerList {
        items: Vec<BrokerNumbers>,
        exporters: Vec<ExporterNumbers>,
    }
    /// An exporter of the cluster.
    ExporterNumbers {
        exporter_id: String,
        /// `ENABLED`, `DISABLED` or `CONFIG_NOT_FOUND`.
        status: &'static str,
        /// The partitions whose leaders have reported.
        partitions: Vec<ExportNumbers>,
    }
    /// The progress of an exporter on one partition.
    ExportNumbers {
        partition_id: u32,
        /// Committed records that are not durably exported; null if unknown.
        lag_records: Option<u64>,
        /// The age of the oldest of them, or the time for which their number has been unknown.
        lag_ms: u64,
        /// Why it cannot continue.
        failure: Option<String>,
        /// Its last error, even if it has recovered.
        last_error: Option<String>,
        /// The latest ranges of positions that were not exported, unless acknowledged.
        gaps: Vec<ExportGap>,
        /// Records or rows that the sink has rejected or stored in a reduced form.
        rejected: u64,
        /// Records that a replay has yet to export.
        replay_remaining_records: Option<u64>,
    }
    /// The first and last position of a gap.
    ExportGap {
        id: u64,
        from: i64,
        to: i64,
    }
    /// How a broker is.
    BrokerNumbers {
        node_id: u32,
        /// Whether this gateway is connected to it.
        is_connected: bool,
        host: Option<String>,
        port: Option<u16>,
        /// The version whose clients it serves, as in the topology.
        version: Option<String>,
        /// The release of Skep.
        release: Option<String>,
        started_at: Option<String>,
        /// Free bytes of the disk with its data directory.
        disk_free_bytes: Option<u64>,
        /// Size of that disk.
        disk_bytes: Option<u64>,
        /// Size of its partitions' states.
        data_bytes: Option<u64>,
        /// Size of its log.
        log_bytes: Option<u64>,
        /// Size of its indexes.
        index_bytes: Option<u64>,
        /// When the oldest root instance in them ended.
        history_since: Option<String>,
        /// What is wrong with it.
        conditions: Vec<BrokerCondition>,
        /// Why numbers are missing, if the broker did not tell them.
        problem: Option<String>,
        partitions: Vec<ReplicaNumbers>,
    }
    /// Something that is wrong with a broker.
    BrokerCondition {
        code: String,
        /// `notice`, `warning` or `critical`.
        severity: &'static str,
        cause: String,
        remedy: String,
        /// The command to begin with.
        command: Option<String>,
    }

    /// How a replica is.
    ReplicaNumbers {
        partition_id: u32,
        /// `leader`, `follower` or `inactive`.
        role: &'static str,
        /// `healthy`, `unhealthy` or `dead`.
        health: &'static str,
        takes_commands: Option<bool>,
        /// Why it takes none.
        refusal: Option<String>,
        /// The last record that is committed, as the leader knows.
        committed_position: Option<i64>,
        /// The last record in its state.
        applied_position: Option<i64>,
        /// Committed records that its state lacks.
        records_behind: Option<i64>,
        /// Committed records that its index lacks: searches do not find them yet.
        index_records_behind: Option<i64>,
        /// How long ago the first of them was committed.
        index_milliseconds_behind: Option<u64>,
        /// The last record of which all exporters' output is durable. Only the leader exports.
        exported_position: Option<i64>,
        /// Committed records behind that one.
        exporter_records_behind: Option<i64>,
        /// Why an exporter is stuck, if one is.
        exporter_failure: Option<String>,
    }
}

/// What a broker has told, or why it has not.
type Told = Result<BrokerReport, String>;

/// Gets all brokers with what they know about themselves.
pub async fn list(asked: Asked, (): ()) -> Result<Json<BrokerList>, Problem> {
    let topology = asked.gateway.brokers.topology();
    let brokers = topology.brokers();
    let told = join_all(brokers.iter().map(|broker| ask(&asked, broker.node))).await;
    let committed = committed(brokers, &told);
    let reports = told.iter().flatten().flat_map(|one| one.exporters.clone());
    let exporters = combine(reports, 0).into_iter().map(exporter).collect();
    let known = brokers.iter().zip(told);
    let mut items: BTreeMap<u32, BrokerNumbers> = known
        .map(|(broker, told)| (broker.node.0, numbers(broker, told, &committed)))
        .collect();
    for &node in topology.members() {
        items.entry(node).or_insert_with(|| missing(node));
    }
    let items = items.into_values().collect();
    Ok(Json(BrokerList { items, exporters }))
}

fn exporter(report: ExporterReport) -> ExporterNumbers {
    let partitions = report.partitions.into_iter().map(|one| ExportNumbers {
        partition_id: one.partition_id,
        lag_records: one.lag_records,
        lag_ms: one.lag_ms,
        failure: one.failure,
        last_error: one.last_error,
        gaps: Vec::from_iter(one.gaps.iter().map(|gap| ExportGap {
            id: gap.id,
            from: gap.from,
            to: gap.to,
        })),
        rejected: one.rejected,
        replay_remaining_records: one.replay.map(|replay| replay.remaining_records),
    });
    ExporterNumbers {
        exporter_id: report.exporter_id,
        status: report.status.name(),
        partitions: partitions.collect(),
    }
}

/// Acknowledges gaps of an exporter on all brokers.
pub async fn acknowledge_gaps(asked: Asked, request: GapAcknowledgement) -> Result<(), Problem> {
    let ids = request.gap_ids.ok_or_else(|| {
        Problem::invalid_argument("No gapIds provided; GET /v2/brokers lists them.")
    })?;
    let change = ChangeExporter {
        id: asked.parameter(0).to_owned(),
        change: ExporterChange::AcknowledgeGaps { ids },
        dry_run: false,
    };
    call(&asked, change).await.map(drop)
}

/// Gets the exporting status. Every broker has its own, so all have to answer.
pub async fn exporting(asked: Asked, (): ()) -> Result<Json<ExportingStatus>, Problem> {
    let brokers = members(&asked);
    let reports = join_all(brokers.iter().map(|&broker| ask(&asked, NodeId(broker)))).await;
    let mut status = String::new();
    for (broker, report) in brokers.into_iter().zip(reports) {
        let own = report.and_then(|report| {
            report
                .exporting
                .ok_or_else(|| "The broker does not report it".to_owned())
        });
        let own = own.map_err(|reason| {
            let detail = format!("The exporting status of broker {broker} is unknown. {reason}");
            Problem::new(StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE", detail)
        })?;
        status = if status.is_empty() || own == status {
            own
        } else {
            "MIXED".to_owned()
        };
    }
    Ok(Json(ExportingStatus { status }))
}

/// Pauses exporting on all brokers.
pub async fn pause_exporting(asked: Asked, (): ()) -> Result<(), Problem> {
    asked.query.require_known(&["soft", "physicalTenantId"])?;
    let change = match asked.query.flag("soft")? {
        true => ExportingChange::SoftPause,
        false => ExportingChange::Pause,
    };
    call(&asked, ChangeExporting { change }).await
}

/// Resumes exporting on all brokers.
pub async fn resume_exporting(asked: Asked, (): ()) -> Result<(), Problem> {
    let change = ExportingChange::Resume;
    call(&asked, ChangeExporting { change }).await
}

/// The members, or broker 0 while none is known, so that asking all of them fails.
fn members(asked: &Asked) -> Vec<u32> {
    match asked.gateway.brokers.topology().members() {
        [] => vec![0],
        members => members.to_vec(),
    }
}

async fn ask(asked: &Asked, broker: NodeId) -> Told {
    let Some(operations) = &asked.gateway.config.operations else {
        return Err("This gateway has no way to ask brokers".to_owned());
    };
    let admin = operations.admin(Some(broker));
    match timeout(BROKER_REPORT_TIMEOUT, admin.call(GetBroker {})).await {
        Err(_) => Err("The broker does not answer".to_owned()),
        Ok(report) => report.map_err(|error| error.message()),
    }
}

fn replica(told: &Told, partition: u32) -> Option<&ReplicaReport> {
    let mut all = told.as_ref().ok()?.replicas.iter();
    all.find(|one| one.partition_id == partition)
}

/// The last record of each partition that is committed: what the leader has applied.
fn committed(brokers: &[BrokerInfo], told: &[Told]) -> BTreeMap<u32, i64> {
    let mut positions = BTreeMap::new();
    for (broker, told) in brokers.iter().zip(told) {
        let led = broker
            .partitions
            .iter()
            .filter(|one| one.role == Role::Leader);
        for partition in led.map(|one| one.partition.0) {
            if let Some(position) = replica(told, partition).and_then(|one| one.applied_position) {
                // While the leader changes, a deposed one may still call itself that.
                let known = positions.entry(partition).or_insert(position);
                *known = position.max(*known);
            }
        }
    }
    positions
}

fn numbers(broker: &BrokerInfo, told: Told, committed: &BTreeMap<u32, i64>) -> BrokerNumbers {
    let replicas = broker.partitions.iter().map(|info| {
        let committed = committed.get(&info.partition.0).copied();
        replica_numbers(info, replica(&told, info.partition.0), committed)
    });
    let known = BrokerNumbers {
        is_connected: true,
        host: Some(broker.host.clone()),
        port: Some(broker.port),
        version: Some(broker.version.clone()),
        problem: told.as_ref().err().cloned(),
        partitions: replicas.collect(),
        ..missing(broker.node.0)
    };
    let Ok(report) = told else { return known };
    BrokerNumbers {
        release: Some(report.release),
        started_at: Some(shown_instant(report.started_at_ms.cast_signed())),
        disk_free_bytes: report.disk_free_bytes,
        disk_bytes: report.disk_bytes,
        data_bytes: report.data_bytes,
        log_bytes: Some(report.log_bytes),
        index_bytes: report.index_bytes,
        history_since: report.history_since_ms.map(shown_instant),
        conditions: Vec::from_iter(report.conditions.into_iter().map(|it| BrokerCondition {
            code: it.code,
            severity: it.severity.name(),
            cause: it.cause,
            remedy: it.remedy,
            command: it.command,
        })),
        ..known
    }
}

fn replica_numbers(
    info: &PartitionInfo,
    told: Option<&ReplicaReport>,
    committed: Option<i64>,
) -> ReplicaNumbers {
    let Partition { role, health, .. } = partition(info);
    // The leader has answered a moment before or after.
    let behind = |position: Option<i64>| Some(committed?.saturating_sub(position?).max(0));
    let report = told.cloned().unwrap_or_default();
    ReplicaNumbers {
        partition_id: info.partition.0,
        role,
        health,
        takes_commands: told.map(|told| told.refusal.is_none()),
        refusal: report.refusal,
        committed_position: committed,
        applied_position: report.applied_position,
        records_behind: behind(report.applied_position),
        index_records_behind: behind(report.indexed_position),
        index_milliseconds_behind: report.index_delay_ms,
        exported_position: report.exported_position,
        exporter_records_behind: behind(report.exported_position)
            .filter(|records| *records > 0 || report.exporter_failure.is_none()),
        exporter_failure: report.exporter_failure,
    }
}

/// A broker that belongs to the cluster, and of which nothing is known.
fn missing(node_id: u32) -> BrokerNumbers {
    BrokerNumbers {
        node_id,
        is_connected: false,
        host: None,
        port: None,
        version: None,
        release: None,
        started_at: None,
        disk_free_bytes: None,
        disk_bytes: None,
        data_bytes: None,
        log_bytes: None,
        index_bytes: None,
        history_since: None,
        conditions: Vec::new(),
        problem: Some("This gateway is not connected to the broker".to_owned()),
        partitions: Vec::new(),
    }
}
