//! For tests: the guarantees of every store, a store with planned failures, one that records its
//! calls, and the checker of AWS's rules.
//!
//! Deterministic: the failures depend only on the plan and on the order of the calls.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use async_trait::async_trait;
use bytes::Bytes;
use futures::future;
use futures::stream::{self, BoxStream, StreamExt};

pub use crate::conformance::conforms;
use crate::ordered::{Listing, PAGE_OBJECTS};
pub use crate::s3_checker::{S3Checker, Transport};
use crate::{BlobError, BlobErrorKind, BlobMeta, BlobRef, BlobStore, PutOutcome, Result, Version};

/// The kind of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Op {
    /// `get`, `get_range`, `get_versioned`.
    Get,
    /// `head`.
    Head,
    /// `put`.
    Put,
    /// `put_if_absent`.
    PutIfAbsent,
    /// `put_if_match`.
    PutIfMatch,
    /// `list`, `list_after`.
    List,
    /// `delete`.
    Delete,
}

/// The fault of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The call is not executed and fails with this kind.
    Refuse(BlobErrorKind),
    /// The call is executed, but its response is lost: the caller sees a timeout.
    LoseAnswer,
    /// The call never returns.
    Hang,
    /// The call is executed after this (tokio) time.
    Slow(Duration),
}

/// Which calls fail.
#[derive(Clone, Debug)]
pub enum Plan {
    /// No call fails.
    None,
    /// The call with this number, counted from 0 across all operations.
    Nth(u64, Fault),
    /// All calls from this number on.
    From(u64, Fault),
    /// The first attempts of each combination of operation and path.
    FirstAttempts(u32, Fault),
    /// All calls of this operation.
    Every(Op, Fault),
    /// All reads of the object at this path.
    ReadsOf(String, Fault),
}

#[derive(Debug)]
struct FaultState {
    plan: Plan,
    calls: u64,
    attempts: BTreeMap<(Op, String), u32>,
}

/// A store with planned failures.
#[derive(Debug)]
pub struct FaultyBlobStore {
    inner: BlobRef,
    state: Mutex<FaultState>,
}

impl FaultyBlobStore {
    /// Wraps `inner`.
    pub fn new(inner: BlobRef, plan: Plan) -> Self {
        let state = FaultState {
            plan,
            calls: 0,
            attempts: BTreeMap::new(),
        };
        Self {
            inner,
            state: Mutex::new(state),
        }
    }

    /// Changes the plan and restarts the count.
    pub fn set_plan(&self, plan: Plan) {
        *self.state.lock() = FaultState {
            plan,
            calls: 0,
            attempts: BTreeMap::new(),
        };
    }

    /// Number of calls since the plan was set.
    pub fn calls(&self) -> u64 {
        self.state.lock().calls
    }

    fn next_fault(&self, op: Op, path: &str) -> Option<Fault> {
        let mut state = self.state.lock();
        let number = state.calls;
        state.calls += 1;
        let attempts = state.attempts.entry((op, path.to_owned())).or_default();
        let attempt = *attempts;
        *attempts += 1;
        match &state.plan {
            Plan::Nth(n, fault) if number == *n => Some(fault.clone()),
            Plan::From(n, fault) if number >= *n => Some(fault.clone()),
            Plan::FirstAttempts(k, fault) if attempt < *k => Some(fault.clone()),
            Plan::Every(failing, fault) if *failing == op => Some(fault.clone()),
            Plan::ReadsOf(of, fault) if op == Op::Get && of == path => Some(fault.clone()),
            _ => None,
        }
    }

    fn run_listing(&self, prefix: &str, list: &dyn Fn() -> Listing) -> Listing {
        let error = |kind| BlobError::new(kind, &self.location(), prefix, "injected");
        match self.next_fault(Op::List, prefix) {
            None => list(),
            Some(Fault::Refuse(kind)) => stream::iter([Err(error(kind))]).boxed(),
            Some(Fault::LoseAnswer) => stream::iter([Err(error(BlobErrorKind::Timeout))]).boxed(),
            Some(Fault::Hang) => stream::pending().boxed(),
            Some(Fault::Slow(time)) => {
                let listing = list();
                stream::once(tokio::time::sleep(time))
                    .flat_map(move |()| stream::empty())
                    .chain(listing)
                    .boxed()
            }
        }
    }

    async fn run<T: Send>(
        &self,
        op: Op,
        path: &str,
        call: impl Future<Output = Result<T>> + Send,
    ) -> Result<T> {
        let error = |kind| BlobError::new(kind, &self.location(), path, "injected");
        match self.next_fault(op, path) {
            None => call.await,
            Some(Fault::Refuse(kind)) => Err(error(kind)),
            Some(Fault::LoseAnswer) => call.await.and_then(|_| Err(error(BlobErrorKind::Timeout))),
            Some(Fault::Hang) => future::pending().await,
            Some(Fault::Slow(time)) => {
                tokio::time::sleep(time).await;
                call.await
            }
        }
    }
}

#[async_trait]
impl BlobStore for FaultyBlobStore {
    fn location(&self) -> String {
        self.inner.location()
    }

    async fn get(&self, path: &str) -> Result<Bytes> {
        self.run(Op::Get, path, self.inner.get(path)).await
    }

    async fn get_range(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        self.run(Op::Get, path, self.inner.get_range(path, range))
            .await
    }

    async fn head(&self, path: &str) -> Result<BlobMeta> {
        self.run(Op::Head, path, self.inner.head(path)).await
    }

    async fn put(&self, path: &str, bytes: Bytes) -> Result<()> {
        self.run(Op::Put, path, self.inner.put(path, bytes)).await
    }

    async fn put_if_absent(&self, path: &str, bytes: Bytes) -> Result<PutOutcome> {
        self.run(Op::PutIfAbsent, path, self.inner.put_if_absent(path, bytes))
            .await
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        self.run(Op::Get, path, self.inner.get_versioned(path))
            .await
    }

    async fn put_if_match(&self, path: &str, bytes: Bytes, version: &Version) -> Result<()> {
        self.run(
            Op::PutIfMatch,
            path,
            self.inner.put_if_match(path, bytes, version),
        )
        .await
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.run_listing(prefix, &|| self.inner.list(prefix))
    }

    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.run_listing(prefix, &|| self.inner.list_after(prefix, after))
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        let first = paths.first().map_or("", String::as_str);
        self.run(Op::Delete, first, self.inner.delete(paths)).await
    }

    fn sealed(&self) -> Option<&crate::SealedStore> {
        self.inner.sealed()
    }

    fn deletes(&self) -> bool {
        self.inner.deletes()
    }
}

/// A recorded call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// The operation.
    pub op: Op,
    /// Its path or prefix; for a deletion, the first path.
    pub path: String,
    /// Number of bytes to write.
    pub bytes: u64,
}

/// A store that records every call. A listing counts once for each page that S3 would return.
#[derive(Clone, Debug)]
pub struct RecordingBlobStore {
    inner: BlobRef,
    calls: Arc<Mutex<Vec<Call>>>,
}

impl RecordingBlobStore {
    /// Wraps `inner`.
    pub fn new(inner: BlobRef) -> Self {
        Self {
            inner,
            calls: Arc::default(),
        }
    }

    /// Takes the calls, and returns their price in S3 Standard.
    pub fn take_dollars(&self) -> f64 {
        let per_million = |call: &Call| match call.op {
            Op::Get | Op::Head => 0.4,
            _ => 5.0,
        };
        self.take_calls().iter().map(per_million).sum::<f64>() / 1e6
    }

    /// The calls since the previous one of this method, in the order of their start.
    pub fn take_calls(&self) -> Vec<Call> {
        std::mem::take(&mut self.calls.lock())
    }

    /// Number of bytes to write since the last [`Self::take_calls`].
    pub fn bytes_written(&self) -> u64 {
        self.calls.lock().iter().map(|call| call.bytes).sum()
    }

    fn note_pages(&self, prefix: &str, list: &dyn Fn() -> Listing) -> Listing {
        self.note(Op::List, prefix, 0);
        let (this, prefix) = (self.clone(), prefix.to_owned());
        let listing = list().enumerate();
        let noted = listing.inspect(move |(number, _)| {
            if *number > 0 && number % PAGE_OBJECTS == 0 {
                this.note(Op::List, &prefix, 0);
            }
        });
        noted.map(|(_, found)| found).boxed()
    }

    fn note(&self, op: Op, path: &str, bytes: usize) {
        self.calls.lock().push(Call {
            op,
            path: path.to_owned(),
            bytes: bytes as u64,
        });
    }
}

#[async_trait]
impl BlobStore for RecordingBlobStore {
    fn location(&self) -> String {
        self.inner.location()
    }

    async fn get(&self, path: &str) -> Result<Bytes> {
        self.note(Op::Get, path, 0);
        self.inner.get(path).await
    }

    async fn get_range(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        self.note(Op::Get, path, 0);
        self.inner.get_range(path, range).await
    }

    async fn head(&self, path: &str) -> Result<BlobMeta> {
        self.note(Op::Head, path, 0);
        self.inner.head(path).await
    }

    async fn put(&self, path: &str, bytes: Bytes) -> Result<()> {
        self.note(Op::Put, path, bytes.len());
        self.inner.put(path, bytes).await
    }

    async fn put_if_absent(&self, path: &str, bytes: Bytes) -> Result<PutOutcome> {
        self.note(Op::PutIfAbsent, path, bytes.len());
        self.inner.put_if_absent(path, bytes).await
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        self.note(Op::Get, path, 0);
        self.inner.get_versioned(path).await
    }

    async fn put_if_match(&self, path: &str, bytes: Bytes, version: &Version) -> Result<()> {
        self.note(Op::PutIfMatch, path, bytes.len());
        self.inner.put_if_match(path, bytes, version).await
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.note_pages(prefix, &|| self.inner.list(prefix))
    }

    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.note_pages(prefix, &|| self.inner.list_after(prefix, after))
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        self.note(Op::Delete, paths.first().map_or("", String::as_str), 0);
        self.inner.delete(paths).await
    }

    fn sealed(&self) -> Option<&crate::SealedStore> {
        self.inner.sealed()
    }

    fn deletes(&self) -> bool {
        self.inner.deletes()
    }
}
