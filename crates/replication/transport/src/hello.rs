//! The identity that nodes exchange first: `docs/internals/formats/node-frame.md`. Pure functions.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use skep_protocol::NodeId;

use crate::limits::HELLO_TEXT_BYTES_MAX;
use crate::secret::Challenge;

const MAGIC: &[u8; 8] = b"SKEPNODE";
/// Earlier releases take this for another protocol, and not for a misconfigured member.
const DRILL_MAGIC: &[u8; 8] = b"SKEPDRIL";
/// Ends the cluster name of a drill's nodes.
pub const DRILL_SUFFIX: &str = " (drill)";
const VERSION: u16 = 1;
/// The tagged field 1 with the value true.
const IS_RECORDED: [u8; 2] = [8, 1];
/// The tag and length of field 2.
const CHALLENGE: [u8; 2] = [18, size_of::<Challenge>() as u8];
/// The tag of field 3, which a number below 128 follows.
const LANE: u8 = 0x18;

/// Standalone gateways draw random node ids from here on; brokers have lower ones.
pub const GATEWAY_MIN: NodeId = NodeId(1 << 31);

/// The incarnation of all standby brokers, whose data changes with the primary's.
pub const STANDBY_INCARNATION: [u8; 16] = *b"skep-standby-001";

/// The incarnation in the hello of a broker that only wants the other one's introduction.
pub(crate) const INQUIRY_INCARNATION: [u8; 16] = *b"skep-inquiry-001";

/// Size of the cluster, which must be configured alike on all brokers until it is recorded. A
/// gateway sends zeros, and learns it from the brokers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Shape {
    /// Number of brokers.
    pub cluster_size: u32,
    /// Number of partitions.
    pub partitions: u32,
    /// Replicas of each partition.
    pub replication_factor: u32,
    /// Whether it comes from the cluster record, so that no configuration counts any more.
    pub is_recorded: bool,
    /// Whether the layout was ever changed, so that no broker of an earlier release can take part.
    pub is_changed: bool,
}

impl Shape {
    /// Whether brokers with these shapes can belong to one cluster.
    pub fn agrees_with(self, other: Shape) -> bool {
        self.numbers() == other.numbers() || self.is_recorded || other.is_recorded
    }

    const fn numbers(self) -> [u32; 3] {
        [self.cluster_size, self.partitions, self.replication_factor]
    }
}

impl std::fmt::Display for Shape {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "clusterSize {}, partitionsCount {} and replicationFactor {}",
            self.cluster_size, self.partitions, self.replication_factor
        )
    }
}

/// Identity of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// Its node id.
    pub node: NodeId,
    /// A random number, drawn at each start of the process.
    pub life: u64,
    /// Name of its cluster.
    pub cluster: String,
    /// Origin of its data: the id of the last restore, or zeros if there was none.
    pub incarnation: [u8; 16],
    /// The size of its cluster.
    pub shape: Shape,
    /// Address for other nodes, `host:port`; empty if they cannot dial it.
    pub address: String,
}

/// Why two nodes do not connect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Mismatch {
    #[error("it is this node itself")]
    Itself,
    #[error("two nodes are configured as node {0}; give each its own nodeId")]
    SameNode(NodeId),
    #[error(
        "two nodes are configured as node {0}, and the other one was running at a contact point, so this one joins nobody. Give a copy its own initialContactPoints, and a new broker its own nodeId; or stop the other one. Then restart this one"
    )]
    Duplicate(NodeId),
    #[error(
        "two nodes are configured as node {0}, and the other one is connected to the cluster. This one joins when that has stopped; 'skep status' at another broker shows its address. If the cluster has stopped too, restart this one"
    )]
    Taken(NodeId),
    #[error("only one of the two nodes belongs to a drill, so they ignore each other")]
    Drill,
    #[error(
        "node {node} is of cluster '{theirs}', this one of '{ours}'; the nodes of a cluster need the same clusterName"
    )]
    Cluster {
        node: NodeId,
        theirs: String,
        ours: String,
    },
    #[error(
        "node {node} has the {theirs}, this one has the {ours}. If one belongs to a former primary, keep its data and give each site its own contact points: that site then saves its work and becomes a standby. Otherwise the one that was not restored with the others rejoins them once they have a quorum. If they cannot have one without it, move its data directory aside and restore the same there"
    )]
    Incarnation {
        node: NodeId,
        theirs: String,
        ours: String,
    },
    #[error(
        "only one of node {0} and this one is a standby. That is expected while the site changes its role; if it lasts, check that both reach the backup store and have the same zeebe.broker.standby.enabled"
    )]
    Role(NodeId),
    #[error(
        "node {node} is configured for {theirs}, this one for {ours}; clusterSize, partitionsCount and replicationFactor must be the same on every node. A running cluster is resized with 'skep cluster scale'"
    )]
    Shape {
        node: NodeId,
        theirs: Shape,
        ours: Shape,
    },
    /// Refused by the node's handler, for this reason.
    #[error("{0}")]
    Data(String),
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum HelloError {
    #[error(
        "it does not speak the protocol between nodes; check that the address is the internal one of a broker (port 26502 by default)"
    )]
    Magic,
    #[error(
        "it speaks TLS, which this node does not; set zeebe.broker.network.security.enabled (of a gateway, zeebe.gateway.cluster.security.enabled) alike on all nodes"
    )]
    Tls,
    #[error(
        "it speaks version {0} of the protocol between nodes, this node version {VERSION}; run the same release on all nodes"
    )]
    Version(u16),
    #[error("its first message is damaged")]
    Damaged,
}

fn incarnation_name(incarnation: [u8; 16]) -> String {
    match incarnation == [0; 16] {
        true => "data of a cluster that was never restored".to_owned(),
        false => {
            let hex = data_encoding::HEXLOWER.encode(&incarnation);
            format!("data of restore {hex}")
        }
    }
}

impl Identity {
    fn is_drill(&self) -> bool {
        self.cluster.ends_with(DRILL_SUFFIX)
    }

    /// Whether the other brokers would take `peer` for this one.
    pub(crate) fn is_twin_of(&self, peer: &Identity) -> bool {
        self.life != peer.life
            && (self.node, self.incarnation) == (peer.node, peer.incarnation)
            && self.shape.agrees_with(peer.shape)
            && self.cluster == peer.cluster
    }

    /// Checks whether this node may connect to `peer`.
    pub(crate) fn check(&self, peer: &Identity) -> Result<(), Mismatch> {
        if peer.is_drill() != self.is_drill() {
            return Err(Mismatch::Drill);
        }
        let node = peer.node;
        if node == self.node {
            return Err(match peer.life == self.life {
                true => Mismatch::Itself,
                false => Mismatch::SameNode(node),
            });
        }
        if peer.cluster != self.cluster {
            let (theirs, ours) = (peer.cluster.clone(), self.cluster.clone());
            return Err(Mismatch::Cluster { node, theirs, ours });
        }
        if self.node >= GATEWAY_MIN || node >= GATEWAY_MIN {
            // A gateway has no data, and its configuration has no cluster size.
            return Ok(());
        }
        if !peer.shape.agrees_with(self.shape) {
            let (theirs, ours) = (peer.shape, self.shape);
            return Err(Mismatch::Shape { node, theirs, ours });
        }
        if peer.incarnation != self.incarnation {
            if [peer.incarnation, self.incarnation].contains(&STANDBY_INCARNATION) {
                return Err(Mismatch::Role(node));
            }
            let [theirs, ours] = [peer, self].map(|one| incarnation_name(one.incarnation));
            return Err(Mismatch::Incarnation { node, theirs, ours });
        }
        Ok(())
    }

    /// The hello for a peer, if that is known. Earlier releases refuse one that says that the shape
    /// is recorded, so it does only where the shapes may differ.
    pub(crate) fn hello(
        &self,
        peer: Option<&Identity>,
        challenge: Option<Challenge>,
        lane: u8,
    ) -> Bytes {
        let may_differ = peer.map_or(self.shape.is_changed, |peer| {
            peer.node < GATEWAY_MIN && peer.shape.numbers() != self.shape.numbers()
        });
        let mut told = self.clone();
        told.shape.is_recorded &= may_differ;
        told.encode(challenge, lane)
    }

    fn encode(&self, challenge: Option<Challenge>, lane: u8) -> Bytes {
        let mut out = BytesMut::new();
        out.put_slice(if self.is_drill() { DRILL_MAGIC } else { MAGIC });
        out.put_u16_le(VERSION);
        out.put_u32_le(self.node.0);
        out.put_u64_le(self.life);
        out.put_slice(&self.incarnation);
        out.put_u32_le(self.shape.cluster_size);
        out.put_u32_le(self.shape.partitions);
        out.put_u32_le(self.shape.replication_factor);
        for text in [&self.cluster, &self.address] {
            let length = u8::try_from(text.len()).expect("checked when the transport was started");
            out.put_u8(length);
            out.put_slice(text.as_bytes());
        }
        if self.shape.is_recorded {
            out.put_slice(&IS_RECORDED);
        }
        if let Some(challenge) = challenge {
            out.put_slice(&CHALLENGE);
            out.put_slice(&challenge);
        }
        if lane > 0 {
            out.put_slice(&[LANE, lane]);
        }
        out.put_u32_le(crc32c::crc32c(&out));
        out.freeze()
    }

    /// Also returns whether the hello has a challenge, and its lane or 0.
    pub(crate) fn decode(mut bytes: Bytes) -> Result<(Identity, bool, u8), HelloError> {
        let magic = bytes.split_to(MAGIC.len().min(bytes.len()));
        if bytes.len() < 2 || magic != MAGIC[..] && magic != DRILL_MAGIC[..] {
            return Err(HelloError::Magic);
        }
        match bytes.get_u16_le() {
            VERSION => {}
            other => return Err(HelloError::Version(other)),
        }
        let Some(content) = bytes.len().checked_sub(4) else {
            return Err(HelloError::Damaged);
        };
        let expected = bytes.split_off(content).get_u32_le();
        let begin = crc32c::crc32c(&[&magic[..], &VERSION.to_le_bytes()].concat());
        if crc32c::crc32c_append(begin, &bytes) != expected {
            return Err(HelloError::Damaged);
        }
        let identity = take(&mut bytes).ok_or(HelloError::Damaged)?;
        // The rest is for the tagged fields of later releases.
        let tagged = bytes.strip_prefix(&IS_RECORDED).unwrap_or(&bytes);
        let challenged = tagged.strip_prefix(&CHALLENGE);
        let rest = challenged.map_or(Some(tagged), |it| it.get(size_of::<Challenge>()..));
        let lane = match rest {
            Some(&[LANE, lane, ..]) => lane,
            _ => 0,
        };
        Ok((identity, challenged.is_some(), lane))
    }

    /// Whether its texts fit into a handshake message.
    pub(crate) fn fits(&self) -> bool {
        [&self.cluster, &self.address]
            .iter()
            .all(|text| text.len() <= HELLO_TEXT_BYTES_MAX)
    }
}

fn take(bytes: &mut Bytes) -> Option<Identity> {
    let node = NodeId(bytes.try_get_u32_le().ok()?);
    let life = bytes.try_get_u64_le().ok()?;
    let mut incarnation = [0; 16];
    bytes.try_copy_to_slice(&mut incarnation).ok()?;
    let (cluster_size, partitions) = (bytes.try_get_u32_le().ok()?, bytes.try_get_u32_le().ok()?);
    let replication_factor = bytes.try_get_u32_le().ok()?;
    let (cluster, address) = (take_text(bytes)?, take_text(bytes)?);
    let shape = Shape {
        cluster_size,
        partitions,
        replication_factor,
        is_recorded: bytes.starts_with(&IS_RECORDED),
        is_changed: false,
    };
    Some(Identity {
        node,
        life,
        incarnation,
        shape,
        cluster,
        address,
    })
}

fn take_text(bytes: &mut Bytes) -> Option<String> {
    let length = usize::from(bytes.try_get_u8().ok()?);
    if bytes.len() < length {
        return None;
    }
    String::from_utf8(bytes.split_to(length).into()).ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use proptest::prelude::*;

    use super::*;

    fn identity(node: u32) -> Identity {
        Identity {
            node: NodeId(node),
            life: 7 + u64::from(node),
            cluster: "bees".to_owned(),
            incarnation: [0; 16],
            shape: Shape {
                cluster_size: 3,
                partitions: 4,
                replication_factor: 2,
                is_recorded: false,
                is_changed: false,
            },
            address: "host:26502".to_owned(),
        }
    }

    #[test]
    fn tagged_fields_of_later_releases_are_skipped() {
        let known = identity(1).encode(None, 0);
        let mut longer = [&known[..known.len() - 4], &[1 << 3, 7]].concat();
        longer.extend(crc32c::crc32c(&longer).to_le_bytes());
        assert_eq!(Identity::decode(longer.into()), Ok((identity(1), false, 0)));
    }

    #[test]
    fn a_hello_is_read_back_as_written_and_damage_is_noticed() {
        let whole = identity(1).encode(Some([7; 32]), 0);
        assert_eq!(Identity::decode(whole.clone()), Ok((identity(1), true, 0)));
        for at in 0..whole.len() {
            let mut damaged = whole.to_vec();
            damaged[at] ^= 1;
            assert!(Identity::decode(damaged.into()).is_err(), "byte {at}");
            assert!(Identity::decode(whole.slice(..at)).is_err(), "cut at {at}");
        }
    }

    #[test]
    fn nodes_of_other_clusters_are_refused_with_advice() {
        let own = identity(0);
        assert_eq!(own.check(&identity(1)), Ok(()));
        assert_eq!(own.check(&own), Err(Mismatch::Itself));
        let refusal = |change: &dyn Fn(&mut Identity)| {
            let mut peer = identity(1);
            change(&mut peer);
            own.check(&peer).unwrap_err().to_string()
        };
        assert!(refusal(&|peer| peer.node = NodeId(0)).contains("nodeId"));
        assert_eq!(own.check(&identity(3)), Ok(()), "a spare broker");
        assert!(refusal(&|peer| peer.cluster = "wasps".to_owned()).contains("clusterName"));
        assert!(refusal(&|peer| peer.shape.partitions = 5).contains("partitionsCount"));
        assert!(refusal(&|peer| peer.incarnation = [1; 16]).contains("restore the same there"));
    }

    proptest! {
        #[test]
        fn no_bytes_make_the_decoder_panic(bytes: Vec<u8>, rest: Vec<u8>) {
            let _ = Identity::decode(bytes.into());
            let mut good = [&MAGIC[..], &VERSION.to_le_bytes(), &rest].concat();
            let checksum = crc32c::crc32c(&good);
            good.extend_from_slice(&checksum.to_le_bytes());
            let _ = Identity::decode(good.into());
        }
    }
}
