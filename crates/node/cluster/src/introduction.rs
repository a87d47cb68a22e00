//! Collects what a node's ports tell about each other.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use antidote::Mutex;
use skep_admin::introduction::{ApiKind, Introduction, Port};
use skep_protocol::NodeId;
use skep_system::clock::process_nonce;

/// The ports of this node, and the names by which a client recognizes their cluster.
#[derive(Debug, Default)]
pub struct Introducer {
    ports: Mutex<BTreeMap<ApiKind, Port>>,
    node: OnceLock<u64>,
    is_drill: AtomicBool,
    /// For a gateway, which has no cluster record: the ids that brokers had in their handshakes.
    heard: Mutex<BTreeMap<NodeId, String>>,
}

impl Introducer {
    /// Notes a port that was bound.
    pub fn add(&self, api: ApiKind, port: u16, tls: bool) {
        let mut ports = self.ports.lock();
        ports.insert(api, Port { port, tls });
    }

    /// A drill may have the cluster id of production, and must not be taken for it.
    pub fn set_drill(&self) {
        self.is_drill.store(true, Ordering::Relaxed);
    }

    pub(crate) fn hear(&self, broker: NodeId, cluster_id: Option<String>) {
        let mut heard = self.heard.lock();
        match cluster_id {
            Some(id) => heard.insert(broker, id),
            None => heard.remove(&broker),
        };
    }

    /// The cluster id of these connected brokers. Others may return with another after a restore.
    pub(crate) fn heard_from(&self, brokers: &[NodeId]) -> Option<String> {
        let heard = self.heard.lock();
        brokers.iter().find_map(|node| heard.get(node)).cloned()
    }

    pub(crate) fn of(&self, api: ApiKind, cluster_id: Option<String>) -> Introduction {
        let is_drill = self.is_drill.load(Ordering::Relaxed);
        let hash = |id: &String| blake3::hash(format!("{id} {is_drill}").as_bytes());
        let cluster = cluster_id.as_ref().map(hash);
        let ports = self.ports.lock();
        Introduction {
            api,
            ports: ports.clone(),
            node: format!("{:016x}", self.node.get_or_init(process_nonce)),
            cluster: cluster.map(|hash| hash.to_hex()[..32].to_owned()),
        }
    }
}
