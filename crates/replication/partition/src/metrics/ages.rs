//! Estimates the age of things that a partition has created, from their keys alone: keys grow with
//! time.
//!
//! Notes which key was current when, at most once a millisecond, and keeps fewer notes of the
//! distant past. The relative error of an age is a few thousandths, however many keys there are.
//!
//! **Invariants**
//! - Notes take a fixed amount of memory, allocated once.
//! - Keys and times of a level grow. Before keys are assigned again, the notes have to be cleared.

use std::collections::VecDeque;
use std::time::Duration;

use skep_protocol::Key;

/// Notes of each level.
const NOTES: usize = 4_096;

/// Minimum milliseconds between two notes of each level: the levels reach back at least 4 seconds,
/// a minute, 17 minutes, 4 hours and 3 days.
const STEPS: [i64; 5] = [1, 16, 256, 4_096, 65_536];

/// Times at which keys were assigned, by level.
#[derive(Debug)]
pub(crate) struct Ages([VecDeque<(Key, i64)>; STEPS.len()]);

impl Default for Ages {
    fn default() -> Ages {
        Ages(std::array::from_fn(|_| VecDeque::with_capacity(NOTES)))
    }
}

impl Ages {
    /// Notes that `key` was assigned at `time`, on the partition's clock.
    pub fn note(&mut self, key: Key, time: i64) {
        for (notes, step) in self.0.iter_mut().zip(STEPS) {
            // If one level needs no new note, neither do the coarser ones.
            if notes
                .back()
                .is_some_and(|(last_key, last)| key <= *last_key || time < last + step)
            {
                return;
            }
            if notes.len() == NOTES {
                notes.pop_front();
            }
            notes.push_back((key, time));
        }
    }

    /// Age of the entity with this key; `None` if the notes do not reach back that far.
    pub fn of(&self, key: Key, now: i64) -> Option<Duration> {
        let reaches = |notes: &&VecDeque<(Key, i64)>| {
            let first = notes.front();
            first.is_some_and(|(first, _)| *first <= key)
        };
        let notes = self.0.iter().find(reaches)?;
        let after = notes.partition_point(|(noted, _)| *noted <= key);
        let (_, time) = notes.get(after - 1)?;
        Some(Duration::from_millis(now.abs_diff(*time)))
    }

    /// Clears the notes, because keys may be assigned again or were assigned by another leader.
    pub fn forget(&mut self) {
        self.0.iter_mut().for_each(VecDeque::clear);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn millis(age: Option<Duration>) -> Option<i64> {
        age.map(|age| age.as_millis() as i64)
    }

    #[test]
    fn age_of_a_recent_key_is_exact() {
        let mut ages = Ages::default();
        for time in 0..1_000 {
            // Several keys in the same millisecond.
            for number in 0..3 {
                ages.note(Key(time * 10 + number), time);
            }
        }
        for time in [0, 1, 500, 999] {
            for number in [0, 2, 9] {
                let age = ages.of(Key(time * 10 + number), 1_000);
                assert_eq!(millis(age), Some(1_000 - time));
            }
        }
        assert_eq!(ages.of(Key(-1), 1_000), None);
    }

    #[test]
    fn age_of_an_old_key_is_approximate_in_bounded_memory() {
        let mut ages = Ages::default();
        let end = 12 * 3_600_000;
        for time in 0..end {
            ages.note(Key(time), time);
        }
        for age in [1, 4_000, 60_000, 1_000_000, 16_000_000, 43_000_000] {
            let found = millis(ages.of(Key(end - age), end)).expect("it is known");
            assert!((age..=age + age / 200).contains(&found), "{age}: {found}");
        }
        let capacity: usize = ages.0.iter().map(VecDeque::capacity).sum();
        assert_eq!(capacity, STEPS.len() * NOTES);
    }

    #[test]
    fn keys_from_before_a_reset_have_no_age() {
        let mut ages = Ages::default();
        ages.note(Key(7), 100);
        assert_eq!(millis(ages.of(Key(8), 130)), Some(30));
        ages.forget();
        assert_eq!(ages.of(Key(8), 130), None);
        ages.note(Key(9), 140);
        assert_eq!(ages.of(Key(8), 150), None);
        assert_eq!(millis(ages.of(Key(9), 150)), Some(10));
    }
}
