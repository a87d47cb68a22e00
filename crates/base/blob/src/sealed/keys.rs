//! The operator's keys, which encrypt the data keys.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};

use super::cipher::DataKey;
use super::ring::slot_path;

/// The operator's key: 32 random bytes.
#[derive(Clone)]
pub struct MasterKey(DataKey);

/// Names a key without telling anything about it.
pub type KeyId = String;

/// Why a text is no key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a key has 32 random bytes in Base64; make one with: openssl rand -base64 32")]
pub struct InvalidKey;

impl std::fmt::Debug for MasterKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "MasterKey({})", self.id())
    }
}

impl MasterKey {
    /// Reads a key in Base64 or hexadecimal digits.
    pub fn parse(text: &str) -> std::result::Result<MasterKey, InvalidKey> {
        let text = text.trim();
        let decoded = match text.len() {
            64 => HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok(),
            _ => BASE64_STANDARD.decode(text).ok(),
        };
        let bytes: [u8; 32] = decoded
            .and_then(|bytes| bytes.try_into().ok())
            .ok_or(InvalidKey)?;
        Ok(MasterKey(DataKey::new(bytes)))
    }

    /// Its id, which may be shown.
    pub fn id(&self) -> KeyId {
        let hash = blake3::derive_key("Skep backup store 2026: key id", self.0.bytes());
        HEXLOWER.encode(&hash[..8])
    }

    /// The key of the names in a store that begins with this key. It is derived, because brokers
    /// that start concurrently must agree on it. Version 1 also used it as the data key.
    pub(super) fn name_key(&self) -> DataKey {
        let key = blake3::derive_key("Skep backup store 2026: first data key", self.0.bytes());
        DataKey::new(key)
    }

    pub(super) fn wrap_key(&self, key: &DataKey) -> Bytes {
        self.0.seal_version_1(&slot_path(&self.id()), key.bytes())
    }

    pub(super) fn unwrap_key(&self, slot: &[u8]) -> Option<DataKey> {
        let plain = self.0.open(&slot_path(&self.id()), slot)?;
        Some(DataKey::new(plain[..].try_into().ok()?))
    }
}
