//! An open database: which files belong to it, point lookups, and the caches.
//!
//! The tables form *sorted runs*, whose key ranges do not overlap: one for each table of level 0,
//! and one for each other level. Among the versions of a key, the highest sequence number wins.

use std::cmp::Reverse;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, fs};

use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};

use crate::rocksdb::block::Handle;
use crate::rocksdb::error::{Error, Fault};
use crate::rocksdb::limits::{
    BLOCK_CACHE_BYTES, CURRENT_BYTES, INDEX_CACHE_BYTES, OPEN_TABLES, SORTED_RUNS,
};
use crate::rocksdb::manifest::{Manifest, TableFile};
use crate::rocksdb::rows::Rows;
use crate::rocksdb::scan::{Cursor, Scan};
use crate::rocksdb::table::Table;
use crate::rocksdb::{input, log, wal};

/// The default column family of a RocksDB directory, read-only.
pub struct Database {
    dir: PathBuf,
    /// From the highest level to the lowest, so that the newest version is usually found first.
    pub(crate) runs: Vec<Vec<TableFile>>,
    /// The writes of the write-ahead logs.
    pub(crate) replayed: Arc<Rows>,
    replayed_batches: u64,
    files: Vec<PathBuf>,
    size: u64,
    /// By the table's number.
    tables: Cache<u64, Arc<Table>, Memory>,
    /// By the table's number and the block's offset.
    blocks: Cache<(u64, u64), Arc<Rows>, Memory>,
}

impl Database {
    /// Reads the MANIFEST, the index of each table, and the write-ahead logs. Data blocks are
    /// verified when they are first used, so later calls can report damage too.
    pub fn open(dir: &Path) -> Result<Self, Error> {
        let current = dir.join("CURRENT");
        let (name, current_size) = read_current(&current)?;
        let manifest_path = dir.join(name);
        let mut manifest = Manifest::read(&manifest_path)?;
        let logs = list_logs(dir, &manifest, &manifest_path)?;
        let tables = std::mem::take(&mut manifest.tables).into_values().collect();
        let mut database = Self {
            dir: dir.to_owned(),
            runs: sorted_runs(tables).map_err(|fault| fault.at(&manifest_path, 0))?,
            replayed: Arc::default(),
            replayed_batches: 0,
            files: vec![current, manifest_path],
            size: current_size + manifest.size,
            tables: cache(OPEN_TABLES, INDEX_CACHE_BYTES),
            blocks: cache(BLOCK_CACHE_BYTES / 8192, BLOCK_CACHE_BYTES),
        };
        for table in database.runs.iter().flatten() {
            database.table(table)?;
            database.files.push(table_path(dir, table.number));
            database.size += table.size;
        }
        database.replay(logs, &manifest)?;
        Ok(database)
    }

    /// The value of a key.
    pub fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        let mut newest = self
            .replayed
            .find(key)
            .map(|row| (row.sequence(), row.live_value()));
        for run in &self.runs {
            let run = from_key(run, key);
            let Some(table) = run.first().filter(|table| *table.smallest <= *key) else {
                continue;
            };
            let is_newer = |sequence| newest.as_ref().is_none_or(|(found, _)| sequence > *found);
            if is_newer(table.largest_sequence)
                && let Some(cursor) = Cursor::seek(self, run, key, key)?
                && let Some(row) = cursor.row()
                && row.key == key
                && is_newer(row.sequence())
            {
                newest = Some((row.sequence(), row.live_value()));
            }
        }
        Ok(newest.and_then(|(_, value)| value))
    }

    /// The rows whose keys begin with `prefix`, in key order.
    pub fn scan(&self, prefix: &[u8]) -> Scan<'_> {
        Scan::new(self, prefix, prefix)
    }

    /// The rows whose keys are not less than `start`, in key order.
    pub fn scan_from(&self, start: &[u8]) -> Scan<'_> {
        Scan::new(self, start, &[])
    }

    /// The files in use: CURRENT, the MANIFEST, the live tables and the write-ahead logs.
    pub fn files(&self) -> Vec<PathBuf> {
        self.files.clone()
    }

    /// The total size of [`Self::files`] in bytes.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// How many write batches were taken from write-ahead logs.
    pub fn replayed_batches(&self) -> u64 {
        self.replayed_batches
    }

    pub(crate) fn table(&self, listed: &TableFile) -> Result<Arc<Table>, Error> {
        if let Some(table) = self.tables.get(&listed.number) {
            return Ok(table);
        }
        let table = Arc::new(Table::open(table_path(&self.dir, listed.number), listed)?);
        self.tables.insert(listed.number, table.clone());
        Ok(table)
    }

    pub(crate) fn block(&self, number: u64, table: &Table, at: Handle) -> Result<Arc<Rows>, Error> {
        if let Some(rows) = self.blocks.get(&(number, at.offset)) {
            return Ok(rows);
        }
        let rows = Arc::new(table.rows(at)?);
        self.blocks.insert((number, at.offset), rows.clone());
        Ok(rows)
    }

    fn replay(&mut self, logs: Vec<(u64, PathBuf)>, manifest: &Manifest) -> Result<(), Error> {
        let first = manifest.first_logs.get(&0).copied().unwrap_or(0);
        let mut rows = Rows::default();
        for (number, path) in logs {
            self.size += log::read(&path, &mut |batch| {
                if number < first {
                    // Only another column family needs this log; its writes must be refused.
                    return wal::replay(batch, &mut Rows::default());
                }
                self.replayed_batches += 1;
                wal::replay(batch, &mut rows)
            })?;
            self.files.push(path);
        }
        rows.sort();
        rows.shrink();
        self.replayed = Arc::new(rows);
        Ok(())
    }
}

impl fmt::Debug for Database {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Database").field(&self.dir).finish()
    }
}

/// The tables of a run that may have `key` or greater keys.
pub(crate) fn from_key<'a>(run: &'a [TableFile], key: &[u8]) -> &'a [TableFile] {
    &run[run.partition_point(|table| *table.largest < *key)..]
}

pub(crate) fn table_path(dir: &Path, number: u64) -> PathBuf {
    dir.join(format!("{number:06}.sst"))
}

/// Returns the name of the MANIFEST, and the size of CURRENT.
fn read_current(path: &Path) -> Result<(String, u64), Error> {
    let (file, size) = input::open(path)?;
    let mut content = Vec::new();
    let read = file.take(CURRENT_BYTES).read_to_end(&mut content);
    read.map_err(|error| Error::io(path, error))?;
    match content.strip_prefix(b"MANIFEST-") {
        Some([digits @ .., b'\n']) if digits.iter().all(u8::is_ascii_digit) => {
            Ok((format!("MANIFEST-{}", digits.escape_ascii()), size))
        }
        _ => Err(Fault::Damaged("it does not name a MANIFEST").at(path, 0)),
    }
}

/// Returns the write-ahead logs that are not obsolete, in order.
///
/// It also refuses a table that the MANIFEST has never listed, because that is the only trace of a
/// MANIFEST that was cut between two records.
fn list_logs(dir: &Path, manifest: &Manifest, path: &Path) -> Result<Vec<(u64, PathBuf)>, Error> {
    let first = manifest.first_logs.values().min().copied().unwrap_or(0);
    let mut logs = Vec::new();
    for entry in fs::read_dir(dir).map_err(|error| Error::io(dir, error))? {
        let name = entry.map_err(|error| Error::io(dir, error))?.file_name();
        let name = name.to_string_lossy();
        let parts = name.split_once('.');
        match parts.map(|(number, extension)| (number.parse::<u64>(), extension)) {
            Some((Ok(number), "log")) if number >= first => logs.push((number, dir.join(&*name))),
            Some((Ok(number), "sst")) if !manifest.mentioned.contains(&number) => {
                return Err(Error::Damaged {
                    file: path.to_owned(),
                    offset: manifest.size,
                    what: format!(
                        "it does not list {name}, so it is truncated or RocksDB was still writing"
                    ),
                });
            }
            _ => {}
        }
    }
    logs.sort_unstable();
    Ok(logs)
}

fn sorted_runs(mut tables: Vec<TableFile>) -> Result<Vec<Vec<TableFile>>, Fault> {
    fn order(table: &TableFile) -> impl Ord {
        let age = (table.level == 0).then_some(Reverse(table.largest_sequence));
        (
            table.level,
            age,
            &table.smallest,
            Reverse(table.smallest_tag),
        )
    }
    tables.sort_unstable_by(|one, other| order(one).cmp(&order(other)));
    let mut runs: Vec<Vec<TableFile>> = Vec::new();
    for table in tables {
        match runs.last_mut() {
            Some(run) if table.level > 0 && table.level == run[0].level => {
                if run[run.len() - 1].largest > table.smallest {
                    return Err(Fault::Damaged("two tables of a level overlap"));
                }
                run.push(table);
            }
            _ => runs.push(vec![table]),
        }
    }
    if runs.len() > SORTED_RUNS {
        return Err(Fault::Unsupported(format!(
            "more than {SORTED_RUNS} overlapping tables"
        )));
    }
    Ok(runs)
}

/// Weighs what is cached by its bytes.
#[derive(Clone)]
struct Memory;

impl Weighter<u64, Arc<Table>> for Memory {
    fn weight(&self, _: &u64, table: &Arc<Table>) -> u64 {
        // The minimum weight limits the number of open files.
        table.index.size().max(INDEX_CACHE_BYTES / OPEN_TABLES) as u64
    }
}

impl Weighter<(u64, u64), Arc<Rows>> for Memory {
    fn weight(&self, _: &(u64, u64), rows: &Arc<Rows>) -> u64 {
        (size_of::<Rows>() + rows.size()) as u64
    }
}

fn cache<K: Eq + std::hash::Hash, V: Clone>(items: usize, bytes: usize) -> Cache<K, V, Memory>
where
    Memory: Weighter<K, V>,
{
    // One shard admits the largest entries. Readers move on through the keys, so new entries get
    // half of the room instead of the default of a few percent.
    let options = OptionsBuilder::new()
        .shards(1)
        .hot_allocation(0.5)
        .estimated_items_capacity(items)
        .weight_capacity(bytes as u64)
        .build()
        .expect("both capacities are set");
    let hasher = DefaultHashBuilder::default();
    Cache::with_options(options, Memory, hasher, DefaultLifecycle::default())
}
