//! What compaction writes depends on how much has changed, and not on how large the store is.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

mod common;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::path::Path;

use common::{Content, Write, apply, batch, open, read_all, write};
use skep_governor::Kind;
use skep_governor::testkit::PausePoints;
use skep_state::{Read, Store};
use skep_store::{Compact, PartitionStore};

/// A store, what it should contain, and all tables that it has ever had, with their sizes.
struct Watched<'a> {
    directory: &'a Path,
    store: PartitionStore,
    content: Content,
    tables: BTreeMap<OsString, u64>,
}

impl Watched<'_> {
    /// Begins with four merged runs of so many writes each.
    fn filled(directory: &Path, size: u64) -> Watched<'_> {
        let mut watched = Watched {
            directory,
            store: open(directory),
            content: Content::new(),
            tables: BTreeMap::new(),
        };
        let mut generation = 0;
        while generation < 4 || watched.store.stats().unmerged_runs > 0 {
            generation += 1;
            watched.write(&batch(generation, size));
        }
        watched
    }

    fn write(&mut self, writes: &[Write]) {
        write(&self.store, writes, "").unwrap();
        apply(&mut self.content, writes);
        self.look();
        while self.store.compact().unwrap() {
            self.look();
        }
    }

    fn look(&mut self) {
        for table in fs::read_dir(self.directory.join("tree/tables")).unwrap() {
            let table = table.unwrap();
            let bytes = table.metadata().unwrap().len();
            self.tables.insert(table.file_name(), bytes);
        }
    }

    fn written(&self) -> u64 {
        self.tables.values().sum()
    }
}

#[test]
fn small_changes_cost_the_same_in_a_larger_store() {
    let costs = [3_000, 30_000].map(|size| {
        let directory = tempfile::tempdir().unwrap();
        let mut watched = Watched::filled(directory.path(), size);
        let before = watched.written();
        for generation in 100..120 {
            watched.write(&batch(generation, 10));
            assert!(watched.store.stats().unmerged_runs < 4);
        }
        watched.written() - before
    });
    assert!(costs[1] <= costs[0] * 11 / 10, "bytes written: {costs:?}");
}

#[test]
fn small_runs_keep_their_deletions_until_they_are_merged() {
    let directory = tempfile::tempdir().unwrap();
    let mut watched = Watched::filled(directory.path(), 3_000);
    let (snapshot, before) = (watched.store.snapshot().unwrap(), watched.content.clone());
    let mut merged_at = None;
    for generation in 10..70 {
        let writes = batch(generation, 30);
        watched.write(&writes);
        assert_eq!(read_all(&watched.store).unwrap(), watched.content);
        for (key, value) in writes {
            assert_eq!(watched.store.get(&key).unwrap().map(Vec::from), value);
        }
        if watched.store.stats().unmerged_runs == 0 {
            merged_at.get_or_insert(generation);
        }
    }
    assert!(merged_at.is_some_and(|at| at > 20), "at {merged_at:?}");
    assert_eq!(read_all(&*snapshot).unwrap(), before);
    let Watched { store, content, .. } = watched;
    drop((store, snapshot));
    assert_eq!(read_all(&open(directory.path())).unwrap(), content);
}

#[test]
fn compaction_can_pause_after_every_pair() {
    let directory = tempfile::tempdir().unwrap();
    let points = PausePoints::of(Kind::Compaction);
    let watched = Watched::filled(directory.path(), 1_000);
    points.assert_at_least(watched.content.len());
}
