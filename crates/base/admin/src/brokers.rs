//! Brokers, their replicas, and changes to them.

use serde::{Deserialize, Serialize};

/// How a broker is. Other nodes read it, so fields are only ever added.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerReport {
    /// The release of Skep.
    pub release: String,
    /// When it was started, in epoch milliseconds.
    pub started_at_ms: u64,
    /// Free bytes of the disk with its data directory.
    pub disk_free_bytes: Option<u64>,
    /// Size of that disk.
    pub disk_bytes: Option<u64>,
    /// Bytes of the partitions' states.
    pub data_bytes: Option<u64>,
    /// Bytes of the log.
    pub log_bytes: u64,
    /// Bytes of the indexes; `None` if there are none.
    pub index_bytes: Option<u64>,
    /// When the oldest root instance in them ended, in epoch milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history_since_ms: Option<i64>,
    /// EXPORTING, PAUSED or SOFT_PAUSED; earlier releases do not report it.
    pub exporting: Option<String>,
    /// Its exporters, with the partitions that it leads.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exporters: Vec<crate::exporters::ExporterReport>,
    /// What is wrong with it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<crate::conditions::Condition>,
    /// Its replicas.
    pub replicas: Vec<ReplicaReport>,
    /// Its last assessment of what can be restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recovery: Option<crate::recovery::RecoveryStatus>,
}

/// How a replica is.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaReport {
    /// The partition.
    pub partition_id: u32,
    /// Why it takes no commands; `None` if it does.
    pub refusal: Option<String>,
    /// Position of the last record in its state. What a leader has there is committed.
    pub applied_position: Option<i64>,
    /// Position of the last record in its index.
    pub indexed_position: Option<i64>,
    /// How long ago the first committed record was written that its index lacks.
    pub index_delay_ms: Option<u64>,
    /// Position up to which all exporters' output is durable. Only those of the leader export.
    pub exported_position: Option<i64>,
    /// Why an exporter is stuck, if one is.
    pub exporter_failure: Option<String>,
    /// How much committed work the backup store lacks. Only leaders know, with a continuous backup.
    pub journal_delay_ms: Option<u64>,
    /// The state of the log archive, under the same conditions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub archive: Option<crate::recovery::ArchiveProgress>,
}

/// What a test does to the partitions' clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ClockChange {
    /// It stands at this time, in epoch milliseconds.
    Pin(i64),
    /// So many milliseconds are added to it.
    Add(i64),
    /// It shows the real time again.
    Reset,
    /// Partitions that are ahead return to the brokers' time. This one is not only for tests.
    Synchronize,
}

/// A broker of the cluster, as in Zeebe's `/actuator/cluster`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterBroker {
    /// Its id.
    pub id: u32,
    /// ACTIVE: it is a member, whether or not it is running.
    pub state: String,
    /// Its replicas.
    pub partitions: Vec<ClusterPartition>,
}

/// A configured replica of a broker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterPartition {
    /// The partition.
    pub id: u32,
    /// ACTIVE: it is a member.
    pub state: String,
    /// The replica with the highest priority is the preferred leader.
    pub priority: u32,
}

/// A change of exporting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ExportingChange {
    /// Stop exporting.
    Pause,
    /// Export records, but keep them in the log, to export them again.
    SoftPause,
    /// Resume exporting.
    Resume,
}

/// Status of a replica, as in Zeebe's `/actuator/partitions`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PartitionReport {
    /// LEADER or FOLLOWER; INACTIVE if it has stopped.
    pub role: String,
    /// Position of the last record.
    pub processed_position: Option<i64>,
    /// PROCESSING, REPLAY or FAILED.
    pub stream_processor_phase: String,
    /// The current epoch.
    pub epoch: Option<u64>,
    /// Number of waiting commands.
    pub waiting: usize,
    /// Size in memory of writes that are not in the store yet.
    pub unflushed_bytes: usize,
    /// EXPORTING, PAUSED or SOFT_PAUSED; CLOSED if there is no exporter.
    pub exporter_phase: String,
    /// Position up to which every exporter's output is durable; `None` if there is no exporter.
    pub exported_position: Option<i64>,
    /// Why exporters are stuck, if they are.
    pub exporter_failure: Option<String>,
    /// Why the replica has stopped.
    pub failure: Option<String>,
}

/// The purges of a cluster in test mode. Their ids count from 1; 0 stands for none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PurgeStatus {
    /// The last one that has begun.
    pub latest: u64,
    /// When it began, in epoch milliseconds.
    pub started_at_ms: i64,
    /// The last one that all partitions have completed.
    pub completed: u64,
}
