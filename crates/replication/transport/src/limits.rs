//! Limits of the transport, each with its reason.

use std::time::Duration;

use skep_system::rate::Rate;
use skep_tls::HANDSHAKE_TURN;

/// Largest payload of a frame: the largest log entry (60 MiB, the largest batch) with the entries
/// before it, and some room.
pub const PAYLOAD_BYTES_MAX: usize = 62 << 20;

/// Bytes queued for one node on one channel. Enough for a burst of large batches; a node that is
/// further behind needs everything again anyway.
pub const OUTBOX_BYTES_MAX: usize = 64 << 20;

/// Answers are queued beyond that, because their requests were executed. From this size on, the
/// node's further requests are refused instead.
pub const UNREAD_BYTES_MAX: usize = 4 * OUTBOX_BYTES_MAX;

/// Frames queued for one node on one channel: limits the cost of many empty ones.
pub const OUTBOX_FRAMES_MAX: usize = 16_384;

/// Requests to one node on one channel that wait for an answer.
pub const REQUESTS_WAITING_MAX: usize = 4_096;

/// Requests of one node on one channel being served: as many as the node may wait for. Further ones
/// are refused, which limits the cost of a peer that sends requests without end.
pub const REQUESTS_SERVED_MAX: usize = REQUESTS_WAITING_MAX;

/// Total size of the requests of one node on one channel being served.
pub const SERVED_BYTES_MAX: usize = 64 << 20;

/// Largest handshake message: how much an unknown peer can make this node read.
pub const HELLO_BYTES_MAX: usize = 2_048;

/// Size of the introduction to a refused broker, which has about 100 bytes for each partition.
pub const INTRODUCTION_BYTES_MAX: usize = 1 << 20;

/// Longest text in a handshake message.
pub const HELLO_TEXT_BYTES_MAX: usize = 255;

/// Connections with an unfinished handshake. It is more than one address can open before the first
/// of them may be dropped.
pub const HANDSHAKES_MAX: usize = 512;

/// New connections of one address: a burst, and a rate per second. Even if all nodes share one
/// address and are refused at every regular attempt, none is closed because of this limit.
pub const NEW_CONNECTIONS: Rate = Rate::new(
    NEW_CONNECTIONS_PER_SECOND as u32,
    NEW_CONNECTIONS_AT_ONCE as u32,
);
const NEW_CONNECTIONS_PER_SECOND: usize = 400;
const NEW_CONNECTIONS_AT_ONCE: usize = 2_000;

/// Connected nodes: the brokers of the largest cluster, and standalone gateways, whose number is
/// not configured.
pub const PEERS_MAX: usize = 64 + 256;

/// Further connections to one node. Each has its own queues, within the limits above.
pub const LANES_MAX: u8 = 8;

/// Different reasons for refusing connections that are logged, since refused peers keep trying.
pub const REFUSALS_SAID_MAX: usize = 100;

/// Timeout for connecting and the handshake.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// A connection sends a keep-alive after each such interval in which it has sent nothing else.
pub const PING_INTERVAL: Duration = Duration::from_millis(500);

/// A connection on which nothing arrived for this long is closed: the node or the network has
/// failed.
pub const SILENCE_MAX: Duration = Duration::from_secs(3);

/// A link is unstable if it has broken this often within that period: more often than one outage or
/// one pause of a process explains.
pub const BREAKS_MIN: usize = 3;
/// See [`BREAKS_MIN`].
pub const BREAKS_PERIOD: Duration = Duration::from_secs(30);
/// How long after the last break that holds: longer than a bad link needs to break again.
pub const BREAKS_REPORTED: Duration = Duration::from_secs(15);

/// First pause before a node is dialled again; it doubles up to [`REDIAL_MAX`]. So a restarted node
/// is found soon, and an absent one costs little.
pub const REDIAL_MIN: Duration = Duration::from_millis(50);
/// Longest pause before a node is dialled again.
pub const REDIAL_MAX: Duration = Duration::from_secs(1);

/// Addresses to dial: configured ones, and those learned from other nodes.
pub const ADDRESSES_MAX: usize = 256;

/// Memory allocated at once for an announced frame; the rest is allocated as the bytes arrive.
pub const READ_STEP: usize = 64 << 10;

/// Bytes of frames that are collected for one write. A larger frame is neither copied nor written
/// by its sender, which it would delay for longer than a wake-up takes.
pub const WRITE_STEP: usize = 64 << 10;

const _: () = assert!(PAYLOAD_BYTES_MAX < OUTBOX_BYTES_MAX && PAYLOAD_BYTES_MAX < SERVED_BYTES_MAX);
const _: () = assert!(PING_INTERVAL.as_millis() * 2 * 3 <= SILENCE_MAX.as_millis());
const _: () = assert!(HELLO_TEXT_BYTES_MAX * 2 + 64 < HELLO_BYTES_MAX);
const _: () = assert!(
    NEW_CONNECTIONS_PER_SECOND * (HANDSHAKE_TURN.as_millis() as usize) < HANDSHAKES_MAX * 1_000
);
const _: () =
    assert!(PEERS_MAX * 1_000 < NEW_CONNECTIONS_PER_SECOND * REDIAL_MAX.as_millis() as usize);
