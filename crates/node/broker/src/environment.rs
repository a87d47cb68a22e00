//! The surroundings of a node.

use std::sync::Arc;

use skep_blob::BlobRef;
use skep_management::Loggers;
use skep_tls::Network;

/// What a node runs on. Its disk is the configured data directory. Its clock is that of its
/// threads, which libraries read too, so the simulator replaces it below them.
#[derive(Clone)]
pub struct Environment {
    /// The network for clients, operators and other nodes.
    pub network: Network,
    /// Replaces the configured bucket or directory. Encryption still applies.
    pub store: Option<BlobRef>,
    /// The log levels of the process.
    pub loggers: Arc<dyn Loggers>,
}

impl Environment {
    /// TCP and the configured store.
    pub fn system(loggers: Arc<dyn Loggers>) -> Environment {
        Environment {
            network: Network::Tcp,
            store: None,
            loggers,
        }
    }
}
