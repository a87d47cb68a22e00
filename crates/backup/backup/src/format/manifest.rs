//! The manifests, which make a backup valid. Described in `docs/internals/formats/manifest.md`.
//!
//! Invariant: a manifest that was read is consistent in itself (root hash, order of chunks, place
//! in the store).

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use skep_blob::BlobStore;

use crate::chunk::{RootHash, StoredChunk, root_hash};
use crate::error::BackupError;
use crate::format::document;
use crate::format::document::{DocumentError, Format};
use crate::format::layout::BackupObject;
use crate::ids::{BackupId, PartitionId};
use crate::limits::PARTITIONS_MAX;
use crate::retry::RetryPolicy;

/// Version 2 of both says that messages are not spread over all partitions.
pub(crate) const PARTITION_FORMAT: Format = Format {
    name: "skep-partition-manifest",
    version: 2,
};
pub(crate) const CLUSTER_FORMAT: Format = Format {
    name: "skep-cluster-manifest",
    version: 2,
};

/// Identifies the state that a partition's backup contains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionIdentity {
    /// The cluster; two clusters must not share a place in a store.
    pub cluster_id: String,
    /// The backup, equal to the checkpoint id.
    pub backup_id: BackupId,
    /// The partition.
    pub partition: PartitionId,
    /// Number of partitions of the cluster. During a growth, only that of partition 1 is certain.
    pub partition_count: u32,
    /// Number of partitions that messages are spread over, if the cluster has more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message_partitions: Option<u32>,
    /// Version of the tables and values; a broker with an older version cannot restore this backup.
    pub state_version: u32,
    /// Version of the broker that uploaded the backup.
    pub broker_version: String,
    /// The broker that uploaded the backup.
    pub node_id: u32,
    /// Position of the checkpoint.
    pub checkpoint_position: u64,
    /// Epoch of the partition's leader at the checkpoint; a restored partition starts with a higher
    /// one.
    pub epoch: u64,
    /// The id in Zeebe's format: `{index}-{term}-{processed position}-{exported position}`.
    pub snapshot_id: Option<String>,
}

impl PartitionIdentity {
    /// Readers of that version would look for messages elsewhere.
    const fn is_of_version_1(&self) -> bool {
        self.message_partitions.is_none()
    }

    /// Whether both belong to the same checkpoint. Replicas of a partition agree on it; a cluster
    /// before a restore and the same cluster after it do not.
    pub(crate) fn is_of_checkpoint(&self, other: &PartitionIdentity) -> bool {
        let checkpoint = |of: &PartitionIdentity| {
            let partition = (of.partition, of.partition_count);
            (of.backup_id, partition, of.checkpoint_position, of.epoch)
        };
        self.cluster_id == other.cluster_id && checkpoint(self) == checkpoint(other)
    }
}

/// Where a checkpoint lies in its partition's log, so that the journal can continue the backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogOfCheckpoint {
    /// The key of the cluster, which names its journal.
    pub timeline: String,
    /// Raft index of the entry that ends with the checkpoint.
    pub index: u64,
}

/// The manifest of one partition's backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionManifest {
    /// The state that the backup contains.
    #[serde(flatten)]
    pub identity: PartitionIdentity,
    /// When the upload began, in milliseconds since 1970.
    pub created_at_ms: u64,
    /// When the last chunk was stored.
    pub completed_at_ms: u64,
    /// The partition's clock at the checkpoint. Missing in manifests of versions that recorded the
    /// uploader's clock instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint_time_ms: Option<u64>,
    /// Hash over all chunks.
    pub root_hash: RootHash,
    /// The chunks, in key order.
    pub chunks: Vec<StoredChunk>,
    /// The bytes that this backup has added to the store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_bytes: Option<u64>,
    /// The index of what runs and has run, if the backup has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<StoredIndex>,
    /// The checkpoint's place in the log, if the uploader knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log: Option<LogOfCheckpoint>,
    /// When the state was last purged, if ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purged_at_ms: Option<u64>,
}

/// The index in a partition's manifest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredIndex {
    /// Its files.
    pub files: Vec<StoredFile>,
    /// The pieces of all files, in order.
    pub chunks: Vec<StoredChunk>,
}

/// A file in a manifest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFile {
    /// Its name, without a directory.
    pub name: String,
    /// Its length.
    pub bytes: u64,
}

/// The cluster manifest's entry for a partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionSummary {
    /// The state that the backup contains.
    #[serde(flatten)]
    pub identity: PartitionIdentity,
    /// See [`PartitionManifest`].
    pub created_at_ms: u64,
    /// See [`PartitionManifest`].
    pub completed_at_ms: u64,
    /// See [`PartitionManifest`].
    pub root_hash: RootHash,
    /// BLAKE3 of the partition manifest's bytes, in hexadecimal.
    pub manifest_checksum: String,
    /// Number of chunks.
    pub chunks: u64,
    /// Length of their canonical encodings.
    pub raw_bytes: u64,
    /// Total length of the objects needed to read them.
    pub stored_bytes: u64,
    /// The bytes that the backup has added to the store; missing in summaries of release 0.1.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_bytes: Option<u64>,
    /// Total length of the objects of the index, if the backup has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index_bytes: Option<u64>,
}

impl PartitionSummary {
    /// Whether this is the summary of a manifest, whose encoded form is `bytes`. During an upgrade,
    /// a broker of release 0.1.0 may have written it.
    pub(crate) fn is_of(&self, manifest: &PartitionManifest, bytes: &[u8]) -> bool {
        let expected = PartitionSummary {
            new_bytes: self.new_bytes,
            index_bytes: self.index_bytes,
            ..manifest.summary(bytes)
        };
        *self == expected
    }
}

/// A complete backup of all partitions. It follows from the partition manifests alone, so every
/// node writes the same bytes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterManifest {
    /// The cluster.
    pub cluster_id: String,
    /// The backup.
    pub backup_id: BackupId,
    /// Number of partitions of the cluster; all of them are listed.
    pub partition_count: u32,
    /// The earliest value of the partitions.
    pub created_at_ms: u64,
    /// The latest value of the partitions.
    pub completed_at_ms: u64,
    /// In order of their numbers, from 1.
    pub partitions: Vec<PartitionSummary>,
}

impl PartitionManifest {
    /// The partition's clock after a restore: timers due until then fire at once.
    pub fn restored_time_ms(&self) -> u64 {
        self.checkpoint_time_ms.unwrap_or(self.created_at_ms)
    }

    /// Whether this manifest belongs to the checkpoint of `identity`. A cluster may reuse ids and
    /// positions after a restore, but not times.
    pub(crate) fn is_of_checkpoint(
        &self,
        identity: &PartitionIdentity,
        time_ms: Option<u64>,
    ) -> bool {
        let times = self.checkpoint_time_ms.zip(time_ms);
        self.identity.is_of_checkpoint(identity) && times.is_none_or(|(one, other)| one == other)
    }

    /// The chunks of the state, and behind them those of the index.
    pub(crate) fn all_chunks(&self) -> impl Iterator<Item = &StoredChunk> {
        let of_index = self.index.iter().flat_map(|index| &index.chunks);
        self.chunks.iter().chain(of_index)
    }

    /// Whether this one of [`Self::all_chunks`] belongs to the index.
    pub(crate) fn is_of_index(&self, number: usize) -> bool {
        number >= self.chunks.len()
    }

    /// One of [`Self::all_chunks`].
    pub(crate) fn chunk_mut(&mut self, number: usize) -> Option<&mut StoredChunk> {
        let of_index = self.index.iter_mut().flat_map(|index| &mut index.chunks);
        self.chunks.iter_mut().chain(of_index).nth(number)
    }

    pub(crate) fn encode(&self) -> Bytes {
        document::encode(PARTITION_FORMAT.or_1(self.identity.is_of_version_1()), self)
    }

    fn check(&self, backup: BackupId, partition: PartitionId) -> Result<(), String> {
        let identity = &self.identity;
        if (identity.backup_id, identity.partition) != (backup, partition) {
            return Err(format!(
                "it is of backup {}, partition {}",
                identity.backup_id, identity.partition
            ));
        }
        if !(1..=identity.partition_count).contains(&partition.0)
            || identity.partition_count > PARTITIONS_MAX
        {
            return Err(format!(
                "partition {partition} of {}",
                identity.partition_count
            ));
        }
        if !self
            .chunks
            .windows(2)
            .all(|pair| pair[0].info.first_key < pair[1].info.first_key)
        {
            return Err("its chunks are not in key order".to_owned());
        }
        if root_hash(self.chunks.iter().map(|chunk| &chunk.info)) != self.root_hash {
            return Err("its root hash does not match its chunks".to_owned());
        }
        Ok(())
    }

    pub(crate) async fn read(
        store: &dyn BlobStore,
        backup: BackupId,
        partition: PartitionId,
        retry: &RetryPolicy,
    ) -> Result<Option<(Self, Bytes)>, BackupError> {
        let path = BackupObject::Manifest(partition).path(backup);
        let read = document::read::<Self>(store, &path, PARTITION_FORMAT, retry).await?;
        if let Some((manifest, _)) = &read {
            manifest
                .check(backup, partition)
                .map_err(|detail| DocumentError::Damaged(detail).at(&path))?;
        }
        Ok(read)
    }

    /// The summary of this manifest, whose encoded form is `bytes`.
    pub(crate) fn summary(&self, bytes: &[u8]) -> PartitionSummary {
        PartitionSummary {
            identity: self.identity.clone(),
            created_at_ms: self.created_at_ms,
            completed_at_ms: self.completed_at_ms,
            root_hash: self.root_hash,
            manifest_checksum: document::checksum(bytes),
            chunks: self.chunks.len() as u64,
            raw_bytes: self.chunks.iter().map(|chunk| chunk.info.raw_bytes).sum(),
            stored_bytes: self.chunks.iter().map(StoredChunk::stored_bytes).sum(),
            new_bytes: self.new_bytes,
            index_bytes: self.index.as_ref().map(|index| {
                let pieces = index.chunks.iter();
                pieces.map(StoredChunk::stored_bytes).sum()
            }),
        }
    }
}

impl ClusterManifest {
    /// Whether an import has written it. Imports exist from feature level 4 on, and only a broker's
    /// backup has a snapshot id.
    pub fn is_import(&self) -> bool {
        let mut identities = self.partitions.iter().map(|one| &one.identity);
        identities.all(|one| one.snapshot_id.is_none() && one.state_version >= 4)
    }

    /// Number of partitions that messages are spread over. It never changes, so that open
    /// subscriptions and stored messages are where they are looked for.
    pub fn message_partitions(&self) -> u32 {
        let first = self.partitions.first();
        let known = first.and_then(|first| first.identity.message_partitions);
        known.unwrap_or(self.partition_count)
    }

    /// Builds the manifest from the summaries of all partitions, or returns why they do not belong
    /// together.
    pub(crate) fn from_partitions(partitions: Vec<PartitionSummary>) -> Result<Self, String> {
        let first = partitions.first().ok_or("there is no partition")?;
        let (created, completed) = (
            partitions.iter().map(|p| p.created_at_ms).min(),
            partitions.iter().map(|p| p.completed_at_ms).max(),
        );
        let manifest = Self {
            cluster_id: first.identity.cluster_id.clone(),
            backup_id: first.identity.backup_id,
            partition_count: first.identity.partition_count,
            created_at_ms: created.unwrap_or_default(),
            completed_at_ms: completed.unwrap_or_default(),
            partitions,
        };
        manifest.check(manifest.backup_id).map(|()| manifest)
    }

    pub(crate) fn encode(&self) -> Bytes {
        let mut partitions = self.partitions.iter();
        let is_of_version_1 = partitions.all(|one| one.identity.is_of_version_1());
        document::encode(CLUSTER_FORMAT.or_1(is_of_version_1), self)
    }

    /// Identifies the backup: BLAKE3 of the manifest as release 0.1.0 writes it, in hexadecimal, so
    /// that brokers restored by any release belong together.
    pub(crate) fn checksum(&self) -> String {
        let mut manifest = self.clone();
        for partition in &mut manifest.partitions {
            partition.new_bytes = None;
            partition.index_bytes = None;
        }
        document::checksum(&manifest.encode())
    }

    pub(crate) async fn read(
        store: &dyn BlobStore,
        backup: BackupId,
        retry: &RetryPolicy,
    ) -> Result<Option<(Self, Bytes)>, BackupError> {
        let path = BackupObject::Cluster.path(backup);
        let read = document::read::<Self>(store, &path, CLUSTER_FORMAT, retry).await?;
        if let Some((manifest, _)) = &read {
            manifest
                .check(backup)
                .map_err(|detail| DocumentError::Damaged(detail).at(&path))?;
        }
        Ok(read)
    }

    fn check(&self, backup: BackupId) -> Result<(), String> {
        if self.backup_id != backup {
            return Err(format!("it is of backup {}", self.backup_id));
        }
        if self.partitions.len() != self.partition_count as usize
            || self.partition_count > PARTITIONS_MAX
        {
            return Err(format!(
                "it has {} partitions instead of {}",
                self.partitions.len(),
                self.partition_count
            ));
        }
        // The others learn of a growth after partition 1.
        let counts = self.message_partitions()..=self.partition_count;
        for (number, partition) in (1..).zip(&self.partitions) {
            let identity = &partition.identity;
            let same = identity.cluster_id == self.cluster_id
                && identity.backup_id == self.backup_id
                && counts.contains(&identity.partition_count);
            if identity.partition.0 != number || !same {
                return Err(format!(
                    "partition {} is of backup {} of cluster '{}' with {} partitions, others of backup {} of cluster '{}' with {}",
                    identity.partition,
                    identity.backup_id,
                    identity.cluster_id,
                    identity.partition_count,
                    self.backup_id,
                    self.cluster_id,
                    self.partition_count
                ));
            }
        }
        Ok(())
    }
}
