//! The role of a data directory: the marker of a restore, or the record of a standby.

use serde::{Deserialize, Serialize};
use skep_backup::history::Origin;
use skep_backup::{BackupId, PartitionId, RestorePoint, StoreOwner};
use skep_protocol::CutId;
use skep_system::clock::process_nonce;

/// The role of a directory that is not simply a primary's.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Role {
    Restored(Box<RestoreMarker>),
    Standby(Box<StandbyRecord>),
}

/// Identifies a cluster since its last restore; part of every handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Incarnation(pub [u8; 16]);

fn id_bytes(backup: BackupId) -> Vec<u8> {
    let mut bytes = backup.number.to_le_bytes().to_vec();
    if backup.is_base() {
        bytes.extend(backup.base.to_le_bytes());
    }
    bytes
}

impl Incarnation {
    /// The same on every node that restores this backup with this nonce.
    pub fn derive(backup: BackupId, cluster_manifest_checksum: &str, nonce: &str) -> Self {
        let number = id_bytes(backup);
        let parts = [cluster_manifest_checksum, nonce];
        Self::hash(b"skep incarnation 1", &number, parts)
    }

    /// The same on every node that restores this moment of this timeline with this nonce. The backup
    /// counts, too, since the restored partitions have its checkpoint: if one had a later one than
    /// others, these would take that checkpoint for a new backup.
    pub fn of_moment(point: RestorePoint, timeline: &str, nonce: &str) -> Self {
        let number = [id_bytes(point.backup), point.cut.0.to_le_bytes().into()].concat();
        Self::hash(b"skep moment 1", &number, [timeline, nonce])
    }

    /// That of a cluster with this many partitions, which are more than those that were restored.
    /// The same state may be restored into clusters of several sizes, and none may go on with the
    /// journal of another.
    #[must_use]
    pub fn with_partitions(self, partition_count: u32) -> Self {
        let number = [&self.0[..], &partition_count.to_le_bytes()].concat();
        Self::hash(b"skep partitions 1", &number, ["", ""])
    }

    fn hash(kind: &[u8], number: &[u8], parts: [&str; 2]) -> Self {
        let mut hasher = blake3::Hasher::new();
        hasher.update(kind);
        hasher.update(number);
        for part in parts {
            hasher
                .update(&(part.len() as u64).to_le_bytes())
                .update(part.as_bytes());
        }
        let mut incarnation = [0; 16];
        hasher.finalize_xof().fill(&mut incarnation);
        Self(incarnation)
    }
}

/// The marker of a successful restore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreMarker {
    /// The restored backup; for a moment, the one that its journal continues.
    pub backup_id: BackupId,
    /// The cut of the restored moment; 0 for the backup itself.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub cut: i64,
    /// The timeline that the moment lies on, if the backup store has a journal of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeline: Option<String>,
    /// The cluster that the backup was taken from.
    pub cluster_id: String,
    /// The new incarnation.
    pub incarnation: Incarnation,
    /// The operator's nonce, which distinguishes this restore from others of the same backup.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub nonce: String,
    /// Number of partitions of the cluster.
    pub partition_count: u32,
    /// Number of partitions that messages are spread over, if the cluster has more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message_partitions: Option<u32>,
    /// Number of partitions that the restore has added; they are the last ones.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub added_partitions: u32,
    /// Partitions restored into this directory.
    pub partitions: Vec<PartitionId>,
    /// Time of the restore, in milliseconds since 1970.
    pub restored_at_ms: u64,
    /// When a broker first started here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_at_ms: Option<u64>,
    /// The highest key counter that the store knew of, for a start that cannot reach it.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub key_ceiling: u64,
    /// The number of the store's next timeline, for the same case.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub next_timeline: u32,
    /// The layout with which the cluster starts, if it comes from the backup store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub layout: Option<Box<skep_config::Layout>>,
    /// The newest restore point of the timeline that was current; 0 if it had none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newest_ms: Option<u64>,
}

impl RestoreMarker {
    /// What was restored.
    pub fn point(&self) -> RestorePoint {
        RestorePoint {
            backup: self.backup_id,
            cut: CutId(self.cut),
        }
    }
}

fn is_zero<T: Default + PartialEq>(number: &T) -> bool {
    *number == T::default()
}

impl Serialize for Incarnation {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        skep_backup::chunk::hex_bytes::serialize(&self.0, serializer)
    }
}

impl<'de> Deserialize<'de> for Incarnation {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = skep_backup::chunk::hex_bytes::deserialize(deserializer)?;
        let bytes = bytes
            .try_into()
            .map_err(|_| serde::de::Error::custom("expected 32 hexadecimal digits"))?;
        Ok(Self(bytes))
    }
}

/// Marks a data directory as a standby's.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StandbyRecord {
    /// Names the broker among the members of a promotion.
    pub token: String,
    /// The node id, cluster size and replicas of each partition for which the token stands.
    pub shape: String,
    /// The folder with the current data.
    pub generation: u64,
    /// The backup from which the generation differs, and how.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mismatch: Option<(BackupId, String)>,
    /// The primary's access checks, for a start without the backup store.
    pub protection: u8,
    /// What the generation was before, if it was adopted from a primary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adopted: Option<Adopted>,
    /// The change of role that the next start completes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<RoleChange>,
}

/// The data of a former primary.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Adopted {
    /// The branch point of the switchover that ended its log, and the revision of that fence.
    pub handover: Option<(Origin, u64)>,
    /// Its number of partitions.
    pub partition_count: u32,
    /// The marker that the record has replaced.
    pub marker: Option<RestoreMarker>,
}

/// A change of role that is decided.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum RoleChange {
    /// A primary's stores become the current generation.
    Adopt {
        /// Names the folder of what is set aside.
        id: String,
        /// Whether all data is set aside instead.
        keeps_previous: bool,
    },
    /// The directory becomes a restored one. If the marker has no partitions, the generation stays
    /// where it is, and the broker gets its state from the other replicas.
    Seal {
        /// The marker that replaces the record.
        marker: Box<RestoreMarker>,
        /// The owner of the backup store.
        owner: StoreOwner,
    },
}

impl StandbyRecord {
    /// A record with a new token.
    pub fn new(shape: String, generation: u64) -> StandbyRecord {
        StandbyRecord {
            token: format!("{:016x}{:016x}", process_nonce(), process_nonce()),
            shape,
            generation,
            mismatch: None,
            protection: 0,
            adopted: None,
            change: None,
        }
    }
}
