//! The network on which a node listens and dials: TCP, or a simulated one.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::mpsc::UnboundedReceiver;

use crate::connection::Connection;
use crate::sockets::Sockets;

/// One end of a simulated connection.
pub trait SimulatedStream: AsyncRead + AsyncWrite + Unpin + Send + Sync {}

/// The connections to a simulated port, each with its source. Dropping it closes the port.
pub type Backlog = UnboundedReceiver<(Connection, SocketAddr)>;

/// One machine's interface to a simulated network.
pub trait SimulatedNetwork: Send + Sync {
    /// Opens a port.
    fn listen(&self, address: SocketAddr) -> io::Result<Backlog>;

    /// Connects to `host:port`.
    fn connect(&self, address: &str) -> io::Result<Connection>;
}

/// The network of a node.
#[derive(Clone, Default)]
pub enum Network {
    /// That of the operating system.
    #[default]
    Tcp,
    /// A simulated one, which does not support TLS.
    Simulated(Arc<dyn SimulatedNetwork>),
}

impl Network {
    /// Opens a port.
    pub async fn listen(&self, address: SocketAddr) -> io::Result<Sockets> {
        match self {
            Network::Tcp => Ok(crate::sockets::bind(address)?.into()),
            Network::Simulated(network) => {
                Ok(Sockets::simulated(address, network.listen(address)?))
            }
        }
    }

    /// Connects to `host:port`, without TLS.
    pub async fn connect(&self, address: &str) -> io::Result<Connection> {
        match self {
            Network::Tcp => Ok(Connection::without_delay(
                TcpStream::connect(address).await?,
            )),
            Network::Simulated(network) => network.connect(address),
        }
    }
}
