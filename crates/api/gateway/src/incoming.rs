//! The client at the other end of a connection.

use std::net::SocketAddr;
use std::sync::Arc;

use skep_auth::Peer;

/// The origin of a connection's calls. Clones share their state.
#[derive(Clone)]
pub struct Client(pub Arc<Peer>);

impl Client {
    /// The client behind a connection from `address`.
    pub fn at(address: SocketAddr) -> Client {
        Client(Arc::new(Peer::new(address.ip())))
    }
}
