//! The management API's interface to the node that it runs on.

use futures::future::BoxFuture;
use serde::Serialize;
use skep_backup::{BackupId, BackupStatus};

use crate::relay::{Answered, Asked};

/// The node behind the API.
pub trait Node: Send + Sync + 'static {
    /// Number of partitions of the cluster.
    fn partition_count(&self) -> u32;

    /// Asks the leader of a partition to create a checkpoint.
    fn create_checkpoint(
        &self,
        partition: u32,
        id: BackupId,
        generation: u64,
    ) -> BoxFuture<'_, Result<CheckpointAnswer, RequestError>>;

    /// The latest checkpoint of a partition.
    fn latest_checkpoint(
        &self,
        partition: u32,
    ) -> BoxFuture<'_, Result<LatestCheckpoint, RequestError>>;

    /// Asks the leader of a partition to begin a generation of backup ids, unless it has begun.
    fn begin_generation(
        &self,
        partition: u32,
        generation: u64,
    ) -> BoxFuture<'_, Result<(), RequestError>>;

    /// Whether a broker's release supports generations of backup ids.
    fn supports_generations(&self, broker: u32) -> BoxFuture<'_, Result<bool, RequestError>>;

    /// The first id from this one on that the store does not reserve, if there is one.
    fn first_unreserved(
        &self,
        from: BackupId,
    ) -> BoxFuture<'_, Result<Option<BackupId>, RequestError>>;

    /// Removes the scheduler's records of backups with higher ids, if the store allows deletions.
    fn forget_scheduled_above(&self, id: BackupId) -> BoxFuture<'_, Result<(), RequestError>>;

    /// Running and failed backups, as recorded in a partition's state.
    fn known_backups(
        &self,
        partition: u32,
    ) -> BoxFuture<'_, Result<Vec<KnownBackup>, RequestError>>;

    /// Status of a backup in the store, without asking partitions.
    fn stored_backup(&self, id: BackupId) -> BoxFuture<'_, Result<BackupStatus, RequestError>>;

    /// Backups in the store whose ids begin with these digits, by ascending id.
    fn stored_backups<'a>(
        &'a self,
        prefix: &'a str,
    ) -> BoxFuture<'a, Result<Vec<BackupStatus>, RequestError>>;

    /// Deletes a backup, and frees its space if that is possible at once.
    fn delete_backup(&self, id: BackupId) -> BoxFuture<'_, Result<(), RequestError>>;

    /// What happens to the backups by itself.
    fn backup_schedule(&self) -> BoxFuture<'_, Result<BackupSchedule, RequestError>>;

    /// The key that proves ownership of the backup store, if this node has it.
    fn store_key(&self) -> Option<String>;

    /// Makes this cluster the owner of the backup store, whichever cluster owned it before.
    fn take_store_over(&self) -> BoxFuture<'_, Result<(), RequestError>>;

    /// The node's health.
    fn health(&self) -> Health;

    /// Problems that need attention, such as nodes refused because they or this one belong to
    /// another cluster.
    fn problems(&self) -> Vec<String>;

    /// Status of its replicas.
    fn partitions(&self) -> BoxFuture<'_, Vec<(u32, PartitionReport)>>;

    /// What this broker alone knows about itself.
    fn report(&self) -> BoxFuture<'_, BrokerReport>;

    /// The configured distribution of partitions to brokers.
    fn cluster(&self) -> Vec<ClusterBroker>;

    /// Transfers the leadership of each partition to its preferred broker.
    fn rebalance(&self) -> BoxFuture<'_, Result<(), RequestError>>;

    /// Pauses or resumes exporting for all partitions; this persists over restarts. It may write to
    /// the disk. An error is a text for the operator.
    fn change_exporting(&self, change: ExportingChange) -> Result<(), String>;

    /// Changes the clock of all partitions. Returns the time that it shows, in epoch milliseconds; or
    /// the status and the reason of a refusal, 403 if nobody may change it.
    fn change_clock(&self, change: ClockChange) -> BoxFuture<'_, Result<i64, (u16, String)>>;

    /// Answers a request below `/v2/restore`: the running cluster goes back to a backup.
    fn restores(&self, asked: Asked) -> BoxFuture<'_, Answered>;

    /// Metrics in Prometheus' text format.
    fn metrics(&self) -> String;
}

/// What happens to the backups by itself, in epoch milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct BackupSchedule {
    /// When the next backup is taken; `None` if there is no schedule. In the past while one is due.
    pub next_ms: Option<u64>,
    /// When the last backup was begun that can be restored, as far as is known.
    pub last_completed_ms: Option<u64>,
    /// How many scheduled backups have failed in a row.
    pub failures: u32,
    /// Whether the brokers may delete backups.
    pub deletes: bool,
    /// When the part of the stored backups was read back that was not read for the longest time.
    pub verified_ms: Option<u64>,
    /// How many milliseconds of work the store lacks, with a continuous backup.
    pub behind_ms: Option<u64>,
}

/// How a broker is. Other nodes read it, so fields are only ever added.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerReport {
    /// The release of Skep.
    pub release: &'static str,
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
    /// EXPORTING, PAUSED or SOFT_PAUSED.
    pub exporting: &'static str,
    /// Always true. Releases that cannot reset the backup state lack the field.
    pub supports_generations: bool,
    /// Its replicas.
    pub replicas: Vec<ReplicaReport>,
}

/// How a replica is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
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
}

/// What a test does to the partitions' clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClockChange {
    /// It stands at this time, in epoch milliseconds.
    Pin(i64),
    /// So many milliseconds are added to it.
    Add(i64),
    /// It shows the real time again.
    Reset,
}

/// A broker of the cluster, as in Zeebe's `/actuator/cluster`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ClusterBroker {
    /// Its id.
    pub id: u32,
    /// ACTIVE: it is a member, whether or not it is running.
    pub state: &'static str,
    /// Its replicas.
    pub partitions: Vec<ClusterPartition>,
}

/// A configured replica of a broker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ClusterPartition {
    /// The partition.
    pub id: u32,
    /// ACTIVE: it is a member.
    pub state: &'static str,
    /// The replica with the highest priority is the preferred leader.
    pub priority: u32,
}

/// A change of exporting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExportingChange {
    /// Stop exporting.
    Pause,
    /// Export records, but keep them in the log, to export them again.
    SoftPause,
    /// Resume exporting.
    Resume,
}

/// The latest checkpoint of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LatestCheckpoint {
    /// How often the backup state was reset.
    pub generation: u64,
    /// Its id; `None` before the first checkpoint of the generation.
    pub id: Option<u64>,
}

/// A partition's answer to the request for a checkpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CheckpointAnswer {
    /// Whether the checkpoint was created; if not, its id was not higher than the latest.
    pub created: bool,
    /// Id of the latest checkpoint after this request.
    pub latest: u64,
}

/// A running or failed backup, as recorded in a partition's state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownBackup {
    /// Its id.
    pub id: BackupId,
    /// When its checkpoint was created, in epoch milliseconds.
    pub created_at_ms: u64,
    /// Position of the checkpoint.
    pub position: u64,
    /// Why it failed; `None` while it is running.
    pub failure: Option<String>,
}

/// Why a request failed; each reason has its HTTP status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RequestError {
    /// Backups are disabled.
    Disabled,
    /// No backup store is configured.
    NoStore,
    /// The partition has no leader.
    NoLeader(String),
    /// The broker disconnected before it answered: it may have executed the request.
    Lost(String),
    /// The partition accepts no commands at present.
    Exhausted(String),
    /// There was no answer in time.
    Timeout(String),
    /// The backup store or something else failed.
    Failed(String),
}

/// Health of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Health {
    /// Whether everything has started.
    pub started: bool,
    /// Whether it accepts requests.
    pub ready: bool,
    /// Whether no part of it has failed permanently.
    pub alive: bool,
}

/// Status of a replica, as in Zeebe's `/actuator/partitions`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PartitionReport {
    /// LEADER or FOLLOWER; INACTIVE if it has stopped.
    pub role: &'static str,
    /// Position of the last record.
    pub processed_position: Option<i64>,
    /// PROCESSING, REPLAY or FAILED.
    pub stream_processor_phase: &'static str,
    /// The current epoch.
    pub epoch: Option<u64>,
    /// Number of waiting commands.
    pub waiting: usize,
    /// Size in memory of writes that are not in the store yet.
    pub unflushed_bytes: usize,
    /// EXPORTING, PAUSED or SOFT_PAUSED; CLOSED if there is no exporter.
    pub exporter_phase: &'static str,
    /// Position up to which every exporter's output is durable; `None` if there is no exporter.
    pub exported_position: Option<i64>,
    /// Why exporters are stuck, if they are.
    pub exporter_failure: Option<String>,
    /// Why the replica has stopped.
    pub failure: Option<String>,
}
