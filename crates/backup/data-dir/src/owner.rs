//! The owner of a data directory: `docs/internals/formats/data-owner.md`. A broker records it and
//! checks it at every start.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};
use skep_backup::RestoreError;

use crate::control;

/// Whether a cluster has started without the data in its backup store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum EmptyStart {
    /// The directory is new, and neither the store nor another broker has decided it.
    Unchecked,
    /// It has not.
    #[default]
    No,
    /// It has.
    Reported,
    /// It has, and an operator agrees.
    Accepted,
}

impl EmptyStart {
    fn is_no(&self) -> bool {
        *self == EmptyStart::No
    }
}

/// The broker that a data directory belongs to, and what it knows about its cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Owner {
    /// Name of the cluster.
    pub cluster: String,
    /// Id of the broker.
    pub node_id: u32,
    /// Number of brokers of the cluster.
    pub cluster_size: u32,
    /// Number of partitions of the cluster.
    pub partitions_count: u32,
    /// Number of replicas of each partition.
    pub replication_factor: u32,
    /// Partitions with a replica on this broker.
    pub kept: BTreeSet<u32>,
    /// Those of them that have started here, so that missing data can be noticed.
    pub begun: BTreeSet<u32>,
    /// Partitions of the cluster that have had a leader.
    pub led: BTreeSet<u32>,
    /// Whether the cluster has started without the data in its backup store.
    #[serde(default, skip_serializing_if = "EmptyStart::is_no")]
    pub empty_start: EmptyStart,
    /// The unique name of this directory, independent of the configuration. Generated when the file
    /// is first written.
    pub directory: String,
    /// The directories of the other brokers, by node id.
    pub others: BTreeMap<u32, String>,
    /// The copy of the cluster record, and this directory's votes on it.
    #[serde(default, skip_serializing_if = "skep_record::Acceptor::is_empty")]
    pub record: skep_record::Acceptor,
}

impl Owner {
    /// Reads the owner of a data directory; `None` if there is none.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn read(directory: &Path) -> Result<Option<Owner>, RestoreError> {
        control::read(directory, |all| &mut all.owner)
    }

    /// Writes the section durably.
    ///
    /// # Errors
    /// If writing fails.
    pub fn write(&self, directory: &Path) -> Result<(), RestoreError> {
        control::write(directory, |all| &mut all.owner, Some(self.clone()))
    }
}
