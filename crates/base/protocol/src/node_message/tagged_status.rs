//! A node's status as protobuf, to which later releases can add fields.

use prost::Message;

use super::{ExporterStatus, NodeStatus, ReplicaRole, ReplicaStatus, SiteRole};
use crate::{
    DecodeError, Epoch, FeatureLevel, FeatureStatus, Index, PartitionId, Position, Sequence,
};

/// The checkpoint of an exporter on a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExporterCheckpoint {
    /// The partition.
    pub partition: PartitionId,
    /// Id of the exporter.
    pub exporter: String,
    /// Whether the sender leads the partition.
    pub is_leader: bool,
    /// The checkpoint, as JSON.
    pub document: String,
}

#[derive(Message)]
struct TaggedStatus {
    #[prost(string, tag = "1")]
    host: String,
    #[prost(uint32, tag = "2")]
    port: u32,
    #[prost(string, tag = "3")]
    version: String,
    #[prost(message, repeated, tag = "4")]
    replicas: Vec<TaggedReplica>,
    #[prost(string, repeated, tag = "5")]
    addresses: Vec<String>,
    #[prost(message, repeated, tag = "6")]
    exporters: Vec<TaggedExporter>,
    #[prost(uint32, tag = "7")]
    message_partitions: u32,
    #[prost(message, optional, tag = "8")]
    levels: Option<TaggedLevels>,
    #[prost(uint32, tag = "9")]
    site: u32,
    #[prost(message, repeated, tag = "10")]
    checkpoints: Vec<TaggedCheckpoint>,
}

#[derive(Message)]
struct TaggedCheckpoint {
    #[prost(uint32, tag = "1")]
    partition: u32,
    #[prost(string, tag = "2")]
    id: String,
    #[prost(bool, tag = "3")]
    is_leader: bool,
    #[prost(string, tag = "4")]
    document: String,
}

#[derive(Message)]
struct TaggedReplica {
    #[prost(uint32, tag = "1")]
    partition: u32,
    #[prost(uint32, tag = "2")]
    role: u32,
    #[prost(uint64, tag = "3")]
    epoch: u64,
}

#[derive(Message)]
struct TaggedExporter {
    #[prost(uint32, tag = "1")]
    partition: u32,
    #[prost(string, tag = "2")]
    id: String,
    #[prost(uint64, tag = "3")]
    next: u64,
    #[prost(uint64, tag = "4")]
    epoch: u64,
    #[prost(uint64, tag = "5")]
    sequence: u64,
    #[prost(sint64, tag = "6")]
    position: i64,
}

#[derive(Message)]
struct TaggedLevels {
    #[prost(uint32, tag = "1")]
    supported: u32,
    #[prost(uint32, tag = "2")]
    allowed: u32,
    #[prost(uint32, tag = "3")]
    committed: u32,
    #[prost(bool, tag = "4")]
    is_new: bool,
}

pub(super) fn encode(status: &NodeStatus) -> Vec<u8> {
    let replicas = status.replicas.iter().map(|it| TaggedReplica {
        partition: it.partition.0,
        role: it.role as u32,
        epoch: it.epoch.0,
    });
    let exporters = status.exporters.iter().map(|it| TaggedExporter {
        partition: it.partition.0,
        id: it.exporter.clone(),
        next: it.next.0,
        epoch: it.epoch.0,
        sequence: it.sequence.0,
        position: it.position.0,
    });
    let checkpoints = status.checkpoints.iter().map(|it| TaggedCheckpoint {
        partition: it.partition.0,
        id: it.exporter.clone(),
        is_leader: it.is_leader,
        document: it.document.clone(),
    });
    let tagged = TaggedStatus {
        host: status.host.clone(),
        port: status.port.into(),
        version: status.version.clone(),
        replicas: replicas.collect(),
        addresses: status.addresses.clone(),
        exporters: exporters.collect(),
        message_partitions: status.message_partitions,
        levels: status.features.map(|it| TaggedLevels {
            supported: it.supported.0,
            allowed: it.allowed.0,
            committed: it.committed.0,
            is_new: it.is_new,
        }),
        site: status.site as u32,
        checkpoints: checkpoints.collect(),
    };
    tagged.encode_to_vec()
}

/// Unknown roles count as those that execute no commands.
pub(super) fn decode(bytes: &[u8]) -> Result<NodeStatus, DecodeError> {
    let tagged =
        TaggedStatus::decode(bytes).map_err(|error| DecodeError::invalid("status", error))?;
    let replicas = tagged.replicas.into_iter().map(|it| ReplicaStatus {
        partition: PartitionId(it.partition),
        role: match it.role {
            0 => ReplicaRole::Follower,
            1 => ReplicaRole::Leader,
            _ => ReplicaRole::Inactive,
        },
        epoch: Epoch(it.epoch),
    });
    let exporters = tagged.exporters.into_iter().map(|it| ExporterStatus {
        partition: PartitionId(it.partition),
        exporter: it.id,
        next: Index(it.next),
        epoch: Epoch(it.epoch),
        sequence: Sequence(it.sequence),
        position: Position(it.position),
    });
    let checkpoints = tagged.checkpoints.into_iter().map(|it| ExporterCheckpoint {
        partition: PartitionId(it.partition),
        exporter: it.id,
        is_leader: it.is_leader,
        document: it.document,
    });
    Ok(NodeStatus {
        host: tagged.host,
        port: u16::try_from(tagged.port).map_err(|error| DecodeError::invalid("port", error))?,
        version: tagged.version,
        replicas: replicas.collect(),
        addresses: tagged.addresses,
        exporters: exporters.collect(),
        checkpoints: checkpoints.collect(),
        message_partitions: tagged.message_partitions,
        features: tagged.levels.map(|it| FeatureStatus {
            supported: FeatureLevel(it.supported),
            allowed: FeatureLevel(it.allowed),
            committed: FeatureLevel(it.committed),
            is_new: it.is_new,
        }),
        site: match tagged.site {
            0 => SiteRole::Primary,
            2 => SiteRole::Standby,
            _ => SiteRole::Fenced,
        },
    })
}
