//! What every port of a node tells anybody about the node's other ports, so that one address is
//! enough for the command line.

use serde::{Deserialize, Serialize};

/// The path of the introduction on the HTTP ports.
pub const PATH: &str = "/.well-known/skep";
/// The gRPC service whose response to any call has the introduction in its metadata.
pub const SERVICE: &str = "skep.Introduction";
/// The key of that metadata.
pub const METADATA: &str = "skep-introduction";

/// An API with a port of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ApiKind {
    /// The gRPC API.
    Gateway,
    /// The REST API, with the console.
    Rest,
    /// The management API.
    Management,
}

/// A port as the node has bound it. A client may know it by another number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Port {
    /// Its number.
    pub port: u16,
    /// Whether it uses TLS.
    pub tls: bool,
}

/// The answer of one port.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Introduction {
    /// The API that has answered.
    pub api: ApiKind,
    /// The ports that the node has.
    pub ports: std::collections::BTreeMap<ApiKind, Port>,
    /// Random for each start of a node.
    pub node: String,
    /// A hash of the cluster id, if the node knows that.
    pub cluster: Option<String>,
}

impl Introduction {
    /// Whether the port that has answered serves this API.
    pub fn serves(&self, api: ApiKind) -> bool {
        self.ports.contains_key(&api) && self.ports.get(&api) == self.ports.get(&self.api)
    }

    /// Whether both are known to come from one cluster.
    pub fn is_of_same_cluster(&self, other: &Introduction) -> bool {
        self.node == other.node || self.cluster.is_some() && self.cluster == other.cluster
    }
}
