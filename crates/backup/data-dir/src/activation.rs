//! The activation: what a broker chose when it first started with the present content of its
//! data directory. It stays in place during an in-place restore, so the next choice can build on it.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};
use skep_backup::RestoreError;

use crate::control;
use crate::marker::Incarnation;

/// The first start of a broker after an installation, a restore or an undo.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Activation {
    /// The incarnation of the content.
    pub incarnation: Incarnation,
    /// A random name, which tells this start from every other one with the same content.
    pub token: String,
    /// Whether no broker had run on the content before.
    pub is_first_run: bool,
    /// Key counters start above this value.
    pub key_floor: u64,
    /// The number that a new timeline was expected to get.
    pub next_timeline: u32,
    /// The timelines in which this broker's logs began, by key.
    pub timelines: BTreeMap<String, u32>,
    /// What is still to be compared with the backup store, or to be recorded there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub evidence: Option<skep_backup::history::LogEvidence>,
    /// The location of the backup store whose running owner this content is a copy of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub isolated_from: Option<String>,
    /// The cache of the ownership state in the cluster record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ownership: Option<skep_admin::Ownership>,
}

impl Activation {
    /// Reads the section; `None` if there is none.
    pub fn read(directory: &Path) -> Result<Option<Activation>, RestoreError> {
        control::read(directory, |all| &mut all.activation)
    }

    /// Writes the section durably.
    pub fn write(&self, directory: &Path) -> Result<(), RestoreError> {
        control::write(directory, |all| &mut all.activation, Some(self.clone()))
    }
}
