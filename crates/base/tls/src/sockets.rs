//! The listening sockets of one port: IPv4, and IPv6 beside it.
//!
//! Two sockets instead of one dual-stack socket, because that also works for the loopback addresses
//! and on machines without IPv6.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use socket2::SockRef;
use tokio::net::{TcpListener, TcpSocket};
use tracing::{debug, warn};

use crate::connection::Connection;
use crate::network::Backlog;

/// Connections that wait to be accepted; the system may lower it.
const BACKLOG: u32 = 16_384;

/// The sockets of a [`Listener`](crate::Listener).
pub struct Sockets(Port);

enum Port {
    Tcp {
        configured: TcpListener,
        ipv6: Option<TcpListener>,
    },
    Simulated {
        address: SocketAddr,
        backlog: Backlog,
    },
}

impl From<TcpListener> for Sockets {
    fn from(configured: TcpListener) -> Sockets {
        Sockets(Port::Tcp {
            configured,
            ipv6: None,
        })
    }
}

impl Sockets {
    pub(crate) fn simulated(address: SocketAddr, backlog: Backlog) -> Sockets {
        Sockets(Port::Simulated { address, backlog })
    }

    /// Adds `::` to a socket on `0.0.0.0`, and `::1` to one on `127.0.0.1`, if the machine has it.
    pub fn with_ipv6(self) -> Sockets {
        let Port::Tcp { configured, .. } = self.0 else {
            return self;
        };
        let address = configured.local_addr().ok().and_then(ipv6_of);
        let ipv6 = address.and_then(|address| {
            let report = |error: &io::Error| match error.kind() {
                io::ErrorKind::AddrInUse => warn!(%address, "another program uses this IPv6 address, and clients of localhost may reach it; listening on IPv4 only"),
                _ => debug!(%address, %error, "IPv6 is not available"),
            };
            bind_ipv6(address).inspect_err(report).ok()
        });
        Sockets(Port::Tcp { configured, ipv6 })
    }

    /// The bound address.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Port::Tcp { configured, .. } => configured.local_addr(),
            Port::Simulated { address, .. } => Ok(*address),
        }
    }

    /// The next connection, without TLS, and its source.
    pub async fn accept(&mut self) -> io::Result<(Connection, SocketAddr)> {
        let (stream, from) = match &mut self.0 {
            Port::Tcp {
                configured,
                ipv6: None,
            } => configured.accept().await?,
            Port::Tcp {
                configured,
                ipv6: Some(ipv6),
            } => tokio::select! {
                accepted = configured.accept() => accepted?,
                accepted = ipv6.accept() => accepted?,
            },
            Port::Simulated { backlog, .. } => {
                return backlog
                    .recv()
                    .await
                    .ok_or(io::ErrorKind::NetworkDown.into());
            }
        };
        Ok((Connection::without_delay(stream), from))
    }
}

fn ipv6_of(address: SocketAddr) -> Option<SocketAddr> {
    let ip = match address.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv6Addr::UNSPECIFIED,
        IpAddr::V4(Ipv4Addr::LOCALHOST) => Ipv6Addr::LOCALHOST,
        _ => return None,
    };
    Some((ip, address.port()).into())
}

/// Listens with room for thousands of workers that connect at once.
pub(crate) fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = std::net::TcpListener::bind(address)?;
    SockRef::from(&listener).listen(BACKLOG.cast_signed())?;
    listener.set_nonblocking(true)?;
    TcpListener::from_std(listener)
}

fn bind_ipv6(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = TcpSocket::new_v6()?;
    SockRef::from(&socket).set_only_v6(true)?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpStream;

    use super::*;

    #[test]
    fn only_wildcard_and_localhost_get_an_ipv6_address() {
        for (given, expected) in [
            ("0.0.0.0:7", "[::]:7"),
            ("127.0.0.1:7", "[::1]:7"),
            ("127.0.0.2:7", "none"),
            ("[::]:7", "none"),
        ] {
            assert_eq!(ipv6_of(given.parse().unwrap()), expected.parse().ok());
        }
    }

    #[tokio::test]
    async fn ipv4_works_if_the_ipv6_address_is_unavailable() {
        let ipv4 = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = ipv4.local_addr().unwrap();
        let _occupied = bind_ipv6(ipv6_of(address).unwrap());
        let mut sockets = Sockets::from(ipv4).with_ipv6();
        assert!(matches!(sockets.0, Port::Tcp { ipv6: None, .. }));
        let client = TcpStream::connect(address).await.unwrap();
        assert_eq!(
            sockets.accept().await.unwrap().1,
            client.local_addr().unwrap()
        );
    }
}
