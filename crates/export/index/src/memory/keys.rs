//! Finds the rows of a table in memory by their keys.
//!
//! Most keys arrive in ascending order and are looked up soon afterwards. The end of a sorted list
//! stays in the processor's cache, whereas a large hash table would miss it for every row.
//!
//! **Invariant**: a key is in the list or in the map, never in both.

use rustc_hash::FxHashMap;

/// The place of each key's row.
#[derive(Debug, Default)]
pub struct Keys {
    /// Keys that were the greatest when they arrived; removed ones have no place.
    ascending: Vec<(i64, Option<u32>)>,
    /// All others.
    late: FxHashMap<i64, u32>,
    length: usize,
}

impl Keys {
    /// Number of keys.
    pub const fn len(&self) -> usize {
        self.length
    }

    /// The greatest key.
    pub fn highest(&self) -> Option<i64> {
        let last = self.ascending.iter().rfind(|(_, place)| place.is_some());
        self.late
            .keys()
            .chain(last.map(|(key, _)| key))
            .copied()
            .max()
    }

    /// Bytes of memory in use, roughly.
    pub fn bytes(&self) -> usize {
        (self.ascending.capacity() + self.late.capacity()) * 16
    }

    /// Sets the place of a key.
    pub fn insert(&mut self, key: i64, place: u32) {
        let former = if self.ascending.last().is_none_or(|(last, _)| *last < key) {
            self.ascending.push((key, Some(place)));
            None
        } else if let Some(at) = self.search(key) {
            self.ascending[at].1.replace(place)
        } else {
            self.late.insert(key, place)
        };
        self.length += usize::from(former.is_none());
    }

    /// The place of a key.
    pub fn get(&self, key: i64) -> Option<u32> {
        match self.search(key) {
            Some(at) => self.ascending[at].1,
            None => self.late.get(&key).copied(),
        }
    }

    /// Removes a key, and returns its place.
    pub fn remove(&mut self, key: i64) -> Option<u32> {
        let place = match self.search(key) {
            Some(at) => self.ascending[at].1.take(),
            None => self.late.remove(&key),
        };
        self.length -= usize::from(place.is_some());
        place
    }

    /// An exponential search from the end of the list.
    fn search(&self, key: i64) -> Option<usize> {
        let (mut end, mut step) = (self.ascending.len(), 1);
        while end > step && self.ascending[end - step].0 > key {
            end -= step;
            step *= 8;
        }
        let start = end.saturating_sub(step);
        let found = self.ascending[start..end].binary_search_by_key(&key, |(key, _)| *key);
        found.ok().map(|at| start + at)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn keys_behave_like_a_map(steps in vec((0..4, prop_oneof![0..3_i64, 0..200_i64]), 0..400)) {
            let (mut keys, mut model) = (Keys::default(), BTreeMap::new());
            for (place, (action, age)) in (0..).zip(steps) {
                let key = i64::from(place) - age;
                prop_assert_eq!(keys.get(key), model.get(&key).copied());
                if action == 0 {
                    prop_assert_eq!(keys.remove(key), model.remove(&key));
                } else {
                    keys.insert(key, place);
                    model.insert(key, place);
                }
                prop_assert_eq!(keys.len(), model.len());
                prop_assert_eq!(keys.highest(), model.keys().next_back().copied());
            }
        }
    }
}
