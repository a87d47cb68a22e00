//! An upper bound for the keys of each table, so that reads beyond it cost nothing.
//!
//! The newest entities have the highest keys of a table. Most reads look for such keys, which are
//! still in the overlay above and not in the store. Without the bounds, finding that out would cost
//! as much as a read of the store, and more with every run: a scan opens each run that contains
//! part of the table.
//!
//! **Invariant**: at any moment, no readable key of a table is above its bound. The bounds that
//! readers use only grow, so they are valid for snapshots too, and they grow before the new keys
//! become visible. They are stored as a pair of the run, like the metadata. A deleted key may remain
//! the stored bound until the next full compaction.

use std::collections::BTreeMap;

use antidote::{Mutex, RwLock};
use skep_state::KeyRange;

/// Key of the bounds, after that of the metadata.
pub(crate) const ENDS_KEY: &[u8] = &[0xff, 0x01];

const LENGTH_BYTES: usize = 2;

/// The bounds of a store's tables. Stores of format 1 have none, so every read looks into them.
#[derive(Debug)]
pub(crate) struct Ends {
    known: RwLock<Option<Tables>>,
    /// Valid only for the latest content.
    stored: Mutex<Tables>,
}

type Tables = BTreeMap<u8, Vec<u8>>;

impl Default for Ends {
    fn default() -> Ends {
        Ends {
            known: RwLock::new(None),
            stored: Mutex::default(),
        }
    }
}

impl Ends {
    /// The bounds of an empty store.
    pub(crate) fn of_nothing() -> Ends {
        Ends::of(Tables::new())
    }

    fn of(tables: Tables) -> Ends {
        Ends {
            known: RwLock::new(Some(tables.clone())),
            stored: Mutex::new(tables),
        }
    }

    /// Decodes the latest bounds. The error says what is wrong.
    pub(crate) fn decode(mut bytes: &[u8]) -> Result<Ends, String> {
        let mut tables = Tables::new();
        while !bytes.is_empty() {
            let (length, rest) = bytes
                .split_first_chunk::<LENGTH_BYTES>()
                .ok_or("the ends of tables are cut off")?;
            let length = usize::from(u16::from_le_bytes(*length));
            let (key, rest) = rest
                .split_at_checked(length)
                .ok_or("the end of a table is cut off")?;
            let table = *key.first().ok_or("the end of a table is empty")?;
            if tables.insert(table, key.to_vec()).is_some() {
                return Err(format!("table {table} has two ends"));
            }
            bytes = rest;
        }
        Ok(Ends::of(tables))
    }

    /// Raises the bounds by the last keys of a run, and returns their new encoding to be written
    /// with it; `None` if the store has no bounds.
    pub(crate) fn raise(&self, run: Tables) -> Option<Vec<u8>> {
        let mut known = self.known.write();
        let mut stored = self.stored.lock();
        for ends in [known.as_mut()?, &mut stored] {
            for (table, key) in &run {
                let end = ends.entry(*table).or_default();
                if *end < *key {
                    end.clone_from(key);
                }
            }
        }
        let mut bytes = Vec::new();
        for key in stored.values() {
            let length = u16::try_from(key.len()).expect("keys of a run have no more bytes");
            bytes.extend_from_slice(&length.to_le_bytes());
            bytes.extend_from_slice(key);
        }
        Some(bytes)
    }

    /// Lowers the bounds to be stored to the last key of each table. Returns whether there were any.
    /// The store must not change meanwhile.
    pub(crate) fn tighten<E>(
        &self,
        last_key: impl Fn(u8) -> Result<Option<Vec<u8>>, E>,
    ) -> Result<bool, E> {
        let stored = || self.stored.lock();
        let (before, mut exact) = (stored().clone(), Tables::new());
        for table in before.keys() {
            exact.extend(last_key(*table)?.map(|key| (*table, key)));
        }
        *stored() = exact;
        Ok(!before.is_empty())
    }

    /// Whether the key certainly does not exist.
    pub(crate) fn excludes(&self, key: &[u8]) -> bool {
        let known = self.known.read();
        match (known.as_ref(), key.first()) {
            (Some(known), Some(table)) => known.get(table).is_none_or(|end| end.as_slice() < key),
            _ => false,
        }
    }

    /// Whether the range certainly contains no keys.
    pub(crate) fn exclude(&self, range: KeyRange<'_>) -> bool {
        let (Some(table), Some(to)) = (range.from.first(), range.to) else {
            return false;
        };
        let of_one_table = match to {
            [] => false,
            // The first possible key of the next table consists only of the table's number.
            [next] => *next <= table.saturating_add(1),
            [last, ..] => last == table,
        };
        of_one_table && self.excludes(range.from)
    }
}

/// The last key of each table in a run that is being written.
#[derive(Debug, Default)]
pub(crate) struct RunEnds(Tables);

impl RunEnds {
    /// Notes the last key of a table, when the run continues with the next table.
    pub(crate) fn add(&mut self, last_key: &[u8]) {
        if let Some(table) = last_key.first() {
            self.0.insert(*table, last_key.to_vec());
        }
    }

    pub(crate) fn into_tables(self) -> Tables {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ends(keys: &[&[u8]]) -> Ends {
        let mut run = RunEnds::default();
        keys.iter().for_each(|key| run.add(key));
        let ends = Ends::of_nothing();
        ends.raise(run.into_tables());
        ends
    }

    fn range<'a>(from: &'a [u8], to: Option<&'a [u8]>) -> KeyRange<'a> {
        KeyRange { from, to }
    }

    #[test]
    fn only_keys_above_a_tables_end_are_excluded() {
        let ends = ends(&[b"a5", b"c5"]);
        for (key, excluded) in [
            (&b"a4"[..], false),
            (b"a5", false),
            (b"a50", true),
            (b"b", true),
            (b"c4", false),
            (b"c6", true),
            (b"", false),
        ] {
            assert_eq!(ends.excludes(key), excluded, "{key:?}");
        }
    }

    #[test]
    fn only_a_range_within_one_table_is_excluded() {
        let ends = ends(&[b"a5", b"c5"]);
        for (from, to, excluded) in [
            (&b"a6"[..], Some(&b"a9"[..]), true),
            (b"a6", Some(b"b"), true),
            (b"a5", Some(b"b"), false),
            (b"a6", Some(b"b0"), false),
            (b"a6", Some(b"c"), false),
            (b"a6", None, false),
            (b"b", Some(b"c"), true),
            (b"", Some(b"c"), false),
        ] {
            assert_eq!(ends.exclude(range(from, to)), excluded, "{from:?} {to:?}");
        }
    }

    #[test]
    fn ends_never_shrink_and_read_as_they_were_written() {
        let ends = ends(&[b"a5", b"c5"]);
        let mut run = RunEnds::default();
        run.add(b"a4");
        run.add(b"c7");
        let bytes = ends.raise(run.into_tables()).unwrap();
        let read = Ends::decode(&bytes).unwrap();
        assert!(!read.excludes(b"a5") && read.excludes(b"a6"));
        assert!(!read.excludes(b"c7") && read.excludes(b"c8"));
    }

    #[test]
    fn without_ends_nothing_is_excluded_and_none_are_written() {
        let ends = Ends::default();
        assert_eq!(ends.raise(RunEnds::default().into_tables()), None);
        assert!(!ends.excludes(b"a"));
        assert!(!ends.exclude(range(b"a", Some(b"b"))));
    }

    #[test]
    fn invalid_table_ends_are_refused() {
        for bytes in [
            &b"\x05"[..],
            b"\x05\x00a",
            b"\x00\x00",
            b"\x01\x00a\x01\x00a",
        ] {
            assert!(Ends::decode(bytes).is_err(), "{bytes:?}");
        }
    }
}
