//! The bytes of a node's status.

use super::{
    ExporterStatus, NodeStatus, ReplicaRole, ReplicaStatus, features, partition, text, unknown,
};
use crate::wire::{Reader, put_i64, put_text, put_varint};
use crate::{DecodeError, Epoch, Index, Position, Sequence};

/// Whether a cluster takes commands, ordered from most to least active.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum SiteRole {
    /// It takes commands.
    #[default]
    Primary = 0,
    /// It was the primary, and another site may be active now.
    Fenced = 1,
    /// It follows the log archive of another site.
    Standby = 2,
}

impl NodeStatus {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        put_text(out, &self.host);
        put_varint(out, u64::from(self.port));
        put_text(out, &self.version);
        put_varint(out, self.replicas.len() as u64);
        for replica in &self.replicas {
            put_varint(out, u64::from(replica.partition.0));
            out.push(replica.role as u8);
            put_varint(out, replica.epoch.0);
        }
        put_varint(out, self.addresses.len() as u64);
        for address in &self.addresses {
            put_text(out, address);
        }
        features::encode(self.features, self.site, self.exporters.len(), out);
        for exporter in &self.exporters {
            put_varint(out, u64::from(exporter.partition.0));
            put_text(out, &exporter.exporter);
            put_varint(out, exporter.next.0);
            put_varint(out, exporter.epoch.0);
            put_varint(out, exporter.sequence.0);
            put_i64(out, exporter.position.0);
        }
        // Release 0.1.0 refuses bytes that it does not know.
        if self.message_partitions > 0 {
            put_varint(out, u64::from(self.message_partitions));
        }
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<NodeStatus, DecodeError> {
        let host = text(reader, "host")?;
        let port = u16::try_from(reader.varint("port")?)
            .map_err(|_| DecodeError::invalid("port", "it exceeds 16 bits"))?;
        let version = text(reader, "version")?;
        // A count that is too high fails when the bytes run out.
        let replicas = (0..reader.varint("replicas")?)
            .map(|_| ReplicaStatus::decode(reader))
            .collect::<Result<_, _>>()?;
        let addresses = (0..reader.varint("addresses")?)
            .map(|_| text(reader, "address"))
            .collect::<Result<_, _>>()?;
        let (features, site, exporters) = features::decode(reader)?;
        let exporters = (0..exporters)
            .map(|_| ExporterStatus::decode(reader))
            .collect::<Result<_, _>>()?;
        let message_partitions = match reader.is_empty() {
            true => 0,
            false => match partition(reader)?.0 {
                0 => return Err(DecodeError::invalid("partitions for messages", "none")),
                count => count,
            },
        };
        Ok(NodeStatus {
            host,
            port,
            version,
            replicas,
            addresses,
            exporters,
            checkpoints: Vec::new(),
            message_partitions,
            features,
            site,
        })
    }
}

impl ExporterStatus {
    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<ExporterStatus, DecodeError> {
        Ok(ExporterStatus {
            partition: partition(reader)?,
            exporter: text(reader, "exporter")?,
            next: Index(reader.varint("exporter's next entry")?),
            epoch: Epoch(reader.varint("exporter's epoch")?),
            sequence: Sequence(reader.varint("exporter's sequence")?),
            position: Position(reader.i64("exporter's position")?),
        })
    }
}

impl ReplicaStatus {
    fn decode(reader: &mut Reader<'_>) -> Result<ReplicaStatus, DecodeError> {
        Ok(ReplicaStatus {
            partition: partition(reader)?,
            role: match reader.u8("role")? {
                0 => ReplicaRole::Follower,
                1 => ReplicaRole::Leader,
                2 => ReplicaRole::Inactive,
                code => return Err(unknown("role", code)),
            },
            epoch: Epoch(reader.varint("epoch")?),
        })
    }
}
