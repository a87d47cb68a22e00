//! Looks into a partition's backup without restoring it.
//!
//! The manifest lists the chunks in key order with their first keys. So a read fetches only the
//! chunks that can have its keys, and keeps those that were used last.
//!
//! **Invariants**
//! - Every chunk is checked as in a restore before anybody sees its pairs.
//! - The chunks kept have at most [`LOOK_BYTES_MAX`] bytes, or are a single one.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use antidote::Mutex;
use futures::future::try_join_all;
use skep_blob::BlobRef;

use crate::chunk::PairRun;
use crate::format::manifest::PartitionManifest;
use crate::inventory::fetch::{FetchError, fetch_chunk};
use crate::limits::{LOOK_AHEAD, LOOK_BYTES_MAX};
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// The state of a partition as its backup has it.
#[derive(Debug)]
pub struct Look {
    store: BlobRef,
    manifest: PartitionManifest,
    retry: RetryPolicy,
    kept: Mutex<Kept>,
    bytes_read: AtomicU64,
}

/// Chunks in memory, the one used last at the end.
#[derive(Debug, Default)]
struct Kept {
    chunks: Vec<(usize, Arc<PairRun>)>,
    bytes: usize,
    /// The chunk that was wanted last: a scan wants the next one.
    wanted: Option<usize>,
}

impl Kept {
    fn get(&mut self, number: usize) -> Option<Arc<PairRun>> {
        let place = self.chunks.iter().position(|(kept, _)| *kept == number)?;
        let chunk = self.chunks.remove(place);
        let pairs = Arc::clone(&chunk.1);
        self.chunks.push(chunk);
        Some(pairs)
    }

    fn add(&mut self, number: usize, pairs: Arc<PairRun>) {
        if self.get(number).is_some() {
            return;
        }
        self.bytes += pairs.memory();
        self.chunks.push((number, pairs));
        while self.bytes > LOOK_BYTES_MAX && self.chunks.len() > 1 {
            let (_, oldest) = self.chunks.remove(0);
            self.bytes -= oldest.memory();
        }
    }
}

impl Look {
    /// Looks into the backup with this manifest.
    pub fn new(store: BlobRef, manifest: PartitionManifest, retry: RetryPolicy) -> Look {
        Look {
            store,
            manifest,
            retry,
            kept: Mutex::default(),
            bytes_read: AtomicU64::new(0),
        }
    }

    /// The manifest.
    pub const fn manifest(&self) -> &PartitionManifest {
        &self.manifest
    }

    /// Bytes of the chunks that were fetched so far, decompressed.
    pub fn bytes_read(&self) -> u64 {
        self.bytes_read.load(Ordering::Relaxed)
    }

    /// Number of chunks.
    pub const fn chunks(&self) -> usize {
        self.manifest.chunks.len()
    }

    /// The first key of a chunk; `None` behind the last one.
    pub fn first_key(&self, number: usize) -> Option<&[u8]> {
        let chunk = self.manifest.chunks.get(number)?;
        Some(&chunk.info.first_key)
    }

    /// The chunk that has `key`, if the backup has it: the last one that does not begin after it.
    pub fn place(&self, key: &[u8]) -> usize {
        let chunks = &self.manifest.chunks;
        let after = chunks.partition_point(|chunk| chunk.info.first_key.as_slice() <= key);
        after.saturating_sub(1)
    }

    /// The pairs of a chunk; `None` behind the last one.
    ///
    /// # Errors
    /// If the chunk is missing or damaged, or the store does not answer.
    pub async fn chunk(&self, number: usize) -> Result<Option<Arc<PairRun>>, RestoreError> {
        if number >= self.chunks() {
            return Ok(None);
        }
        let last = {
            let mut kept = self.kept();
            let is_scan = kept.wanted.is_some_and(|wanted| wanted + 1 == number);
            kept.wanted = Some(number);
            if let Some(pairs) = kept.get(number) {
                return Ok(Some(pairs));
            }
            let ahead = if is_scan { LOOK_AHEAD } else { 1 };
            let ahead = number + 1..(number + ahead).min(self.chunks());
            let mut after = ahead.clone();
            // What is kept is not fetched again.
            after
                .find(|next| kept.chunks.iter().any(|(kept, _)| kept == next))
                .unwrap_or(ahead.end)
        };
        let fetched = (number..last).map(|number| self.fetch(number));
        let fetched = try_join_all(fetched).await?;
        let wanted = fetched.first().cloned();
        let mut kept = self.kept();
        // The wanted one is the last to go.
        for (number, pairs) in (number..last).zip(fetched).rev() {
            kept.add(number, pairs);
        }
        Ok(wanted)
    }

    fn kept(&self) -> antidote::MutexGuard<'_, Kept> {
        self.kept.lock()
    }

    async fn fetch(&self, number: usize) -> Result<Arc<PairRun>, RestoreError> {
        let chunk = &self.manifest.chunks[number];
        let next = self.manifest.chunks.get(number + 1);
        let next = next.map(|next| next.info.first_key.clone());
        let fetched = fetch_chunk(&self.store, chunk, next, &self.retry).await;
        let run = fetched.map_err(|error| match error {
            FetchError::Other(error) => error.into(),
            FetchError::Damage { path, kind } => RestoreError::ChunkDamaged {
                partition: self.manifest.identity.partition,
                path,
                kind,
            },
        })?;
        self.bytes_read
            .fetch_add(chunk.info.raw_bytes, Ordering::Relaxed);
        Ok(Arc::new(run))
    }
}
