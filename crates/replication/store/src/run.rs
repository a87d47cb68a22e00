//! Writes a sorted run.

use lsm_tree::{AbstractTree, AnyIngestion, Guard, UserKey, UserValue};
use skep_governor::give_way;
use skep_state::StateError;

use crate::ends::{ENDS_KEY, RunEnds};
use crate::engine::Engine;
use crate::parts::Parts;

/// Key of the metadata. It comes after all content, so that a run can end with metadata that is
/// known only then.
pub(crate) const META_KEY: &[u8] = &[0xff];
/// Longest key in the engine's format.
pub(crate) const KEY_BYTES_MAX: usize = u16::MAX as usize;

/// A run being written. It is neither visible nor durable before [`Run::finish`].
pub(crate) struct Run<'a> {
    engine: &'a Engine,
    ingestion: AnyIngestion<'a>,
    last_key: Vec<u8>,
    ends: RunEnds,
    parts: Parts,
}

impl<'a> Run<'a> {
    pub(crate) fn begin(engine: &'a Engine) -> Result<Run<'a>, StateError> {
        let ingestion = engine.guard("write", || lsm_tree::AnyTree::ingestion(&engine.tree))?;
        Ok(Run {
            engine,
            ingestion,
            last_key: Vec::new(),
            ends: RunEnds::default(),
            parts: Parts::of(&engine.layout),
        })
    }

    /// Adds a pair or a deletion. Keys must ascend.
    pub(crate) fn add(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), StateError> {
        give_way();
        assert_key(key);
        assert!(key > self.last_key.as_slice(), "keys of a run ascend");
        if key.first() != self.last_key.first() {
            self.ends.add(&self.last_key);
        }
        self.last_key.clear();
        self.last_key.extend_from_slice(key);
        self.parts.wrote(key.len() + value.map_or(0, <[u8]>::len));
        self.write(key, value)
    }

    fn write(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), StateError> {
        let ingestion = &mut self.ingestion;
        self.engine.guard("write", || match value {
            Some(value) => ingestion.write(UserKey::from(key), UserValue::from(value)),
            None => ingestion.write_tombstone(UserKey::from(key)),
        })
    }

    /// Adds the run and its metadata to the store, durably.
    pub(crate) fn finish(mut self, meta: &[u8]) -> Result<(), StateError> {
        self.write(META_KEY, Some(meta))?;
        self.finish_with_ends()
    }

    /// Stores bounds that are no deleted keys, which may contain erased data.
    pub(crate) fn tighten_ends(engine: &'a Engine) -> Result<(), StateError> {
        let sequence = engine.current().sequence;
        let last_key = |table| {
            engine.guard("read", || {
                let last = engine.tree.prefix([table], sequence, None).next_back();
                last.map(|pair| Ok(pair.key()?.to_vec())).transpose()
            })
        };
        match engine.ends.tighten(last_key)? {
            true => Run::begin(engine)?.finish_with_ends(),
            false => Ok(()),
        }
    }

    fn finish_with_ends(mut self) -> Result<(), StateError> {
        self.ends.add(&self.last_key);
        let ends = std::mem::take(&mut self.ends).into_tables();
        if let Some(ends) = self.engine.ends.raise(ends) {
            self.write(ENDS_KEY, Some(&ends))?;
        }
        let ingestion = self.ingestion;
        self.engine.guard("write", || ingestion.finish())
    }
}

fn assert_key(key: &[u8]) {
    assert!(
        key.first().is_some_and(|table| *table != META_KEY[0]),
        "a key begins with the number of a table, below 255"
    );
    assert!(
        key.len() <= KEY_BYTES_MAX,
        "a key has {} bytes, at most {KEY_BYTES_MAX} are possible",
        key.len()
    );
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use skep_state::{LocalMeta, Read, Store};

    use crate::{Compact, PartitionStore, StoreOptions};

    #[test]
    fn full_compaction_leaves_no_deleted_key_once_no_snapshot_needs_it() {
        let directory = tempfile::tempdir().unwrap();
        let open = || PartitionStore::open(directory.path(), &StoreOptions::default()).unwrap();
        let store = open();
        let write = |keys: &[&'static str], value: Option<&'static [u8]>| {
            let mut writes = keys.iter().map(|key| (key.as_bytes(), value));
            store
                .write(&mut writes, &LocalMeta::from_static(b"meta"))
                .unwrap();
        };
        let compact = || {
            store
                .engine()
                .wants_full_compaction
                .store(true, Ordering::Relaxed);
            store.compact().unwrap();
            store.full_compactions()
        };
        let has_secret = || {
            let mut tables = std::fs::read_dir(directory.path().join("tree/tables")).unwrap();
            tables.any(|it| {
                String::from_utf8_lossy(&std::fs::read(it.unwrap().path()).unwrap())
                    .contains("secret")
            })
        };
        write(&["a1", "a2", "a3 secret", "b secret", "c"], Some(b"value"));
        let snapshot = store.snapshot().unwrap();
        write(&["a3 secret", "b secret"], None);
        assert_eq!((compact(), has_secret()), (0, true));
        assert!(snapshot.get(b"b secret").unwrap().is_some());
        drop(snapshot);
        assert_eq!((compact(), has_secret()), (1, false));
        write(&["b "], Some(b"value"));
        assert!(!has_secret());
        drop(store);
        let store = open();
        for key in ["a1", "a2", "b ", "c"] {
            assert!(store.get(key.as_bytes()).unwrap().is_some(), "{key}");
        }
        assert_eq!(store.meta().unwrap().unwrap(), "meta");
    }
}
