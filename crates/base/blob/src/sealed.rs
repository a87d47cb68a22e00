//! A store whose objects are encrypted before they leave this process. Described in
//! `docs/internals/formats/sealed-object.md`.
//!
//! Everything lies below `sealed/`, apart from what was stored there without a key. Each object is
//! encrypted with a key of its own, which follows from a data key and a random salt. Whoever
//! changes an object, or puts another one in its place, is noticed. Names of chunks, which are hashes
//! of their content, are encrypted too.
//!
//! The data keys are random and stored beside the objects, encrypted with the operator's keys. So
//! keys can be rotated without uploading anything else.
//!
//! # Invariants
//! - An object that was not written with one of the store's data keys is never returned.
//! - The same name always has the same encrypted form, so that `put_if_absent` keeps its meaning.
//! - Only a write creates or changes key objects.

mod cache;
mod cipher;
mod keys;
mod names;
mod ring;
mod rings;
mod rotation;

use std::ops::Range;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};

use crate::ordered::{Listing, sorted};
use crate::{BlobError, BlobErrorKind, BlobMeta, BlobRef, BlobStore, PutOutcome, Result, Version};
use cache::KeyCache;
use cipher::{OVERHEAD, key_id_of};
use rings::Unlocked;

pub use keys::{InvalidKey, KeyId, MasterKey};
pub(crate) use rings::any_sealed_object;
pub use rotation::{add_key, has_derived_data_key, key_ids, remove_key, rotate_data_key};

/// The prefix of the encryption settings, for messages.
pub(crate) const SETTING: &str = "zeebe.broker.data.backup.encryption";

/// Directory of everything that is encrypted.
pub const SEALED: &str = "sealed";

/// A longer object is none of ours: it limits the memory that a forged one can take.
const OBJECT_BYTES_MAX: u64 = 512 * 1024 * 1024;

/// A store with encrypted objects and names.
#[derive(Debug)]
pub struct SealedStore {
    store: BlobRef,
    /// Read with the first call, so that a store that cannot be reached does not end the broker.
    keys: Arc<KeyCache>,
    creates_keys: bool,
}

impl SealedStore {
    /// Encrypts what goes into `store`. The first write to a new store creates its key ring.
    pub fn new(store: BlobRef, master: MasterKey) -> SealedStore {
        let keys = Arc::new(KeyCache::new(Arc::clone(&store), master));
        SealedStore {
            store,
            keys,
            creates_keys: true,
        }
    }

    /// Like [`SealedStore::new`], but refuses to write to a store that is not encrypted yet.
    pub fn existing(store: BlobRef, master: MasterKey) -> SealedStore {
        SealedStore {
            creates_keys: false,
            ..SealedStore::new(store, master)
        }
    }

    /// Reads and repairs the key ring. Fails if the configured key may no longer write.
    pub async fn refresh_keys(&self) -> Result<()> {
        self.keys.refresh().await.map(drop)
    }

    /// Replaces a derived data key with a random one, and returns whether it did. Earlier releases
    /// cannot use the store afterwards. Refused if the store has other keys than the configured one.
    pub async fn upgrade_keys(&self) -> Result<bool> {
        let derived = has_derived_data_key(&*self.store).await?;
        if derived {
            rotate_data_key(&*self.store, &self.keys.master, &[], &[]).await?;
        }
        Ok(derived)
    }

    /// The store below the encryption.
    pub fn underlying(&self) -> &dyn BlobStore {
        &*self.store
    }

    fn error(&self, kind: BlobErrorKind, path: &str, detail: &str) -> BlobError {
        BlobError::new(kind, &self.location(), path, detail)
    }

    /// The store's form of a path to read.
    async fn hidden(&self, path: &str) -> Result<String> {
        match self.keys.for_reading(None).await? {
            Some(unlocked) => Ok(hide(&unlocked, path)),
            None => Err(self.error(BlobErrorKind::NotFound, path, "")),
        }
    }

    async fn open(&self, path: &str, sealed: &[u8]) -> Result<Bytes> {
        let Some(unlocked) = self.keys.for_reading(key_id_of(sealed)).await? else {
            let detail = "its data key is not in the key ring; restore the newest objects of sealed-keys/ from a copy or from their earlier versions";
            return Err(self.error(BlobErrorKind::Other, path, detail));
        };
        unlocked.keys.open(path, sealed).ok_or_else(|| {
            let detail = "it was changed, or was not written with the key of this store";
            self.error(BlobErrorKind::Damaged, path, detail)
        })
    }

    /// The store's form of a path to write, and of its content.
    async fn seal(&self, path: &str, plain: &[u8]) -> Result<(String, Bytes)> {
        if !self.creates_keys && self.keys.for_reading(None).await?.is_none() {
            let detail = "an encryption key is configured, but the store has no encrypted backups";
            return Err(self.error(BlobErrorKind::Refused, path, detail));
        }
        let unlocked = self.keys.for_writing().await?;
        Ok((hide(&unlocked, path), unlocked.keys.seal(path, plain)))
    }

    fn listing(&self, prefix: &str, after: Option<String>) -> Listing {
        let (store, keys, prefix) = (self.store.clone(), self.keys.clone(), prefix.to_owned());
        let listed = async move {
            let Some(unlocked) = keys.for_reading(None).await? else {
                return Ok::<Listing, BlobError>(stream::empty().boxed());
            };
            let below = match prefix.as_str() {
                "" => SEALED.to_owned(),
                prefix => hide(&unlocked, prefix),
            };
            let listing = match after {
                Some(after) => store.list_after(&below, &after),
                None => store.list(&below),
            };
            let listing = listing.map_ok(move |meta| {
                let path = names::show(&unlocked.keys.names, relative(&meta.path));
                shown(meta, path)
            });
            Ok(listing.boxed())
        };
        stream::once(listed).try_flatten().boxed()
    }
}

/// Whether the store has a data key yet; fails if `master` cannot write with it. Writes nothing.
pub(crate) async fn has_data_key(store: &dyn BlobStore, master: &MasterKey) -> Result<bool> {
    let (_, unlocked) = rings::load(store, master).await?;
    unlocked.map_or(Ok(false), |unlocked| unlocked.ring.map(|_| true))
}

fn hide(unlocked: &Unlocked, path: &str) -> String {
    format!("{SEALED}/{}", names::hide(&unlocked.keys.names, path))
}

fn relative(stored: &str) -> &str {
    stored
        .strip_prefix(SEALED)
        .unwrap_or_default()
        .trim_start_matches('/')
}

/// Says which object is meant, as the caller knows it.
fn named(path: &str) -> impl Fn(BlobError) -> BlobError {
    move |error| error.about(path)
}

fn shown(meta: BlobMeta, path: String) -> BlobMeta {
    BlobMeta {
        path,
        size: meta.size.saturating_sub(OVERHEAD as u64),
        ..meta
    }
}

#[async_trait]
impl BlobStore for SealedStore {
    fn location(&self) -> String {
        self.store.location()
    }

    async fn get(&self, path: &str) -> Result<Bytes> {
        let hidden = self.hidden(path).await?;
        let sealed = self.store.get_range(&hidden, 0..OBJECT_BYTES_MAX);
        self.open(path, &sealed.await.map_err(named(path))?).await
    }

    async fn get_range(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        // Only the whole object can be checked.
        let whole = self.get(path).await?;
        let place = |at: u64| usize::try_from(at).map_or(whole.len(), |at| at.min(whole.len()));
        let (start, end) = (place(range.start), place(range.end));
        Ok(whole.slice(start..end.max(start)))
    }

    async fn head(&self, path: &str) -> Result<BlobMeta> {
        let hidden = self.hidden(path).await?;
        let meta = self.store.head(&hidden).await.map_err(named(path))?;
        Ok(shown(meta, path.to_owned()))
    }

    async fn put(&self, path: &str, bytes: Bytes) -> Result<()> {
        let (hidden, sealed) = self.seal(path, &bytes).await?;
        let put = self.store.put(&hidden, sealed);
        put.await.map_err(named(path))
    }

    async fn put_if_absent(&self, path: &str, bytes: Bytes) -> Result<PutOutcome> {
        let (hidden, sealed) = self.seal(path, &bytes).await?;
        let put = self.store.put_if_absent(&hidden, sealed);
        put.await.map_err(named(path))
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        let hidden = self.hidden(path).await?;
        let read = self.store.get_versioned(&hidden).await;
        let (sealed, version) = read.map_err(named(path))?;
        Ok((self.open(path, &sealed).await?, version))
    }

    async fn put_if_match(&self, path: &str, bytes: Bytes, version: &Version) -> Result<()> {
        let (hidden, sealed) = self.seal(path, &bytes).await?;
        let put = self.store.put_if_match(&hidden, sealed, version);
        put.await.map_err(named(path))
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.listing(prefix, None)
    }

    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        match names::keeps_order(prefix) {
            true => self.listing(prefix, Some(format!("{SEALED}/{after}"))),
            false => sorted(self.list(prefix), self.location(), after.to_owned()),
        }
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        let Some(unlocked) = self.keys.for_reading(None).await? else {
            return Ok(());
        };
        let hidden: Vec<String> = paths.iter().map(|path| hide(&unlocked, path)).collect();
        self.store.delete(&hidden).await
    }

    fn sealed(&self) -> Option<&SealedStore> {
        Some(self)
    }

    fn deletes(&self) -> bool {
        self.store.deletes()
    }
}

#[cfg(test)]
mod tests;
