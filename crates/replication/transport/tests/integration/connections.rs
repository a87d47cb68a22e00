//! Nodes on real connections: messages, requests, order, restarts, and peers that send invalid
//! bytes.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use skep_protocol::NodeId;
use skep_transport::{
    Channel, GATEWAY_MIN, Handler, Identity, RequestError, SendError, Shape, Transport,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

const COMMANDS: Channel = Channel::new(1);
/// Only a hanging test takes this long.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Requests with this many zeros are not answered.
const LARGE: usize = 4 << 20;

#[derive(Debug, Clone, PartialEq, Eq)]
enum Seen {
    Connected(u32, u64),
    Disconnected(u32),
    Refused(u32),
    Message(u32, Bytes),
}

/// Records everything, and answers most requests with their own payload.
#[derive(Default)]
struct Notes {
    served: Arc<()>,
    payload: Mutex<&'static str>,
    seen: Mutex<Vec<Seen>>,
    changed: Notify,
}

impl Notes {
    fn note(&self, seen: Seen) {
        self.seen.lock().unwrap().push(seen);
        self.changed.notify_one();
    }

    async fn until(&self, holds: impl Fn(&[Seen]) -> bool) {
        let wait = async {
            while !holds(&self.seen.lock().unwrap()) {
                self.changed.notified().await;
            }
        };
        let waited = tokio::time::timeout(TIMEOUT, wait).await;
        assert!(waited.is_ok(), "{:?}", self.seen.lock().unwrap());
    }

    async fn connected(&self, node: u32, times: usize) {
        let is = |seen: &&Seen| matches!(seen, Seen::Connected(found, _) if *found == node);
        self.until(|seen| seen.iter().filter(is).count() >= times)
            .await;
    }
}

impl Handler for Notes {
    fn connected(&self, peer: &Identity) {
        self.note(Seen::Connected(peer.node.0, peer.life));
    }

    fn disconnected(&self, peer: NodeId) {
        self.note(Seen::Disconnected(peer.0));
    }

    fn refused(&self, peer: &Identity, reason: &str) {
        assert_eq!(reason, "it is a stranger");
        self.note(Seen::Refused(peer.node.0));
    }

    fn handshake_payload(&self) -> Bytes {
        text(*self.payload.lock().unwrap())
    }

    fn admits(&self, _peer: &Identity, payload: Bytes) -> Result<(), String> {
        match &payload[..] {
            b"stranger" => Err("it is a stranger".to_owned()),
            _ => Ok(()),
        }
    }

    fn compresses(&self, _channel: Channel) -> bool {
        true
    }

    fn message(&self, from: NodeId, channel: Channel, payload: Bytes) {
        assert_eq!(channel, COMMANDS);
        self.note(Seen::Message(from.0, payload));
    }

    fn request(
        &self,
        _from: NodeId,
        _channel: Channel,
        payload: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        let served = Arc::clone(&self.served);
        async move {
            let _served = served;
            match &payload[..] {
                b"never" => std::future::pending().await,
                large if large == vec![0; LARGE] => std::future::pending().await,
                b"much" => Ok(vec![0; 4 << 20].into()),
                b"no" => Err("no".to_owned()),
                _ => Ok(payload),
            }
        }
        .boxed()
    }
}

struct Node {
    transport: Transport,
    notes: Arc<Notes>,
    address: String,
}

pub fn identity(node: u32, life: u64, address: &str) -> Identity {
    Identity {
        node: NodeId(node),
        life,
        cluster: "bees".to_owned(),
        incarnation: [0; 16],
        shape: Shape {
            cluster_size: 3,
            partitions: 3,
            replication_factor: 3,
            is_recorded: false,
            is_changed: false,
        },
        address: address.to_owned(),
    }
}

async fn listener(address: &str) -> (TcpListener, String) {
    let listener = TcpListener::bind(address).await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (listener, address)
}

async fn node_at(at: &str, node: u32, life: u64, contacts: &[&str]) -> Node {
    let (listener, address) = listener(at).await;
    let notes = Arc::new(Notes::default());
    let contacts: Vec<String> = contacts.iter().map(|&one| one.to_owned()).collect();
    let own = identity(node, life, &address);
    let transport = Transport::start(
        skep_tls::Network::Tcp,
        own,
        skep_transport::Security::default(),
        Some(listener.into()),
        &contacts,
        notes.clone(),
    )
    .unwrap();
    Node {
        transport,
        notes,
        address,
    }
}

async fn node(node: u32, contacts: &[&str]) -> Node {
    node_at("127.0.0.1:0", node, u64::from(node), contacts).await
}

fn text(text: &'static str) -> Bytes {
    Bytes::from_static(text.as_bytes())
}

#[tokio::test]
async fn dialling_node_can_refuse_the_node_that_answers() {
    let one = node(1, &[]).await;
    *one.notes.payload.lock().unwrap() = "stranger";
    let two = node(2, &[&one.address]).await;
    two.notes
        .until(|seen| seen.contains(&Seen::Refused(1)))
        .await;
    assert_eq!(
        two.notes.seen.lock().unwrap().first(),
        Some(&Seen::Refused(1))
    );
    *one.notes.payload.lock().unwrap() = "friend";
    two.notes.connected(1, 1).await;
}

#[tokio::test]
async fn messages_stay_in_order_and_requests_work_both_ways() {
    let one = node(1, &[]).await;
    let two = node(2, &[&one.address]).await;
    one.notes.connected(2, 1).await;
    two.notes.connected(1, 1).await;
    let sent: Vec<Bytes> = (0..2_000u32)
        .map(|number| Bytes::copy_from_slice(&number.to_le_bytes()))
        .collect();
    for message in &sent {
        let told = one.transport.tell(NodeId(2), COMMANDS, message.clone());
        assert_eq!(told, Ok(()));
    }
    let messages = |seen: &[Seen]| -> Vec<Bytes> {
        let messages = seen.iter().filter_map(|seen| match seen {
            Seen::Message(1, message) => Some(message.clone()),
            _ => None,
        });
        messages.collect()
    };
    two.notes.until(|seen| messages(seen).len() == 2_000).await;
    assert_eq!(messages(&two.notes.seen.lock().unwrap()), sent);
    let large = Bytes::from(vec![7; 9 << 20]);
    let answer = two
        .transport
        .request(NodeId(1), COMMANDS, large.clone(), TIMEOUT)
        .await;
    assert_eq!(answer, Ok(large));
    let refused = two
        .transport
        .request(NodeId(1), COMMANDS, text("no"), TIMEOUT)
        .await;
    let reason = "no".to_owned();
    let node = NodeId(1);
    assert_eq!(refused, Err(RequestError::Refused { node, reason }));
    let short = Duration::from_millis(1);
    let late = two
        .transport
        .request(NodeId(1), COMMANDS, text("never"), short)
        .await;
    assert_eq!(late, Err(RequestError::Timeout(NodeId(1))));
}

#[tokio::test]
async fn two_nodes_keep_one_connection_when_both_dial() {
    let (free, address) = listener("127.0.0.1:0").await;
    drop(free);
    let zero = node(0, &[&address]).await;
    let one = node_at(&address, 1, 1, &[&zero.address, &address]).await;
    zero.notes.connected(1, 1).await;
    one.notes.connected(0, 1).await;
    // After both sides have dialled, one connection remains, and both use it.
    for _ in 0..100 {
        let ask = || {
            one.transport
                .request(NodeId(0), COMMANDS, text("?"), TIMEOUT)
        };
        let answered = async {
            while ask().await.is_err() {
                tokio::task::yield_now().await;
            }
        };
        assert!(tokio::time::timeout(TIMEOUT, answered).await.is_ok());
    }
    assert_eq!(zero.transport.connected(), [NodeId(1)]);
    assert_eq!(one.transport.connected(), [NodeId(0)]);
}

#[tokio::test]
async fn restarted_node_reconnects_and_pending_requests_fail() {
    let one = node(1, &[]).await;
    let two = node(2, &[&one.address]).await;
    two.notes.connected(1, 1).await;
    let asked = two
        .transport
        .request(NodeId(1), COMMANDS, text("never"), TIMEOUT);
    let address = one.address.clone();
    drop(one);
    assert_eq!(asked.await, Err(RequestError::Lost(NodeId(1))));
    two.notes
        .until(|seen| seen.contains(&Seen::Disconnected(1)))
        .await;
    let gone = two.transport.tell(NodeId(1), COMMANDS, text("?"));
    assert_eq!(gone, Err(SendError::NotConnected(NodeId(1))));
    let again = node_at(&address, 1, 77, &[]).await;
    two.notes
        .until(|seen| seen.contains(&Seen::Connected(1, 77)))
        .await;
    again.notes.connected(2, 1).await;
}

#[tokio::test]
async fn abandoned_request_is_cancelled_at_the_other_node() {
    let one = node(1, &[]).await;
    let two = node(2, &[&one.address]).await;
    two.notes.connected(1, 1).await;
    let ask = |text| {
        let request = two.transport.request(NodeId(1), COMMANDS, text, TIMEOUT);
        tokio::spawn(request)
    };
    let asked = ask(text("never"));
    let served = || Arc::strong_count(&one.notes.served) - 1;
    let until = async |wanted| {
        while served() != wanted {
            tokio::task::yield_now().await;
        }
    };
    assert!(tokio::time::timeout(TIMEOUT, until(1)).await.is_ok());
    asked.abort();
    assert!(tokio::time::timeout(TIMEOUT, until(0)).await.is_ok());
    assert_eq!(ask(text("?")).await.unwrap(), Ok(text("?")));
}

/// Commands that wait for long must not delay consensus messages.
#[tokio::test]
async fn busy_channel_does_not_block_the_others() {
    let one = node(1, &[]).await;
    let two = node(2, &[&one.address]).await;
    two.notes.connected(1, 1).await;
    let ask = |channel, payload| two.transport.request(NodeId(1), channel, payload, TIMEOUT);
    let other = Channel::new(0);
    for unanswered in [Bytes::from(vec![0; LARGE]), text("never")] {
        let mut waiting = Vec::new();
        while ask(COMMANDS, text("?")).await.is_ok() {
            assert!(waiting.len() <= 4_096, "it serves any number");
            waiting.push(tokio::spawn(ask(COMMANDS, unanswered.clone())));
        }
        assert_eq!(ask(other, text("?")).await, Ok(text("?")));
        waiting.iter().for_each(tokio::task::JoinHandle::abort);
        let answered = async {
            while ask(COMMANDS, text("?")).await.is_err() {
                tokio::task::yield_now().await;
            }
        };
        assert!(tokio::time::timeout(TIMEOUT, answered).await.is_ok());
    }
}

/// The answer may carry activated jobs, which nobody else would get until their timeout.
#[tokio::test]
async fn served_request_is_answered_however_many_answers_wait() {
    let one = node(1, &[]).await;
    let two = node(2, &[&one.address]).await;
    two.notes.connected(1, 1).await;
    let ask = |_| {
        two.transport
            .request(NodeId(1), COMMANDS, text("much"), TIMEOUT)
    };
    let answers = futures::future::join_all((0..100).map(ask)).await;
    let is_refused = |answer: &&Result<_, _>| matches!(answer, Err(RequestError::Refused { .. }));
    let refused = answers.iter().filter(is_refused).count();
    let answered = answers.iter().flatten().count();
    assert_eq!(answered + refused, 100);
    assert!((64..100).contains(&answered), "{answered}");
}

#[tokio::test]
async fn gateway_connects_to_brokers_of_any_cluster_shape() {
    let one = node(1, &[]).await;
    let gateway = Identity {
        incarnation: [9; 16],
        shape: Shape::default(),
        ..identity(GATEWAY_MIN.0 + 7, 7, "")
    };
    let notes = Arc::new(Notes::default());
    let contacts = [one.address.clone()];
    let transport = Transport::start(
        skep_tls::Network::Tcp,
        gateway,
        skep_transport::Security::default(),
        None,
        &contacts,
        notes.clone(),
    )
    .unwrap();
    one.notes.connected(GATEWAY_MIN.0 + 7, 1).await;
    notes.connected(1, 1).await;
    let answer = transport.request(NodeId(1), COMMANDS, text("?"), TIMEOUT);
    assert_eq!(answer.await, Ok(text("?")));
}

#[tokio::test]
async fn a_silent_peer_costs_a_bounded_queue_and_is_given_up() {
    let one = node(1, &[]).await;
    // Completes the handshake, then neither reads nor writes.
    let mut peer = TcpStream::connect(&one.address).await.unwrap();
    peer.write_all(&hello_of(|_| {}).await).await.unwrap();
    one.notes.connected(2, 1).await;
    let chunk = Bytes::from(vec![0; 1 << 20]);
    let mut queued = 0;
    let refused = loop {
        match one.transport.tell(NodeId(2), COMMANDS, chunk.clone()) {
            Ok(()) => queued += 1,
            Err(error) => break error,
        }
    };
    assert_eq!(refused, SendError::Full(NodeId(2)));
    assert!(queued <= 64, "{queued} MiB are queued");
    one.notes
        .until(|seen| seen.contains(&Seen::Disconnected(2)))
        .await;
}

/// The first message of a node, recorded from one that dials.
async fn hello_of(change: impl FnOnce(&mut Identity)) -> Vec<u8> {
    let (dialled, there) = listener("127.0.0.1:0").await;
    let (own, address) = listener("127.0.0.1:0").await;
    let mut identity = identity(2, 2, &address);
    change(&mut identity);
    let notes = Arc::new(Notes::default());
    let _dialler = Transport::start(
        skep_tls::Network::Tcp,
        identity,
        skep_transport::Security::default(),
        Some(own.into()),
        &[there],
        notes,
    )
    .unwrap();
    let (mut stream, _) = dialled.accept().await.unwrap();
    let length = stream.read_u32_le().await.unwrap();
    let mut hello = vec![0; length as usize];
    stream.read_exact(&mut hello).await.unwrap();
    [&length.to_le_bytes()[..], &hello].concat()
}

/// Sends bytes to a node, and returns the received data when it closes the connection.
async fn answer_to(node: &Node, bytes: &[u8]) -> String {
    let mut peer = TcpStream::connect(&node.address).await.unwrap();
    peer.write_all(bytes).await.unwrap();
    peer.shutdown().await.unwrap();
    let mut answer = Vec::new();
    // An error ends the connection too.
    let ended = tokio::time::timeout(TIMEOUT, peer.read_to_end(&mut answer)).await;
    assert!(ended.is_ok(), "{bytes:?} was not refused");
    String::from_utf8_lossy(&answer).into_owned()
}

#[tokio::test]
async fn nonsense_ends_its_connection_and_nothing_else() {
    let one = node(1, &[]).await;
    let two = node(2, &[&one.address]).await;
    two.notes.connected(1, 1).await;
    let hello = hello_of(|identity| identity.node = NodeId(0)).await;
    let nonsense: [&[u8]; 6] = [
        b"GET / HTTP/1.1\r\n\r\n",
        &[0xff; 64],
        &[0, 0, 0, 0],
        &hello[..20],
        // This announces a frame of 4 GiB.
        &[&hello[..], &[0xff; 4]].concat(),
        &[&hello[..], &[14, 0, 0, 0], &[1; 14]].concat(),
    ];
    for bytes in nonsense {
        answer_to(&one, bytes).await;
    }
    let answer = two
        .transport
        .request(NodeId(1), COMMANDS, text("?"), TIMEOUT)
        .await;
    assert_eq!(answer, Ok(text("?")));
}

#[tokio::test]
async fn nodes_of_different_clusters_do_not_talk() {
    let one = node(1, &[]).await;
    type Change = fn(&mut Identity);
    let changes: [(Change, &str); 4] = [
        (
            |identity| identity.cluster = "wasps".to_owned(),
            "clusterName",
        ),
        (
            |identity| identity.incarnation = [9; 16],
            "restore the same there",
        ),
        (
            |identity| identity.shape.replication_factor = 1,
            "replicationFactor",
        ),
        (|identity| identity.node = NodeId(1), "nodeId"),
    ];
    for (change, reason) in changes {
        let answer = answer_to(&one, &hello_of(change).await).await;
        assert!(answer.contains(reason), "{answer}");
    }
    assert_eq!(*one.notes.seen.lock().unwrap(), []);
    assert!(
        !answer_to(&one, &hello_of(|_| {}).await)
            .await
            .contains("same")
    );
    one.notes.connected(2, 1).await;
}

#[tokio::test]
async fn connection_in_use_survives_dialling_from_the_other_side() {
    let one = node(1, &[]).await;
    let two = node(2, &[&one.address]).await;
    two.notes.connected(1, 1).await;
    let request = two
        .transport
        .request(NodeId(1), COMMANDS, text("never"), TIMEOUT);
    let asked = tokio::spawn(request);
    one.transport.learn(&two.address);
    // An address learned later is dialled later, so the connection to this node shows that the
    // other address was tried.
    let zero = node(0, &[]).await;
    one.transport.learn(&zero.address);
    one.notes.connected(0, 1).await;
    for _ in 0..100 {
        let answer = one
            .transport
            .request(NodeId(0), COMMANDS, text("?"), TIMEOUT);
        assert_eq!(answer.await, Ok(text("?")));
    }
    assert!(!asked.is_finished(), "{:?}", asked.await);
    let seen = one.notes.seen.lock().unwrap();
    assert!(!seen.contains(&Seen::Disconnected(2)), "{seen:?}");
}
