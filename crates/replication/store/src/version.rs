//! The tables of a store between two changes, which is what readers use.
//!
//! The engine's own reads take a lock that it holds through the five syncs of a change and while it
//! deletes tables, so commands would wait for every write-back and compaction. A version is read
//! without that lock. The store has no memtables, so its tables are all there is.

use lsm_tree::table::filter::standard_bloom::Builder as Filter;
use lsm_tree::{AbstractTree, AnyTree, InternalValue, Slice, Tree};

use crate::gaps::Gaps;
use crate::recent::Recent;

/// Sequence number that hides nothing of a version.
const NEWEST: u64 = u64::MAX;

/// Pairs in the order of their keys.
pub(crate) type Pairs = Box<dyn Iterator<Item = lsm_tree::Result<InternalValue>>>;

// The engine does not export the types of its versions, so closures hold them.
type Get = dyn Fn(&[u8]) -> lsm_tree::Result<Option<InternalValue>> + Send + Sync;
type Range = dyn Fn(&[u8], &[u8]) -> Pairs + Send + Sync;

/// Statistics for metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoreStats {
    /// Size of the current files. Files kept only for snapshots do not count.
    pub disk_bytes: u64,
    /// Number of current files.
    pub tables: usize,
    /// Number of sorted runs that are not merged yet.
    pub unmerged_runs: usize,
    /// Number of entries, with tombstones and overwritten values.
    pub entries: u64,
    /// Number of tombstones.
    pub tombstones: u64,
}

/// Content that never changes.
pub(crate) struct Version {
    /// It has the writes with lower sequence numbers.
    pub(crate) sequence: u64,
    pub(crate) stats: StoreStats,
    pub(crate) gaps: Gaps,
    pub(crate) recent: Recent,
    get: Box<Get>,
    range: Box<Range>,
}

impl Version {
    /// The tree as it is now. Nobody may change it meanwhile.
    pub(crate) fn of(tree: &AnyTree, sequence: u64) -> Version {
        let levels = tree.current_version();
        let get = move |key: &[u8]| {
            let hash = Filter::get_hash(key);
            // Newer runs come first.
            let runs = levels.iter_levels().flat_map(|level| level.iter());
            let mut tables = runs.filter_map(|run| run.get_for_key(key));
            let found = tables.find_map(|table| table.get(key, NEWEST, hash).transpose());
            found.transpose()
        };
        let whole = tree.get_version_history_lock().latest_version();
        let range = move |from: &[u8], to: &[u8]| -> Pairs {
            let bounds = Slice::from(from)..Slice::from(to);
            let pairs = Tree::create_internal_range(whole.clone(), &bounds, NEWEST, None);
            Box::new(pairs)
        };
        Version {
            sequence,
            stats: StoreStats {
                disk_bytes: tree.disk_space(),
                tables: tree.table_count(),
                unmerged_runs: tree.l0_run_count(),
                entries: tree.approximate_len() as u64,
                tombstones: tree.tombstone_count(),
            },
            gaps: Gaps::default(),
            recent: Recent::default(),
            get: Box::new(get),
            range: Box::new(range),
        }
    }

    pub(crate) fn get(&self, key: &[u8]) -> lsm_tree::Result<Option<Slice>> {
        let found = (self.get)(key)?.filter(|pair| !pair.is_tombstone());
        Ok(found.map(|pair| pair.value))
    }

    /// The pairs from a key up to, and without, another.
    pub(crate) fn range(&self, from: &[u8], to: &[u8]) -> Pairs {
        (self.range)(from, to)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;
    use std::time::Duration;

    use skep_state::{KeyRange, Read, Store, Visit};

    use super::*;
    use crate::{PartitionStore, StoreOptions};

    fn keys(content: &dyn Read) -> Vec<Vec<u8>> {
        let (mut keys, from, to) = (Vec::new(), b"a".as_slice(), Some(b"b".as_slice()));
        let scanned = content.scan(KeyRange { from, to }, &mut |key, _| {
            keys.push(key.to_vec());
            Visit::Next
        });
        scanned.map(|()| keys).unwrap()
    }

    fn write(store: &PartitionStore, key: &[u8], value: Option<&[u8]>) {
        let mut writes = [(key, value)].into_iter();
        store.write(&mut writes, &"meta".into()).unwrap();
    }

    #[test]
    fn nobody_who_reads_waits_for_a_change() {
        let directory = tempfile::tempdir().unwrap();
        let store = PartitionStore::open(directory.path(), &StoreOptions::default()).unwrap();
        write(&store, b"a1", Some(b"one"));
        let (done, read) = channel();
        std::thread::scope(|scope| {
            let _changing = store.engine().lock_changes();
            let _syncing = store.engine().tree.get_version_history_lock();
            scope.spawn(|| {
                let snapshot = store.snapshot().unwrap();
                let values = [store.get(b"a1"), snapshot.get(b"a1"), store.meta()];
                let scanned = [keys(&store), keys(&*snapshot)].concat();
                let all = (values.map(Result::unwrap), scanned, store.stats().tables);
                done.send(all).unwrap();
            });
            let (values, scanned, tables) = read.recv_timeout(Duration::from_secs(60)).unwrap();
            assert_eq!(values.map(Option::unwrap), ["one", "one", "meta"]);
            assert_eq!((scanned, tables), (vec![b"a1".to_vec(); 2], 1));
        });
    }

    #[test]
    fn a_read_is_remembered_for_its_version_alone() {
        let directory = tempfile::tempdir().unwrap();
        let store = PartitionStore::open(directory.path(), &StoreOptions::default()).unwrap();
        for value in [None, Some(&b"one"[..]), Some(b"two"), None] {
            write(&store, b"a1", value);
            for _ in 0..2 {
                assert_eq!(store.get(b"a1").unwrap().as_deref(), value);
                assert!(store.engine().current().recent.get(b"a1").is_some());
            }
        }
    }

    #[test]
    fn a_gap_is_remembered_for_its_version_alone() {
        let directory = tempfile::tempdir().unwrap();
        let store = PartitionStore::open(directory.path(), &StoreOptions::default()).unwrap();
        write(&store, b"a1", None);
        let before = store.snapshot().unwrap();
        assert!(keys(&store).is_empty());
        assert!(store.engine().current().gaps.cover(b"a", b"b"));
        write(&store, b"a1", Some(b"one"));
        assert!(keys(&*before).is_empty());
        assert_eq!([keys(&store), keys(&store)], [[b"a1"], [b"a1"]]);
    }
}
