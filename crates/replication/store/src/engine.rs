//! Wraps the storage engine: turns its panics and errors into [`StateError`]s, removes the files of
//! failed operations, and keeps old versions exactly as long as a snapshot needs them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use antidote::{Mutex, MutexGuard, RwLock};
use lsm_tree::config::{BlockSizePolicy, CompressionPolicy, PinningPolicy};
use lsm_tree::{AbstractTree, AnyTree, CompressionType, Config, SequenceNumberCounter};
use skep_governor::Awaited;
use skep_state::StateError;

use crate::directory::Layout;
use crate::ends::{ENDS_KEY, Ends};
use crate::error::{self, Failure};
use crate::manifest::TableEntry;
use crate::options::SharedCache;
use crate::pauses::Pauses;
use crate::prints::Prints;
use crate::run::{META_KEY, Run};
use crate::version::Version;
use crate::{check, manifest, marker, merges, snapshot};

/// Blocks are read, checked and decompressed as a whole. This size is small enough for point reads,
/// and large enough to compress and scan well.
const BLOCK_BYTES: u32 = 16 << 10;
/// Number of unmerged runs at which a write has to merge first, since every read looks into each of
/// them.
const RUNS_MAX: usize = 12;
/// Sequence number of the first write; lower ones belong to the empty tree.
const FIRST_SEQUENCE: u64 = 1;

pub(crate) struct Engine {
    pub(crate) layout: Layout,
    pub(crate) tree: AnyTree,
    pub(crate) ends: Ends,
    /// Writes with lower sequence numbers are visible.
    visible: SequenceNumberCounter,
    /// What the last change has left.
    current: RwLock<Arc<Version>>,
    /// Sequence numbers of snapshots, with the number of snapshots at each.
    pins: Mutex<BTreeMap<u64, usize>>,
    /// Held while the set of tables changes.
    changing: Mutex<()>,
    /// Whether a write waits for a compaction.
    pub(crate) awaited: Arc<Awaited>,
    /// Whether the next compaction merges all tables.
    pub(crate) wants_full_compaction: AtomicBool,
    /// Full compactions that have left no deleted data.
    pub(crate) full_compactions: AtomicU64,
    /// The error after which every operation fails.
    failed: OnceLock<StateError>,
    /// Fingerprints of the table files.
    prints: Mutex<Prints>,
    /// Numbers of the tables without a fingerprint that are still being read.
    unread: Mutex<BTreeSet<u64>>,
    /// Device and inode of the store's marker, once the store is open. They show whether the
    /// directory was removed, since writes to removed files would be lost.
    place: OnceLock<(u64, u64)>,
}

impl Engine {
    /// Opens the tree of an existing store with this format. Verifies its files as far as that is
    /// possible without reading much.
    pub(crate) fn open(
        layout: &Layout,
        cache: &SharedCache,
        format: u32,
    ) -> Result<Arc<Engine>, StateError> {
        let prints = Prints::read(layout);
        let tables = manifest::tables(layout)?;
        let unknown = prints.check(layout, &tables)?;
        let (at_once, beside) = match layout.damage().exists() {
            true => (tables, Vec::new()),
            false => check::split(layout, unknown),
        };
        check::read(layout, &at_once)?;
        // If the note existed, someone has put the right file back.
        let _ = fs::remove_file(layout.damage());
        let mut engine = Engine::start(layout, cache)?;
        engine.ends = engine.read_ends(format)?;
        *engine.prints.lock() = prints;
        engine
            .unread
            .lock()
            .extend(beside.iter().map(|table| table.id));
        engine.remember_tables();
        let marker = fs::metadata(layout.marker());
        let marker = marker
            .map_err(|error| error::io(format!("open {}", layout.root().display()), &error))?;
        engine.place.get_or_init(|| (marker.dev(), marker.ino()));
        let engine = Arc::new(engine);
        check::read_beside(&engine, beside);
        Ok(engine)
    }

    /// Reads a complete table, which then gets a fingerprint. If it is damaged, the store fails.
    pub(crate) fn read_table(&self, table: &TableEntry) -> Result<(), StateError> {
        match check::read(&self.layout, &[*table]) {
            Err(error @ StateError::Corrupt { .. }) => return Err(self.fail(error)),
            read => read?,
        }
        let is_last = {
            let mut unread = self.unread.lock();
            unread.remove(&table.id);
            unread.is_empty()
        };
        if is_last {
            let _changing = self.lock_changes();
            self.remember_tables();
        }
        Ok(())
    }

    fn remember_tables(&self) {
        let unread = self.unread.lock().clone();
        self.prints
            .lock()
            .update(&self.layout, &self.tree, |id| unread.contains(&id));
    }

    fn is_in_place(&self) -> bool {
        let Some(place) = self.place.get() else {
            return true;
        };
        match fs::metadata(self.layout.marker()) {
            Ok(marker) => (marker.dev(), marker.ino()) == *place,
            // Any other error says nothing about where the files are, and may pass.
            Err(error) => !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory),
        }
    }

    /// Checks that the store's files are still in their place.
    fn check_place(&self) -> Result<(), StateError> {
        if self.is_in_place() {
            return Ok(());
        }
        let reason = "its files are gone: the data directory was emptied, moved or replaced while the broker was running";
        Err(self.fail(StateError::Io {
            action: format!("write {}", self.layout.root().display()),
            reason: reason.to_owned(),
        }))
    }

    fn read_ends(&self, format: u32) -> Result<Ends, StateError> {
        if format < marker::FORMAT_WITH_ENDS {
            return Ok(Ends::default());
        }
        let corrupt = |reason| self.fail(error::corrupt(self.layout.root(), reason));
        let version = &self.current();
        match snapshot::get_any(self, version, ENDS_KEY)? {
            Some(bytes) => Ends::decode(&bytes).map_err(corrupt),
            None if snapshot::get_any(self, version, META_KEY)?.is_none() => Ok(Ends::of_nothing()),
            None => Err(corrupt(
                "there is content without the ends of its tables".to_owned(),
            )),
        }
    }

    /// Opens a tree, or creates one.
    pub(crate) fn start(layout: &Layout, cache: &SharedCache) -> Result<Engine, StateError> {
        let next = SequenceNumberCounter::new(FIRST_SEQUENCE);
        let visible = SequenceNumberCounter::new(FIRST_SEQUENCE);
        let open = || config(layout, cache, next.clone(), visible.clone()).open();
        let tree = catch_unwind(AssertUnwindSafe(open))
            .map_err(|payload| Failure::from_panic(&*payload))
            .and_then(|opened| opened.map_err(Failure::from))
            .map_err(|failure| translate(layout, "open", failure))?;
        if let Some(highest) = tree.get_highest_persisted_seqno() {
            next.fetch_max(highest + 1);
            visible.fetch_max(highest + 1);
        }
        Ok(Engine {
            layout: layout.clone(),
            current: RwLock::new(Arc::new(Version::of(&tree, visible.get()))),
            tree,
            ends: Ends::of_nothing(),
            visible,
            pins: Mutex::default(),
            changing: Mutex::default(),
            awaited: Arc::default(),
            wants_full_compaction: AtomicBool::new(false),
            full_compactions: AtomicU64::new(0),
            failed: OnceLock::new(),
            prints: Mutex::default(),
            unread: Mutex::default(),
            place: OnceLock::new(),
        })
    }

    /// Runs an operation of the engine. After damage or a panic, all later operations fail with the
    /// same error.
    pub(crate) fn guard<T>(
        &self,
        action: &str,
        operation: impl FnOnce() -> lsm_tree::Result<T>,
    ) -> Result<T, StateError> {
        self.check()?;
        let failure = match catch_unwind(AssertUnwindSafe(operation)) {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(error)) => Failure::from(error),
            Err(payload) => Failure::from_panic(&*payload),
        };
        let error = translate(&self.layout, action, failure);
        Err(match error {
            StateError::Corrupt { .. } => self.fail(error),
            StateError::Io { .. } => error,
        })
    }

    /// Returns an error if the store has failed.
    pub(crate) fn check(&self) -> Result<(), StateError> {
        self.failed.get().map_or(Ok(()), |error| Err(error.clone()))
    }

    fn fail(&self, error: StateError) -> StateError {
        let note = |error: StateError| {
            if matches!(error, StateError::Corrupt { .. }) && self.is_in_place() {
                // The next start then verifies all files. Without this note, it would find some
                // damage only when reading it.
                let _ = fs::write(self.layout.damage(), error.to_string());
            }
            error
        };
        self.failed.get_or_init(|| note(error)).clone()
    }

    /// Changes the set of tables. After a failure, removes the new files, since the disk may be
    /// full.
    pub(crate) fn change<T>(
        &self,
        change: impl FnOnce() -> Result<T, StateError>,
    ) -> Result<T, StateError> {
        self.check()?;
        self.check_place()?;
        let first_new = self.tree.next_table_id();
        let changed = change();
        match &changed {
            Ok(_) => {
                self.publish();
                self.forget_versions();
                self.remember_tables();
            }
            Err(StateError::Io { .. }) => self.remove_tables_from(first_new)?,
            Err(StateError::Corrupt { .. }) => {}
        }
        changed
    }

    /// Allows only one thread at a time to change the set of tables. A compaction that is running
    /// no longer pauses if this takes too long.
    pub(crate) fn lock_changes(&self) -> MutexGuard<'_, ()> {
        if let Some(changing) = self.try_lock_changes() {
            return changing;
        }
        let _waiting = self.awaited.begin();
        self.changing.lock()
    }

    /// The same, but returns `None` if another thread is changing it.
    pub(crate) fn try_lock_changes(&self) -> Option<MutexGuard<'_, ()>> {
        self.changing.try_lock().ok()
    }

    fn remove_tables_from(&self, first_new: u64) -> Result<(), StateError> {
        let version = self.tree.current_version();
        if manifest::current_version(&self.layout)? != version.id() {
            let reason =
                "the disk failed while it made a write durable; restart the node, check the disk";
            return Err(self.fail(StateError::Io {
                action: format!("sync {}", self.layout.tree().display()),
                reason: reason.to_owned(),
            }));
        }
        for id in first_new..self.tree.next_table_id() {
            if !version.iter_tables().any(|table| table.id() == id) {
                // If the file cannot be removed now, the next start will remove it.
                let _ = fs::remove_file(self.layout.table(id));
            }
        }
        Ok(())
    }

    /// The latest content.
    pub(crate) fn current(&self) -> Arc<Version> {
        Arc::clone(&self.current.read())
    }

    /// Lets readers see a change. The tree still has the former version, so no file is deleted here.
    fn publish(&self) {
        let mut version = Arc::new(Version::of(&self.tree, self.visible.get()));
        let mut current = self.current.write();
        std::mem::swap(&mut *current, &mut version);
    }

    /// Drops versions of the tree that no snapshot needs, and with them their tables.
    fn forget_versions(&self) {
        let oldest = self.oldest_needed();
        let mut versions = self.tree.get_version_history_lock();
        if let Err(error) = versions.maintenance(&self.layout.tree(), oldest) {
            tracing::warn!(store = %self.layout.root().display(), %error, "old files could not be removed");
        }
    }

    fn oldest_needed(&self) -> u64 {
        let pins = self.pins.lock();
        let pinned = pins.keys().next().copied();
        pinned.unwrap_or_else(|| self.current().sequence)
    }

    /// The latest content for a snapshot. The tree keeps its tables, so that the next change after
    /// the snapshot deletes them, and not the thread that drops it.
    pub(crate) fn pin(&self) -> Arc<Version> {
        let mut pins = self.pins.lock();
        let version = self.current();
        *pins.entry(version.sequence).or_default() += 1;
        version
    }

    pub(crate) fn unpin(&self, sequence: u64) {
        let mut pins = self.pins.lock();
        let count = pins
            .get_mut(&sequence)
            .expect("only what is pinned is unpinned");
        *count -= 1;
        if *count == 0 {
            pins.remove(&sequence);
        }
    }

    /// Runs one step of compaction. Returns whether there was anything to do.
    pub(crate) fn compact_step(&self) -> Result<bool, StateError> {
        // Tables must be verified first: a merge would hide that one was the wrong file.
        if !self.unread.lock().is_empty() {
            return Ok(false);
        }
        let is_full = self.wants_full_compaction.swap(false, Ordering::Relaxed);
        if is_full {
            self.change(|| Run::tighten_ends(self))?;
        }
        let before = self.tree.current_version().id();
        let strategy = merges::strategy(&self.tree);
        let oldest = self.oldest_needed();

        let sequence = self.current().sequence;
        let compact = || match is_full {
            true => self.tree.major_compact(merges::TABLE_BYTES, oldest),
            false => self.tree.compact(strategy, oldest),
        };
        self.change(|| self.guard("compact", compact))?;
        // A snapshot keeps deleted values, or the tables that had them.
        if is_full && oldest == sequence && self.tree.version_free_list_len() == 0 {
            self.full_compactions.fetch_add(1, Ordering::Relaxed);
        }
        Ok(self.tree.current_version().id() != before)
    }

    /// Merges runs if there are too many for a reader to look into.
    pub(crate) fn bound_runs(&self) -> Result<(), StateError> {
        while self.tree.l0_run_count() >= RUNS_MAX && self.compact_step()? {}
        Ok(())
    }
}

fn config(
    layout: &Layout,
    cache: &SharedCache,
    next: SequenceNumberCounter,
    visible: SequenceNumberCounter,
) -> Config {
    Config::new(layout.tree(), next, visible)
        .use_cache(Arc::clone(&cache.blocks))
        .with_compaction_filter_factory(Some(Arc::new(Pauses(layout.clone()))))
        .use_descriptor_table(Some(Arc::clone(&cache.files)))
        .data_block_size_policy(BlockSizePolicy::all(BLOCK_BYTES))
        .data_block_compression_policy(CompressionPolicy::all(CompressionType::Lz4))
        // Indexes and filters use the shared cache instead of memory of their own, so an idle
        // partition needs next to nothing.
        .index_block_partitioning_policy(PinningPolicy::all(true))
        .index_block_pinning_policy(PinningPolicy::all(false))
        // A filter in a single block would have hundreds of kilobytes, to be read and checked
        // completely whenever the cache has evicted it.
        .filter_block_partitioning_policy(PinningPolicy::all(true))
        .filter_block_pinning_policy(PinningPolicy::all(false))
}

/// Converts a failure for the users of the state. It names the damaged file and offset; finding
/// them takes reading all files, but the store stops here anyway.
fn translate(layout: &Layout, action: &str, failure: Failure) -> StateError {
    match failure {
        Failure::Io(error) => error::io(format!("{action} {}", layout.root().display()), &error),
        Failure::Damage(reason) => match manifest::find_damaged_table(layout) {
            Ok(Some(table)) => table.into_error(reason),
            Ok(None) => error::corrupt(layout.root(), format!("{action}: {reason}")),
            Err(named) => named,
        },
    }
}
