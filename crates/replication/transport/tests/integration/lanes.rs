//! Two nodes share their requests among as many further connections as both offer.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use skep_protocol::NodeId;
use skep_transport::{Channel, ClusterSecret, Handler, Identity, Security, Transport};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::task::AbortHandle;

use crate::connections::identity;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Answers a request with the id of the connection's task.
struct Offering {
    lanes: u8,
    /// How often a node has connected or disconnected.
    changes: watch::Sender<u32>,
}

impl Handler for Offering {
    fn connected(&self, _peer: &Identity) {
        self.changes.send_modify(|it| *it += 1);
    }

    fn disconnected(&self, _peer: NodeId) {
        self.changes.send_modify(|it| *it += 1);
    }

    fn lanes(&self) -> u8 {
        self.lanes
    }

    fn message(&self, _from: NodeId, _channel: Channel, _payload: Bytes) {}

    fn request(
        &self,
        _: NodeId,
        _: Channel,
        _: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        std::future::ready(Ok(tokio::task::id().to_string().into())).boxed()
    }
}

struct Node {
    transport: Transport,
    changes: watch::Receiver<u32>,
}

impl Node {
    fn start(id: u32, lanes: u8, listener: Option<TcpListener>, contacts: &[String]) -> Node {
        let (sender, changes) = watch::channel(0);
        let secret = ClusterSecret::new(["the same on both"], true);
        let security = Security::default().with_secret(Some(secret));
        let handler = Arc::new(Offering {
            lanes,
            changes: sender,
        });
        let (network, own) = (skep_tls::Network::Tcp, identity(id, id.into(), ""));
        let listener = listener.map(Into::into);
        let transport = Transport::start(network, own, security, listener, contacts, handler);
        let transport = transport.unwrap();
        Node { transport, changes }
    }

    async fn changed(&mut self, times: u32) {
        let changed = self.changes.wait_for(|it| *it >= times);
        tokio::time::timeout(TIMEOUT, changed)
            .await
            .unwrap()
            .unwrap();
    }

    /// Asks until six keys reach so many tasks beside that of the first connection.
    async fn uses_lanes(&self, peer: u32, count: usize) {
        let (peer, channel) = (NodeId(peer), Channel::new(0));
        let first = self.transport.request(peer, channel, Bytes::new(), TIMEOUT);
        let first = first.await.unwrap();
        let ask =
            |key| (self.transport).request_in_lane((peer, key), channel, Bytes::new(), TIMEOUT);
        let reached = async {
            loop {
                let mut tasks = futures::future::try_join_all((0..6).map(ask))
                    .await
                    .unwrap();
                tasks.sort();
                tasks.dedup();
                match count {
                    0 => return assert_eq!(tasks, std::slice::from_ref(&first)),
                    _ if tasks.len() == count && !tasks.contains(&first) => return,
                    _ => {}
                }
            }
        };
        tokio::time::timeout(TIMEOUT, reached).await.unwrap();
    }
}

/// Two connected nodes, and a way to break each of their connections, in the order of opening.
async fn pair(offers: [u8; 2]) -> ([Node; 2], mpsc::UnboundedReceiver<AbortHandle>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (target, contact) = (listener.local_addr().unwrap(), proxy.local_addr().unwrap());
    let (opened, connections) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Ok((mut near, _)) = proxy.accept().await {
            let mut far = TcpStream::connect(target).await.unwrap();
            let copy = async move { tokio::io::copy_bidirectional(&mut near, &mut far).await };
            let _ = opened.send(tokio::spawn(copy).abort_handle());
        }
    });
    let mut one = Node::start(1, offers[0], Some(listener), &[]);
    let mut two = Node::start(2, offers[1], None, &[contact.to_string()]);
    one.changed(1).await;
    two.changed(1).await;
    ([one, two], connections)
}

#[tokio::test]
async fn both_sides_use_as_many_lanes_as_both_offer() {
    for (offers, count) in [([3, 2], 2), ([2, 3], 2), ([0, 3], 0), ([3, 0], 0)] {
        let ([one, two], connections) = pair(offers).await;
        one.uses_lanes(2, count).await;
        two.uses_lanes(1, count).await;
        assert_eq!((connections.len(), *one.changes.borrow()), (1 + count, 1));
    }
}

#[tokio::test]
async fn the_end_of_any_connection_ends_all_and_they_are_opened_again() {
    for broken in 0..3 {
        let ([mut one, mut two], mut connections) = pair([2, 2]).await;
        one.uses_lanes(2, 2).await;
        two.uses_lanes(1, 2).await;
        let all = Vec::from_iter(std::iter::from_fn(|| connections.try_recv().ok()));
        all[broken].abort();
        one.changed(3).await;
        two.changed(3).await;
        one.uses_lanes(2, 2).await;
        two.uses_lanes(1, 2).await;
        assert_eq!(connections.len(), 3);
    }
}
