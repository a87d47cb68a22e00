//! Proof of membership by a shared secret: challenge and response with HMAC-SHA256.
//!
//! **Invariant**: a proof covers both hellos, each with a random challenge, and the side that makes
//! it. So it can be neither replayed nor reflected.
//!
//! **Absent on purpose**: protection of the frames that follow, which needs TLS.

use ring::hmac::{self, HMAC_SHA256, Key};
use ring::rand::{SystemRandom, generate};

/// The random bytes in a hello.
pub(crate) type Challenge = [u8; 32];

const PROOF_BYTES: usize = 32;

/// The side of a connection that makes a proof.
#[derive(Clone, Copy)]
pub(crate) enum Side {
    Dialler = 1,
    Listener = 2,
}

/// The secrets of a node. Two nodes connect if they have one in common, which permits a rotation.
#[derive(Clone)]
pub struct ClusterSecret {
    keys: Vec<Key>,
    pub(crate) is_required: bool,
}

impl ClusterSecret {
    /// Unless it `is_required`, peers without any secret are accepted too.
    pub fn new<'a>(secrets: impl IntoIterator<Item = &'a str>, is_required: bool) -> ClusterSecret {
        let key = |secret: &str| Key::new(HMAC_SHA256, secret.as_bytes());
        ClusterSecret {
            keys: secrets.into_iter().map(key).collect(),
            is_required,
        }
    }

    /// One proof for each secret. `hellos` are the dialler's and the listener's.
    pub(crate) fn proofs(&self, side: Side, hellos: [&[u8]; 2]) -> Vec<u8> {
        let message = message(side, hellos);
        let mut proofs = Vec::new();
        for key in &self.keys {
            proofs.extend_from_slice(hmac::sign(key, &message).as_ref());
        }
        proofs
    }

    /// Whether one of the peer's proofs was made with one of these secrets.
    pub(crate) fn accepts(&self, side: Side, hellos: [&[u8]; 2], proofs: &[u8]) -> bool {
        let message = message(side, hellos);
        let is_valid =
            |proof| (self.keys.iter()).any(|key| hmac::verify(key, &message, proof).is_ok());
        proofs.chunks(PROOF_BYTES).any(is_valid)
    }
}

pub(crate) fn challenge() -> std::io::Result<Challenge> {
    let random = generate(&SystemRandom::new());
    let random = random.map_err(|_| std::io::Error::other("the system gives no random numbers"))?;
    Ok(random.expose())
}

fn message(side: Side, [dialler, listener]: [&[u8]; 2]) -> Vec<u8> {
    let length = (dialler.len() as u32).to_le_bytes();
    [&b"SKEPAUTH"[..], &[side as u8], &length, dialler, listener].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proof_holds_only_for_its_secret_side_and_hellos() {
        let secret = ClusterSecret::new(["old", "new"], true);
        let hellos = [&b"ab"[..], b"c"];
        let proofs = ClusterSecret::new(["new"], true).proofs(Side::Dialler, hellos);
        assert!(secret.accepts(Side::Dialler, hellos, &proofs));
        assert!(!secret.accepts(Side::Listener, hellos, &proofs));
        assert!(!secret.accepts(Side::Dialler, [b"a", b"bc"], &proofs));
        assert!(!secret.accepts(Side::Dialler, hellos, &proofs[..31]));
        assert!(!secret.accepts(Side::Dialler, hellos, &[]));
        assert!(!ClusterSecret::new(["old"], true).accepts(Side::Dialler, hellos, &proofs));
    }
}
