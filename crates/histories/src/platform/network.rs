//! Connections in memory. Those of a killed host are reset.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};

use parking_lot::Mutex;
use skep_tls::{Backlog, Connection, Network, SimulatedNetwork, SimulatedStream};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf, duplex};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use super::Host;

const BUFFER_BYTES: usize = 256 << 10;

pub fn address(host: Host) -> IpAddr {
    [127, 1, host.site, host.broker].into()
}

#[derive(Default)]
pub struct Switch {
    ports: Mutex<BTreeMap<SocketAddr, UnboundedSender<(Connection, SocketAddr)>>>,
    sockets: Mutex<BTreeMap<IpAddr, Vec<Weak<Mutex<DuplexStream>>>>>,
}

impl Switch {
    pub fn attach(self: &Arc<Self>, host: Host) -> Network {
        Network::Simulated(Arc::new(Interface {
            switch: Arc::clone(self),
            address: address(host),
        }))
    }

    pub fn reset(&self, host: Host) {
        self.ports
            .lock()
            .retain(|port, _| port.ip() != address(host));
        let sockets = self.sockets.lock().remove(&address(host));
        for socket in sockets.iter().flatten().filter_map(Weak::upgrade) {
            *socket.lock() = duplex(1).0;
        }
    }

    fn socket(&self, owner: IpAddr, stream: DuplexStream) -> Connection {
        let stream = Arc::new(Mutex::new(stream));
        self.sockets
            .lock()
            .entry(owner)
            .or_default()
            .push(Arc::downgrade(&stream));
        Connection::Simulated(Box::new(Socket(stream)))
    }
}

struct Interface {
    switch: Arc<Switch>,
    address: IpAddr,
}

impl SimulatedNetwork for Interface {
    fn listen(&self, address: SocketAddr) -> io::Result<Backlog> {
        let (mut ports, address) = (
            self.switch.ports.lock(),
            (self.address, address.port()).into(),
        );
        if ports.get(&address).is_some_and(|port| !port.is_closed()) {
            return Err(io::ErrorKind::AddrInUse.into());
        }
        let (port, backlog) = unbounded_channel();
        ports.insert(address, port);
        Ok(backlog)
    }

    fn connect(&self, address: &str) -> io::Result<Connection> {
        let refused = io::ErrorKind::ConnectionRefused;
        let address: SocketAddr = address.parse().map_err(io::Error::other)?;
        let port = self
            .switch
            .ports
            .lock()
            .get(&address)
            .cloned()
            .ok_or(refused)?;
        let (near, far) = duplex(BUFFER_BYTES);
        let accepted = (
            self.switch.socket(address.ip(), far),
            (self.address, 0).into(),
        );
        port.send(accepted).map_err(|_| refused)?;
        Ok(self.switch.socket(self.address, near))
    }
}

struct Socket(Arc<Mutex<DuplexStream>>);

impl SimulatedStream for Socket {}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.0.lock()).poll_read(context, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut *self.0.lock()).poll_write(context, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.0.lock()).poll_shutdown(context)
    }
}
