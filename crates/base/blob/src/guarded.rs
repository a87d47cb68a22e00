//! A store with a check before each call.

use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};

use crate::{BlobMeta, BlobRef, BlobStore, PutOutcome, Result, Version};

/// Decides before every call whether the store may be used, or returns the reason.
pub trait Guard: Debug + Send + Sync + 'static {
    /// Usually fast, because every call waits for it.
    fn admit(&self) -> BoxFuture<'_, Result<()>>;

    /// An additional check before `path` is written.
    fn before_write<'a>(&'a self, _path: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// An additional check before objects are deleted.
    fn before_delete(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Called when `path` has been written; an error fails the call.
    fn after_write<'a>(&'a self, _path: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }
}

/// A store that can only be used while its guard allows it.
#[derive(Clone, Debug)]
pub struct GuardedStore {
    store: BlobRef,
    guard: Arc<dyn Guard>,
}

impl GuardedStore {
    /// Puts `store` behind `guard`.
    pub fn new(store: BlobRef, guard: Arc<dyn Guard>) -> Self {
        Self { store, guard }
    }
}

#[async_trait]
impl BlobStore for GuardedStore {
    fn location(&self) -> String {
        self.store.location()
    }

    async fn get(&self, path: &str) -> Result<Bytes> {
        self.guard.admit().await?;
        self.store.get(path).await
    }

    async fn get_range(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        self.guard.admit().await?;
        self.store.get_range(path, range).await
    }

    async fn head(&self, path: &str) -> Result<BlobMeta> {
        self.guard.admit().await?;
        self.store.head(path).await
    }

    async fn put(&self, path: &str, bytes: Bytes) -> Result<()> {
        self.guard.admit().await?;
        self.guard.before_write(path).await?;
        self.store.put(path, bytes).await?;
        self.guard.after_write(path).await
    }

    async fn put_if_absent(&self, path: &str, bytes: Bytes) -> Result<PutOutcome> {
        self.guard.admit().await?;
        self.guard.before_write(path).await?;
        let outcome = self.store.put_if_absent(path, bytes).await?;
        self.guard.after_write(path).await?;
        Ok(outcome)
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        self.guard.admit().await?;
        self.store.get_versioned(path).await
    }

    async fn put_if_match(&self, path: &str, bytes: Bytes, version: &Version) -> Result<()> {
        self.guard.admit().await?;
        self.guard.before_write(path).await?;
        self.store.put_if_match(path, bytes, version).await?;
        self.guard.after_write(path).await
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        let (this, prefix) = (self.clone(), prefix.to_owned());
        let admitted = stream::once(async move {
            this.guard.admit().await?;
            Ok(this.store.list(&prefix))
        });
        admitted.try_flatten().boxed()
    }

    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        let (this, prefix, after) = (self.clone(), prefix.to_owned(), after.to_owned());
        let admitted = stream::once(async move {
            this.guard.admit().await?;
            Ok(this.store.list_after(&prefix, &after))
        });
        admitted.try_flatten().boxed()
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        self.guard.admit().await?;
        self.guard.before_delete().await?;
        self.store.delete(paths).await
    }

    fn sealed(&self) -> Option<&crate::SealedStore> {
        self.store.sealed()
    }

    fn deletes(&self) -> bool {
        self.store.deletes()
    }
}
