//! A bucket in a cloud: of S3, Google Cloud Storage or Azure.
//!
//! `object_store` does signing, requests and retries. This module limits each call (including
//! retries) and the number of concurrent connections, and converts its errors; `s3.rs`, `gcs.rs`
//! and `azure.rs` configure it. Waiting for a free connection does not count towards the time limit:
//! under load, calls are queued and do not fail (Zeebe's uploads of large partitions failed that
//! way, camunda issue 12942).

use std::fmt;
use std::future::Future;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::{self, BoxStream, StreamExt};
use http::HeaderMap;
use object_store::path::Path;
use object_store::{
    Attribute, GetOptions, GetRange, ObjectMeta, ObjectStore, ObjectStoreExt, PutMode, PutOptions,
    UpdateVersion,
};
use tokio::sync::Semaphore;

use crate::azure_container::Container;
use crate::connect::ResponseHeaders;
use crate::ordered::{Directory, Listing, Support};
use crate::provider::Provider;
use crate::reason::{Answer, status};
use crate::s3_writer::S3Writer;
use crate::{
    BasePath, BlobError, BlobErrorKind, BlobMeta, BlobStore, PutOutcome, Result, Version, path,
};

/// Maximum number of keys in one request.
const DELETIONS_MAX: usize = 1000;

/// Objects deleted one by one within the time limit of a call.
const SINGLE_DELETIONS: usize = 100;

/// What the configuration of every cloud determines.
#[derive(Debug)]
pub(crate) struct Limits {
    /// Time limit for a call, including retries.
    pub(crate) call_timeout: Duration,
    /// Number of concurrent calls.
    pub(crate) connections_max: usize,
}

/// The clients of a bucket.
pub(crate) struct Clients {
    pub(crate) client: Arc<dyn ObjectStore>,
    /// A client that deletes with one request for each object, if the other one deletes several at
    /// once, which not every S3 server can.
    pub(crate) single: Option<Arc<dyn ObjectStore>>,
    pub(crate) s3_writer: Option<Arc<S3Writer>>,
}

/// A bucket, or a prefix in a bucket.
#[derive(Clone)]
pub struct CloudBlobStore {
    provider: Provider,
    client: Arc<dyn ObjectStore>,
    single: Arc<dyn ObjectStore>,
    /// Whether the store has turned out not to support deleting several objects at once.
    deletes_singly: Arc<AtomicBool>,
    ordering: Arc<Support>,
    s3_writer: Option<Arc<S3Writer>>,
    base: BasePath,
    location: String,
    call_timeout: Duration,
    connections: Arc<Semaphore>,
    /// The container, if it is to be created when it is missing.
    container: Option<Arc<Container>>,
    /// Whether the server has answered a range request with status 200.
    lacks_ranges: Arc<AtomicBool>,
}

impl fmt::Debug for CloudBlobStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CloudBlobStore")
            .field("location", &self.location)
            .finish_non_exhaustive()
    }
}

impl CloudBlobStore {
    /// `place` names the bucket and its server.
    pub(crate) fn new(
        provider: Provider,
        clients: Clients,
        base: BasePath,
        (place, server): (&str, &str),
        limits: &Limits,
    ) -> Self {
        let prefix = match base.as_str() {
            "" => String::new(),
            base => format!("/{base}"),
        };
        let deletes_singly = clients.single.is_none();
        Self {
            provider,
            single: clients
                .single
                .unwrap_or_else(|| Arc::clone(&clients.client)),
            client: clients.client,
            deletes_singly: Arc::new(AtomicBool::new(deletes_singly)),
            ordering: Arc::default(),
            s3_writer: clients.s3_writer,
            base,
            location: format!("{place}{prefix}{server}"),
            call_timeout: limits.call_timeout,
            connections: Arc::new(Semaphore::new(limits.connections_max)),
            container: None,
            lacks_ranges: Arc::default(),
        }
    }

    pub(crate) fn provider(&self) -> Provider {
        self.provider
    }

    pub(crate) fn s3_writer(&self) -> Option<&S3Writer> {
        self.s3_writer.as_deref()
    }

    /// The response headers of a HEAD request. The client does not expose those about encryption
    /// and retention.
    pub(crate) async fn response_headers(&self, path: &str) -> Result<HeaderMap> {
        let (key, headers) = (self.key(path)?, ResponseHeaders::default());
        let mut options = GetOptions {
            head: true,
            ..GetOptions::default()
        };
        options.extensions.insert(headers.clone());
        self.call(path, self.client.get_opts(&key, options)).await?;
        Ok(headers.0.get().cloned().unwrap_or_default())
    }

    /// Creates the container before the first call if it is missing.
    pub(crate) fn with_container(self, container: Container) -> Self {
        let container = Some(Arc::new(container));
        Self { container, ..self }
    }

    /// Runs a call within its time limit, on one of the connections.
    async fn call<T>(
        &self,
        path: &str,
        call: impl Future<Output = object_store::Result<T>> + Send,
    ) -> Result<T> {
        let _permit = self
            .connections
            .acquire()
            .await
            .expect("the semaphore is never closed");
        let call = async {
            if let Some(container) = &self.container {
                container.make_sure().await;
            }
            call.await
        };
        match tokio::time::timeout(self.call_timeout, call).await {
            Ok(result) => result.map_err(|e| self.error(path, &e)),
            Err(_) => {
                let kind = BlobErrorKind::Timeout;
                let advice = self.provider.slow();
                Err(BlobError::new(kind, &self.location, path, advice))
            }
        }
    }

    fn key(&self, path: &str) -> Result<Path> {
        path::check(&self.location, path)?;
        Ok(Path::from(self.base.join(path)))
    }

    fn error(&self, path: &str, e: &object_store::Error) -> BlobError {
        let answer = Answer::of(self.provider, e);
        let error = BlobError::new(answer.kind(e), &self.location, path, answer.text());
        match answer.blames_configuration() {
            true => error.of_configuration(),
            false => error,
        }
    }

    fn meta(&self, meta: ObjectMeta) -> Option<BlobMeta> {
        let path = self.base.strip(meta.location.as_ref())?.to_owned();
        Some(BlobMeta {
            path,
            size: meta.size,
            modified: meta.last_modified.into(),
        })
    }

    /// The listing as the server returns it; the server may mishandle `after`.
    pub(crate) fn request_listing(&self, prefix: &str, after: Option<&str>) -> Listing {
        if !prefix.is_empty()
            && let Err(e) = path::check(&self.location, prefix)
        {
            return stream::once(async { Err(e) }).boxed();
        }
        let key = Path::from(self.base.join(prefix));
        // Unlike `Path::from`, this escapes nothing, which could move the position forward.
        let listing = match after.and_then(|after| Path::parse(self.base.join(after)).ok()) {
            Some(offset) => self.client.list_with_offset(Some(&key), &offset),
            None => self.client.list(Some(&key)),
        };
        let state = (self.clone(), listing, prefix.to_owned());
        stream::unfold(Some(state), |state| async move {
            let (store, mut listing, prefix) = state?;
            loop {
                let next = store
                    .call(&prefix, async { listing.next().await.transpose() })
                    .await;
                match next.map(|found| found.map(|meta| store.meta(meta))) {
                    Ok(None) => return None,
                    Ok(Some(Some(meta))) => {
                        return Some((Ok(meta), Some((store, listing, prefix))));
                    }
                    // A listing cannot contain a key outside of the base path; skipped rather than
                    // trusted.
                    Ok(Some(None)) => {}
                    Err(e) => return Some((Err(e), None)),
                }
            }
        })
        .boxed()
    }

    /// Deletes with one request, or with one for each object.
    async fn delete_with(&self, at_once: bool, paths: &[String]) -> Result<()> {
        let client = if at_once { &self.client } else { &self.single };
        let keys = paths.iter().map(|path| self.key(path));
        let keys = keys.collect::<Result<Vec<_>>>()?;
        let keys = stream::iter(keys.into_iter().map(Ok)).boxed();
        let delete = async {
            let mut deleted = client.delete_stream(keys);
            while let Some(result) = deleted.next().await {
                match result {
                    // For a request with several objects, this means that the store does not
                    // support such requests.
                    Err(object_store::Error::NotFound { .. }) if !at_once => {}
                    result => result.map(drop)?,
                }
            }
            Ok(())
        };
        let first = paths.first().map_or("", String::as_str);
        self.call(first, delete).await
    }

    /// Reads without a `Range` header, and stops at the end of the range.
    async fn read_part(&self, key: &Path, range: Range<u64>) -> object_store::Result<Bytes> {
        let mut body = self.client.get(key).await?.into_stream();
        let (mut part, mut offset) = (Vec::new(), 0);
        while offset < range.end
            && let Some(bytes) = body.next().await.transpose()?
        {
            let within = |at: u64| at.saturating_sub(offset).min(bytes.len() as u64) as usize;
            part.extend_from_slice(&bytes[within(range.start)..within(range.end)]);
            offset += bytes.len() as u64;
        }
        Ok(part.into())
    }

    async fn put_with(&self, path: &str, bytes: Bytes, mode: PutMode) -> Result<()> {
        let key = self.key(path)?;
        let put = async {
            let mut options = PutOptions::from(mode);
            if let Some(writer) = &self.s3_writer {
                if let Some(class) = writer.storage_class(path, bytes.len()) {
                    let class = class.to_owned().into();
                    options.attributes.insert(Attribute::StorageClass, class);
                }
                if let Some(client) = writer.client(&bytes)? {
                    return client.put_opts(&key, bytes.into(), options).await;
                }
            }
            self.client.put_opts(&key, bytes.into(), options).await
        };
        self.call(path, put).await.map(drop)
    }
}

#[async_trait]
impl BlobStore for CloudBlobStore {
    fn location(&self) -> String {
        self.location.clone()
    }

    async fn get(&self, path: &str) -> Result<Bytes> {
        let key = self.key(path)?;
        self.call(path, async { self.client.get(&key).await?.bytes().await })
            .await
    }

    async fn get_range(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        let key = self.key(path)?;
        if range.start >= range.end {
            return Ok(Bytes::new());
        }
        let options = GetOptions {
            range: Some(GetRange::Bounded(range.clone())),
            ..GetOptions::default()
        };
        let read = async {
            if self.lacks_ranges.load(Ordering::Relaxed) {
                return self.read_part(&key, range).await;
            }
            match self.client.get_opts(&key, options).await {
                // HTTP allows status 200, with which some servers send the object and others the range.
                Err(e) if e.to_string().contains("non-partial response") => {
                    self.lacks_ranges.store(true, Ordering::Relaxed);
                    self.read_part(&key, range).await
                }
                // HTTP has no empty ranges: this is the response if the object ends before the
                // range.
                Err(e) if status(&e) == Some(416) => Ok(Bytes::new()),
                // The client finds out the same itself if the server answers as if there were some.
                Err(e) if e.to_string().contains("Wanted range starting at") => Ok(Bytes::new()),
                answer => answer?.bytes().await,
            }
        };
        self.call(path, read).await
    }

    async fn head(&self, path: &str) -> Result<BlobMeta> {
        let key = self.key(path)?;
        let meta = self.call(path, self.client.head(&key)).await?;
        Ok(BlobMeta {
            path: path.to_owned(),
            size: meta.size,
            modified: meta.last_modified.into(),
        })
    }

    async fn put(&self, path: &str, bytes: Bytes) -> Result<()> {
        self.put_with(path, bytes, PutMode::Overwrite).await
    }

    async fn put_if_absent(&self, path: &str, bytes: Bytes) -> Result<PutOutcome> {
        match self.put_with(path, bytes, PutMode::Create).await {
            Ok(()) => Ok(PutOutcome::Created),
            Err(e) if e.kind() == BlobErrorKind::AlreadyExists => Ok(PutOutcome::AlreadyExists),
            // With keys that may create objects but not replace them, or a retention, some stores
            // refuse the second write instead of comparing.
            Err(e) if [BlobErrorKind::Unauthorized, BlobErrorKind::Locked].contains(&e.kind()) => {
                match self.head(path).await {
                    Ok(_) => Ok(PutOutcome::AlreadyExists),
                    Err(_) => Err(e),
                }
            }
            Err(e) => Err(e),
        }
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        let key = self.key(path)?;
        let read = async {
            let answer = self.client.get(&key).await?;
            let meta = &answer.meta;
            let version = match self.provider {
                Provider::Gcs => meta.version.clone(),
                Provider::S3 | Provider::Azure => meta.e_tag.clone(),
            };
            Ok((answer.bytes().await?, version))
        };
        let (bytes, version) = self.call(path, read).await?;
        let missing = || {
            BlobError::new(
                BlobErrorKind::NotSupported,
                &self.location,
                path,
                "no version in the answer",
            )
        };
        Ok((bytes, Version(version.ok_or_else(missing)?)))
    }

    async fn put_if_match(&self, path: &str, bytes: Bytes, version: &Version) -> Result<()> {
        let version = UpdateVersion {
            e_tag: Some(version.0.clone()),
            version: Some(version.0.clone()),
        };
        self.put_with(path, bytes, PutMode::Update(version)).await
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.request_listing(prefix, None)
    }

    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        let (store, listed) = (self.clone(), prefix.to_owned());
        let directory = Directory {
            request: Box::new(move |after| store.request_listing(&listed, after)),
            support: Arc::clone(&self.ordering),
            location: self.location(),
            prefix: prefix.to_owned(),
        };
        directory.list_after(after)
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        for batch in paths.chunks(DELETIONS_MAX) {
            if batch.len() > 1 && !self.deletes_singly.load(Ordering::Relaxed) {
                match self.delete_with(true, batch).await {
                    // Some stores do not support requests that delete several objects, and report
                    // that in many different ways.
                    Err(e) if !e.is_transient() => {}
                    deleted => {
                        deleted?;
                        continue;
                    }
                }
            }
            for some in batch.chunks(SINGLE_DELETIONS) {
                self.delete_with(false, some).await?;
            }
            if batch.len() > 1 {
                self.deletes_singly.store(true, Ordering::Relaxed);
            }
        }
        Ok(())
    }
}
