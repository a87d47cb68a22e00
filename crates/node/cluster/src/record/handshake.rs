//! Detects whether another broker's data belongs to the same cluster as this broker's data,
//! whatever the names are.
//!
//! The cluster ids decide. Without them, a directory that is new to this broker proves nothing, since
//! a disk may be replaced; but if *both* brokers know another directory for each other, they have
//! belonged to different clusters.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use antidote::Mutex;
use bytes::Bytes;
use prost::Message;
use skep_data_dir::EmptyStart;
use skep_data_dir::ownership::Ownership;
use skep_protocol::NodeId;
use skep_protocol::quorum;

/// The message from a broker that was connected to: `docs/internals/formats/data-owner.md`.
#[derive(Clone, PartialEq, Message)]
struct KnownDirectories {
    /// The name of its directory.
    #[prost(string, tag = "1")]
    directory: String,
    /// The directories that it knows of other brokers, by node id.
    #[prost(btree_map = "uint32, string", tag = "2")]
    others: BTreeMap<u32, String>,
    /// The id in its cluster record, if it has one.
    #[prost(string, optional, tag = "3")]
    cluster_id: Option<String>,
}

impl KnownDirectories {
    fn of(ownership: &Ownership) -> KnownDirectories {
        let cluster_id = ownership.cluster_id();
        let (directory, others) = ownership.directories();
        KnownDirectories {
            directory,
            others,
            cluster_id,
        }
    }

    fn all(&self) -> BTreeSet<&String> {
        self.others.values().chain([&self.directory]).collect()
    }

    fn knows_another(&self, node: NodeId, its: &KnownDirectories) -> bool {
        self.others
            .get(&node.0)
            .is_some_and(|id| *id != its.directory)
    }
}

/// What this broker sends to each broker that connects to it.
pub fn handshake_payload(ownership: &Ownership) -> Bytes {
    KnownDirectories::of(ownership).encode_to_vec().into()
}

/// The cluster id in such a message.
pub fn cluster_id_in(payload: Bytes) -> Option<String> {
    KnownDirectories::decode(payload).ok()?.cluster_id
}

/// Two brokers whose data belongs to different clusters.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "node {peer} or this one (node {own}) has the data directory of another cluster; GET /actuator/cluster/record shows each broker's clusterId. Stop the brokers of the unwanted cluster and mount their own volumes. If those are lost, move the data directories aside: the brokers then join empty"
)]
pub struct ForeignPeer {
    own: NodeId,
    peer: NodeId,
}

/// What this broker knows about the data of the others.
#[derive(Default)]
pub struct PeerIdentities {
    /// Brokers whose data belongs to another cluster, and whether this broker may be its member.
    foreign: Mutex<BTreeMap<NodeId, bool>>,
}

impl PeerIdentities {
    /// Checks a broker by its message. One without a directory of its own sends none.
    ///
    /// # Errors
    /// Why the two brokers do not belong together.
    pub fn judge(
        &self,
        ownership: &Arc<Ownership>,
        own: NodeId,
        peer: NodeId,
        payload: Bytes,
    ) -> Result<(), ForeignPeer> {
        let payload = KnownDirectories::decode(payload).unwrap_or_default();
        let known = KnownDirectories::of(ownership);
        let is_foreign = match (&known.cluster_id, &payload.cluster_id) {
            // Volumes that were rolled back to before the record have chosen a second id.
            (Some(ours), Some(theirs)) => ours != theirs && known.all().is_disjoint(&payload.all()),
            _ => known.knows_another(peer, &payload) && payload.knows_another(own, &known),
        };
        if !is_foreign {
            self.foreign.lock().remove(&peer);
            return Ok(());
        }
        // An operator who accepts an empty start gives up the former cluster, whose volumes may remain.
        let may_be_member =
            payload.others.contains_key(&own.0) && ownership.empty_start() != EmptyStart::Accepted;
        self.foreign.lock().insert(peer, may_be_member);
        Err(ForeignPeer { own, peer })
    }

    /// Whether most other brokers belong to another cluster, so that this broker is the one in the
    /// wrong place.
    pub fn is_foreign(&self, members: &[u32]) -> bool {
        let foreign = self.foreign.lock();
        // New brokers that have formed a cluster of their own must not stop the one to be grown.
        let counted = foreign
            .iter()
            .filter(|(node, may_be_member)| **may_be_member || members.contains(&node.0));
        quorum::is_majority(counted.count(), members.len().saturating_sub(1))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_config::{BrokerConfig, Source};

    use super::*;
    use skep_data_dir::{DataDir, Owner};

    /// A directory that knows these directories of other brokers.
    fn directory(place: &tempfile::TempDir, name: &str, known: &[(u32, &str)]) -> Arc<Ownership> {
        let data = DataDir::open(&place.path().join(name)).unwrap();
        let source = Source::new("", "", [] as [(String, String); 0]).unwrap();
        let config = BrokerConfig::from_source(&source).unwrap();
        Ownership::establish(&data, &config).unwrap().write();
        let mut owner = Owner::read(data.path()).unwrap().unwrap();
        let known = known.iter().map(|(node, id)| (*node, (*id).to_owned()));
        owner.others.extend(known);
        owner.write(data.path()).unwrap();
        Arc::new(Ownership::establish(&data, &config).unwrap())
    }

    #[test]
    fn cluster_ids_decide_whatever_the_brokers_remember() {
        let place = tempfile::tempdir().unwrap();
        let recorded = |name, cluster: &str, partner: Option<u32>| {
            let ownership = directory(&place, name, &[]);
            let mut acceptor = ownership.record();
            let record = acceptor.chosen.insert(Default::default());
            record.cluster_id = cluster.to_owned();
            if let Some(node) = partner {
                record.members.entry(node).or_default().directory = Some("replaced".to_owned());
            }
            ownership.store_record(acceptor).unwrap();
            handshake_payload(&ownership)
        };
        recorded("here", "a", Some(1));
        let (here, met) = (directory(&place, "here", &[]), PeerIdentities::default());
        let admits = |payload| met.judge(&here, NodeId(2), NodeId(1), payload).is_ok();
        assert!(admits(recorded("same", "a", Some(2))));
        assert!(!admits(recorded("other", "b", None)));
    }

    #[test]
    fn a_former_cluster_stops_a_single_broker_until_its_empty_start_is_accepted() {
        let place = tempfile::tempdir().unwrap();
        let here = directory(&place, "here", &[(1, "new")]);
        let former = directory(&place, "former", &[(0, "lost")]);
        for (state, stops) in [(EmptyStart::Reported, true), (EmptyStart::Accepted, false)] {
            here.advance_empty_start(state);
            let met = PeerIdentities::default();
            assert!(
                met.judge(&here, NodeId(0), NodeId(1), handshake_payload(&former))
                    .is_err()
            );
            assert_eq!(met.is_foreign(&[0]), stops);
        }
    }

    #[test]
    fn brokers_with_conflicting_histories_refuse_each_other() {
        let place = tempfile::tempdir().unwrap();
        let [zero, one, two] = [0, 1, 2].map(NodeId);
        let here = directory(&place, "here", &[(1, "partner"), (2, "third")]);
        let own = here.directories().0;
        let met = PeerIdentities::default();
        let judge = |peer, other: &Ownership| {
            met.judge(&here, zero, peer, handshake_payload(other))
                .is_ok()
        };
        let replaced = directory(&place, "replaced", &[]);
        let partner = directory(&place, "partner", &[(0, &own)]);
        let foreign = directory(&place, "foreign", &[(0, "elsewhere")]);
        assert!(judge(one, &replaced) && judge(one, &partner));
        assert!(!judge(one, &foreign));
        assert!(!met.is_foreign(&[0, 1, 2]), "it may be the other one");
        assert!(!judge(two, &foreign));
        assert!(met.is_foreign(&[0, 1, 2]));
        assert!(judge(two, &partner) && !met.is_foreign(&[0, 1, 2]));
        let silent = met.judge(&here, zero, one, Bytes::new());
        assert_eq!(silent, Ok(()), "a standby sends no payload");
    }
}
