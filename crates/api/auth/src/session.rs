//! What a browser keeps of somebody who has signed in, so that the server need not remember it.
//!
//! It contains the `authorization` header that other clients send with each request, encrypted.
//! Whoever sends it back is checked as if that header had come.

use std::io::Read;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use flate2::Compression;
use flate2::read::{DeflateDecoder, DeflateEncoder};
use serde::{Deserialize, Serialize};

use crate::limits::{SESSION_BYTES_MAX, SESSION_BYTES_TARGET};
use crate::seal::Sealer;

/// For how long somebody stays signed in: a working day.
pub const SESSION_TIME: Duration = Duration::from_secs(8 * 60 * 60);

const PURPOSE: &str = "session";
const COMPRESSED: &str = "compressed session";

/// What the encrypted text says.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Session {
    /// The header that stands for it. Empty in a cookie that has room only for `refresh`.
    pub authorization: String,
    /// Gets a new token when the one in the header has expired.
    pub refresh: Option<String>,
    /// Its end, in seconds since 1970.
    pub until: u64,
    /// Under which id gateways cache the header that the cookie lacks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<u64>,
    /// Identifies the provider's session at a logout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id_token: Option<String>,
}

/// Seconds since 1970.
pub(crate) fn now() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |since| since.as_secs())
}

impl Session {
    /// One that begins now.
    pub fn new(authorization: String, refresh: Option<String>) -> Session {
        Session {
            authorization,
            refresh,
            until: now() + SESSION_TIME.as_secs(),
            id: None,
            id_token: None,
        }
    }

    /// Compresses a session only if it would be too large for a cookie.
    pub fn seal(&self, sealer: &Sealer) -> String {
        let plain = serde_json::to_vec(self).expect("texts and a number can be written");
        let sealed = sealer.seal(PURPOSE, &plain);
        if sealed.len() <= SESSION_BYTES_TARGET {
            return sealed;
        }
        let mut packed = Vec::new();
        let read = DeflateEncoder::new(&plain[..], Compression::best()).read_to_end(&mut packed);
        read.expect("it is read from memory");
        sealer.seal(COMPRESSED, &packed)
    }

    /// `None` if it is over, or was made with another key.
    pub fn open(sealer: &Sealer, sealed: &str) -> Option<Session> {
        let plain = sealer.open(PURPOSE, sealed).or_else(|| {
            let (packed, mut plain) = (sealer.open(COMPRESSED, sealed)?, Vec::new());
            let mut reader = DeflateDecoder::new(&packed[..]).take(SESSION_BYTES_MAX);
            reader.read_to_end(&mut plain).ok().map(|_| plain)
        })?;
        let session: Session = serde_json::from_slice(&plain).ok()?;
        (session.until > now()).then_some(session)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_ends() {
        let sealer = Sealer::random();
        let mut session = Session::new("Basic YTpi".to_owned(), None);
        let opened = Session::open(&sealer, &session.seal(&sealer)).unwrap();
        assert_eq!(opened.authorization, "Basic YTpi");
        session.until = now();
        assert!(Session::open(&sealer, &session.seal(&sealer)).is_none());
    }
}
