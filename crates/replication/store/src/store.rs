//! The store of one partition.

use std::fs::File;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use skep_governor::{Kind, work_for};
use skep_state::{KeyRange, LocalMeta, Read, Snapshot, StateError, Store, StoreWrites, Visitor};

use crate::bulk::BulkLoad;
use crate::directory::Layout;
use crate::engine::Engine;
use crate::error::StoreError;
use crate::marker;
use crate::options::StoreOptions;
use crate::run::{META_KEY, Run};
use crate::snapshot::{self, PinnedSnapshot};
use crate::version::StoreStats;
use crate::write_back::{Compact, WriteBack};

/// A partition's state on disk. All methods can be called from any thread; writes wait for one
/// another.
pub struct PartitionStore {
    engine: Arc<Engine>,
    /// The store is locked for this process as long as this file is open.
    _taken: File,
}

impl PartitionStore {
    /// Whether the store in a directory is open, in any process.
    pub fn is_open(directory: &Path) -> bool {
        matches!(
            marker::take(&Layout::new(directory)),
            Err(StoreError::InUse { .. })
        )
    }

    /// Opens the store in a directory of its own, or creates it.
    pub fn open(directory: &Path, options: &StoreOptions) -> Result<PartitionStore, StoreError> {
        let layout = Layout::new(directory);
        layout.settle()?;
        if !layout.marker().exists() {
            layout.create()?;
            drop(Engine::start(&layout, &options.cache)?);
            marker::create(&layout)?;
        }
        let (taken, format) = marker::take(&layout)?;
        let engine = Engine::open(&layout, &options.cache, format)?;
        Ok(PartitionStore {
            engine,
            _taken: taken,
        })
    }

    /// Starts to load a complete store, which replaces the one in the directory when it is
    /// finished. The store in the directory must be closed until then.
    pub fn bulk_load(directory: &Path, options: &StoreOptions) -> Result<BulkLoad, StoreError> {
        BulkLoad::begin(directory, options)
    }

    pub(crate) fn engine(&self) -> &Arc<Engine> {
        &self.engine
    }

    /// Schedules a merge of all tables, which frees the space of deleted data. Meanwhile it needs
    /// space for a copy of the live data.
    pub fn compact_fully(self: Arc<Self>, write_back: &WriteBack) {
        self.engine
            .wants_full_compaction
            .store(true, std::sync::atomic::Ordering::Relaxed);
        write_back.compact(&(self as Arc<dyn Compact>));
    }

    /// Counts the merges of all tables after which no file had deleted data.
    pub fn full_compactions(&self) -> u64 {
        self.engine
            .full_compactions
            .load(std::sync::atomic::Ordering::Relaxed)
    }

    /// Statistics for metrics.
    pub fn stats(&self) -> StoreStats {
        self.engine.current().stats
    }
}

impl Read for PartitionStore {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        snapshot::get(&self.engine, || self.engine.current(), key)
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        snapshot::scan(&self.engine, || self.engine.current(), range, visit)
    }
}

impl Store for PartitionStore {
    fn write(&self, writes: &mut StoreWrites<'_>, meta: &LocalMeta) -> Result<(), StateError> {
        let _changing = self.engine.lock_changes();
        self.engine.bound_runs()?;
        self.engine.change(|| {
            let mut run = Run::begin(&self.engine)?;
            for (key, value) in writes {
                run.add(key, value)?;
            }
            run.finish(meta)
        })
    }

    fn meta(&self) -> Result<Option<LocalMeta>, StateError> {
        snapshot::get_any(&self.engine, &self.engine.current(), META_KEY)
    }

    fn snapshot(&self) -> Result<Arc<dyn Snapshot>, StateError> {
        self.engine.check()?;
        Ok(Arc::new(PinnedSnapshot::new(&self.engine)))
    }
}

impl Compact for PartitionStore {
    fn compact(&self) -> Result<bool, StateError> {
        // Another thread may be changing the tables for long, and other stores wait for this one.
        // The next write schedules the compaction again.
        let Some(_changing) = self.engine.try_lock_changes() else {
            return Ok(false);
        };
        let _work = work_for(Kind::Compaction, &self.engine.awaited);
        self.engine.compact_step()
    }
}
