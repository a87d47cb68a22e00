//! A store that is only read, for commands that must not change it.

use std::ops::Range;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::BoxStream;

use crate::{BlobError, BlobErrorKind, BlobMeta, BlobRef, BlobStore, PutOutcome, Result, Version};

/// Refuses writes and deletions without asking the store.
#[derive(Clone, Debug)]
pub struct ReadOnlyStore(BlobRef);

impl ReadOnlyStore {
    /// Only reads `store`.
    pub fn new(store: BlobRef) -> Self {
        Self(store)
    }

    fn refusal(&self, path: &str) -> BlobError {
        let detail = "this command opens the store read-only";
        BlobError::new(BlobErrorKind::Refused, &self.location(), path, detail)
    }
}

#[async_trait]
impl BlobStore for ReadOnlyStore {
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

    async fn put(&self, path: &str, _: Bytes) -> Result<()> {
        Err(self.refusal(path))
    }

    async fn put_if_absent(&self, path: &str, _: Bytes) -> Result<PutOutcome> {
        Err(self.refusal(path))
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        self.0.get_versioned(path).await
    }

    async fn put_if_match(&self, path: &str, _: Bytes, _: &Version) -> Result<()> {
        Err(self.refusal(path))
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.0.list(prefix)
    }

    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.0.list_after(prefix, after)
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        match paths.first() {
            Some(first) => Err(self.refusal(first)),
            None => Ok(()),
        }
    }

    fn sealed(&self) -> Option<&crate::SealedStore> {
        self.0.sealed()
    }

    fn deletes(&self) -> bool {
        // A dry run must report what the real run would do.
        self.0.deletes()
    }
}
