//! Sorted pairs in one piece of memory, to be searched.

use bytes::Bytes;

/// Sorted pairs.
#[derive(Debug, Default)]
pub struct SortedPairs {
    /// All keys and values, one after the other.
    bytes: Bytes,
    /// Where each key and its value end.
    ends: Vec<(usize, usize)>,
}

impl SortedPairs {
    /// Copies pairs, which are in key order.
    pub fn of<'a>(pairs: impl Iterator<Item = (&'a [u8], &'a [u8])>) -> SortedPairs {
        let (mut bytes, mut ends) = (Vec::new(), Vec::new());
        for (key, value) in pairs {
            bytes.extend_from_slice(key);
            let end = bytes.len();
            bytes.extend_from_slice(value);
            ends.push((end, bytes.len()));
        }
        SortedPairs {
            bytes: bytes.into(),
            ends,
        }
    }

    /// Bytes in memory.
    pub fn bytes(&self) -> usize {
        self.bytes.len() + size_of_val(&*self.ends)
    }

    fn begin(&self, place: usize) -> usize {
        place.checked_sub(1).map_or(0, |before| self.ends[before].1)
    }

    fn key(&self, place: usize) -> &[u8] {
        &self.bytes[self.begin(place)..self.ends[place].0]
    }

    /// The place of the first pair whose key is not below `key`.
    fn place(&self, key: &[u8]) -> usize {
        let (mut from, mut to) = (0, self.ends.len());
        while from < to {
            let middle = usize::midpoint(from, to);
            match self.key(middle) < key {
                true => from = middle + 1,
                false => to = middle,
            }
        }
        from
    }

    /// The value of a key.
    pub fn get(&self, key: &[u8]) -> Option<Bytes> {
        let place = self.place(key);
        (place < self.ends.len() && self.key(place) == key).then(|| {
            let (begin, end) = self.ends[place];
            self.bytes.slice(begin..end)
        })
    }

    /// The pairs from `key` on.
    pub fn from(&self, key: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
        (self.place(key)..self.ends.len()).map(|place| {
            let (begin, end) = self.ends[place];
            (self.key(place), &self.bytes[begin..end])
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn pairs_are_found_by_their_keys_and_in_order() {
        let keys: Vec<Vec<u8>> = (0..100_u8).map(|number| vec![1, number * 2]).collect();
        let values: Vec<Vec<u8>> = (0..100_u8).map(|number| vec![7; number.into()]).collect();
        let both = keys.iter().zip(&values);
        let pairs = SortedPairs::of(both.map(|(key, value)| (&key[..], &value[..])));
        for (number, (key, value)) in keys.iter().zip(&values).enumerate() {
            assert_eq!(pairs.get(key).unwrap(), value);
            let missing = [key[0], key[1] + 1];
            assert!(pairs.get(&missing).is_none());
            assert_eq!(pairs.from(key).count(), 100 - number);
            assert_eq!(pairs.from(&missing).count(), 99 - number);
            assert_eq!(pairs.from(key).next().unwrap(), (&key[..], &value[..]));
        }
        assert_eq!(pairs.from(&[]).count(), 100);
        assert!(SortedPairs::default().get(&[1]).is_none());
    }
}
