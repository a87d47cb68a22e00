//! The handshake: the first messages of a connection, in both directions.

use std::io;

use bytes::{BufMut, Bytes, BytesMut};
use skep_tls::{ALERT, CLIENT_HELLO};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::connection::{Connection, read_exactly};
use crate::hello::{HelloError, Identity, Mismatch};
use crate::limits::{HELLO_BYTES_MAX, INTRODUCTION_BYTES_MAX};
use crate::peers::Peers;

/// Why no connection was established.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("{0}")]
    Io(io::Error),
    #[error("{0}")]
    Tls(String),
    #[error("{0}")]
    Hello(#[from] HelloError),
    /// The peer, with this identity, does not belong to the cluster.
    #[error("{0}")]
    Mismatch(Mismatch, Identity),
    #[error("its handshake took too long")]
    Slow,
    /// Not a failure: the other connection stays in use.
    #[error("there is a connection already")]
    Connected(Identity),
    #[error("{TOO_MANY}")]
    TooMany,
    #[error("it refuses: {0}")]
    Refused(String),
    #[error("{0}")]
    Expelled(String),
}

impl From<io::Error> for Refusal {
    fn from(error: io::Error) -> Refusal {
        // The first read may return a TLS alert although the handshake looked successful on this
        // side.
        match skep_tls::explain(&error) {
            Some(reason) => Refusal::Tls(reason),
            None => Refusal::Io(error),
        }
    }
}

impl Refusal {
    /// Whether the dialled side follows this refusal with its introduction.
    pub fn is_introduced(&self) -> bool {
        matches!(
            self,
            Refusal::Mismatch(Mismatch::Incarnation { .. } | Mismatch::Role(_), _)
        )
    }
}

const TOO_MANY: &str = "too many nodes are connected already";
/// Part of the protocol. Earlier releases would take a verdict of its own for damage.
const TAKEN: &str = "another node with this nodeId is connected";
const WELCOME: u8 = 0;
const CONNECTED: u8 = 1;
const REFUSED: u8 = 2;

/// The handshake of the dialling side: sends its identity, receives the peer's identity and its
/// decision. Also returns the peer's `payload`.
pub(crate) async fn dial<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    own: &Identity,
) -> Result<(Identity, Bytes), Refusal> {
    put(stream, &own.hello(None)).await?;
    let peer = Identity::decode(get(stream).await?)?;
    if let Err(mismatch) = own.check(&peer) {
        return Err(Refusal::Mismatch(mismatch, peer));
    }
    let verdict = get(stream).await?;
    match verdict.first() {
        Some(&WELCOME) => Ok((peer, verdict.slice(1..))),
        Some(&CONNECTED) => Err(Refusal::Connected(peer)),
        Some(&REFUSED) if verdict[1..] == *TAKEN.as_bytes() => {
            Err(Refusal::Mismatch(Mismatch::Taken(own.node), peer))
        }
        Some(&REFUSED) => Err(Refusal::Refused(
            String::from_utf8_lossy(&verdict[1..]).into_owned(),
        )),
        _ => Err(HelloError::Damaged.into()),
    }
}

/// The handshake of the dialled side. Returns the connection, which is not yet registered among the
/// peers. An accepted node receives `payload`.
pub(crate) async fn accept<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    own: &Identity,
    peers: &Peers,
    payload: &[u8],
) -> Result<Connection, Refusal> {
    let peer = Identity::decode(get(stream).await?)?;
    put(stream, &own.hello(Some(&peer))).await?;
    if let Err(mismatch) = own.check(&peer) {
        // Phrased from the peer's point of view: its own values are the other's to this node.
        let reason = peer.check(own).err().unwrap_or(mismatch.clone());
        // The peer may have noticed the mismatch itself and have gone.
        let _ = put(stream, &verdict(REFUSED, &reason.to_string())).await;
        return Err(Refusal::Mismatch(mismatch, peer));
    }
    if let Some(reason) = peers.expulsion(&peer) {
        put(stream, &verdict(REFUSED, &reason)).await?;
        return Err(Refusal::Expelled(reason));
    }
    if peers.is_taken(&peer) {
        put(stream, &verdict(REFUSED, TAKEN)).await?;
        return Err(Refusal::Mismatch(Mismatch::SameNode(peer.node), peer));
    }
    if peers.is_full_for(peer.node) {
        put(stream, &verdict(REFUSED, TOO_MANY)).await?;
        return Err(Refusal::TooMany);
    }
    let dialled_by = peer.node;
    let connection = Connection::new(peer, dialled_by);
    if !peers.wants(&connection) {
        put(stream, &verdict(CONNECTED, "")).await?;
        return Err(Refusal::Connected(connection.peer));
    }
    assert!(payload.len() < HELLO_BYTES_MAX, "the payload is short");
    put(stream, &[&[WELCOME][..], payload].concat()).await?;
    Ok(connection)
}

/// Reads the verdict and the introduction after such a refusal. Earlier releases send none.
pub(crate) async fn introduction(stream: &mut (impl AsyncRead + Unpin)) -> Option<Bytes> {
    get(stream).await.ok()?;
    match stream.read_u32_le().await.ok()? as usize {
        length @ ..=INTRODUCTION_BYTES_MAX => read_exactly(stream, length).await.ok(),
        _ => None,
    }
}

fn verdict(code: u8, text: &str) -> Bytes {
    let mut out = BytesMut::new();
    out.put_u8(code);
    // The texts contain names of at most 255 bytes each.
    let cut = text.floor_char_boundary(HELLO_BYTES_MAX - 1);
    out.put_slice(&text.as_bytes()[..cut]);
    out.freeze()
}

pub(crate) async fn put(stream: &mut (impl AsyncWrite + Unpin), message: &[u8]) -> io::Result<()> {
    let length = u32::try_from(message.len()).expect("handshake messages are small");
    stream.write_u32_le(length).await?;
    stream.write_all(message).await?;
    stream.flush().await
}

async fn get(stream: &mut (impl AsyncRead + Unpin)) -> Result<Bytes, Refusal> {
    let mut length = [0; 4];
    stream.read_exact(&mut length).await?;
    match u32::from_le_bytes(length) as usize {
        length if length <= HELLO_BYTES_MAX => Ok(read_exactly(stream, length).await?),
        _ if length.starts_with(&ALERT) || length.starts_with(&CLIENT_HELLO) => {
            Err(HelloError::Tls.into())
        }
        _ => Err(HelloError::Magic.into()),
    }
}
