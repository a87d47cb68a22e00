//! The handshake: the first messages of a connection, in both directions.

use std::io;

use bytes::{BufMut, Bytes, BytesMut};
use skep_tls::{ALERT, CLIENT_HELLO};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::connection::{Connection, read_exactly};
use crate::hello::{HelloError, Identity, Mismatch};
use crate::limits::{HELLO_BYTES_MAX, INTRODUCTION_BYTES_MAX};
use crate::peers::Peers;
use crate::secret::{ClusterSecret, Side, challenge};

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
    #[error("{NO_SECRET}")]
    NoSecret,
    #[error(
        "the two nodes have different values of zeebe.broker.cluster.secret. To change it, first restart every node with OLD,NEW and then with NEW"
    )]
    OtherSecret,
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

const NO_SECRET: &str = "only one of the two nodes has zeebe.broker.cluster.secret: set it on all brokers and gateways. To introduce it node by node, also set zeebe.broker.cluster.trustNetwork=true until all have it";
const TOO_MANY: &str = "too many nodes are connected already";
/// Part of the protocol. Earlier releases would take a verdict of its own for damage.
const TAKEN: &str = "another node with this nodeId is connected";
const WELCOME: u8 = 0;
const CONNECTED: u8 = 1;
const REFUSED: u8 = 2;

/// The handshake of the dialling side: sends its identity, receives the peer's identity and its
/// decision. Also returns the peer's `payload`. The lane of a first connection is 0.
pub(crate) async fn dial<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    (own, lane): (&Identity, u8),
    secret: Option<&ClusterSecret>,
) -> Result<(Identity, Bytes), Refusal> {
    let ours = own.hello(None, secret.map(|_| challenge()).transpose()?, lane);
    put(stream, &ours).await?;
    let theirs = get(stream).await?;
    let (peer, has_secret, _) = Identity::decode(theirs.clone())?;
    match secret {
        Some(secret) if has_secret => {
            let hellos = [&ours[..], &theirs];
            put(stream, &secret.proofs(Side::Dialler, hellos)).await?;
            if !secret.accepts(Side::Listener, hellos, &get(stream).await?) {
                return Err(Refusal::OtherSecret);
            }
        }
        Some(secret) if secret.is_required => return Err(Refusal::NoSecret),
        _ => {}
    }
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
    secret: Option<&ClusterSecret>,
    peers: &Peers,
    payload: &[u8],
) -> Result<Connection, Refusal> {
    let (peer, lane) = authenticate(stream, own, secret).await?;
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
    let connection = Connection::lane(peer, dialled_by, lane);
    let is_wanted = match lane {
        0 => peers.wants(&connection),
        _ => peers.first_of(&connection).is_some(),
    };
    if !is_wanted {
        put(stream, &verdict(CONNECTED, "")).await?;
        return Err(Refusal::Connected(connection.peer));
    }
    assert!(payload.len() < HELLO_BYTES_MAX, "the payload is short");
    put(stream, &[&[WELCOME][..], payload].concat()).await?;
    Ok(connection)
}

/// Exchanges hellos and proofs with a dialler. That proves first, so that a stranger gets nothing
/// against which to test guesses.
async fn authenticate<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    own: &Identity,
    secret: Option<&ClusterSecret>,
) -> Result<(Identity, u8), Refusal> {
    let theirs = get(stream).await?;
    let (peer, has_secret, lane) = Identity::decode(theirs.clone())?;
    let ours = own.hello(Some(&peer), secret.map(|_| challenge()).transpose()?, 0);
    put(stream, &ours).await?;
    match secret {
        Some(secret) if has_secret => {
            let hellos = [&theirs[..], &ours];
            if !secret.accepts(Side::Dialler, hellos, &get(stream).await?) {
                put(stream, &[]).await?;
                return Err(Refusal::OtherSecret);
            }
            put(stream, &secret.proofs(Side::Listener, hellos)).await?;
        }
        Some(secret) if secret.is_required => {
            // The peer may have noticed another mismatch and have gone.
            let _ = put(stream, &verdict(REFUSED, NO_SECRET)).await;
            return Err(Refusal::NoSecret);
        }
        _ => {}
    }
    Ok((peer, lane))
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

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use skep_protocol::NodeId;

    use super::*;
    use crate::Shape;
    use crate::testkit::Nothing;

    fn identity(node: u32) -> Identity {
        Identity {
            node: NodeId(node),
            life: node.into(),
            cluster: "bees".to_owned(),
            incarnation: [0; 16],
            shape: Shape::default(),
            address: String::new(),
        }
    }

    /// Secrets separated by commas; a leading `?` makes them optional.
    fn secret(text: &str) -> Option<ClusterSecret> {
        let secrets = text.trim_start_matches('?').split(',');
        (!text.is_empty()).then(|| ClusterSecret::new(secrets, !text.starts_with('?')))
    }

    /// The outcomes for the dialler and for the listener, node 0.
    async fn meet(dialler: (u32, &str), listener: &str) -> [Result<(), Refusal>; 2] {
        let (mut near, mut far) = tokio::io::duplex(1 << 16);
        let dialling = async move {
            let secret = secret(dialler.1);
            dial(&mut near, (&identity(dialler.0), 0), secret.as_ref()).await
        };
        let accepting = async move {
            let peers = Peers::new(NodeId(0), Arc::new(Nothing));
            let secret = secret(listener);
            accept(&mut far, &identity(0), secret.as_ref(), &peers, &[]).await
        };
        let (dialled, accepted) = tokio::join!(dialling, accepting);
        [dialled.map(drop), accepted.map(drop)]
    }

    #[tokio::test]
    async fn neighbouring_steps_of_a_rotation_connect() {
        let steps = ["", "?a", "a", "a,b", "b"];
        for pair in steps.windows(2) {
            for (dialler, listener) in [(pair[0], pair[1]), (pair[1], pair[0])] {
                let outcomes = meet((1, dialler), listener).await;
                assert!(outcomes.iter().all(Result::is_ok), "{pair:?} {outcomes:?}");
            }
        }
    }

    #[tokio::test]
    async fn both_sides_require_the_secret_before_all_else() {
        // With the listener's own node id, a member would be taken for its twin.
        for node in [0, 1] {
            let [dialled, _] = meet((node, "a"), "").await;
            assert!(matches!(dialled, Err(Refusal::NoSecret)));
            let [_, accepted] = meet((node, ""), "a").await;
            assert!(matches!(accepted, Err(Refusal::NoSecret)));
            for outcome in meet((node, "?a"), "?b").await {
                assert!(matches!(outcome, Err(Refusal::OtherSecret)));
            }
        }
    }
}
