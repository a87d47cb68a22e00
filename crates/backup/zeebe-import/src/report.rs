//! What an import has found. The JSON form is the output of `skep import zeebe --json`.

use serde::Serialize;

/// The result of checking and converting all partitions.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// Zeebe's version.
    pub zeebe_version: String,
    /// The selected states.
    pub partitions: Vec<PartitionReport>,
    /// Instances by process.
    pub processes: Vec<ProcessReport>,
    /// What is converted.
    pub totals: Totals,
    /// What cannot be converted exactly.
    pub refusals: Vec<Refusal>,
    /// Rows that belong to nothing.
    pub orphans: Vec<Orphans>,
    /// All rows of the source, by table.
    pub tables: Vec<TableReport>,
    /// Data of the source that a backup never gets.
    pub omitted: Vec<&'static str>,
    /// Where Skep behaves differently from this version of Zeebe.
    pub differences: Vec<&'static str>,
    /// The state of the import itself.
    pub preview: &'static str,
}

/// The source of a partition.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PartitionReport {
    /// Its id.
    pub id: u32,
    /// The directory of the selected RocksDB database.
    pub state: String,
    /// The position of its last processed command.
    pub position: i64,
    /// The position of the last known record.
    #[serde(skip)]
    pub(crate) last_position: i64,
    /// Its time in epoch milliseconds, if there is a log.
    #[serde(skip)]
    pub(crate) last_time: Option<i64>,
    /// Why the state does not lag.
    pub proof: Proof,
}

/// The evidence that a state has everything that Zeebe has processed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Proof {
    /// The logs of a majority of the replicas have nothing later.
    Logs,
    /// The paused leader has reported its position.
    Status,
}

/// All versions of a process.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ProcessReport {
    /// Its tenant.
    pub tenant_id: String,
    /// Its id.
    pub process_id: String,
    /// The number of converted versions.
    pub versions: u64,
    /// Converted instances, called ones included.
    pub imported: u64,
    /// Refused instances, and all others of their call trees.
    pub refused: u64,
}

/// Numbers of converted entities.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[allow(missing_docs, reason = "the names say it")]
pub struct Totals {
    pub processes: u64,
    pub decisions: u64,
    pub forms: u64,
    pub resources: u64,
    pub process_instances: u64,
    pub variables: u64,
    pub jobs: u64,
    pub user_tasks: u64,
    pub incidents: u64,
    pub timers: u64,
    pub subscriptions: u64,
    pub messages: u64,
}

/// The type of what is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Subject {
    /// A version of a process, or of a decision requirements graph with its decisions.
    Definition,
    /// A root process instance with all that it has called.
    Instance,
    /// A buffered message.
    Message,
}

/// Entities that are refused for the same reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Refusal {
    /// Their type.
    pub subject: Subject,
    /// Their tenant.
    pub tenant_id: String,
    /// The id of the process or graph, or the name of the message.
    pub name: String,
    /// Why, and how to avoid it.
    pub reason: String,
    /// Their keys; in JSON as strings.
    #[serde(serialize_with = "as_strings")]
    pub keys: Vec<i64>,
}

fn as_strings<S: serde::Serializer>(keys: &[i64], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(keys.iter().map(i64::to_string))
}

/// Rows of a table that belong to no instance, definition or message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Orphans {
    /// Their partition.
    pub partition: u32,
    /// Zeebe's name of the table.
    pub table: &'static str,
    /// Their number.
    pub rows: u64,
    /// The keys of the first ones.
    pub examples: Vec<String>,
}

/// The rows of a table in all partitions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct TableReport {
    /// Zeebe's number of the table.
    pub number: u64,
    /// Zeebe's name of the table.
    pub name: &'static str,
    /// The number of rows.
    pub rows: u64,
    /// `converted`, `derived` or `omitted`.
    pub treatment: &'static str,
}
