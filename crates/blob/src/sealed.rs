//! A store whose objects are encrypted before they leave this process. Described in
//! `docs/internals/formats/sealed-object.md`.
//!
//! Everything lies below `sealed/`, apart from what was stored there without a key. Each object is
//! encrypted with a key of its own, which follows from the store's data key and a random salt. Whoever
//! changes an object, or puts another one in its place, is noticed. Names of chunks, which are hashes
//! of their content, are encrypted too.
//!
//! The data key is stored beside the objects, encrypted with the operator's key. So the operator's
//! key can be changed without uploading anything else.
//!
//! # Invariants
//! - An object that was not written with the data key is never returned.
//! - The same name always has the same encrypted form, so that `put_if_absent` keeps its meaning.

mod cipher;
mod keys;
mod names;

use std::ops::Range;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::{BoxStream, StreamExt, TryStreamExt};
use skep_governor::step_aside;
use tokio::sync::OnceCell;

use crate::{BlobError, BlobErrorKind, BlobMeta, BlobRef, BlobStore, PutOutcome, Result, Version};
use cipher::{DataKey, OVERHEAD};

pub(crate) use keys::has_data_key;
pub use keys::{InvalidKey, KeyId, MasterKey, add_key, key_ids, refuse_if_sealed, remove_key};

/// Directory of everything that is encrypted.
pub(crate) const SEALED: &str = "sealed";

/// A longer object is none of ours: it limits the memory that a forged one can take.
const OBJECT_BYTES_MAX: u64 = 512 * 1024 * 1024;

/// A store with encrypted objects and names.
#[derive(Debug)]
pub struct SealedStore {
    store: BlobRef,
    master: MasterKey,
    /// Read with the first call, so that a store that cannot be reached does not end the broker.
    data_key: OnceCell<DataKey>,
}

impl SealedStore {
    /// Encrypts what goes into `store`.
    pub fn new(store: BlobRef, master: MasterKey) -> SealedStore {
        SealedStore {
            store,
            master,
            data_key: OnceCell::new(),
        }
    }

    async fn key(&self) -> Result<&DataKey> {
        let read = || keys::data_key(&*self.store, &self.master);
        self.data_key.get_or_try_init(read).await
    }

    /// The store's form of a path.
    async fn hidden(&self, path: &str) -> Result<(&DataKey, String)> {
        let key = self.key().await?;
        Ok((key, format!("{SEALED}/{}", names::hide(key, path))))
    }

    fn open(&self, key: &DataKey, path: &str, sealed: &[u8]) -> Result<Bytes> {
        step_aside(|| key.open(path, sealed)).ok_or_else(|| {
            let detail = "it was changed, or was not written with the key of this store";
            BlobError::new(BlobErrorKind::Damaged, &self.location(), path, detail)
        })
    }
}

fn seal(key: &DataKey, path: &str, plain: &[u8]) -> Bytes {
    step_aside(|| key.seal(path, plain))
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
        let (key, hidden) = self.hidden(path).await?;
        let sealed = self.store.get_range(&hidden, 0..OBJECT_BYTES_MAX);
        self.open(key, path, &sealed.await.map_err(named(path))?)
    }

    async fn get_range(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        // Only the whole object can be checked.
        let whole = self.get(path).await?;
        let place = |at: u64| usize::try_from(at).map_or(whole.len(), |at| at.min(whole.len()));
        let (start, end) = (place(range.start), place(range.end));
        Ok(whole.slice(start..end.max(start)))
    }

    async fn head(&self, path: &str) -> Result<BlobMeta> {
        let (_, hidden) = self.hidden(path).await?;
        let meta = self.store.head(&hidden).await.map_err(named(path))?;
        Ok(shown(meta, path.to_owned()))
    }

    async fn put(&self, path: &str, bytes: Bytes) -> Result<()> {
        let (key, hidden) = self.hidden(path).await?;
        let put = self.store.put(&hidden, seal(key, path, &bytes));
        put.await.map_err(named(path))
    }

    async fn put_if_absent(&self, path: &str, bytes: Bytes) -> Result<PutOutcome> {
        let (key, hidden) = self.hidden(path).await?;
        let put = self.store.put_if_absent(&hidden, seal(key, path, &bytes));
        put.await.map_err(named(path))
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        let (key, hidden) = self.hidden(path).await?;
        let read = self.store.get_versioned(&hidden).await;
        let (sealed, version) = read.map_err(named(path))?;
        Ok((self.open(key, path, &sealed)?, version))
    }

    async fn put_if_match(&self, path: &str, bytes: Bytes, version: &Version) -> Result<()> {
        let (key, hidden) = self.hidden(path).await?;
        let sealed = seal(key, path, &bytes);
        let put = self.store.put_if_match(&hidden, sealed, version);
        put.await.map_err(named(path))
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        // The stream outlives this store, so it reads the key itself.
        let (store, master, known) = (
            self.store.clone(),
            self.master.clone(),
            self.data_key.get().cloned(),
        );
        let prefix = prefix.to_owned();
        let listed = async move {
            let key = match known {
                Some(key) => key,
                None => keys::data_key(&*store, &master).await?,
            };
            let below = match names::hide(&key, &prefix) {
                below if below.is_empty() => SEALED.to_owned(),
                below => format!("{SEALED}/{below}"),
            };
            Ok(store.list(&below).map(move |meta| {
                let meta = meta?;
                let hidden = meta.path.strip_prefix(SEALED).unwrap_or_default();
                let path = names::show(&key, hidden.trim_start_matches('/'));
                Ok(shown(meta, path))
            }))
        };
        futures::stream::once(listed)
            .map(|listing| match listing {
                Ok(listing) => listing.boxed(),
                Err(error) => futures::stream::iter([Err(error)]).boxed(),
            })
            .flatten()
            .boxed()
    }

    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        if !names::keeps_order(prefix) {
            return crate::ordered::sorted(self.list(prefix), self.location(), after.to_owned());
        }
        let (store, master, known) = (
            self.store.clone(),
            self.master.clone(),
            self.data_key.initialized(),
        );
        let (prefix, after) = (format!("{SEALED}/{prefix}"), format!("{SEALED}/{after}"));
        let listed = async move {
            if !known {
                has_data_key(&*store, &master).await?;
            }
            Ok::<_, BlobError>(store.list_after(&prefix, &after).map_ok(|meta| {
                let path = meta.path.strip_prefix(SEALED).unwrap_or_default();
                let path = path.trim_start_matches('/').to_owned();
                shown(meta, path)
            }))
        };
        futures::stream::once(listed).try_flatten().boxed()
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        let key = self.key().await?;
        let hide = |path: &String| format!("{SEALED}/{}", names::hide(key, path));
        let hidden: Vec<String> = paths.iter().map(hide).collect();
        self.store.delete(&hidden).await
    }

    fn deletes(&self) -> bool {
        self.store.deletes()
    }
}

#[cfg(test)]
mod tests;
