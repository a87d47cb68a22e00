//! The pairs of a backup that belong to some instances.
//!
//! The log reaches instances in any order, and each has pairs in a dozen chunks. Reading them
//! beforehand, in the order of their keys, fetches a chunk once instead of once for each instance.
//!
//! **Invariant**: a group is kept whole or not at all, so a read has the same result as below.

use std::cell::RefCell;
use std::collections::HashMap;

use bytes::Bytes;
use skep_state::{KeyRange, Read, StateError, Visit, Visitor, prefix_end};

/// The start of a key: its table, and the key of what owns the pair.
type Group = [u8; 9];

type Pair = (Vec<u8>, Bytes);

/// Memory of a group or a pair in addition to keys and values.
const OVERHEAD: usize = 64;

/// Groups of pairs. Most are empty.
#[derive(Default)]
pub(super) struct Excerpt {
    groups: HashMap<Group, Box<[Pair]>>,
    bytes: usize,
}

/// The group that has all keys of a range, if there is one.
fn group_of(range: KeyRange<'_>) -> Option<&Group> {
    let group = range.from.first_chunk()?;
    (range.to? <= &prefix_end(group)?[..]).then_some(group)
}

impl Excerpt {
    /// As [`Read::get`] of `below`.
    pub fn get(&self, below: &dyn Read, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        let group: Option<&Group> = key.first_chunk();
        match group.and_then(|group| self.groups.get(group)) {
            Some(pairs) => {
                let found = pairs.binary_search_by(|(own, _)| own[..].cmp(key));
                Ok(found.ok().map(|place| pairs[place].1.clone()))
            }
            None => below.get(key),
        }
    }

    /// As [`Read::scan`] of `below`.
    pub fn scan(
        &self,
        below: &dyn Read,
        range: KeyRange<'_>,
        visit: &mut Visitor<'_>,
    ) -> Result<(), StateError> {
        let Some(pairs) = group_of(range).and_then(|group| self.groups.get(group)) else {
            return below.scan(range, visit);
        };
        let first = pairs.partition_point(|(key, _)| key[..] < *range.from);
        for (key, value) in &pairs[first..] {
            if !range.ends_after(key) || visit(key, value) == Visit::Stop {
                break;
            }
        }
        Ok(())
    }
}

/// Reads a state, and keeps each group that is touched until the memory is used up.
pub(super) struct Recorder<'a> {
    below: &'a dyn Read,
    excerpt: RefCell<Excerpt>,
    bytes_max: usize,
}

impl<'a> Recorder<'a> {
    pub fn new(below: &'a dyn Read, bytes_max: usize) -> Recorder<'a> {
        Recorder {
            below,
            excerpt: RefCell::default(),
            bytes_max,
        }
    }

    pub fn is_full(&self) -> bool {
        self.excerpt.borrow().bytes > self.bytes_max
    }

    pub fn finish(self) -> Excerpt {
        self.excerpt.into_inner()
    }

    fn keep(&self, group: Option<&Group>) -> Result<(), StateError> {
        let is_new = |group: &&Group| !self.excerpt.borrow().groups.contains_key(*group);
        let Some(group) = group.filter(is_new).filter(|_| !self.is_full()) else {
            return Ok(());
        };
        let (end, mut pairs) = (prefix_end(group), Vec::new());
        let range = KeyRange {
            from: group,
            to: end.as_deref(),
        };
        let mut bytes = self.excerpt.borrow().bytes + OVERHEAD;
        self.below.scan(range, &mut |key, value| {
            bytes += OVERHEAD + key.len() + value.len();
            pairs.push((key.to_vec(), Bytes::copy_from_slice(value)));
            match bytes > self.bytes_max {
                true => Visit::Stop,
                false => Visit::Next,
            }
        })?;
        let mut excerpt = self.excerpt.borrow_mut();
        excerpt.bytes = bytes;
        if bytes <= self.bytes_max {
            excerpt.groups.insert(*group, pairs.into());
        }
        Ok(())
    }
}

impl Read for Recorder<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        self.keep(key.first_chunk())?;
        self.below.get(key)
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        self.keep(group_of(range))?;
        self.below.scan(range, visit)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_engine::past::Draft;
    use skep_state::{MemoryStore, TableKey, Txn};

    use super::*;

    fn key(owner: i64, number: u32) -> TableKey {
        TableKey::new(7).i64(owner).u32(number)
    }

    fn values(scan: impl FnOnce(&mut Visitor<'_>) -> Result<(), StateError>) -> Vec<u8> {
        let mut found = Vec::new();
        scan(&mut |_, value| {
            found.push(value[0]);
            Visit::Next
        })
        .unwrap();
        found
    }

    #[test]
    fn what_was_touched_is_read_without_the_backup_and_all_else_from_it() {
        let empty = MemoryStore::default();
        let mut stored = Draft::new(&empty);
        for (owner, number, value) in [(254, 1, 1), (255, 1, 2), (255, 2, 3), (256, 1, 4)] {
            stored.insert(key(owner, number).as_bytes(), vec![value]);
        }
        let (from, own_end) = (key(255, 2), TableKey::new(7).i64(255).end());
        let [own, further] = [&own_end[..], &[8]].map(|to| KeyRange {
            from: from.as_bytes(),
            to: Some(to),
        });
        // The second limit ends within the group.
        for (bytes_max, is_kept) in [(1_000, true), (2 * OVERHEAD + 20, false)] {
            let recorder = Recorder::new(&stored, bytes_max);
            assert_eq!(values(|visit| recorder.scan(own, visit)), [3]);
            assert_eq!(recorder.is_full(), !is_kept);
            let excerpt = recorder.finish();
            let first = excerpt.get(&empty, key(255, 1).as_bytes()).unwrap();
            assert_eq!(first.as_deref(), is_kept.then_some(&[2][..]));
            assert_eq!(values(|visit| excerpt.scan(&stored, own, visit)), [3]);
            assert_eq!(
                values(|visit| excerpt.scan(&stored, further, visit)),
                [3, 4]
            );
            let other = excerpt.get(&stored, key(254, 1).as_bytes()).unwrap();
            assert_eq!(other.unwrap(), [1][..]);
        }
    }
}
