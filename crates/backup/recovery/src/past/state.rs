//! The past state of a partition: a backup whose chunks are fetched on demand, with archived writes
//! on top.

use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use skep_backup::chunk::PairRun;
use skep_backup::journal::{Moment, NextBatches, read_journal};
use skep_backup::{Look, PartitionManifest, RestoreError, RetryPolicy, SinkError};
use skep_engine::past::{Changes, Sweep};
use skep_governor::Kind;
use skep_protocol::{Batch, Key, PartitionId};
use skep_state::{KeyRange, Read, StateError, Visit, Visitor};
use tokio::runtime::Handle;

use super::excerpt::{Excerpt, Recorder};
use super::{PastError, Point, Reader, decode};

/// The state of a partition.
pub(crate) struct PastState {
    backup: Backup,
    changes: Changes,
    /// Memory limit for `changes`.
    bytes_max: usize,
}

struct Backup {
    chunks: Chunks,
    excerpt: Excerpt,
}

struct Chunks {
    look: Look,
    runtime: Handle,
}

impl Backup {
    fn new(reader: &Reader, manifest: &PartitionManifest) -> Backup {
        let store = Arc::clone(&reader.store);
        Backup {
            chunks: Chunks {
                look: Look::new(store, manifest.clone(), RetryPolicy::default()),
                runtime: reader.runtime.clone(),
            },
            excerpt: Excerpt::default(),
        }
    }
}

impl Chunks {
    fn chunk(&self, number: usize) -> Result<Option<Arc<PairRun>>, StateError> {
        let chunk = self.runtime.block_on(self.look.chunk(number));
        chunk.map_err(|error| StateError::Io {
            action: "read the backup".to_owned(),
            reason: error.to_string(),
        })
    }
}

impl PastState {
    /// The state in a backup.
    pub fn new(reader: &Reader, manifest: &PartitionManifest, bytes_max: usize) -> PastState {
        PastState {
            backup: Backup::new(reader, manifest),
            changes: Changes::default(),
            bytes_max,
        }
    }

    pub fn manifest(&self) -> &PartitionManifest {
        self.backup.chunks.look.manifest()
    }

    pub fn partition(&self) -> PartitionId {
        PartitionId(self.manifest().identity.partition.0)
    }

    /// Memory used by archived writes.
    pub const fn bytes(&self) -> usize {
        self.changes.bytes()
    }

    /// Frees the cached chunks, so that only one partition at a time has many.
    pub fn drop_cache(&mut self, reader: &Reader) {
        self.backup = Backup::new(reader, self.manifest());
    }

    /// Fetches what the backup has of some instances, which are read later in any order.
    pub fn prefetch(
        &mut self,
        reader: &Reader,
        instances: impl IntoIterator<Item = Key>,
        bytes_max: usize,
    ) -> Result<(), PastError> {
        let recorder = Recorder::new(&self.backup.chunks, bytes_max);
        let mut sweep = Sweep::new(instances);
        while !recorder.is_full() && sweep.read_next(&recorder)? {
            reader.pace()?;
        }
        self.backup.excerpt = recorder.finish();
        Ok(())
    }

    /// Applies the log archive from the backup to a moment.
    pub fn replay(&mut self, reader: &Reader, moment: &Moment) -> Result<(), RestoreError> {
        let (partition, cancel) = (self.manifest().identity.partition, &reader.cancel);
        let mut apply = |entry: Bytes| {
            let (began, failed) = (Instant::now(), |detail| SinkError { detail });
            if cancel.is_cancelled() {
                return Err(failed("cancelled".to_owned()));
            }
            let batch = decode(&entry).map_err(|error| failed(error.to_string()))?;
            self.apply(&batch).map_err(failed)?;
            skep_governor::take_turn(Kind::Backup, began.elapsed());
            Ok(())
        };
        let retry = RetryPolicy::default();
        let read = read_journal(&reader.store, moment, partition, &retry, &mut apply);
        reader.runtime.block_on(read).map(drop)
    }

    /// Applies the whole log archive. Returns the time of its last record, and the gap that ends it.
    pub fn replay_all(
        &mut self,
        reader: &Reader,
        point: &Point,
    ) -> Result<(u64, Option<String>), PastError> {
        let manifest = self.manifest().clone();
        let (partition, mut time_ms) = (manifest.identity.partition, 0);
        let mut archive = reader.archive(point, &manifest);
        let gap = loop {
            let entries = match reader.runtime.block_on(archive.advance())? {
                NextBatches::Batches(entries) => entries,
                NextBatches::End => return Ok((time_ms, None)),
                NextBatches::Gap(gap) => break gap,
            };
            for entry in entries {
                reader.pace()?;
                let batch = decode(&entry)?;
                self.apply(&batch)
                    .map_err(|detail| RestoreError::Sink { partition, detail })?;
                if !batch.records.is_empty() {
                    time_ms = batch.header.time.max(0).unsigned_abs();
                }
            }
        };
        // Damage before the restore point is an error.
        if let Some(moment) = &point.moment {
            let (retry, mut skip) = (RetryPolicy::default(), |_| Ok(()));
            reader.runtime.block_on(read_journal(
                &reader.store,
                moment,
                partition,
                &retry,
                &mut skip,
            ))?;
        }
        Ok((time_ms, Some(gap)))
    }

    /// Applies a batch. Fails with a message if the memory limit is exceeded.
    pub fn apply(&mut self, batch: &Batch) -> Result<(), String> {
        self.apply_where(batch, |_| true)
    }

    /// The same for the writes to some tables.
    pub fn apply_where(
        &mut self,
        batch: &Batch,
        is_wanted: impl Fn(u8) -> bool,
    ) -> Result<(), String> {
        for (key, op) in batch.writes.iter().filter(|(key, _)| is_wanted(key[0])) {
            self.changes.apply(key, op);
        }
        match self.bytes() > self.bytes_max {
            false => Ok(()),
            true => Err(format!(
                "the changes since the backup need more than {} MiB of memory. Use the backup itself (--at with its id), or run the command with the store's configuration, which has a higher limit than a broker",
                self.bytes_max >> 20
            )),
        }
    }
}

impl Read for PastState {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        self.changes.get(&self.backup, key)
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        self.changes.scan(&self.backup, range, visit)
    }
}

impl Read for Backup {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        self.excerpt.get(&self.chunks, key)
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        self.excerpt.scan(&self.chunks, range, visit)
    }
}

impl Read for Chunks {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        let chunk = self.chunk(self.look.place(key))?;
        Ok(chunk.and_then(|chunk| chunk.get(key)))
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        let mut place = self.look.place(range.from);
        // The chunk after the range is not fetched.
        while self
            .look
            .first_key(place)
            .is_some_and(|first| range.ends_after(first))
            && let Some(chunk) = self.chunk(place)?
        {
            for (key, value) in chunk.from(range.from) {
                if !range.ends_after(key) || visit(key, value) == Visit::Stop {
                    return Ok(());
                }
            }
            place += 1;
        }
        Ok(())
    }
}
