//! Replaces a store that cannot be opened because of its configuration.

use std::ops::Range;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::{self, BoxStream, StreamExt};

use crate::{BlobError, BlobErrorKind, BlobMeta, BlobStore, PutOutcome, Result, Version};

/// A store that fails every call with the same reason.
#[derive(Clone, Debug)]
pub struct UnusableStore {
    location: String,
    reason: String,
}

impl UnusableStore {
    /// `location` is the configured location, `reason` the problem.
    pub fn new(location: impl Into<String>, reason: impl Into<String>) -> Self {
        let (location, reason) = (location.into(), reason.into());
        Self { location, reason }
    }

    fn refuse<T>(&self, path: &str) -> Result<T> {
        let kind = BlobErrorKind::Other;
        Err(BlobError::new(kind, &self.location, path, &self.reason))
    }
}

#[async_trait]
impl BlobStore for UnusableStore {
    fn location(&self) -> String {
        self.location.clone()
    }

    async fn get(&self, path: &str) -> Result<Bytes> {
        self.refuse(path)
    }

    async fn get_range(&self, path: &str, _: Range<u64>) -> Result<Bytes> {
        self.refuse(path)
    }

    async fn head(&self, path: &str) -> Result<BlobMeta> {
        self.refuse(path)
    }

    async fn put(&self, path: &str, _: Bytes) -> Result<()> {
        self.refuse(path)
    }

    async fn put_if_absent(&self, path: &str, _: Bytes) -> Result<PutOutcome> {
        self.refuse(path)
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        self.refuse(path)
    }

    async fn put_if_match(&self, path: &str, _: Bytes, _: &Version) -> Result<()> {
        self.refuse(path)
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        stream::iter([self.refuse(prefix)]).boxed()
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        self.refuse(paths.first().map_or("", String::as_str))
    }
}
