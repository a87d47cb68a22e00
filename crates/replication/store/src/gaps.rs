//! Ranges in which a version of the store has no keys.
//!
//! Workers ask for the jobs of a type a thousand times a second, and these are mostly still in the
//! overlay. Finding nothing in the store opens each of its runs, so it is done once for a version.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Mutex;

/// Gaps of a version; when there are more, it begins again. Each type of job has one.
const GAPS_MAX: usize = 1024;
/// Bytes of both keys of a gap: with the limit above, half a megabyte in all.
const KEYS_BYTES_MAX: usize = 512;

/// The first key of each gap, by the key after it. Nobody waits for the lock, since its holder may
/// have a low priority: who does not get it reads the tables.
#[derive(Debug, Default)]
pub(crate) struct Gaps(Mutex<BTreeMap<Vec<u8>, Vec<u8>>>);

impl Gaps {
    /// Whether there are certainly no keys from one up to, and without, another.
    pub(crate) fn cover(&self, from: &[u8], to: &[u8]) -> bool {
        self.0.try_lock().is_ok_and(|gaps| {
            let mut later = gaps.range::<[u8], _>((Bound::Included(to), Bound::Unbounded));
            later.next().is_some_and(|(_, first)| first[..] <= *from)
        })
    }

    /// Notes a range without keys.
    pub(crate) fn add(&self, from: &[u8], to: &[u8]) {
        if from.len() + to.len() <= KEYS_BYTES_MAX
            && let Ok(mut gaps) = self.0.try_lock()
        {
            if gaps.len() == GAPS_MAX {
                gaps.clear();
            }
            gaps.insert(to.to_vec(), from.to_vec());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_lies_within_a_gap_is_covered() {
        let gaps = Gaps::default();
        gaps.add(b"b2", b"b6");
        gaps.add(b"d", b"e");
        for (from, to, is_covered) in [
            ("b2", "b6", true),
            ("b3", "b5", true),
            ("d1", "e", true),
            ("b1", "b5", false),
            ("b3", "b60", false),
            ("b3", "e", false),
            ("b6", "d", false),
            ("e", "f", false),
        ] {
            let covered = gaps.cover(from.as_bytes(), to.as_bytes());
            assert_eq!(covered, is_covered, "{from} to {to}");
        }
    }

    #[test]
    fn memory_is_bounded() {
        let gaps = Gaps::default();
        for number in 1..=10 * GAPS_MAX {
            gaps.add(&(number - 1).to_be_bytes(), &number.to_be_bytes());
        }
        assert!(gaps.0.lock().unwrap().len() <= GAPS_MAX);
        let long = [b'z'; KEYS_BYTES_MAX];
        gaps.add(b"y", &long);
        assert!(!gaps.cover(b"y", &long));
    }
}
