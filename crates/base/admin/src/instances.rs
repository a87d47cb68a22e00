//! Requests to find or restore process instances, and their results. No result contains variables.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::BackupId;

/// The key of a process instance; a string in JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct InstanceKey(pub i64);

impl From<InstanceKey> for String {
    fn from(key: InstanceKey) -> String {
        key.0.to_string()
    }
}

impl TryFrom<String> for InstanceKey {
    type Error = std::num::ParseIntError;

    fn try_from(text: String) -> Result<InstanceKey, Self::Error> {
        text.parse().map(InstanceKey)
    }
}

/// What to do with the selected instances.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Mode {
    /// List them.
    Find,
    /// Check whether they can be restored.
    #[default]
    Preview,
    /// Restore them.
    Restore,
}

/// Selects instances. Unknown fields are refused: ignoring a condition would restore too much.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Selection {
    pub mode: Mode,
    /// Empty for all that match the filter.
    pub process_instance_keys: Vec<InstanceKey>,
    pub filter: Filter,
    /// A time, a backup id, `latest` or `now`. The default is just before each instance's end.
    pub at: Option<String>,
    /// The timeline to read, instead of the current one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeline: Option<u32>,
    /// Whether to restore instances that were restored before.
    pub again: bool,
    /// Whether to restore instances whose history was deleted.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub restore_erased: bool,
    /// Whether to restore instances whose cause occurs again on the current timeline.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub allow_duplicates: bool,
    /// Whether to restore all documents and buffered messages that only `timeline` has, and the
    /// documents of instances that were restored before.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub with_inputs: bool,
    /// The maximum number of instances that [`Mode::Find`] lists.
    pub limit: Option<u32>,
    /// The preview to execute, instead of a new selection.
    pub preview_id: Option<String>,
}

/// Conditions that must all hold.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Filter {
    pub tenant_id: Option<String>,
    /// Wildcards are allowed.
    pub process_definition_id: Option<String>,
    /// An element that was active at the restore point.
    pub element_id: Option<String>,
    /// Variables at the restore point.
    pub variables: Vec<Variable>,
    /// The current state.
    pub state: Option<String>,
    /// The earliest end date.
    pub ended_since: Option<String>,
}

/// A condition on a variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Variable {
    pub name: String,
    /// JSON or plain text; wildcards are allowed.
    pub value: String,
}

/// Where a state comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum PointKind {
    /// The log archive, just before the instance's end.
    BeforeEnd,
    /// Another point of the log archive.
    Archive,
    /// The backup itself.
    Backup,
}

/// The point at which an instance was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RestorePoint {
    pub time_ms: u64,
    pub backup_id: BackupId,
    pub kind: PointKind,
}

/// The result for one instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Outcome {
    Found,
    Restorable,
    Restored,
    AlreadyRestored,
    StillRunning,
    Refused,
}

/// An element that was active at the restore point.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Element {
    pub element_id: String,
    pub has_incident: bool,
}

/// An instance's current row in the search index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Current {
    /// `ACTIVE`, `SUSPENDED`, `COMPLETED` or `TERMINATED`.
    pub state: String,
    pub start_date: String,
    pub end_date: Option<String>,
}

impl Current {
    /// Whether the instance has not ended.
    pub fn is_running(&self) -> bool {
        matches!(self.state.as_str(), "ACTIVE" | "SUSPENDED")
    }
}

/// A selected instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Instance {
    pub former_process_instance_key: InstanceKey,
    pub process_definition_id: String,
    pub process_definition_version: i32,
    pub tenant_id: String,
    pub elements: Vec<Element>,
    pub restore_point: RestorePoint,
    pub current: Option<Current>,
    pub outcome: Outcome,
    /// The key under which it was restored.
    pub process_instance_key: Option<InstanceKey>,
    /// Why it is not restored.
    pub reason: Option<String>,
    pub warnings: Vec<String>,
}

/// The kind of an [`Input`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum InputKind {
    Document,
    Message,
}

/// A document or message that the cluster lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Input {
    pub kind: InputKind,
    /// The id of the document, or the name of the message.
    pub name: String,
    pub tenant_id: String,
    /// `Restorable`, `Restored` or `Refused`.
    pub outcome: Outcome,
    /// Why it is not restored, or how it differs from the original.
    pub detail: Option<String>,
}

/// The result for all selected instances.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The earliest of their restore points.
    pub restore_point: RestorePoint,
    pub instances: Vec<Instance>,
    /// Selected keys that are not in the store, or not at the requested point.
    pub not_found: Vec<InstanceKey>,
    /// Whether the search index answered.
    pub has_index: bool,
    #[serde(default)]
    pub inputs: Vec<Input>,
}

/// Why a restoration failed as a whole.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Failure {
    pub message: String,
    pub exit_code: u8,
}

/// A job on a broker. It is running while it has neither a result nor a failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Restoration {
    pub restoration_id: String,
    pub result: Option<Report>,
    /// The result instead, if the job is the preview of a rewind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rewind: Option<crate::rewinds::Preview>,
    pub failure: Option<Failure>,
}

/// The authenticated client of a restoration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Requester {
    pub id: String,
    /// Whether it signed in with a password, not with a token.
    pub is_user: bool,
    pub scope: Scope,
}

/// The part of a client's rights that a restoration needs. `None` stands for all ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Scope {
    pub tenants: Option<BTreeSet<String>>,
    /// The processes whose instances it may read.
    pub readable: Option<BTreeSet<String>>,
    /// The processes of which it may create instances.
    pub creatable: Option<BTreeSet<String>>,
}
