//! The work of a side timeline: what a former primary acknowledged and the current timeline lacks.
//! No result contains variable values.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::instances::{Current, Input, InstanceKey, Outcome};

/// Selects a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Query {
    /// The default is the timeline that the last promotion left.
    pub timeline: Option<u32>,
    /// [`Divergence::next`] of the previous page.
    pub after: Option<InstanceKey>,
    /// The maximum number of instances.
    pub limit: Option<u32>,
}

/// A page of a side timeline's work.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Divergence {
    /// The broker is still reading the archive, and all else is empty. Repeat the request.
    pub is_reading: bool,
    /// `None` if no promotion has left a timeline.
    pub timeline: Option<u32>,
    /// The last point that it shares with the current timeline, in epoch milliseconds.
    pub from_ms: u64,
    /// The end of its archived work.
    pub to_ms: u64,
    /// Whether the former primary has archived all that it acknowledged, and all of it was read.
    pub is_complete: bool,
    /// By ascending key.
    pub instances: Vec<Instance>,
    /// Set if there are more instances.
    pub next: Option<InstanceKey>,
    /// Changes outside of process instances, oldest first. Only the first page has them.
    pub changes: Vec<Change>,
    /// The number of further such changes, which are not listed.
    pub changes_omitted: u64,
    /// Documents and messages that the current timeline lacks. Only the first page has them.
    #[serde(default)]
    pub inputs: Vec<Input>,
    /// What the operator should know, such as why the list may be incomplete.
    pub notes: Vec<String>,
}

impl Divergence {
    /// The options of [`Divergence::restore_command`].
    pub fn restore_options(&self) -> Option<String> {
        let inputs = if self.has_restorable_inputs() {
            " --with-inputs"
        } else {
            ""
        };
        Some(format!("--timeline {}{inputs}", self.timeline?))
    }

    /// Whether a document or message can be restored.
    pub fn has_restorable_inputs(&self) -> bool {
        self.inputs
            .iter()
            .any(|one| one.outcome == Outcome::Restorable)
    }

    /// The command that restores this page's inputs, and its instances with [`Instance::is_restorable`].
    pub fn restore_command(&self) -> Option<String> {
        let restorable = self.instances.iter().filter(|one| one.is_restorable);
        let keys: Vec<String> = restorable
            .map(|one| one.process_instance_key.into())
            .collect();
        let options = self
            .restore_options()
            .filter(|_| !keys.is_empty() || self.has_restorable_inputs())?;
        let command = format!("skep restore instances {options} {}", keys.join(" "));
        Some(command.trim_end().to_owned())
    }
}

/// A process instance that changed on the side timeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Instance {
    pub process_instance_key: InstanceKey,
    pub process_definition_id: String,
    pub tenant_id: String,
    /// Whether it was created on the side timeline. Otherwise the current timeline has it too.
    pub is_created: bool,
    /// `ACTIVE`, `COMPLETED` or `TERMINATED`, at the end of the side timeline.
    pub state: String,
    /// How often each event occurred, such as `JOB COMPLETED`.
    pub events: BTreeMap<String, u64>,
    /// The ids of the first elements that completed.
    pub completed_elements: Vec<String>,
    /// The time of its last event, in epoch milliseconds.
    pub last_ms: u64,
    /// Its row in the search index of the current timeline.
    pub current: Option<Current>,
    /// Whether it is a running root instance that only the side timeline has.
    pub is_restorable: bool,
    /// The instance of the current timeline as which it has been restored.
    pub restored_as: Option<InstanceKey>,
    /// Why restoring it would start its work twice. It is then not restorable.
    #[serde(default)]
    pub duplicate_reason: Option<String>,
}

/// A deployment, a message, an identity change or the like.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    pub time_ms: u64,
    /// Such as `MESSAGE PUBLISHED`.
    pub event: String,
    /// The name or id of what changed.
    pub name: String,
    pub tenant_id: Option<String>,
}
