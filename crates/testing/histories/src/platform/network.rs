//! Connections in memory. Those of a killed host are reset.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use antidote::Mutex;
use skep_tls::{Backlog, Connection, Network, SimulatedNetwork, SimulatedStream};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf, duplex};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::time::{Instant, Sleep, sleep};

use super::Host;

const BUFFER_BYTES: usize = 256 << 10;
/// How soon delayed bytes notice that their link is repaired.
const RECHECK: Duration = Duration::from_millis(200);

pub fn address(host: Host) -> IpAddr {
    [127, 1, host.site, host.broker].into()
}

#[derive(Default)]
pub struct Switch {
    sent_bytes: AtomicU64,
    delays: Mutex<BTreeMap<[IpAddr; 2], Duration>>,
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

    /// The bytes that all hosts have sent since the last call.
    pub fn take_sent_bytes(&self) -> u64 {
        self.sent_bytes.swap(0, Ordering::Relaxed)
    }

    /// Sets the delay in each direction. An endless one cuts the link.
    pub fn set_delay(&self, one: Host, other: Host, delay: Duration) {
        let (one, other) = (address(one), address(other));
        self.delays
            .lock()
            .extend([([one, other], delay), ([other, one], delay)]);
    }

    fn socket(self: &Arc<Self>, owner: IpAddr, peer: IpAddr, stream: DuplexStream) -> Connection {
        let stream = Arc::new(Mutex::new(stream));
        self.sockets
            .lock()
            .entry(owner)
            .or_default()
            .push(Arc::downgrade(&stream));
        Connection::Simulated(Box::new(Socket {
            stream,
            switch: Arc::clone(self),
            link: [peer, owner],
            in_transit: VecDeque::new(),
            timer: None,
        }))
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
            self.switch.socket(address.ip(), self.address, far),
            (self.address, 0).into(),
        );
        port.send(accepted).map_err(|_| refused)?;
        Ok(self.switch.socket(self.address, address.ip(), near))
    }
}

struct Socket {
    stream: Arc<Mutex<DuplexStream>>,
    switch: Arc<Switch>,
    link: [IpAddr; 2],
    /// When the peer sent which bytes. None mean the end of the stream.
    in_transit: VecDeque<(Instant, Vec<u8>)>,
    timer: Option<Pin<Box<Sleep>>>,
}

impl Socket {
    fn take_sent(&mut self, context: &mut Context<'_>) -> io::Result<()> {
        let mut bytes = [0; 4096];
        while self
            .in_transit
            .back()
            .is_none_or(|(_, last)| !last.is_empty())
        {
            let mut sent = ReadBuf::new(&mut bytes);
            if Pin::new(&mut *self.stream.lock())
                .poll_read(context, &mut sent)?
                .is_pending()
            {
                break;
            }
            self.in_transit
                .push_back((Instant::now(), sent.filled().to_vec()));
        }
        Ok(())
    }
}

impl SimulatedStream for Socket {}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let socket = self.get_mut();
        let delay = socket
            .switch
            .delays
            .lock()
            .get(&socket.link)
            .copied()
            .unwrap_or_default();
        if delay.is_zero() && socket.in_transit.is_empty() {
            return Pin::new(&mut *socket.stream.lock()).poll_read(context, buffer);
        }
        socket.take_sent(context)?;
        let Some((sent, bytes)) = socket.in_transit.front_mut() else {
            return Poll::Pending;
        };
        while let Some(left) = delay.checked_sub(sent.elapsed()) {
            let timer = socket.timer.insert(Box::pin(sleep(left.min(RECHECK))));
            ready!(timer.as_mut().poll(context));
        }
        let length = bytes.len().min(buffer.remaining());
        buffer.put_slice(bytes.drain(..length).as_slice());
        socket
            .in_transit
            .pop_front_if(|(_, bytes)| bytes.is_empty());
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut *self.stream.lock()).poll_write(context, bytes))?;
        self.switch
            .sent_bytes
            .fetch_add(written as u64, Ordering::Relaxed);
        Poll::Ready(Ok(written))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream.lock()).poll_shutdown(context)
    }
}
