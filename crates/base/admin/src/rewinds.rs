//! The preview of a rewind. It contains no values of variables.

use serde::{Deserialize, Serialize};

use crate::instances::InstanceKey;

/// What a rewind would do. Each list has its most frequent entries first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Preview {
    /// Running root instances that would be rewound.
    pub running_count: u64,
    /// Ended ones that would continue under a new key.
    pub ended_count: u64,
    pub skipped_count: u64,
    pub refused_count: u64,
    /// Where they would continue.
    pub points: Vec<Counted<Place>>,
    /// Completed jobs that are taken back, by type.
    pub repeated_jobs: Vec<Counted<Named>>,
    /// The same for user tasks, by element.
    pub repeated_user_tasks: Vec<Counted<Named>>,
    /// The messages that they have consumed since, by name.
    pub consumed_messages: Vec<Counted<Named>>,
    /// What cannot be taken back or is lost, with the number of instances.
    pub warnings: Vec<Counted<Warning>>,
    /// Why instances are skipped.
    pub skipped: Vec<Counted<Reason>>,
    /// Why instances are refused.
    pub refused: Vec<Counted<Reason>>,
    /// The first instances that would be rewound.
    pub sample: Vec<Sample>,
}

/// Something with the number of its occurrences.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counted<T> {
    #[serde(flatten)]
    pub what: T,
    pub count: u64,
}

/// An element of a process definition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Place {
    pub process_definition_key: InstanceKey,
    pub process_definition_id: String,
    pub process_definition_version: i32,
    pub element_id: String,
}

/// A job type, an element or a message.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Named {
    pub name: String,
}

/// A consequence that the operator should know.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Warning {
    pub detail: String,
}

/// Why instances stay as they are. The detail is that of the first one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Reason {
    pub detail: String,
    pub process_instance_key: InstanceKey,
}

/// An instance with its point.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Sample {
    pub process_instance_key: InstanceKey,
    pub point_date: String,
    pub element_ids: Vec<String>,
    pub has_ended: bool,
}
