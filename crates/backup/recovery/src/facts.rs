//! Carries erasures and version counters over every kind of restore, and records the restore in the
//! audit log: `docs/internals/decisions/facts.md`.
//!
//! **Invariants**
//! - A restore saves the facts with the restored data. A broker serves a partition only after that
//!   has merged them (`skep_cluster::facts_gate`).
//! - Merging is idempotent, so every broker sends what it has, until it has deleted its file.

pub mod stored;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use futures::future::{BoxFuture, join_all};
use prost::Message;
use serde_json::json;
use skep_backup::RestoreError;
use skep_data_dir::{IdentityFile, KeptFacts};
use skep_engine::tables::facts::FactSet;
use skep_protocol::PartitionId;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{AuditEntry, FactSource, Facts};
use tokio::time::sleep;
use tracing::warn;

use crate::restore::blocking;

/// Pause before a failed merge is repeated, which mostly waits for a leader.
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// One of so many failed merges is logged.
const RETRIES_PER_WARNING: u64 = 600;

/// The facts of a broker's partitions.
pub type FactSets = BTreeMap<u32, FactSet>;

/// The running partitions. Errors are texts for operators.
pub trait Partitions: Send + Sync {
    /// The facts of the replicas on this broker that have not failed.
    fn facts(&self) -> BoxFuture<'_, Result<FactSets, String>>;

    /// Leaves out the erasures that this broker's replica already has.
    fn lacking(&self, partition: PartitionId, facts: Facts) -> BoxFuture<'_, Facts>;

    /// Has the leader of a partition merge facts.
    fn merge(&self, partition: PartitionId, facts: Facts) -> BoxFuture<'_, Result<(), String>>;

    /// Notes that a partition has merged all facts of this broker.
    fn merged(&self, partition: PartitionId);
}

/// A restore, undo or promotion, as the audit log shows it.
pub struct Restoration {
    /// The same on all brokers, and for no other one.
    pub id: String,
    /// Its kind and restore point.
    pub description: String,
    /// Whether erased data comes back.
    pub restores_erased: bool,
}

impl Restoration {
    /// The file for the restored data.
    pub(crate) fn keep(&self, facts: FactSets) -> KeptFacts {
        let encode = |piece: Facts| BASE64_STANDARD.encode(piece.encode_to_vec());
        let partitions = facts.into_iter().map(|(partition, mut facts)| {
            if self.restores_erased {
                facts.revoke_erasures();
            }
            let first = self.first_piece(PartitionId(partition));
            let pieces = [first].into_iter().chain(facts.into_pieces());
            (partition, pieces.map(encode).collect())
        });
        KeptFacts {
            partitions: partitions.collect(),
        }
    }

    fn first_piece(&self, partition: PartitionId) -> Facts {
        let with_erased = if self.restores_erased {
            ", with erased data"
        } else {
            ""
        };
        let fields = json!({
            "category": "ADMIN", "entityType": "RESOURCE", "operationType": "UPDATE",
            "entityKey": -1, "result": "SUCCESS", "action": "RESTORED",
            "entityDescription": format!("{}{with_erased}", self.description),
        });
        let entry = AuditEntry {
            key: 0,
            fields: fields.to_string(),
        };
        Facts {
            source: Some(FactSource {
                id: format!("restore {}", self.id),
                position: 0,
            }),
            audit_entries: Vec::from_iter((partition == DEPLOYMENT_PARTITION).then_some(entry)),
            ..Facts::default()
        }
    }
}

/// The facts that a restore has left in a directory, and that its partitions may lack.
#[derive(Clone)]
pub struct Unmerged {
    directory: PathBuf,
    pieces: BTreeMap<u32, Vec<Facts>>,
}

impl Unmerged {
    /// Reads them. A broker must not start if this fails. Blocks.
    pub fn read(directory: &Path) -> Result<Unmerged, RestoreError> {
        let decode = |text: &String| Facts::decode(&BASE64_STANDARD.decode(text).ok()?[..]).ok();
        let kept = KeptFacts::read(directory)?.unwrap_or_default();
        let pieces = kept.partitions.iter().map(|(partition, pieces)| {
            Some((
                *partition,
                pieces.iter().map(decode).collect::<Option<_>>()?,
            ))
        });
        let damaged = || RestoreError::Internal(format!("{} cannot be decoded", KeptFacts::NAME));
        Ok(Unmerged {
            directory: directory.to_owned(),
            pieces: pieces.collect::<Option<_>>().ok_or_else(damaged)?,
        })
    }

    /// The partitions, each with whether it has erasures to repeat.
    pub fn partitions(&self) -> impl Iterator<Item = (PartitionId, bool)> {
        self.pieces.iter().map(|(partition, pieces)| {
            let mut erasures = pieces.iter().flat_map(|piece| &piece.erasures);
            (PartitionId(*partition), erasures.any(|one| !one.is_revoked))
        })
    }

    /// Adds them to other facts.
    pub(crate) fn add_to(self, sets: &mut FactSets) {
        for (partition, pieces) in self.pieces {
            let empty = || FactSet::new(PartitionId(partition));
            let set = sets.entry(partition).or_insert_with(empty);
            pieces.into_iter().for_each(|piece| set.merge(piece));
        }
    }

    /// Ends when the partitions have merged all of them.
    pub async fn merge_into(self, partitions: &dyn Partitions) {
        let Unmerged { directory, pieces } = self;
        if pieces.is_empty() {
            return;
        }
        let merge_all = async |(partition, pieces): (u32, Vec<Facts>)| {
            for piece in pieces {
                let piece = partitions.lacking(PartitionId(partition), piece).await;
                if piece != Facts::default() {
                    merge(partitions, PartitionId(partition), piece).await;
                }
            }
            partitions.merged(PartitionId(partition));
        };
        join_all(pieces.into_iter().map(merge_all)).await;
        if let Err(error) = blocking(move || KeptFacts::remove(&directory)).await {
            warn!(%error, "the facts from before the restore will be merged again at the next start");
        }
    }
}

async fn merge(partitions: &dyn Partitions, partition: PartitionId, piece: Facts) {
    let mut failures = 0_u64;
    while let Err(reason) = partitions.merge(partition, piece.clone()).await {
        failures += 1;
        if failures.is_multiple_of(RETRIES_PER_WARNING) {
            warn!(
                partition = partition.0,
                reason,
                "the erasures and versions from before the restore are not merged yet; retrying"
            );
        }
        sleep(RETRY_PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_protocol::values::{Erasure, VersionCounter};

    use super::*;

    #[test]
    fn kept_facts_of_version_1_are_read_unless_damaged() {
        let golden = include_str!("../../../../testdata/golden/kept-facts-v1.json");
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(KeptFacts::NAME);
        let mut set = FactSet::new(DEPLOYMENT_PARTITION);
        set.merge(Facts {
            erasures: vec![Erasure {
                time: 5,
                upload_id: "u".to_owned(),
                ..Erasure::default()
            }],
            versions: vec![VersionCounter {
                key: b")order\0\0".to_vec(),
                highest: 2,
            }],
            ..Facts::default()
        });
        let restoration = Restoration {
            id: "7".to_owned(),
            description: "Restore to backup 1".to_owned(),
            restores_erased: false,
        };
        let kept = restoration.keep([(1, set)].into());
        kept.write(directory.path()).unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), golden);
        let read = Unmerged::read(directory.path()).unwrap();
        assert!(read.partitions().eq([(DEPLOYMENT_PARTITION, true)]));
        assert_eq!(read.pieces[&1][1].versions[0].highest, 2);

        std::fs::write(&path, golden.replace("\"1\"", "\"2\"")).unwrap();
        let error = Unmerged::read(directory.path()).err().unwrap();
        assert!(error.to_string().contains(KeptFacts::NAME), "{error}");
    }
}
