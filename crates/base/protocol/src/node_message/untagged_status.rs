//! Decodes the untagged form of a node's status, which this release does not send. Release 0.3.0
//! sends it to gateways, and to brokers until it knows its feature level.

use super::{
    ExporterStatus, NodeStatus, ReplicaRole, ReplicaStatus, SiteRole, partition, text, unknown,
};
use crate::wire::Reader;
use crate::{DecodeError, Epoch, FeatureLevel, FeatureStatus, Index, Position, Sequence};

/// The feature levels are encoded as an exporter of this partition, which does not exist.
const LEVELS_PARTITION: u8 = 0;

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
    let (features, site, exporters) = decode_levels(reader)?;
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

/// Returns the feature levels, the site's role, and the number of exporters that follow.
fn decode_levels(
    reader: &mut Reader<'_>,
) -> Result<(Option<FeatureStatus>, SiteRole, u64), DecodeError> {
    const WHAT: &str = "feature level";
    let entries = reader.varint("exporters")?;
    if entries == 0 || reader.rest().first() != Some(&LEVELS_PARTITION) {
        return Ok((None, SiteRole::Primary, entries));
    }
    reader.u8(WHAT)?;
    reader.text(WHAT)?;
    let mut level = || {
        let level = u32::try_from(reader.varint(WHAT)?).map(FeatureLevel);
        level.map_err(|error| DecodeError::invalid(WHAT, error))
    };
    let (supported, allowed, committed) = (level()?, level()?, level()?);
    let flags = reader.varint(WHAT)?;
    let status = FeatureStatus {
        supported,
        allowed,
        committed,
        is_new: flags & 1 == 1,
    };
    let site = match flags >> 1 & 3 {
        0 => SiteRole::Primary,
        2 => SiteRole::Standby,
        _ => SiteRole::Fenced,
    };
    Ok((Some(status), site, entries - 1))
}

impl ExporterStatus {
    fn decode(reader: &mut Reader<'_>) -> Result<ExporterStatus, DecodeError> {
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
