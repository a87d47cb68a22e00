//! The operator's keys, and the data key that each of them opens.
//!
//! `sealed-keys/{id}` has the data key, encrypted with the operator's key of that id. A store has one
//! such document for each key that may be used.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;

use super::cipher::DataKey;
use crate::{BlobError, BlobErrorKind, BlobStore, Result, list_sorted};

const KEYS: &str = "sealed-keys";
/// Keys that a store can have at the same time.
const KEYS_MAX: usize = 100;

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
            64 => decode_hexadecimal(text),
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
        hash[..8].iter().map(|byte| format!("{byte:02x}")).collect()
    }

    /// The data key of a store that this key is the first one of. Brokers that begin at the same time
    /// must not make different ones.
    fn first_data_key(&self) -> DataKey {
        let key = blake3::derive_key("Skep backup store 2026: first data key", self.0.bytes());
        DataKey::new(key)
    }

    fn path(&self) -> String {
        format!("{KEYS}/{}", self.id())
    }
}

fn decode_hexadecimal(text: &str) -> Option<Vec<u8>> {
    let pairs = text.as_bytes().chunks(2);
    let pairs = pairs.map(|pair| std::str::from_utf8(pair).ok());
    pairs
        .map(|pair| u8::from_str_radix(pair?, 16).ok())
        .collect()
}

/// The data key of a store. The first one to use a store makes it.
pub async fn data_key(store: &dyn BlobStore, master: &MasterKey) -> Result<DataKey> {
    if let Some(key) = stored_data_key(store, master).await? {
        return Ok(key);
    }
    let (path, key) = (master.path(), master.first_data_key());
    store.put(&path, master.0.seal(&path, key.bytes())).await?;
    Ok(key)
}

/// Whether the store has a data key yet; fails if `master` does not open it. Writes nothing.
pub async fn has_data_key(store: &dyn BlobStore, master: &MasterKey) -> Result<bool> {
    Ok(stored_data_key(store, master).await?.is_some())
}

async fn stored_data_key(store: &dyn BlobStore, master: &MasterKey) -> Result<Option<DataKey>> {
    let path = master.path();
    match store.get(&path).await {
        Ok(sealed) => return open(store, master, &path, &sealed).map(Some),
        Err(error) if error.kind() == BlobErrorKind::NotFound => {}
        Err(error) => return Err(error),
    }
    let others = key_ids(store).await?;
    if others.contains(&master.id()) {
        // Another broker has stored it meanwhile.
        return open(store, master, &path, &store.get(&path).await?).map(Some);
    }
    if !others.is_empty() {
        let detail = format!(
            "the backups there are encrypted with the key {}, and the configured one is {}; \
             set zeebe.broker.data.backup.encryption to the right key",
            others.join(" or "),
            master.id()
        );
        let error = BlobError::new(BlobErrorKind::WrongKey, &store.location(), &path, detail);
        return Err(error.of_configuration());
    }
    Ok(None)
}

fn open(store: &dyn BlobStore, master: &MasterKey, path: &str, sealed: &[u8]) -> Result<DataKey> {
    let opened = master.0.open(path, sealed);
    let bytes = opened.and_then(|plain: Bytes| <[u8; 32]>::try_from(&plain[..]).ok());
    bytes.map(DataKey::new).ok_or_else(|| {
        let detail = "it is damaged; restore it from a copy or an earlier version of the object";
        BlobError::new(BlobErrorKind::Other, &store.location(), path, detail)
    })
}

/// The ids of all keys that open the backups of a store.
pub async fn key_ids(store: &dyn BlobStore) -> Result<Vec<KeyId>> {
    let listed = list_sorted(store, KEYS, KEYS_MAX).await?;
    let names = listed
        .iter()
        .filter_map(|meta| meta.path.rsplit('/').next());
    Ok(names.map(str::to_owned).collect())
}

/// Refuses a store with encrypted backups, which seems empty to whoever has no key.
pub async fn refuse_if_sealed(store: &dyn BlobStore) -> Result<()> {
    let ids = key_ids(store).await?;
    if ids.is_empty() {
        return Ok(());
    }
    let detail = format!(
        "they are encrypted with the key {}, and none is configured; set \
         zeebe.broker.data.backup.encryption.keyFile",
        ids.join(" or ")
    );
    let error = BlobError::new(BlobErrorKind::WrongKey, &store.location(), KEYS, detail);
    Err(error.of_configuration())
}

/// Lets a second key open the backups of a store.
pub async fn add_key(store: &dyn BlobStore, known: &MasterKey, new: &MasterKey) -> Result<()> {
    let path = known.path();
    let key = open(store, known, &path, &store.get(&path).await?)?;
    let path = new.path();
    store.put(&path, new.0.seal(&path, key.bytes())).await
}

/// Makes a key useless for the backups of a store. `kept` must open them, so that never the last
/// key goes.
pub async fn remove_key(store: &dyn BlobStore, kept: &MasterKey, removed: &KeyId) -> Result<()> {
    let path = kept.path();
    open(store, kept, &path, &store.get(&path).await?)?;
    if *removed == kept.id() {
        let detail = "the configured key cannot remove itself; configure the new key first";
        return Err(BlobError::new(
            BlobErrorKind::Other,
            &store.location(),
            &path,
            detail,
        ));
    }
    store.delete(&[format!("{KEYS}/{removed}")]).await
}
