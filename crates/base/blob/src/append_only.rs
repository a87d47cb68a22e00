//! A store in which this program deletes nothing, for keys that may write but not delete.

use std::ops::Range;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::BoxStream;

use crate::{BlobError, BlobErrorKind, BlobMeta, BlobRef, BlobStore, PutOutcome, Result, Version};

/// Passes on everything but deletions, which it refuses without asking the store.
#[derive(Clone, Debug)]
pub struct AppendOnlyStore(BlobRef);

impl AppendOnlyStore {
    /// Keeps everything that is in `store`.
    pub fn new(store: BlobRef) -> Self {
        Self(store)
    }
}

#[async_trait]
impl BlobStore for AppendOnlyStore {
    fn location(&self) -> String {
        self.0.location()
    }

    async fn get(&self, path: &str) -> Result<Bytes> {
        self.0.get(path).await
    }

    async fn get_range(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        self.0.get_range(path, range).await
    }

    async fn head(&self, path: &str) -> Result<BlobMeta> {
        self.0.head(path).await
    }

    async fn put(&self, path: &str, bytes: Bytes) -> Result<()> {
        self.0.put(path, bytes).await
    }

    async fn put_if_absent(&self, path: &str, bytes: Bytes) -> Result<PutOutcome> {
        self.0.put_if_absent(path, bytes).await
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        self.0.get_versioned(path).await
    }

    async fn put_if_match(&self, path: &str, bytes: Bytes, version: &Version) -> Result<()> {
        self.0.put_if_match(path, bytes, version).await
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.0.list(prefix)
    }

    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.0.list_after(prefix, after)
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        match paths.first() {
            Some(first) => {
                let kind = BlobErrorKind::AppendOnly;
                Err(BlobError::new(kind, &self.location(), first, ""))
            }
            None => Ok(()),
        }
    }

    fn sealed(&self) -> Option<&crate::SealedStore> {
        self.0.sealed()
    }

    fn deletes(&self) -> bool {
        false
    }
}
